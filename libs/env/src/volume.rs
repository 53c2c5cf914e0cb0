//! A file system that holds a user's folder, which other programs change concurrently.
//!
//! Owns: the calls that make this safe: file identity, renames that never overwrite, and change notification.
//! All calls block.

#[cfg(target_os = "linux")]
mod kinds;
#[cfg(not(target_os = "linux"))]
pub(crate) mod notified;
#[cfg(unix)]
mod real;
#[cfg(target_os = "linux")]
mod watch;

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use types::Nanos;

use crate::disk::{Disk, File, FileKind};

/// The bits of a mode that allow writing.
pub const WRITE_BITS: u16 = 0o222;

/// A [`Disk`] that is shared with the user's programs.
pub trait Volume: Disk {
    /// The status of `path`, without following a symlink.
    fn stat(&self, path: &Path) -> io::Result<FileStatus>;
    /// The entries of a directory, in any order. Omits entries that vanish meanwhile.
    fn list(&self, dir: &Path) -> io::Result<Vec<(OsString, FileStatus)>>;
    /// Opens a file for reading and writing, creating it with the user's default permissions if it is missing.
    fn create(&self, path: &Path) -> io::Result<Arc<dyn File>>;
    /// Creates one directory; `AlreadyExists` if the name is taken.
    fn create_dir(&self, path: &Path) -> io::Result<()>;
    /// Renames an entry; `AlreadyExists` if the target is taken.
    fn rename_new(&self, source: &Path, target: &Path) -> io::Result<()>;
    /// Swaps two entries atomically; `Unsupported` if the file system cannot.
    fn exchange(&self, a: &Path, b: &Path) -> io::Result<()>;
    /// Starts change notification. `sink` is called from another thread until the watcher is dropped.
    fn watcher(&self, sink: HintSink) -> io::Result<Box<dyn Watcher>>;
    /// Whether a program has the file open for writing, or mapped. False if that cannot be found out: on a network
    /// file system, for another user's file, or on macOS.
    fn has_writer(&self, path: &Path) -> bool;
    /// What the file system that holds `path` is known to guarantee.
    fn guarantees(&self, path: &Path) -> io::Result<Guarantees>;
    /// Sets the write bits of a file's mode, and leaves the others. On Windows, 0 makes it read-only.
    fn set_write_bits(&self, path: &Path, bits: u16) -> io::Result<()> {
        self.set_attributes(path, Some(self.stat(path)?.mode & !WRITE_BITS | bits), None)
    }
    /// Whether names must be valid on Windows.
    fn has_windows_names(&self) -> bool {
        cfg!(windows)
    }
}

/// What can be relied on in a file system.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Guarantees {
    /// A [`FileId`] lasts as long as its file. FAT and many FUSE drivers number entries as they load them.
    pub keeps_ids: bool,
    /// Every change passes through this kernel, so a [`Watcher`] hears of it.
    pub reports_changes: bool,
}

/// Receives the hints of a [`Watcher`].
pub type HintSink = Box<dyn Fn(Hint) + Send + Sync>;

/// Reports changes in the directories given to it.
pub trait Watcher: Send {
    /// Watches the entries of the directory that is now at `dir`. Call it before listing the directory, and again
    /// after it has moved. `QuotaExceeded` if the system's limit on watches has been reached.
    fn watch(&mut self, dir: &Path) -> io::Result<()>;
}

/// A hint to rescan the file system. It guarantees nothing about the current state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Hint {
    /// The entry was created, renamed or removed, or its attributes changed.
    Changed(PathBuf),
    /// The file is being written; on Linux, `Closed` follows.
    Writing(PathBuf),
    /// A writer has closed the file. Writes through a mapping may have left no other trace, not even a timestamp.
    Closed(PathBuf),
    /// Events were lost.
    Overflow,
}

/// Identifies a file across renames. The birth time tells a reused inode number from the original.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct FileId {
    /// Unique among the existing files of a file system.
    pub inode: u64,
    /// Zero where the file system does not record it, and on Windows, which passes it on to a file's successor.
    pub born: Nanos,
}

/// What `stat` reports about an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileStatus {
    /// Stays the same when the entry is renamed or written.
    pub id: FileId,
    /// A symlink is reported as such, whatever it points to.
    pub kind: FileKind,
    /// Length in bytes.
    pub size: u64,
    /// Last change of the content. Programs can set it.
    pub modified: Nanos,
    /// Last change of content, attributes or name. Programs cannot set it.
    pub changed: Nanos,
    /// Permission bits. On Windows, they tell only whether a file is read-only.
    pub mode: u16,
}

/// This machine's file system.
pub fn real() -> Arc<dyn Volume> {
    Arc::new(crate::disk::RealDisk)
}

/// Gives `target` the content of `source` without copying it, on file systems with reflinks such as XFS and btrfs.
/// After an error, `target` may hold a part of it.
#[cfg_attr(not(target_os = "linux"), expect(unused_variables))]
pub fn reflink(source: &dyn File, target: &dyn File) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    if let (Some(source), Some(target)) = (source.descriptor(), target.descriptor()) {
        return Ok(rustix::fs::ioctl_ficlone(target, source)?);
    }
    Err(io::ErrorKind::Unsupported.into())
}
