//! A model of one namespace, behind links that are slow, lose responses and go down.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use async_trait::async_trait;
use bytes::Bytes;
use chunk::manifest::{Content, Manifest, content_root};
use client::{Basis, Outline, Previous, StoredFile};
use env::time::{Duration, sleep, timeout};
use env::{File, Random};
use proto::conflicts::{CONFLICT_NUMBER_MIN, OpenConflict, conflict_id};
use proto::namespace::{
    Attributes, Change, Done, Entry, Expect, JournalPage, Kind, Listing, Mode, NewContent, Op, PageToken,
    Place, Record, Version,
};
use proto::seen::Seen;
use tokio::sync::watch;
use types::{
    ChunkId, Error, ErrorCause, InodeId, Login, Millis, Name, NamespaceId, Path, Result, Seq, VersionId,
};

use crate::digest::read_whole;
use crate::{Remote, RemoteRoot, VersionRef};

const TOP: InodeId = InodeId(0);
/// The namespace of a shared folder. The model keeps it in the directory `/shared` of the same tree.
pub(super) const SHARED: NamespaceId = NamespaceId(2);
/// Number of entries or records per page. It is small, so that other changes happen between pages.
const PAGE_COUNT: usize = 5; // Local to the model.

#[derive(Clone, Debug, Default)]
pub(super) struct Tree {
    entries: BTreeMap<(InodeId, String), Entry>,
    pub versions: BTreeMap<InodeId, Vec<Version>>,
    contents: BTreeMap<ChunkId, Bytes>,
    /// The losing contents, by the file that won and their root, each with that file's path at the time.
    conflicts: BTreeMap<(InodeId, ChunkId), (Path, VersionId, Bytes)>,
    pub journal: Vec<Record>,
    pub floor: Seq,
    /// Stands in for the time of new records.
    pub epoch: u64,
    /// A path that cannot be removed.
    pub protected: Option<Path>,
    /// Another device's change, which arrives just before the first request that removes this path.
    pub overtaking: Option<(Path, Op)>,
    /// The user has no access to the shared folder.
    pub is_shut_out: bool,
    /// How often that access has begun anew. It stands in for a time.
    pub tenure: u64,
    /// The entries that have gone to other readers.
    pub moved_away: Vec<InodeId>,
    /// Others read the user's own namespace too.
    pub has_members: bool,
    /// The shared folder is a closed one.
    pub is_closed: bool,
}

#[derive(Debug, Default)]
pub(super) struct Cloud {
    tree: Mutex<Tree>,
    head: watch::Sender<usize>,
}

/// One device's connection.
#[derive(Debug)]
pub(super) struct Link {
    cloud: Arc<Cloud>,
    random: Random,
    pub is_down: AtomicBool,
    /// One response in this many is lost; 0 for none.
    pub loss: AtomicU64,
    /// Number of content downloads and uploads.
    pub transfer_count: AtomicU64,
}

impl Cloud {
    pub(super) fn tree(&self) -> MutexGuard<'_, Tree> {
        self.tree.lock().unwrap()
    }

    pub(super) fn link(self: &Arc<Self>, seed: u64) -> Arc<Link> {
        let (is_down, loss, transfer_count) = Default::default();
        Arc::new(Link { cloud: self.clone(), random: Random::seeded(seed), is_down, loss, transfer_count })
    }
}

impl Tree {
    fn head(&self) -> Seq {
        Seq(self.journal.len() as u64)
    }

    fn admit(&self, namespace: NamespaceId, seen: Option<Seen>) -> Result<Seen> {
        let now = Seen(Millis(self.tenure));
        match namespace == SHARED && (self.is_shut_out || seen.is_some_and(|seen| seen < now)) {
            true => Err(Error::denied("no access").with_cause(ErrorCause::AccessEnded)),
            false => Ok(now),
        }
    }

    pub(super) fn find(&self, path: &Path) -> Option<Entry> {
        let top = Entry::new("", TOP, Kind::Dir);
        path.names()
            .iter()
            .try_fold(top, |dir, name| self.entries.get(&(dir.inode, name.to_string())).cloned())
    }

    fn children(&self, dir: InodeId) -> impl Iterator<Item = &Entry> {
        self.entries.range((dir, String::new())..(dir.next(), String::new())).map(|(_, entry)| entry)
    }

    fn is_reachable(&self, inode: InodeId) -> bool {
        inode == TOP
            || self.entries.iter().any(|((dir, _), entry)| entry.inode == inode && self.is_reachable(*dir))
    }

    /// The directory and name of a path, and its entry if that is as expected.
    fn expect(&self, path: &Path, expect: Expect) -> Result<(InodeId, String, Option<Entry>)> {
        let (parent, name) = path.split_last().unwrap();
        let dir = self.find(&parent).filter(Entry::is_dir).ok_or_else(|| Error::not_found("no parent"))?;
        match (expect, self.find(path)) {
            (Expect::Absent, Some(_)) => Err(Error::exists("taken")),
            (Expect::Inode(inode), old) if old.as_ref().is_none_or(|old| old.inode != inode) => {
                Err(Error::conflict("another entry"))
            }
            (Expect::Version(inode, version), old)
                if old.as_ref().is_none_or(|old| (old.inode, old.version) != (inode, version)) =>
            {
                Err(Error::conflict("another version"))
            }
            (_, old) => Ok((dir.inode, name.to_string(), old)),
        }
    }

    fn take(&mut self, path: &Path, expect: Expect) -> Result<(InodeId, Entry)> {
        let (dir, name, _) = self.expect(path, expect)?;
        Ok((dir, self.entries.remove(&(dir, name)).ok_or_else(|| Error::not_found("no entry"))?))
    }

    fn record(
        &mut self,
        path: &Path,
        dir: InodeId,
        entry: Entry,
        change: impl FnOnce(InodeId, Entry) -> Change,
    ) -> Done {
        let (inode, seq, change) = (entry.inode, self.head().next(), change(dir, entry.clone()));
        if !matches!(change, Change::Removed { .. }) {
            self.entries.insert((dir, entry.name.clone()), entry);
        }
        self.journal.push(Record {
            seq,
            time: Millis(self.epoch),
            author: String::new(),
            inode,
            path: path.to_string(),
            change,
        });
        Done { inode, version: None, seq, namespace: None }
    }

    /// Applies an operation. After an error, the tree must be discarded.
    pub(super) fn apply(&mut self, op: Op) -> Result<Done> {
        let created = |dir, entry| Change::Created { dir, entry };
        let new = InodeId(self.head().next().0);
        match op {
            Op::Mkdir { path, parents: true, attributes } => match (self.find(&path), path.split_last()) {
                (None, Some((parent, _))) => {
                    self.apply(Op::Mkdir { path: parent, parents: true, attributes: attributes.clone() })?;
                    self.apply(Op::Mkdir { path, parents: false, attributes })
                }
                _ => Ok(Done { inode: TOP, version: None, seq: Seq(0), namespace: None }),
            },
            Op::Mkdir { path, attributes, .. } => {
                let (dir, name, _) = self.expect(&path, Expect::Absent)?;
                Ok(self.record(
                    &path,
                    dir,
                    Entry { attributes, ..Entry::new(&name, new, Kind::Dir) },
                    created,
                ))
            }
            Op::CommitVersion { path, expect, content, attributes } => {
                self.commit(&path, expect, content, attributes)
            }
            Op::SetAttributes { path, expect, attributes } => {
                let (dir, entry) = self.take(&path, expect)?;
                Ok(self.record(&path, dir, Entry { attributes, ..entry }, |dir, entry| Change::Attributed {
                    dir,
                    entry,
                }))
            }
            Op::Rename { source, expect, target, .. } if source == target => {
                self.expect(&source, expect)?;
                Ok(Done { inode: TOP, version: None, seq: Seq(0), namespace: None })
            }
            Op::Rename { source, expect, target, replace } => {
                let (from, entry) = self.take(&source, expect)?;
                let (dir, name, _) = self.expect(&target, replace)?;
                let (source_path, source) =
                    (source.to_string(), Place { dir: from, name: Name::parse(&entry.name)? });
                let moved = |dir, entry| Change::Moved { source, source_path, dir, entry, replaced: None };
                Ok(self.record(&target, dir, Entry { name, ..entry }, moved))
            }
            Op::Remove { path, .. } if self.protected.as_ref() == Some(&path) => {
                Err(Error::denied("protected"))
            }
            Op::Remove { path, expect, recursive } => match self.take(&path, expect)? {
                (_, entry) if !recursive && self.children(entry.inode).next().is_some() => {
                    Err(Error::conflict("not empty"))
                }
                (dir, entry) => {
                    Ok(self.record(&path, dir, entry, |dir, entry| Change::Removed { dir, entry }))
                }
            },
            Op::RecordConflict { path, file, edit } => {
                let (dir, entry) = self.take(&path, Expect::Inode(file))?;
                let Content::Inline(bytes) = &edit.manifest.content else {
                    panic!("the model stores content inline")
                };
                let conflict = VersionId(CONFLICT_NUMBER_MIN + new.0);
                self.conflicts
                    .insert((file, content_root(&edit.manifest)), (path.clone(), conflict, bytes.clone()));
                Ok(self.record(&path, dir, entry, |_, _| Change::Conflicted { holder: file, conflict }))
            }
            other => panic!("sync does not send {other:?}"),
        }
    }

    fn commit(
        &mut self,
        path: &Path,
        expect: Expect,
        content: NewContent,
        attributes: Attributes,
    ) -> Result<Done> {
        let (dir, name, old) = self.expect(path, expect)?;
        let (kind, size, content_root, target) = match content {
            NewContent::Symlink { target } => (Kind::Symlink, 0, ChunkId::default(), target),
            NewContent::File { manifest, .. } => {
                let Content::Inline(bytes) = &manifest.content else {
                    panic!("the model stores content inline")
                };
                self.contents.insert(content_root(&manifest), bytes.clone());
                (Kind::File, manifest.size, content_root(&manifest), String::new())
            }
        };
        let base = old.as_ref().map(|old| old.version);
        let old = old.unwrap_or_else(|| Entry::new(&name, InodeId(self.head().next().0), kind));
        if old.kind != kind {
            return Err(Error::exists("another kind"));
        }
        let (inode, id, author, committed) =
            (old.inode, old.version.next(), "user/ann".to_owned(), Millis(0));
        let version = Version {
            inode,
            id,
            base,
            author,
            committed,
            attributes: attributes.clone(),
            size,
            content_root,
            target: target.clone(),
        };
        self.versions.entry(inode).or_default().insert(0, version);
        Ok(self.record(
            path,
            dir,
            Entry { version: id, size, content_root, target, attributes, ..old },
            |dir, entry| match base {
                Some(base) => Change::Versioned { dir, entry, base },
                None => Change::Created { dir, entry },
            },
        ))
    }

    /// Applies all operations or none.
    fn apply_all(&mut self, ops: Vec<Op>) -> Vec<Result<Done>> {
        let (entries, versions, head) =
            (self.entries.clone(), (ops.len() > 1).then(|| self.versions.clone()), self.journal.len());
        let results: Vec<_> = ops.into_iter().map(|op| self.apply(op)).collect();
        let Some(error) = results.iter().find_map(|result| result.as_ref().err()) else { return results };
        self.entries = entries;
        self.journal.truncate(head);
        versions.into_iter().for_each(|versions| self.versions = versions);
        vec![Err(error.clone()); results.len()]
    }

    fn content(&self, (_, inode, version): VersionRef) -> Result<Bytes> {
        if let Some((.., bytes)) = self.conflicts.values().find(|(_, number, _)| *number == version) {
            return Ok(bytes.clone());
        }
        let found = self.versions.get(&inode).and_then(|all| all.iter().find(|found| found.id == version));
        let found =
            found.filter(|_| self.is_reachable(inode)).ok_or_else(|| Error::not_found("no version"))?;
        Ok(self.contents[&found.content_root].clone())
    }
}

/// Where the model keeps a path of a namespace.
fn within(namespace: NamespaceId, path: &Path) -> Path {
    let top = (namespace == SHARED).then(|| Name::parse("shared").unwrap());
    Path::try_from(Vec::from_iter(top.into_iter().chain(path.names().iter().cloned()))).unwrap()
}

impl Link {
    pub(super) fn connect(self: &Arc<Self>) -> super::Connect {
        let link = self.clone();
        Arc::new(move || link.clone())
    }

    async fn call<T>(&self, call: impl FnOnce(&mut Tree) -> Result<T>) -> Result<T> {
        let delay = || sleep(Duration::from_millis(1 + self.random.below(20)));
        delay().await;
        if self.is_down.load(Ordering::Relaxed) {
            return Err(Error::unavailable("the link is down"));
        }
        let (answer, head) = {
            let mut tree = self.cloud.tree();
            (call(&mut tree), tree.journal.len())
        };
        self.cloud.head.send_replace(head);
        delay().await;
        match self.loss.load(Ordering::Relaxed) {
            loss if loss > 0 && self.random.below(loss) == 0 => {
                Err(Error::unavailable("the response was lost"))
            }
            _ => answer,
        }
    }
}

#[async_trait]
impl Remote for Link {
    fn login(&self) -> Option<Login> {
        Login::parse("ann").ok()
    }

    async fn open(
        &self,
        namespace: NamespaceId,
        path: &Path,
        create: Option<Attributes>,
    ) -> Result<Option<RemoteRoot>> {
        self.call(|tree| {
            tree.admit(namespace, None)?;
            create
                .map(|attributes| tree.apply(Op::Mkdir { path: path.clone(), parents: true, attributes }))
                .transpose()?;
            Ok(tree.find(&within(namespace, path)).map(|entry| RemoteRoot {
                namespace,
                path: path.clone(),
                inode: entry.inode,
                seq: tree.head(),
            }))
        })
        .await
    }

    async fn list_dir(&self, _: NamespaceId, dir: InodeId, after: Option<PageToken>) -> Result<Listing> {
        self.call(|tree| {
            tree.is_reachable(dir).then_some(()).ok_or_else(|| Error::not_found("no directory"))?;
            let is_next =
                |entry: &&Entry| after.as_ref().is_none_or(|after| *entry.name > *after.name.as_str());
            let entries: Vec<_> = tree.children(dir).filter(is_next).take(PAGE_COUNT).cloned().collect();
            let next = entries
                .get(PAGE_COUNT - 1)
                .map(|last| PageToken { value: 0, name: Name::parse(&last.name).unwrap() });
            Ok(Listing { seq: tree.head(), entries, count: 0, next })
        })
        .await
    }

    async fn confirm_access(&self, namespace: NamespaceId, seen: Option<Seen>) -> Result<Seen> {
        match namespace {
            SHARED => self.call(|tree| tree.admit(namespace, seen)).await,
            _ => Ok(Seen(Millis(0))),
        }
    }

    async fn write_seen(
        &self,
        (namespace, seen): (NamespaceId, Seen),
        mode: Mode,
        ops: Vec<Op>,
    ) -> Result<Vec<Result<Done>>> {
        self.cloud.tree().admit(namespace, Some(seen))?;
        self.write(namespace, mode, ops).await
    }

    async fn fetch_history(&self, _: NamespaceId) -> Result<u64> {
        Ok(self.cloud.tree().epoch)
    }

    async fn has_moved_away(&self, _: NamespaceId, item: InodeId) -> Result<bool> {
        self.call(|tree| Ok(tree.moved_away.contains(&item))).await
    }

    async fn is_private(&self, _: NamespaceId) -> Result<bool> {
        Ok(!self.cloud.tree().has_members)
    }

    async fn is_closed_in(&self, _: NamespaceId, _: NamespaceId) -> Result<bool> {
        self.call(|tree| Ok(tree.is_closed)).await
    }

    async fn pull_journal(&self, namespace: NamespaceId, after: Seq, wait: Duration) -> Result<JournalPage> {
        let mut head = self.cloud.head.subscribe();
        let _ = timeout(wait, head.wait_for(|head| *head as u64 != after.0)).await.map(drop);
        self.call(|tree| {
            tree.admit(namespace, None)?;
            let rest =
                tree.journal.get(after.0 as usize..).ok_or_else(|| Error::invalid("beyond the end"))?;
            let records =
                rest.iter().take(if after < tree.floor { 0 } else { PAGE_COUNT }).cloned().collect();
            Ok(JournalPage { records, head: tree.head(), floor: tree.floor })
        })
        .await
    }

    async fn write(&self, namespace: NamespaceId, mode: Mode, mut ops: Vec<Op>) -> Result<Vec<Result<Done>>> {
        if matches!(ops[..], [.., Op::MoveFrom { .. }]) {
            return Ok(vec![Err(Error::invalid("the model's shared folder has another owner")); ops.len()]);
        }
        for op in ops.iter_mut().filter(|_| namespace == SHARED) {
            let (Op::Remove { path, .. } | Op::CommitVersion { path, .. } | Op::RecordConflict { path, .. }) =
                op
            else {
                panic!("the model's shared folder does not support {op:?}")
            };
            *path = within(namespace, path);
        }
        self.call(|tree| {
            let is_removed =
                |doomed: &Path| ops.iter().any(|op| matches!(op, Op::Remove { path, .. } if path == doomed));
            if let Some((_, op)) = tree.overtaking.take_if(|(path, _)| is_removed(path)) {
                tree.apply(op)?;
            }
            match mode {
                Mode::Atomic => Ok(tree.apply_all(ops)),
                Mode::PerItem => Ok(ops.into_iter().flat_map(|op| tree.apply_all(vec![op])).collect()),
            }
        })
        .await
    }

    async fn list_versions(&self, _: NamespaceId, inode: InodeId) -> Result<Vec<Version>> {
        self.call(|tree| Ok(tree.versions.get(&inode).cloned().unwrap_or_default())).await
    }

    async fn store(
        &self,
        _: NamespaceId,
        file: Arc<dyn File>,
        size: u64,
        _: Option<Previous>,
        _: &AtomicU64,
    ) -> Result<StoredFile> {
        self.call(|_| Ok(self.transfer_count.fetch_add(1, Ordering::Relaxed))).await?;
        let bytes = read_whole(&*file, size).map_err(|_| Error::conflict("the file is shorter"))?;
        let outline = Outline::default();
        self.call(|_| Ok(StoredFile { manifest: Manifest::inline(bytes), receipts: Vec::new(), outline }))
            .await
    }

    async fn fetch(
        &self,
        version: VersionRef,
        _: Option<Basis>,
        target: Arc<dyn File>,
        _: &AtomicU64,
    ) -> Result<Outline> {
        let bytes = self.call(|tree| tree.content(version)).await?;
        self.transfer_count.fetch_add(1, Ordering::Relaxed);
        target.write_at(&[&bytes], 0)?;
        target.set_len(bytes.len() as u64)?;
        Ok(Outline::default())
    }

    async fn compare(&self, version: VersionRef, file: Arc<dyn File>) -> Result<Option<Outline>> {
        let bytes = self.call(|tree| tree.content(version)).await?;
        Ok((read_whole(&*file, file.len()?)? == bytes).then(Outline::default))
    }

    async fn list_conflicts(&self, namespace: NamespaceId) -> Result<Vec<OpenConflict>> {
        let top = within(namespace, &Path::root());
        self.call(|tree| {
            let mut found = Vec::new();
            for ((file, _), (path, number, _)) in &tree.conflicts {
                let Some(path) = path.below(&top) else { continue };
                let mine =
                    Entry { version: *number, ..Entry::new(&conflict_id(*file, *number), *file, Kind::File) };
                found.push(OpenConflict {
                    holder: path.clone(),
                    path,
                    device: String::new(),
                    mine,
                    theirs: None,
                });
            }
            Ok(found)
        })
        .await
    }
}
