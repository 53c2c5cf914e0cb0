//! Which files a cache has, and which of them are pinned. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use crate::policy::S3Fifo;
use crate::{Admission, FileName};

#[derive(Debug, Default)]
pub struct Index {
    evictable: S3Fifo<FileName>,
    /// With the size of each file that is present.
    pinned: BTreeMap<FileName, Option<u64>>,
    pinned_size: u64,
}

impl Index {
    pub fn size(&self) -> u64 {
        self.evictable.size() + self.pinned_size
    }

    pub fn count(&self) -> usize {
        self.evictable.count() + self.pinned.values().flatten().count()
    }

    pub fn contains(&self, name: &FileName) -> bool {
        self.pinned.get(name).map_or_else(|| self.evictable.contains(name), Option::is_some)
    }

    /// Records a read, and returns whether the file is present.
    pub fn touch(&mut self, name: &FileName, read: &Range<u32>) -> bool {
        self.evictable.touch(name, read) || self.contains(name)
    }

    /// Whether eviction can make room for a file. Pinned files may exceed the capacity.
    pub fn admits(&self, name: &FileName, size: u64, capacity: u64) -> bool {
        self.pinned.contains_key(name) || self.pinned_size + size <= capacity
    }

    /// Adds an absent file.
    pub fn insert(&mut self, name: FileName, size: u64, admission: Admission) {
        match (self.pinned.get_mut(&name), admission) {
            (Some(pinned), _) => {
                *pinned = Some(size);
                self.pinned_size += size;
            }
            (None, Admission::Probation { read_end }) => self.evictable.insert(name, size, read_end),
            (None, Admission::Direct) => self.evictable.restore(name, size),
        }
    }

    /// Forgets a file but not its pin.
    pub fn remove(&mut self, name: &FileName) {
        self.evictable.remove(name);
        self.pinned_size -= self.pinned.get_mut(name).and_then(Option::take).unwrap_or(0);
    }

    pub fn pin(&mut self, name: FileName) {
        self.pinned.entry(name).or_default();
        if let Some(size) = self.evictable.remove(&name) {
            self.insert(name, size, Admission::Direct);
        }
    }

    pub fn retain_pins(&mut self, pins: &BTreeSet<FileName>) {
        let (evictable, pinned_size) = (&mut self.evictable, &mut self.pinned_size);
        self.pinned.retain(|name, size| {
            let stays = pins.contains(name);
            if let Some(size) = size.filter(|_| !stays) {
                *pinned_size -= size;
                evictable.restore(*name, size);
            }
            stays
        });
    }

    /// Evicts until at most `size` bytes or only pinned files remain, and returns the victims.
    pub fn shrink_to(&mut self, size: u64) -> Vec<FileName> {
        self.evictable.shrink_to(size.saturating_sub(self.pinned_size))
    }
}
