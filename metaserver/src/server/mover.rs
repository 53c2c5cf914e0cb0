//! Coordinates slot moves on the root leader (I-SLOT, decision 0044).
//!
//! Owns: the order of steps. It keeps no state, so a new leader continues from the ledger.
//! Knows nothing of: rows, the reasons for a move.

use std::sync::Arc;

use access::acting_node;
use env::mutant::Mutant;
use net::Caller;
use proto::command::{NamespaceCommand, RootCommand};
use proto::map::ROOT;
use proto::slot_moves::{
    MovePhase, SlotChange, SlotCommand, SlotLedger, SlotMove, SlotSeal, SlotStep, SlotStepDone, TransferSlot,
};
use tracing::{info, warn};
use tree::root;
use types::{Error, PartitionId, Result};

use super::core::Metaserver;
use crate::limits::{NODE_WATCH_PERIOD, SLOT_FREEZE_TIMEOUT};

/// Carries out the moves in the ledger, as their coordinator or as a partition.
#[derive(Debug)]
pub(super) struct SlotMover {
    server: Arc<Metaserver>,
}

impl SlotMover {
    pub(super) fn new(server: Arc<Metaserver>) -> Self {
        Self { server }
    }

    /// Carries out the ledger's move while this node leads the root partition.
    pub(super) async fn move_slots(self: Arc<Self>) {
        let mut reported = None;
        while !self.server.is_retired() {
            env::time::sleep(NODE_WATCH_PERIOD).await;
            while let Some(current) = self.ledger_if_leader().and_then(|ledger| ledger.current) {
                let Err(e) = self.advance_move(current).await else { continue };
                if reported.replace(current) != Some(current) {
                    warn!(slot = %current.slot, "a step of a slot move will be retried: {e}");
                }
                break;
            }
        }
    }

    /// The local ledger, if this node leads the root partition.
    pub(super) fn ledger_if_leader(&self) -> Option<SlotLedger> {
        let root =
            self.server.host.group(ROOT).filter(|root| root.is_leader() && !self.server.is_retired())?;
        root.read(|state| root::slot_ledger(state)).ok()
    }

    pub(super) async fn change_slots(&self, change: SlotChange) -> Result<SlotLedger> {
        self.server.propose(ROOT, RootCommand::Slots(change)).await
    }

    async fn advance_move(&self, current: SlotMove) -> Result<()> {
        let SlotMove { id, slot, source, target, phase } = current;
        let change = match phase {
            MovePhase::Copying => match self.copy_slot(current).await {
                Ok(_) if Mutant::MoveUnannounced.is_planted() => SlotChange::Commit { id, frozen_at: 0 },
                Ok(SlotSeal { frozen_at, .. }) => SlotChange::Commit { id, frozen_at },
                // The next leader resumes the move.
                Err(_) if self.ledger_if_leader().is_none() => return Ok(()),
                Err(e) => {
                    warn!(%slot, %source, %target, "aborting a slot move: {e}");
                    SlotChange::Abort(id, e.message().to_owned())
                }
            },
            MovePhase::Committed | MovePhase::Aborted => {
                let (owner, other) =
                    if phase == MovePhase::Committed { (target, source) } else { (source, target) };
                while self.ask_step(current, owner, SlotStep::Serve).await? == SlotStepDone::More {}
                while self.ask_step(current, other, SlotStep::Erase).await? == SlotStepDone::More {}
                info!(%slot, %source, %target, ?phase, "a slot move has finished");
                SlotChange::End(id)
            }
        };
        self.change_slots(change).await.map(drop)
    }

    /// Relays pages until the source is frozen and the target has verified its copy.
    async fn copy_slot(&self, current: SlotMove) -> Result<SlotSeal> {
        let SlotMove { source, target, .. } = current;
        let unexpected = || Error::internal("a partition's response does not match the move step");
        let SlotStepDone::Wants(mut number) = self.ask_step(current, target, SlotStep::Open).await? else {
            return Err(unexpected());
        };
        loop {
            let SlotStepDone::Page(mut page) =
                self.ask_step(current, source, SlotStep::Export(number)).await?
            else {
                return Err(unexpected());
            };
            if Mutant::AnswersLeftBehind.is_planted() {
                page.rows.retain(|(key, _)| key[2] != b'r');
            }
            let (seal, import) = (page.seal, self.ask_step(current, target, SlotStep::Import(page)));
            if let Some(seal) = seal {
                if Mutant::SourceUnfrozen.is_planted() {
                    self.ask_step(current, source, SlotStep::Serve).await?;
                }
                let late = |_| Error::unavailable(format!("partition {target} did not take over in time"));
                return env::time::timeout(SLOT_FREEZE_TIMEOUT, import).await.map_err(late)?.map(|_| seal);
            }
            import.await?;
            number += 1;
        }
    }

    async fn ask_step(
        &self,
        current: SlotMove,
        partition: PartitionId,
        step: SlotStep,
    ) -> Result<SlotStepDone> {
        if self.ledger_if_leader().and_then(|ledger| ledger.current) != Some(current) {
            return Err(Error::stale_epoch("the move was cancelled, or has another coordinator"));
        }
        let command = SlotCommand { id: current.id, slot: current.slot, step };
        self.server.ask_partition(partition, &TransferSlot(partition, command)).await
    }

    /// Runs one step of a move in a partition that this node leads.
    pub(super) async fn transfer_slot(&self, caller: &Caller, request: TransferSlot) -> Result<SlotStepDone> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        let TransferSlot(partition, command) = request;
        self.server.tree_group(partition)?;
        self.server.propose(partition, NamespaceCommand::Transfer(command)).await
    }
}
