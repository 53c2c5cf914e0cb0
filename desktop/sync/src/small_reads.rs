//! Decides where inline files are read. Pure.
//!
//! A cached file is cheapest to read in the engine's step. A cold disk is far faster with many reads at once, which
//! takes background jobs.

use std::time::Duration;

use crate::limits::{BACKGROUND_READ_COUNT, SLOW_READ_COUNT_MIN, SLOW_READ_TIME};

/// What recent reads have shown about the disk. At first it is presumed cold.
#[derive(Debug, Default)]
pub struct SmallReads {
    /// Number of background reads since the disk was last found slow.
    background_count: u32,
    /// Number of consecutive slow reads in the step.
    slow_count: u32,
}

impl SmallReads {
    /// Whether the next read of bulk work runs in the background.
    pub fn take_background_turn(&mut self) -> bool {
        self.background_count = self.background_count.saturating_add(1);
        self.background_count <= BACKGROUND_READ_COUNT
    }

    /// Records how long a read in the step took.
    pub fn observe(&mut self, time: Duration) {
        self.slow_count = if time >= SLOW_READ_TIME { self.slow_count + 1 } else { 0 };
        if self.slow_count == SLOW_READ_COUNT_MIN {
            *self = Self::default();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_consecutive_slow_reads_send_the_next_to_the_background() {
        let mut reads = SmallReads::default();
        let turns =
            |reads: &mut SmallReads| (0..).take_while(|_| reads.take_background_turn()).count() as u32;
        assert_eq!(turns(&mut reads), BACKGROUND_READ_COUNT);
        for _ in 0..10 {
            reads.observe(SLOW_READ_TIME);
            reads.observe(Duration::ZERO);
        }
        assert_eq!(turns(&mut reads), 0);
        (0..SLOW_READ_COUNT_MIN).for_each(|_| reads.observe(SLOW_READ_TIME));
        assert_eq!(turns(&mut reads), BACKGROUND_READ_COUNT);
    }
}
