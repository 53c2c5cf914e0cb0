//! Records with each account what its credentials give to others (I-SCOPE).

use access::{Action, authorize};
use net::Caller;
use proto::accounts::login_slot;
use proto::command::LEVEL_KEEP;
use proto::handouts::{Handout, ListHandouts, NoteHandouts, NotedHandout};
use proto::people::PeopleChange;
use raft::State;
use tree::namespace;
use types::Result;

use super::audit::actor;
use super::core::Metaserver;

/// Records handouts of one folder or group. It comes before the change, so that none is given without its record.
pub(super) async fn declare(server: &Metaserver, caller: &Caller, handouts: Vec<Handout>) -> Result<()> {
    let (Some(pass), Some(first)) = (&caller.pass, handouts.first()) else { return Ok(()) };
    let folder = match *first {
        Handout::Share(id, _) | Handout::Hook(id, _) => {
            let group = server.group(server.partition_of(id))?;
            server.read(&group, move |state: &State| namespace::shown_name(state, id)).await?
        }
        _ => String::new(),
    };
    let (login, maker) = (pass.login.clone(), pass.device);
    let request = NoteHandouts { login, maker, folder, handouts, tail: Default::default() };
    match server.ask_slot(login_slot(&pass.login), &request).await {
        Err(e) if e.is_unknown_method() => Ok(()),
        noted => noted,
    }
}

pub(super) async fn note(server: &Metaserver, caller: &Caller, request: NoteHandouts) -> Result<()> {
    authorize(caller.who(), Action::ActAsNode)?;
    let partition = server.login_partition(&request.login);
    // A follower may not have heard of the level yet, and would drop the record.
    if server.read_newest(&server.group(partition)?, |state: &State| tree::level(state)).await? >= LEVEL_KEEP
    {
        server.change_people(partition, actor(caller), PeopleChange::NoteHandouts(request)).await?;
    }
    Ok(())
}

pub(super) async fn list(
    server: &Metaserver,
    caller: &Caller,
    ListHandouts(login, after, _): ListHandouts,
) -> Result<Vec<NotedHandout>> {
    authorize(caller.who(), Action::ActForAccount(&login))?;
    let group = server.group(server.login_partition(&login))?;
    server
        .read_newest(&group, move |state: &State| namespace::list_handouts(state, &login, after.as_ref()))
        .await
}
