//! Requests about an account's favourites, recent items and noticed shares.

use access::{Action, authorize};
use net::Caller;
use proto::marks::{ChangeMarks, FetchMarks, Marks};
use proto::people::PeopleChange;
use raft::State;
use tree::namespace;
use types::Result;

use super::audit::actor;
use super::core::Metaserver;

pub(super) async fn fetch_marks(server: &Metaserver, caller: &Caller, request: FetchMarks) -> Result<Marks> {
    authorize(caller.who(), Action::ActForAccount(&request.login))?;
    let group = server.group(server.login_partition(&request.login))?;
    server.read_newest(&group, move |state: &State| namespace::marks(state, &request.login)).await
}

pub(super) async fn change_marks(server: &Metaserver, caller: &Caller, request: ChangeMarks) -> Result<()> {
    authorize(caller.who(), Action::ActForAccount(&request.login))?;
    let partition = server.login_partition(&request.login);
    server.change_people(partition, actor(caller), PeopleChange::ChangeMarks(request)).await.map(drop)
}
