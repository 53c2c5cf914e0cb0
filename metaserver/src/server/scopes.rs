//! Requests about guests, and about where credentials come from (I-SCOPE).

use access::{Action, authorize};
use net::Caller;
use proto::people::{AccountEdit, PeopleChange};
use proto::revocations::About;
use proto::scopes::{AccountScopes, FetchScopes, PromoteGuest};
use raft::State;
use tree::namespace;
use types::Result;

use super::audit::actor;
use super::core::Metaserver;
use super::revocations::Revoker;

pub(super) async fn fetch(
    server: &Metaserver,
    caller: &Caller,
    FetchScopes(login): FetchScopes,
) -> Result<AccountScopes> {
    authorize(caller.who(), Action::ActAsNode)
        .or_else(|_| authorize(caller.who(), Action::ActForAccount(&login)))?;
    let (group, now) = (server.group(server.login_partition(&login))?, server.env.clock.agreed());
    server.read_newest(&group, move |state: &State| namespace::account_scopes(state, &login, now)).await
}

pub(super) async fn promote(
    server: &Metaserver,
    revoker: &Revoker,
    caller: &Caller,
    PromoteGuest(login): PromoteGuest,
) -> Result<()> {
    authorize(caller.who(), Action::AdministerCluster)?;
    let (partition, sessions) = (server.login_partition(&login), About::Account(login.clone()));
    let edit = PeopleChange::EditAccount {
        login,
        action: "account.promote".to_owned(),
        edits: vec![AccountEdit::Promote],
    };
    let mut changed = server.change_people(partition, actor(caller), edit).await?;
    changed.about.push(sessions);
    revoker.publish_revocations(partition, &changed).await.map(drop)
}
