//! Admits a large record to the page cache only when it is read again (decision 0058).

use std::sync::{Mutex, MutexGuard};

use bloomfilter::Bloom;

use crate::index::Entry;
use crate::limits::{DIRECT_READ_SIZE_MIN, DOORKEEPER_RECORD_COUNT_MAX};

/// The large records that were read lately. A false positive only has one cached early.
#[derive(Debug)]
pub(crate) struct Doorkeeper(Mutex<Seen>);

#[derive(Debug)]
struct Seen {
    /// By segment and offset.
    records: Bloom<(u32, u32)>,
    count: usize,
}

impl Default for Doorkeeper {
    fn default() -> Self {
        let size = DOORKEEPER_RECORD_COUNT_MAX;
        let records = Bloom::new_with_seed(size, size, &SEED).expect("the size is not zero");
        Self(Mutex::new(Seen { records, count: 0 }))
    }
}

/// The filter's two hash functions take a half each, so these must differ.
const SEED: [u8; 32] = *b"the first half, and then another";

impl Doorkeeper {
    /// Whether this record is to be read through the page cache.
    pub(crate) fn admits(&self, entry: &Entry) -> bool {
        is_small(entry) || self.lock().records.check(&(entry.segment, entry.offset))
    }

    /// The same for a read that is about to happen, which it remembers.
    pub(crate) fn knock(&self, entry: &Entry) -> bool {
        if self.admits(entry) {
            return true;
        }
        let mut seen = self.lock();
        if seen.count == DOORKEEPER_RECORD_COUNT_MAX {
            seen.records.clear();
            seen.count = 0;
        }
        seen.records.set(&(entry.segment, entry.offset));
        seen.count += 1;
        false
    }

    fn lock(&self) -> MutexGuard<'_, Seen> {
        self.0.lock().expect("never poisoned: no panic inside")
    }
}

fn is_small(entry: &Entry) -> bool {
    (entry.payload_size as usize) < DIRECT_READ_SIZE_MIN
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(number: usize, size: usize) -> Entry {
        let (segment, offset) = (number as u32 / 1000, number as u32 % 1000 * (1 << 20));
        Entry { segment, offset, payload_size: size as u32, payload_crc: 0, meta: crate::tests::meta(0) }
    }

    #[test]
    fn a_large_record_is_admitted_at_its_second_read() {
        let (door, large) = (Doorkeeper::default(), record(1, DIRECT_READ_SIZE_MIN));
        assert!(door.knock(&record(0, DIRECT_READ_SIZE_MIN - 1)));
        assert!(!door.admits(&large) && !door.admits(&large), "asking is no read");
        assert_eq!([door.knock(&large), door.admits(&large), door.knock(&large)], [false, true, true]);
    }

    #[test]
    fn a_scan_of_any_length_has_few_records_admitted() {
        let (door, count) = (Doorkeeper::default(), 3 * DOORKEEPER_RECORD_COUNT_MAX);
        let admitted = (0..count).filter(|number| door.knock(&record(*number, 1 << 20))).count();
        assert!(admitted < count / 100, "{admitted}");
    }
}
