//! Removes target entries that are absent from the source or conflict with it.
//!
//! Owns: keeping excluded entries, even when they block an upload, and entries whose replacement cannot be stored.
//! Knows nothing of: when entries are removed.

use std::sync::atomic::Ordering;

use futures::future::{BoxFuture, FutureExt};
use proto::namespace::{Entry, Expect, Kind, Op};
use types::{Error, ErrorKind, Name, Path, Result};

use super::{Effect, Transfer, UploadTask, Visit, Work, expect};
use crate::mounts::mount_of;
use crate::transfer::{Change, Item, TransferOptions};
use crate::upload::decide::{Decision, SourceEntry, decide};
use crate::upload::plan::FileOptions;
use crate::upload::walk::SourceDir;
use crate::upload::{FileState, Uploader};

impl Uploader {
    /// Moves an entry to the trash, except for excluded descendants. Returns true if nothing remains.
    pub(super) fn remove<'a>(
        &'a self,
        options: &'a TransferOptions,
        dir: &'a SourceDir,
        path: Path,
        entry: Entry,
    ) -> BoxFuture<'a, Result<bool>> {
        async move {
            let has_rules = dir.has_rules(options);
            if entry.is_dir() && has_rules {
                let (within, mut is_empty) = (dir.placeholder_child(&Name::parse(&entry.name)?), true);
                for child in self.namespace.list_whole_dir(&path).await? {
                    let below = path.join(Name::parse(&child.name)?)?;
                    is_empty &= within.takes(&child.name, child.is_dir(), options)
                        && self.remove(options, &within, below, child).await?;
                }
                if !is_empty {
                    return Ok(false);
                }
            }
            let (weight, recursive) = (path.to_string().len(), entry.is_dir() && !has_rules);
            let remove = Op::Remove { path, expect: expect(&entry), recursive };
            match self.namespace.apply(remove, weight).await {
                Err(e) if e.kind() == ErrorKind::NotFound => Ok(true),
                done => done.map(|_| true),
            }
        }
        .boxed()
    }

    /// Removes an entry of another kind, once the file that takes its place is stored, or the directory has been read.
    pub(super) async fn replace(
        &self,
        options: &TransferOptions,
        (old, parent): (Entry, SourceDir),
        target: Path,
        new: Box<(SourceDir, SourceEntry)>,
    ) -> Result<Effect> {
        let Decision::Upload(kept) = decide(&new.1, None, options)? else {
            if new.1.kind() == Kind::Dir {
                let (dir, rules) = (new.0.for_rules(), options.clone());
                self.cluster.env.disk.submit(move |disk| dir.read(disk, &rules).map(drop)).await?;
            }
            self.clear(options, &parent, target.clone(), old).await?;
            return Ok(Effect::Cleared(target, new));
        };
        self.progress.files_found.fetch_add(1, Ordering::Relaxed);
        self.progress.bytes_found.fetch_add(new.1.metadata.size, Ordering::Relaxed);
        let name = Name::parse(&format!(".cloudsync-{:016x}.part", self.cluster.env.random.u64()))?;
        let draft = target.split_last().map(|(dir, _)| dir).unwrap_or_default().join(name)?;
        let (allow_growing, known) = (options.allow_growing, options.known.clone());
        let file_options = FileOptions { kept: Some(kept), allow_growing, known };
        let uploaded =
            self.upload_with_retries(&new.0.path, &draft, &FileState::Absent, file_options).await?;
        let weight = draft.to_string().len() + target.to_string().len();
        if let Err(error) = self.clear(options, &parent, target.clone(), old).await {
            // If this fails too, the next run removes it.
            let remove = Op::Remove { path: draft, expect: Expect::Any, recursive: false };
            let _ = self.namespace.apply(remove, weight).await;
            return Err(error);
        }
        let rename = Op::Rename { source: draft, expect: Expect::Any, target, replace: Expect::Absent };
        self.namespace.apply(rename, weight).await?;
        Ok(Effect::Replaced(uploaded.size))
    }

    async fn clear(
        &self,
        options: &TransferOptions,
        parent: &SourceDir,
        path: Path,
        old: Entry,
    ) -> Result<()> {
        match self.remove(options, parent, path, old).await? {
            true => Ok(()),
            false => {
                Err(Error::exists("the destination is a directory with excluded entries: remove it first"))
            }
        }
    }
}

impl Transfer<'_> {
    /// Plans to store an entry in the place of one of another kind.
    pub(super) fn plan_replacement(
        &mut self,
        rules_dir: SourceDir,
        (dir, entry): (SourceDir, SourceEntry),
        target: Path,
        old: Entry,
    ) -> Result<Option<Visit>> {
        if !rules_dir.takes(&old.name, old.is_dir(), &self.options) {
            return Err(Error::exists(
                "the destination is an excluded entry of another kind: remove it first",
            ));
        }
        if self.options.dry_run {
            let item = Item { change: Change::Remove, kind: old.kind, path: target.to_string() };
            self.report.items.push(item);
            return self.plan(dir, target, entry, None);
        }
        let (source, kind) = (dir.path.clone(), old.kind);
        let work = Work::Replace(old, rules_dir, Box::new((dir, entry)));
        self.tasks.push_back(UploadTask { source, target, kind, size: 0, has_new_mode: false, work });
        Ok(None)
    }

    /// Plans a removal. Excluded entries do not count as missing from the source.
    pub(super) fn plan_removal(&mut self, visit: &Visit, entry: Entry) {
        // Folders that others share are mounted in the home but are not part of the upload.
        if mount_of(&entry).is_some() || !visit.dir.takes(&entry.name, entry.is_dir(), &self.options) {
            return;
        }
        let source = visit.dir.path_of(entry.name.as_ref());
        let path = Name::parse(&entry.name).and_then(|name| visit.target.join(name));
        match path {
            Err(e) => self.report.fail(source, e),
            Ok(path) if self.options.dry_run => {
                let item = Item { change: Change::Remove, kind: entry.kind, path: path.to_string() };
                self.report.items.push(item);
            }
            Ok(target) => {
                let (kind, dir) = (entry.kind, visit.dir.for_rules());
                let work = Work::Remove(entry, dir);
                self.tasks.push_back(UploadTask { source, target, kind, size: 0, has_new_mode: false, work });
            }
        }
    }
}
