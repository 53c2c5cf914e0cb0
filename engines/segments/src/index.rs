//! The shard index: record locations, cached in a key-value store.
//!
//! Owns: the index rows and the checkpoint up to which they are complete. Entries, totals and checkpoint
//! change in one batch, so any state that survives a crash is a consistent earlier one.
//! Knows nothing of: files. Everything here can be rebuilt from the segments.
//!
//! The rows are in `docs/internals/formats/disk-index.md`.

pub(crate) mod change;
pub(crate) mod home;
pub(crate) mod row;
pub(crate) mod tables;

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, RwLock};

use env::Disk;
use kv::Kv;
use types::{Error, ErrorKind, Result};

pub(crate) use change::IndexChange;
pub(crate) use row::{Entry, Gap, Loss, ShardState, Totals, Usage};
pub(crate) use tables::{Damage, Tables};

/// Opens the store of an index in a directory.
pub(crate) type OpenKv = Arc<dyn Fn(&Path) -> Result<Arc<dyn Kv>> + Send + Sync>;

/// The state of the index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    /// Covers every record.
    Ready,
    /// Unusable; to be discarded.
    Lost,
    /// Incomplete for segments before this one. Newer writes go to a separate table.
    Rebuilding { before: u32 },
}

/// A disk's index, which may be replaced while the disk is in use.
pub(crate) struct ShardIndex {
    open: OpenKv,
    /// The disk's root, unless it lies apart.
    pub(crate) dir: PathBuf,
    current: RwLock<Current>,
}

struct Current {
    tables: Tables,
    mode: Mode,
    path: PathBuf,
}

impl fmt::Debug for ShardIndex {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ShardIndex({:?})", self.mode())
    }
}

impl ShardIndex {
    /// Opens the newest index in the directory `root`, or creates one. A damaged one is discarded.
    pub(crate) fn open(disk: &dyn Disk, root: &Path, open: OpenKv) -> Result<Self> {
        let old = paths(disk, root)?;
        let path = old.last().cloned().unwrap_or_else(|| root.join(NAME));
        for path in old.iter().rev().skip(1) {
            disk.remove_dir_all(path)?;
        }
        let kv = match open(&path) {
            Err(error) if error.kind() == ErrorKind::Corrupt && disk.exists(&path) => {
                tracing::warn!("disk {}: {error}; rebuilding the index", root.display());
                disk.remove_dir_all(&path)?;
                open(&path)?
            }
            opened => opened?,
        };
        let current = Current { tables: Tables::new(kv), mode: Mode::Lost, path };
        Ok(Self { open, dir: root.to_owned(), current: RwLock::new(current) })
    }

    /// The tables as they are, complete or not.
    pub(crate) fn tables(&self) -> Tables {
        self.read().tables.clone()
    }

    pub(crate) fn mode(&self) -> Mode {
        self.read().mode
    }

    /// The tables and their state, read atomically.
    pub(crate) fn view(&self) -> (Tables, Mode) {
        let current = self.read();
        (current.tables.clone(), current.mode)
    }

    pub(crate) fn set_mode(&self, mode: Mode) {
        self.write().mode = mode;
    }

    /// Marks these tables unusable, unless they have already been replaced.
    pub(crate) fn lose(&self, tables: &Tables) {
        let mut current = self.write();
        if current.tables.is_same(tables) {
            current.mode = Mode::Lost;
        }
    }

    /// Replaces this index, however damaged, with an empty one.
    pub(crate) fn replace(&self, disk: &dyn Disk, before: u32) -> Result<()> {
        let number = paths(disk, &self.dir)?.last().and_then(|path| number(path)).unwrap_or(0);
        let path = self.dir.join(format!("{NAME}-{}", number + 1));
        disk.create_dir_durably(&path)?;
        let tables = Tables::new((self.open)(&path)?);
        tables.clear()?;
        let new = Current { tables, mode: Mode::Rebuilding { before }, path };
        let old = std::mem::replace(&mut *self.write(), new);
        if disk.exists(&old.path) {
            // Current readers keep its files open. Anything left is removed at the next start.
            let _ = disk.remove_dir_all(&old.path);
        }
        Ok(())
    }

    fn read(&self) -> std::sync::RwLockReadGuard<'_, Current> {
        self.current.read().expect("never poisoned: no panic inside")
    }

    fn write(&self) -> std::sync::RwLockWriteGuard<'_, Current> {
        self.current.write().expect("never poisoned: no panic inside")
    }
}

/// The error returned while the index is incomplete.
pub(crate) fn index_unavailable() -> Error {
    Error::unavailable("the index of this disk is being rebuilt; ask another disk, or try again later")
}

/// Name of a disk's first index directory. Later ones append a number.
const NAME: &str = "index";

/// Directories that hold an index, oldest first.
fn paths(disk: &dyn Disk, root: &Path) -> Result<Vec<PathBuf>> {
    let names = disk.read_dir(root)?;
    let mut found: Vec<PathBuf> =
        names.into_iter().map(|name| root.join(name)).filter(|path| number(path).is_some()).collect();
    found.sort_by_key(|path| number(path));
    Ok(found)
}

fn number(path: &Path) -> Option<u32> {
    let rest = path.file_name()?.to_str()?.strip_prefix(NAME)?;
    if rest.is_empty() { Some(0) } else { rest.strip_prefix('-')?.parse().ok() }
}
