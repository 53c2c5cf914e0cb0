//! Erases a person from one partition at a time (I-ERASE).

use access::{Action, authorize};
use net::Caller;
use proto::people::PeopleChange;
use proto::protection::{ErasePerson, Erasure};
use tree::namespace;
use types::Result;

use super::audit::actor;
use super::core::Metaserver;
use super::retention::Pruner;
use super::revocations::Revoker;

/// It cannot be undone, so it needs an administrator's certificate.
pub(super) async fn erase_person(
    (server, revoker, pruner): (&Metaserver, &Revoker, &Pruner),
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
