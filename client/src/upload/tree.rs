//! Uploads a tree: scans its directories and processes their entries concurrently.
//!
//! Owns: bounding queued and in-flight work regardless of tree size; the report.
//! Knows nothing of: per-entry decisions, single-file uploads.

mod again;
mod compare;
mod mirror;
mod shared;
mod survey;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::ffi::OsString;
use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures::future::FutureExt;
use futures::stream::{FuturesUnordered, StreamExt};
use proto::namespace::{Attributes, Entry, Expect, Kind, NewContent, Op};
use types::{Error, Name, NamespaceId, Path, Result, printable};

use super::decide::{Decision, SourceEntry, decide};
use super::plan::FileOptions;
use super::target_listing::TargetListing;
use super::walk::{Found, SourceDir, examine_top};
use super::{FileState, Uploader};
use crate::limits::{LOSS_CHECK_TIMEOUT, SOURCE_DIR_COUNT_MAX, SOURCE_ENTRY_COUNT_MAX, SOURCE_PAGE_COUNT};
use crate::mounts::mount_of;
use crate::transfer::{Change, Item, TransferOptions, TreeReport};
pub use survey::MirrorSurvey;

/// The shared folder that a source directory goes into, if its target is one.
fn shared_folder(entry: &SourceEntry, existing: Option<&Entry>) -> Option<NamespaceId> {
    existing.and_then(mount_of).filter(|_| entry.kind() == Kind::Dir)
}

/// A source directory and its target.
struct Visit {
    dir: SourceDir,
    target: Path,
    listing: TargetListing,
}

/// A page of source entries, each with its target counterpart.
struct UploadPage {
    visit: Visit,
    found: Vec<(OsString, Found, Option<Entry>)>,
    /// Entries found only in the target; collected when deleting.
    extra: Vec<Entry>,
    /// There is another page.
    has_more: bool,
}

/// The work for one entry.
struct UploadTask {
    source: PathBuf,
    target: Path,
    kind: Kind,
    size: u64,
    /// The target has other permissions than the source.
    has_new_mode: bool,
    work: Work,
}

enum Work {
    /// Upload a file over this observed state, with these additional attributes.
    Upload(FileState, Attributes),
    /// Apply a change, then visit the directory that depended on it.
    Apply(Op, Option<Box<Visit>>),
    /// Remove a target entry that is absent from the source directory.
    Remove(Entry, SourceDir),
    /// Store this entry in the place of one of another kind.
    Replace(Entry, SourceDir, Box<(SourceDir, SourceEntry)>),
}

/// The result of a task.
struct UploadDone {
    source: PathBuf,
    has_new_mode: bool,
    outcome: Result<Effect>,
}

enum Effect {
    Stored {
        kind: Kind,
        size: u64,
        is_new: bool,
        next: Option<Box<Visit>>,
    },
    Removed(bool),
    /// A conflicting target entry has been removed.
    Cleared(Path, Box<(SourceDir, SourceEntry)>),
    /// A file of this size has taken its place.
    Replaced(u64),
}

/// A source directory whose target is a shared folder, with the mount path and namespace.
struct Shared {
    dir: SourceDir,
    device: u64,
    target: Path,
    namespace: NamespaceId,
}

struct Transfer<'a> {
    uploader: &'a Uploader,
    options: Arc<TransferOptions>,
    /// The source's file system.
    device: u64,
    /// Directories to visit. Depth-first order keeps the stack small.
    visits: Vec<Visit>,
    tasks: VecDeque<UploadTask>,
    /// Directories that map to shared folders; uploaded after everything else.
    shared: Vec<Shared>,
    report: TreeReport,
}

impl Uploader {
    /// Uploads a local path. A directory's entries go into `target`; anything else becomes `target` itself.
    /// Failed entries are reported and do not stop the rest, but a transient error aborts the upload, since
    /// an unavailable cluster would fail the next entry too.
    pub async fn upload_tree(
        &self,
        source: &LocalPath,
        target: &Path,
        options: &TransferOptions,
    ) -> Result<TreeReport> {
        let existing = self.namespace.look_for(target).await?;
        let checksum = options.checksum || (existing.is_some() && self.is_anything_lost().await?);
        let options = Arc::new(TransferOptions { checksum, ..options.clone() });
        let (path, rules) = (source.to_owned(), options.clone());
        let examined = self.cluster.env.disk.submit(move |disk| examine_top(disk, path, &rules)).await;
        let (mut entry, path) = examined.map_err(|e| e.context(printable(source)))?;
        if !checksum && let Some(stored) = &existing {
            entry.is_stored = self.is_stored(&options.known, (path.as_path(), entry.metadata), stored).await;
        }
        let mut transfer = Transfer::new(self, options, entry.metadata.device);
        let dir = SourceDir::top(path, &entry.metadata);
        if target.is_root() {
            // The root has no attributes to set.
            transfer.visits.push(Visit { dir, target: target.clone(), listing: TargetListing::Unknown });
        } else {
            let visits = transfer
                .plan(dir, target.clone(), entry, existing)
                .map_err(|e| e.context(printable(source)))?;
            transfer.visits.extend(visits);
        }
        transfer.complete().await
    }

    /// Whether some content may be lost, or stranded in a region. If so, no file counts as stored, so
    /// that uploading a file again repairs it.
    async fn is_anything_lost(&self) -> Result<bool> {
        let map = self.cluster.map();
        if !map.has_regions() {
            return Ok(self.blocks.stats().await?.lost > 0);
        }
        if map.regions.audit.missing > 0 || map.stores().any(|store| !store.is_up()) {
            return Ok(true);
        }
        let stats = env::time::timeout(LOSS_CHECK_TIMEOUT, self.blocks.stats()).await;
        Ok(!matches!(stats, Ok(Ok(stats)) if stats.lost == 0))
    }

    /// Scans the next page of a directory in the source and the target.
    async fn scan_page(&self, options: &Arc<TransferOptions>, visit: Visit) -> Result<UploadPage> {
        let Visit { dir, target, listing } = visit;
        let (rules, file_permit) = (options.clone(), self.file_permit().await);
        let (dir, mut found) = self.cluster.env.disk.submit(move |disk| dir.read(disk, &rules)).await?;
        drop(file_permit);
        let count = found.len() + dir.left();
        let mut listing = listing.examine(&self.namespace, &target, count, options.delete).await?;
        let names: Vec<Option<Name>> = found.iter().map(|(name, _)| Name::parse_os(name).ok()).collect();
        let mut extra = Vec::new();
        let existing = listing.find(&self.namespace, &target, &names, &mut extra).await?;
        for ((_, found), stored) in found.iter_mut().zip(&existing) {
            if !options.checksum
                && let (Found::Entry(entry, path), Some(stored)) = (found, stored)
            {
                entry.is_stored =
                    self.is_stored(&options.known, (path.as_path(), entry.metadata), stored).await;
            }
        }
        let mut has_more = dir.left() > 0;
        if !has_more && options.delete {
            has_more = listing.rest(&self.namespace, &target, &mut extra).await?;
        }
        if !options.delete {
            extra.clear();
        }
        let found = found
            .into_iter()
            .zip(existing)
            .map(|((name, found), existing)| (name, found, existing))
            .collect();
        Ok(UploadPage { visit: Visit { dir, target, listing }, found, extra, has_more })
    }

    async fn perform_task(&self, options: &TransferOptions, task: UploadTask) -> UploadDone {
        let UploadTask { source, target, kind, size, has_new_mode, work } = task;
        let stored = |size, is_new, next| Effect::Stored { kind, size, is_new, next };
        let outcome = match work {
            Work::Upload(seen, kept) => {
                let (allow_growing, known) = (options.allow_growing, options.known.clone());
                let file_options = FileOptions { kept: Some(kept), allow_growing, known };
                let uploaded = self.upload_with_retries(&source, &target, &seen, file_options).await;
                uploaded.map(|uploaded| stored(uploaded.size, uploaded.seq.is_some(), None))
            }
            Work::Apply(op, next) => {
                let weight = target.to_string().len();
                self.namespace.apply(op, weight).await.map(|_| stored(size, false, next))
            }
            Work::Remove(entry, dir) => self.remove(options, &dir, target, entry).await.map(Effect::Removed),
            Work::Replace(old, dir, new) => self.replace(options, (old, dir), target, new).boxed().await,
        };
        UploadDone { source, has_new_mode, outcome }
    }
}

impl<'a> Transfer<'a> {
    fn new(uploader: &'a Uploader, options: Arc<TransferOptions>, device: u64) -> Self {
        let (visits, tasks, shared, report) = Default::default();
        Self { uploader, options, device, visits, tasks, shared, report }
    }

    /// Uploads everything, the shared folders last.
    async fn complete(self) -> Result<TreeReport> {
        let (uploader, options) = (self.uploader, self.options.clone());
        let (mut report, shared) = self.run().await?;
        for folder in shared {
            report.add(uploader.upload_shared(folder, options.clone()).await?);
        }
        Ok(report)
    }

    /// Runs to completion, scanning a bounded distance ahead of the uploads.
    async fn run(mut self) -> Result<(TreeReport, Vec<Shared>)> {
        let (uploader, options) = (self.uploader, self.options.clone());
        let (mut scans, mut in_flight) = (FuturesUnordered::new(), FuturesUnordered::new());
        loop {
            while scans.len() < SOURCE_DIR_COUNT_MAX
                && self.tasks.len() < SOURCE_PAGE_COUNT
                && let Some(visit) = self.visits.pop()
            {
                let path = visit.dir.path.clone();
                scans.push(uploader.scan_page(&options, visit).map(move |page| (path, page)).boxed());
            }
            while in_flight.len() < SOURCE_ENTRY_COUNT_MAX
                && let Some(task) = self.tasks.pop_front()
            {
                in_flight.push(uploader.perform_task(&options, task).boxed());
            }
            tokio::select! {
                Some((path, page)) = scans.next() => match page {
                    Ok(page) => self.take_page(page),
                    Err(e) => self.fail(path, e)?,
                },
                Some(UploadDone { source, has_new_mode, outcome }) = in_flight.next() => match outcome {
                    Ok(effect) => {
                        let is_same = matches!(effect, Effect::Stored { is_new: false, .. });
                        self.report.new_modes += u64::from(has_new_mode && is_same);
                        self.count(effect);
                    }
                    Err(e) => self.fail(source, e)?,
                },
                else => return Ok((self.report, self.shared)),
            }
        }
    }

    fn fail(&mut self, path: PathBuf, error: Error) -> Result<()> {
        if error.is_transient() {
            return Err(error.context(printable(path)));
        }
        self.report.fail(path, error);
        Ok(())
    }

    fn take_page(&mut self, page: UploadPage) {
        let UploadPage { visit, found, extra, has_more } = page;
        let mut visits = Vec::new();
        for (name, found, existing) in found {
            let source = visit.dir.path_of(&name);
            let planned = match found {
                Found::Excluded => Ok(None),
                Found::Skipped(why) => {
                    self.report.skip(source.clone(), why);
                    Ok(None)
                }
                Found::Failed(e) => Err(e),
                Found::Entry(entry, path) => Name::parse_os(&name).and_then(|name| {
                    let dir = visit.dir.child(&name, path, &entry.metadata);
                    let target = visit.target.join(name)?;
                    if let Some(namespace) = shared_folder(&entry, existing.as_ref()) {
                        self.shared.push(Shared { dir, device: entry.metadata.device, target, namespace });
                        return Ok(None);
                    }
                    match existing {
                        Some(old) if self.options.delete && old.kind != entry.kind() => {
                            self.plan_replacement(visit.dir.for_rules(), (dir, entry), target, old)
                        }
                        existing => self.plan(dir, target, entry, existing),
                    }
                }),
            };
            match planned {
                Ok(next) => visits.extend(next),
                Err(e) => self.report.fail(source, e),
            }
        }
        for entry in extra {
            self.plan_removal(&visit, entry);
        }
        // Push the next page below the subdirectories, so that they finish first.
        if has_more {
            self.visits.push(visit);
        }
        self.visits.append(&mut visits);
    }

    /// Plans one entry; `dir` is its location if it is a directory. Returns the directory if it is ready to
    /// visit.
    fn plan(
        &mut self,
        dir: SourceDir,
        target: Path,
        entry: SourceEntry,
        existing: Option<Entry>,
    ) -> Result<Option<Visit>> {
        let here = self.uploader.namespace.id();
        if let Some((.., why)) = self.options.barred.iter().find(|(id, at, _)| (*id, at) == (here, &target)) {
            return Err(why.clone());
        }
        let decision = decide(&entry, existing.as_ref(), &self.options)?;
        let (kind, size) = (entry.kind(), if entry.metadata.is_file() { entry.metadata.size } else { 0 });
        if kind == Kind::File {
            self.uploader.progress.files_found.fetch_add(1, Ordering::Relaxed);
            self.uploader.progress.bytes_found.fetch_add(size, Ordering::Relaxed);
        }
        let is_entered =
            kind == Kind::Dir && !(self.options.one_file_system && entry.metadata.device != self.device);
        let (source, is_new) = (dir.path.clone(), existing.is_none());
        let listing = if is_new { TargetListing::Nothing } else { TargetListing::Unknown };
        let next = is_entered.then(|| Visit { dir, target: target.clone(), listing });
        let mode = entry.metadata.mode.filter(|_| kind != Kind::Symlink);
        let has_new_mode = existing.as_ref().is_some_and(|old| old.attributes.mode != mode);
        let seen = existing.as_ref().map_or(Expect::Absent, expect);
        let (path, change) = (target.clone(), if is_new { Change::Create } else { Change::Replace });
        let (change, work) = match decision {
            Decision::Keep => {
                self.count_unread(kind, size);
                self.count(Effect::Stored { kind, size, is_new: false, next: None });
                return Ok(next);
            }
            Decision::SetAttributes(attributes) => {
                self.count_unread(kind, size);
                (Change::Attributes, Work::Apply(Op::SetAttributes { path, expect: seen, attributes }, None))
            }
            Decision::MakeDir(attributes) if !self.options.dry_run => {
                let work = Work::Apply(Op::Mkdir { path, parents: true, attributes }, next.map(Box::new));
                // Run it first: a whole subtree may depend on it.
                self.tasks.push_front(UploadTask { source, target, kind, size, has_new_mode, work });
                return Ok(None);
            }
            Decision::MakeDir(attributes) => {
                (change, Work::Apply(Op::Mkdir { path, parents: true, attributes }, None))
            }
            Decision::MakeLink(attributes) => {
                let content = NewContent::Symlink { target: entry.link };
                (change, Work::Apply(Op::CommitVersion { path, expect: seen, content, attributes }, None))
            }
            Decision::Upload(kept) => (change, Work::Upload(FileState::of(&path, existing)?, kept)),
        };
        if self.options.dry_run {
            self.report.items.push(Item { change, kind, path: target.to_string() });
        } else {
            self.tasks.push_back(UploadTask { source, target, kind, size, has_new_mode, work });
        }
        Ok(next)
    }

    /// Counts a file that is not read towards the progress.
    fn count_unread(&self, kind: Kind, size: u64) {
        if kind == Kind::File {
            let progress = &self.uploader.progress;
            progress.bytes_done.fetch_add(size, Ordering::Relaxed);
            progress.files_done.fetch_add(1, Ordering::Relaxed);
            progress.files_unchanged.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn count(&mut self, effect: Effect) {
        let report = &mut self.report;
        match effect {
            Effect::Removed(is_gone) => report.removed += u64::from(is_gone),
            Effect::Replaced(size) => {
                report.removed += 1;
                report.files += 1;
                report.bytes += size;
            }
            Effect::Cleared(target, new) => {
                report.removed += 1;
                let (dir, entry) = *new;
                let source = dir.path.clone();
                match self.plan(dir, target, entry, None) {
                    Ok(next) => self.visits.extend(next),
                    Err(e) => self.report.fail(source, e),
                }
            }
            Effect::Stored { kind, size, is_new, next } => {
                match kind {
                    Kind::Dir => report.dirs += 1,
                    Kind::Symlink => report.links += 1,
                    Kind::File => {
                        report.files += 1;
                        report.unchanged += u64::from(!is_new);
                        report.bytes += size;
                    }
                }
                self.visits.extend(next.map(|next| *next));
            }
        }
    }
}

/// A precondition that matches the entry as observed.
fn expect(entry: &Entry) -> Expect {
    match entry.kind {
        Kind::Dir => Expect::Inode(entry.inode),
        Kind::File | Kind::Symlink => Expect::Version(entry.inode, entry.version),
    }
}
