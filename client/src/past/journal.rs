//! Reconstructs past state by undoing journal records, newest first. Pure.
//!
//! Owns: past directory contents, and the current location of moved entries.
//! Knows nothing of: how current listings are fetched.

use std::collections::{BTreeMap, BTreeSet};

use proto::namespace::{Change, Entry, Record};
use types::{Error, InodeId, Name, Path, Result, Seq, VersionId};

/// An entry's past state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PastEntry {
    /// Fully known.
    Known(Entry),
    /// The file was at a different version.
    Older(Entry, VersionId),
    /// Replaced and moved to the trash by this change.
    Replaced(Seq),
}

/// An entry's current location.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EntryLocation {
    /// In the tree, with its path if the records reveal it.
    Tree(Option<Path>),
    /// In the trash: the position of the removal, and the path below the removed entry.
    Trash(Seq, Path),
}

/// What an entry lies below, with its path from there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Above {
    Root(InodeId, Option<Path>),
    Trash(Seq, Path),
    /// No record mentions one of the directories above it.
    Unknown,
}

/// The changes since a point in time, used to reconstruct the tree at that time.
#[derive(Clone, Debug, Default)]
pub struct RecentChanges {
    records: Vec<Record>,
    /// The last known parent directory and name of each entry.
    locations: BTreeMap<InodeId, (InodeId, String)>,
    /// Entries still in the trash, with the position of their removal.
    gone: BTreeMap<InodeId, Seq>,
    /// Entries whose attributes were set. No record says what they were before.
    attributed: BTreeSet<InodeId>,
}

impl RecentChanges {
    /// Appends the next records.
    pub fn add(&mut self, records: Vec<Record>) -> Result<()> {
        for record in &records {
            match &record.change {
                Change::Created { dir, entry } | Change::Versioned { dir, entry, .. } => {
                    self.put(*dir, entry)
                }
                Change::Attributed { dir, entry } => {
                    self.put(*dir, entry);
                    self.attributed.insert(entry.inode);
                }
                Change::Moved { dir, entry, replaced, .. } => {
                    self.put(*dir, entry);
                    if let Some(replaced) = replaced {
                        self.gone.insert(*replaced, record.seq);
                    }
                }
                Change::Removed { dir, entry } => {
                    self.put(*dir, entry);
                    self.gone.insert(entry.inode, record.seq);
                }
                Change::Returned { dir, entry, .. } => {
                    self.put(*dir, entry);
                    self.gone.remove(&entry.inode);
                }
                Change::Split { .. } | Change::Object { .. } | Change::Conflicted { .. } => {}
                Change::Base { .. } => {
                    return Err(Error::not_found(
                        "the folder was part of another one at that time: view that folder's history",
                    ));
                }
            }
        }
        self.records.extend(records);
        Ok(())
    }

    /// Number of records.
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// Whether an entry's permissions, time or extended attributes were set.
    pub fn was_attributed(&self, inode: InodeId) -> bool {
        self.attributed.contains(&inode)
    }

    fn put(&mut self, dir: InodeId, entry: &Entry) {
        self.locations.insert(entry.inode, (dir, entry.name.clone()));
    }

    /// Records an entry's past location, which is still current unless a record says otherwise.
    pub fn note(&mut self, dir: InodeId, name: &str, inode: InodeId) {
        self.locations.entry(inode).or_insert_with(|| (dir, name.to_owned()));
    }

    /// Records that an entry was restored, possibly to another location.
    pub fn bring_back(&mut self, dir: InodeId, name: &str, inode: InodeId) {
        self.gone.remove(&inode);
        self.locations.insert(inode, (dir, name.to_owned()));
    }

    /// Finds an entry's current location in the tree rooted at `root`.
    pub fn find(&self, root: InodeId, inode: InodeId) -> EntryLocation {
        match self.top_of(inode, |dir| dir == root) {
            Above::Trash(removed, path) => EntryLocation::Trash(removed, path),
            Above::Root(_, path) => EntryLocation::Tree(path),
            Above::Unknown => EntryLocation::Tree(None),
        }
    }

    /// Climbs from an entry to the first directory that `is_root` or is in the trash.
    pub fn top_of(&self, inode: InodeId, is_root: impl Fn(InodeId) -> bool) -> Above {
        let (mut at, mut names) = (inode, Vec::new());
        // Bound the walk: more steps than entries would mean a cycle.
        for _ in 0..=self.locations.len() {
            if is_root(at) {
                return Above::Root(at, path_of(names));
            }
            if let Some(removed) = self.gone.get(&at) {
                return Above::Trash(*removed, path_of(names).unwrap_or_default());
            }
            let Some((dir, name)) = self.locations.get(&at) else { break };
            names.push(name.as_str());
            at = *dir;
        }
        Above::Unknown
    }

    /// Computes a directory's past entries from its current ones.
    pub fn undo(&self, here: InodeId, now: Vec<Entry>) -> BTreeMap<String, PastEntry> {
        let mut entries: BTreeMap<InodeId, (String, PastEntry)> = BTreeMap::new();
        for entry in now {
            entries.insert(entry.inode, (entry.name.clone(), PastEntry::Known(entry)));
        }
        for record in self.records.iter().rev() {
            match &record.change {
                Change::Created { dir, entry } | Change::Returned { dir, entry, .. } if *dir == here => {
                    entries.remove(&entry.inode);
                }
                Change::Versioned { dir, entry, base } if *dir == here => {
                    let previous = PastEntry::Older(entry.clone(), *base);
                    entries.insert(entry.inode, (entry.name.clone(), previous));
                }
                Change::Attributed { dir, entry } if *dir == here => {
                    // The name is unaffected, and this record describes the older version more fully.
                    entries
                        .entry(entry.inode)
                        .or_insert_with(|| (entry.name.clone(), PastEntry::Known(entry.clone())));
                }
                Change::Removed { dir, entry } | Change::Split { dir, entry, .. } if *dir == here => {
                    entries.insert(entry.inode, (entry.name.clone(), PastEntry::Known(entry.clone())));
                }
                Change::Moved { source, dir, entry, replaced, .. } => {
                    let moved = if *dir == here { entries.remove(&entry.inode) } else { None };
                    if let (true, Some(replaced)) = (*dir == here, replaced) {
                        entries.insert(*replaced, (entry.name.clone(), PastEntry::Replaced(record.seq)));
                    }
                    if source.dir == here {
                        let previous =
                            moved.map_or_else(|| PastEntry::Known(entry.clone()), |(_, previous)| previous);
                        entries.insert(entry.inode, (source.name.to_string(), previous));
                    }
                }
                _ => {}
            }
        }
        let named = |(name, previous): (String, PastEntry)| {
            let previous = match previous {
                PastEntry::Known(entry) => PastEntry::Known(Entry { name: name.clone(), ..entry }),
                PastEntry::Older(entry, base) => {
                    PastEntry::Older(Entry { name: name.clone(), ..entry }, base)
                }
                PastEntry::Replaced(seq) => PastEntry::Replaced(seq),
            };
            (name, previous)
        };
        entries.into_values().map(named).collect()
    }
}

/// Builds a path from components in reverse order.
fn path_of(names: Vec<&str>) -> Option<Path> {
    let names: Result<Vec<Name>> = names.into_iter().rev().map(Name::parse).collect();
    Path::try_from(names.ok()?).ok()
}

#[cfg(test)]
mod tests {
    use proto::namespace::{Kind, Place};
    use types::Millis;

    use super::*;

    const ROOT: InodeId = InodeId(1);
    const DIR: InodeId = InodeId(2);

    fn file(inode: u64, name: &str, version: u64) -> Entry {
        Entry { version: VersionId(version), ..Entry::new(name, InodeId(inode), Kind::File) }
    }

    fn since(changes: Vec<Change>) -> RecentChanges {
        let mut since = RecentChanges::default();
        let record = |(seq, change)| Record {
            seq: Seq(seq),
            time: Millis(0),
            author: String::new(),
            inode: InodeId(0),
            path: "/".into(),
            change,
        };
        since.add((10..).zip(changes).map(record).collect()).unwrap();
        since
    }

    fn moved(from: (InodeId, &str), dir: InodeId, entry: Entry, replaced: Option<u64>) -> Change {
        let source = Place { dir: from.0, name: Name::parse(from.1).unwrap() };
        Change::Moved { source, source_path: "/".into(), dir, entry, replaced: replaced.map(InodeId) }
    }

    /// Formats names with their past versions; `?` marks entries known only to the trash.
    fn show(previous: BTreeMap<String, PastEntry>) -> String {
        let line = |(name, previous): (String, PastEntry)| match previous {
            PastEntry::Known(entry) => format!("{name}={}", entry.version),
            PastEntry::Older(_, base) => format!("{name}={base}"),
            PastEntry::Replaced(seq) => format!("{name}=?{seq}"),
        };
        previous.into_iter().map(line).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn each_change_is_undone() {
        let now = || vec![file(5, "kept", 1), file(6, "saved", 3), file(7, "new", 1), file(9, "here", 1)];
        let since = since(vec![
            Change::Removed { dir: DIR, entry: file(8, "gone", 2) },
            Change::Versioned { dir: DIR, entry: file(6, "saved", 2), base: VersionId(1) },
            Change::Versioned { dir: DIR, entry: file(6, "saved", 3), base: VersionId(2) },
            Change::Created { dir: DIR, entry: file(7, "new", 1) },
            moved((ROOT, "there"), DIR, file(9, "here", 1), None),
            moved((DIR, "away"), ROOT, file(10, "away", 4), None),
        ]);
        assert_eq!(show(since.undo(DIR, now())), "away=4 gone=2 kept=1 saved=1");
        assert_eq!(show(since.undo(ROOT, vec![file(10, "away", 4)])), "there=1");
    }

    #[test]
    fn the_uploads_that_earlier_releases_journaled_are_skipped() {
        let deed = proto::namespace::ObjectAction::PartStored;
        let since = since(vec![Change::Object { deed, version: VersionId(1), size: 9, etag: String::new() }]);
        assert_eq!(show(since.undo(DIR, vec![file(5, "kept", 1)])), "kept=1");
    }

    #[test]
    fn files_replaced_by_rename_are_found_in_the_trash() {
        // Each step replaces the previous file with a new one.
        let since = since(vec![
            Change::Created { dir: DIR, entry: file(6, "a.tmp", 1) },
            moved((DIR, "a.tmp"), DIR, file(6, "a", 1), Some(5)),
            Change::Created { dir: DIR, entry: file(7, "a.tmp", 1) },
            moved((DIR, "a.tmp"), DIR, file(7, "a", 1), Some(6)),
        ]);
        assert_eq!(show(since.undo(DIR, vec![file(7, "a", 1)])), "a=?11");
        assert_eq!(since.find(ROOT, InodeId(5)), EntryLocation::Trash(Seq(11), Path::root()));
    }

    #[test]
    fn entries_are_found_at_their_current_location() {
        let dir = |inode, name: &str| Entry::new(name, InodeId(inode), Kind::Dir);
        let mut since = since(vec![
            moved((ROOT, "a"), ROOT, dir(2, "b"), None),
            Change::Removed { dir: ROOT, entry: dir(3, "old") },
        ]);
        since.note(ROOT, "a", DIR);
        since.note(DIR, "f", InodeId(5));
        since.note(InodeId(3), "g", InodeId(6));
        let path = |text: &str| Path::parse(text).unwrap();
        assert_eq!(since.find(ROOT, InodeId(5)), EntryLocation::Tree(Some(path("/b/f"))));
        assert_eq!(since.find(ROOT, InodeId(6)), EntryLocation::Trash(Seq(11), path("/g")));
        assert_eq!(since.find(ROOT, InodeId(99)), EntryLocation::Tree(None), "no record mentions it");
        since.bring_back(ROOT, "old", InodeId(3));
        assert_eq!(since.find(ROOT, InodeId(6)), EntryLocation::Tree(Some(path("/old/g"))));
    }
}
