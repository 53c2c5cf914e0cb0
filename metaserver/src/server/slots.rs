//! Begins slot moves, for the operator and for the balancer.

use std::sync::Arc;

use access::{Action, authorize};
use net::Caller;
use proto::command::{MapChange, RootCommand};
use proto::regions::RegionChange;
use proto::slot_moves::{ControlSlots, FetchSlotEpoch, SlotChange, SlotStatus};
use raft::State;
use tracing::{debug, info};
use tree::root;
use types::{Epoch, Error, Result};

use super::audit::AuditLog;
use super::audit::RootEntry;
use super::change::MapChanges;
use super::core::Metaserver;
use super::gc::Collector;
use super::load::LoadMeter;
use super::mover::SlotMover;
use crate::balancer::{LoadHistory, can_balance, choose_in_region, choose_move, home};
use crate::limits::{NODE_WATCH_PERIOD, SLOT_LOAD_WINDOW};

/// Serves the operator's requests about slots.
#[derive(Debug)]
pub(super) struct SlotControl {
    server: Arc<Metaserver>,
    audit_log: Arc<AuditLog>,
    map_changes: Arc<MapChanges>,
}

impl SlotControl {
    pub(super) fn new(
        server: Arc<Metaserver>,
        audit_log: Arc<AuditLog>,
        map_changes: Arc<MapChanges>,
    ) -> Self {
        Self { server, audit_log, map_changes }
    }

    pub(super) async fn control_slots(&self, caller: &Caller, request: ControlSlots) -> Result<SlotStatus> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        let read = |state: &State| {
            let slots = root::map(state)?.map(|map| map.tree).unwrap_or_default();
            Ok(SlotStatus { ledger: root::slot_ledger(state)?, slots, rehomed: None })
        };
        let mut status = self.server.read_newest(&self.server.root()?, read).await?;
        let mut rehome = None;
        let (change, event, subject) = match (request, status.ledger.current) {
            (ControlSlots::Show, _) | (ControlSlots::Cancel, None) => return Ok(status),
            (ControlSlots::Cancel, Some(current)) => {
                let abort = SlotChange::Abort(current.id, "an administrator cancelled it".to_owned());
                (abort, "slot.cancel", current.slot.to_string())
            }
            (ControlSlots::Balance(above), _) => (
                SlotChange::Balance(above),
                "slot.balance",
                above.map_or("off".to_owned(), |rate| rate.to_string()),
            ),
            (ControlSlots::Move(slot, target), _) => {
                (SlotChange::Begin(slot, target), "slot.move", format!("{slot} to partition {target}"))
            }
            (ControlSlots::MoveToRegion(slot, region), _) => {
                let map = self.server.current_map()?;
                let name = map.regions.name(region);
                if !map.store(region).is_ok_and(|store| store.is_writable && store.is_up()) {
                    return Err(Error::conflict(format!(
                        "region {name} is not up: see `cloudsync admin region list`"
                    )));
                }
                let target = choose_in_region(&map, slot, region);
                rehome = (home(&map, target) != Some(region)).then_some((target, region));
                (SlotChange::Begin(slot, target), "slot.move", format!("{slot} to region {name}"))
            }
        };
        status.ledger =
            self.audit_log.commit_root(caller, (event, subject), RootCommand::Slots(change)).await?;
        if let Some((partition, region)) = rehome {
            let what = ("slot.rehome", format!("partition {partition} to region {region}"));
            let entry = RootEntry::of(caller, what);
            let change = MapChange::Regions(RegionChange::SetHomes([(partition, region)].into()));
            self.map_changes.change_audited(change, entry).await?;
            status.rehomed = Some(partition);
        }
        Ok(status)
    }

    pub(super) async fn fetch_slot_epoch(&self, caller: &Caller, _: FetchSlotEpoch) -> Result<Epoch> {
        authorize(caller.who(), Action::ViewCluster)?;
        self.server.read_newest(&self.server.root()?, |state| Ok(root::slot_ledger(state)?.switched)).await
    }
}

/// Moves busy slots to partitions with less load.
#[derive(Debug)]
pub(super) struct Balancer {
    server: Arc<Metaserver>,
    load: Arc<LoadMeter>,
    mover: Arc<SlotMover>,
    collector: Arc<Collector>,
}

impl Balancer {
    pub(super) fn new(
        server: Arc<Metaserver>,
        load: Arc<LoadMeter>,
        mover: Arc<SlotMover>,
        collector: Arc<Collector>,
    ) -> Self {
        Self { server, load, mover, collector }
    }

    /// Begins at most one move per load window while this node leads the root partition.
    pub(super) async fn balance_slots(self: Arc<Self>) {
        let (mut history, mut last_check) = (LoadHistory::default(), env::time::now());
        while !self.server.is_retired() {
            // Sleep in short steps, so that a retired server releases its store promptly.
            env::time::sleep(NODE_WATCH_PERIOD).await;
            if last_check.elapsed() < SLOT_LOAD_WINDOW {
                continue;
            }
            last_check = env::time::now();
            let (map, ledger) = (self.server.map(), self.mover.ledger_if_leader());
            let above = ledger.as_ref().and_then(|ledger| ledger.balance_above);
            let Some(above) = above.filter(|_| can_balance(&map)) else {
                history = LoadHistory::default();
                continue;
            };
            // A partial sample would make the silent node look idle.
            let Ok(sample) = self.load.sample_load(&map).await else { continue };
            let load = history.sustained(sample);
            // A move would restart the marking.
            if self.collector.is_running() || ledger.is_some_and(|ledger| ledger.current.is_some()) {
                continue;
            }
            let Some((slot, target)) = choose_move(&map, &load, above) else { continue };
            match self.mover.change_slots(SlotChange::Begin(slot, target)).await {
                Ok(_) => info!(%slot, %target, commits_per_second = load[&slot], "moving a busy slot"),
                Err(e) => debug!(%slot, "cannot move a busy slot yet: {e}"),
            }
        }
    }
}
