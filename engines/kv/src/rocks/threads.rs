//! RocksDB's background threads. By default, all stores of a process share one for flushes and one for
//! compactions, so a disk that hangs would stall the stores on every other disk.

use std::sync::Mutex;

static POOLS: Mutex<Pools> = Mutex::new(Pools { size: 0, reserved: 0 });

/// The thread counts of the flush pool, which are also those of the compaction pool. Pools never shrink.
struct Pools {
    size: i32,
    reserved: i32,
}

/// One thread in each pool, which is all that a store uses at once.
pub(super) struct Reservation(());

impl Reservation {
    /// Grows the pools if all their threads are reserved.
    pub(super) fn new() -> Result<Self, rocksdb::Error> {
        let mut shared = rocksdb::Env::new()?;
        let mut pools = POOLS.lock().expect("lock poisoned");
        pools.reserved += 1;
        pools.size = pools.size.max(pools.reserved);
        shared.set_high_priority_background_threads(pools.size);
        shared.set_low_priority_background_threads(pools.size);
        Ok(Self(()))
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        POOLS.lock().expect("lock poisoned").reserved -= 1;
    }
}
