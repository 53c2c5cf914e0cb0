//! Observes round trips between regions and the origin of writes. The root leader publishes the former and
//! moves homes according to the latter.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use access::acting_node;
use bytes::Bytes;
use futures::future::join_all;
use net::{Caller, Request};
use proto::cluster::FetchMap;
use proto::command::MapChange;
use proto::distance::{ReportTraffic, WriteCounts};
use proto::map::{ClusterMap, ROOT, Role};
use proto::namespace::{WriteNamespace, Written};
use proto::regions::RegionChange;
use tracing::{debug, info};
use tree::root;
use types::{Epoch, RegionId, Result};

use super::change::MapChanges;
use super::core::Metaserver;
use super::writes::Writer;
use crate::homes::Homes;
use crate::limits::{ROUND_TRIP_TIMEOUT, TRAFFIC_PERIOD};
use crate::round_trips::RoundTrips;

/// A meta node's view of the traffic between regions.
#[derive(Debug)]
pub(super) struct Traffic {
    server: Arc<Metaserver>,
    map_changes: Arc<MapChanges>,
    writer: Arc<Writer>,
    down_out_ms: u64,
    /// Writes committed here and not yet reported.
    writes: Mutex<WriteCounts>,
    /// All nodes' writes, while this node leads the root partition.
    homes: Mutex<Homes>,
}

impl Traffic {
    pub(super) fn new(
        server: Arc<Metaserver>,
        map_changes: Arc<MapChanges>,
        writer: Arc<Writer>,
        down_out: Duration,
    ) -> Self {
        Self {
            server,
            map_changes,
            writer,
            down_out_ms: down_out.as_millis() as u64,
            writes: Mutex::default(),
            homes: Mutex::default(),
        }
    }

    /// Commits a write, and counts it if the request's body names the client's region.
    pub(super) async fn write_from(
        &self,
        caller: &Caller,
        write: WriteNamespace,
        origin: Bytes,
    ) -> Result<(Written, Bytes)> {
        let namespace = write.namespace;
        let written = self.writer.write_namespace(caller, write).await?;
        if let [region] = origin[..] {
            let partition = self.server.partition_of(namespace);
            let mut writes = lock(&self.writes);
            let count = writes.entry(partition).or_default().entry(RegionId(region)).or_default();
            *count = count.saturating_add(1);
        }
        Ok((written, Bytes::new()))
    }

    pub(super) async fn report_traffic(&self, caller: &Caller, report: ReportTraffic) -> Result<()> {
        let node = acting_node(&caller.identity)?;
        self.server.require_meta_node(node)?;
        self.server.require_root_leader()?;
        let (ReportTraffic { mut round_trips_ms, writes }, map) = (report, self.server.map());
        for (partition, counts) in writes.into_iter().filter(|(id, _)| map.partition(*id).is_ok()) {
            for (region, count) in counts.into_iter().filter(|(id, _)| map.regions.all.contains_key(id)) {
                lock(&self.homes).count(partition, region, count);
            }
        }
        round_trips_ms.retain(|id, _| map.regions.all.contains_key(id));
        if !round_trips_ms.is_empty() {
            let change = RegionChange::SetRoundTrips(map.region_of(node), round_trips_ms);
            self.map_changes.change_map(MapChange::Regions(change)).await?;
        }
        Ok(())
    }

    pub(super) async fn run(self: Arc<Self>) {
        let (mut round_trips, mut period_began_ms) = (RoundTrips::default(), 0);
        while !self.server.is_retired() {
            env::time::sleep(TRAFFIC_PERIOD).await;
            let map = self.server.map();
            if !map.has_regions() {
                continue;
            }
            // Moving a home takes the same delay as replacing a voter.
            if self.server.now_ms() - period_began_ms >= self.down_out_ms / 2 {
                period_began_ms = self.server.now_ms();
                lock(&self.homes).end_period();
            }
            let round = async { self.move_homes(&map).await.and(self.report(&map, &mut round_trips).await) };
            tokio::select! {
                biased;
                done = round => done.unwrap_or_else(|e| debug!("traffic between regions was not recorded: {e}")),
                () = self.retirement() => {}
            }
        }
    }

    /// A retired server must release its store promptly, even while the root partition has no leader.
    async fn retirement(&self) {
        while !self.server.is_retired() {
            env::time::sleep(TRAFFIC_PERIOD).await;
        }
    }

    async fn move_homes(&self, map: &ClusterMap) -> Result<()> {
        if self.server.require_root_leader().is_err() {
            return Ok(());
        }
        let drained = self.server.root()?.read(|state| root::cluster_layout(state))?.applied.nodes;
        let homes = lock(&self.homes).changes(map, &drained);
        if !homes.is_empty() {
            info!(?homes, "changing the home regions of partitions");
            self.map_changes.change_map(MapChange::Regions(RegionChange::SetHomes(homes))).await?;
        }
        Ok(())
    }

    async fn report(&self, map: &ClusterMap, round_trips: &mut RoundTrips) -> Result<()> {
        let own = map.regions.all.get(&map.region_of(self.server.node));
        let mut report = ReportTraffic::default();
        for (region, ms) in self.measure(map).await {
            let published = own.and_then(|own| own.round_trips_ms.get(&region)).copied();
            report.round_trips_ms.extend(round_trips.sample(region, ms, published).map(|ms| (region, ms)));
        }
        report.writes = std::mem::take(&mut *lock(&self.writes));
        if report == ReportTraffic::default() {
            return Ok(());
        }
        self.server.ask_partition(ROOT, &report).await
    }

    /// Samples the round trip to each other region, in milliseconds. Only the first live meta node of a
    /// region does this.
    async fn measure(&self, map: &ClusterMap) -> Vec<(RegionId, u32)> {
        let live = map.nodes.iter().rev().filter(|(_, node)| node.up && node.roles.contains(&Role::Meta));
        let mut firsts = BTreeMap::from_iter(live.map(|(id, _)| (map.region_of(*id), *id)));
        if firsts.remove(&map.region_of(self.server.node)) != Some(self.server.node) {
            return Vec::new();
        }
        let samples = firsts.into_iter().map(|(region, node)| async move {
            let (ping, started) =
                (Request::of(&FetchMap { have: Epoch(u64::MAX) }, Bytes::new()), env::time::now());
            self.server.links.call_node(node, ping, ROUND_TRIP_TIMEOUT).await.ok()?;
            Some((region, started.elapsed().as_millis() as u32))
        });
        join_all(samples).await.into_iter().flatten().collect()
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("lock poisoned")
}
