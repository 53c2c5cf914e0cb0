//! Answers searches for people.

use access::{Action, authorize};
use net::Caller;
use proto::directory::{FindPeople, PeopleQuery, PersonCard};
use raft::State;
use tree::namespace;
use types::limits::ACCESS_CHANGE_COUNT_MAX;
use types::{Error, Result};

use super::core::Metaserver;
use super::sign_in::check_label;

pub(super) async fn find_people(
    server: &Metaserver,
    caller: &Caller,
    request: FindPeople,
) -> Result<Vec<PersonCard>> {
    let FindPeople { partition, tenant, query } = request;
    match &query {
        PeopleQuery::Logins(logins) if logins.len() > ACCESS_CHANGE_COUNT_MAX => {
            return Err(Error::invalid(format!("{} names in one request", logins.len())));
        }
        PeopleQuery::Logins(_) => {}
        PeopleQuery::Address(_) if caller.pass.as_ref().is_some_and(|pass| pass.scope.is_guest) => {
            return Ok(Vec::new());
        }
        PeopleQuery::Address(address) => check_label(address)?,
        PeopleQuery::Words(words) => {
            authorize(caller.who(), Action::ActAsNode).and_then(|()| check_label(words))?
        }
    }
    let tenant =
        match caller.pass.as_ref().filter(|_| authorize(caller.who(), Action::AdministerCluster).is_err()) {
            Some(pass) => Some(pass.tenant),
            None if caller.identity.is_node() => tenant,
            None => authorize(caller.who(), Action::AdministerCluster).map(|()| tenant)?,
        };
    let find = move |state: &State| namespace::find_people(state, tenant, &query);
    server.read_newest(&server.tree_group(partition)?, find).await
}
