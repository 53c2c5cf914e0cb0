//! Brings the local tree up to date with the disk.
//!
//! Owns: which directories to scan, and watching them. An entry counts as deleted only if its directory was
//! read successfully and it turned up nowhere else in the same scan.
//! Knows nothing of: the cluster. Blocking.

mod evidence;
mod identify;
mod renumbered;
mod working_files;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};

use client::{IgnoreFiles, NameRules};
use env::volume::{FileStatus, Watcher};
use proto::namespace::Kind;
use rules::git::{CONFIG, REFTABLE, is_repository_mark};
use rules::ignore::{IGNORE_FILE, check_size, waiting_rules, with_file};
use types::{Nanos, Result};

use self::evidence::Evidence;
use crate::hints::DuePaths;
use crate::item::{Fingerprint, Item, ItemId, Location, ROOT, Side, local_kind};
use crate::local::LocalFolder;
use crate::rewrite::remove_tree;
use crate::store::Store;
use crate::trees::Trees;

/// State that is kept between scans.
pub struct Scanner {
    watcher: Option<Box<dyn Watcher>>,
    /// Why changes may go unnoticed, so that the folder has to be scanned periodically.
    pub unwatched: Option<String>,
    /// Directories to scan with everything below them.
    pub trees: BTreeSet<ItemId>,
    /// Entries that cannot be synced, with the reason. An empty name stands for the directory itself.
    pub skipped: BTreeMap<Location, String>,
    /// Set until the next scan if changes may have gone unreported since this time.
    pub gap: Option<Nanos>,
    /// The files whose time has changed while their size has not.
    pub retimed: Vec<ItemId>,
    /// The other names of files that have changed. A write is reported only under the name that it used.
    pub linked: Vec<PathBuf>,
    /// The paths to scan again shortly, because a program may not be done with them.
    pub resting: Vec<PathBuf>,
    /// The owner files of office programs that were seen. They may have gone since.
    pub owner_files: BTreeSet<Location>,
    /// Likewise, the directories with work that was set aside.
    pub unsent_dirs: BTreeSet<Location>,
    defaults: IgnoreFiles,
}

impl Scanner {
    /// A scanner whose first scan covers the whole folder, which nobody has watched since `gap`.
    pub fn new(watcher: io::Result<Box<dyn Watcher>>, gap: Nanos) -> Self {
        let unwatched = watcher.as_ref().err().map(cannot_watch);
        let (watcher, trees) = (watcher.ok(), BTreeSet::from([ROOT]));
        let (skipped, retimed, linked, owner_files) = Default::default();
        Self {
            watcher,
            unwatched,
            trees,
            skipped,
            gap: Some(gap),
            retimed,
            linked,
            owner_files,
            resting: Vec::new(),
            unsent_dirs: BTreeSet::new(),
            defaults: waiting_rules(),
        }
    }

    /// Scans the hinted paths and the pending trees. Returns whether anything has vanished.
    pub fn scan(
        &mut self,
        folder: &LocalFolder,
        store: &mut Store,
        hints: &DuePaths,
        now: Nanos,
    ) -> Result<bool> {
        let stack = std::mem::take(&mut self.trees).into_iter().collect::<Vec<_>>();
        let is_complete = stack.contains(&ROOT);
        let ((missing, rules, evidence), gap) = (Default::default(), self.gap.take());
        let mut scan =
            Scan { scanner: self, folder, store, hints, gap, missing, stack, rules, evidence, now };
        if is_complete {
            scan.stack = vec![ROOT];
        } else {
            scan.follow()?;
        }
        scan.finish()
    }

    /// The ignore rules for the entries of a directory, and the prefix of their paths. The inner error is that of
    /// a bad ignore file.
    pub fn rules(
        &self,
        folder: &LocalFolder,
        store: &Store,
        dir: ItemId,
    ) -> Result<Result<(IgnoreFiles, String)>> {
        self.rules_without(folder, store, dir, None)
    }

    /// The same, as if the directory at the path `dropped` had no ignore file.
    pub fn rules_without(
        &self,
        folder: &LocalFolder,
        store: &Store,
        dir: ItemId,
        dropped: Option<&Path>,
    ) -> Result<Result<(IgnoreFiles, String)>> {
        Self::rules_above(self.defaults.clone(), (folder, store), dir, dropped)
    }

    /// Adds the ignore files to some built-in rules.
    fn rules_above(
        mut rules: IgnoreFiles,
        (folder, store): (&LocalFolder, &Store),
        dir: ItemId,
        dropped: Option<&Path>,
    ) -> Result<Result<(IgnoreFiles, String)>> {
        let (mut prefix, mut path) = (String::new(), folder.root.clone());
        let relative = store.path(Side::Local, dir)?;
        let mut names = relative.split('/').filter(|name| !name.is_empty());
        loop {
            if let Some(content) = read_ignore_file(folder, &path).filter(|_| dropped != Some(&path)) {
                match with_file(&rules, &prefix, content.as_deref().map_err(Clone::clone)) {
                    Ok(more) => rules = more,
                    Err(error) => return Ok(Err(error)),
                }
            }
            let Some(name) = names.next() else { return Ok(Ok((rules, prefix))) };
            prefix = format!("{prefix}{name}/");
            path.push(&*folder.rules.to_disk(name));
        }
    }
}

/// One scan in progress.
struct Scan<'a> {
    scanner: &'a mut Scanner,
    folder: &'a LocalFolder,
    store: &'a mut Store,
    hints: &'a DuePaths,
    /// See [`Scanner::gap`].
    gap: Option<Nanos>,
    evidence: Evidence,
    /// The wall-clock time.
    now: Nanos,
    /// Items that are not where they were. They may still turn up elsewhere.
    missing: BTreeSet<ItemId>,
    /// Directories to scan with everything below them.
    stack: Vec<ItemId>,
    /// The ignore rules of the directory that last needed them.
    rules: Option<(ItemId, Result<(IgnoreFiles, String)>)>,
}

impl Scan<'_> {
    /// Examines the hinted entries, parents first, so that a directory's move is known before its contents.
    fn follow(&mut self) -> Result<()> {
        let mut dirs: BTreeMap<(usize, &Path), BTreeSet<OsString>> = BTreeMap::new();
        let (hints, root) = (self.hints, &self.folder.root);
        for path in hints.all.iter().filter_map(|path| path.strip_prefix(root).ok()) {
            match path.parent().zip(path.file_name()) {
                Some((dir, name)) => {
                    _ = dirs.entry((dir.iter().count(), dir)).or_default().insert(name.into())
                }
                None => _ = self.scanner.trees.insert(ROOT),
            }
        }
        for ((_, path), names) in dirs {
            // A directory that is unknown or has been replaced is scanned as a whole when its parent sees it.
            let mut dir = ROOT;
            let mut rest = path.iter();
            let names = loop {
                let Some(name) = rest.next() else { break names };
                match self.known(dir, name)?.into_iter().find(|(id, item)| self.is_in_place(*id, item)) {
                    Some((id, item)) if item.kind == Kind::Dir => dir = id,
                    _ => break BTreeSet::from([name.to_owned()]),
                }
            };
            self.examine_names(dir, names)?;
        }
        Ok(())
    }

    fn finish(mut self) -> Result<bool> {
        loop {
            while let Some(dir) = self.stack.pop() {
                self.examine_dir(dir, true)?;
            }
            if self.place_new_dirs()? {
                continue;
            }
            // A moved directory is scanned after its move has been sent, unless it may hold what is missing.
            if self.missing.is_empty() || self.scanner.trees.is_empty() {
                break;
            }
            self.stack.extend(std::mem::take(&mut self.scanner.trees));
        }
        self.place_new_files()?;
        for id in &self.missing {
            if self.store.find(*id)?.is_some_and(|item| item.local.is_some()) {
                remove_tree(self.store, Side::Local, *id)?;
            }
        }
        let is_there =
            |dir| dir == ROOT || matches!(self.store.find(dir), Ok(Some(item)) if item.local.is_some());
        self.scanner.skipped.retain(|at, _| is_there(at.parent));
        Ok(!self.missing.is_empty())
    }

    fn examine_names(&mut self, dir: ItemId, names: BTreeSet<OsString>) -> Result<()> {
        // These settle whether the directory is a repository, and so what was skipped in it.
        let is_proof = |name: &OsString| name == CONFIG || is_repository_mark(&name.to_string_lossy());
        let is_settled = names.iter().any(is_proof) && self.scanner.skipped.keys().any(|at| at.parent == dir);
        if is_settled || names.iter().any(|name| name == IGNORE_FILE || name == REFTABLE) {
            self.scanner.trees.insert(dir);
        }
        let (mut known, mut found, path) = (Vec::new(), Vec::new(), self.folder.path(self.store, dir)?);
        // Where names are compared loosely, only a listing reveals their exact spelling.
        let mut needs_listing = self.folder.rules != NameRules::default();
        for name in &names {
            known.extend(self.known(dir, name)?);
            self.scanner.skipped.remove(&Location { parent: dir, name: name.to_string_lossy().into() });
            match self.folder.volume.stat(&path.join(name)) {
                Ok(status) => found.push((name.clone(), status)),
                Err(e) => needs_listing |= e.kind() != io::ErrorKind::NotFound,
            }
        }
        let hinted_dirs: Vec<_> =
            known.iter().filter(|(_, item)| item.kind == Kind::Dir).map(|(id, _)| *id).collect();
        if needs_listing {
            self.examine_dir(dir, false)?;
        } else if self.is_dir_in_place(dir)? {
            self.compare(dir, &path, known, found, false)?;
        }
        // It may have been moved away and back, which ends its watch, or have become readable.
        self.scanner.trees.extend(hinted_dirs.into_iter().filter(|id| !self.missing.contains(id)));
        Ok(())
    }

    /// Compares a whole directory, and with `is_deep` queues its subdirectories.
    fn examine_dir(&mut self, dir: ItemId, is_deep: bool) -> Result<()> {
        if dir != ROOT
            && (self.missing.contains(&dir) || self.store.find(dir)?.is_none_or(|item| item.local.is_none()))
        {
            return Ok(());
        }
        let path = self.folder.path(self.store, dir)?;
        if is_deep {
            self.scanner.trees.remove(&dir);
            let watched = self.scanner.watcher.as_mut().map_or(Ok(()), |watcher| watcher.watch(&path));
            let is_dir_error =
                |e: &io::Error| matches!(e.kind(), io::ErrorKind::NotFound | io::ErrorKind::PermissionDenied);
            if let Some(error) = watched.err().filter(|error| !is_dir_error(error)) {
                self.scanner.unwatched = Some(cannot_watch(&error));
            }
        }
        let own = Location { parent: dir, name: String::new() };
        let reported = self.scanner.skipped.range(own.clone()..).take_while(|(at, _)| at.parent == dir);
        for at in reported.map(|(at, _)| at.clone()).collect::<Vec<_>>() {
            self.scanner.skipped.remove(&at);
        }
        let found = self.folder.volume.list(&path);
        // If it was moved, the entries may be another directory's. Its parent's watch reports what has happened to it.
        if !self.is_dir_in_place(dir)? {
            return Ok(());
        }
        match found {
            Ok(found) => self.compare(dir, &path, self.store.local_entries(dir)?, found, is_deep),
            Err(error) => {
                self.scanner.skipped.insert(own, format!("the directory cannot be read: {error}"));
                Ok(())
            }
        }
    }

    /// The local items that a name on disk may refer to.
    fn known(&self, dir: ItemId, name: &std::ffi::OsStr) -> Result<Vec<(ItemId, Item)>> {
        let Some(name) = name.to_str() else { return Ok(Vec::new()) };
        let at = Location { parent: dir, name: self.folder.rules.to_cluster(name) };
        let found = self.store.occupants(Side::Local, &at, self.folder.rules)?;
        Ok(found.into_iter().map(|(id, item)| (id, (*item).clone())).collect())
    }

    fn is_dir_in_place(&self, dir: ItemId) -> Result<bool> {
        Ok(dir == ROOT || self.store.find(dir)?.is_some_and(|item| self.is_in_place(dir, &item)))
    }

    /// Whether the item's path still leads to the same file.
    fn is_in_place(&self, id: ItemId, item: &Item) -> bool {
        let status = || self.folder.volume.stat(&self.folder.path(self.store, id).ok()?).ok();
        item.local.is_some()
            && !self.missing.contains(&id)
            && status().is_some_and(|status| is_file_of(item, &status))
    }
}

fn is_file_of(item: &Item, status: &FileStatus) -> bool {
    local_kind(status) == Some(item.kind)
        && item.fingerprint.is_some_and(|fingerprint| fingerprint.is_same_file(&Fingerprint::from(status)))
}

fn read_ignore_file(folder: &LocalFolder, dir: &Path) -> Option<Result<Vec<u8>>> {
    let path = dir.join(IGNORE_FILE);
    let status = folder.volume.stat(&path).ok().filter(|status| status.kind == env::FileKind::File)?;
    Some(check_size(status.size).and_then(|()| Ok(folder.volume.read(&path)?)))
}

fn cannot_watch(error: &io::Error) -> String {
    let advice = match error.kind() {
        io::ErrorKind::QuotaExceeded => "raise the sysctl fs.inotify.max_user_watches".to_owned(),
        _ => error.to_string(),
    };
    format!("the folder cannot be watched, so it is scanned periodically: {advice}")
}
