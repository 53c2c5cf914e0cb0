//! Transfer options and reports, shared by uploads and downloads.
//!
//! Owns: the options of `put` and `get`, the report, and the quick check for unchanged files.
//! Knows nothing of: servers, files.

mod filter;
mod known;
mod pattern;

use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;

use proto::namespace::{Attributes, Kind};
use types::{Error, NamespaceId, Nanos, Path};

use crate::limits::TRANSFER_FAILURE_COUNT_MAX;

pub(crate) use filter::IGNORE_FILE;
pub use filter::{Filter, IgnoreFiles};
pub use known::KnownFiles;

/// Attribute that marks hard links uploaded with `hard_links`. Its value identifies the file on the source
/// machine: entries under one top with equal value and content are links to one file. It is stored with the
/// extended attributes but never written to a file system.
pub const HARD_LINK_ATTRIBUTE: &str = "cloudsync.hard-link";

/// How a tree is transferred.
#[derive(Clone, Debug, Default)]
pub struct TransferOptions {
    /// Read even the files that are known to be unchanged.
    pub checksum: bool,
    /// What earlier transfers have found out about the local files.
    pub known: Arc<KnownFiles>,
    /// Delete target entries absent from the source, except those that the filter excludes.
    pub delete: bool,
    /// Report changes without making them.
    pub dry_run: bool,
    /// Transfer extended attributes. Downloads restore only user attributes.
    pub xattrs: bool,
    /// For downloads: also restore system attributes, which can grant privileges.
    pub system_xattrs: bool,
    /// Preserve hard links.
    pub hard_links: bool,
    /// Selects the entries to transfer.
    pub filter: Filter,
    /// For uploads: do not descend into other file systems.
    pub one_file_system: bool,
    /// For downloads: fetch each shared folder as a link instead of descending into it.
    pub one_namespace: bool,
    /// For uploads: store the targets of symlinks instead of the links.
    pub follow_links: bool,
    /// For uploads: store a growing file up to its size when reading began.
    pub allow_growing: bool,
    /// For uploads: the places at which nothing may be created, each with the reason.
    pub barred: Vec<(NamespaceId, Path, Error)>,
}

/// A change to a target entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// The entry is created.
    Create,
    /// Its content is replaced.
    Replace,
    /// Its permissions, time or extended attributes change.
    Attributes,
    /// It is removed.
    Remove,
}

impl Change {
    /// The symbol shown in listings.
    pub fn sign(self) -> char {
        match self {
            Change::Create => '+',
            Change::Replace => '~',
            Change::Attributes => '.',
            Change::Remove => '-',
        }
    }
}

/// One change, as `--dry-run` lists them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Item {
    /// The kind of change.
    pub change: Change,
    /// The kind of entry.
    pub kind: Kind,
    /// The path on the target side.
    pub path: String,
}

/// The result of a transfer.
#[derive(Debug, Default)]
pub struct TreeReport {
    /// Number of files stored or fetched, or found unchanged.
    pub files: u64,
    /// Number of those files that were unchanged.
    pub unchanged: u64,
    /// For uploads: number of entries that got other permissions and no other content.
    pub new_modes: u64,
    /// For downloads: existing entries that keep other permissions than these stored ones.
    pub kept_modes: Vec<(PathBuf, u16)>,
    /// Number of directories created or found.
    pub dirs: u64,
    /// Number of symbolic links created or found.
    pub links: u64,
    /// Number of entries removed from the target.
    pub removed: u64,
    /// Total size of the files in bytes.
    pub bytes: u64,
    /// The changes found by a dry run; otherwise empty.
    pub items: Vec<Item>,
    /// Entries skipped without counting as failures, since they hold nothing to keep: sockets and partial downloads.
    pub skipped: Vec<(PathBuf, &'static str)>,
    /// Failed entries by local path, with their errors; see [`TreeReport::fail`].
    pub failures: Vec<(PathBuf, Error)>,
    /// Number of failures beyond those that are listed.
    pub more_failures: u64,
}

impl TreeReport {
    /// Records a failed entry. Beyond a limit, failures are only counted.
    pub fn fail(&mut self, path: PathBuf, error: Error) {
        if self.failures.len() < TRANSFER_FAILURE_COUNT_MAX {
            self.failures.push((path, error));
        } else {
            self.more_failures += 1;
        }
    }

    /// Merges the report of another part of the transfer.
    pub fn add(&mut self, part: TreeReport) {
        self.files += part.files;
        self.unchanged += part.unchanged;
        self.new_modes += part.new_modes;
        self.dirs += part.dirs;
        self.links += part.links;
        self.removed += part.removed;
        self.bytes += part.bytes;
        self.more_failures += part.more_failures;
        self.items.extend(part.items);
        self.kept_modes.extend(part.kept_modes);
        self.kept_modes.truncate(TRANSFER_FAILURE_COUNT_MAX);
        part.skipped.into_iter().for_each(|(path, why)| self.skip(path, why));
        part.failures.into_iter().for_each(|(path, error)| self.fail(path, error));
    }

    /// Records a local entry whose permissions stay, if they differ from the stored ones.
    pub(crate) fn keep_mode(&mut self, path: &LocalPath, local: Option<u16>, stored: Option<u16>) {
        if let Some((local, stored)) = local.zip(stored)
            && local & 0o777 != stored & 0o777
            && self.kept_modes.len() < TRANSFER_FAILURE_COUNT_MAX
        {
            self.kept_modes.push((path.to_owned(), stored));
        }
    }

    /// Records a harmlessly skipped entry.
    pub fn skip(&mut self, path: PathBuf, why: &'static str) {
        if self.skipped.len() < TRANSFER_FAILURE_COUNT_MAX {
            self.skipped.push((path, why));
        }
    }
}

/// Whether two files have the same size and modification time, which says nothing yet about their content.
pub(crate) fn looks_equal(a: (u64, &Attributes), b: (u64, &Attributes)) -> bool {
    a.0 == b.0 && is_same_mtime(a.1.modified, b.1.modified)
}

/// Coarse timestamp resolutions in nanoseconds: old file systems and NFS, and FAT.
const TIME_STEPS: [i64; 2] = [1_000_000_000, 2_000_000_000];

/// Whether two times are equal, allowing one to be rounded down by a coarser file system.
pub(crate) fn is_same_mtime(Nanos(a): Nanos, Nanos(b): Nanos) -> bool {
    let is_kept = |exact: i64, kept: i64| {
        kept != 0 && TIME_STEPS.iter().any(|step| exact.div_euclid(*step) * step == kept)
    };
    a == b || is_kept(a, b) || is_kept(b, a)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_compared_at_their_stored_resolution() {
        let second = 1_000_000_000;
        let exact = 1_700_000_001 * second + 123_456_789;
        for (other, want) in [
            (exact, true),
            (1_700_000_001 * second, true),
            (1_700_000_000 * second, true),
            (1_700_000_002 * second, false),
            (1_699_999_999 * second, false),
            (exact + 1, false),
            (exact - 1000, false),
            (0, false),
        ] {
            assert_eq!(is_same_mtime(Nanos(exact), Nanos(other)), want, "{other}");
            assert_eq!(is_same_mtime(Nanos(other), Nanos(exact)), want, "{other}");
        }
    }
}
