//! Measures the rate of commits in each slot, and the size of each partition.

use std::sync::{Arc, Mutex, MutexGuard};

use access::{Action, acting_node, authorize};
use bytes::Bytes;
use futures::future::{BoxFuture, join_all, try_join_all};
use net::{Caller, Reply, Request};
use proto::Call;
use proto::map::{ClusterMap, Role};
use proto::slot_moves::{FetchSlotLoad, SlotLoad};
use proto::upkeep::{MeasurePartitions, PartitionSizes};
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
        let mut load = SlotLoad::new();
        for reply in try_join_all(self.ask_all(map, &FetchSlotLoad {})).await? {
            for (slot, rate) in reply.answer::<FetchSlotLoad>()? {
                let sum = load.entry(slot).or_default();
                *sum = sum.saturating_add(rate);
            }
        }
        Ok(load)
    }

    pub(super) async fn measure_partitions(
        &self,
        caller: &Caller,
        _: MeasurePartitions,
    ) -> Result<PartitionSizes> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        let groups = self.server.host.groups();
        let measure =
            move || groups.iter().map(|group| Ok((group.id(), group.approximate_size()?))).collect();
        self.server.readers.run(measure).await
    }

    /// Each partition's largest replica, among the nodes that answer.
    pub(super) async fn sample_sizes(&self, map: &ClusterMap) -> PartitionSizes {
        let replies = join_all(self.ask_all(map, &MeasurePartitions)).await.into_iter().flatten();
        let mut sizes = PartitionSizes::new();
        for (partition, size) in replies.flat_map(|reply| reply.answer::<MeasurePartitions>()).flatten() {
            let largest = sizes.entry(partition).or_default();
            *largest = size.max(*largest);
        }
        sizes
    }

    /// A call to each live meta node.
    fn ask_all<Q: Call>(&self, map: &ClusterMap, question: &Q) -> Vec<BoxFuture<'_, Result<Reply>>> {
        let request = Request::of(question, Bytes::new());
        let nodes = map.nodes.iter().filter(|(_, node)| node.up && node.roles.contains(&Role::Meta));
        nodes
            .map(|(id, _)| self.server.links.call_node(*id, request.clone(), LEADER_ATTEMPT_TIMEOUT))
            .collect()
    }

    fn meter(&self) -> MutexGuard<'_, Meter> {
        self.meter.lock().expect("lock poisoned")
    }
}
