//! Files, as a trait with two implementations that pass the same conformance suite.
//!
//! All calls block, so use a dedicated thread or [`crate::task::blocking`].

mod cause;
mod codes;
mod conformance;
mod entry;
mod faulty;
mod private;
#[cfg(unix)]
mod real;
mod sim;

use std::ffi::{OsStr, OsString};
use std::fmt::Debug;
use std::io;
use std::ops::Range;
#[cfg(unix)]
use std::os::fd::BorrowedFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use types::Nanos;

#[cfg(windows)]
pub use crate::windows::files::RealDisk;
pub use cause::Cause;
pub use entry::{FileKind, Metadata};
pub(crate) use faulty::real_or_faulty;
pub use faulty::{FAULTS_VARIABLE, FaultyDisk};
pub use private::close_to_others;
#[cfg(unix)]
pub use real::RealDisk;
#[cfg(unix)]
pub(crate) use real::RealFile;
pub use sim::{DiskCounts, DiskFault, DiskFaults, DiskImage, FaultRule, SimDisk, When};

/// How to open a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenMode {
    /// An existing file, for reading.
    Read,
    /// Like `Read`, for user files: fails on a symlink and never blocks on a pipe.
    ReadEntry,
    /// An existing file, for reading and writing.
    ReadWrite,
    /// For reading and writing; created when missing.
    Create,
    /// For reading and writing; an existing file is an error.
    CreateNew,
}

/// Space on a file system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Space {
    /// Bytes that can still be written.
    pub free: u64,
    /// Used plus free bytes, excluding those reserved for the system.
    pub total: u64,
}

/// A file system.
pub trait Disk: Send + Sync + Debug {
    /// Opens a file.
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>>;
    /// Metadata of `path`, without following a symlink.
    fn metadata(&self, path: &Path) -> io::Result<Metadata>;
    /// Names in a directory, sorted.
    fn read_dir(&self, path: &Path) -> io::Result<Vec<OsString>>;
    /// Creates a directory and its missing parents, not durably.
    fn create_dir_all(&self, path: &Path) -> io::Result<()>;
    /// Renames a file or directory, replacing a file at `target`. Durable after [`Disk::sync_dir`] of the parent.
    fn rename(&self, source: &Path, target: &Path) -> io::Result<()>;
    /// Removes a file.
    fn remove_file(&self, path: &Path) -> io::Result<()>;
    /// Removes a directory and everything in it.
    fn remove_dir_all(&self, path: &Path) -> io::Result<()>;
    /// Makes creations, renames and removals in this directory durable.
    fn sync_dir(&self, path: &Path) -> io::Result<()>;
    /// Syncs the whole file system that holds `path`, which is cheaper than syncing many files. Check each
    /// file with [`File::check_written`] afterwards. Returns false if unsupported.
    fn sync_all(&self, _path: &Path) -> io::Result<bool> {
        Ok(false)
    }
    /// [`Self::sync_dir`] for one of many directories. [`Self::flush_drive`] must follow them.
    fn write_back_dir(&self, path: &Path) -> io::Result<()> {
        self.sync_dir(path)
    }
    /// Makes durable what was written back to the drive that holds the directory `path`. Only macOS leaves it in the drive's
    /// cache until then, since a flush there takes milliseconds.
    fn flush_drive(&self, _path: &Path) -> io::Result<()> {
        Ok(())
    }
    /// Space on the file system that holds `path`.
    fn space(&self, path: &Path) -> io::Result<Space>;

    /// Removes an empty directory.
    fn remove_dir(&self, _path: &Path) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
    /// The target of a symbolic link.
    fn read_link(&self, _path: &Path) -> io::Result<PathBuf> {
        Err(io::ErrorKind::Unsupported.into())
    }
    /// Creates a symbolic link; fails if `path` exists.
    fn symlink(&self, _target: &Path, _path: &Path) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
    /// Creates a hard link; fails if `path` exists.
    fn hard_link(&self, _source: &Path, _path: &Path) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
    /// Sets the permissions and modification time, if given. For a symlink, sets only its own time.
    fn set_attributes(&self, _path: &Path, _mode: Option<u16>, _modified: Option<Nanos>) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
    /// Extended attributes sorted by name; empty if unsupported. Privileged attributes are listed only for
    /// root.
    fn xattrs(&self, _path: &Path) -> io::Result<Vec<(OsString, Vec<u8>)>> {
        Ok(Vec::new())
    }
    /// Sets an extended attribute.
    fn set_xattr(&self, _path: &Path, _name: &OsStr, _value: &[u8]) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
    /// Gives a new file what this machine keeps with the one that it will replace: owner, group, access list, extended
    /// attributes and, on Windows, streams, flags and encryption. If `model` is a directory, it gets the access list and
    /// group of a file that is created there. Mode bits may change with an access list.
    fn inherit(&self, _model: &Path, _new: &Path) -> io::Result<()> {
        Ok(())
    }

    /// Extra simulated latency of the next operation; `None` while the disk hangs. Zero for a real disk.
    fn delay(&self) -> Option<Duration> {
        Some(Duration::ZERO)
    }

    /// Whether `path` exists.
    fn exists(&self, path: &Path) -> bool {
        self.metadata(path).is_ok()
    }

    /// As [`Disk::create_dir_all`], for directories that must still be there after a crash.
    fn create_dir_durably(&self, path: &Path) -> io::Result<()> {
        let ancestors: Vec<&Path> = path.ancestors().filter(|dir| dir.file_name().is_some()).collect();
        let missing = ancestors.iter().take_while(|dir| !self.exists(dir)).count();
        // A killed process may have created the deepest existing directory without syncing it. An unreadable
        // parent cannot be ours.
        if let Some(parent) = ancestors.get(missing).and_then(|dir| dir.parent())
            && let Err(error) = self.sync_dir(parent)
            && error.kind() != io::ErrorKind::PermissionDenied
        {
            return Err(error);
        }
        for dir in ancestors[..missing].iter().rev() {
            self.create_dir_all(dir)?;
            self.sync_dir(dir.parent().unwrap_or(Path::new("")))?;
        }
        Ok(())
    }

    /// The whole content of a file.
    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        let file = self.open(path, OpenMode::Read)?;
        let mut bytes = vec![0; file.len()? as usize];
        file.read_exact_at(&mut bytes, 0)?;
        Ok(bytes)
    }

    /// Replaces a file so that after a crash it holds either the old or the new content, durable on return.
    fn write_atomic(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let mut temporary = path.as_os_str().to_owned();
        temporary.push(".new");
        let temporary = Path::new(&temporary);
        if self.exists(temporary) {
            self.remove_file(temporary)?;
        }
        let file = self.open(temporary, OpenMode::CreateNew)?;
        file.write_at(&[bytes], 0)?;
        file.sync_data()?;
        self.rename(temporary, path)?;
        self.sync_dir(path.parent().unwrap_or(Path::new(".")))
    }
}

/// An open file. All methods take `&self`; positions are explicit.
pub trait File: Send + Sync + Debug {
    /// Reads up to `bytes.len()` bytes; 0 at the end of the file.
    fn read_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<usize>;
    /// Writes all parts consecutively, starting at `offset`.
    fn write_at(&self, parts: &[&[u8]], offset: u64) -> io::Result<()>;
    /// Makes all written bytes and the length durable.
    fn sync_data(&self) -> io::Result<()>;
    /// [`Self::sync_data`] for one of many files. [`Disk::flush_drive`] must follow them.
    fn write_back(&self) -> io::Result<()> {
        self.sync_data()
    }
    /// After [`Disk::sync_all`]: an error if bytes of this file did not reach the disk since it was opened.
    fn check_written(&self) -> io::Result<()> {
        self.sync_data()
    }
    /// Length in bytes.
    fn len(&self) -> io::Result<u64>;
    /// Truncates the file or extends it with zeros.
    fn set_len(&self, len: u64) -> io::Result<()>;
    /// Reserves space for `len` bytes without changing the length. Does nothing where that is not supported.
    fn allocate(&self, len: u64) -> io::Result<()>;
    /// Advises the system that these bytes need not stay in the page cache. It drops only whole pages that are on the disk.
    fn uncache(&self, range: Range<u64>);
    /// Locks the file for this handle until it is closed. False when another process (or handle) holds it.
    fn try_lock(&self) -> io::Result<bool>;

    /// Metadata of the open file, even if its path has been replaced.
    fn metadata(&self) -> io::Result<Metadata> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// The system's handle; `None` for a simulated file.
    #[cfg(unix)]
    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        None
    }

    /// Starts writing these bytes to the disk without waiting, so that a later sync has less to do.
    fn start_writeback(&self, _range: Range<u64>) {}

    /// The next data region at or after `offset`; `None` if only a hole remains. Without hole support, the
    /// rest of the file.
    fn next_data(&self, offset: u64) -> io::Result<Option<Range<u64>>> {
        let len = self.len()?;
        Ok((offset < len).then_some(offset..len))
    }

    /// Fills `bytes`; an error of kind `UnexpectedEof` when the file ends first.
    fn read_exact_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<()> {
        let mut done = 0;
        while done < bytes.len() {
            match self.read_at(&mut bytes[done..], offset + done as u64)? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                n => done += n,
            }
        }
        Ok(())
    }

    /// Appends up to `count` bytes to `bytes` and returns how many; 0 at the end of the file. Implementations may skip
    /// zeroing memory that they fill at once.
    fn read_append(&self, bytes: &mut BytesMut, count: usize, offset: u64) -> io::Result<usize> {
        let start = bytes.len();
        bytes.resize(start + count, 0);
        let read = self.read_at(&mut bytes[start..], offset);
        bytes.truncate(start + read.as_ref().map_or(0, |count| *count));
        read
    }

    /// Appends `count` bytes to `bytes` if they can all be had without waiting for the disk, and returns whether it did.
    /// It does not block, so async code may call it.
    fn read_cached(&self, _bytes: &mut Vec<u8>, _count: usize, _offset: u64) -> bool {
        false
    }

    /// Asks the system not to record this handle's reads, which would make them wait for the file system's journal.
    fn skip_access_times(&self) {}

    /// Appends `count` bytes to `bytes`; an error of kind `UnexpectedEof` when the file ends first.
    fn read_append_exact(&self, bytes: &mut BytesMut, count: usize, offset: u64) -> io::Result<()> {
        let mut done = 0;
        while done < count {
            match self.read_append(bytes, count - done, offset + done as u64)? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                n => done += n,
            }
        }
        Ok(())
    }

    /// Reads `count` bytes; an error of kind `UnexpectedEof` when the file ends first.
    fn read_bytes(&self, count: usize, offset: u64) -> io::Result<Bytes> {
        let mut bytes = BytesMut::with_capacity(count);
        self.read_append_exact(&mut bytes, count, offset).map(|()| bytes.freeze())
    }

    /// The same, but bypassing the page cache where the system can.
    fn read_uncached(&self, count: usize, offset: u64) -> io::Result<Bytes> {
        self.read_bytes(count, offset)
    }

    /// Whether the file is empty.
    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }
}
