//! Decides how to upload one source entry by comparing it with the target.
//!
//! Owns: which attributes are stored, the quick check for unchanged files, and which entries must not be
//! replaced.
//! Knows nothing of: disks, servers, directories as a whole.
//! Pure.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use bytes::Bytes;
use env::{FileKind, Metadata};
use proto::namespace::{Attributes, Entry, Kind, check_link};
use types::{Error, Result};

use crate::transfer::{HARD_LINK_ATTRIBUTE, TransferOptions, is_same_mtime, looks_equal};

/// A source entry: a file, a directory or a symbolic link.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SourceEntry {
    /// File system metadata.
    pub metadata: Metadata,
    /// The symlink target; empty for other entries.
    pub link: String,
    /// Extended attributes, if they are wanted.
    pub xattrs: BTreeMap<String, Bytes>,
    /// It is a file that was found to have its target's content.
    pub is_stored: bool,
}

/// The action for an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Decision {
    /// The target is up to date.
    Keep,
    /// Only the attributes differ.
    SetAttributes(Attributes),
    /// The directory is new.
    MakeDir(Attributes),
    /// The link is new, or points elsewhere.
    MakeLink(Attributes),
    /// Upload the file with these additional attributes. Its time and permissions are captured when it is
    /// read.
    Upload(Attributes),
}

/// Compares a source entry with its target. `Exists` if the target is of another kind; `Invalid` if the entry
/// cannot be stored.
pub(super) fn decide(
    entry: &SourceEntry,
    remote: Option<&Entry>,
    options: &TransferOptions,
) -> Result<Decision> {
    let kind = entry.kind();
    if let Some(remote) = remote.filter(|remote| remote.kind != kind) {
        return Err(kind_mismatch(kind, remote.kind));
    }
    let kept = kept(entry, remote, options);
    let mut wanted = attributes(&entry.metadata, &kept);
    if let Some(remote) = remote.filter(|remote| is_same_mtime(wanted.modified, remote.attributes.modified)) {
        // Keep the more precise of the two timestamps.
        wanted.modified = wanted.modified.max(remote.attributes.modified);
    }
    wanted.check().map_err(|e| Error::invalid(format!("{}: store it without --xattrs", e.message())))?;
    let Some(remote) = remote else {
        return match kind {
            Kind::Dir => Ok(Decision::MakeDir(wanted)),
            Kind::File => Ok(Decision::Upload(kept)),
            Kind::Symlink => check_link(&entry.link).map(|()| Decision::MakeLink(wanted)),
        };
    };
    let is_same = match kind {
        Kind::Dir => true,
        Kind::Symlink => remote.target == entry.link,
        Kind::File => {
            let (local, remote) = ((entry.metadata.size, &wanted), (remote.size, &remote.attributes));
            entry.is_stored && !options.checksum && looks_equal(local, remote)
        }
    };
    Ok(match (is_same, kind) {
        (true, _) if remote.attributes == wanted => Decision::Keep,
        (true, _) => Decision::SetAttributes(wanted),
        (false, Kind::File) => Decision::Upload(kept),
        (false, _) => Decision::MakeLink(wanted),
    })
}

impl SourceEntry {
    /// The kind of entry it is stored as.
    pub(super) fn kind(&self) -> Kind {
        match self.metadata.kind {
            FileKind::Dir => Kind::Dir,
            FileKind::Symlink => Kind::Symlink,
            FileKind::File => Kind::File,
            other => panic!("{other:?} cannot be stored"),
        }
    }
}

/// Combines file system metadata with the additional attributes.
pub(super) fn attributes(found: &Metadata, kept: &Attributes) -> Attributes {
    // The permissions of a link mean nothing.
    let mode = found.mode.filter(|_| found.kind != FileKind::Symlink);
    let executable = found.is_file() && mode.is_some_and(|mode| mode & 0o111 != 0);
    Attributes { modified: found.modified, mode, executable, ..kept.clone() }
}

/// Preserves target attributes that the source does not specify.
fn kept(entry: &SourceEntry, remote: Option<&Entry>, options: &TransferOptions) -> Attributes {
    let mut kept = remote.map(|remote| remote.attributes.clone()).unwrap_or_default();
    if options.xattrs {
        kept.xattrs.retain(|name, _| name == HARD_LINK_ATTRIBUTE);
        kept.xattrs.extend(entry.xattrs.clone());
    }
    if options.hard_links && entry.metadata.is_file() {
        kept.xattrs.remove(HARD_LINK_ATTRIBUTE);
        if entry.metadata.links > 1 {
            let (_, inode) = entry.metadata.stamp;
            let file = format!("{:x}.{inode:x}", entry.metadata.device);
            kept.xattrs.insert(HARD_LINK_ATTRIBUTE.to_owned(), file.into());
        }
    }
    kept
}

fn kind_mismatch(local: Kind, remote: Kind) -> Error {
    let word = |kind| match kind {
        Kind::Dir => "a directory",
        Kind::File => "a file",
        Kind::Symlink => "a symbolic link",
    };
    Error::exists(format!(
        "it is {} locally but {} remotely: remove the remote entry first",
        word(local),
        word(remote)
    ))
}
