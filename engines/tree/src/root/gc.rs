//! Persistent garbage collection state, which determines when a cycle starts and what it may delete.

use kv::Read;
use proto::gc::{GcChange, GcLedger};
use proto::map::ClusterMap;
use types::{Error, Result};

use super::row;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::GC_CYCLE_COUNT_MAX;
use crate::row::load;

/// Loads the persistent GC state.
pub fn gc_ledger(state: &dyn Read) -> Result<GcLedger> {
    Ok(load(state, row::GC_LEDGER).map_err(Halt::into_error)?.unwrap_or_default())
}

pub(super) fn change(draft: &mut Draft<'_>, change: GcChange) -> Result<(), Failure> {
    let mut ledger: GcLedger = load(draft, row::GC_LEDGER)?.unwrap_or_default();
    match change {
        GcChange::Pause(is_paused) => ledger.is_paused = is_paused,
        GcChange::Want(haste) => ledger.wanted = Some(haste),
        GcChange::Stop(excess) => (ledger.excess, ledger.wanted) = (excess, None),
        GcChange::End { cycle, released } => {
            let Some(map) = load::<ClusterMap>(draft, row::MAP)? else {
                return refuse(Error::invalid("there is no cluster yet, so no cycle can end"));
            };
            if cycle.cycle < map.gc_epoch {
                return Ok(());
            }
            if cycle.cycle > map.gc_epoch {
                return refuse(Error::invalid(format!(
                    "cycle {} cannot end: expected cycle {}",
                    cycle.cycle, map.gc_epoch
                )));
            }
            let (epoch, gc_epoch) = (map.epoch.next(), map.gc_epoch.next());
            draft.put(row::MAP, &ClusterMap { epoch, gc_epoch, ..map });
            (ledger.wanted, ledger.excess) = (None, 0);
            ledger.released = released;
            // Any excess was approved, so it does not count against the next cycle.
            ledger.abandoned = (ledger.abandoned + cycle.tally.abandoned).min(released);
            ledger.cycles.push(cycle);
            let old = ledger.cycles.len().saturating_sub(GC_CYCLE_COUNT_MAX);
            ledger.cycles.drain(..old);
        }
    }
    draft.put(row::GC_LEDGER, &ledger);
    Ok(())
}
