//! Maintains the recursive totals of directories.
//!
//! An operation records a delta for its parent directory. Deltas propagate to all ancestors at the end of the
//! batch or before a directory moves; a move then adds and subtracts the directory's totals. A batch thus
//! writes each directory row once, and a move's cost is proportional to its depth.

use std::collections::BTreeMap;

use proto::namespace::{Contents, Kind, Place, Totals};
use types::InodeId;

use crate::digest;
use crate::draft::Draft;
use crate::failure::Halt;
use crate::namespace::key;
use crate::namespace::objects::row::ObjectRow;
use crate::namespace::row::{Below, DirentRow, InodeRow, Reach};
use crate::row::{Row, damaged, load};

/// A signed delta in wrapping arithmetic, so adding and subtracting a value cancels out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Delta {
    entries: u64,
    files: u64,
    dirs: u64,
    bytes: u64,
    digest: u128,
    /// Only grows.
    reach: Reach,
}

/// An object's contribution to its bucket's totals.
#[derive(Clone, Copy, Debug)]
pub struct ObjectTotals(Delta);

impl ObjectTotals {
    /// A version, by the key of its row.
    pub fn object(key: &[u8], row: &ObjectRow) -> Self {
        let (entries, files, digest) = (1, u64::from(!row.is_marker), hash(key, &row.to_plain(1)));
        Self(Delta { entries, files, bytes: row.size, digest, ..Delta::default() })
    }
}

/// Pending deltas per directory.
#[derive(Debug, Default)]
pub struct Sums {
    pending: BTreeMap<InodeId, Delta>,
    change_count: u64,
}

impl Delta {
    /// An entry with everything below it.
    fn of(at: &Place, row: &DirentRow, below: Option<&Below>) -> Self {
        let below = below.copied().unwrap_or_default();
        let Totals { files, dirs, bytes, digest } = below.contents.totals;
        let is_dir = row.kind == Kind::Dir;
        Self {
            entries: 1,
            files: files + u64::from(!is_dir),
            dirs: dirs + u64::from(is_dir),
            bytes: bytes.wrapping_add(if row.kind == Kind::File { row.size } else { 0 }),
            digest: u128::from_le_bytes(digest).wrapping_add(hash_of(at, row)),
            reach: below.reach.above(at.name.as_str()),
        }
    }

    fn plus(self, other: Self) -> Self {
        Self {
            entries: self.entries.wrapping_add(other.entries),
            files: self.files.wrapping_add(other.files),
            dirs: self.dirs.wrapping_add(other.dirs),
            bytes: self.bytes.wrapping_add(other.bytes),
            digest: self.digest.wrapping_add(other.digest),
            reach: self.reach.max(other.reach),
        }
    }

    /// Subtracts a delta. The maximum path extent never shrinks.
    fn minus(self, other: Self) -> Self {
        Self {
            entries: self.entries.wrapping_sub(other.entries),
            files: self.files.wrapping_sub(other.files),
            dirs: self.dirs.wrapping_sub(other.dirs),
            bytes: self.bytes.wrapping_sub(other.bytes),
            digest: self.digest.wrapping_sub(other.digest),
            reach: self.reach,
        }
    }

    fn add_to(self, below: &mut Below, own_entries: u64) {
        let Contents { entries, totals } = below.contents;
        below.contents = Contents {
            entries: entries.wrapping_add(own_entries),
            totals: Totals {
                files: totals.files.wrapping_add(self.files),
                dirs: totals.dirs.wrapping_add(self.dirs),
                bytes: totals.bytes.wrapping_add(self.bytes),
                digest: u128::from_le_bytes(totals.digest).wrapping_add(self.digest).to_le_bytes(),
            },
        };
        below.reach = below.reach.max(self.reach);
        below.change_count += 1;
    }
}

impl Sums {
    /// Number of recorded deltas, for detecting whether anything changed.
    pub fn change_count(&self) -> u64 {
        self.change_count
    }

    /// Records an added entry.
    pub fn add(&mut self, at: &Place, row: &DirentRow, below: Option<&Below>) {
        self.record(at.dir, |delta| delta.plus(Delta::of(at, row, below)));
    }

    /// Records a removed entry.
    pub fn subtract(&mut self, at: &Place, row: &DirentRow, below: Option<&Below>) {
        self.record(at.dir, |delta| delta.minus(Delta::of(at, row, below)));
    }

    /// Records an updated entry.
    pub fn update(&mut self, at: &Place, old: &DirentRow, new: &DirentRow) {
        self.record(at.dir, |delta| delta.minus(Delta::of(at, old, None)).plus(Delta::of(at, new, None)));
    }

    /// Records an added object version.
    pub fn count(&mut self, root: InodeId, what: &ObjectTotals) {
        self.record(root, |delta| delta.plus(what.0));
    }

    /// Records a removed object version.
    pub fn discount(&mut self, root: InodeId, what: &ObjectTotals) {
        self.record(root, |delta| delta.minus(what.0));
    }

    /// Adds a wrapping byte delta to a bucket.
    pub fn count_bytes(&mut self, root: InodeId, more: u64) {
        self.record(root, |delta| delta.plus(Delta { bytes: more, ..Delta::default() }));
    }

    /// The wrapping byte delta not yet applied to the root.
    pub fn pending_bytes(&self) -> u64 {
        self.pending.values().fold(0, |sum, delta| sum.wrapping_add(delta.bytes))
    }

    /// The path extent of a directory's pending changes.
    pub fn reach_of(&self, dir: InodeId) -> Reach {
        self.pending.get(&dir).map(|delta| delta.reach).unwrap_or_default()
    }

    fn record(&mut self, dir: InodeId, change: impl FnOnce(Delta) -> Delta) {
        let delta = self.pending.entry(dir).or_default();
        *delta = change(*delta);
        self.change_count += 1;
    }

    /// Propagates all pending deltas.
    pub fn flush(&mut self, state: &mut Draft<'_>) -> Result<(), Halt> {
        let mut rows: BTreeMap<InodeId, InodeRow> = BTreeMap::new();
        for (dir, delta) in std::mem::take(&mut self.pending) {
            let mut delta = delta;
            let (mut at, mut own_entries) = (dir, delta.entries);
            loop {
                let row = match rows.entry(at) {
                    std::collections::btree_map::Entry::Occupied(known) => known.into_mut(),
                    std::collections::btree_map::Entry::Vacant(new) => {
                        let row = load(state, &key::of_inode(at))?;
                        new.insert(row.ok_or_else(|| damaged::<InodeRow>("it is missing for a directory"))?)
                    }
                };
                let below = row.below.as_mut().ok_or_else(|| damaged::<InodeRow>("it is not a directory"))?;
                delta.add_to(below, own_entries);
                if row.parent == at {
                    break;
                }
                delta.reach = below.reach.above(&row.name);
                (at, own_entries) = (row.parent, 0);
            }
        }
        for (inode, row) in rows {
            state.put(key::of_inode(inode), &row);
        }
        Ok(())
    }
}

/// An entry's contribution to its ancestors' digests. Fields from later row versions affect only the
/// partition digest.
pub fn hash_of(at: &Place, row: &DirentRow) -> u128 {
    hash(&key::of_dirent(at.dir, at.name.as_str()), &row.to_plain(1))
}

fn hash(key: &[u8], plain: &[u8]) -> u128 {
    let mut bytes = [0; 16];
    bytes.copy_from_slice(&digest::hash(key, plain)[..16]);
    u128::from_le_bytes(bytes)
}
