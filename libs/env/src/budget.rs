//! A process's budget for the memory that grows with its load. Unlimited until it is set.
//!
//! Owns: the size of each cache and queue for a given budget, the pool that transfers share, and noticing that the
//! process is near its budget.
//! Knows nothing of: what the memory holds.

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Instant;

use types::limits::{KIB, MEMORY_MIB_DEFAULT, MIB, NODE_DEVICE_COUNT_MAX, TRANSFER_POOL_SIZE};

use crate::limits::{MEMORY_CHECK_PERIOD, TIGHT_POOL_DIVISOR};

static MIB_COUNT: AtomicUsize = AtomicUsize::new(MEMORY_MIB_DEFAULT as usize);
static POOL: Pool = Pool::new(usize::MAX);
/// When to measure the process again, and whether it was near its budget. `None` without a budget.
static WATCH: Mutex<Option<(Instant, bool)>> = Mutex::new(None);

/// Sets the budget. Caches and queues that exist already keep their sizes.
pub fn set(mib: u32) {
    MIB_COUNT.store(mib as usize, Relaxed);
    POOL.size.store(scaled(TRANSFER_POOL_SIZE), Relaxed);
    *WATCH.lock().expect("lock poisoned") = Some((Instant::now(), false));
}

/// Whether the process is near its budget, in which case freed memory goes back to the system at once, and the pool
/// is small. Callers should hold as little as they can.
pub fn is_tight() -> bool {
    watch();
    WATCH.lock().expect("lock poisoned").is_some_and(|(_, is_tight)| is_tight)
}

/// Measures the process if that is due, and fits the allocator and the pool to the result.
pub fn watch() {
    let Some((due, is_tight)) = &mut *WATCH.lock().expect("lock poisoned") else { return };
    if Instant::now() >= *due {
        *due = Instant::now() + MEMORY_CHECK_PERIOD;
        let was_tight = *is_tight;
        *is_tight = is_near(resident_size(), MIB_COUNT.load(Relaxed) * MIB, was_tight);
        if *is_tight != was_tight {
            #[cfg(target_os = "linux")]
            crate::memory::keep_freed(!*is_tight);
            POOL.size
                .store(scaled(TRANSFER_POOL_SIZE) / if *is_tight { TIGHT_POOL_DIVISOR } else { 1 }, Relaxed);
        }
    }
}

/// The process's resident memory in bytes; 0 where the system does not say.
pub fn resident_size() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")?.strip_suffix("kB"));
    line.and_then(|kib| kib.trim().parse().ok()).map_or(0, |kib: usize| kib * KIB)
}

/// The two thresholds leave room for the work in progress, and keep the state from flapping.
fn is_near(used: usize, budget: usize, was_near: bool) -> bool {
    used > budget / 8 * if was_near { 5 } else { 6 }
}

/// The size of something that has `size` bytes with the default budget.
pub fn scaled(size: usize) -> usize {
    size / MEMORY_MIB_DEFAULT as usize * MIB_COUNT.load(Relaxed)
}

/// How many connections or waiters of some kind a node takes, if it takes `count` with the default budget. A smaller
/// budget leaves that as it is.
pub fn scaled_count(count: usize) -> usize {
    (count * MIB_COUNT.load(Relaxed) / MEMORY_MIB_DEFAULT as usize).min(NODE_DEVICE_COUNT_MAX).max(count)
}

/// Room for a chunk that only makes its transfer faster; `None` if the pool is used up. Nobody waits for the pool, so a
/// slow transfer cannot stop another.
pub fn borrow(size: usize) -> Option<Loan> {
    watch();
    POOL.borrow(size)
}

#[derive(Debug)]
struct Pool {
    size: AtomicUsize,
    used: AtomicUsize,
}

/// A part of the pool, until it is dropped.
#[derive(Debug)]
pub struct Loan(&'static Pool, usize);

impl Pool {
    const fn new(size: usize) -> Self {
        Self { size: AtomicUsize::new(size), used: AtomicUsize::new(0) }
    }

    fn borrow(&'static self, size: usize) -> Option<Loan> {
        let add = |used: usize| used.checked_add(size).filter(|used| *used <= self.size.load(Relaxed));
        self.used.try_update(Relaxed, Relaxed, add).ok().map(|_| Loan(self, size))
    }
}

impl Drop for Loan {
    fn drop(&mut self) {
        self.0.used.fetch_sub(self.1, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pool_lends_what_it_has_and_gets_it_back() {
        static SMALL: Pool = Pool::new(10);
        let first = SMALL.borrow(6);
        assert!(first.is_some() && SMALL.borrow(5).is_none() && SMALL.borrow(4).is_some());
        drop(first);
        assert!(SMALL.borrow(10).is_some());
    }
}
