//! Keeps a node's revocation cache current while it serves users.

use std::sync::Arc;

use client::Cluster;
use env::time::sleep;
use net::RevocationCache;
use proto::map::ROOT;
use proto::revocations::FollowRevocations;
use tracing::debug;
use types::NodeId;
use types::limits::{LEADER_ATTEMPT_TIMEOUT, REVOCATION_LEASE};

use crate::limits::REVOCATION_RETRY;

/// Long-polls the root leader for revocations while this node has users.
pub async fn follow(cluster: Arc<Cluster>, node: NodeId, revocation_cache: RevocationCache) {
    loop {
        revocation_cache.wanted().await;
        let begun = revocation_cache.begin();
        let question = FollowRevocations {
            node,
            known: revocation_cache.known(),
            closed: revocation_cache.take_closed(),
        };
        // A later response would grant no usable lease.
        let deadline = env::time::now() + REVOCATION_LEASE;
        match cluster.ask_until(ROOT, &question, LEADER_ATTEMPT_TIMEOUT / 2, deadline).await {
            Ok(page) => revocation_cache.learn(&page, begun),
            Err(e) => {
                debug!("cannot determine current access rights: {e}");
                sleep(REVOCATION_RETRY).await;
            }
        }
    }
}
