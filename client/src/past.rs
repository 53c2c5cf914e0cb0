//! Point-in-time views of a drive: lists folders as they were and restores their contents.
//!
//! Owns: keeping the request count low. A listing is the current tree with the journal undone. A restore uses
//! old versions and the trash, so no data moves.

mod journal;
mod one_tree;
mod purged;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{StreamExt, TryStreamExt, stream};
use proto::files::FileRef;
use proto::namespace::{Attributes, DirRef, Entry, Expect, HIDDEN_DIR, Op, OrderBy, Record};
use proto::usage::{ManifestPlace, Top};
use types::limits::LIST_PAGE_COUNT_MAX;
use types::{Error, ErrorKind, InodeId, Millis, Name, NamespaceId, Path, Result, Seq, VersionId};

use crate::drive::{Drive, DriveVolume, Event, Volumes, join_moves};
use crate::limits::{
    DRIVE_READ_COUNT_MAX, PAST_ENTRY_COUNT_MAX, PAST_LOOKUP_COUNT_MAX, PAST_RECORD_COUNT_MAX,
};
use crate::namespace::Namespace;
use journal::{Above, EntryLocation, PastEntry, RecentChanges};

/// A point-in-time view of a drive.
#[derive(Debug)]
pub struct Past {
    drive: Drive,
    volumes: Volumes,
    /// The volumes that were deleted for good, each with its former root.
    purged: BTreeMap<NamespaceId, InodeId>,
    /// The last record that was read in each volume.
    cursors: BTreeMap<NamespaceId, Seq>,
    /// The records since that time as one journal, in which a mount is its directory and positions are the drive's ids.
    since: RecentChanges,
    /// Position of the last change included.
    seq: Seq,
    time: Millis,
    restored: PastRestored,
}

/// How far a restore to an earlier time has come.
#[derive(Debug, Default)]
pub struct PastRestored {
    /// The number of entries that have come back, or have got an earlier version.
    pub change_count: u64,
    /// Why others have not.
    pub failures: Vec<Error>,
}

/// A directory at that time.
struct PastDir {
    inode: InodeId,
    entries: Vec<Entry>,
    /// The names of the files that were replaced since, and have left the trash.
    lost: Vec<String>,
}

impl Past {
    /// Opens the view of a namespace and its nested shared folders at a given time. `NotFound` if a journal no longer
    /// reaches back that far; `Invalid` if too much has changed since. Before the caller's access, it shows what they were given.
    pub async fn open(namespace: Arc<Namespace>, time: Millis) -> Result<Self> {
        Ok(Drive::of(namespace).past(&Path::root(), time).await?.0)
    }

    /// Position of the last change included, in the journal at the drive's top.
    pub fn seq(&self) -> Seq {
        self.seq
    }

    /// Learns of all changes so far.
    async fn refresh(&mut self) -> Result<()> {
        self.drive.top().catch_up().await;
        self.volumes = self.drive.volumes().await?;
        self.catch_up().await
    }

    /// Reads the journals up to the volumes' heads.
    async fn catch_up(&mut self) -> Result<()> {
        self.note_purged().await?;
        let mut events = Vec::new();
        for volume in self.volumes.iter() {
            let (cursor, namespace) =
                (self.cursors.entry(volume.id).or_default(), self.drive.handle(volume.id));
            while *cursor < volume.history.head {
                let page = namespace.pull_journal(*cursor, Duration::ZERO).await?;
                let records = Vec::from_iter(
                    page.records.into_iter().filter(|record| record.seq <= volume.history.head),
                );
                let is_bounded = (self.since.len() + events.len()) as u64 <= 2 * PAST_RECORD_COUNT_MAX;
                let last = records.last().filter(|_| is_bounded);
                *cursor = last
                    .ok_or_else(|| Error::unavailable("the journal cannot be read to its end: try again"))?
                    .seq;
                events.extend(records.into_iter().map(|record| Event { volume: volume.id, record }));
            }
        }
        let records =
            join_moves(one_tree::in_order(events)).into_iter().filter_map(|Event { volume, record }| {
                let seq = Seq(self.drive.id_of(volume, record.seq));
                one_tree::without_mounts(Record { seq, ..record }, volume, &self.volumes)
            });
        self.since.add(records.collect())
    }

    /// Lists a folder as it was, by name; `NotFound` if it did not exist.
    pub async fn list(&mut self, path: &Path) -> Result<Vec<Entry>> {
        let dir = self.find_dir(path).await?;
        let entries = self.list_dir(dir).await?.entries;
        Ok(entries.into_iter().map(|entry| one_tree::as_stored(entry, &self.volumes)).collect())
    }

    fn root(&self) -> InodeId {
        self.volumes.top().root
    }

    async fn find_dir(&mut self, path: &Path) -> Result<InodeId> {
        Ok(self.find_dirs(path).await?.pop().unwrap_or(self.root()))
    }

    /// The directory that each name of a path stood for.
    async fn find_dirs(&mut self, path: &Path) -> Result<Vec<InodeId>> {
        let (mut dir, mut dirs) = (self.root(), Vec::new());
        for name in path.names() {
            let entries = self.past_entries(dir).await?;
            let found = entries.into_iter().find_map(|(known, previous)| match previous {
                PastEntry::Known(entry) if known == name.as_str() && entry.is_dir() => Some(entry.inode),
                _ => None,
            });
            dir =
                found.ok_or_else(|| Error::not_found(format!("there was no folder {path} at that time")))?;
            dirs.push(dir);
        }
        Ok(dirs)
    }

    async fn list_dir(&mut self, inode: InodeId) -> Result<PastDir> {
        let previous = self.past_entries(inode).await?;
        let names = Vec::from_iter(previous.keys().cloned());
        let known = stream::iter(previous).map(|(name, previous)| self.resolve(name, previous));
        let known: Vec<Option<Entry>> = known.buffered(PAST_LOOKUP_COUNT_MAX).try_collect().await?;
        let mut dir = PastDir { inode, entries: Vec::new(), lost: Vec::new() };
        for (name, entry) in names.into_iter().zip(known) {
            match entry {
                Some(entry) => {
                    self.since.note(inode, &entry.name, entry.inode);
                    dir.entries.push(entry);
                }
                None => dir.lost.push(name),
            }
        }
        Ok(dir)
    }

    /// Resolves a past entry in full; `None` if it has been purged.
    async fn resolve(&self, name: String, previous: PastEntry) -> Result<Option<Entry>> {
        Ok(match previous {
            PastEntry::Known(entry) => Some(entry),
            PastEntry::Older(entry, version) => Some(self.older(entry, version).await?),
            PastEntry::Replaced(seq) => self.removed_at(seq).await?.map(|entry| Entry { name, ..entry }),
        })
    }

    async fn past_entries(&mut self, dir: InodeId) -> Result<BTreeMap<String, PastEntry>> {
        let (mut now, mut after, mut seq) = (Vec::new(), None, Seq(0));
        let (volume, removed) = self.holder(dir).await?;
        loop {
            let page = match &removed {
                Some((removed, path)) => {
                    volume.list_removed(*removed, path, after).await.map_err(out_of_reach)?
                }
                None => {
                    volume
                        .list(DirRef::Inode(dir), (OrderBy::Name, false), after, LIST_PAGE_COUNT_MAX as u32)
                        .await?
                }
            };
            seq = seq.max(page.seq);
            now.extend(page.entries);
            after = page.next;
            if after.is_none() {
                break;
            }
        }
        if self.cursors.get(&volume.id()).is_none_or(|cursor| *cursor < seq) {
            self.refresh().await?;
        }
        let now = now.into_iter().map(|entry| one_tree::as_seen(entry, &self.volumes)).collect();
        let previous = self.since.undo(dir, now);
        for (name, previous) in &previous {
            if let PastEntry::Known(entry) | PastEntry::Older(entry, _) = previous {
                self.since.note(dir, name, entry.inode);
            }
        }
        Ok(previous)
    }

    /// The volume that holds an entry now. If it is in the trash there, also its removal and its path below that.
    async fn holder(&self, inode: InodeId) -> Result<(Arc<Namespace>, Option<(Seq, Path)>)> {
        let by_root = |root| {
            let found = self.volumes.iter().find(|volume| volume.root == root);
            found.map(|volume| volume.id).filter(|id| !self.purged.contains_key(id))
        };
        let id = match self.since.top_of(inode, |dir| by_root(dir).is_some()) {
            Above::Trash(id, path) => {
                let (volume, seq) = self.position(id)?;
                return Ok((volume, Some((seq, path))));
            }
            Above::Root(root, _) => by_root(root),
            Above::Unknown if self.volumes.is_plain() => None,
            Above::Unknown => self.drive.locate(inode).await?.map(|found| found.namespace),
        };
        Ok((self.drive.handle(id.unwrap_or(self.volumes.top().id)), None))
    }

    /// The volume and position of a record in `since`.
    fn position(&self, id: Seq) -> Result<(Arc<Namespace>, Seq)> {
        let found = self.volumes.named_by(id.0, self.volumes.top().id).next();
        let (volume, seq) = found.ok_or_else(|| Error::not_found("its shared folder no longer exists"))?;
        Ok((self.drive.handle(volume.id), seq))
    }

    /// A file's entry as of an older version.
    async fn older(&self, entry: Entry, version: VersionId) -> Result<Entry> {
        let before = Some(VersionId(version.0 + 1));
        let older = Entry { version, ..entry };
        let (volume, removed) = self.holder(older.inode).await?;
        if let Some((removed, path)) = removed {
            let from = ManifestPlace { path, before };
            let page = volume.list_manifests(&Top::Removed(removed), Some(&from)).await?;
            let size = page.versions.first().filter(|found| found.version == version);
            return Ok(Entry { size: size.map_or(older.size, |found| found.manifest.size), ..older });
        }
        let page = volume.list_file_versions(&FileRef::Inode(older.inode), before).await?;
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
    async fn removed_at(&self, id: Seq) -> Result<Option<Entry>> {
        let (volume, seq) = self.position(id)?;
        let found = volume.list_trash_at(seq).await?.removed.into_iter().find(|removed| removed.seq == seq);
        Ok(found.map(|removed| one_tree::as_seen(removed.entry, &self.volumes)))
    }

    /// Recursively restores the named entries of a folder to their past content. Newer entries are kept,
    /// except that a file occupying the name of a restored one moves to the trash. A received folder's content is
    /// restored only if it is named, since that changes it for all its members.
    pub async fn restore(&mut self, folder: &Path, names: &[Name]) -> Result<Vec<Result<()>>> {
        let dir = self.prepare(folder).await?;
        let (mut left, mut done) = (PAST_ENTRY_COUNT_MAX, Vec::new());
        for name in names {
            let result = self.restore_named(&dir, folder.join(name.clone())?, &mut left).await;
            let first = std::mem::take(&mut self.restored).failures.into_iter().next();
            done.push(first.map_or(result, Err));
        }
        Ok(done)
    }

    /// Like [`Past::restore`] for one entry, or without a name for all that the folder held, with every failure.
    pub async fn restore_path(&mut self, folder: &Path, name: Option<&Name>) -> Result<PastRestored> {
        let result = match name {
            Some(name) => {
                let (dir, mut left) = (self.prepare(folder).await?, PAST_ENTRY_COUNT_MAX);
                self.restore_named(&dir, folder.join(name.clone())?, &mut left).await
            }
            None => self.restore_all(folder).await,
        };
        let mut restored = std::mem::take(&mut self.restored);
        match result {
            Err(e) if restored.change_count == 0 && restored.failures.is_empty() => return Err(e),
            result => restored.failures.extend(result.err()),
        }
        Ok(restored)
    }

    async fn restore_all(&mut self, folder: &Path) -> Result<()> {
        let mut dir = self.prepare(folder).await?;
        // Resolved conflicts stay resolved.
        dir.entries.retain(|entry| entry.name != HIDDEN_DIR);
        let mut left = PAST_ENTRY_COUNT_MAX;
        self.restore_children(dir, folder, &mut left).await
    }

    /// An entry that is refused is noted, and stops no other. It fails only if the others would fail too.
    async fn restore_children(&mut self, dir: PastDir, folder: &Path, left: &mut usize) -> Result<()> {
        for name in &dir.lost {
            self.restored.failures.push(replaced_for_good(&folder.join(Name::parse(name)?)?));
        }
        for entry in dir.entries {
            let target = folder.join(Name::parse(&entry.name)?)?;
            let result = self.restore_entry((dir.inode, entry), target.clone(), left).await;
            match result {
                Err(e) if e.is_transient() || *left == 0 => return Err(e),
                Err(e) => self.restored.failures.push(e.context(target)),
                Ok(()) => {}
            }
        }
        Ok(())
    }

    async fn restore_named(&mut self, dir: &PastDir, target: Path, left: &mut usize) -> Result<()> {
        let name = target.names().last().map_or("", |name| name.as_str());
        if dir.lost.iter().any(|lost| lost == name) {
            return Err(replaced_for_good(&target));
        }
        let entry = dir.entries.iter().find(|entry| entry.name == name).cloned();
        if let Some(entry) = entry {
            let is_received = !entry.is_dir() && entry.mount().is_some();
            self.restore_entry((dir.inode, entry), target.clone(), left).await?;
            if !is_received {
                return Ok(());
            }
        } else {
            // A received folder is older than its place in this drive.
            let mount = self.drive.stat(&target).await?.and_then(|now| now.stored().mount());
            if mount.is_none_or(|id| self.volumes.get(id).is_some()) {
                return Err(Error::not_found(format!("there was no {name} at that time")));
            }
        }
        let (mut received, top) = self.drive.past(&target, self.time).await?;
        let result = received.restore_all(&top).await;
        self.restored.change_count += received.restored.change_count;
        self.restored.failures.append(&mut received.restored.failures);
        result
    }

    /// Makes a folder exist again, and returns it as it was.
    async fn prepare(&mut self, folder: &Path) -> Result<PastDir> {
        let (mut dir, mut path) = (self.root(), Path::root());
        for (inner, name) in self.find_dirs(folder).await?.into_iter().zip(folder.names()) {
            (dir, path) = (inner, path.join(name.clone())?);
            self.check_stands_for(&path, dir)?;
        }
        let listed = self.list_dir(dir).await?;
        if !folder.is_root() {
            self.mkdir(folder).await?;
        }
        Ok(listed)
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
            match self.since.find(self.root(), entry.inode) {
                EntryLocation::Trash(removed, path) if path.is_root() => {
                    self.clear_target(&target, &entry).await?;
                    self.drive.restore(removed.0, Some(target.clone())).await.map_err(out_of_reach)?;
                    self.restored.change_count += 1;
                    self.since.bring_back(dir, &entry.name, entry.inode);
                    if entry.is_dir() {
                        // `dir` may have moved since, so the folder may have returned to another volume.
                        self.refresh().await?;
                    }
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
                    self.check_stays_closed(&source, &target)?;
                    self.apply(Op::Copy { source, version: Some(entry.version), target, expect }).await?;
                    self.restored.change_count += 1;
                    return Ok(());
                }
                EntryLocation::Tree(_) => {}
            }
            if entry.is_dir() {
                self.check_stands_for(&target, entry.inode)?;
                self.mkdir(&target).await?;
                let children = self.list_dir(entry.inode).await?;
                return self.restore_children(children, &target, left).await;
            }
            let now = self.drive.stat(&target).await?;
            if let Some(now) = now.map(|now| now.stored().clone()).filter(|now| now.version == entry.version)
            {
                return self.check_mode(now, &target).await;
            }
            self.apply(Op::RestoreVersion { path: target, expect: Expect::Any, version: entry.version })
                .await?;
            self.restored.change_count += 1;
            Ok(())
        })
    }

    /// Fails for a file that has the version of that time, but probably not the permissions.
    async fn check_mode(&self, now: Entry, path: &Path) -> Result<()> {
        if !self.since.was_attributed(now.inode) {
            return Ok(());
        }
        let (version, mode, is_executable) = (now.version, now.attributes.mode, now.attributes.executable);
        let saved = self.older(now, version).await?.attributes;
        if saved.executable == is_executable && saved.mode.zip(mode).is_none_or(|(saved, mode)| saved == mode)
        {
            return Ok(());
        }
        Err(Error::conflict(format!(
            "{path} has the content of that time, but keeps its present permissions: `cloudsync rewind` brings back \
             the earlier ones"
        )))
    }

    /// A directory's past content returns by path. That must not give it another folder's members, or open it.
    fn check_stands_for(&self, path: &Path, dir: InodeId) -> Result<()> {
        for mount in &self.volumes.mounts {
            let is_same = self.volumes.get(mount.target).is_some_and(|volume| volume.root == dir);
            let is_there = mount.trashed.is_none() && mount.path == *path;
            if is_there && !is_same {
                return Err(Error::conflict(format!(
                    "{path} is another folder now, which other people read: move it away first"
                )));
            }
            if is_same && mount.is_closed && !is_there {
                return Err(Error::conflict(format!(
                    "{path} is a closed folder that has been moved or deleted: put it back first"
                )));
            }
        }
        Ok(())
    }

    /// As in a rewind, nothing leaves a closed folder.
    fn check_stays_closed(&self, source: &Path, target: &Path) -> Result<()> {
        let mut closed =
            self.volumes.mounts.iter().filter(|mount| mount.is_closed && mount.trashed.is_none());
        if closed.any(|mount| source.is_within(&mount.path) && !target.is_within(&mount.path)) {
            return Err(Error::conflict(format!(
                "{target} is in a closed folder now, as {source}: move it yourself if more people may read it"
            )));
        }
        Ok(())
    }

    /// Moves any file that now has the name to the trash.
    async fn clear_target(&self, target: &Path, entry: &Entry) -> Result<()> {
        match self.drive.stat(target).await? {
            None => Ok(()),
            Some(now) if now.stored().is_folder() || entry.is_dir() => {
                Err(Error::exists(format!("another entry is now at {target}: move it away first"))
                    .because(types::reason::place_taken(&target)))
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
        self.drive.apply(op).await.map(drop)
    }
}

impl Drive {
    /// The drive that a path belongs to as it was at a time, and the path there.
    pub async fn past(&self, path: &Path, time: Millis) -> Result<(Past, Path)> {
        let (drive, volumes, path) = self.drive_of(path).await?;
        let starts = stream::iter(volumes.iter().cloned().collect::<Vec<_>>()).map(
            |DriveVolume { id, history, .. }| {
                let namespace = drive.handle(id);
                async move {
                    if history.changed <= time {
                        return Ok((id, history.head));
                    }
                    match last_until(&namespace, time, (history.floor, history.head)).await? {
                        seq if seq == history.floor && seq > Seq(0) && !history.begins_with_access => Err(
                            Error::not_found("history does not reach back to that time: choose a later one")
                                .because(types::reason::before_history()),
                        ),
                        seq => Ok((id, seq)),
                    }
                }
            },
        );
        let cursors: BTreeMap<NamespaceId, Seq> = starts.buffered(DRIVE_READ_COUNT_MAX).try_collect().await?;
        if volumes.iter().map(|volume| volume.history.head.0 - cursors[&volume.id].0).sum::<u64>()
            > PAST_RECORD_COUNT_MAX
        {
            return Err(Error::invalid(format!(
                "more than {PAST_RECORD_COUNT_MAX} changes were made since then: choose a later time"
            ))
            .because(types::reason::too_many_changes()));
        }
        let seq = cursors[&volumes.top().id];
        let mut past = Past {
            drive,
            volumes,
            purged: BTreeMap::new(),
            cursors,
            since: RecentChanges::default(),
            seq,
            time,
            restored: PastRestored::default(),
        };
        past.catch_up().await?;
        Ok((past, path))
    }
}

/// Finds the last retained journal record at or before a time, or else the floor.
pub(crate) async fn last_until(
    namespace: &Namespace,
    time: Millis,
    (floor, head): (Seq, Seq),
) -> Result<Seq> {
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
    Ok(low)
}

fn replaced_for_good(path: &Path) -> Error {
    Error::not_found(format!("{path} was replaced, and the earlier file is no longer in the trash"))
}

/// An entry that has left the drive looks as if it had been removed, but is not in its trash.
fn out_of_reach(error: Error) -> Error {
    match error.kind() {
        ErrorKind::NotFound => error.reworded(
            "it has since been moved out of this folder, or deleted for good: ask its owner".into(),
        ),
        _ => error,
    }
}
