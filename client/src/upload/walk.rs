//! Scans source directories for entries to upload. Blocking.
//!
//! Owns: name order, applying filter rules, and which entries are harmless to skip.
//! Knows nothing of: the target, per-entry decisions.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use env::{Disk, File, FileKind, Metadata, OpenMode};
use types::{Error, Name, Result, printable};

use super::decide::SourceEntry;
use super::source::{kind_name, unreadable};
use crate::download::is_partial;
use crate::limits::{LINK_FOLLOW_COUNT_MAX, SOURCE_PAGE_COUNT};
use crate::names::{cluster_name, local_name};
use crate::transfer::{IGNORE_FILE, IgnoreFiles, TransferOptions};

/// Names and magic bytes of the files that mark a node's data directory or disk (docs/internals/formats/node-files.md,
/// docs/internals/formats/segment.md).
const DATA_DIR_MARKERS: [(&str, &[u8]); 3] =
    [("identity", b"CSNF"), ("SUPER.a", b"CSSUPER\0"), ("SUPER.b", b"CSSUPER\0")];

/// The result of examining one name.
#[derive(Debug)]
pub(super) enum Found {
    /// An uploadable entry and its path.
    Entry(SourceEntry, PathBuf),
    /// Excluded by a rule.
    Excluded,
    /// Not storable, and harmless to skip.
    Skipped(&'static str),
    /// It cannot be stored.
    Failed(Error),
}

/// A source directory being scanned.
#[derive(Debug)]
pub(super) struct SourceDir {
    /// Local path.
    pub path: PathBuf,
    /// Path relative to the top, separated and terminated by `/`; empty for the top.
    pub relative_path: String,
    /// The ancestors' ignore rules, plus this directory's own once it has been read.
    pub ignored: IgnoreFiles,
    /// This directory and its ancestors, for detecting symlink cycles.
    ancestry: Option<Arc<Ancestor>>,
    /// Names not yet examined, as the cluster spells them; `None` until the directory is read.
    names: Option<std::vec::IntoIter<OsString>>,
}

/// A directory's file system and inode, linked to its ancestors.
#[derive(Debug)]
struct Ancestor {
    id: (u64, u64),
    next: Option<Arc<Ancestor>>,
}

impl SourceDir {
    /// The top of a source.
    pub(super) fn top(path: PathBuf, found: &Metadata) -> Self {
        let ancestry = Some(Arc::new(Ancestor { id: id(found), next: None }));
        Self { path, relative_path: String::new(), ignored: IgnoreFiles::default(), ancestry, names: None }
    }

    /// The subdirectory with this name, located at `path`.
    pub(super) fn child(&self, name: &Name, path: PathBuf, found: &Metadata) -> Self {
        let ancestry = Some(Arc::new(Ancestor { id: id(found), next: self.ancestry.clone() }));
        Self { path, ancestry, ..self.placeholder_child(name) }
    }

    /// A placeholder for a nonexistent subdirectory, for evaluating rules.
    pub(super) fn placeholder_child(&self, name: &Name) -> Self {
        let (path, relative_path) =
            (self.path.join(local_name(name.as_str())), format!("{}{name}/", self.relative_path));
        Self { path, relative_path, ..self.for_rules() }
    }

    /// A copy of this directory, for evaluating rules.
    pub(super) fn for_rules(&self) -> Self {
        let (path, relative_path, ignored) =
            (self.path.clone(), self.relative_path.clone(), self.ignored.clone());
        Self { path, relative_path, ignored, ancestry: None, names: None }
    }

    /// The local path of an entry, given its name in the cluster.
    pub(super) fn path_of(&self, name: &OsStr) -> PathBuf {
        self.path.join(name.to_str().map_or_else(|| name.to_owned(), |name| local_name(name).into()))
    }

    /// Whether any rule applies to its entries.
    pub(super) fn has_rules(&self, options: &TransferOptions) -> bool {
        !options.filter.is_empty() || !self.ignored.is_empty()
    }

    /// Whether the named entry is included.
    pub(super) fn takes(&self, name: &str, is_dir: bool, options: &TransferOptions) -> bool {
        if !self.has_rules(options) {
            return true;
        }
        let path = format!("{}{name}", self.relative_path);
        options.filter.judge(&path, is_dir).unwrap_or_else(|| self.ignored.takes(&path, is_dir))
    }

    /// Number of names left to examine.
    pub(super) fn left(&self) -> usize {
        self.names.as_ref().map_or(0, |names| names.len())
    }

    /// Examines the next entries in name order. An error applies to the whole directory, whose contents are
    /// then unknown.
    pub(super) fn read(
        mut self,
        disk: &dyn Disk,
        options: &TransferOptions,
    ) -> Result<(Self, Vec<(OsString, Found)>)> {
        let mut names = match self.names.take() {
            Some(names) => names,
            None => {
                let mut names = disk.read_dir(&self.path).map_err(unreadable)?;
                if cfg!(windows) {
                    names.iter_mut().for_each(|name| *name = cluster_name(name));
                    names.sort();
                }
                if names.binary_search_by(|name| name.as_os_str().cmp(OsStr::new(IGNORE_FILE))).is_ok() {
                    // If the rules are unreadable, fail the directory rather than upload excluded files.
                    self.ignored = self.ignored.with_file_of(disk, &self.path, &self.relative_path)?;
                }
                names.into_iter()
            }
        };
        let page = names.by_ref().take(SOURCE_PAGE_COUNT);
        let found = page.map(|name| {
            let found = self.examine(disk, &name, options).unwrap_or_else(Found::Failed);
            (name, found)
        });
        let found = found.collect();
        self.names = Some(names);
        Ok((self, found))
    }

    fn examine(&self, disk: &dyn Disk, name: &OsStr, options: &TransferOptions) -> Result<Found> {
        let mut path = self.path_of(name);
        let mut metadata = disk.metadata(&path).map_err(unreadable)?;
        if options.follow_links && metadata.kind == FileKind::Symlink {
            (path, metadata) = follow(disk, path)?;
            let ancestry = std::iter::successors(self.ancestry.as_ref(), |ancestry| ancestry.next.as_ref());
            if metadata.is_dir() && ancestry.into_iter().any(|ancestry| ancestry.id == id(&metadata)) {
                return Err(Error::invalid("it is a link to one of its own parent directories"));
            }
        }
        if !self.takes(&name.to_string_lossy(), metadata.is_dir(), options) {
            return Ok(Found::Excluded);
        }
        Name::parse_os(name)?;
        if metadata.is_file() && is_partial(name) {
            return Ok(Found::Skipped("a partial download"));
        }
        examine(disk, path, metadata, options)
    }
}

/// Examines the source itself. An explicitly named symlink to a directory is followed.
pub(super) fn examine_top(
    disk: &dyn Disk,
    path: PathBuf,
    options: &TransferOptions,
) -> Result<(SourceEntry, PathBuf)> {
    let within = disk.metadata(&path.join(".")).ok().filter(|found| found.is_dir());
    let (path, metadata) = match within {
        Some(dir) => (path, dir),
        None if options.follow_links => follow(disk, path)?,
        None => {
            let found = disk.metadata(&path).map_err(unreadable)?;
            (path, found)
        }
    };
    match examine(disk, path, metadata, options)? {
        Found::Entry(entry, path) => Ok((entry, path)),
        Found::Skipped(what) => Err(Error::invalid(format!("it is {what}, which is not stored"))),
        Found::Excluded | Found::Failed(_) => {
            unreachable!("no rule applies to the top, and errors are returned")
        }
    }
}

fn id(found: &Metadata) -> (u64, u64) {
    (found.device, found.stamp.1)
}

/// Resolves a symlink chain.
pub(super) fn follow(disk: &dyn Disk, link: PathBuf) -> Result<(PathBuf, Metadata)> {
    let mut path = link;
    for _ in 0..LINK_FOLLOW_COUNT_MAX {
        let metadata = disk.metadata(&path).map_err(unreadable)?;
        if metadata.kind != FileKind::Symlink {
            return Ok((path, metadata));
        }
        let target = disk.read_link(&path).map_err(unreadable)?;
        path = path.parent().unwrap_or(LocalPath::new("")).join(target);
    }
    Err(Error::invalid("it is a symbolic link loop"))
}

/// Examines an entry, given its metadata.
pub(super) fn examine(
    disk: &dyn Disk,
    path: PathBuf,
    metadata: Metadata,
    options: &TransferOptions,
) -> Result<Found> {
    let link = match metadata.kind {
        FileKind::File => String::new(),
        FileKind::Dir if is_data_dir(disk, &path) => {
            return Err(Error::invalid("it is a CloudSync data directory, which is not stored: exclude it"));
        }
        FileKind::Dir => String::new(),
        FileKind::Symlink => link_text(disk, &path)?,
        FileKind::Socket => return Ok(Found::Skipped("a socket")),
        FileKind::Pipe | FileKind::Device => {
            return Err(Error::invalid(format!("it is {}, which has no content", kind_name(metadata.kind))));
        }
    };
    // Symlinks have no extended attributes of their own.
    let has_xattrs = options.xattrs && metadata.kind != FileKind::Symlink;
    let xattrs = if has_xattrs { xattrs(disk, &path)? } else { BTreeMap::new() };
    Ok(Found::Entry(SourceEntry { metadata, link, xattrs, is_stored: false }, path))
}

/// Whether this is a node's data directory. Uploading it would make it grow with every run.
pub(crate) fn is_data_dir(disk: &dyn Disk, path: &LocalPath) -> bool {
    DATA_DIR_MARKERS.iter().any(|(name, start)| {
        let mut bytes = [0; 8];
        let read = |file: Arc<dyn File>| file.read_exact_at(&mut bytes[..start.len()], 0);
        disk.open(&path.join(name), OpenMode::ReadEntry).and_then(read).is_ok() && bytes.starts_with(start)
    })
}

fn link_text(disk: &dyn Disk, path: &LocalPath) -> Result<String> {
    let text = disk.read_link(path).map_err(unreadable)?.into_os_string();
    text.into_string().map_err(|text| {
        Error::invalid(format!("it is a symbolic link to {}, which is not UTF-8", printable(text)))
    })
}

fn xattrs(disk: &dyn Disk, path: &LocalPath) -> Result<BTreeMap<String, Bytes>> {
    let found = disk.xattrs(path).map_err(unreadable)?;
    let parse = |(name, value): (OsString, Vec<u8>)| {
        let name = String::from_utf8(name.into_encoded_bytes())
            .map_err(|e| Error::invalid(format!("the name of an extended attribute is not UTF-8: {e}")))?;
        Ok((name, Bytes::from(value)))
    };
    found.into_iter().map(parse).collect()
}
