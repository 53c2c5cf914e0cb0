//! The ledger of slot moves, where each move is committed or aborted exactly once (I-SLOT).

use kv::Read;
use proto::growth::Growth;
use proto::map::{ClusterMap, PartitionKind};
use proto::revocations::{About, Revocation};
use proto::slot_moves::{MovePhase, SlotChange, SlotLedger, SlotMove};
use proto::slots::SlotSpan;
use types::{Error, PartitionId, Result};

use super::{growth, revocations, row};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::TRANSFER_RETRY_MS;
use crate::row::load;

/// The state of slot moves.
pub fn slot_ledger(state: &dyn Read) -> Result<SlotLedger> {
    Ok(load(state, row::SLOT_LEDGER).map_err(Halt::into_error)?.unwrap_or_default())
}

pub(super) fn change(
    draft: &mut Draft<'_>,
    mut map: ClusterMap,
    change: SlotChange,
) -> Result<SlotLedger, Failure> {
    let mut ledger: SlotLedger = load(draft, row::SLOT_LEDGER)?.unwrap_or_default();
    let before: Growth = load(draft, row::GROWTH)?.unwrap_or_default();
    let (current, mut growth) = (ledger.current, before.clone());
    let undecided = |id| current.filter(|ongoing| ongoing.id == id && ongoing.phase == MovePhase::Copying);
    match change {
        SlotChange::Begin(slot, target) => {
            if !map.of_kind(PartitionKind::Tree).any(|id| id == target) {
                return refuse(Error::invalid(format!(
                    "there is no tree partition {target}: see `cloudsync admin slot list`"
                )));
            }
            begin(&mut ledger, map, slot.into(), target)?;
        }
        SlotChange::BeginSpan(span, target) => {
            // A repeated or late request finds the split further on.
            let is_due = growth
                .splits
                .iter()
                .any(|split| split.child == target && split.next_span(&map) == Some(span));
            if is_due && current.is_none() {
                begin(&mut ledger, map, span, target)?;
                growth.span = ledger.current.map(|ongoing| (ongoing.id, span.last));
            }
        }
        SlotChange::Commit { id, frozen_at } => {
            let Some(ongoing) = undecided(id) else { return Ok(ledger) };
            // Its region may have been removed.
            map.partition(ongoing.target).map_err(Failure::Refused)?;
            let span = SlotSpan { first: ongoing.slot, last: growth.last_slot(id).unwrap_or(ongoing.slot) };
            assign(&mut map, span, ongoing.target);
            map.epoch = map.epoch.next();
            draft.put(row::MAP, &map);
            ledger.current = Some(SlotMove { phase: MovePhase::Committed, ..ongoing });
            // Revocations at the target will not name the source, whose lagging replicas still hold the grants (I-ACL).
            let fence = Revocation { about: About::SLOT_MOVE, partition: ongoing.source, index: frozen_at };
            if map.store_of(ongoing.source).is_err() {
                ledger.switched = map.epoch;
                revocations::announce(draft, vec![fence])?;
            }
        }
        SlotChange::Abort(id, reason) => {
            let Some(ongoing) = undecided(id) else { return Ok(ledger) };
            ledger.current = Some(SlotMove { phase: MovePhase::Aborted, ..ongoing });
            ledger.failure = Some(reason);
        }
        SlotChange::End(id) => {
            ledger.current.take_if(|ongoing| ongoing.id == id && ongoing.phase != MovePhase::Copying);
            growth::tidy(&map, &mut growth);
        }
        SlotChange::Balance(above) => ledger.balance_above = above,
    }
    if growth != before {
        draft.put(row::GROWTH, &growth);
    }
    draft.put(row::SLOT_LEDGER, &ledger);
    Ok(ledger)
}

fn assign(map: &mut ClusterMap, span: SlotSpan, target: PartitionId) {
    let slots = map.slots_mut(target);
    span.slots().for_each(|slot| slots.assign(slot, target));
}

fn begin(
    ledger: &mut SlotLedger,
    mut map: ClusterMap,
    span: SlotSpan,
    target: PartitionId,
) -> Result<(), Failure> {
    let slot = span.first;
    let source = map.slots_mut(target).partition(slot);
    match ledger.current {
        Some(ongoing)
            if (ongoing.slot, ongoing.target) == (slot, target) && ongoing.phase != MovePhase::Aborted =>
        {
            Ok(())
        }
        Some(ongoing) => refuse(Error::busy(
            format!("slot {} is still moving: wait, or run `cloudsync admin slot cancel`", ongoing.slot),
            TRANSFER_RETRY_MS,
        )),
        None if source == target => Ok(()),
        None => {
            assign(&mut map, span, target);
            if map.slots_mut(target).check().is_err() {
                return refuse(Error::conflict(
                    "the map has no room for more slot ranges: move a slot back first",
                ));
            }
            ledger.count += 1;
            ledger.current =
                Some(SlotMove { id: ledger.count, slot, source, target, phase: MovePhase::Copying });
            ledger.failure = None;
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use proto::command::{Bootstrap, LEVEL_REGIONS};
    use types::{Epoch, ErrorKind, Millis, RevocationId, Slot};

    use super::*;
    use crate::root::{RootMachine, bootstrap_map, map, tests::bootstrap};
    use crate::{At, golden};

    #[test]
    fn a_move_is_decided_once() {
        let kv = kv::MemKv::new(0);
        let mut draft = Draft::new(&kv, At { index: 1, time: Millis(1), level: LEVEL_REGIONS });
        draft.put(row::MAP, &bootstrap_map(&Bootstrap { tree_partitions: 3, ..bootstrap() }));
        let slot = Slot::new(5).unwrap();
        let begin = |target| SlotChange::Begin(slot, PartitionId(target));
        let commit = |id| SlotChange::Commit { id, frozen_at: 9 };
        let abort = |id| SlotChange::Abort(id, "why".into());
        let (copying, aborted, committed) =
            (Ok(Some(MovePhase::Copying)), Ok(Some(MovePhase::Aborted)), Ok(Some(MovePhase::Committed)));
        for (step, phase, owner) in [
            (begin(0), Err(ErrorKind::Invalid), 1),
            (begin(4), Err(ErrorKind::Invalid), 1),
            (begin(1), Ok(None), 1),
            (begin(2), copying, 1),
            (begin(2), copying, 1),
            (begin(3), Err(ErrorKind::Busy), 1),
            (SlotChange::End(1), copying, 1),
            (abort(1), aborted, 1),
            (commit(1), aborted, 1),
            (SlotChange::End(1), Ok(None), 1),
            (begin(3), copying, 1),
            (commit(1), copying, 1),
            (commit(2), committed, 3),
            (commit(2), committed, 3),
            (abort(2), committed, 3),
            (SlotChange::End(1), committed, 3),
            (SlotChange::End(2), Ok(None), 3),
        ] {
            let before = map(&draft).unwrap().unwrap();
            let ledger = change(&mut draft, before, step.clone()).map_err(|e| e.into_error().kind());
            assert_eq!(ledger.map(|ledger| ledger.current.map(|ongoing| ongoing.phase)), phase, "{step:?}");
            assert_eq!(map(&draft).unwrap().unwrap().tree_partition(slot), PartitionId(owner), "{step:?}");
        }
        assert_eq!(slot_ledger(&draft).unwrap().switched, Epoch(2));
        assert_eq!(revocations::revocations_after(&draft, RevocationId(0)).unwrap().revocations.len(), 1);
    }

    #[test]
    fn the_slot_ledger_is_frozen() {
        let (slot, source, target) = (Slot::new(300).unwrap(), PartitionId(1), PartitionId(2));
        let current = Some(SlotMove { id: 7, slot, source, target, phase: MovePhase::Aborted });
        let ledger = SlotLedger {
            count: 7,
            current,
            switched: Epoch(9),
            failure: Some("a".into()),
            balance_above: Some(5),
        };
        golden::check::<RootMachine>(
            &[golden::row("ledger", row::SLOT_LEDGER, &ledger)],
            expect![[r#"
            ledger: 73 = 010100070107ac02010202090101610105
        "#]],
        );
    }
}
