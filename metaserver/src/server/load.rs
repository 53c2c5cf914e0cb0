//! Measures the rate of commits in each slot.

use std::sync::{Arc, Mutex, MutexGuard};

use access::{Action, acting_node, authorize};
use bytes::Bytes;
use futures::future::try_join_all;
use net::{Caller, Request};
use proto::map::{ClusterMap, Role};
use proto::slot_moves::{FetchSlotLoad, SlotLoad};
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{Result, Slot};

use super::core::Metaserver;
use crate::meter::Meter;

/// The load of the slots, on this node and in the cluster.
#[derive(Debug)]
pub(super) struct LoadMeter {
    server: Arc<Metaserver>,
    /// The rates of the commits that this node leads.
    meter: Mutex<Meter>,
}

impl LoadMeter {
    pub(super) fn new(server: Arc<Metaserver>) -> Self {
        Self { server, meter: Mutex::default() }
    }

    /// Counts commits that this node has led.
    pub(super) fn count_commits(&self, slot: Slot, count: u32) {
        self.meter().count(self.server.now_ms(), slot, count);
    }

    pub(super) async fn fetch_slot_load(&self, caller: &Caller, _: FetchSlotLoad) -> Result<SlotLoad> {
        match acting_node(&caller.identity) {
            Ok(node) => self.server.require_meta_node(node)?,
            Err(_) => authorize(&caller.identity, Action::AdministerCluster)?,
        }
        Ok(self.meter().rates(self.server.now_ms()))
    }

    /// The sum of all live meta nodes' rates.
    pub(super) async fn sample_load(&self, map: &ClusterMap) -> Result<SlotLoad> {
        let request = Request::of(&FetchSlotLoad {}, Bytes::new());
        let nodes = map.nodes.iter().filter(|(_, node)| node.up && node.roles.contains(&Role::Meta));
        let calls = Vec::from_iter(
            nodes.map(|(id, _)| self.server.links.call_node(*id, request.clone(), LEADER_ATTEMPT_TIMEOUT)),
        );
        let mut load = SlotLoad::new();
        for reply in try_join_all(calls).await? {
            for (slot, rate) in reply.answer::<FetchSlotLoad>()? {
                let sum = load.entry(slot).or_default();
                *sum = sum.saturating_add(rate);
            }
        }
        Ok(load)
    }

    fn meter(&self) -> MutexGuard<'_, Meter> {
        self.meter.lock().expect("lock poisoned")
    }
}
