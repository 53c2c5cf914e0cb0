//! Grows the cluster's shape, for the operator and by itself, and drives the splits of partitions (decision 0067).
//!
//! It stores nothing, so a new root leader continues from the record of growth.

use std::sync::Arc;

use access::{Action, authorize};
use bytes::Bytes;
use futures::future::join_all;
use net::{Caller, Request};
use proto::command::MapChange;
use proto::growth::{ControlGrowth, FoundPartition, GrowthChange, GrowthStatus, Split};
use proto::map::ClusterMap;
use proto::slot_moves::SlotChange;
use proto::upkeep::PartitionSizes;
use raft::State;
use tracing::{debug, info};
use tree::root;
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{Epoch, Result};

use super::audit::RootEntry;
use super::change::MapChanges;
use super::core::{Metaserver, not_initialised};
use super::detector::FailureDetector;
use super::gc::Collector;
use super::load::LoadMeter;
use super::mover::SlotMover;
use crate::growth::{due_changes, is_busy};
use crate::limits::{
    GROWTH_SAMPLE_COUNT, GROWTH_SAMPLE_PERIOD, NODE_WATCH_PERIOD, SLOT_LOAD_WINDOW, SPLIT_PAUSE,
};

/// Begins and continues growth while this node leads the root partition.
#[derive(Debug)]
pub(super) struct Grower {
    server: Arc<Metaserver>,
    map_changes: Arc<MapChanges>,
    detector: Arc<FailureDetector>,
    load: Arc<LoadMeter>,
    mover: Arc<SlotMover>,
    collector: Arc<Collector>,
}

impl Grower {
    pub(super) fn new(
        server: Arc<Metaserver>,
        map_changes: Arc<MapChanges>,
        detector: Arc<FailureDetector>,
        load: Arc<LoadMeter>,
        mover: Arc<SlotMover>,
        collector: Arc<Collector>,
    ) -> Self {
        Self { server, map_changes, detector, load, mover, collector }
    }

    pub(super) async fn control_growth(
        &self,
        caller: &Caller,
        request: ControlGrowth,
    ) -> Result<GrowthStatus> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        let root = self.server.root()?;
        if let Some(change) = request.change {
            root.linearize().await?;
            if let GrowthChange::Profile(profile) = change {
                let check = move |state: &State| root::check_profile(state, profile, request.force);
                self.server.read_newest(&root, check).await?;
            }
            let entry = RootEntry::of(caller, ("cluster.grow", change.to_string()));
            self.grow(change, entry).await?;
        }
        let read = |state: &State| {
            Ok(GrowthStatus {
                growth: root::growth(state)?,
                map: root::map(state)?.ok_or_else(not_initialised)?,
            })
        };
        self.server.read_newest(&root, read).await
    }

    pub(super) async fn run(self: Arc<Self>) {
        let (mut last_check, mut switched) = (env::time::now(), (Epoch(0), env::time::now()));
        let (mut last_sample, mut busy_count, mut sizes) = (env::time::now(), 0, PartitionSizes::new());
        while !self.server.is_retired() {
            env::time::sleep(NODE_WATCH_PERIOD).await;
            let Some(ledger) = self.mover.ledger_if_leader() else {
                busy_count = 0;
                continue;
            };
            if ledger.switched != switched.0 {
                switched = (ledger.switched, env::time::now());
            }
            let may_move = ledger.current.is_none() && switched.1.elapsed() >= SPLIT_PAUSE;
            if let Err(e) = self.continue_splits(may_move).await {
                debug!("a split will be continued later: {e}");
            }
            if last_sample.elapsed() >= GROWTH_SAMPLE_PERIOD {
                last_sample = env::time::now();
                busy_count = if self.is_busy(ledger.balance_above).await { busy_count + 1 } else { 0 };
                sizes = self.load.sample_sizes(&self.server.map()).await;
            }
            if ledger.balance_above.is_some() && last_check.elapsed() >= SLOT_LOAD_WINDOW {
                last_check = env::time::now();
                let stays_busy = busy_count >= GROWTH_SAMPLE_COUNT;
                if stays_busy {
                    busy_count = 0;
                }
                if let Err(e) = self.grow_if_due(stays_busy, &std::mem::take(&mut sizes)).await {
                    debug!("the cluster will grow later: {e}");
                }
            }
        }
    }

    async fn is_busy(&self, threshold: Option<u32>) -> bool {
        let (map, Some(threshold)) = (self.server.map(), threshold) else { return false };
        self.load.sample_load(&map).await.is_ok_and(|load| is_busy(&map, &load, threshold))
    }

    async fn grow_if_due(&self, stays_busy: bool, sizes: &PartitionSizes) -> Result<()> {
        let (map, growth) = (self.server.map(), self.server.root()?.read(|state| root::growth(state))?);
        let mut outcome = Ok(());
        for change in due_changes(&map, &growth, stays_busy, sizes) {
            outcome = outcome.and(self.grow(change, RootEntry::default()).await);
        }
        outcome
    }

    async fn grow(&self, change: GrowthChange, entry: RootEntry) -> Result<()> {
        self.map_changes.change_audited(MapChange::Grow(change), entry).await?;
        info!("growing to {change}");
        // At once, so that each founder starts before another asks for its vote.
        self.continue_splits(false).await
    }

    /// Starts the new partitions that have no leader. With `may_move`, begins the next move to one that has.
    async fn continue_splits(&self, may_move: bool) -> Result<()> {
        let splits = self.server.root()?.read(|state| root::growth(state))?.splits;
        if splits.is_empty() {
            return Ok(());
        }
        let (map, leaders) = (self.server.current_map()?, self.detector.reported_groups().leaders);
        let is_led = |id| leaders.contains_key(&id);
        let unborn = splits.iter().filter(|split| !is_led(split.child) && map.slot_count(split.child) == 0);
        join_all(Vec::from_iter(unborn.map(|split| self.found(&map, split)))).await;
        let mut ready = splits.iter().filter(|split| is_led(split.parent) && is_led(split.child));
        let next = ready.find_map(|split| Some(SlotChange::BeginSpan(split.next_span(&map)?, split.child)));
        // A move would restart the marking.
        match next.filter(|_| may_move && !self.collector.is_running()) {
            Some(begin) => self.mover.change_slots(begin).await.map(drop),
            None => Ok(()),
        }
    }

    /// A founder that fails is asked again, or is filled by the others.
    async fn found(&self, map: &ClusterMap, split: &Split) {
        let Ok(partition) = map.partition(split.child) else { return };
        let request = Request::of(&FoundPartition(partition.clone(), split.founders.clone()), Bytes::new());
        let ask = |node| self.server.links.call_node(node, request.clone(), LEADER_ATTEMPT_TIMEOUT);
        join_all(Vec::from_iter(split.founders.iter().map(|founder| ask(founder.node())))).await;
    }
}
