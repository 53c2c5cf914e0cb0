//! Keeps the cluster map current.

use std::net::SocketAddr;
use std::sync::Arc;

use net::Target;
use proto::map::{ClusterMap, ROOT};
use types::Epoch;
use types::limits::LEADER_ATTEMPT_TIMEOUT;

use super::{Cluster, fetch_map};

impl Cluster {
    /// Polls nodes for a map newer than `have`; keeps the current one if none has it.
    pub async fn refresh_map(&self, have: Epoch) {
        if self.map().epoch > have {
            return;
        }
        let map = self.map();
        if map.has_regions() {
            return Box::pin(self.refresh_from_regions(&map, have)).await;
        }
        let voters = map.voters(ROOT).iter().filter_map(|v| map.nodes.get_key_value(v));
        let others = map.nodes.iter().filter(|(_, n)| n.up);
        let known = voters.chain(others).map(|(id, n)| self.current_address(*id, n.native));
        let mut first = Vec::from_iter(known.chain(self.endpoints.addresses.iter().copied()));
        let mut rest = first.split_off(first.len().min(6));
        if !Box::pin(self.refresh_from(&first, have)).await {
            // They may all have been replaced, so every other node must get its turn.
            rest.retain(|address| !first.contains(address));
            rest.sort_by_cached_key(|_| self.env.random.u64());
            Box::pin(self.refresh_from(&rest[..rest.len().min(3)], have)).await;
        }
    }

    /// Looks for a newer map, over an open connection if there is one: a handshake would cost an idle client more
    /// than all its other traffic.
    pub(crate) async fn poll_map(&self) {
        let have = self.map().epoch;
        if let Some(target) = self.dial.open_target()
            && let Ok(newer) = fetch_map(&*self.dial, &target, have, LEADER_ATTEMPT_TIMEOUT).await
        {
            return newer.into_iter().for_each(|map| self.offer_map(map));
        }
        self.refresh_map(have).await;
    }

    /// Asks these nodes in turn for a map newer than `have`. Returns whether any answered.
    async fn refresh_from(&self, addresses: &[SocketAddr], have: Epoch) -> bool {
        let mut is_answered = false;
        for address in addresses.iter().copied() {
            let target = Target { transport: self.endpoints.transport, address, node: None };
            let answer = fetch_map(&*self.dial, &target, have, LEADER_ATTEMPT_TIMEOUT / 3).await;
            is_answered |= answer.is_ok();
            if let Ok(Some(newer)) = answer {
                self.offer_map(newer);
                break;
            }
        }
        is_answered
    }

    /// Adopts a map if it is newer.
    pub fn offer_map(&self, map: ClusterMap) {
        self.map.send_if_modified(|current| {
            let newer = map.epoch > current.epoch;
            if newer {
                *current = Arc::new(map);
            }
            newer
        });
    }
}
