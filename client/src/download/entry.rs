//! Downloads a single entry.
//!
//! Owns: creating and updating links, and refreshing files whose content already matches.
//! Knows nothing of: the order of entries.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path as LocalPath, PathBuf};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};

use env::{Disk, Env, Metadata, Random};
use proto::namespace::{Entry, Kind};
use types::{Name, NamespaceId, Path, Result};

use super::Download;
use super::attributes::Xattrs;
use super::dir::{Dir, StoredIgnoreFile};
use super::error::DownloadError;
use super::file::{NewFile, Writer, dir_of, existing_metadata};
use super::hard_links::hard_link_key;
use super::partial::partial_name;
use super::remove::{ParentDir, Remover};
use super::target::{FileStep, check_destination, file_step, is_replaced, modified};
use crate::blocks::Blocks;
use crate::local::local;
use crate::mounts::mount_of;
use crate::names::local_name;
use crate::namespace::Namespace;
use crate::transfer::{Change, Item, TransferOptions, TreeReport, is_same_mtime};
use crate::upload::Progress;

/// Source and destination of a download.
#[derive(Debug)]
pub(super) struct DownloadContext<S = ClusterSource> {
    pub disk: Arc<dyn Disk>,
    pub random: Random,
    pub source: S,
    pub writer: Writer,
    pub options: TransferOptions,
    pub progress: Arc<Progress>,
}

/// The part of a cluster that a download reads.
#[derive(Debug)]
pub(super) struct ClusterSource {
    pub namespace: Arc<Namespace>,
    /// Namespaces of the shared folders encountered.
    pub shared: Mutex<BTreeMap<NamespaceId, Arc<Namespace>>>,
    pub blocks: Arc<Blocks>,
}

/// A file that needs more than a metadata check.
#[derive(Debug)]
pub(super) struct FileJob {
    pub path: Path,
    /// Namespace of the enclosing shared folder, if any.
    pub namespace: Option<NamespaceId>,
    pub local_path: PathBuf,
    pub entry: Entry,
    pub step: FileStep,
    /// The file that was at the destination.
    pub found: Option<Box<Metadata>>,
    leftovers: Arc<[OsString]>,
}

impl FileJob {
    pub(super) fn to_write(&self) -> NewFile {
        let (local_path, leftovers) = (self.local_path.clone(), self.leftovers.clone());
        let (content, attributes) = (self.entry.content_root, self.entry.attributes.clone());
        NewFile { local_path, content, attributes, leftovers }
    }
}

/// The result of classifying a page of entries.
#[derive(Debug, Default)]
pub(super) struct Page {
    pub dirs: Vec<Arc<Dir>>,
    pub files: Vec<FileJob>,
    /// Entries already handled.
    pub report: TreeReport,
    /// The local directory was modified.
    pub has_changed: bool,
}

impl DownloadContext {
    /// Retries a read until the request deadline, since an election may outlast a single read.
    pub(super) async fn ask<T, F>(&self, question: impl Fn() -> F) -> Result<T, DownloadError>
    where
        F: Future<Output = Result<T>>,
    {
        let cluster = &self.source.blocks.cluster;
        let deadline = cluster.deadline();
        for attempt in 0.. {
            match question().await {
                Ok(answer) => return Ok(answer),
                Err(e) => cluster.recover(e, attempt, deadline).await.map_err(DownloadError::from_remote)?,
            }
        }
        unreachable!("the loop ends by returning")
    }

    /// The namespace that a directory or a file is in.
    pub(super) fn namespace_of(&self, id: Option<NamespaceId>) -> Arc<Namespace> {
        let Some(id) = id else { return self.source.namespace.clone() };
        let mut shared = self.source.shared.lock().expect("lock poisoned");
        shared.entry(id).or_insert_with(|| Arc::new(self.source.namespace.for_namespace(id))).clone()
    }

    /// Downloads the missing content of a file and returns the change made.
    pub(super) async fn fetch(self: &Arc<Self>, file: &FileJob) -> Result<Option<Change>, DownloadError> {
        let change = Some(if file.found.is_some() { Change::Replace } else { Change::Create });
        match file.step {
            FileStep::Keep => return self.refresh(file).await,
            FileStep::Fetch if self.options.dry_run => return Ok(change),
            FileStep::Fetch | FileStep::Compare => {}
        }
        let namespace = self.namespace_of(file.namespace);
        let opened = self.ask(|| namespace.open_version(&file.path, Some(file.entry.version))).await?;
        let download = Download::open(self.source.blocks.clone(), opened, 0..u64::MAX).await;
        let download = download.map_err(DownloadError::from_remote)?;
        if file.step == FileStep::Compare && self.writer.is_equal(&download, &file.local_path).await? {
            if let Some(found) = &file.found {
                self.options.known.learn(found, &file.entry.content_root);
            }
            return self.refresh(file).await;
        }
        if !self.options.dry_run {
            self.writer.write(&download, file.to_write(), &self.progress).await?;
            // Another program's write would have changed the time, which this download has set.
            let path = file.local_path.clone();
            if let Ok(Some(found)) = self.disk.submit(move |disk| existing_metadata(disk, &path)).await
                && is_same_mtime(found.modified, file.entry.attributes.modified)
            {
                self.options.known.learn(&found, &file.entry.content_root);
            }
        }
        Ok(change)
    }
}

impl<S: Send + Sync + 'static> DownloadContext<S> {
    pub(super) fn new(env: &Env, source: S, options: TransferOptions, progress: Arc<Progress>) -> Self {
        let (disk, random) = (env.disk.clone(), env.random.clone());
        let writer = Writer::new(disk.clone(), random.clone(), env::process::umask(), Xattrs::of(&options));
        Self { disk, random, source, writer, options, progress }
    }

    /// Finalizes a directory whose entries are all done.
    pub(super) async fn leave(self: &Arc<Self>, dir: Arc<Dir>) -> Result<TreeReport> {
        let context = self.clone();
        let leave = move |_: &dyn Disk| {
            let mut report = TreeReport::default();
            dir.leave(&context.options, &mut report);
            Ok(report)
        };
        self.disk.submit(leave).await
    }

    /// Handles the entries that need no cluster access. `stored` accompanies the first page. Blocking.
    pub(super) fn classify(
        &self,
        dir: &Arc<Dir>,
        entries: Vec<Entry>,
        stored: StoredIgnoreFile,
    ) -> Result<Page> {
        let mut page = Page::default();
        dir.enter(&self.options, stored, &mut page.report)?;
        let leftovers = dir.leftovers();
        for entry in entries {
            let name = match Name::parse(&entry.name) {
                Ok(name) => name,
                Err(e) => {
                    page.report.fail(dir.local_path.clone(), e);
                    continue;
                }
            };
            let on_disk = local_name(name.as_str());
            dir.keep(&on_disk);
            let mount = mount_of(&entry).filter(|_| !self.options.one_namespace);
            let kind = if mount.is_some() { Kind::Dir } else { entry.kind };
            let entry = Entry { kind, ..entry };
            if !self.options.filter.takes(&format!("{}{name}", dir.relative_path), entry.is_dir()) {
                continue;
            }
            let local_path = dir.local_path.join(&on_disk);
            let classified = dir.take(&on_disk).and_then(|()| dir.path.join(name)).and_then(|path| {
                if self.options.delete
                    && is_replaced(entry.kind, existing_metadata(&*self.disk, &local_path)?.as_ref())
                {
                    let (disk, options, report) = (&*self.disk, &self.options, &mut page.report);
                    let mut remover = Remover { disk, options, report, has_kept: false };
                    let (rules, device) = dir.rules_and_device();
                    let within = ParentDir {
                        local_path: &dir.local_path,
                        relative_path: &dir.relative_path,
                        rules: &rules,
                        device,
                    };
                    let is_gone = remover.remove(within, on_disk.as_ref());
                    if remover.has_kept {
                        dir.mark_kept();
                    }
                    if self.options.dry_run && is_gone {
                        self.note(&mut page.report, Some(Change::Create), entry.kind, &local_path);
                        return Ok(());
                    }
                    page.has_changed |= is_gone;
                }
                if entry.is_dir() {
                    page.dirs.push(Arc::new(match mount {
                        Some(namespace) => dir.shared(namespace, entry)?,
                        None => dir.child(path, entry),
                    }));
                    return Ok(());
                }
                self.classify_one((dir.namespace, path), local_path.clone(), entry, &leftovers, &mut page)
            });
            if let Err(e) = classified {
                page.report.fail(local_path, e);
            }
        }
        if page.has_changed {
            dir.touch();
        }
        Ok(page)
    }

    /// Classifies a single file or link destined for `local_path`. Blocking.
    pub(super) fn classify_one(
        &self,
        (namespace, path): (Option<NamespaceId>, Path),
        local_path: PathBuf,
        entry: Entry,
        leftovers: &Arc<[OsString]>,
        page: &mut Page,
    ) -> Result<()> {
        let found = existing_metadata(&*self.disk, &local_path)?;
        if entry.kind == Kind::Symlink {
            let change = self.write_link(&entry, &local_path, found)?;
            page.report.links += 1;
            page.has_changed |= change.is_some() && !self.options.dry_run;
            self.note(&mut page.report, change, Kind::Symlink, &local_path);
            return Ok(());
        }
        let is_known = found.is_some_and(|found| self.options.known.has(&found, &entry.content_root));
        let step = file_step(&entry, found.as_ref(), is_known && !self.options.checksum)?;
        page.report.keep_mode(&local_path, found.and_then(|found| found.mode), entry.attributes.mode);
        let has_more = (Xattrs::of(&self.options) != Xattrs::None && !entry.attributes.xattrs.is_empty())
            || (self.options.hard_links && hard_link_key(&entry).is_some());
        let job = FileJob {
            path,
            namespace,
            local_path,
            entry,
            step,
            found: found.map(Box::new),
            leftovers: leftovers.clone(),
        };
        if step == FileStep::Keep && !has_more {
            self.count(&mut page.report, &job, None);
        } else {
            page.files.push(job);
        }
        Ok(())
    }

    /// Creates or retargets a symlink.
    fn write_link(
        &self,
        entry: &Entry,
        local_path: &LocalPath,
        found: Option<Metadata>,
    ) -> Result<Option<Change>> {
        check_destination(Kind::Symlink, found.as_ref())?;
        let target = LocalPath::new(&entry.target);
        // Links always carry a timestamp, so 1970 does not mean "unset".
        let modified = entry.attributes.modified;
        let change = match found {
            None => Change::Create,
            Some(_) if self.disk.read_link(local_path).map_err(local)? != target => Change::Replace,
            Some(found) if found.modified != modified => Change::Attributes,
            Some(_) => return Ok(None),
        };
        if self.options.dry_run {
            return Ok(Some(change));
        }
        match change {
            Change::Create => self.disk.symlink(target, local_path).map_err(local)?,
            Change::Replace => {
                self.replace(local_path, |path| self.disk.symlink(target, path)).map_err(local)?
            }
            Change::Attributes | Change::Remove => {}
        }
        self.disk.set_attributes(local_path, None, Some(modified)).map_err(local)?;
        Ok(Some(change))
    }

    /// Atomically replaces an entry with the one that `make` creates.
    fn replace(
        &self,
        local_path: &LocalPath,
        make: impl FnOnce(&LocalPath) -> std::io::Result<()>,
    ) -> std::io::Result<()> {
        let path = dir_of(local_path).join(partial_name(&types::ChunkId::default(), &self.random));
        make(&path)?;
        self.disk.rename(&path, local_path).inspect_err(|_| {
            // On failure, a later sweep removes it.
            let _ = self.disk.remove_file(&path);
        })
    }

    /// Updates the time and attributes of a file whose content already matches.
    pub(super) async fn refresh(self: &Arc<Self>, file: &FileJob) -> Result<Option<Change>, DownloadError> {
        let (context, local_path, attributes) =
            (self.clone(), file.local_path.clone(), file.entry.attributes.clone());
        let refresh = move |disk: &dyn Disk| {
            let found = disk.metadata(&local_path).map_err(local)?;
            let modified = modified(&attributes).filter(|time| !is_same_mtime(*time, found.modified));
            let xattrs = Xattrs::of(&context.options);
            let lacks_xattrs = xattrs.are_missing(disk, &local_path, &attributes)?;
            if modified.is_none() && !lacks_xattrs {
                return Ok(None);
            }
            if !context.options.dry_run {
                disk.set_attributes(&local_path, None, modified).map_err(local)?;
                if lacks_xattrs {
                    xattrs.set(disk, &local_path, &attributes)?;
                }
            }
            Ok(Some(Change::Attributes))
        };
        self.disk.submit(refresh).await.map_err(DownloadError::from_local)
    }

    /// Creates `file` as a hard link to `first`.
    pub(super) async fn link(
        self: &Arc<Self>,
        file: &FileJob,
        first: PathBuf,
    ) -> Result<Option<Change>, DownloadError> {
        let (context, local_path) = (self.clone(), file.local_path.clone());
        let link = move |disk: &dyn Disk| {
            let identity = |found: Metadata| (found.device, found.stamp.1);
            let (first_identity, found) =
                (existing_metadata(disk, &first)?.map(identity), existing_metadata(disk, &local_path)?);
            check_destination(Kind::File, found.as_ref())?;
            let change = if found.is_some() { Change::Replace } else { Change::Create };
            if found.map(identity) == first_identity {
                return Ok(None);
            }
            if !context.options.dry_run {
                context.replace(&local_path, |path| disk.hard_link(&first, path)).map_err(local)?;
            }
            Ok(Some(change))
        };
        self.disk.submit(link).await.map_err(DownloadError::from_local)
    }

    /// Records a finished file and its change in the report.
    pub(super) fn count(&self, report: &mut TreeReport, file: &FileJob, change: Option<Change>) {
        let size = file.entry.size;
        report.files += 1;
        report.bytes += size;
        if !matches!(change, Some(Change::Create | Change::Replace)) {
            report.unchanged += 1;
            self.progress.files_unchanged.fetch_add(1, Relaxed);
            self.progress.bytes_done.fetch_add(size, Relaxed);
        }
        self.progress.files_done.fetch_add(1, Relaxed);
        self.note(report, change, Kind::File, &file.local_path);
    }

    fn note(&self, report: &mut TreeReport, change: Option<Change>, kind: Kind, local_path: &LocalPath) {
        if let Some(change) = change.filter(|_| self.options.dry_run) {
            report.items.push(Item { change, kind, path: local_path.display().to_string() });
        }
    }
}
