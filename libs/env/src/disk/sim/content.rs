//! The content of a simulated file: durable bytes, cached bytes and pending writes.
//!
//! Owns: what a crash, a sync and a dropped cache do to bytes. Knows nothing of: names, handles, when faults happen.

use std::ops::Range;

use crate::Random;

/// Atomic write sizes of old and new disks.
const SECTOR_SIZES: [u64; 2] = [512, 4096];
/// The cache is dropped in pages of this size.
const PAGE_SIZE: u64 = 4096;
/// Like a kernel, the disk writes back the oldest changes on its own once a file has this many unsynced
/// bytes.
const PENDING_SIZE_MAX: usize = 16 * types::limits::MIB;

/// Invariant: `durable` with all of `pending` applied has the length of `current`.
#[derive(Clone, Debug, Default)]
pub struct Content {
    /// The contents that survive a crash.
    durable: Vec<u8>,
    /// The contents that reads see.
    current: Vec<u8>,
    /// Changes since the last sync, in order: a crash keeps any subset of them, any write perhaps torn.
    pending: Vec<Change>,
    pending_size: usize,
    /// Preallocated bytes, independent of the length.
    reserved: u64,
    /// The cache holds bytes that no sync will make durable.
    diverged: bool,
    changes: u64,
}

#[derive(Clone, Debug)]
enum Change {
    Write(u64, Vec<u8>),
    SetLen(u64),
    /// The remainder of a lost write: only its effect on the length.
    Grow(u64),
}

/// The changes lost in a crash.
#[derive(Clone, Copy, Debug, Default)]
pub struct Losses {
    /// Changes lost entirely.
    pub lost: u64,
    /// Writes torn by a crash.
    pub torn: u64,
}

impl Content {
    /// Length in bytes.
    pub fn len(&self) -> u64 {
        self.current.len() as u64
    }

    /// The contents that survive a crash.
    pub fn durable(&self) -> &[u8] {
        &self.durable
    }

    /// The durable length.
    pub fn durable_len(&self) -> u64 {
        self.durable.len() as u64
    }

    /// Disk space used.
    pub fn footprint(&self) -> u64 {
        self.len().max(self.reserved)
    }

    /// Grows with every change.
    pub fn changes(&self) -> u64 {
        self.changes
    }

    /// The next run of non-zero pages from `offset` on.
    pub fn next_data(&self, offset: u64) -> Option<Range<u64>> {
        let page = |at: u64| at / PAGE_SIZE * PAGE_SIZE;
        let is_hole = |at: &u64| {
            let end = (*at + PAGE_SIZE).min(self.len());
            self.current[*at as usize..end as usize].iter().all(|byte| *byte == 0)
        };
        let pages = |from: u64| (page(from)..self.len()).step_by(PAGE_SIZE as usize);
        let start = pages(offset).find(|at| !is_hole(at))?;
        let end = pages(start).find(is_hole).unwrap_or(self.len());
        Some(start.max(offset)..end)
    }

    /// See [`crate::File::read_at`].
    pub fn read(&self, bytes: &mut [u8], offset: u64) -> usize {
        let start = usize::try_from(offset).unwrap_or(usize::MAX);
        let rest = self.current.get(start..).unwrap_or_default();
        let count = rest.len().min(bytes.len());
        bytes[..count].copy_from_slice(&rest[..count]);
        count
    }

    /// Writes to the cache.
    pub fn write(&mut self, offset: u64, bytes: Vec<u8>) {
        self.change(Change::Write(offset, bytes));
    }

    /// Writes to the cache only; the data never becomes durable.
    pub fn write_lost(&mut self, offset: u64, bytes: Vec<u8>) {
        let grow = Change::Grow(offset + bytes.len() as u64);
        Change::Write(offset, bytes).apply(&mut self.current);
        self.diverged = true;
        self.push(grow);
    }

    /// Applies the local effect of a misdirected write: extending the file with zeros.
    pub fn write_elsewhere(&mut self, end: u64) {
        self.change(Change::Grow(end));
    }

    /// Truncates or extends the file.
    pub fn set_len(&mut self, len: u64) {
        self.reserved = 0; // File systems release preallocated space on truncation.
        self.change(Change::SetLen(len));
    }

    /// Preallocates `len` bytes.
    pub fn reserve(&mut self, len: u64) {
        self.reserved = self.reserved.max(len);
    }

    /// Overwrites existing bytes, in the cache and on the platter; never makes the file longer.
    pub fn overwrite(&mut self, offset: u64, bytes: &[u8]) {
        for copy in [&mut self.durable, &mut self.current] {
            let start = copy.len().min(usize::try_from(offset).unwrap_or(usize::MAX));
            let count = bytes.len().min(copy.len() - start);
            copy[start..start + count].copy_from_slice(&bytes[..count]);
        }
        self.changes += 1;
    }

    /// Flips one bit, in the cache and on the platter.
    pub fn flip_bit(&mut self, offset: u64, bit: u8) {
        for copy in [&mut self.durable, &mut self.current] {
            if let Some(byte) = copy.get_mut(usize::try_from(offset).unwrap_or(usize::MAX)) {
                *byte ^= 1 << bit;
            }
        }
    }

    /// Makes all changes durable.
    pub fn sync(&mut self) {
        for change in self.pending.drain(..) {
            change.apply(&mut self.durable);
        }
        self.pending_size = 0;
    }

    /// As on Linux, a failed sync marks an arbitrary subset of the changes as written: the next sync succeeds
    /// without them, and reads see them until the cache is dropped.
    pub fn sync_failed(&mut self, random: &Random) {
        for change in &mut self.pending {
            if let Change::Write(offset, bytes) = change
                && random.below(2) == 0
            {
                self.pending_size -= bytes.len();
                *change = Change::Grow(*offset + bytes.len() as u64);
                self.diverged = true;
            }
        }
    }

    /// Drops whole pages from the cache, except for unsynced data.
    pub fn uncache(&mut self, range: Range<u64>) {
        let (start, end) = (range.start.next_multiple_of(PAGE_SIZE), range.end / PAGE_SIZE * PAGE_SIZE);
        let end = end.min(self.len());
        if self.diverged && start < end {
            let range = usize::try_from(start).expect("below the length")..end as usize;
            let written = self.written();
            self.current[range.clone()].copy_from_slice(&written[range]);
        }
    }

    /// Drops the whole cache, except for unsynced data.
    pub fn drop_cache(&mut self) {
        if self.diverged {
            self.current = self.written();
            self.diverged = false;
        }
    }

    /// Loses an arbitrary subset of the unsynced data: whole changes, the end of a write, or single sectors
    /// of it.
    pub fn crash(&mut self, random: &Random) -> Losses {
        let mut losses = Losses::default();
        for change in std::mem::take(&mut self.pending) {
            match (random.below(5), change) {
                (0, _) => losses.lost += 1,
                (outcome @ 1..=3, Change::Write(offset, bytes)) => {
                    let sectors = outcome.checked_sub(2).map(|index| SECTOR_SIZES[index as usize]);
                    let kept = torn(offset, &bytes, sectors, random);
                    losses.torn += 1;
                    kept.into_iter().for_each(|piece| piece.apply(&mut self.durable));
                }
                (_, change) => change.apply(&mut self.durable),
            }
        }
        self.current.clone_from(&self.durable);
        (self.pending_size, self.reserved, self.diverged) = (0, 0, false);
        losses
    }

    fn change(&mut self, change: Change) {
        change.apply(&mut self.current);
        self.push(change);
    }

    fn push(&mut self, change: Change) {
        self.changes += 1;
        self.pending_size += change.size();
        self.pending.push(change);
        if self.pending_size > PENDING_SIZE_MAX {
            self.write_back();
        }
    }

    /// Makes the older half of the changes durable.
    fn write_back(&mut self) {
        for change in self.pending.drain(..self.pending.len().div_ceil(2)) {
            self.pending_size -= change.size();
            change.apply(&mut self.durable);
        }
    }

    /// The durable contents after a sync.
    fn written(&self) -> Vec<u8> {
        let mut bytes = self.durable.clone();
        self.pending.iter().for_each(|change| change.apply(&mut bytes));
        bytes
    }
}

impl Change {
    fn apply(&self, bytes: &mut Vec<u8>) {
        match self {
            Change::Write(offset, part) => {
                let start = usize::try_from(*offset).expect("a simulated file fits in memory");
                let end = start + part.len();
                if bytes.len() < end {
                    bytes.resize(end, 0);
                }
                bytes[start..end].copy_from_slice(part);
            }
            Change::SetLen(len) => bytes.resize(*len as usize, 0),
            Change::Grow(len) if bytes.len() < *len as usize => bytes.resize(*len as usize, 0),
            Change::Grow(_) => {}
        }
    }

    /// Bytes it holds in memory.
    fn size(&self) -> usize {
        let bytes = if let Change::Write(_, bytes) = self { bytes.len() } else { 0 };
        bytes + size_of::<Self>()
    }
}

/// Tears a write, keeping some of its sectors or, without a sector size, a prefix.
fn torn(offset: u64, bytes: &[u8], sector_size: Option<u64>, random: &Random) -> Vec<Change> {
    let Some(sector_size) = sector_size else {
        let kept = random.below(bytes.len() as u64 + 1) as usize;
        return vec![Change::Write(offset, bytes[..kept].to_vec())];
    };
    let mut kept = Vec::new();
    let mut rest = bytes;
    let mut at = offset;
    while !rest.is_empty() {
        let size = rest.len().min((sector_size - at % sector_size) as usize);
        if random.below(2) == 0 {
            kept.push(Change::Write(at, rest[..size].to_vec()));
        }
        at += size as u64;
        rest = &rest[size..];
    }
    kept
}
