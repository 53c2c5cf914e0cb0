//! Remembers how long writes take, so that a known chunk can take as long. Pure.

use std::time::Duration;

use types::limits::CHUNK_SIZE_MAX;

use crate::limits::DUPLICATE_DELAY_MAX;

/// How long the latest new chunk took to store, for each power of two in size.
#[derive(Debug, Default)]
pub(crate) struct WriteTimes([Duration; CHUNK_SIZE_MAX.ilog2() as usize + 1]);

impl WriteTimes {
    pub(crate) fn record(&mut self, size: usize, took: Duration) {
        self.0[size.ilog2() as usize] = took.min(DUPLICATE_DELAY_MAX);
    }

    /// The time for the nearest size that has been written.
    pub(crate) fn like(&self, size: usize) -> Duration {
        let known = (0_u32..).zip(self.0).filter(|(_, took)| !took.is_zero());
        known.min_by_key(|(class, _)| class.abs_diff(size.ilog2())).map_or(Duration::ZERO, |(_, took)| took)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duplicate_takes_as_long_as_the_nearest_write() {
        let (mut times, ms) = (WriteTimes::default(), Duration::from_millis);
        assert_eq!(times.like(5000), Duration::ZERO);
        times.record(5000, ms(3));
        times.record(CHUNK_SIZE_MAX, Duration::from_secs(60));
        assert_eq!(
            [1, 8000, CHUNK_SIZE_MAX - 1].map(|size| times.like(size)),
            [ms(3), ms(3), DUPLICATE_DELAY_MAX]
        );
    }
}
