//! A process's budget for the memory that grows with its load. Unlimited until it is set.
//!
//! Owns: the size of each cache and queue for a given budget, and the pool that transfers share.
//! Knows nothing of: what the memory holds.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use types::limits::{MEMORY_MIB_DEFAULT, TRANSFER_POOL_SIZE};

static MIB_COUNT: AtomicUsize = AtomicUsize::new(MEMORY_MIB_DEFAULT as usize);
static POOL: Pool = Pool::new(usize::MAX);

/// Sets the budget. Caches and queues that exist already keep their sizes.
pub fn set(mib: u32) {
    MIB_COUNT.store(mib as usize, Relaxed);
    POOL.size.store(scaled(TRANSFER_POOL_SIZE), Relaxed);
}

/// The size of something that has `size` bytes with the default budget.
pub fn scaled(size: usize) -> usize {
    size / MEMORY_MIB_DEFAULT as usize * MIB_COUNT.load(Relaxed)
}

/// Room for a chunk that only makes its transfer faster; `None` if the pool is used up. Nobody waits for the pool, so a
/// slow transfer cannot stop another.
pub fn borrow(size: usize) -> Option<Loan> {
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
        self.used.fetch_update(Relaxed, Relaxed, add).ok().map(|_| Loan(self, size))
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
