//! Erases a person from one partition at a time (I-ERASE).

use access::{Action, authorize};
use net::Caller;
use proto::accounts::AccountState;
use proto::people::PeopleChange;
use proto::protection::{ErasePerson, Erasure};
use proto::roster::DirectoryFeed;
use tree::namespace;
use types::{Error, Login, Result};

use super::audit::actor;
use super::core::Metaserver;
use super::people;
use super::retention::Pruner;
use super::revocations::Revoker;
use crate::links::Directory;

/// It cannot be undone, so it needs an administrator's certificate.
pub(super) async fn erase_person(
    (server, revoker, pruner): (&Metaserver, &Revoker, &Pruner),
    ldap: Option<&dyn Directory>,
    caller: &Caller,
    request: ErasePerson,
) -> Result<Erasure> {
    authorize(caller.who(), Action::AdministerCluster)?;
    let ErasePerson { partition, login, tenant, dry_run, from } = request;
    super::administrators::keep_one(
        server,
        caller,
        tenant,
        super::administrators::Departure::Account(&login),
    )
    .await?;
    if from.is_empty() && partition == server.login_partition(&login) {
        Box::pin(require_gone(server, ldap, &login)).await?;
    }
    let (map, who, now) = (server.map(), login.clone(), server.env.clock.wall());
    let read = move |state: &raft::State| {
        namespace::erasure_steps(state, (&who, tenant), (&from[..], now), |slot| {
            map.tree_partition(slot) == partition
        })
    };
    let (steps, found) = server.read_newest(&server.tree_group(partition)?, read).await?;
    if dry_run || !found.held.is_empty() {
        return Ok(found);
    }
    for step in steps {
        let changed =
            server.change_people(partition, actor(caller), PeopleChange::Erase(login.clone(), step)).await?;
        revoker.publish_revocations(partition, &changed).await?;
        pruner.erase_soon();
    }
    Ok(found)
}

/// Refuses while the person's directory would create them again. Remembering them would keep a part of what is erased.
async fn require_gone(server: &Metaserver, ldap: Option<&dyn Directory>, login: &Login) -> Result<()> {
    let Some(record) = people::record_of(server, login).await? else { return Ok(()) };
    let Some(source) = record.profile.source else { return Ok(()) };
    // Not as a transient error, which clients would repeat against the directory.
    let unknown = |e: Error| {
        Error::conflict(format!(
            "LDAP cannot tell now whether it has {login}: try again later ({})",
            e.message()
        ))
    };
    let advice = match (source.feed, ldap) {
        // It is asked, since no read updates a deleted account.
        (DirectoryFeed::Ldap, Some(ldap)) => {
            let is_active = ldap.is_active(&source.id).await.map_err(unknown)?;
            is_active.then_some("delete or disable them there first, or leave them out of `ldap.people`")
        }
        (DirectoryFeed::Scim, _) if record.info.state == AccountState::Active => {
            Some("deactivate them at the provider first, or disable them here if it no longer provisions")
        }
        _ => None,
    };
    match advice {
        Some(advice) => Err(Error::conflict(format!(
            "{login} still comes from {}, which would create the account again: {advice}",
            source.feed
        ))),
        None => Ok(()),
    }
}
