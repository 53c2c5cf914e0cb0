//! A directory that every machine has mounted, and that outlives them all.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use env::disk::SimDisk;
use env::{Disk, File, Metadata, OpenMode, Space};
use types::NodeId;

/// Where it is mounted.
pub const ARCHIVE: &str = "/archive";

/// A second directory on it, which never fails.
const OFFSITE: &str = "/offsite";

/// The file system behind [`ARCHIVE`].
#[derive(Clone, Debug)]
pub struct Share {
    /// For looking at it, and damaging it.
    pub disk: SimDisk,
    down: Arc<Mutex<Option<PathBuf>>>,
    is_full: Arc<AtomicBool>,
    /// Who uses this handle.
    user: NodeId,
    /// The files that each node has created.
    created: Arc<Mutex<BTreeSet<(NodeId, PathBuf)>>>,
    /// How often each node has read or removed each file.
    used: Arc<Mutex<UseCounts>>,
    cut_off: Arc<Mutex<Option<NodeId>>>,
}

type UseCounts = BTreeMap<(NodeId, FileUse, PathBuf), usize>;

/// What a node does with a file that exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FileUse {
    /// Opens it for reading.
    Read,
    /// Counted only if that succeeds.
    Remove,
}

impl Share {
    /// An empty one.
    pub fn new(seed: u64) -> Self {
        let (down, is_full, created, used, cut_off) = Default::default();
        Self { disk: SimDisk::new(seed), down, is_full, user: NodeId(0), created, used, cut_off }
    }

    /// A node's handle.
    pub fn used_by(&self, user: NodeId) -> Self {
        Self { user, ..self.clone() }
    }

    /// How many files a node has created below a directory.
    pub fn created_count(&self, node: NodeId, dir: &str) -> usize {
        let created = self.created.lock().expect("lock poisoned");
        created.iter().filter(|(user, path)| *user == node && path.starts_with(dir)).count()
    }

    /// How often a node has used files whose paths contain a text.
    pub fn use_count(&self, node: NodeId, how: FileUse, text: &str) -> usize {
        let used = self.used.lock().expect("lock poisoned");
        let matches = |(user, kind, path): &(NodeId, FileUse, PathBuf)| {
            (*user, *kind) == (node, how) && path.to_string_lossy().contains(text)
        };
        used.iter().filter(|(key, _)| matches(key)).map(|(_, count)| count).sum()
    }

    fn note(&self, how: FileUse, path: &Path) {
        if path.starts_with(ARCHIVE) {
            *self
                .used
                .lock()
                .expect("lock poisoned")
                .entry((self.user, how, path.to_owned()))
                .or_default() += 1;
        }
    }

    /// Makes it fail for one node, or for none.
    pub fn cut_off(&self, node: Option<NodeId>) {
        *self.cut_off.lock().expect("lock poisoned") = node;
    }

    /// Makes it refuse new files, or take them again.
    pub fn set_full(&self, is_full: bool) {
        self.is_full.store(is_full, Ordering::Relaxed);
    }

    /// The files below a directory, except the writers' claims.
    pub fn objects(&self, dir: &Path) -> Vec<PathBuf> {
        let names = self.disk.read_dir(dir).unwrap_or_default().into_iter().filter(|name| name != ".claims");
        let below = |path: PathBuf| {
            if self.disk.metadata(&path).is_ok_and(|found| found.is_dir()) {
                self.objects(&path)
            } else {
                vec![path]
            }
        };
        names.flat_map(|name| below(dir.join(name))).collect()
    }

    /// Makes everything below a path fail, or nothing.
    pub fn fail(&self, path: Option<&str>) {
        *self.down.lock().expect("lock poisoned") = path.map(PathBuf::from);
    }
}

/// A machine's disk with the share mounted.
#[derive(Debug)]
pub struct Mounted(pub SimDisk, pub Share);

impl Mounted {
    fn at(&self, path: &Path) -> io::Result<&SimDisk> {
        if self.1.down.lock().expect("lock poisoned").as_ref().is_some_and(|down| path.starts_with(down)) {
            return Err(io::ErrorKind::TimedOut.into());
        }
        if path.starts_with(ARCHIVE) && *self.1.cut_off.lock().expect("lock poisoned") == Some(self.1.user) {
            return Err(io::ErrorKind::TimedOut.into());
        }
        Ok(if path.starts_with(ARCHIVE) || path.starts_with(OFFSITE) { &self.1.disk } else { &self.0 })
    }
}

impl Disk for Mounted {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        if path.starts_with(ARCHIVE) && mode == OpenMode::CreateNew && self.1.is_full.load(Ordering::Relaxed)
        {
            return Err(io::ErrorKind::StorageFull.into());
        }
        let file = self.at(path)?.open(path, mode)?;
        if mode == OpenMode::Read {
            self.1.note(FileUse::Read, path);
        }
        Ok(file)
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.at(path)?.metadata(path)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<OsString>> {
        self.at(path)?.read_dir(path)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.at(path)?.create_dir_all(path)
    }

    fn rename(&self, source: &Path, target: &Path) -> io::Result<()> {
        self.at(source)?.rename(source, target)?;
        if target.starts_with(ARCHIVE) {
            self.1.created.lock().expect("lock poisoned").insert((self.1.user, target.to_owned()));
        }
        Ok(())
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.at(path)?.remove_file(path).inspect(|()| self.1.note(FileUse::Remove, path))
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.at(path)?.remove_dir_all(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.at(path)?.sync_dir(path)
    }

    fn space(&self, path: &Path) -> io::Result<Space> {
        self.at(path)?.space(path)
    }

    fn delay(&self) -> Option<Duration> {
        self.0.delay()
    }
}
