//! Directory entries: kinds, attributes and recursive totals.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::{ChunkId, Error, InodeId, Millis, Name, Nanos, Result, VersionId};

use crate::limits::{LINK_TARGET_SIZE_MAX, MEDIA_TYPE_SIZE_MAX, XATTR_COUNT_MAX, XATTRS_SIZE_MAX};

/// The entry's kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Kind {
    /// Has entries and no versions.
    Dir,
    /// Has versions and no entries.
    File,
    /// A versioned symbolic link. The cluster never follows it.
    Symlink,
}

/// Client-supplied attributes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attributes {
    /// Modification time.
    pub modified: Nanos,
    /// Permission bits (07777), if the client's system has them.
    pub mode: Option<u16>,
    /// Executable flag; meaningful even without permission bits.
    pub executable: bool,
    /// Media type, empty when unknown.
    pub media_type: String,
    /// Extended attributes.
    pub xattrs: BTreeMap<String, Bytes>,
}

/// A listing entry: all metadata, without content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// Its name in its directory; the root's is empty.
    pub name: String,
    /// Stays the same wherever the entry moves.
    pub inode: InodeId,
    /// The entry's kind.
    pub kind: Kind,
    /// Size in bytes; 0 for a directory.
    pub size: u64,
    /// Modification time, by the leader's clock.
    pub changed: Millis,
    /// Newest version; 0 for a directory.
    pub version: VersionId,
    /// Identifies the content; zeros for a directory.
    pub content_root: ChunkId,
    /// The symlink target; empty for other kinds.
    pub target: String,
    /// Client-supplied attributes.
    pub attributes: Attributes,
    /// What it is to the caller, such as [`Entry::IS_CLOSED`]. Always 0 in the journal.
    pub flags: u32,
}

/// Recursive totals of a directory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Totals {
    /// Number of files and links.
    pub files: u64,
    /// Number of directories, not counting itself.
    pub dirs: u64,
    /// Total size of the files in bytes.
    pub bytes: u64,
    /// Sum of the hashes of all entries, modulo 2^128: the same entries give the same value in any order.
    #[serde(with = "serde_bytes")]
    pub digest: [u8; 16],
}

/// A directory's entry count and recursive totals.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contents {
    /// Number of direct children.
    pub entries: u64,
    /// Totals over all descendants.
    pub totals: Totals,
}

/// A location in the tree.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Place {
    /// Inode of the directory.
    pub dir: InodeId,
    /// The name in it.
    pub name: Name,
}

/// The name under which clients keep their own files in a folder, such as the losing sides of conflicts.
pub const HIDDEN_DIR: &str = ".cloudsync";

impl Attributes {
    /// Default attributes with the given modification time.
    pub fn at(modified: Nanos) -> Self {
        Self { modified, ..Self::default() }
    }

    /// Validates client input; the `Invalid` error names the exceeded limit.
    pub fn check(&self) -> Result<()> {
        let invalid = |what: String| Err(Error::invalid(format!("attributes: {what}")));
        if let Some(mode) = self.mode.filter(|mode| *mode > 0o7777) {
            return invalid(format!("mode {mode:o} has bits other than permission bits"));
        }
        if self.media_type.len() > MEDIA_TYPE_SIZE_MAX {
            return invalid(format!("a media type must be at most {MEDIA_TYPE_SIZE_MAX} bytes"));
        }
        let size: usize = self.xattrs.iter().map(|(name, value)| name.len() + value.len()).sum();
        if self.xattrs.len() > XATTR_COUNT_MAX || size > XATTRS_SIZE_MAX {
            return invalid(format!(
                "{} extended attributes of {size} bytes: the limit is {XATTR_COUNT_MAX} attributes and \
                 {XATTRS_SIZE_MAX} bytes",
                self.xattrs.len()
            ));
        }
        if self.xattrs.keys().any(|name| name.is_empty() || name.contains('\0')) {
            return invalid("an extended attribute must have a name without NUL".to_owned());
        }
        Ok(())
    }
}

impl Entry {
    /// The flag of a shared folder at its own place that the caller cannot open.
    pub const IS_CLOSED: u32 = 1;

    /// Whether this is a folder that is closed to the caller.
    pub fn is_closed(&self) -> bool {
        self.flags & Self::IS_CLOSED != 0
    }

    /// Creates an empty entry without a version.
    pub fn new(name: &str, inode: InodeId, kind: Kind) -> Self {
        Self {
            name: name.to_owned(),
            inode,
            kind,
            size: 0,
            changed: Millis(0),
            version: VersionId(0),
            content_root: ChunkId::default(),
            target: String::new(),
            attributes: Attributes::default(),
            flags: 0,
        }
    }

    /// Whether this is a directory.
    pub fn is_dir(&self) -> bool {
        self.kind == Kind::Dir
    }
}

/// Validates a symlink target; `Invalid` if no file system would accept it.
pub fn check_link(target: &str) -> Result<()> {
    if target.is_empty() || target.len() > LINK_TARGET_SIZE_MAX || target.contains('\0') {
        return Err(Error::invalid(format!(
            "a link target must be 1 to {LINK_TARGET_SIZE_MAX} bytes without NUL"
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attributes_have_limits() {
        let xattrs = |count: usize, size: usize| {
            (0..count).map(|i| (format!("user.{i}"), Bytes::from(vec![0; size]))).collect()
        };
        let with = |xattrs| Attributes { xattrs, ..Attributes::default() };
        let mode = |mode| Attributes { mode: Some(mode), ..Attributes::default() };
        for (attributes, is_valid) in [
            (Attributes::default(), true),
            (mode(0o7777), true),
            (mode(0o10000), false),
            (with(xattrs(64, 1)), true),
            (with(xattrs(65, 1)), false),
            (with(xattrs(1, 4096)), false),
            (with(BTreeMap::from([(String::new(), Bytes::new())])), false),
            (with(BTreeMap::from([("a\0".to_owned(), Bytes::new())])), false),
            (Attributes { media_type: "x".repeat(256), ..Attributes::default() }, false),
        ] {
            assert_eq!(attributes.check().is_ok(), is_valid, "{attributes:?}");
        }
        for (target, is_valid) in [("a", true), ("../a b", true), ("", false), ("a\0b", false)] {
            assert_eq!(check_link(target).is_ok(), is_valid, "{target:?}");
        }
    }
}
