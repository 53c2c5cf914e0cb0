//! Point-in-time views of a namespace: lists folders as they were and restores their contents.
//!
//! Owns: keeping the request count low. A listing is the current tree with the journal undone. A restore uses
//! old versions and the trash, so no data moves.

mod journal;

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{StreamExt, TryStreamExt, stream};
use proto::files::FileRef;
use proto::namespace::{Attributes, DirRef, Entry, Expect, Listing, Op, OrderBy, PageToken};
use proto::usage::{ManifestPlace, Top};
use types::limits::LIST_PAGE_COUNT_MAX;
use types::{Error, InodeId, Millis, Name, Path, Result, Seq, VersionId};

use crate::limits::{PAST_ENTRY_COUNT_MAX, PAST_LOOKUP_COUNT_MAX, PAST_RECORD_COUNT_MAX};
use crate::namespace::Namespace;
use journal::{EntryLocation, PastEntry, RecentChanges};

/// A point-in-time view of a namespace.
#[derive(Debug)]
pub struct Past {
    namespace: Arc<Namespace>,
    root: InodeId,
    since: RecentChanges,
    /// Position of the last change included.
    seq: Seq,
}

impl Past {
    /// Opens the view at a given time. `NotFound` if the journal no longer reaches back that far; `Invalid`
    /// if too much has changed since.
    pub async fn open(namespace: Arc<Namespace>, time: Millis) -> Result<Self> {
        let stats = namespace.fetch_namespace().await?;
        let seq = last_until(&namespace, time, (stats.floor, stats.seq)).await?;
        if stats.seq.0 - seq.0 > PAST_RECORD_COUNT_MAX {
            return Err(Error::invalid(format!(
                "more than {PAST_RECORD_COUNT_MAX} changes were made since then: choose a later time"
            )));
        }
        let mut past = Self { namespace, root: stats.root, since: RecentChanges::default(), seq };
        past.catch_up(stats.seq).await?;
        Ok(past)
    }

    /// Position of the last change included.
    pub fn seq(&self) -> Seq {
        self.seq
    }

    /// Reads the journal up to a position.
    async fn catch_up(&mut self, seq: Seq) -> Result<()> {
        while self.since.last().unwrap_or(self.seq) < seq {
            let after = self.since.last().unwrap_or(self.seq);
            let page = self.namespace.pull_journal(after, Duration::ZERO).await?;
            if page.records.is_empty() || self.since.len() as u64 > 2 * PAST_RECORD_COUNT_MAX {
                return Err(Error::unavailable("the journal cannot be read to its end: try again"));
            }
            self.since.add(page.records)?;
        }
        Ok(())
    }

    /// Lists a folder as it was, by name; `NotFound` if it did not exist.
    pub async fn list(&mut self, path: &Path) -> Result<Vec<Entry>> {
        let dir = self.find_dir(path).await?;
        self.list_dir(dir).await
    }

    async fn find_dir(&mut self, path: &Path) -> Result<InodeId> {
        let mut dir = self.root;
        for name in path.names() {
            let entries = self.past_entries(dir).await?;
            let found = entries.into_iter().find_map(|(known, previous)| match previous {
                PastEntry::Known(entry) if known == name.as_str() && entry.is_dir() => Some(entry.inode),
                _ => None,
            });
            dir =
                found.ok_or_else(|| Error::not_found(format!("there was no folder {path} at that time")))?;
        }
        Ok(dir)
    }

    async fn list_dir(&mut self, dir: InodeId) -> Result<Vec<Entry>> {
        let previous = self.past_entries(dir).await?;
        let known = stream::iter(previous).map(|(name, previous)| self.resolve(name, previous));
        let known: Vec<Option<Entry>> = known.buffered(PAST_LOOKUP_COUNT_MAX).try_collect().await?;
        let entries: Vec<Entry> = known.into_iter().flatten().collect();
        entries.iter().for_each(|entry| self.since.note(dir, &entry.name, entry.inode));
        Ok(entries)
    }

    /// Resolves a past entry in full; `None` if it has been purged.
    async fn resolve(&self, name: String, previous: PastEntry) -> Result<Option<Entry>> {
        Ok(match previous {
            PastEntry::Known(entry) => Some(entry),
            PastEntry::Older(entry, version) => Some(self.older(entry, version).await?),
            PastEntry::Replaced(seq) => self.removed_at(seq).await?.map(|entry| Entry { name, ..entry }),
        })
    }

    async fn past_entries(&mut self, dir: InodeId) -> Result<std::collections::BTreeMap<String, PastEntry>> {
        let (mut now, mut after, mut seq) = (Vec::new(), None, Seq(0));
        loop {
            let page = self.list_now(dir, after).await?;
            seq = seq.max(page.seq);
            now.extend(page.entries);
            after = page.next;
            if after.is_none() {
                break;
            }
        }
        self.catch_up(seq).await?;
        let previous = self.since.undo(dir, now);
        for (name, previous) in &previous {
            if let PastEntry::Known(entry) | PastEntry::Older(entry, _) = previous {
                self.since.note(dir, name, entry.inode);
            }
        }
        Ok(previous)
    }

    async fn list_now(&self, dir: InodeId, after: Option<PageToken>) -> Result<Listing> {
        match self.since.find(self.root, dir) {
            EntryLocation::Trash(removed, path) => self.namespace.list_removed(removed, &path, after).await,
            EntryLocation::Tree(_) => {
                let order = (OrderBy::Name, false);
                self.namespace.list(DirRef::Inode(dir), order, after, LIST_PAGE_COUNT_MAX as u32).await
            }
        }
    }

    /// A file's entry as of an older version.
    async fn older(&self, entry: Entry, version: VersionId) -> Result<Entry> {
        let before = Some(VersionId(version.0 + 1));
        let older = Entry { version, ..entry };
        if let EntryLocation::Trash(removed, path) = self.since.find(self.root, older.inode) {
            let from = ManifestPlace { path, before };
            let page = self.namespace.list_manifests(&Top::Removed(removed), Some(&from)).await?;
            let size = page.versions.first().filter(|found| found.version == version);
            return Ok(Entry { size: size.map_or(older.size, |found| found.manifest.size), ..older });
        }
        let page = self.namespace.list_file_versions(&FileRef::Inode(older.inode), before).await?;
        // If retention has removed that version, fall back to the newest.
        Ok(match page.versions.into_iter().next().filter(|found| found.id == version) {
            Some(found) => Entry {
                size: found.size,
                changed: found.committed,
                content_root: found.content_root,
                attributes: found.attributes,
                ..older
            },
            None => older,
        })
    }

    /// The entry that a change moved to the trash.
    async fn removed_at(&self, seq: Seq) -> Result<Option<Entry>> {
        let page = self.namespace.list_trash_at(seq).await?;
        Ok(page.removed.into_iter().find(|removed| removed.seq == seq).map(|removed| removed.entry))
    }

    /// Recursively restores the named entries of a folder to their past content. Newer entries are kept,
    /// except that a file occupying the name of a restored one moves to the trash.
    pub async fn restore(&mut self, folder: &Path, names: &[Name]) -> Result<Vec<Result<()>>> {
        let dir = self.find_dir(folder).await?;
        let entries = self.list_dir(dir).await?;
        if !folder.is_root() {
            self.mkdir(folder).await?;
        }
        let (mut left, mut done) = (PAST_ENTRY_COUNT_MAX, Vec::new());
        for name in names {
            let entry = entries.iter().find(|entry| entry.name == name.as_str()).cloned();
            done.push(match entry {
                Some(entry) => self.restore_entry((dir, entry), folder.join(name.clone())?, &mut left).await,
                None => Err(Error::not_found(format!("there was no {name} at that time"))),
            });
        }
        Ok(done)
    }

    fn restore_entry<'a>(
        &'a mut self,
        (dir, entry): (InodeId, Entry),
        target: Path,
        left: &'a mut usize,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            *left = left.checked_sub(1).ok_or_else(|| {
                Error::invalid(format!("more than {PAST_ENTRY_COUNT_MAX} entries: restore fewer at once"))
            })?;
            match self.since.find(self.root, entry.inode) {
                EntryLocation::Trash(removed, path) if path.is_root() => {
                    self.clear_target(&target, &entry).await?;
                    let target = Some(target.clone());
                    self.apply(Op::RestoreRemoved { removed, target }).await?;
                    self.since.bring_back(dir, &entry.name, entry.inode);
                }
                EntryLocation::Trash(..) => {
                    return Err(Error::conflict(format!(
                        "{target} is in a folder that is in the trash: restore that folder first"
                    )));
                }
                EntryLocation::Tree(path) if !entry.is_dir() && path.as_ref() != Some(&target) => {
                    let missing = || Error::conflict(format!("{target} was moved to an unknown location"));
                    // The current content remains as an older version.
                    let (source, expect) = (path.ok_or_else(missing)?, Expect::Any);
                    return self
                        .apply(Op::Copy { source, version: Some(entry.version), target, expect })
                        .await;
                }
                EntryLocation::Tree(_) => {}
            }
            if entry.is_dir() {
                self.mkdir(&target).await?;
                for child in self.list_dir(entry.inode).await? {
                    let path = target.join(Name::parse(&child.name)?)?;
                    self.restore_entry((entry.inode, child), path, left).await?;
                }
                return Ok(());
            }
            let now = self.namespace.stat(&target).await?;
            if now.is_some_and(|now| now.version == entry.version) {
                return Ok(());
            }
            self.apply(Op::RestoreVersion { path: target, expect: Expect::Any, version: entry.version }).await
        })
    }

    /// Moves any file that now has the name to the trash.
    async fn clear_target(&self, target: &Path, entry: &Entry) -> Result<()> {
        match self.namespace.stat(target).await? {
            None => Ok(()),
            Some(now) if now.is_dir() || entry.is_dir() => {
                Err(Error::exists(format!("another entry is now at {target}: move it away first")))
            }
            Some(_) => {
                let path = target.clone();
                self.apply(Op::Remove { path, expect: Expect::Any, recursive: false }).await
            }
        }
    }

    async fn mkdir(&self, path: &Path) -> Result<()> {
        let (path, attributes) = (path.clone(), Attributes::default());
        self.apply(Op::Mkdir { path, parents: true, attributes }).await
    }

    async fn apply(&self, op: Op) -> Result<()> {
        self.namespace.apply(op, size_of::<Op>()).await.map(drop)
    }
}

/// Finds the last retained journal record at or before a time.
async fn last_until(namespace: &Namespace, time: Millis, (floor, head): (Seq, Seq)) -> Result<Seq> {
    let (mut low, mut high) = (floor, head);
    // Invariant: records up to `low` are at or before that time, and records after `high` are later.
    while low < high {
        let middle = Seq(low.0 + (high.0 - low.0).div_ceil(2));
        match namespace.record_at(middle).await? {
            Some(record) if record.time <= time => low = middle,
            Some(_) => high = Seq(middle.0 - 1),
            None => low = middle,
        }
    }
    if low == floor && floor > Seq(0) {
        return Err(Error::not_found("history does not reach back to that time: choose a later one"));
    }
    Ok(low)
}
