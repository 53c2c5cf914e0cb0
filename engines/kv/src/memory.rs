//! An in-memory store that loses unsynced writes in a crash and fails on demand, for tests and simulation.

mod faults;
mod rows;

#[cfg(test)]
mod tests;

use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use types::{Error, Result};

use crate::{Batch, Durability, Kv, Order, Read, Snapshot, Visit};
use faults::FaultInjector;
use rows::{Found, Rows};

pub use faults::{KvCounts, KvFaults};

/// Like RocksDB's memtable: when this much is unsynced, the store flushes on its own.
const UNSYNCED_SIZE_MAX: usize = 16 * types::limits::MIB;

/// An in-memory store. Clones share the content.
#[derive(Clone, Debug)]
pub struct MemKv {
    state: Arc<Mutex<State>>,
    incarnation: u64,
}

/// A restorable image of a store's durable state.
#[derive(Clone, Debug)]
pub struct KvImage(Arc<Rows>);

#[derive(Debug)]
struct State {
    /// The visible rows, shared with snapshots by copy-on-write.
    current: Arc<Rows>,
    /// The contents that survive a crash.
    durable: Arc<Rows>,
    /// Batches since `durable`, in order.
    unsynced: Vec<(Batch, Durability)>,
    unsynced_size: usize,
    injector: FaultInjector,
    /// The process incarnation. Handles from earlier ones are stale.
    incarnation: u64,
}

#[derive(Debug)]
struct MemSnapshot {
    rows: Arc<Rows>,
    store: MemKv,
}

impl MemKv {
    /// An empty, healthy store; `seed` determines crashes and faults.
    pub fn new(seed: u64) -> Self {
        let state = State {
            current: Arc::default(),
            durable: Arc::default(),
            unsynced: Vec::new(),
            unsynced_size: 0,
            injector: FaultInjector::new(seed),
            incarnation: 0,
        };
        Self { incarnation: state.incarnation, state: Arc::new(Mutex::new(state)) }
    }

    /// Power loss: `Synced` batches survive, and a random prefix of the `Buffered` ones since the last flush.
    pub fn crash(&self) {
        let mut state = self.lock();
        let buffered = state.buffered_count();
        let kept = state.injector.random.below(buffered + 1);
        let survived = state.survivors(kept);
        state.replace(survived);
        state.injector.counts.crashes += 1;
        state.injector.counts.crash_lost_batches += buffered - kept;
    }

    /// Number of batches that a power loss could discard.
    pub fn unsynced_count(&self) -> u64 {
        self.lock().buffered_count()
    }

    /// A healthy copy of this store after a power loss that kept this many `Buffered` batches.
    pub fn after_crash(&self, kept: u64) -> Self {
        let store = Self::new(0);
        store.lock().replace(self.lock().survivors(kept));
        store
    }

    /// Simulates a process restart. The data stays, but all earlier handles and snapshots, including this
    /// one, return `Unavailable`, so the old process can change nothing. Methods outside [`Kv`] work on any
    /// handle.
    pub fn reopen(&self) -> Self {
        let mut state = self.lock();
        state.incarnation += 1;
        Self { state: self.state.clone(), incarnation: state.incarnation }
    }

    /// Replaces the fault plan.
    pub fn set_faults(&self, faults: KvFaults) {
        self.lock().injector.plan = faults;
    }

    /// The current fault plan, with the remaining counts of [`env::disk::When::Next`].
    pub fn faults(&self) -> KvFaults {
        self.lock().injector.plan
    }

    /// Counts of the faults injected so far.
    pub fn counts(&self) -> KvCounts {
        self.lock().injector.counts
    }

    /// Corrupts up to `count` random durable rows, which read as `Corrupt` until rewritten or deleted. Open
    /// snapshots are unaffected. Returns the number newly corrupted.
    pub fn rot(&self, count: u64) -> u64 {
        let mut state = self.lock();
        let corrupted = state.rot(count);
        state.injector.counts.rotten_rows += corrupted;
        corrupted
    }

    /// Discards all data.
    pub fn lose(&self) {
        let mut state = self.lock();
        state.replace(Arc::default());
        state.injector.counts.losses += 1;
    }

    /// The state after a worst-case power loss.
    pub fn image(&self) -> KvImage {
        KvImage(self.lock().survivors(0))
    }

    /// Replaces the contents with an earlier state, like restoring a disk from a backup.
    pub fn put_back(&self, image: &KvImage) {
        let mut state = self.lock();
        state.replace(image.0.clone());
        state.injector.counts.rollbacks += 1;
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("lock poisoned")
    }

    /// Locks for a process's call, rejecting stale handles.
    fn lock_if_current(&self) -> Result<MutexGuard<'_, State>> {
        let mut state = self.lock();
        if state.incarnation == self.incarnation {
            return Ok(state);
        }
        state.injector.counts.stale += 1;
        Err(Error::unavailable("the store was opened again by another process"))
    }

    fn lock_to_read(&self) -> Result<MutexGuard<'_, State>> {
        let mut state = self.lock_if_current()?;
        state.injector.read()?;
        Ok(state)
    }

    /// Counts a corrupt row and returns its error.
    fn report<T>(&self, found: Found<T>) -> Result<T> {
        found.map_err(|key| {
            self.lock().injector.counts.rot_reported += 1;
            Error::corrupt(format!("row {} does not match its checksum", key.escape_ascii()))
        })
    }

    /// Scans one state of the store without holding the lock: `visit` may use the store.
    fn scan_rows(
        &self,
        rows: &Rows,
        fails_after: Option<u64>,
        (start, end, order): (&[u8], &[u8], Order),
        visit: &mut Visit<'_>,
    ) -> Result<()> {
        let mut left = fails_after.unwrap_or(u64::MAX);
        let scanned = rows.scan(start, end, order, &mut |key, value| {
            if left == 0 {
                return std::ops::ControlFlow::Break(());
            }
            left -= 1;
            visit(key, value)
        });
        self.report(scanned)?;
        if fails_after.is_some() { Err(faults::failed("scan")) } else { Ok(()) }
    }
}

impl State {
    fn buffered_count(&self) -> u64 {
        let is_buffered = |(_, durability): &&(Batch, Durability)| *durability == Durability::Buffered;
        self.unsynced.iter().filter(is_buffered).count() as u64
    }

    fn flush(&mut self) {
        self.durable = self.current.clone();
        self.unsynced.clear();
        self.unsynced_size = 0;
    }

    /// The rows if only the first `kept` `Buffered` batches survive.
    fn survivors(&self, mut kept: u64) -> Arc<Rows> {
        let mut survivors = self.durable.clone();
        for (batch, durability) in &self.unsynced {
            if *durability == Durability::Buffered {
                if kept == 0 {
                    continue;
                }
                kept -= 1;
            }
            Arc::make_mut(&mut survivors).apply(batch);
        }
        survivors
    }

    fn replace(&mut self, rows: Arc<Rows>) {
        self.current = rows;
        self.flush();
    }

    fn rot(&mut self, count: u64) -> u64 {
        let size = self.durable.len();
        let mut corrupted = 0;
        for _ in 0..if size == 0 { 0 } else { count } {
            let index = self.injector.random.below(size as u64) as usize;
            let key = self.durable.key(index).expect("below the number of rows").clone();
            // A row rewritten since is served from memory.
            if self.current.is_same(&self.durable, &key) {
                Arc::make_mut(&mut self.current).rot(&key);
            }
            corrupted += u64::from(Arc::make_mut(&mut self.durable).rot(&key));
        }
        corrupted
    }
}

impl Read for MemKv {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>> {
        let rows = self.lock_to_read()?.current.clone();
        self.report(rows.get(key))
    }

    fn scan(&self, start: &[u8], end: &[u8], order: Order, visit: &mut Visit<'_>) -> Result<()> {
        let mut state = self.lock_if_current()?;
        let (rows, fails_after) = (state.current.clone(), state.injector.scan());
        drop(state);
        self.scan_rows(&rows, fails_after, (start, end, order), visit)
    }
}

impl Kv for MemKv {
    fn write(&self, batch: Batch, durability: Durability) -> Result<()> {
        let mut state = self.lock_if_current()?;
        state.injector.write()?;
        Arc::make_mut(&mut state.current).apply(&batch);
        state.unsynced_size += batch.size();
        state.unsynced.push((batch, durability));
        if state.unsynced_size > UNSYNCED_SIZE_MAX {
            state.flush();
        }
        Ok(())
    }

    fn snapshot(&self) -> Arc<dyn Snapshot> {
        Arc::new(MemSnapshot { rows: self.lock().current.clone(), store: self.clone() })
    }

    fn flush(&self) -> Result<()> {
        let mut state = self.lock_if_current()?;
        state.injector.flush()?;
        state.flush();
        Ok(())
    }

    fn approximate_size(&self, start: &[u8], end: &[u8]) -> Result<u64> {
        Ok(self.lock_if_current()?.current.size(start, end))
    }
}

impl Read for MemSnapshot {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>> {
        drop(self.store.lock_to_read()?);
        self.store.report(self.rows.get(key))
    }

    fn scan(&self, start: &[u8], end: &[u8], order: Order, visit: &mut Visit<'_>) -> Result<()> {
        let fails_after = self.store.lock_if_current()?.injector.scan();
        self.store.scan_rows(&self.rows, fails_after, (start, end, order), visit)
    }
}

impl Snapshot for MemSnapshot {}
