//! An in-memory tree kept current from the journal, starting at any position.
//!
//! The initial listing runs concurrently with writers, so each page may reflect a later state. This is safe
//! because every record fully describes its entry and the journal is replayed in order from where the listing
//! began: if a record overwrites newer listed data, a later record corrects it. Once all directories are
//! listed and the cursor reaches the last page's position, the mirror matches the tree at the cursor from
//! then on. A directory that appears non-empty (moved in or restored from the trash) is listed too.
//!
//! Pure: pages and records in, directories to list out.

use std::collections::{BTreeMap, BTreeSet};

use proto::namespace::{Change, Entry, Record};
use types::{Error, InodeId, Name, Path, Result, Seq};

/// A copy of a namespace's tree, maintained from its journal.
#[derive(Clone, Debug)]
pub struct Mirror {
    root: InodeId,
    /// Position of the last record.
    cursor: Seq,
    /// Position of the latest page.
    listed: Seq,
    /// Each entry with its parent directory.
    entries: BTreeMap<InodeId, (InodeId, Entry)>,
    /// The children of each directory, by name.
    dirs: BTreeMap<InodeId, BTreeMap<String, InodeId>>,
    /// Directories whose contents are not yet known.
    unlisted: BTreeSet<InodeId>,
    /// Directories that vanished before they could be listed. Later records will remove them.
    missed: BTreeSet<InodeId>,
    /// The cluster's history that the positions belong to, if known.
    history: Option<u64>,
}

impl Mirror {
    /// Starts a mirror of the namespace with this root from the recent journal position `cursor`.
    pub fn new(root: InodeId, cursor: Seq) -> Self {
        let dirs = BTreeMap::from([(root, BTreeMap::new())]);
        let unlisted = BTreeSet::from([root]);
        let (entries, missed) = Default::default();
        Self { root, cursor, listed: cursor, entries, dirs, unlisted, missed, history: None }
    }

    /// Ties the mirror's positions to one [`types::Epoch::history`].
    pub(crate) fn within(self, history: u64) -> Self {
        Self { history: Some(history), ..self }
    }

    pub(crate) fn history(&self) -> Option<u64> {
        self.history
    }

    /// Position of the last applied record.
    pub fn cursor(&self) -> Seq {
        self.cursor
    }

    /// A directory to list now.
    pub fn unlisted(&self) -> Option<InodeId> {
        self.unlisted.first().copied()
    }

    /// Whether the mirror matches the tree at its cursor.
    pub fn is_settled(&self) -> bool {
        self.unlisted.is_empty() && self.missed.is_empty() && self.cursor >= self.listed
    }

    /// Adds a listing page read at `seq`.
    pub fn page(&mut self, dir: InodeId, seq: Seq, entries: Vec<Entry>) {
        self.listed = self.listed.max(seq);
        for entry in entries {
            self.put(dir, entry, true);
        }
    }

    /// Marks a directory as fully listed.
    pub fn end(&mut self, dir: InodeId) {
        self.unlisted.remove(&dir);
    }

    /// Marks a directory as vanished. Its contents stay unknown until a record removes it.
    pub fn miss(&mut self, dir: InodeId) {
        if self.unlisted.remove(&dir) {
            self.missed.insert(dir);
        }
    }

    /// Applies the next record; `Corrupt` if it is out of sequence.
    pub fn apply(&mut self, record: &Record) -> Result<()> {
        if record.seq != self.cursor.next() {
            let (found, cursor) = (record.seq, self.cursor);
            return Err(Error::corrupt(format!("record {found} of the journal came after {cursor}")));
        }
        self.cursor = record.seq;
        match &record.change {
            // Any children have later records of their own.
            Change::Created { dir, entry } => self.put(*dir, entry.clone(), false),
            Change::Versioned { dir, entry, .. }
            | Change::Attributed { dir, entry }
            | Change::Returned { dir, entry, .. } => self.put(*dir, entry.clone(), true),
            Change::Moved { dir, entry, replaced, .. } => {
                replaced.iter().for_each(|replaced| self.remove(*replaced));
                self.put(*dir, entry.clone(), true);
            }
            Change::Removed { entry, .. } | Change::Split { entry, .. } => self.remove(entry.inode),
            Change::Base { .. } => drop(self.unlisted.insert(self.root)),
            // Neither changes a tree.
            Change::Object { .. } | Change::Conflicted { .. } => {}
        }
        Ok(())
    }

    /// Every entry by its path.
    pub fn paths(&self) -> Vec<(Path, Entry)> {
        let mut found = Vec::new();
        let mut dirs = vec![(Path::root(), self.root)];
        while let Some((above, dir)) = dirs.pop() {
            for (name, inode) in self.dirs.get(&dir).into_iter().flatten() {
                // Skip invalid paths, which no listing could contain either.
                let path = Name::parse(name).and_then(|name| above.join(name));
                if let (Ok(path), Some((_, entry))) = (path, self.entries.get(inode)) {
                    if entry.is_dir() {
                        dirs.push((path.clone(), *inode));
                    }
                    found.push((path, entry.clone()));
                }
            }
        }
        found
    }

    /// Inserts an entry. `has_contents` means that a directory new to the mirror may be non-empty.
    fn put(&mut self, dir: InodeId, entry: Entry, has_contents: bool) {
        let inode = entry.inode;
        let is_new = !self.entries.contains_key(&inode);
        self.unlink(inode);
        let named = self.dirs.entry(dir).or_default().insert(entry.name.clone(), inode);
        if let Some(other) = named {
            // Whether it is older or newer than the listing, a later record gives its location.
            self.remove(other);
            self.dirs.entry(dir).or_default().insert(entry.name.clone(), inode);
        }
        if entry.is_dir() {
            self.dirs.entry(inode).or_default();
            if is_new && has_contents {
                self.unlisted.insert(inode);
            }
        }
        self.entries.insert(inode, (dir, entry));
    }

    /// Removes an entry and its descendants.
    fn remove(&mut self, inode: InodeId) {
        self.unlink(inode);
        let mut gone = vec![inode];
        while let Some(inode) = gone.pop() {
            self.entries.remove(&inode);
            self.unlisted.remove(&inode);
            self.missed.remove(&inode);
            gone.extend(self.dirs.remove(&inode).into_iter().flat_map(BTreeMap::into_values));
        }
    }

    fn unlink(&mut self, inode: InodeId) {
        if let Some((dir, entry)) = self.entries.get(&inode)
            && let Some(names) = self.dirs.get_mut(dir)
            && names.get(&entry.name) == Some(&inode)
        {
            names.remove(&entry.name);
        }
    }
}

#[cfg(test)]
mod tests {
    use proto::namespace::{Kind, Place};
    use types::Millis;

    use super::*;

    const ROOT: InodeId = InodeId(1);

    fn dir(inode: u64, name: &str) -> Entry {
        Entry::new(name, InodeId(inode), Kind::Dir)
    }

    fn file(inode: u64, name: &str) -> Entry {
        Entry::new(name, InodeId(inode), Kind::File)
    }

    fn record(seq: u64, change: Change) -> Record {
        let (inode, author) = (InodeId(0), String::new());
        Record { seq: Seq(seq), time: Millis(0), author, inode, path: "/".into(), change }
    }

    fn created(seq: u64, dir: u64, entry: Entry) -> Record {
        record(seq, Change::Created { dir: InodeId(dir), entry })
    }

    fn removed(seq: u64, dir: u64, entry: Entry) -> Record {
        record(seq, Change::Removed { dir: InodeId(dir), entry })
    }

    fn moved(seq: u64, from: (u64, &str), to: u64, entry: Entry) -> Record {
        let source = Place { dir: InodeId(from.0), name: Name::parse(from.1).unwrap() };
        let (source_path, dir) = ("/".into(), InodeId(to));
        record(seq, Change::Moved { source, source_path, dir, entry, replaced: None })
    }

    fn show(mirror: &Mirror) -> String {
        let mut paths: Vec<String> = mirror.paths().iter().map(|(path, _)| path.to_string()).collect();
        paths.sort();
        paths.join(" ")
    }

    fn list(mirror: &mut Mirror, dir: u64, seq: u64, entries: &[Entry]) {
        assert_eq!(mirror.unlisted(), Some(InodeId(dir)));
        mirror.page(InodeId(dir), Seq(seq), entries.to_vec());
        mirror.end(InodeId(dir));
    }

    #[test]
    fn records_correct_a_later_listing() {
        let mut mirror = Mirror::new(ROOT, Seq(4));
        // Record 5 creates file 3 as /a, 6 removes it, 7 gives its name to directory 7, and 8 adds a child.
        list(&mut mirror, 1, 7, &[dir(7, "a")]);
        list(&mut mirror, 7, 8, &[file(8, "f")]);
        assert!(!mirror.is_settled());
        for next in [
            created(5, 1, file(3, "a")),
            removed(6, 1, file(3, "a")),
            created(7, 1, dir(7, "a")),
            created(8, 7, file(8, "f")),
        ] {
            mirror.apply(&next).unwrap();
        }
        assert!(mirror.is_settled());
        assert_eq!(show(&mirror), "/a /a/f");
    }

    #[test]
    fn a_directory_that_appears_non_empty_is_listed() {
        let mut mirror = Mirror::new(ROOT, Seq(0));
        list(&mut mirror, 1, 0, &[dir(2, "d")]);
        list(&mut mirror, 2, 0, &[file(3, "f")]);
        assert!(mirror.is_settled());
        mirror.apply(&removed(1, 1, dir(2, "d"))).unwrap();
        assert_eq!(show(&mirror), "");
        let back = Change::Returned { dir: ROOT, entry: dir(2, "e"), removed: Seq(1) };
        mirror.apply(&record(2, back)).unwrap();
        assert!(!mirror.is_settled());
        list(&mut mirror, 2, 3, &[file(3, "f"), file(4, "g")]);
        mirror.apply(&created(3, 2, file(4, "g"))).unwrap();
        assert!(mirror.is_settled());
        assert_eq!(show(&mirror), "/e /e/f /e/g");
        // The entry arrived after its directory was listed.
        mirror.apply(&moved(4, (9, "x"), 2, dir(5, "x"))).unwrap();
        assert_eq!(mirror.unlisted(), Some(InodeId(5)));
    }

    #[test]
    fn contents_of_a_removed_directory_are_unknown() {
        let mut mirror = Mirror::new(ROOT, Seq(0));
        list(&mut mirror, 1, 0, &[dir(2, "d")]);
        // It was removed at 1, so its earlier contents are unavailable.
        mirror.miss(InodeId(2));
        assert!(mirror.unlisted().is_none() && !mirror.is_settled());
        mirror.apply(&removed(1, 1, dir(2, "d"))).unwrap();
        assert!(mirror.is_settled());
        assert_eq!(show(&mirror), "");
    }

    #[test]
    fn records_must_be_consecutive() {
        let mut mirror = Mirror::new(ROOT, Seq(4));
        for seq in [4, 6] {
            assert!(mirror.apply(&created(seq, 1, file(3, "a"))).is_err());
        }
        assert_eq!(mirror.cursor(), Seq(4));
    }
}
