//! The state of a simulated file system.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use env::volume::{FileId, FileStatus, Hint, HintSink};
use env::{Clock, FileKind, Random};
use types::Nanos;
use unicode_normalization::UnicodeNormalization;

/// The file system that a simulated device imitates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Personality {
    /// Names are bytes.
    Ext4,
    /// Ignores case, forbids the names that Windows forbids, has no atomic exchange, and moves nothing that is open.
    Ntfs,
    /// Ignores case, and stores names decomposed.
    Hfs,
    /// Ignores case; has two-second timestamps, no permissions, no atomic exchange and no lasting inode numbers.
    Fat,
}

pub(super) const TOP: u64 = 1;

#[derive(Clone, Debug)]
pub(super) struct SimInode {
    pub status: FileStatus,
    /// A file's content or a link's target.
    pub bytes: Vec<u8>,
    /// False while a power failure would leave the file empty.
    pub is_durable: bool,
}

/// Each entry's spelling and inode, by its directory and its name as the file system compares it.
type Entries = BTreeMap<(u64, String), (String, u64)>;

pub(super) struct Files {
    pub personality: Personality,
    pub inodes: BTreeMap<u64, SimInode>,
    entries: Entries,
    /// The entries as of the last sync, if they have changed since.
    pub synced_entries: Option<Entries>,
    pub sink: Option<HintSink>,
    pub watched: BTreeSet<u64>,
    /// Events are dropped, as by a full queue.
    pub drops_events: bool,
    /// The inodes that a program has open for writing.
    pub writers: BTreeSet<u64>,
    /// The inodes that a program, such as a virus scanner, has open for reading.
    pub readers: BTreeSet<u64>,
    /// Changes made by users cause no events, as on a network share.
    pub is_remote: bool,
    clock: Clock,
}

impl Files {
    pub(super) fn new(personality: Personality, clock: Clock) -> Self {
        let (inodes, entries, watched, writers, readers) = Default::default();
        let mut files = Self {
            personality,
            inodes,
            entries,
            synced_entries: None,
            sink: None,
            watched,
            drops_events: false,
            writers,
            readers,
            is_remote: false,
            clock,
        };
        files.allocate(FileKind::Dir, Vec::new());
        files
    }

    pub(super) fn round(&self, time: Nanos) -> Nanos {
        Nanos(if self.personality == Personality::Fat {
            time.0 - time.0.rem_euclid(2_000_000_000)
        } else {
            time.0
        })
    }

    fn now(&self) -> Nanos {
        let now = Nanos::from(self.clock.wall()).0;
        self.round(Nanos(now - now % 4_000_000))
    }

    /// Unmounts and mounts the disk. FAT then numbers its entries anew, so a file may get the number of another.
    pub(super) fn remount(&mut self, random: &Random) {
        if self.personality == Personality::Fat {
            let mut numbers: Vec<u64> = self.inodes.keys().copied().collect();
            for inode in self.inodes.values_mut() {
                inode.status.id.inode = numbers.swap_remove(random.below(numbers.len() as u64) as usize);
            }
        }
    }

    fn allocate(&mut self, kind: FileKind, bytes: Vec<u8>) -> u64 {
        let (inode, now) = (self.inodes.len() as u64 + TOP, self.now());
        let mode = if kind == FileKind::File && self.personality != Personality::Fat { 0o644 } else { 0o755 };
        let born =
            if matches!(self.personality, Personality::Fat | Personality::Ntfs) { Nanos(0) } else { now };
        let status = FileStatus {
            id: FileId { inode, born },
            kind,
            size: bytes.len() as u64,
            modified: now,
            changed: now,
            mode,
        };
        self.inodes.insert(inode, SimInode { status, bytes, is_durable: true });
        inode
    }

    pub(super) fn inode(&mut self, inode: u64) -> &mut SimInode {
        self.inodes.get_mut(&inode).expect("inodes are never freed")
    }

    fn key(&self, dir: u64, name: &str) -> (u64, String) {
        match self.personality {
            Personality::Ext4 => (dir, name.to_owned()),
            Personality::Hfs => (dir, name.to_lowercase().nfd().collect()),
            Personality::Ntfs | Personality::Fat => (dir, name.to_lowercase()),
        }
    }

    pub(super) fn lookup(&self, path: &Path) -> io::Result<u64> {
        path.iter().skip(1).try_fold(TOP, |dir, name| match self.inodes[&dir].status.kind {
            FileKind::Dir => {
                Ok(self.entries.get(&self.key(dir, &name.to_string_lossy())).ok_or(ErrorKind::NotFound)?.1)
            }
            _ => Err(ErrorKind::NotADirectory.into()),
        })
    }

    /// The key of a path's entry, and the spelling that a new entry would get.
    fn slot(&self, path: &Path) -> io::Result<((u64, String), String)> {
        let (dir, name) = path.parent().zip(path.file_name()).ok_or(ErrorKind::AlreadyExists)?;
        let (dir, name) = (self.lookup(dir)?, name.to_string_lossy());
        match self.personality {
            _ if self.inodes[&dir].status.kind != FileKind::Dir => Err(ErrorKind::NotADirectory.into()),
            Personality::Ntfs
                if name.contains([':', '?', '\\']) || name.ends_with(['.', ' ']) || name == "aux" =>
            {
                Err(ErrorKind::InvalidFilename.into())
            }
            Personality::Hfs => Ok((self.key(dir, &name), name.nfd().collect())),
            _ => Ok((self.key(dir, &name), name.into())),
        }
    }

    /// Fails where an open file keeps itself and the directories above it in place.
    pub(super) fn check_movable(&self, path: &Path) -> io::Result<()> {
        let is_open = |inode: u64| self.writers.contains(&inode) || self.readers.contains(&inode);
        if self.personality == Personality::Ntfs
            && (is_open(self.lookup(path)?) || self.walk(path).iter().any(|(_, inode)| is_open(*inode)))
        {
            return Err(io::Error::new(ErrorKind::ResourceBusy, "another program has it open"));
        }
        Ok(())
    }

    pub(super) fn children(&self, dir: u64) -> impl Iterator<Item = &(String, u64)> {
        self.entries.range((dir, String::new())..(dir + 1, String::new())).map(|(_, entry)| entry)
    }

    /// The paths and inodes below a directory, parents first.
    pub(super) fn walk(&self, top: &Path) -> Vec<(PathBuf, u64)> {
        let children = self.lookup(top).into_iter().flat_map(|dir| self.children(dir));
        children
            .flat_map(|(name, inode)| [vec![(top.join(name), *inode)], self.walk(&top.join(name))].concat())
            .collect()
    }

    pub(super) fn hint(&self, path: &Path, hint: fn(PathBuf) -> Hint) {
        let is_watched = path
            .parent()
            .and_then(|dir| self.lookup(dir).ok())
            .is_some_and(|dir| self.watched.contains(&dir));
        if let Some(sink) = self.sink.as_ref().filter(|_| is_watched && !self.drops_events && !self.is_remote)
        {
            sink(hint(path.to_owned()));
        }
    }

    fn set(&mut self, path: &Path, inode: Option<u64>) -> io::Result<()> {
        let (key, spelling) = self.slot(path)?;
        self.synced_entries.get_or_insert_with(|| self.entries.clone());
        match inode {
            Some(inode) => {
                self.touch(inode, false);
                self.entries.insert(key, (spelling, inode))
            }
            None => self.entries.remove(&key),
        };
        self.hint(path, Hint::Changed);
        Ok(())
    }

    /// Advances the change time, and with `is_write` the modification time. FAT has only the latter.
    pub(super) fn touch(&mut self, inode: u64, is_write: bool) {
        let (now, is_fat) = (self.now(), self.personality == Personality::Fat);
        let SimInode { status, bytes, .. } = self.inode(inode);
        status.size = bytes.len() as u64;
        status.modified = if is_write { now } else { status.modified };
        status.changed = if is_fat { status.modified } else { now };
    }

    pub(super) fn create(&mut self, path: &Path, kind: FileKind, bytes: Vec<u8>) -> io::Result<u64> {
        if self.entries.contains_key(&self.slot(path)?.0) {
            return Err(ErrorKind::AlreadyExists.into());
        }
        let inode = self.allocate(kind, bytes);
        self.set(path, Some(inode)).map(|()| inode)
    }

    /// Removes an entry with everything below it.
    pub(super) fn remove(&mut self, path: &Path) -> io::Result<()> {
        self.lookup(path)?;
        self.set(path, None)
    }

    pub(super) fn rename(&mut self, source: &Path, target: &Path, replaces: bool) -> io::Result<()> {
        let (inode, old) =
            (self.lookup(source)?, self.entries.get(&self.slot(target)?.0).map(|(_, inode)| *inode));
        let is_dir = |inode| self.inodes[&inode].status.kind == FileKind::Dir;
        if old.is_some_and(|old| !replaces || (old != inode && (is_dir(old) || is_dir(inode)))) {
            return Err(ErrorKind::AlreadyExists.into());
        }
        if target.ancestors().skip(1).any(|above| self.lookup(above).ok() == Some(inode)) {
            return Err(ErrorKind::InvalidInput.into());
        }
        // As in the real watcher, a moved directory has to be watched anew.
        let below: Vec<u64> = self.walk(source).into_iter().map(|(_, inode)| inode).collect();
        self.watched.retain(|dir| *dir != inode && !below.contains(dir));
        self.set(source, None)?;
        self.set(target, Some(inode))
    }

    pub(super) fn exchange(&mut self, a: &Path, b: &Path) -> io::Result<()> {
        if self.personality == Personality::Fat {
            return Err(ErrorKind::Unsupported.into());
        }
        let inodes = [self.lookup(a)?, self.lookup(b)?];
        for (path, inode) in [(b, inodes[0]), (a, inodes[1])] {
            let spelling = self.entries[&self.slot(path)?.0].0.clone();
            self.set(&path.with_file_name(spelling), Some(inode))?;
        }
        Ok(())
    }

    /// Loses everything that was not synced.
    pub(super) fn lose_power(&mut self) {
        if let Some(entries) = self.synced_entries.take() {
            self.entries = entries;
        }
        for inode in self.inodes.values_mut().filter(|inode| !inode.is_durable) {
            (inode.bytes, inode.status.size, inode.is_durable) = (Vec::new(), 0, true);
        }
    }
}
