//! Removes target entries that are absent from the source or conflict with it.
//!
//! Owns: keeping excluded entries, even when they block an upload.
//! Knows nothing of: when entries are removed.

use futures::future::{BoxFuture, FutureExt};
use proto::namespace::{Entry, Op};
use types::{ErrorKind, Name, Path, Result};

use super::{Transfer, UploadTask, Visit, Work, expect};
use crate::mounts::mount_of;
use crate::transfer::{Change, Item, TransferOptions};
use crate::upload::Uploader;
use crate::upload::decide::SourceEntry;
use crate::upload::walk::SourceDir;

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
            let has_rules = !options.filter.is_empty() || !dir.ignored.is_empty();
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
}

impl Transfer<'_> {
    /// Plans to remove an entry of another kind before uploading its replacement.
    pub(super) fn plan_replacement(
        &mut self,
        rules_dir: SourceDir,
        (dir, entry): (SourceDir, SourceEntry),
        target: Path,
        old: Entry,
    ) -> Result<Option<Visit>> {
        if self.options.dry_run {
            let item = Item { change: Change::Remove, kind: old.kind, path: target.to_string() };
            self.report.items.push(item);
            return self.plan(dir, target, entry, None);
        }
        let (source, kind) = (dir.path.clone(), old.kind);
        let work = Work::Replace(old, rules_dir, Box::new((dir, entry)));
        self.tasks.push_back(UploadTask { source, target, kind, size: 0, work });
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
                self.tasks.push_back(UploadTask { source, target, kind, size: 0, work });
            }
        }
    }
}
