//! Deletes local entries that are absent from the source, when requested.
//!
//! Owns: the exceptions: excluded entries, entries that cannot be stored, CloudSync's own data, symlink
//! targets and other file systems.
//! Knows nothing of: the source's contents.

use std::ffi::OsStr;
use std::path::Path as LocalPath;

use env::{Disk, FileKind};
use proto::namespace::Kind;

use super::file::existing_metadata;
use super::partial::{is_partial, sweep};
use super::rules::{RuleVerdict, Rules};
use super::target::opened_mode;
use crate::local::local;
use crate::names::cluster_name;
use crate::transfer::{Change, IGNORE_FILE, Item, TransferOptions, TreeReport};
use crate::upload::is_data_dir;

/// Removes entries and reports them.
pub(super) struct Remover<'a> {
    pub disk: &'a dyn Disk,
    pub options: &'a TransferOptions,
    pub report: &'a mut TreeReport,
    /// An ignore rule protected an entry.
    pub has_kept: bool,
}

/// The directory in which entries are being removed.
#[derive(Clone, Copy, Debug)]
pub(super) struct ParentDir<'a> {
    /// Local path.
    pub local_path: &'a LocalPath,
    /// The relative path that rules match against.
    pub relative_path: &'a str,
    /// The rules for its entries.
    pub rules: &'a Rules,
    /// The file system it is on.
    pub device: u64,
}

impl Remover<'_> {
    /// Recursively removes the entry `name`. Returns false if anything remains.
    pub(super) fn remove(&mut self, dir: ParentDir<'_>, name: &OsStr) -> bool {
        let local_path = dir.local_path.join(name);
        let found = match existing_metadata(self.disk, &local_path) {
            Ok(Some(found)) => found,
            Ok(None) => return true,
            Err(e) => {
                self.report.fail(local_path, e);
                return false;
            }
        };
        let kind = match found.kind {
            FileKind::File => Kind::File,
            FileKind::Dir => Kind::Dir,
            FileKind::Symlink => Kind::Symlink,
            // These cannot be stored, so their absence from the source means nothing.
            FileKind::Pipe | FileKind::Socket | FileKind::Device => return false,
        };
        // Neither can names that are not UTF-8.
        let Ok(name) = cluster_name(name).into_string() else { return false };
        let relative_path = format!("{}{name}", dir.relative_path);
        match dir.rules.judge(self.options, &relative_path, kind == Kind::Dir) {
            RuleVerdict::Delete => {}
            RuleVerdict::Excluded => return false,
            RuleVerdict::Ignored => {
                self.has_kept = true;
                return false;
            }
        }
        // The source would not include a file system mounted here.
        let stays = |local_path: &LocalPath| found.device != dir.device || is_data_dir(self.disk, local_path);
        if kind == Kind::Dir && (stays(&local_path) || !self.empty_dir(dir, &local_path, &relative_path)) {
            return false;
        }
        if self.options.dry_run {
            let path = local_path.display().to_string();
            self.report.items.push(Item { change: Change::Remove, kind, path });
            return true;
        }
        let removed = if kind == Kind::Dir {
            self.disk.remove_dir(&local_path)
        } else {
            self.disk.remove_file(&local_path)
        };
        match removed {
            Ok(()) => self.report.removed += 1,
            Err(e) => self.report.fail(local_path.clone(), local(e)),
        }
        !self.disk.exists(&local_path)
    }

    /// Empties a directory, making it writable first if we own it. If anything remains, restores the
    /// permissions and returns false.
    fn empty_dir(&mut self, parent: ParentDir<'_>, local_path: &LocalPath, relative_path: &str) -> bool {
        let found = self.disk.metadata(local_path).ok().filter(|found| found.is_own && !self.options.dry_run);
        let mode = found.and_then(|found| found.mode);
        let opened = mode.and_then(opened_mode);
        if opened.is_some() {
            // If this fails, the removals report the error.
            let _ = self.disk.set_attributes(local_path, opened, None);
        }
        let is_empty = self.empty(parent, local_path, &format!("{relative_path}/"));
        if opened.is_some() && !is_empty {
            let _ = self.disk.set_attributes(local_path, mode, None); // As above.
        }
        is_empty
    }

    fn empty(&mut self, parent: ParentDir<'_>, local_path: &LocalPath, relative_path: &str) -> bool {
        let names = self.disk.read_dir(local_path).map_err(local);
        let read = names.and_then(|names| {
            Ok((names, parent.rules.clone().with_local(self.disk, local_path, relative_path)?))
        });
        let (names, rules) = match read {
            Ok(read) => read,
            Err(e) => {
                self.report.fail(local_path.to_owned(), e.context("nothing in it is removed"));
                self.has_kept = true;
                return false;
            }
        };
        if !self.options.dry_run {
            sweep(self.disk, local_path, &names);
        }
        let within = ParentDir { local_path, relative_path, rules: &rules, device: parent.device };
        let had_kept = std::mem::take(&mut self.has_kept);
        let (mut is_empty, mut has_ignore_file) = (true, false);
        for name in &names {
            let is_gone = if name == IGNORE_FILE {
                has_ignore_file = true;
                true
            } else if is_partial(name) {
                // Another process may be writing to it.
                self.options.dry_run || !self.disk.exists(&local_path.join(name))
            } else {
                self.remove(within, name)
            };
            is_empty &= is_gone;
        }
        // Remove the ignore file last, and only if it protects nothing; otherwise the next run would delete
        // those entries.
        is_empty &= !has_ignore_file || (!self.has_kept && self.remove(within, IGNORE_FILE.as_ref()));
        self.has_kept |= had_kept;
        is_empty
    }
}
