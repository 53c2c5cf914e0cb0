//! Collects a slot's rows in pages that end at the same key on every replica (I-DET).

use std::ops::ControlFlow;

use bytes::Bytes;
use kv::{Order, Read};
use proto::command::LEVEL_REGIONS;
use types::Slot;

use crate::digest::Digest;
use crate::draft::Draft;
use crate::failure::Halt;
use crate::limits::{TRANSFER_PAGE_COUNT, TRANSFER_PAGE_SIZE, TRANSFER_SCAN_COUNT};
use crate::namespace::answers;
use crate::namespace::canonical::canonical;
use crate::namespace::custody::{INDEXES, key_of, slot_of};
use crate::namespace::key::{table, table_of};
use crate::row::{PARTITION, scan_page};

/// A row's share of its slot's digest and its size, both independent of how this replica stores it.
pub fn measure(key: &[u8], value: Option<&[u8]>) -> Result<(Digest, usize), Halt> {
    let mut digest = Digest::default();
    let size = match value {
        None => key.len(),
        // Either partition may evict a cached response at any time, so the digest omits them.
        Some(value) if table_of(key) == Some(table::REQUEST) => answers::stored_size(key, value)? as usize,
        Some(value) => {
            // The level is fixed, since a partition's may rise during a move.
            let plain = canonical(key, value, LEVEL_REGIONS)?;
            digest.add(key, &plain);
            key.len() + plain.len()
        }
    };
    Ok((digest, size))
}

/// [`measure`] of a row's current value.
pub fn measure_in(state: &dyn Read, key: &[u8]) -> Result<(Digest, usize), Halt> {
    measure(key, state.get(key).map_err(Halt::new)?.as_deref())
}

/// A page that is being filled.
#[derive(Debug, Default)]
pub struct Page {
    pub rows: Vec<(Bytes, Option<Bytes>)>,
    /// Digest of the rows that [`Page::scan`] added.
    pub scanned: Digest,
    size: usize,
}

impl Page {
    fn is_full(&self) -> bool {
        self.rows.len() >= TRANSFER_PAGE_COUNT || self.size >= TRANSFER_PAGE_SIZE
    }

    fn push(&mut self, key: &[u8], value: Option<Bytes>) -> Result<Digest, Halt> {
        let (digest, size) = measure(key, value.as_deref())?;
        self.size += size;
        self.rows.push((Bytes::copy_from_slice(key), value));
        Ok(digest)
    }

    /// Adds the slot's rows from `cursor` on, and advances it. Returns true once it has passed them all.
    pub fn scan(&mut self, state: &dyn Read, slot: Slot, cursor: &mut Vec<u8>) -> Result<bool, Halt> {
        let indexes = INDEXES.map(|table| [&PARTITION[..], &[table]].concat());
        let mut visited = 0;
        for prefix in [slot.to_bytes().to_vec()].into_iter().chain(indexes) {
            let end = kv::prefix_end(&prefix);
            if *cursor >= end {
                continue;
            }
            let mut stop = Ok(None);
            let visit = &mut |key: &[u8], value: &[u8]| {
                visited += 1;
                if self.is_full() || visited > TRANSFER_SCAN_COUNT {
                    stop = Ok(Some(key.to_vec()));
                } else if slot_of(key) == Some(slot) {
                    match self.push(key, Some(Bytes::copy_from_slice(value))) {
                        Ok(digest) => self.scanned = self.scanned.plus(digest),
                        Err(halt) => stop = Err(halt),
                    }
                }
                if stop == Ok(None) { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
            };
            state.scan(&prefix.max(cursor.clone()), &end, Order::Forward, visit).map_err(Halt::new)?;
            if let Some(next) = stop? {
                *cursor = next;
                return Ok(false);
            }
            *cursor = end;
        }
        Ok(true)
    }

    /// Adds rows that changed after their export, and clears their marks. Returns true if none remain.
    pub fn take_dirty(&mut self, draft: &mut Draft<'_>, slot: Slot) -> Result<bool, Halt> {
        let (prefix, mut marks) = (key_of(table::DIRTY, slot), Vec::new());
        let more = scan_page(
            draft,
            (&prefix, &kv::prefix_end(&prefix), Order::Forward),
            TRANSFER_PAGE_COUNT,
            |mark, _| {
                marks.push(mark.to_vec());
                Ok(())
            },
        )?;
        for mark in marks {
            if self.is_full() {
                return Ok(false);
            }
            let key = &mark[prefix.len()..];
            self.push(key, draft.get(key).map_err(Halt::new)?)?;
            draft.delete(mark);
        }
        Ok(!more)
    }
}
