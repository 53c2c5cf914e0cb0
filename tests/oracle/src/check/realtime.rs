//! Real-time order: an operation follows everything acknowledged before it began, and precedes everything
//! begun after it ended. Pure.

use types::Seq;

use crate::history::{Operation, Outcome};

/// Bounds on each operation's position, derived from the other operations' positions.
#[derive(Debug)]
pub struct RealTime {
    /// Response times in order, each with the highest position reported so far.
    ended: Vec<(u64, Seq)>,
    /// Write start times in order, each with the lowest position of any write from then on.
    started: Vec<(u64, Seq)>,
}

impl RealTime {
    /// Takes every operation's position; for a write, that of its last record.
    pub fn new(operations: &[Operation], seqs: &[Option<Seq>]) -> Self {
        let placed = || operations.iter().zip(seqs).filter_map(|(operation, seq)| Some((operation, (*seq)?)));
        let answered = placed().filter(|(operation, _)| !matches!(operation.outcome, Outcome::Unknown));
        let mut ended: Vec<(u64, Seq)> = answered.map(|(operation, seq)| (operation.end_ms, seq)).collect();
        ended.sort_unstable();
        let mut newest = Seq(0);
        for (_, seq) in &mut ended {
            newest = newest.max(*seq);
            *seq = newest;
        }
        let changes = placed().filter(|(operation, _)| operation.is_write() && !is_refused(operation));
        let mut started: Vec<(u64, Seq)> =
            changes.map(|(operation, seq)| (operation.start_ms, first(operation, seq))).collect();
        started.sort_unstable();
        let mut oldest = Seq(u64::MAX);
        for (_, seq) in started.iter_mut().rev() {
            oldest = oldest.min(*seq);
            *seq = oldest;
        }
        Self { ended, started }
    }

    /// The highest position reported before this time. Events in one millisecond are unordered.
    pub fn reported_before(&self, time_ms: u64) -> Seq {
        let count = self.ended.partition_point(|(end, _)| *end < time_ms);
        count.checked_sub(1).map_or(Seq(0), |last| self.ended[last].1)
    }

    /// The lowest position of a write that began after this time.
    pub fn started_after(&self, time_ms: u64) -> Seq {
        let first = self.started.partition_point(|(start, _)| *start <= time_ms);
        self.started.get(first).map_or(Seq(u64::MAX), |(_, seq)| *seq)
    }
}

/// Position of the first record of a write that ends at `last`.
pub fn first(operation: &Operation, last: Seq) -> Seq {
    let others = operation.steps().len().saturating_sub(1) as u64;
    // An impossibly low position is reported elsewhere.
    Seq(last.0.saturating_sub(others))
}

fn is_refused(operation: &Operation) -> bool {
    matches!(operation.outcome, Outcome::Refused(..))
}
