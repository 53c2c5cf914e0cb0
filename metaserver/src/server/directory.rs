//! Answers searches for people.

use access::{Action, authorize};
use net::Caller;
use proto::accounts::AccountState;
use proto::directory::{FindPeople, PeopleQuery, PersonCard};
use raft::State;
use tree::namespace;
use types::limits::ACCESS_CHANGE_COUNT_MAX;
use types::{Error, Result, TenantId};

use super::core::Metaserver;
use super::people;
use super::sign_in::check_label;

pub(super) async fn find_people(
    server: &Metaserver,
    caller: &Caller,
    request: FindPeople,
) -> Result<Vec<PersonCard>> {
    let FindPeople { partition, tenant, query } = request;
    let is_guest = caller.pass.as_ref().is_some_and(|pass| pass.scope.is_guest);
    match &query {
        PeopleQuery::Logins(logins) if logins.len() > ACCESS_CHANGE_COUNT_MAX => {
            return Err(Error::invalid(format!("{} names in one request", logins.len())));
        }
        PeopleQuery::Logins(_) => {}
        PeopleQuery::Address(_) if is_guest => return Ok(Vec::new()),
        PeopleQuery::UserName(name) if is_guest && name.contains('@') => return Ok(Vec::new()),
        PeopleQuery::Address(text) | PeopleQuery::UserName(text) => check_label(text)?,
        PeopleQuery::Words(words) => {
            authorize(caller.who(), Action::ActAsNode).and_then(|()| check_label(words))?
        }
    }
    let tenant = match &caller.pass {
        _ if authorize(caller.who(), Action::AdministerCluster).is_ok() => tenant,
        Some(pass) => Some(pass.tenant),
        None if caller.identity.is_node() => tenant,
        // A user with a certificate.
        None => {
            authorize(caller.who(), Action::ViewTenant(TenantId::FIRST)).map(|()| Some(TenantId::FIRST))?
        }
    };
    if let PeopleQuery::UserName(name) = &query {
        let found = Box::pin(people::find_renamed(server, name)).await?.map(|record| record.info);
        let Some(info) = found.filter(|info| !matches!(info.state, AccountState::Deleted(_))) else {
            return Ok(Vec::new());
        };
        let (partition, query) = (server.login_partition(&info.login), PeopleQuery::Logins(vec![info.login]));
        return server.ask_partition(partition, &FindPeople { partition, tenant, query }).await;
    }
    let find = move |state: &State| namespace::find_people(state, tenant, &query);
    server.read_newest(&server.tree_group(partition)?, find).await
}
