//! Decides whether patches are worth trying for a file. A rewritten one shares nothing with its predecessor.

use std::sync::Mutex;

use tokio::sync::{Semaphore, SemaphorePermit};

use crate::limits::{PATCH_ATTEMPT_COUNT_MAX, PATCH_RETRY_CHUNK_COUNT};

/// Patch statistics for one transfer.
#[derive(Debug)]
pub(super) struct PatchOdds {
    running: Semaphore,
    tally: Mutex<Tally>,
}

#[derive(Debug, Default)]
struct Tally {
    /// Attempts since the last worthwhile patch.
    miss_count: usize,
    skip_count: usize,
}

impl PatchOdds {
    pub(super) fn new() -> Self {
        Self { running: Semaphore::new(PATCH_ATTEMPT_COUNT_MAX), tally: Mutex::default() }
    }

    /// A permit for one attempt, or `None` to send the chunk whole. Few run at once, so that the first
    /// outcomes determine whether to try more.
    pub(super) async fn attempt(&self) -> Option<SemaphorePermit<'_>> {
        let permit = self.running.acquire().await.expect("the semaphore is never closed");
        let mut tally = self.tally.lock().expect("lock poisoned");
        if tally.miss_count >= 2 * PATCH_ATTEMPT_COUNT_MAX {
            tally.skip_count += 1;
            if !tally.skip_count.is_multiple_of(PATCH_RETRY_CHUNK_COUNT) {
                return None;
            }
        }
        tally.miss_count += 1;
        Some(permit)
    }

    /// Records the size of an attempt's patch, and returns whether it is small enough to be worthwhile.
    pub(super) fn record(&self, patch_size: usize, chunk_size: usize) -> bool {
        let is_worthwhile = patch_size < chunk_size - chunk_size / 8;
        if is_worthwhile {
            self.tally.lock().expect("lock poisoned").miss_count = 0;
        }
        is_worthwhile
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How many of 100 chunks are attempted, if patches are worthwhile from `first_similar` on.
    async fn attempted(first_similar: usize) -> Vec<usize> {
        let (odds, mut attempted) = (PatchOdds::new(), Vec::new());
        for index in 0..100 {
            if odds.attempt().await.is_some() {
                odds.record(if index < first_similar { 1000 } else { 10 }, 1000);
                attempted.push(index);
            }
        }
        attempted
    }

    #[tokio::test]
    async fn attempts_become_rare_while_they_fail() {
        assert_eq!(attempted(0).await.len(), 100);
        assert_eq!(attempted(100).await, [0, 1, 2, 3, 4, 5, 6, 7, 39, 71]);
        assert_eq!(attempted(50).await, Vec::from_iter((0..8).chain([39]).chain(71..100)));
    }
}
