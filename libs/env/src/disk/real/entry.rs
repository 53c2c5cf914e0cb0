//! Entry metadata from the operating system: kind, permissions, times and extended attributes.

use std::ffi::{CStr, CString, OsStr, OsString};
use std::fs;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::os::unix::fs::{FileTypeExt, MetadataExt, OpenOptionsExt};
use std::path::Path;

use types::Nanos;

use crate::disk::{FileKind, Metadata};
use crate::process;

const NANOS_PER_SECOND: i64 = 1_000_000_000;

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
        mode: Some((found.mode() & 0o7777) as u16),
        stamp: (modified as u64, found.ino()),
        device: found.dev(),
        links: found.nlink(),
        is_own: found.uid() == process::user_id(),
    }
}

/// See [`crate::Disk::set_attributes`].
pub(super) fn set_attributes(path: &Path, mode: Option<u16>, modified: Option<Nanos>) -> io::Result<()> {
    if let Some(mode) = mode {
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
    let path = c_path(path)?;
    // SAFETY: the kernel writes at most `size` bytes, and nothing when that is 0.
    let names = read_sized(|buffer, size| unsafe { libc::llistxattr(path.as_ptr(), buffer.cast(), size) });
    let names = match names {
        Err(e) if e.raw_os_error() == Some(libc::ENOTSUP) => return Ok(Vec::new()),
        names => names?,
    };
    // SAFETY: geteuid has no memory effects and always succeeds.
    let is_root = unsafe { libc::geteuid() } == 0;
    let mut found = Vec::new();
    for name in names.split_inclusive(|byte| *byte == 0).filter(|name| is_root || name.starts_with(b"user."))
    {
        let name = CStr::from_bytes_with_nul(name).map_err(io::Error::other)?;
        // SAFETY: as above.
        let value = read_sized(|buffer, size| unsafe {
            libc::lgetxattr(path.as_ptr(), name.as_ptr(), buffer.cast(), size)
        });
        match value {
            // Removed since the names were listed.
            Err(e) if e.raw_os_error() == Some(libc::ENODATA) => {}
            value => found.push((OsString::from_vec(name.to_bytes().to_vec()), value?)),
        }
    }
    found.sort();
    Ok(found)
}

/// See [`crate::Disk::set_xattr`].
pub(super) fn set_xattr(path: &Path, name: &OsStr, value: &[u8]) -> io::Result<()> {
    let (path, name) = (c_path(path)?, CString::new(name.as_bytes())?);
    // SAFETY: the strings are valid C strings, and the value has its length.
    check(unsafe { libc::lsetxattr(path.as_ptr(), name.as_ptr(), value.as_ptr().cast(), value.len(), 0) })
}

/// Queries the size, then the data, retrying if it grew in between.
fn read_sized(syscall: impl Fn(*mut u8, usize) -> isize) -> io::Result<Vec<u8>> {
    loop {
        let size =
            usize::try_from(syscall(std::ptr::null_mut(), 0)).map_err(|_| io::Error::last_os_error())?;
        let mut bytes = vec![0; size];
        match usize::try_from(syscall(bytes.as_mut_ptr(), size)) {
            Ok(filled) => {
                bytes.truncate(filled);
                return Ok(bytes);
            }
            Err(_) => match io::Error::last_os_error() {
                e if e.raw_os_error() == Some(libc::ERANGE) => {}
                e => return Err(e),
            },
        }
    }
}

fn c_path(path: &Path) -> io::Result<CString> {
    Ok(CString::new(path.as_os_str().as_bytes())?)
}

fn check(code: libc::c_int) -> io::Result<()> {
    if code == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}
