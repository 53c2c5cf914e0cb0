//! Decides when a cycle starts, what it may delete, and when it has found suspiciously much garbage. Pure.

use proto::gc::{GcCycle, GcLedger, GcTally};
use types::{GcEpoch, Millis};

use crate::clock_trust::age_ms;
use crate::limits::{GC_EXCESS_SIZE_MAX, GC_FULL_PERIOD};

/// Timing inputs of the schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Times {
    /// When this node began scheduling; the reference point if no cycle has run yet.
    pub since: Millis,
    /// Interval from the end of one cycle to the start of the next.
    pub period_ms: u64,
    /// Grace period before unreferenced chunks are deleted, so that running reads can finish.
    pub grace_ms: u64,
    /// A disk is nearly full, so use the shorter interval.
    pub is_filling_up: bool,
}

impl Times {
    fn pause_ms(&self) -> u64 {
        let shortened = if self.is_filling_up { GC_FULL_PERIOD.as_millis() as u64 } else { u64::MAX };
        self.period_ms.min(shortened)
    }
}

/// Parameters of a cycle that is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Plan {
    /// Chunks condemned in or before this cycle may be deleted.
    pub condemned_by: GcEpoch,
    /// Proceed even if the garbage exceeds the released bytes.
    pub force: bool,
}

/// Returns the cycle that is due, if any.
pub fn plan(ledger: &GcLedger, cycle: GcEpoch, now: Millis, times: &Times) -> Option<Plan> {
    let haste = ledger.wanted;
    if haste.is_none() && next_s(ledger, now, times) != Some(0) {
        return None;
    }
    let haste = haste.unwrap_or_default();
    let is_past_grace = |ended: Millis| ended.plus(times.grace_ms) <= now;
    let condemned_by = match haste.without_grace {
        true => Some(GcEpoch(cycle.0.saturating_sub(1))),
        false => ledger.cycles.iter().rev().find(|done| is_past_grace(done.ended)).map(|done| done.cycle),
    };
    // Nothing is condemned in cycle 0.
    Some(Plan { condemned_by: condemned_by.unwrap_or_default(), force: haste.force })
}

/// Whether this cycle may delete chunks, which requires a backup first.
pub fn may_sweep(ledger: &GcLedger, plan: &Plan) -> bool {
    let condemned = |done: &GcCycle| done.cycle <= plan.condemned_by && done.tally.condemned.chunks > 0;
    !plan.force && ledger.cycles.iter().any(condemned)
}

/// Seconds until the next scheduled cycle, if any.
pub fn next_s(ledger: &GcLedger, now: Millis, times: &Times) -> Option<u64> {
    if ledger.is_paused || ledger.excess > 0 {
        return None;
    }
    Some(due(ledger, now, times).since(now).div_ceil(1000))
}

/// When the next cycle is due, unless collection is paused or stopped.
pub fn due(ledger: &GcLedger, now: Millis, times: &Times) -> Millis {
    match ledger.cycles.last() {
        // There is no telling how long ago a cycle with a date in the future ended.
        Some(done) if age_ms(done.ended, now).is_none() => times.since,
        Some(done) => done.ended.plus(times.pause_ms()),
        None => times.since.plus(times.pause_ms()),
    }
}

/// Bytes that became unreferenced without having been released; 0 within the tolerance. Catches a table
/// missed by the mark phase before any data is lost.
pub fn excess(ledger: &GcLedger, measured: &GcTally, released: u64) -> u64 {
    let excess = (ledger.abandoned + measured.abandoned).saturating_sub(released);
    if excess > GC_EXCESS_SIZE_MAX { excess } else { 0 }
}

#[cfg(test)]
mod tests {
    use proto::gc::{Amount, GcHaste};

    use super::*;

    const TIMES: Times =
        Times { since: Millis(1_000), period_ms: 10_000, grace_ms: 15_000, is_filling_up: false };

    fn ledger(ends: &[u64]) -> GcLedger {
        let done = |(at, ended): (usize, &u64)| GcCycle {
            cycle: GcEpoch(at as u32),
            ended: Millis(*ended),
            tally: GcTally::default(),
        };
        GcLedger { cycles: ends.iter().enumerate().map(done).collect(), ..GcLedger::default() }
    }

    #[test]
    fn a_cycle_begins_after_a_day_and_releases_expired_data() {
        let at = |ends: &[u64], now| {
            let cycle = GcEpoch(ends.len() as u32);
            plan(&ledger(ends), cycle, Millis(now), &TIMES).map(|plan| plan.condemned_by.0)
        };
        assert_eq!((at(&[], 10_999), at(&[], 11_000)), (None, Some(0)));
        let ends = [11_000, 21_000, 31_000];
        assert_eq!((at(&ends, 40_999), at(&ends, 41_000)), (None, Some(1)));
        assert_eq!(at(&ends, 46_000), Some(2));
    }

    #[test]
    fn a_date_from_a_wrong_clock_delays_neither_cycles_nor_sweeps() {
        let wrong = 1100 * types::limits::DAY_MS;
        assert_eq!(next_s(&ledger(&[wrong]), Millis(2_000), &TIMES), Some(0));
        assert_eq!(next_s(&ledger(&[3_000]), Millis(2_000), &TIMES), Some(11), "clocks differ a little");
        let later = ledger(&[wrong, 2_000]);
        assert_eq!(next_s(&later, Millis(2_000), &TIMES), Some(10));
        assert_eq!(plan(&later, GcEpoch(2), Millis(17_000), &TIMES).unwrap().condemned_by, GcEpoch(1));
    }

    #[test]
    fn a_backup_is_made_before_anything_is_swept() {
        let mut ledger = ledger(&[1, 2]);
        ledger.cycles[1].tally.condemned = Amount { chunks: 1, bytes: 10 };
        for (condemned_by, force, want) in
            [(0, false, false), (1, false, true), (2, false, true), (1, true, false)]
        {
            let plan = Plan { condemned_by: GcEpoch(condemned_by), force };
            assert_eq!(may_sweep(&ledger, &plan), want, "{plan:?}");
        }
    }

    #[test]
    fn a_cycle_can_be_requested_at_any_time() {
        let now = Millis(32_000);
        let haste = GcHaste { without_grace: true, force: true };
        for (is_paused, excess, wanted, want) in [
            (false, 0, None, None),
            (true, 0, Some(GcHaste::default()), Some((1, false))),
            (false, 5, Some(haste), Some((2, true))),
        ] {
            let ledger = GcLedger { is_paused, excess, wanted, ..ledger(&[11_000, 17_000, 31_000]) };
            let found = plan(&ledger, GcEpoch(3), now, &TIMES);
            assert_eq!(found.map(|plan| (plan.condemned_by.0, plan.force)), want);
        }
    }

    #[test]
    fn a_stopped_cycle_waits_for_a_manual_start() {
        let late = Millis(1_000_000);
        for (is_paused, excess, want) in [(false, 0, Some(0)), (true, 0, None), (false, 1, None)] {
            assert_eq!(next_s(&GcLedger { is_paused, excess, ..ledger(&[1]) }, late, &TIMES), want);
        }
        assert_eq!(next_s(&ledger(&[1_000]), Millis(2_500), &TIMES), Some(9));
        let hour = GC_FULL_PERIOD.as_secs();
        for (is_filling_up, want) in [(false, 24 * hour), (true, hour)] {
            let daily = Times { period_ms: 24 * hour * 1000, is_filling_up, ..TIMES };
            assert_eq!(next_s(&ledger(&[1_000]), Millis(1_000), &daily), Some(want));
        }
    }

    #[test]
    fn excess_counts_only_unreleased_data() {
        for (before, found, released, want) in [
            (0, GC_EXCESS_SIZE_MAX, 0, 0),
            (0, GC_EXCESS_SIZE_MAX + 1, 0, GC_EXCESS_SIZE_MAX + 1),
            (5, GC_EXCESS_SIZE_MAX + 1, 5, GC_EXCESS_SIZE_MAX + 1),
            (5, GC_EXCESS_SIZE_MAX, 6, 0),
        ] {
            let tally = GcTally { abandoned: found, ..GcTally::default() };
            assert_eq!(excess(&GcLedger { abandoned: before, ..ledger(&[]) }, &tally, released), want);
        }
    }
}
