//! Directory entries: the visible state, the durable state, and the changes in between.
//!
//! Owns: which creations, renames and removals survive a crash. As on a journaling file system, each is
//! atomic and survives only with those it depends on; a crash may keep any subset not covered by
//! [`Links::sync`].
//! Knows nothing of: paths, file contents.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;

use crate::Random;

/// Like a kernel, the disk makes the oldest changes durable on its own when there are more than this.
const PENDING_COUNT_MAX: usize = 4096;

/// The number of a file or directory. Never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct InodeNumber(pub u64);

/// The directory at `/`.
pub const ROOT: InodeNumber = InodeNumber(0);

/// All directory entries on a disk.
#[derive(Clone, Debug, Default)]
pub struct Links {
    current: Names,
    durable: Names,
    pending: Vec<Relink>,
    /// Inodes durably unlinked since the last [`Links::take_freed`].
    freed: Vec<InodeNumber>,
}

/// One state of all directory entries. Each inode has at most one link.
#[derive(Clone, Debug, Default)]
struct Names {
    children: BTreeMap<(InodeNumber, OsString), InodeNumber>,
    locations: BTreeMap<InodeNumber, (InodeNumber, OsString)>,
}

/// A creation, a rename or a removal.
#[derive(Clone, Debug)]
struct Relink {
    inode: InodeNumber,
    /// The new directory and name; `None` for a removal.
    target: Option<(InodeNumber, OsString)>,
    /// The inode that previously had this name.
    replaced: Option<InodeNumber>,
    /// Directories whose content it changes, or that must be empty for it.
    dirs: Vec<InodeNumber>,
    is_rename: bool,
}

impl Links {
    /// The inode of `name` in `dir`.
    pub fn child(&self, dir: InodeNumber, name: &OsString) -> Option<InodeNumber> {
        self.current.children.get(&(dir, name.clone())).copied()
    }

    /// The entries of `dir`, sorted by name.
    pub fn children(&self, dir: InodeNumber) -> impl Iterator<Item = (&OsString, InodeNumber)> {
        self.current.children(dir)
    }

    /// Like [`Links::children`], for durable entries only.
    pub fn durable_children(&self, dir: InodeNumber) -> impl Iterator<Item = (&OsString, InodeNumber)> {
        self.durable.children(dir)
    }

    /// Directory and name of `inode`; `None` for the root and for removed inodes.
    pub fn location(&self, inode: InodeNumber) -> Option<&(InodeNumber, OsString)> {
        self.current.locations.get(&inode)
    }

    /// Whether `inode` is linked now, durably, or possibly after a crash.
    pub fn remembers(&self, inode: InodeNumber) -> bool {
        let has = |names: &Names| names.locations.contains_key(&inode);
        has(&self.current) || has(&self.durable) || self.pending.iter().any(|change| change.inode == inode)
    }

    /// The inodes durably unlinked since the last call.
    pub fn take_freed(&mut self) -> Vec<InodeNumber> {
        std::mem::take(&mut self.freed)
    }

    /// True when `dir` is `inode` or below it.
    pub fn is_below(&self, dir: InodeNumber, inode: InodeNumber) -> bool {
        !self.current.is_reachable(dir, Some(inode))
    }

    /// Links or moves `inode`. Returns the inode that it replaces.
    pub fn link(&mut self, inode: InodeNumber, dir: InodeNumber, name: OsString) -> Option<InodeNumber> {
        let replaced = self.child(dir, &name);
        let source = self.location(inode).map(|(dir, _)| *dir);
        let dirs = [Some(dir), source, replaced].into_iter().flatten().collect();
        self.push(Relink { inode, target: Some((dir, name)), replaced, dirs, is_rename: source.is_some() });
        replaced
    }

    /// Removes the link to `inode`.
    pub fn unlink(&mut self, inode: InodeNumber) {
        let parent = self.location(inode).map(|(dir, _)| *dir);
        let dirs = parent.into_iter().chain([inode]).collect();
        self.push(Relink { inode, target: None, replaced: None, dirs, is_rename: false });
    }

    /// Makes all changes in `dir` durable, along with their dependencies.
    pub fn sync(&mut self, dir: InodeNumber) {
        let mut dirs = BTreeSet::from([dir]);
        // Directories that must survive because a durable entry was moved into them.
        let mut required_dirs = BTreeSet::new();
        let mut covered = Vec::new();
        for change in self.pending.iter().rev() {
            let is_required = required_dirs.contains(&change.inode);
            let covers = is_required || change.dirs.iter().any(|dir| dirs.contains(dir));
            covered.push(covers);
            if covers {
                dirs.extend(&change.dirs);
                let is_move = is_required || change.is_rename;
                let targets = change.target.iter().filter(|_| is_move);
                required_dirs.extend(targets.flat_map(|(dir, _)| self.durable.self_and_ancestors(*dir)));
            }
        }
        let pending = std::mem::take(&mut self.pending).into_iter().zip(covered.into_iter().rev());
        for (change, covers) in pending {
            if covers {
                self.freed.extend(self.durable.apply(&change));
            } else {
                self.pending.push(change);
            }
        }
    }

    /// Keeps some of the changes that are not durable; returns how many are lost.
    pub fn crash(&mut self, random: &Random) -> u64 {
        let mut lost = 0;
        for change in std::mem::take(&mut self.pending) {
            if random.below(2) == 0 && self.durable.allows(&change) {
                self.durable.apply(&change);
            } else {
                lost += 1;
            }
        }
        self.durable.forget_unreachable();
        self.current = self.durable.clone();
        lost
    }

    fn push(&mut self, change: Relink) {
        self.current.apply(&change);
        self.pending.push(change);
        if self.pending.len() > PENDING_COUNT_MAX {
            let oldest = self.pending.drain(..PENDING_COUNT_MAX / 2);
            self.freed.extend(oldest.filter_map(|change| self.durable.apply(&change)));
        }
    }
}

impl Names {
    fn children(&self, dir: InodeNumber) -> impl Iterator<Item = (&OsString, InodeNumber)> {
        let from_first = self.children.range((dir, OsString::new())..);
        from_first.take_while(move |((parent, _), _)| *parent == dir).map(|((_, name), inode)| (name, *inode))
    }

    /// Applies a change and returns the inode that it unlinks.
    fn apply(&mut self, change: &Relink) -> Option<InodeNumber> {
        if let Some(location) = self.locations.remove(&change.inode) {
            self.children.remove(&location);
        }
        let Some(target) = &change.target else { return Some(change.inode) };
        let replaced = self.children.insert(target.clone(), change.inode);
        replaced.iter().for_each(|replaced| drop(self.locations.remove(replaced)));
        self.locations.insert(change.inode, target.clone());
        replaced
    }

    /// False if the change depends on a lost one: its directory is missing or still below the moved one, the
    /// removed directory is not empty, or the name is taken.
    fn allows(&self, change: &Relink) -> bool {
        let is_empty = |dir| self.children(dir).next().is_none();
        let Some(target) = &change.target else { return is_empty(change.inode) };
        let is_free = match self.children.get(target) {
            Some(other) if *other == change.inode => true,
            Some(other) => change.replaced == Some(*other) && is_empty(*other),
            None => true,
        };
        is_free && self.is_reachable(target.0, Some(change.inode))
    }

    /// Whether `dir` is reachable from the root without passing through `without`.
    fn is_reachable(&self, dir: InodeNumber, without: Option<InodeNumber>) -> bool {
        let mut at = dir;
        while at != ROOT {
            if Some(at) == without {
                return false;
            }
            let Some((parent, _)) = self.locations.get(&at) else { return false };
            at = *parent;
        }
        true
    }

    /// `dir` and its linked ancestors.
    fn self_and_ancestors(&self, dir: InodeNumber) -> impl Iterator<Item = InodeNumber> {
        std::iter::successors(Some(dir), |at| self.locations.get(at).map(|(parent, _)| *parent))
    }

    /// Drops the contents of unreachable directories.
    fn forget_unreachable(&mut self) {
        let lost = self.locations.keys().copied().filter(|inode| !self.is_reachable(*inode, None));
        for inode in lost.collect::<Vec<_>>() {
            let location = self.locations.remove(&inode).expect("the inode is a key of this map");
            self.children.remove(&location);
        }
    }
}
