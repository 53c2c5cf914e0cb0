//! How often a follower learns the commit index during a run of small commands.
//!
//! No client waits for a follower to apply. If it learned the index with every entry, it would apply each one
//! separately, just when it should be acknowledging the next. With less frequent updates, it applies several
//! in one batch.

use std::time::Duration;

use env::time::Instant;

/// The commit index that one follower was last sent.
#[derive(Debug)]
pub struct CommitPacer<T> {
    period: Duration,
    last_sent: Option<(Instant, T)>,
}

impl<T: Copy + PartialOrd> CommitPacer<T> {
    pub fn new(period: Duration) -> Self {
        Self { period, last_sent: None }
    }

    /// The commit index to send with entries up to `last`. It is held back only while `last` is uncommitted: committing that
    /// entry causes another request.
    pub fn pace(&mut self, now: Instant, committed: T, last: T) -> T {
        match self.last_sent {
            Some((at, last_sent)) if last > committed && now < at + self.period => last_sent,
            _ => self.last_sent.insert((now, committed)).1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_index_is_held_back_for_a_period_and_only_when_more_follows() {
        let (start, mut pacer) = (env::time::now(), CommitPacer::new(Duration::from_millis(10)));
        let mut pace =
            |ms, committed, last| pacer.pace(start + Duration::from_millis(ms), Some(committed), last);
        assert_eq!(pace(0, 1, Some(2)), Some(1));
        assert_eq!(pace(9, 2, Some(3)), Some(1));
        assert_eq!(pace(10, 3, Some(4)), Some(3));
        assert_eq!(pace(11, 5, Some(5)), Some(5), "a slow follower's entries are committed already");
        assert_eq!(pace(12, 6, None), Some(6), "a request without entries");
    }
}
