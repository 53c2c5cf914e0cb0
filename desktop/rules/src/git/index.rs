//! Reads and writes Git's index (gitformat-index(5)). Its optional extensions are dropped, and Git makes them again.

use std::collections::BTreeMap;

use sha1::{Digest, Sha1};
use sha2::Sha256;
use types::{Error, Result};

use super::files::damaged;
use super::objects::{ObjectId, distance, until};

/// The size of what Git remembers of a file's status, and where the mode is in that.
const STATUS_SIZE: usize = 40;
const MODE_OFFSET: usize = 24;
const EXTENDED_FLAG: u16 = 0x4000;
const LENGTH_MASK: u16 = 0xfff;

/// A file's mode and content.
pub type Tracked = (u32, ObjectId);

#[derive(Clone, Debug, PartialEq, Eq)]
struct IndexEntry {
    status: [u8; STATUS_SIZE],
    id: ObjectId,
    flags: u16,
    extended: u16,
}

/// The entries by path and stage. A stage other than 0 is a side of a merge conflict.
#[derive(Debug, PartialEq, Eq)]
pub struct GitIndex {
    entries: BTreeMap<(Vec<u8>, u8), IndexEntry>,
    id_size: usize,
}

impl GitIndex {
    /// An index without entries, for ids of this size.
    pub fn new(id_size: usize) -> Self {
        Self { entries: BTreeMap::new(), id_size }
    }

    /// Reads versions 2 to 4.
    pub fn parse(bytes: &[u8], id_size: usize) -> Result<Self> {
        let (mut index, mut rest) = (Self::new(id_size), bytes);
        index.read_entries(&mut rest).ok_or_else(|| damaged("the index"))?;
        while rest.len() > id_size {
            if !rest[0].is_ascii_uppercase() {
                return Err(Error::invalid(
                    "a split or sparse index cannot follow another device's commits: turn off Git's core.splitIndex and \
                     index.sparse, and run `git update-index --no-split-index`",
                ));
            }
            let size = rest.split_off(..4).and_then(|_| take(&mut rest)).map(u32::from_be_bytes);
            size.and_then(|size| rest.split_off(..size as usize)).ok_or_else(|| damaged("the index"))?;
        }
        Ok(index)
    }

    fn read_entries(&mut self, rest: &mut &[u8]) -> Option<()> {
        take(rest).filter(|magic| magic == b"DIRC")?;
        let version = take(rest).map(u32::from_be_bytes).filter(|version| (2..=4).contains(version))?;
        let mut path = Vec::new();
        for _ in 0..u32::from_be_bytes(take(rest)?) {
            let (size_before, status) = (rest.len(), take(rest)?);
            let (id, flags) =
                (ObjectId::from_bytes(rest.split_off(..self.id_size)?)?, u16::from_be_bytes(take(rest)?));
            let extended = if flags & EXTENDED_FLAG == 0 { 0 } else { u16::from_be_bytes(take(rest)?) };
            path.truncate(if version == 4 { path.len().checked_sub(distance(rest)?)? } else { 0 });
            path.extend(until(rest, 0)?);
            if version < 4 {
                let size = size_before - rest.len();
                rest.split_off(..size.next_multiple_of(8) - size)?;
            }
            (path.len() <= usize::from(u16::MAX)).then_some(())?;
            let flags = flags & !LENGTH_MASK;
            self.entries
                .insert((path.clone(), (flags >> 12 & 3) as u8), IndexEntry { status, id, flags, extended });
        }
        Some(())
    }

    /// Writes version 2, or 3 if an entry needs that.
    pub fn to_bytes(&self) -> Vec<u8> {
        let version: u32 = if self.entries.values().any(|entry| entry.extended != 0) { 3 } else { 2 };
        let mut bytes = [*b"DIRC", version.to_be_bytes(), (self.entries.len() as u32).to_be_bytes()].concat();
        // Git distrusts an entry that is as new as its index, and the new index would hide that.
        let newest = self.entries.values().map(|entry| &entry.status[8..12]).max();
        for ((path, _), entry) in &self.entries {
            let start = bytes.len();
            bytes.extend(if Some(&entry.status[8..12]) == newest {
                unchecked(entry.tracked().0)
            } else {
                entry.status
            });
            bytes.extend(entry.id.bytes());
            let flags =
                entry.flags & !(LENGTH_MASK | EXTENDED_FLAG) | path.len().min(LENGTH_MASK.into()) as u16;
            match entry.extended {
                0 => bytes.extend(flags.to_be_bytes()),
                extended => {
                    bytes.extend([flags | EXTENDED_FLAG, extended].into_iter().flat_map(u16::to_be_bytes))
                }
            }
            bytes.extend(path);
            bytes.resize(start + (bytes.len() - start + 1).next_multiple_of(8), 0);
        }
        let checksum =
            if self.id_size == 20 { Sha1::digest(&bytes).to_vec() } else { Sha256::digest(&bytes).to_vec() };
        [bytes, checksum].concat()
    }

    /// What each entry holds.
    pub fn tracked(&self) -> impl Iterator<Item = Tracked> {
        self.entries.values().map(IndexEntry::tracked)
    }

    /// Whether another index has the same files, whatever it remembers of their status.
    pub fn tracks_same(&self, other: &Self) -> bool {
        self.entries.keys().eq(other.entries.keys()) && self.tracked().eq(other.tracked())
    }

    /// Applies a commit's change to a path, unless the user has staged something there. Removals must come first.
    pub fn follow(&mut self, path: &[u8], old: Option<Tracked>, new: Option<Tracked>) {
        let key = (path.to_vec(), 0);
        let staged = self.entries.range(key.clone()..=(path.to_vec(), 3)).next();
        if staged.map(|((_, stage), entry)| (*stage, entry.tracked())) != old.map(|old| (0, old)) {
            return;
        }
        let (flags, extended) =
            self.entries.remove(&key).map_or((0, 0), |entry| (entry.flags, entry.extended));
        if let Some((mode, id)) = new.filter(|_| !self.is_in_the_way(path)) {
            self.entries.insert(key, IndexEntry { status: unchecked(mode), id, flags, extended });
        }
    }

    /// Whether there is a file above the path, or one below it.
    fn is_in_the_way(&self, path: &[u8]) -> bool {
        let next =
            |start: &[u8]| self.entries.range((start.to_vec(), 0)..).next().map(|((path, _), _)| &path[..]);
        let below = [path, b"/"].concat();
        let mut above = (0..path.len()).filter(|end| path[*end] == b'/').map(|end| &path[..end]);
        next(&below).is_some_and(|found| found.starts_with(&below)) || above.any(|dir| next(dir) == Some(dir))
    }
}

impl IndexEntry {
    fn tracked(&self) -> Tracked {
        (take(&mut &self.status[MODE_OFFSET..]).map_or(0, u32::from_be_bytes), self.id)
    }
}

/// A status that matches no file, so that Git looks at its content.
fn unchecked(mode: u32) -> [u8; STATUS_SIZE] {
    let mut status = [0; STATUS_SIZE];
    status[MODE_OFFSET..][..4].copy_from_slice(&mode.to_be_bytes());
    status
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    bytes.split_off(..N)?.try_into().ok()
}
