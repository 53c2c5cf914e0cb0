//! Applies permissions, timestamps and extended attributes to downloaded entries.
//!
//! Owns: keeping the file even if the file system does not support its attributes.
//! Knows nothing of: how attributes are chosen.

use std::ffi::OsStr;
use std::io;
use std::path::Path as LocalPath;

use env::Disk;
use proto::namespace::Attributes;
use types::{Nanos, Result, printable};

use crate::local::local;
use crate::transfer::{HARD_LINK_ATTRIBUTE, TransferOptions};

/// Prefix of the attributes that unprivileged users may set on their own files.
const USER_PREFIX: &str = "user.";

/// Sets the permissions and modification time of an entry we own. Sets only the time on file systems without
/// permissions, such as FAT.
pub(super) fn set_attributes(
    disk: &dyn Disk,
    path: &LocalPath,
    mode: Option<u16>,
    modified: Option<Nanos>,
) -> io::Result<()> {
    match disk.set_attributes(path, mode, modified) {
        Err(e) if mode.is_some() && e.kind() == io::ErrorKind::PermissionDenied => {
            disk.set_attributes(path, None, modified)
        }
        done => done,
    }
}

/// Which extended attributes to restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Xattrs {
    /// Restore none.
    None,
    /// Only user attributes. System attributes could give a file privileges that its uploader never had.
    User,
    /// User and system attributes.
    All,
}

impl Xattrs {
    /// The choice made in the transfer options.
    pub(super) fn of(options: &TransferOptions) -> Self {
        match options {
            TransferOptions { system_xattrs: true, .. } => Self::All,
            TransferOptions { xattrs: true, .. } => Self::User,
            _ => Self::None,
        }
    }

    /// The attributes to restore on an entry.
    fn wanted(self, attributes: &Attributes) -> impl Iterator<Item = (&OsStr, &[u8])> {
        let is_wanted = move |name: &str| match self {
            Self::None => false,
            Self::User => name.starts_with(USER_PREFIX),
            Self::All => name != HARD_LINK_ATTRIBUTE,
        };
        let wanted = attributes.xattrs.iter().filter(move |(name, _)| is_wanted(name));
        wanted.map(|(name, value)| (OsStr::new(name), &value[..]))
    }
}

impl Xattrs {
    /// Whether the entry at `path` lacks some of them, or has other values.
    pub(super) fn are_missing(
        self,
        disk: &dyn Disk,
        path: &LocalPath,
        attributes: &Attributes,
    ) -> Result<bool> {
        if self.wanted(attributes).next().is_none() {
            return Ok(false);
        }
        let has = disk.xattrs(path).map_err(local)?;
        let is_present =
            |(name, value): (&OsStr, &[u8])| has.iter().any(|has| has.0 == name && has.1 == value);
        Ok(!self.wanted(attributes).all(is_present))
    }

    /// Sets all attributes, continuing past failures, and returns the first error.
    pub(super) fn set(self, disk: &dyn Disk, path: &LocalPath, attributes: &Attributes) -> Result<()> {
        let mut first = Ok(());
        for (name, value) in self.wanted(attributes) {
            if let Err(e) = disk.set_xattr(path, name, value) {
                let refused =
                    local(e).context(format!("downloaded without its attribute {}", printable(name)));
                first = first.and(Err(refused));
            }
        }
        first
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use env::disk::SimDisk;

    use super::*;

    #[track_caller]
    fn check(which: Xattrs, want: &[&str]) {
        let (disk, path) = (SimDisk::new(0), LocalPath::new("/f"));
        disk.write_atomic(path, b"").unwrap();
        let mut attributes = Attributes::default();
        let stored =
            ["user.a", "user.b", "security.capability", "trusted.x", "system.posix_acl_access", "userx"];
        for name in stored.into_iter().chain([HARD_LINK_ATTRIBUTE]) {
            attributes.xattrs.insert(name.to_owned(), Bytes::from_static(b"x"));
        }
        assert_eq!(which.are_missing(&disk, path, &attributes), Ok(!want.is_empty()));
        which.set(&disk, path, &attributes).unwrap();
        assert_eq!(which.are_missing(&disk, path, &attributes), Ok(false));
        let names: Vec<_> = disk.xattrs(path).unwrap().into_iter().map(|(name, _)| name).collect();
        assert_eq!(names, want);
        attributes.xattrs.insert("user.a".to_owned(), Bytes::new());
        assert_eq!(which.are_missing(&disk, path, &attributes), Ok(!want.is_empty()), "another value");
    }

    #[test]
    fn attributes_grant_no_rights_unless_requested() {
        check(Xattrs::None, &[]);
        check(Xattrs::User, &["user.a", "user.b"]);
        let all =
            ["security.capability", "system.posix_acl_access", "trusted.x", "user.a", "user.b", "userx"];
        check(Xattrs::All, &all);
    }
}
