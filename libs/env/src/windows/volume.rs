//! [`Volume`] on Windows.

use std::ffi::OsString;
use std::fs;
use std::io::{self, ErrorKind};
use std::os::windows::fs::{MetadataExt, OpenOptionsExt};
use std::os::windows::io::AsRawHandle;
use std::path::Path;
use std::ptr::null_mut;
use std::sync::Arc;

use types::Nanos;
use windows_sys::Win32::Storage::FileSystem::{
    FILE_ATTRIBUTE_READONLY, FILE_FLAG_OPEN_REPARSE_POINT, FILE_READ_ATTRIBUTES, FILE_SHARE_DELETE,
    FILE_SHARE_READ, GetVolumeInformationByHandleW, MoveFileExW,
};

use super::files::{RealDisk, describe, entries, explain, nanos, open_entry, open_file};
use super::verbatim;
use super::{check, inherit, narrow, wide};
use crate::disk::{Disk, File, FileKind};
use crate::volume::notified::SystemWatcher;
use crate::volume::{FileId, FileStatus, Guarantees, HintSink, Volume, WRITE_BITS, Watcher};

impl Volume for RealDisk {
    fn stat(&self, path: &Path) -> io::Result<FileStatus> {
        let (found, changed, is_read_only) =
            describe(&open_entry(path, FILE_READ_ATTRIBUTES, FILE_FLAG_OPEN_REPARSE_POINT)?)?;
        let status = status(found.stamp.1, found.kind, found.size, (found.modified, changed));
        Ok(FileStatus { mode: if is_read_only { status.mode & !WRITE_BITS } else { status.mode }, ..status })
    }

    fn set_write_bits(&self, path: &Path, bits: u16) -> io::Result<()> {
        inherit::set_flags(path, FILE_ATTRIBUTE_READONLY, if bits == 0 { FILE_ATTRIBUTE_READONLY } else { 0 })
    }

    /// Opens each entry, because a directory has no file ids, and the sizes in it are out of date while a file is open.
    fn list(&self, dir: &Path) -> io::Result<Vec<(OsString, FileStatus)>> {
        let mut listed = Vec::new();
        for entry in entries(dir)? {
            let entry = entry?;
            match self.stat(&entry.path()) {
                Ok(found) => listed.push((entry.file_name(), found)),
                Err(e) if e.kind() == ErrorKind::NotFound => {}
                // An entry that refuses even this must not look deleted, nor hide the others.
                Err(_) => {
                    let found = entry.metadata()?;
                    let kind = if found.is_dir() { FileKind::Dir } else { FileKind::File };
                    let modified = nanos(found.last_write_time() as i64);
                    listed.push((entry.file_name(), status(0, kind, found.len(), (modified, modified))));
                }
            }
        }
        Ok(listed)
    }

    fn create(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        open_file(path, fs::OpenOptions::new().read(true).write(true).create(true).clone(), false)
    }

    fn create_dir(&self, path: &Path) -> io::Result<()> {
        fs::create_dir(path).map_err(|e| explain(e, path))
    }

    fn rename_new(&self, source: &Path, target: &Path) -> io::Result<()> {
        // Windows would accept another spelling of the source, which the other systems refuse.
        if self.exists(target) {
            return Err(ErrorKind::AlreadyExists.into());
        }
        let (from, to) = (wide(verbatim(source)?), wide(verbatim(target)?));
        // SAFETY: both paths end with a zero.
        check(unsafe { MoveFileExW(from.as_ptr(), to.as_ptr(), 0) }).map_err(|e| match e.kind() {
            ErrorKind::PermissionDenied if source.is_dir() => io::Error::new(
                ErrorKind::ResourceBusy,
                "another program has something in it open, or you may not move it: close the program to continue",
            ),
            _ => explain(e, target),
        })
    }

    fn exchange(&self, _: &Path, _: &Path) -> io::Result<()> {
        Err(ErrorKind::Unsupported.into())
    }

    fn watcher(&self, sink: HintSink) -> io::Result<Box<dyn Watcher>> {
        Ok(Box::new(SystemWatcher::start(sink)?))
    }

    /// A reader that tolerates no writer is refused if there is one.
    fn has_writer(&self, path: &Path) -> bool {
        let mut options = fs::OpenOptions::new();
        options.read(true).share_mode(FILE_SHARE_READ | FILE_SHARE_DELETE);
        let opened = options.custom_flags(FILE_FLAG_OPEN_REPARSE_POINT).open(path);
        opened.is_err_and(|e| explain(e, path).kind() == ErrorKind::ResourceBusy)
    }

    fn guarantees(&self, path: &Path) -> io::Result<Guarantees> {
        let (entry, mut name) = (open_entry(path, FILE_READ_ATTRIBUTES, 0)?, [0_u16; 32]);
        let (handle, none) = (entry.as_raw_handle(), null_mut());
        // SAFETY: the handle is open, the name's buffer has the given length, and the other results are optional.
        let named = check(unsafe {
            GetVolumeInformationByHandleW(handle, null_mut(), 0, none, none, none, name.as_mut_ptr(), 32)
        });
        // A mapped drive resolves to its share.
        let is_local = path.canonicalize().is_ok_and(|path| !path.to_string_lossy().starts_with(r"\\?\UNC\"));
        // An id on NTFS includes a count of its reuses. Those of FAT change, and those of ReFS do not fit.
        let keeps_ids = is_local && named.is_ok() && narrow(&name) == "NTFS";
        Ok(Guarantees { keeps_ids, reports_changes: is_local })
    }
}

fn status(inode: u64, kind: FileKind, size: u64, (modified, changed): (Nanos, Nanos)) -> FileStatus {
    let mode = if kind == FileKind::Dir { 0o755 } else { 0o644 };
    FileStatus { id: FileId { inode, born: Nanos(0) }, kind, size, modified, changed, mode }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::temp_dir;

    #[test]
    fn a_held_file_is_busy_and_can_still_be_listed() {
        // A scanner, Office, and a program that shares nothing.
        for (writes, sharing) in [(false, FILE_SHARE_READ), (true, FILE_SHARE_READ), (true, 0)] {
            let dir = temp_dir();
            let (path, other) = (dir.join("f"), dir.join("g"));
            RealDisk.write_atomic(&path, b"abc").unwrap();
            let held =
                fs::OpenOptions::new().read(true).write(writes).share_mode(sharing).open(&path).unwrap();
            assert_eq!(RealDisk.has_writer(&path), writes);
            assert_eq!(RealDisk.rename_new(&path, &other).unwrap_err().kind(), ErrorKind::ResourceBusy);
            let want = if sharing == 0 { Err(ErrorKind::ResourceBusy) } else { Ok(b"abc".to_vec()) };
            assert_eq!(RealDisk.read(&path).map_err(|e| e.kind()), want);
            assert_eq!(RealDisk.list(dir.path()).unwrap()[0].1.size, 3);
            drop(held);
            RealDisk.rename_new(&path, &other).unwrap();
        }
    }

    #[test]
    fn a_path_may_be_longer_than_260_characters() {
        let top = temp_dir();
        let dir = top.join("d".repeat(200)).join("e".repeat(200));
        RealDisk.create_dir_durably(&dir).unwrap();
        RealDisk.create(&dir.join("f")).unwrap().write_at(&[b"abc"], 0).unwrap();
        RealDisk.rename_new(&dir.join("f"), &dir.join("g")).unwrap();
        assert_eq!(RealDisk.list(&dir).unwrap(), [("g".into(), RealDisk.stat(&dir.join("g")).unwrap())]);
        assert_eq!(RealDisk.read(&dir.join("g")).unwrap(), b"abc");
    }
}
