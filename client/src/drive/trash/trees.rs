//! Puts a tree that was deleted entry by entry together again, as sync and the mount delete it. Pure.
//!
//! An entry is part of a folder that the same person deleted after it, empty, in one go.

use std::collections::{BTreeMap, BTreeSet};

use types::{Millis, Name, Path};

use super::row::TrashRow;
use crate::limits::{TRASH_TREE_MS_MAX, TRASH_TREE_PAUSE_MS_MAX};

/// An empty folder whose entries may follow.
struct Emptied {
    /// The row that it is or is part of; `None` if that row is not wanted.
    row: Option<usize>,
    time: Millis,
    /// The names that have their entry. An older entry of the same name is a row of its own.
    taken: BTreeSet<Name>,
}

/// What one person deleted without a pause.
#[derive(Default)]
struct Run {
    /// The time of the oldest deletion so far.
    start: Millis,
    folders: BTreeMap<Path, Emptied>,
}

/// Takes rows newest first.
#[derive(Default)]
pub struct Trees {
    rows: Vec<TrashRow>,
    runs: BTreeMap<String, Run>,
}

impl Trees {
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    pub fn into_rows(self) -> Vec<TrashRow> {
        self.rows
    }

    /// Notes a deletion, wherever it was.
    pub fn note(&mut self, row: &TrashRow) {
        let run = self.runs.entry(row.removed.author.clone()).or_default();
        if run.start.since(row.removed.time) > TRASH_TREE_PAUSE_MS_MAX {
            run.folders.clear();
        }
        run.start = row.removed.time;
    }

    /// Adds a noted row: as a part, or on its own if it `is_wanted`.
    pub fn add(&mut self, is_wanted: bool, row: TrashRow) {
        let run = self.runs.get_mut(&row.removed.author).expect("the row was noted");
        let time = row.removed.time;
        let whole = row.path.split_last().and_then(|(parent, name)| {
            let folder =
                run.folders.get_mut(&parent).filter(|folder| folder.time.since(time) <= TRASH_TREE_MS_MAX)?;
            folder.taken.insert(name.clone()).then_some(folder.row)
        });
        let index = whole.unwrap_or(is_wanted.then_some(self.rows.len()));
        // Older entries belong to this folder, not to a later one of its name.
        run.folders.remove(&row.path);
        if row.removed.contents.is_some_and(|contents| contents.entries == 0) {
            run.folders.insert(row.path.clone(), Emptied { row: index, time, taken: BTreeSet::new() });
        }
        match index.map(|index| self.rows.get_mut(index)) {
            Some(Some(whole)) => add_part(whole, row),
            Some(None) => self.rows.push(row),
            None => {}
        }
    }

    /// Whether nothing that was deleted at or before a time can be part of the first `count` rows.
    pub fn are_complete(&self, count: usize, time: Millis) -> bool {
        let runs = self.runs.values().filter(|run| run.start.since(time) <= TRASH_TREE_PAUSE_MS_MAX);
        let mut open = runs
            .flat_map(|run| run.folders.values())
            .filter(|folder| folder.time.since(time) <= TRASH_TREE_MS_MAX);
        open.all(|folder| folder.row.is_none_or(|row| row >= count))
    }
}

fn add_part(whole: &mut TrashRow, part: TrashRow) {
    let contents = whole.removed.contents.get_or_insert_default();
    let (below, is_folder) =
        (part.removed.contents.unwrap_or_default().totals, part.removed.entry.is_folder());
    contents.entries += u64::from(part.path.names().len() == whole.path.names().len() + 1);
    contents.totals.files += below.files + u64::from(!is_folder);
    contents.totals.dirs += below.dirs + u64::from(is_folder);
    contents.totals.bytes += part.bytes();
    whole.parts.push(part);
}

#[cfg(test)]
mod tests {
    use proto::namespace::{Contents, Entry, Kind, Removed};
    use types::{InodeId, NamespaceId, Seq};

    use super::*;

    /// Deletions, oldest first, as `second author path`; empty folders end in `/`.
    #[track_caller]
    fn check(deleted: &[&str], want: &[&str]) {
        let mut trees = Trees::default();
        for line in deleted.iter().rev() {
            let [second, author, path] = line.split(' ').collect::<Vec<_>>()[..] else { panic!("{line}") };
            let contents = path.ends_with('/').then(Contents::default);
            let entry =
                Entry { size: 1, ..Entry::new("n", InodeId(1), contents.map_or(Kind::File, |_| Kind::Dir)) };
            let time = Millis(second.parse::<u64>().unwrap() * 1000);
            let removed =
                Removed { seq: Seq(1), path: path.into(), entry, time, author: author.into(), contents };
            let (volume, path) = (NamespaceId(1), Path::parse(path).unwrap());
            let row =
                TrashRow { id: 0, volume, path, removed, is_received: false, parts: Vec::new(), dir: None };
            trees.note(&row);
            trees.add(true, row);
        }
        let show = |row: &TrashRow| format!("{} {}", row.path, row.bytes());
        assert_eq!(Vec::from_iter(trees.into_rows().iter().map(show)), want);
    }

    #[test]
    fn a_tree_that_was_deleted_entry_by_entry_is_one_row() {
        check(&["1 ann /d/e/f", "1 ann /x", "2 ann /d/g", "2 ann /d/e/", "3 ann /d/"], &["/d 2", "/x 1"]);
        check(&["1 ann /d/f", "100 ann /x", "200 ann /d/"], &["/d 1", "/x 1"]);
    }

    #[test]
    fn separate_decisions_stay_separate_rows() {
        check(&["1 ann /d/junk", "500 ann /d/f", "501 ann /d/"], &["/d 1", "/d/junk 1"]);
        check(&["1 bob /d/f", "2 ann /d/"], &["/d 0", "/d/f 1"]);
        check(&["1 ann /d/f", "2 ann /d/f", "3 ann /d/"], &["/d 1", "/d/f 1"]);
        check(&["1 ann /d/f", "2 ann /d/", "3 ann /d/"], &["/d 0", "/d 1"]);
    }
}
