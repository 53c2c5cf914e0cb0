//! Records with each account what its credentials give to others (I-SCOPE).

use std::collections::{BTreeMap, BTreeSet};

use access::{Action, authorize};
use env::time::timeout;
use futures::{StreamExt, stream};
use net::Caller;
use proto::accounts::login_slot;
use proto::handouts::{Handout, ListHandouts, NoteHandouts, NotedHandout};
use proto::people::PeopleChange;
use raft::State;
use tree::namespace;
use types::Result;

use super::audit::actor;
use super::core::Metaserver;
use super::forwards;
use crate::limits::{FOLLOW_COUNT_MAX, SETTLE_TIME_MAX};

/// Records handouts of one folder or group. It comes before the change, so that none is given without its record.
pub(super) async fn declare(server: &Metaserver, caller: &Caller, handouts: Vec<Handout>) -> Result<()> {
    let (Some(pass), Some(first)) = (&caller.pass, handouts.first()) else { return Ok(()) };
    let (folder, root) = match *first {
        Handout::Share(id, _) | Handout::Hook(id, _) => {
            let group = server.group(server.partition_of(id))?;
            let read = move |state: &State| {
                Ok((namespace::shown_name(state, id)?, Some(namespace::fetch_namespace(state, id)?.root)))
            };
            server.read(&group, read).await?
        }
        _ => (String::new(), None),
    };
    let (login, maker) = (pass.login.clone(), pass.device);
    let request = NoteHandouts { login, maker, folder, root, handouts, reserved: Default::default() };
    server.ask_slot(login_slot(&pass.login), &request).await
}

pub(super) async fn note(server: &Metaserver, caller: &Caller, request: NoteHandouts) -> Result<()> {
    authorize(caller.who(), Action::ActAsNode)?;
    let partition = server.login_partition(&request.login);
    server.change_people(partition, actor(caller), PeopleChange::NoteHandouts(request)).await.map(drop)
}

pub(super) async fn list(
    server: &Metaserver,
    caller: &Caller,
    ListHandouts(login, after): ListHandouts,
) -> Result<Vec<NotedHandout>> {
    authorize(caller.who(), Action::ActForAccount(&login))?;
    let group = server.group(server.login_partition(&login))?;
    let mut page = server
        .read_newest(&group, move |state: &State| namespace::list_handouts(state, &login, after.as_ref()))
        .await?;
    let trace = |root| async move {
        (root, timeout(SETTLE_TIME_MAX, forwards::copies_of(server, root)).await.ok().and_then(Result::ok))
    };
    let roots = BTreeSet::from_iter(page.iter().filter_map(|noted| noted.root));
    let traced: BTreeMap<_, _> =
        stream::iter(roots).map(trace).buffer_unordered(FOLLOW_COUNT_MAX).collect().await;
    for noted in &mut page {
        if let Some(root) = noted.root {
            noted.copies.clone_from(&traced[&root]);
        }
    }
    Ok(page)
}
