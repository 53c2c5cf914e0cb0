//! Moves the workloads' slots between partitions during a run, so that every checker also covers moves (I-SLOT).

use std::collections::BTreeSet;
use std::sync::Arc;

use client::Cluster;
use env::Random;
use env::task::JoinHandle;
use env::time;
use oracle::{CheckResult, Invariant};
use proto::groups::group_slot;
use proto::map::PartitionKind;
use proto::slot_moves::ControlSlots;
use tokio::sync::watch;
use types::limits::{SIM_DEGRADED_TIMEOUT, SIM_GC_PERIOD, SIM_HEAL_PERIOD};
use types::{Error, Result, Slot, TenantId};

/// Seed for the random stream that picks the moves.
const MOVES_SEED: u64 = 0x5107;
/// Slots move in the runs whose seed is a multiple of this.
const SEED_STEP: u64 = 2;

/// An operator who keeps moving slots.
pub struct Mover(Option<JoinHandle<u64>>);

impl Mover {
    /// Starts moving `busiest` and the other slots in use, if the seed calls for it.
    pub async fn start(
        admin: &Arc<Cluster>,
        seed: u64,
        busiest: Slot,
        stopped: watch::Receiver<bool>,
    ) -> Result<Self> {
        if !seed.is_multiple_of(SEED_STEP) {
            return Ok(Self(None));
        }
        let used = admin.list_namespaces().await?.into_iter().map(|info| info.id.slot());
        let slots = Vec::from_iter(BTreeSet::from_iter(used.chain([group_slot(TenantId::FIRST)])));
        let (admin, random) = (admin.clone(), Random::seeded(seed ^ MOVES_SEED));
        Ok(Self(Some(env::task::spawn(async move {
            let (pick, mut moved) = (|count: usize| random.below(count as u64) as usize, 0);
            while !*stopped.borrow() {
                let (slot, map) =
                    (if pick(3) == 0 { busiest } else { slots[pick(slots.len())] }, admin.map());
                let others = Vec::from_iter(
                    map.of_kind(PartitionKind::Tree).filter(|id| *id != map.tree_partition(slot)),
                );
                // Faults may abort a move.
                moved += u64::from(admin.move_slot(slot, others[pick(others.len())]).await.is_ok());
                // Garbage collection needs some quiet to finish marking.
                time::sleep(SIM_GC_PERIOD * pick(60) as u32 / 100).await;
            }
            moved
        }))))
    }

    /// Waits for the last move to end, and refreshes the map of `admin`. The verdict counts the moves that were committed.
    pub async fn judge(self, admin: &Cluster) -> Option<CheckResult> {
        let task = self.0?;
        let settled = time::timeout(SIM_DEGRADED_TIMEOUT, async {
            let moved = task.await.map_err(|e| Error::internal(e.to_string()));
            while !admin
                .ask_root(&ControlSlots::Show)
                .await
                .is_ok_and(|status| status.ledger.current.is_none())
            {
                time::sleep(SIM_HEAL_PERIOD).await;
            }
            admin.refresh_map(admin.map().epoch).await;
            moved
        });
        let mut verdict = CheckResult::new(Invariant::Heal, "every slot move finishes");
        match settled.await {
            Ok(Ok(moved)) => verdict.exercised = moved,
            stuck => verdict.judge(Err(format!("a slot move has not finished: {stuck:?}"))),
        }
        Some(verdict)
    }
}
