//! Closes and deletes the local replica of a group that it no longer belongs to.
//!
//! Local state cannot prove removal, since a removed member receives no more messages. The replica therefore
//! asks the leader, which first confirms its leadership. It asks twice: after the first response it stops, so
//! it acknowledges nothing further, and the second response proves that the group no longer relies on its
//! acknowledgements. If added again later, it starts empty.

use std::collections::BTreeSet;

use kv::{Batch, Durability};
use tokio::sync::oneshot;
use types::{Error, ErrorKind, PartitionId, ReplicaId, Result};

use crate::blocking;
use crate::limits::MEMBER_ASK_TIMEOUT;
use crate::message::{Body, Message};
use crate::shared::Shared;
use crate::{skip, state};

/// Closes and deletes the replica. `Conflict` while it is a member; `Unavailable` if none of `voters` can
/// confirm.
pub async fn close_group(host: &Shared, id: PartitionId, voters: &BTreeSet<ReplicaId>) -> Result<()> {
    confirm_removed(host, id, voters).await?;
    host.close_group(id, confirm_removed(host, id, voters), delete(host, id)).await?;
    tracing::info!(partition = %id, "closed and deleted the replica: this node is no longer a member");
    Ok(())
}

/// Fails unless the leader confirms that this replica is not a member.
async fn confirm_removed(host: &Shared, id: PartitionId, voters: &BTreeSet<ReplicaId>) -> Result<()> {
    let mut error = Error::unavailable("no other voter is known");
    for voter in voters.iter().filter(|voter| **voter != host.config.replica) {
        let body = Body::Group(id, Message::HasMember(host.config.replica));
        match host.link.ask(&*host.network, *voter, body, MEMBER_ASK_TIMEOUT).await {
            Ok(false) => return Ok(()),
            Ok(true) => return Err(Error::conflict("this node is a member of it")),
            Err(e) => error = e,
        }
    }
    match error.kind() {
        ErrorKind::Unavailable => Err(error),
        _ => Err(Error::unavailable(format!("its leader was not found: {}", error.message()))),
    }
}

/// Delete the log first. A state without a log looks trimmed, whereas a log without a state looks like data
/// loss.
async fn delete(host: &Shared, id: PartitionId) -> Result<()> {
    let (sender, durable) = oneshot::channel();
    host.log.forget(id, Box::new(move |result| drop(sender.send(result))));
    durable.await.map_err(|_| Error::unavailable("the raft log is closed"))??;
    let mut batch = Batch::new();
    state::forget(&mut batch, id);
    skip::forget(&mut batch, id);
    blocking::run(|| host.kv.write(batch, Durability::Synced))
}
