//! Entry metadata from the operating system: kind, permissions, times and extended attributes.

use std::ffi::{CString, OsStr, OsString};
use std::fs;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::Path;

use rustix::fs::{XattrFlags, lgetxattr, llistxattr, lsetxattr};
use rustix::io::Errno;
use types::Nanos;
use types::limits::KIB;

use crate::disk::{FileKind, Metadata};
use crate::process;

const NANOS_PER_SECOND: i64 = 1_000_000_000;

#[cfg(target_os = "linux")]
const NO_ATTRIBUTE: Errno = Errno::NODATA;
#[cfg(target_os = "macos")]
const NO_ATTRIBUTE: Errno = Errno::NOATTR;

impl FileKind {
    /// Converts the standard library's file type.
    pub(crate) fn of(kind: fs::FileType) -> Self {
        match () {
            () if kind.is_file() => Self::File,
            () if kind.is_dir() => Self::Dir,
            () if kind.is_symlink() => Self::Symlink,
            () if kind.is_fifo() => Self::Pipe,
            () if kind.is_socket() => Self::Socket,
            () => Self::Device,
        }
    }
}

/// Converts the standard library's metadata.
pub(super) fn describe(found: &fs::Metadata) -> Metadata {
    // Saturate at the year 2262.
    let modified = found.mtime().saturating_mul(NANOS_PER_SECOND).saturating_add(found.mtime_nsec());
    Metadata {
        kind: FileKind::of(found.file_type()),
        size: found.len(),
        modified: Nanos(modified),
        changed: Nanos(found.ctime().saturating_mul(NANOS_PER_SECOND).saturating_add(found.ctime_nsec())),
        mode: Some((found.mode() & 0o7777) as u16),
        stamp: (modified as u64, found.ino()),
        device: found.dev(),
        links: found.nlink(),
        is_own: found.uid() == process::user_id(),
    }
}

/// See [`crate::Disk::set_attributes`].
pub(super) fn set_attributes(path: &Path, mode: Option<u16>, modified: Option<Nanos>) -> io::Result<()> {
    #[cfg(target_os = "macos")]
    if let Some(mode) = mode {
        // SAFETY: the path is a valid C string.
        check(unsafe {
            libc::fchmodat(libc::AT_FDCWD, c_path(path)?.as_ptr(), mode, libc::AT_SYMLINK_NOFOLLOW)
        })?;
    }
    #[cfg(target_os = "linux")]
    if let Some(mode) = mode {
        use std::os::fd::AsRawFd;
        use std::os::unix::fs::OpenOptionsExt;
        // A path-only handle needs no read permission and does not follow a substituted symlink.
        let flags = libc::O_PATH | libc::O_NOFOLLOW;
        let path_handle = fs::OpenOptions::new().read(true).custom_flags(flags).open(path)?;
        if !path_handle.metadata()?.is_symlink() {
            let handle = c_path(Path::new(&format!("/proc/self/fd/{}", path_handle.as_raw_fd())))?;
            // SAFETY: the path is a valid C string.
            check(unsafe { libc::chmod(handle.as_ptr(), libc::mode_t::from(mode)) })?;
        }
    }
    if let Some(Nanos(modified)) = modified {
        let access_time = libc::timespec { tv_sec: 0, tv_nsec: libc::UTIME_OMIT };
        let modify_time = libc::timespec {
            tv_sec: modified.div_euclid(NANOS_PER_SECOND),
            tv_nsec: modified.rem_euclid(NANOS_PER_SECOND),
        };
        let (path, times) = (c_path(path)?, [access_time, modify_time]);
        // SAFETY: the path is a valid C string, and there are two times.
        check(unsafe {
            libc::utimensat(libc::AT_FDCWD, path.as_ptr(), times.as_ptr(), libc::AT_SYMLINK_NOFOLLOW)
        })?;
    }
    Ok(())
}

/// See [`crate::Disk::xattrs`].
pub(super) fn xattrs(path: &Path) -> io::Result<Vec<(OsString, Vec<u8>)>> {
    let names = match read_sized(|buffer| llistxattr(path, buffer)) {
        Err(Errno::NOTSUP) => return Ok(Vec::new()),
        names => names?,
    };
    let takes_all = cfg!(target_os = "macos") || process::user_id() == 0;
    let is_taken = |name: &&[u8]| !name.is_empty() && (takes_all || name.starts_with(b"user."));
    let mut found = Vec::new();
    for name in names.split(|byte| *byte == 0).filter(is_taken).map(OsStr::from_bytes) {
        match read_sized(|buffer| lgetxattr(path, name, buffer)) {
            // Removed since the names were listed.
            Err(NO_ATTRIBUTE) => {}
            value => found.push((name.to_owned(), value?)),
        }
    }
    found.sort();
    Ok(found)
}

/// See [`crate::Disk::set_xattr`].
pub(super) fn set_xattr(path: &Path, name: &OsStr, value: &[u8]) -> io::Result<()> {
    Ok(lsetxattr(path, name, value, XattrFlags::empty())?)
}

/// Doubles the buffer until the data fits.
pub(super) fn read_sized(syscall: impl Fn(&mut [u8]) -> Result<usize, Errno>) -> Result<Vec<u8>, Errno> {
    let mut bytes = vec![0; KIB];
    loop {
        match syscall(&mut bytes) {
            Ok(filled) => {
                bytes.truncate(filled);
                return Ok(bytes);
            }
            Err(Errno::RANGE) => bytes.resize(2 * bytes.len(), 0),
            Err(errno) => return Err(errno),
        }
    }
}

pub(super) fn c_path(path: &Path) -> io::Result<CString> {
    Ok(CString::new(path.as_os_str().as_bytes())?)
}

pub(super) fn check(code: libc::c_int) -> io::Result<()> {
    if code == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extended_attributes_of_any_size_are_read_back() {
        let dir = crate::testing::temp_dir();
        let want = [("user.empty", vec![]), ("user.large", vec![7; 3000]), ("user.small", vec![1])];
        for (name, value) in &want {
            match set_xattr(dir.path(), name.as_ref(), value) {
                Err(e) if e.kind() == io::ErrorKind::Unsupported => return,
                done => done.unwrap(),
            }
        }
        let mut found = xattrs(dir.path()).unwrap();
        found.retain(|(name, _)| name.as_bytes().starts_with(b"user."));
        assert_eq!(found, want.map(|(name, value)| (OsString::from(name), value)));
    }
}
