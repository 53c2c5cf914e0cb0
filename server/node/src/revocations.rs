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

use crate::limits::{DISTANT_ATTEMPT_TIMEOUT, DISTANT_LEADER_TIMEOUT, REVOCATION_RETRY};

/// Long-polls the root leader for revocations while this node has users.
pub async fn follow(cluster: Arc<Cluster>, node: NodeId, revocation_cache: RevocationCache) {
    loop {
        revocation_cache.wanted().await;
        let started = revocation_cache.begin();
        let question = FollowRevocations {
            node,
            known: revocation_cache.known(),
            closed: revocation_cache.take_closed(),
        };
        // A late response grants no usable lease, but finding a distant leader can take longer than one.
        let (attempt, total) = match cluster.map().has_regions() {
            true => (DISTANT_ATTEMPT_TIMEOUT, DISTANT_LEADER_TIMEOUT),
            false => (LEADER_ATTEMPT_TIMEOUT / 2, REVOCATION_LEASE),
        };
        match cluster.ask_until(ROOT, &question, attempt, env::time::now() + total).await {
            Ok(page) => revocation_cache.learn(&page, started),
            Err(e) => {
                debug!("cannot determine current access rights: {e}");
                sleep(REVOCATION_RETRY).await;
            }
        }
    }
}
