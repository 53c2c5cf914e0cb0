//! What a file takes over from the one that it replaces, on Linux and macOS.

use std::fs;
use std::io;
use std::os::unix::fs::{MetadataExt, lchown};
use std::path::Path;

const SET_GROUP_ID: u32 = 0o2000;

/// See [`crate::Disk::inherit`].
pub(super) fn inherit(model: &Path, new: &Path) -> io::Result<()> {
    let old = fs::symlink_metadata(model)?;
    if old.is_dir() {
        if old.mode() & SET_GROUP_ID != 0 {
            let _ = lchown(new, None, Some(old.gid())); // Only members can give a file to a group.
        }
        return system::take_defaults(model, new);
    }
    let found = fs::symlink_metadata(new)?;
    if !old.is_file() || !found.is_file() {
        return Ok(());
    }
    // Only root can give a file away, and only members to a group.
    if (old.uid(), old.gid()) != (found.uid(), found.gid())
        && lchown(new, Some(old.uid()), Some(old.gid())).is_err()
    {
        let _ = lchown(new, None, Some(old.gid()));
    }
    system::copy_attributes(model, new)
}

#[cfg(target_os = "linux")]
mod system {
    use std::ffi::OsStr;
    use std::io;
    use std::os::unix::ffi::OsStrExt;
    use std::os::unix::fs::MetadataExt;
    use std::path::Path;

    use rustix::fs::{XattrFlags, lgetxattr, llistxattr, lremovexattr, lsetxattr};
    use rustix::io::Errno;

    use crate::disk::real::entry::{read_sized, set_attributes};

    const ACCESS_LIST: &str = "system.posix_acl_access";
    const DEFAULT_LIST: &str = "system.posix_acl_default";
    /// They vouch for the old content.
    const SEALS: [&str; 3] = ["security.capability", "security.ima", "security.evm"];

    pub(super) fn copy_attributes(model: &Path, new: &Path) -> io::Result<()> {
        let listed = match read_sized(|buffer| llistxattr(model, buffer)) {
            Err(Errno::NOTSUP) => return Ok(()),
            listed => listed?,
        };
        let names = listed.split(|byte| *byte == 0).map(OsStr::from_bytes);
        let is_other = |name: &&OsStr| {
            !name.is_empty() && *name != ACCESS_LIST && !SEALS.iter().any(|seal| name == seal)
        };
        for name in names.filter(is_other) {
            match copy(model, name, new, name) {
                // The system gives the file its own label.
                Err(Errno::PERM | Errno::ACCESS | Errno::NOTSUP)
                    if !name.as_bytes().starts_with(b"user.") => {}
                copied => drop(copied?),
            }
        }
        // Last, since it can take away the right to write the others.
        if !copy(model, ACCESS_LIST.as_ref(), new, ACCESS_LIST.as_ref())? {
            let _ = lremovexattr(new, ACCESS_LIST); // It may have one from its directory.
        }
        Ok(())
    }

    pub(super) fn take_defaults(dir: &Path, new: &Path) -> io::Result<()> {
        if copy(dir, DEFAULT_LIST.as_ref(), new, ACCESS_LIST.as_ref())? {
            let mode = std::fs::symlink_metadata(new)?.mode() & 0o666;
            set_attributes(new, Some(mode as u16), None)?;
        }
        Ok(())
    }

    /// False if the source has no such attribute.
    fn copy(source: &Path, name: &OsStr, target: &Path, new_name: &OsStr) -> Result<bool, Errno> {
        match read_sized(|buffer| lgetxattr(source, name, buffer)) {
            Err(Errno::NODATA | Errno::NOTSUP) => Ok(false),
            value => lsetxattr(target, new_name, &value?, XattrFlags::empty()).map(|()| true),
        }
    }
}

#[cfg(target_os = "macos")]
mod system {
    use std::io;
    use std::path::Path;

    use crate::disk::real::entry::{c_path, check};

    /// Finder's tags and the resource fork are extended attributes.
    pub(super) fn copy_attributes(model: &Path, new: &Path) -> io::Result<()> {
        let (source, target) = (c_path(model)?, c_path(new)?);
        let flags = libc::COPYFILE_ACL | libc::COPYFILE_XATTR | libc::COPYFILE_NOFOLLOW;
        // SAFETY: both paths are valid C strings, and the state is optional.
        match check(unsafe { libc::copyfile(source.as_ptr(), target.as_ptr(), std::ptr::null_mut(), flags) })
        {
            Err(e) if e.raw_os_error() == Some(libc::ENOTSUP) => Ok(()),
            copied => copied,
        }
    }

    pub(super) fn take_defaults(_: &Path, _: &Path) -> io::Result<()> {
        Ok(())
    }
}
