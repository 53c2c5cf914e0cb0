//! State of one simulated disk: files, fault injection and handle validity.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use types::{Millis, Nanos};

use super::content::{Content, Losses};
use super::faults::{DiskFault, FaultInjector, FaultRule, When, is_below};
use super::names::InodeNumber;
use super::tree::Tree;
use crate::Random;
use crate::disk::codes;
use crate::disk::{FileKind, Metadata};

/// Alignment of misdirected I/O.
const SECTOR_SIZE: u64 = 512;

/// The state shared by a disk's handles.
#[derive(Debug)]
pub struct State {
    pub tree: Tree,
    pub injector: FaultInjector,
    /// The process incarnation. Handles from earlier ones are stale.
    pub incarnation: u64,
    /// Advances on each restart or crash. Files opened in earlier epochs are stale.
    pub epoch: u64,
    /// The reads below each folder of the root.
    pub read_counts: BTreeMap<PathBuf, u64>,
}

impl State {
    pub fn new(seed: u64) -> Self {
        Self {
            tree: Tree::new(),
            injector: FaultInjector::new(seed),
            incarnation: 0,
            epoch: 0,
            read_counts: BTreeMap::new(),
        }
    }

    /// The state after a power loss with outcomes drawn from `crash_random`.
    pub fn after_crash(&self, crash_random: &Random) -> Self {
        let injector = FaultInjector { random: crash_random.clone(), ..FaultInjector::new(0) };
        let mut state = Self {
            tree: self.tree.clone(),
            injector,
            incarnation: self.incarnation,
            epoch: self.epoch,
            read_counts: BTreeMap::new(),
        };
        state.crash();
        state.injector = FaultInjector::new(0);
        state
    }

    /// Power loss.
    pub fn crash(&mut self) {
        let (lost_names, Losses { lost, torn }) = self.tree.crash(&self.injector.random);
        let counts = &mut self.injector.counts;
        counts.crashes += 1;
        counts.crash_lost_names += lost_names;
        counts.crash_lost_changes += lost;
        counts.crash_torn_writes += torn;
        self.epoch += 1;
    }

    /// Starts a new process incarnation, keeping the data and invalidating all handles.
    pub fn start_incarnation(&mut self) -> u64 {
        self.tree.close_all();
        self.epoch += 1;
        self.incarnation += 1;
        self.incarnation
    }

    /// The error for a stale handle.
    pub fn stale(&mut self) -> io::Error {
        self.injector.counts.stale += 1;
        io::Error::from_raw_os_error(codes::ESTALE)
    }

    /// Adds a rule for one path.
    pub fn always(&mut self, prefix: &Path, fault: DiskFault) {
        self.injector.plan.rules.push(FaultRule { prefix: prefix.to_owned(), fault, when: When::Always });
    }

    /// An inode's metadata.
    pub fn describe(&self, inode: InodeNumber) -> Metadata {
        let (content, attributes) =
            (self.tree.file(inode).map(|body| &body.content), self.tree.attributes(inode));
        let changes = content.map_or(0, |content| content.changes());
        let kind = match (content, &attributes.link) {
            (None, _) => FileKind::Dir,
            (Some(_), Some(_)) => FileKind::Symlink,
            (Some(_), None) => attributes.special.unwrap_or(FileKind::File),
        };
        // There is no clock, so the change count serves as the time unless one was set since.
        let counted = Nanos::from(Millis(changes));
        let set = attributes.modified.filter(|(_, after)| *after == changes);
        Metadata {
            kind,
            size: content.map_or(0, |content| content.len()),
            modified: set.map_or(counted, |(time, _)| time),
            changed: Nanos(0),
            mode: attributes.mode,
            stamp: (changes, inode.0),
            device: 0,
            links: 1,
            is_own: true,
        }
    }

    /// The path that rules are compared with.
    pub fn path(&self, inode: InodeNumber) -> PathBuf {
        if self.injector.plan.rules.is_empty() { PathBuf::new() } else { self.tree.path(inode) }
    }

    /// Whether `inode` may grow to `end` bytes; `Err` is the end that fits.
    pub fn check_space(&mut self, inode: InodeNumber, end: u64) -> Result<(), u64> {
        let free = self.injector.plan.capacity.saturating_sub(self.tree.used());
        let taken = self.tree.file(inode).map_or(0, |body| body.content.footprint());
        if end <= taken + free {
            return Ok(());
        }
        self.injector.counts.full += 1;
        Err(taken + free)
    }

    /// Where a misdirected access to `inode` at `offset` lands; `None` if there is no such place.
    pub fn misdirected_target(
        &self,
        inode: InodeNumber,
        offset: u64,
        len: fn(&Content) -> u64,
    ) -> Option<(InodeNumber, u64)> {
        let random = &self.injector.random;
        let siblings = self.tree.siblings(inode);
        let other = siblings[random.below(siblings.len() as u64) as usize];
        let sectors = len(&self.tree.file(other)?.content).div_ceil(SECTOR_SIZE);
        if sectors == 0 {
            return None;
        }
        let at = random.below(sectors) * SECTOR_SIZE + offset % SECTOR_SIZE;
        (other != inode || at != offset).then_some((other, at))
    }

    /// Flips `count` bits of durable data below `prefix`. Returns how many; 0 if there is no data.
    pub fn rot(&mut self, prefix: &Path, count: u64) -> u64 {
        let files = self.tree.files().filter(|inode| is_below(&self.tree.path(*inode), prefix));
        let durable_len = |inode| self.tree.file(inode).map_or(0, |body| body.content.durable_len());
        let sizes: Vec<(InodeNumber, u64)> = files.map(|inode| (inode, durable_len(inode))).collect();
        let total: u64 = sizes.iter().map(|(_, size)| size).sum();
        if total == 0 {
            return 0;
        }
        for _ in 0..count {
            let (mut at, bit) = (self.injector.random.below(total), self.injector.random.below(8) as u8);
            for (inode, size) in &sizes {
                if at < *size {
                    self.tree.edit(*inode, |body| body.content.flip_bit(at, bit));
                    break;
                }
                at -= size;
            }
        }
        self.injector.counts.rotten_bits += count;
        count
    }
}
