//! Monitors free space on the log's disk, and transfers leadership to a voter that has more.

use types::{ReplicaId, Result};

use crate::blocking;
use crate::group::Group;
use crate::limits::HAS_SPACE_TIMEOUT;
use crate::log::Headroom;
use crate::message::{Body, Message};
use crate::shared::Shared;

/// Runs one check.
pub async fn check(host: &Shared) {
    blocking::run(|| host.log.refresh_headroom());
    if host.log.headroom() == Headroom::Everything {
        return;
    }
    for group in host.groups().into_iter().filter(|group| group.is_leader()) {
        hand_over(host, &group).await;
    }
}

/// Transfers leadership to the first voter with free space.
async fn hand_over(host: &Shared, group: &Group) {
    for voter in group.voters().into_iter().filter(|voter| *voter != group.replica) {
        if !has_capacity(host, group, voter).await.unwrap_or(false) {
            continue;
        }
        tracing::info!(partition = %group.id, %voter, "transferring leadership: the metadata disk of this node is full");
        if let Err(e) = group.transfer_leader(voter).await {
            tracing::warn!(partition = %group.id, error = %e, "leadership transfer failed; will try again");
        }
        return;
    }
}

async fn has_capacity(host: &Shared, group: &Group, voter: ReplicaId) -> Result<bool> {
    let body = Body::Group(group.id, Message::HasSpace);
    host.link.ask(&*host.network, voter, body, HAS_SPACE_TIMEOUT).await
}
