//! A cache of point reads, for the only writer of a key space.
//!
//! Every command of a state machine reads the same few rows, and probes for several that do not exist. Each of these costs
//! RocksDB a search of its memtables and filters.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard};

use bytes::Bytes;
use types::Result;

use crate::{Order, Overlay, Read, Visit};

/// Bytes that a cached row occupies in addition to its key and value.
const ROW_OVERHEAD: usize = 64;

/// Recently read rows, including absent ones. It is correct only if its owner reports every change of the key space, with
/// [`RowCache::update`] or [`RowCache::clear`], before reading again.
#[derive(Debug)]
pub struct RowCache {
    size_max: usize,
    rows: Mutex<CachedRows>,
}

#[derive(Debug, Default)]
struct CachedRows {
    values: HashMap<Box<[u8]>, Option<Bytes>>,
    size: usize,
}

/// A key space whose point reads go through a [`RowCache`].
pub struct CachedRead<'a> {
    cache: &'a RowCache,
    base: &'a dyn Read,
}

impl RowCache {
    /// Creates a cache that empties itself when it exceeds `size_max` bytes: hot rows return with the next command.
    pub fn new(size_max: usize) -> Self {
        Self { size_max, rows: Mutex::default() }
    }

    /// Reads `base` through this cache.
    pub fn over<'a>(&'a self, base: &'a dyn Read) -> CachedRead<'a> {
        CachedRead { cache: self, base }
    }

    /// Records that `changes` were written. Rewritten rows stay cached; new rows do not, since few are read again soon.
    pub fn update(&self, changes: &Overlay<'_>) {
        let rows = &mut *self.lock();
        for (key, new) in changes.changes() {
            let Some(old) = rows.values.get_mut(key) else { continue };
            rows.size -= row_size(key, old.as_ref());
            if old.is_some() && new.is_some() {
                rows.size += row_size(key, new);
                *old = new.cloned();
            } else {
                rows.values.remove(key);
            }
        }
        rows.limit(self.size_max);
    }

    /// Forgets all rows, after the key space was replaced.
    pub fn clear(&self) {
        self.lock().limit(0);
    }

    fn lock(&self) -> MutexGuard<'_, CachedRows> {
        self.rows.lock().expect("lock poisoned")
    }
}

impl CachedRows {
    fn limit(&mut self, size_max: usize) {
        if self.size > size_max {
            self.values.clear();
            self.size = 0;
        }
    }
}

fn row_size(key: &[u8], value: Option<&Bytes>) -> usize {
    ROW_OVERHEAD + key.len() + value.map_or(0, Bytes::len)
}

impl Read for CachedRead<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>> {
        if let Some(value) = self.cache.lock().values.get(key) {
            return Ok(value.clone());
        }
        let value = self.base.get(key)?;
        let mut rows = self.cache.lock();
        rows.size += row_size(key, value.as_ref());
        rows.values.insert(key.into(), value.clone());
        rows.limit(self.cache.size_max);
        Ok(value)
    }

    fn scan(&self, start: &[u8], end: &[u8], order: Order, visit: &mut Visit<'_>) -> Result<()> {
        self.base.scan(start, end, order, visit)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::{Durability, Kv, MemKv};

    #[test]
    fn a_row_is_read_once_until_the_cache_is_cleared() {
        let (empty, cache) = (MemKv::new(0), RowCache::new(1000));
        let mut other = Overlay::new(&empty);
        other.put("key", "value");
        assert_eq!(cache.over(&empty).get(b"key").unwrap(), None);
        assert_eq!(cache.over(&other).get(b"key").unwrap(), None, "the base is not asked again");
        cache.clear();
        assert_eq!(cache.over(&other).get(b"key").unwrap().unwrap(), "value");
    }

    proptest! {
        #[test]
        fn it_agrees_with_the_store_and_stays_bounded(
            size_max in 0..1500_usize,
            steps in prop::collection::vec((0..8_u8, prop::option::of(0..200_u8), 0..8_u8), 0..200),
        ) {
            let (kv, cache) = (MemKv::new(0), RowCache::new(size_max));
            for (written, value, read) in steps {
                let mut changes = Overlay::new(&kv);
                match value {
                    Some(value) => changes.put(vec![written], vec![value; value.into()]),
                    None => changes.delete(vec![written]),
                }
                cache.update(&changes);
                kv.write(changes.into_batch(), Durability::Buffered).unwrap();
                prop_assert_eq!(cache.over(&kv).get(&[read]).unwrap(), kv.get(&[read]).unwrap());
                let held: usize = cache.lock().values.iter().map(|(key, value)| row_size(key, value.as_ref())).sum();
                prop_assert!(held <= size_max);
            }
        }
    }
}
