//! Decides which chunks stay: S3-FIFO, weighted by size. Pure.
//!
//! A new chunk enters a small queue, and moves to the main queue only if it is read again there or soon after its
//! eviction. A scan therefore displaces only the small queue.

use std::collections::BTreeMap;
use std::ops::Range;

use crate::limits::FREQUENCY_MAX;

/// The small queue gets this fraction of the space.
const SMALL_DIVISOR: u64 = 10;

#[derive(Clone, Copy, Debug, Default)]
struct Resident {
    size: u64,
    frequency: u8,
    /// Where the last read ended.
    read_end: u32,
}

/// A FIFO queue with removal by key.
#[derive(Debug, Default)]
struct Queue<K> {
    order: BTreeMap<u64, K>,
    entries: BTreeMap<K, (u64, Resident)>,
    size: u64,
}

impl<K: Copy + Ord> Queue<K> {
    fn push(&mut self, key: K, entry: Resident) {
        let position = self.order.last_key_value().map_or(0, |(last, _)| last + 1);
        self.order.insert(position, key);
        self.entries.insert(key, (position, entry));
        self.size += entry.size;
    }

    fn remove(&mut self, key: &K) -> Option<Resident> {
        let (position, entry) = self.entries.remove(key)?;
        self.order.remove(&position);
        self.size -= entry.size;
        Some(entry)
    }

    fn pop(&mut self) -> Option<(K, Resident)> {
        let key = *self.order.first_key_value()?.1;
        Some((key, self.remove(&key)?))
    }
}

/// A cache's index. Its owner evicts before it inserts.
#[derive(Debug, Default)]
pub struct S3Fifo<K> {
    small: Queue<K>,
    main: Queue<K>,
    /// Keys recently evicted from the small queue.
    ghost: Queue<K>,
}

impl<K: Copy + Ord> S3Fifo<K> {
    pub fn size(&self) -> u64 {
        self.small.size + self.main.size
    }

    pub fn count(&self) -> usize {
        self.small.entries.len() + self.main.entries.len()
    }

    pub fn contains(&self, key: &K) -> bool {
        self.small.entries.contains_key(key) || self.main.entries.contains_key(key)
    }

    /// Records a read, and returns whether the key is cached. A read that continues the previous one is not a reuse, or
    /// a scan in small ranges would make everything popular.
    pub fn touch(&mut self, key: &K, read: &Range<u32>) -> bool {
        let found = self.small.entries.get_mut(key).or_else(|| self.main.entries.get_mut(key));
        let Some((_, entry)) = found else { return false };
        if read.start < entry.read_end {
            entry.frequency = (entry.frequency + 1).min(FREQUENCY_MAX);
        }
        entry.read_end = read.end;
        true
    }

    /// Adds an absent key after a miss.
    pub fn insert(&mut self, key: K, size: u64, read_end: u32) {
        let queue = if self.ghost.remove(&key).is_some() { &mut self.main } else { &mut self.small };
        queue.push(key, Resident { size, frequency: 0, read_end });
    }

    /// Adds an absent key where a scan cannot displace it.
    pub fn restore(&mut self, key: K, size: u64) {
        self.main.push(key, Resident { size, frequency: 0, read_end: u32::MAX });
    }

    /// Returns the key's size if it was cached.
    pub fn remove(&mut self, key: &K) -> Option<u64> {
        self.small.remove(key).or_else(|| self.main.remove(key)).map(|entry| entry.size)
    }

    /// Evicts until at most `size` bytes remain, and returns the victims.
    pub fn shrink_to(&mut self, size: u64) -> Vec<K> {
        let mut victims = Vec::new();
        while self.size() > size {
            let is_small = self.small.size > size / SMALL_DIVISOR;
            let queue = if is_small { &mut self.small } else { &mut self.main };
            let (key, entry) = queue.pop().expect("the queue is over its share");
            if entry.frequency > 0 {
                self.main.push(key, Resident { frequency: entry.frequency - 1, ..entry });
                continue;
            }
            if is_small {
                self.ghost.push(key, entry);
            }
            victims.push(key);
        }
        while self.ghost.size > size {
            self.ghost.pop();
        }
        victims
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CAPACITY: u64 = 1000;

    fn read(cache: &mut S3Fifo<u32>, key: u32, range: Range<u32>) -> bool {
        let is_hit = cache.touch(&key, &range);
        if !is_hit {
            cache.shrink_to(CAPACITY - 10);
            cache.insert(key, 10, range.end);
        }
        assert!(cache.size() <= CAPACITY && cache.ghost.size <= CAPACITY);
        is_hit
    }

    fn hits(cache: &mut S3Fifo<u32>, keys: Range<u32>) -> usize {
        keys.filter(|key| read(cache, *key, 0..10)).count()
    }

    #[test]
    fn a_scan_leaves_popular_chunks_in_place() {
        let mut cache = S3Fifo::default();
        assert_eq!([hits(&mut cache, 0..80), hits(&mut cache, 0..80)], [0, 80]);
        assert_eq!(hits(&mut cache, 1000..3000), 0);
        for key in 3000..5000 {
            assert_eq!([0..3, 3..6, 6..10].map(|range| read(&mut cache, key, range)), [false, true, true]);
        }
        assert_eq!(hits(&mut cache, 0..80), 80);
    }

    #[test]
    fn a_new_working_set_replaces_the_old_one() {
        let mut cache = S3Fifo::default();
        (0..100).for_each(|key| cache.restore(key, 10));
        let rounds = [(); 4].map(|()| hits(&mut cache, 200..270));
        assert_eq!((rounds[0], rounds[3]), (0, 70));
    }
}
