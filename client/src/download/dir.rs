//! Lifecycle of a local directory during a download.
//!
//! Owns: making it writable regardless of its permissions, never writing through a symlink in its place, its
//! ignore rules, and its final attributes.
//! Knows nothing of: servers, file writing.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use env::{Disk, FileKind, Metadata};
use proto::namespace::{Attributes, Entry, Kind};
use types::{Error, ErrorKind, NamespaceId, Path, Result};

use super::attributes::{Xattrs, set_attributes};
use super::file::existing_metadata;
use super::partial::{is_partial, sweep};
use super::remove::{ParentDir, Remover};
use super::rules::Rules;
use super::taken::{TakenNames, probe_rules};
use super::target::{check_destination, filling_mode, modified, refill_modes};
use crate::local::local;
use crate::names::{NameRules, local_name};
use crate::transfer::{Change, IGNORE_FILE, Item, TransferOptions, TreeReport, is_same_mtime};

/// A directory being filled. Dropping it reverts any temporary permissions.
#[derive(Debug)]
pub(super) struct Dir {
    disk: Arc<dyn Disk>,
    /// Path in the namespace.
    pub path: Path,
    /// Namespace of the enclosing shared folder; `None` for the namespace the download started in.
    pub namespace: Option<NamespaceId>,
    /// Local path.
    pub local_path: PathBuf,
    /// The path that filters match: relative to the top, with a trailing `/`; empty for the top.
    pub relative_path: String,
    /// The parent directory; `None` for the top.
    pub parent: Option<Arc<Dir>>,
    attributes: Attributes,
    /// Number of unfinished entries and listing pages.
    pending_count: AtomicUsize,
    has_changed: AtomicBool,
    /// An ignore rule protected an entry in or below this directory, so its ignore file must stay.
    has_kept: AtomicBool,
    state: Mutex<DirState>,
}

/// A directory's stored ignore file, if any: its bytes or the read error.
pub(super) type StoredIgnoreFile = Option<Result<Bytes>>;

#[derive(Debug, Default)]
struct DirState {
    is_entered: bool,
    /// The source listing is complete.
    is_listed: bool,
    /// Local names not yet seen in the source.
    extraneous: BTreeSet<OsString>,
    taken: TakenNames,
    /// Names that may be temporary files left by killed processes.
    leftovers: Arc<[OsString]>,
    /// Final permissions, if they differ from the current ones.
    mode_after: Option<u16>,
    /// Rules that govern deletion in this directory.
    rules: Rules,
    /// The file system it is on.
    device: u64,
    /// The source directory is not empty.
    has_entries: bool,
}

impl Dir {
    /// The top directory. It may be a symlink, since the user named it explicitly.
    pub(super) fn top(disk: Arc<dyn Disk>, path: Path, local_path: PathBuf, entry: Entry) -> Self {
        Self::new(disk, path, (local_path, String::new()), None, entry)
    }

    /// A directory in this one.
    pub(super) fn child(self: &Arc<Self>, path: Path, entry: Entry) -> Self {
        let names =
            (self.local_path.join(local_name(&entry.name)), format!("{}{}/", self.relative_path, entry.name));
        Self::new(self.disk.clone(), path, names, Some(self.clone()), entry)
    }

    /// A shared folder mounted in this directory. Returns `Invalid` for a mount cycle.
    pub(super) fn shared(self: &Arc<Self>, namespace: NamespaceId, entry: Entry) -> Result<Self> {
        let mut above = std::iter::successors(Some(self), |dir| dir.parent.as_ref());
        if above.any(|dir| dir.namespace == Some(namespace)) {
            return Err(Error::invalid("this shared folder is mounted inside itself"));
        }
        let mut dir = self.child(Path::root(), entry);
        dir.namespace = Some(namespace);
        Ok(dir)
    }

    fn new(
        disk: Arc<dyn Disk>,
        path: Path,
        (local_path, relative_path): (PathBuf, String),
        parent: Option<Arc<Dir>>,
        Entry { attributes, .. }: Entry,
    ) -> Self {
        let (has_changed, has_kept, state) = Default::default();
        let pending_count = AtomicUsize::new(1);
        let namespace = parent.as_ref().and_then(|parent| parent.namespace);
        Self {
            disk,
            path,
            namespace,
            local_path,
            relative_path,
            parent,
            attributes,
            pending_count,
            has_changed,
            has_kept,
            state,
        }
    }

    /// Prepares the directory on first use. Blocking.
    pub(super) fn enter(
        &self,
        options: &TransferOptions,
        stored: StoredIgnoreFile,
        report: &mut TreeReport,
    ) -> Result<()> {
        if self.state().is_entered {
            return Ok(());
        }
        let entered = match self.existing_metadata()? {
            Some(found) => {
                // The top is only a container for the download.
                let mode = refill_modes(&self.attributes, found.mode).1.or(found.mode);
                report.keep_mode(
                    &self.local_path,
                    mode.filter(|_| self.parent.is_some()),
                    self.attributes.mode,
                );
                self.open(&found, options)?
            }
            None => {
                if options.dry_run {
                    let (kind, path) = (Kind::Dir, self.local_path.display().to_string());
                    report.items.push(Item { change: Change::Create, kind, path });
                } else {
                    self.create()?;
                }
                let stored =
                    self.attributes.mode.filter(|mode| filling_mode(&self.attributes) != Some(*mode));
                DirState { mode_after: stored.filter(|_| !options.dry_run), ..DirState::default() }
            }
        };
        // Read the rules first: the download may overwrite the local ignore file.
        let rules = if options.delete { self.read_rules(stored, report) } else { Rules::default() };
        let taken =
            if options.dry_run { TakenNames::with_rules(NameRules::NATIVE) } else { TakenNames::default() };
        *self.state() = DirState { is_entered: true, rules, taken, ..entered };
        report.dirs += 1;
        Ok(())
    }

    /// Combines the inherited rules with the directory's own.
    fn read_rules(&self, stored: StoredIgnoreFile, report: &mut TreeReport) -> Rules {
        let above = self.parent.as_ref().map(|parent| parent.rules_and_device().0).unwrap_or_default();
        let rules = above.with_local(&*self.disk, &self.local_path, &self.relative_path);
        let rules = rules.and_then(|rules| match stored {
            Some(bytes) => rules.with_stored(&bytes?, &self.relative_path),
            None => Ok(rules),
        });
        rules.unwrap_or_else(|e| {
            report.fail(self.local_path.clone(), e.context("nothing in it is removed"));
            Rules::unknown()
        })
    }

    /// Metadata of the existing entry; fails if it cannot be used as the directory.
    fn existing_metadata(&self) -> Result<Option<Metadata>> {
        let found = existing_metadata(&*self.disk, &self.local_path)?;
        let is_named_link = self.parent.is_none()
            && found.is_some_and(|found| found.kind == FileKind::Symlink)
            && self.disk.read_dir(&self.local_path).is_ok();
        if !is_named_link {
            check_destination(Kind::Dir, found.as_ref())?;
        }
        Ok(found)
    }

    fn create(&self) -> Result<()> {
        match &self.parent {
            Some(parent) => {
                parent.touch();
                self.disk.create_dir_all(&self.local_path).map_err(local)?;
            }
            None => self.disk.create_dir_durably(&self.local_path).map_err(local)?,
        }
        self.touch();
        match filling_mode(&self.attributes) {
            Some(mode) => set_attributes(&*self.disk, &self.local_path, Some(mode), None).map_err(local),
            None => Ok(()),
        }
    }

    fn open(&self, found: &Metadata, options: &TransferOptions) -> Result<DirState> {
        let (before, mode_after) = refill_modes(&self.attributes, found.mode.filter(|_| found.is_dir()));
        if !options.dry_run && before.is_some() {
            // If this fails, writing the entries reports the error.
            let _ = self.disk.set_attributes(&self.local_path, before, None);
        }
        let names = self.disk.read_dir(&self.local_path).map_err(local)?;
        let leftovers = names.iter().filter(|name| is_partial(name)).cloned().collect();
        let extraneous = if options.delete { names.into_iter().collect() } else { BTreeSet::new() };
        let mode_after = mode_after.filter(|_| !options.dry_run);
        let device = self.disk.metadata(&self.local_path.join(".")).map_err(local)?.device;
        Ok(DirState { extraneous, leftovers, mode_after, device, ..DirState::default() })
    }

    /// Temporary files that killed processes may have left here.
    pub(super) fn leftovers(&self) -> Arc<[OsString]> {
        self.state().leftovers.clone()
    }

    /// Keeps the local name of an entry that exists in the source.
    pub(super) fn keep(&self, name: &str) {
        let mut state = self.state();
        state.has_entries = true;
        state.extraneous.remove(std::ffi::OsStr::new(name));
    }

    /// Reserves a local name for one entry.
    pub(super) fn take(&self, name: &str) -> Result<()> {
        self.state().taken.take(name, || self.name_rules())
    }

    fn name_rules(&self) -> NameRules {
        probe_rules(&*self.disk, &self.local_path)
    }

    /// Marks the source listing complete; the remaining local names are extraneous.
    pub(super) fn end_listing(&self) {
        self.state().is_listed = true;
    }

    /// The directory's deletion rules and device id.
    pub(super) fn rules_and_device(&self) -> (Rules, u64) {
        let state = self.state();
        (state.rules.clone(), state.device)
    }

    /// Records, here and in all ancestors, that an ignore rule protected an entry or may have.
    pub(super) fn mark_kept(&self) {
        let mut next = Some(self);
        while let Some(dir) = next {
            dir.has_kept.store(true, Relaxed);
            next = dir.parent.as_deref();
        }
    }

    /// Marks the directory as modified, so that it is synced at the end.
    pub(super) fn touch(&self) {
        self.has_changed.store(true, Relaxed);
    }

    /// Registers more pending work.
    pub(super) fn add_pending(&self, count: usize) {
        self.pending_count.fetch_add(count, Relaxed);
    }

    /// Completes one pending item. Returns true if it was the last.
    pub(super) fn complete_item(&self) -> bool {
        self.pending_count.fetch_sub(1, Relaxed) == 1
    }

    /// Deletes extraneous entries, syncs the directory and sets its permissions and time. Call once all its
    /// entries are done. Blocking.
    pub(super) fn leave(&self, options: &TransferOptions, report: &mut TreeReport) {
        let state = std::mem::take(&mut *self.state());
        if !state.is_entered || !state.is_listed {
            self.mark_kept(); // Its contents are unknown.
        }
        if !state.is_entered {
            return; // Entering it failed, which has already been reported.
        }
        // An upload that skipped other file systems stores a mount point as an empty directory.
        let is_mount_point = self.parent.as_ref().is_some_and(|parent| parent.state().device != state.device);
        let mut removed = 0;
        if state.is_listed && (state.has_entries || !is_mount_point) {
            let mut remover = Remover { disk: &*self.disk, options, report, has_kept: false };
            let (rules, device) = (&state.rules, state.device);
            let within =
                ParentDir { local_path: &self.local_path, relative_path: &self.relative_path, rules, device };
            let (ignore_files, extraneous): (Vec<_>, Vec<_>) = state
                .extraneous
                .iter()
                .filter(|name| !is_partial(name) && !state.taken.has(name, || self.name_rules()))
                .partition(|name| *name == IGNORE_FILE);
            removed = extraneous.into_iter().filter(|name| remover.remove(within, name)).count();
            if remover.has_kept {
                self.mark_kept();
            }
            // An ignore file absent from the source is deleted once it protects nothing.
            let ignore_files = ignore_files.into_iter().filter(|_| !self.has_kept.load(Relaxed));
            removed += ignore_files.filter(|name| remover.remove(within, name)).count();
        }
        if options.dry_run {
            return;
        }
        sweep(&*self.disk, &self.local_path, &state.leftovers);
        let xattrs = self.refresh(Xattrs::of(options));
        for done in [xattrs, self.finish(removed > 0, state.mode_after)] {
            if let Err(e) = done {
                report.fail(self.local_path.clone(), e);
            }
        }
    }

    fn refresh(&self, xattrs: Xattrs) -> Result<()> {
        if xattrs.are_missing(&*self.disk, &self.local_path, &self.attributes)? {
            xattrs.set(&*self.disk, &self.local_path, &self.attributes)?;
        }
        Ok(())
    }

    fn finish(&self, has_removed: bool, mode: Option<u16>) -> Result<()> {
        if has_removed || self.has_changed.load(Relaxed) {
            self.disk.sync_dir(&self.local_path).map_err(local)?;
        }
        let found = self.disk.metadata(&self.local_path).map_err(local)?;
        let modified = modified(&self.attributes);
        let modified = modified.filter(|time| !is_same_mtime(*time, found.modified) && found.is_dir());
        if mode.is_none() && modified.is_none() {
            return Ok(());
        }
        match set_attributes(&*self.disk, &self.local_path, mode, modified).map_err(local) {
            // Another user's directory, such as /tmp, is only a container for the download.
            Err(e) if e.kind() == ErrorKind::Denied && !found.is_own => Ok(()),
            done => done,
        }
    }

    fn state(&self) -> MutexGuard<'_, DirState> {
        self.state.lock().expect("lock poisoned")
    }
}

impl Drop for Dir {
    fn drop(&mut self) {
        // After an error or cancellation, restore the permissions we widened.
        let mode = self.state.get_mut().ok().and_then(|state| state.mode_after);
        if mode.is_some() {
            let _ = self.disk.set_attributes(&self.local_path, mode, None);
        }
    }
}
