//! Requests about an account's favourites, recent items and noticed shares.

use std::collections::BTreeSet;

use access::{Action, authorize};
use net::Caller;
use proto::marks::{ChangeMarks, FetchMarks, MarkChange, Marks};
use proto::people::PeopleChange;
use raft::State;
use tree::namespace;
use types::{InodeId, Login, Result};

use super::audit::actor;
use super::core::Metaserver;
use super::forwards::Forwards;

pub(super) async fn fetch_marks(server: &Metaserver, caller: &Caller, request: FetchMarks) -> Result<Marks> {
    authorize(caller.who(), Action::ActForAccount(&request.login))?;
    let (mut marks, forwards) = stored(server, request.login).await?;
    let follow = |item: &mut InodeId, seen: &mut BTreeSet<InodeId>| {
        *item = forwards.present(*item);
        seen.insert(*item)
    };
    let (mut favourites, mut recent) = Default::default();
    marks.favourites.retain_mut(|item| follow(item, &mut favourites));
    marks.recent.retain_mut(|(item, _)| follow(item, &mut recent));
    Ok(marks)
}

async fn stored(server: &Metaserver, login: Login) -> Result<(Marks, Forwards)> {
    let group = server.group(server.login_partition(&login))?;
    let marks = server.read_newest(&group, move |state: &State| namespace::marks(state, &login)).await?;
    let items = Vec::from_iter(marks.recent.iter().map(|(item, _)| item).chain(&marks.favourites).copied());
    Ok((marks, Forwards::of(server, items).await))
}

pub(super) async fn change_marks(server: &Metaserver, caller: &Caller, request: ChangeMarks) -> Result<()> {
    let ChangeMarks { login, change } = request;
    authorize(caller.who(), Action::ActForAccount(&login))?;
    let changes = match change {
        MarkChange::Disfavour(items) => {
            vec![MarkChange::Disfavour(stored(server, login.clone()).await?.1.aliases(&items))]
        }
        MarkChange::Forget(item) => stored(server, login.clone())
            .await?
            .1
            .aliases(&[item])
            .into_iter()
            .map(MarkChange::Forget)
            .collect(),
        change => vec![change],
    };
    for change in changes {
        let change = PeopleChange::ChangeMarks(ChangeMarks { login: login.clone(), change });
        server.change_people(server.login_partition(&login), actor(caller), change).await?;
    }
    Ok(())
}
