//! Begins slot moves, for the operator and for the balancer.

use std::sync::{Arc, MutexGuard};

use access::{Action, acting_node, authorize};
use bytes::Bytes;
use futures::future::try_join_all;
use net::{Caller, Request};
use proto::command::{LEVEL_REGIONS, MapChange};
use proto::map::{ClusterMap, Role};
use proto::regions::RegionChange;
use proto::slot_moves::{ControlSlots, FetchSlotEpoch, FetchSlotLoad, SlotChange, SlotLoad, SlotStatus};
use raft::State;
use tracing::{debug, info};
use tree::root;
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{Epoch, Error, Result};

use super::Metaserver;
use super::gc::Collector;
use crate::balancer::{LoadHistory, can_balance, choose_in_region, choose_move, home};
use crate::limits::{NODE_WATCH_PERIOD, SLOT_LOAD_WINDOW};
use crate::meter::Meter;

impl Metaserver {
    pub(super) async fn control_slots(&self, caller: &Caller, request: ControlSlots) -> Result<SlotStatus> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        let read = |state: &State| {
            let slots = root::map(state)?.map(|map| map.tree).unwrap_or_default();
            Ok(SlotStatus { ledger: root::slot_ledger(state)?, slots, rehomed: None })
        };
        let mut status = self.read_newest(&self.root()?, read).await?;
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
                let map = self.current_map()?;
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
        status.ledger = self.change_slots(change).await?;
        if let Some((partition, region)) = rehome {
            self.change_map(MapChange::Regions(RegionChange::SetHomes([(partition, region)].into()))).await?;
            status.rehomed = Some(partition);
        }
        self.note(caller, event, &subject);
        Ok(status)
    }

    pub(super) async fn fetch_slot_epoch(&self, caller: &Caller, _: FetchSlotEpoch) -> Result<Epoch> {
        authorize(caller.who(), Action::ViewCluster)?;
        self.read_newest(&self.root()?, |state| Ok(root::slot_ledger(state)?.switched)).await
    }

    pub(super) async fn fetch_slot_load(&self, caller: &Caller, _: FetchSlotLoad) -> Result<SlotLoad> {
        match acting_node(&caller.identity) {
            Ok(node) => self.require_meta_node(node)?,
            Err(_) => authorize(&caller.identity, Action::AdministerCluster)?,
        }
        Ok(self.meter().rates(self.now_ms()))
    }

    pub(super) fn meter(&self) -> MutexGuard<'_, Meter> {
        self.meter.lock().expect("lock poisoned")
    }

    /// Begins at most one move per load window while this node leads the root partition.
    pub(super) async fn balance_slots(self: Arc<Self>, collector: Arc<Collector>) {
        let (mut history, mut last_check) = (LoadHistory::default(), env::time::now());
        while !self.is_retired() {
            // Sleep in short steps, so that a retired server releases its store promptly.
            env::time::sleep(NODE_WATCH_PERIOD).await;
            if last_check.elapsed() < SLOT_LOAD_WINDOW {
                continue;
            }
            last_check = env::time::now();
            let (map, ledger) = (self.map.borrow().clone(), self.ledger_if_leader());
            let above = ledger.as_ref().and_then(|ledger| ledger.balance_above);
            let Some(above) = above.filter(|_| self.has_reached(LEVEL_REGIONS) && can_balance(&map)) else {
                history = LoadHistory::default();
                continue;
            };
            // A partial sample would make the silent node look idle.
            let Ok(sample) = self.sample_load(&map).await else { continue };
            let load = history.sustained(sample);
            // A move would restart the marking.
            if collector.is_running() || ledger.is_some_and(|ledger| ledger.current.is_some()) {
                continue;
            }
            let Some((slot, target)) = choose_move(&map, &load, above) else { continue };
            match self.change_slots(SlotChange::Begin(slot, target)).await {
                Ok(_) => info!(%slot, %target, commits_per_second = load[&slot], "moving a busy slot"),
                Err(e) => debug!(%slot, "cannot move a busy slot yet: {e}"),
            }
        }
    }

    async fn sample_load(&self, map: &ClusterMap) -> Result<SlotLoad> {
        let request = Request::of(&FetchSlotLoad {}, Bytes::new());
        let nodes = map.nodes.iter().filter(|(_, node)| node.up && node.roles.contains(&Role::Meta));
        let calls = Vec::from_iter(
            nodes.map(|(id, _)| self.links.call_node(*id, request.clone(), LEADER_ATTEMPT_TIMEOUT)),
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
}
