//! The operating system's implementation of [`Volume`].

use std::ffi::OsString;
use std::fs;
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileTypeExt, MetadataExt, OpenOptionsExt};
use std::path::Path;
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use rustix::fs::{CWD, RenameFlags, renameat_with};
use rustix::io::Errno;
use types::Nanos;
use types::limits::MIB;

use super::watch::SystemWatcher;
use super::{FileId, FileStatus, HintSink, Volume, Watcher};
use crate::disk::{File, FileKind, RealDisk, RealFile};

impl Volume for RealDisk {
    fn stat(&self, path: &Path) -> io::Result<FileStatus> {
        Ok(status(&fs::symlink_metadata(path)?))
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<(OsString, FileStatus)>> {
        let mut entries = Vec::new();
        for entry in fs::read_dir(dir)? {
            let entry = entry?;
            match entry.metadata() {
                Ok(found) => entries.push((entry.file_name(), status(&found))),
                Err(e) if e.kind() == io::ErrorKind::NotFound => {}
                Err(e) => return Err(e),
            }
        }
        Ok(entries)
    }

    fn create(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        let mut options = fs::OpenOptions::new();
        options.read(true).write(true).create(true).custom_flags(libc::O_NOFOLLOW);
        Ok(Arc::new(RealFile(options.open(path)?)))
    }

    fn create_dir(&self, path: &Path) -> io::Result<()> {
        fs::create_dir(path)
    }

    fn rename_new(&self, source: &Path, target: &Path) -> io::Result<()> {
        match renameat_with(CWD, source, CWD, target, RenameFlags::NOREPLACE) {
            // Some network file systems lack the flag. Checking first leaves only a very short race.
            Err(Errno::INVAL | Errno::NOSYS | Errno::NOTSUP) => match fs::symlink_metadata(target) {
                Ok(_) => Err(io::ErrorKind::AlreadyExists.into()),
                Err(_) => fs::rename(source, target),
            },
            renamed => Ok(renamed?),
        }
    }

    fn exchange(&self, a: &Path, b: &Path) -> io::Result<()> {
        match renameat_with(CWD, a, CWD, b, RenameFlags::EXCHANGE) {
            Err(Errno::INVAL | Errno::NOSYS | Errno::NOTSUP) => Err(io::ErrorKind::Unsupported.into()),
            exchanged => Ok(exchanged?),
        }
    }

    fn watcher(&self, sink: HintSink) -> io::Result<Box<dyn Watcher>> {
        Ok(Box::new(SystemWatcher::start(sink)?))
    }
}

fn status(found: &fs::Metadata) -> FileStatus {
    let nanos = |seconds: i64, nanos| Nanos(seconds.saturating_mul(1_000_000_000).saturating_add(nanos));
    let born = found.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    let kind = found.file_type();
    FileStatus {
        id: FileId { inode: found.ino(), born: Nanos(born.map_or(0, |born| born.as_nanos() as i64)) },
        kind: match () {
            () if kind.is_file() => FileKind::File,
            () if kind.is_dir() => FileKind::Dir,
            () if kind.is_symlink() => FileKind::Symlink,
            () if kind.is_fifo() => FileKind::Pipe,
            () if kind.is_socket() => FileKind::Socket,
            () => FileKind::Device,
        },
        size: found.len(),
        modified: nanos(found.mtime(), found.mtime_nsec()),
        changed: nanos(found.ctime(), found.ctime_nsec()),
        mode: (found.mode() & 0o7777) as u16,
    }
}

/// Copies `range` of `source` to `target` at `offset`, inside the kernel where possible. File systems with
/// reflinks then share the blocks. `UnexpectedEof` if `source` ends first.
pub fn copy_range(
    source: &dyn File,
    range: Range<u64>,
    target: &dyn File,
    mut offset: u64,
) -> io::Result<()> {
    let Range { mut start, end } = range;
    #[cfg(target_os = "linux")]
    if let (Some(from), Some(to)) = (source.descriptor(), target.descriptor()) {
        while start < end {
            let count = (end - start) as usize;
            // The loop below continues after a failure, and reports it if it is real.
            if !matches!(
                rustix::fs::copy_file_range(from, Some(&mut start), to, Some(&mut offset), count),
                Ok(1..)
            ) {
                break;
            }
        }
    }
    let mut buffer = Vec::new();
    while start < end {
        buffer.resize((end - start).min(MIB as u64) as usize, 0);
        source.read_exact_at(&mut buffer, start)?;
        target.write_at(&[&buffer], offset)?;
        start += buffer.len() as u64;
        offset += buffer.len() as u64;
    }
    Ok(())
}
