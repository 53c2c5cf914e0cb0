//! [`Volume`] on Linux and macOS.

use std::ffi::OsString;
use std::fs;
use std::io;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::Path;
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use rustix::fs::{CWD, RenameFlags, renameat_with, statfs};
use rustix::io::Errno;
use types::Nanos;

#[cfg(target_os = "macos")]
use super::notified::SystemWatcher;
use super::{FileId, FileStatus, Guarantees, HintSink, Volume, Watcher};
#[cfg(target_os = "linux")]
use super::{kinds, watch::SystemWatcher};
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

    #[cfg(target_os = "linux")]
    fn has_writer(&self, path: &Path) -> bool {
        use rustix::fs::{StatFs, fstatfs};
        let flags = libc::O_NOFOLLOW | libc::O_NONBLOCK;
        fs::OpenOptions::new().read(true).custom_flags(flags).open(path).map(RealFile).is_ok_and(|file| {
            let has_local_leases = |found: StatFs| kinds::has_local_leases(found.f_type as u32);
            file.is_lease_refused() && fstatfs(&file.0).is_ok_and(has_local_leases)
        })
    }

    #[cfg(target_os = "linux")]
    fn guarantees(&self, path: &Path) -> io::Result<Guarantees> {
        Ok(kinds::guarantees(statfs(path)?.f_type as u32))
    }

    #[cfg(target_os = "macos")]
    fn has_writer(&self, _: &Path) -> bool {
        false
    }

    #[cfg(target_os = "macos")]
    fn guarantees(&self, path: &Path) -> io::Result<Guarantees> {
        let found = statfs(path)?;
        let name: Vec<u8> = found.f_fstypename.iter().map(|c| *c as u8).take_while(|c| *c != 0).collect();
        let is_local = found.f_flags & libc::MNT_LOCAL as u32 != 0;
        Ok(Guarantees { keeps_ids: matches!(&*name, b"apfs" | b"hfs"), reports_changes: is_local })
    }
}

fn status(found: &fs::Metadata) -> FileStatus {
    let nanos = |seconds: i64, nanos| Nanos(seconds.saturating_mul(1_000_000_000).saturating_add(nanos));
    let born = found.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    FileStatus {
        id: FileId { inode: found.ino(), born: Nanos(born.map_or(0, |born| born.as_nanos() as i64)) },
        kind: FileKind::of(found.file_type()),
        size: found.len(),
        modified: nanos(found.mtime(), found.mtime_nsec()),
        changed: nanos(found.ctime(), found.ctime_nsec()),
        mode: (found.mode() & 0o7777) as u16,
    }
}
