//! Measures the commit rate of each slot over fixed windows. Pure.

use proto::slot_moves::SlotLoad;
use types::Slot;

use crate::limits::SLOT_LOAD_WINDOW;

/// Commit counts of the current and the previous window.
#[derive(Debug, Default)]
pub struct Meter {
    window: u64,
    current: SlotLoad,
    previous: SlotLoad,
}

impl Meter {
    /// Counts commits in a slot.
    pub fn count(&mut self, now_ms: u64, slot: Slot, commits: u32) {
        self.advance(now_ms);
        let count = self.current.entry(slot).or_default();
        *count = count.saturating_add(commits);
    }

    /// The rates in the last complete window, omitting those below one per second.
    pub fn rates(&mut self, now_ms: u64) -> SlotLoad {
        self.advance(now_ms);
        let rates =
            self.previous.iter().map(|(slot, count)| (*slot, count / SLOT_LOAD_WINDOW.as_secs() as u32));
        rates.filter(|(_, rate)| *rate > 0).collect()
    }

    fn advance(&mut self, now_ms: u64) {
        let window = now_ms / SLOT_LOAD_WINDOW.as_millis() as u64;
        for _ in (self.window..window).take(2) {
            self.previous = std::mem::take(&mut self.current);
        }
        self.window = self.window.max(window);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_last_complete_window_counts() {
        let (mut meter, slot) = (Meter::default(), Slot::default());
        meter.count(0, slot, 30);
        meter.count(9_999, slot, 20);
        assert!(meter.rates(9_999).is_empty());
        meter.count(10_000, slot, 900);
        assert_eq!(meter.rates(19_999), SlotLoad::from([(slot, 5)]));
        assert!(meter.rates(30_000).is_empty());
    }
}
