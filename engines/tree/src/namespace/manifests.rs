//! Lists the manifests of all file versions, for usage accounting.
//!
//! A page walks the tree depth-first in name order and ends at a version or entry limit. The next page
//! resumes from a path.

use chunk::manifest::{Content, Manifest};
use kv::{Order, Read};
use proto::namespace::Kind;
use proto::usage::{ListManifests, ManifestPlace, Top};
use types::{Error, InodeId, Name, Path, Result, VersionId};

use super::key;
use super::read::{client_read, resolve, tree_row};
use super::row::{DirentRow, RemovedRow, VersionContent, VersionRow, bad_key};
use crate::failure::{Failure, Halt};
use crate::limits::{MANIFEST_ENTRY_COUNT_MAX, MANIFEST_PAGE_COUNT_MAX};
use crate::row::{decode, load, scan_page};

/// Entries of a directory that are read at once.
const ENTRY_BATCH_COUNT: usize = 256;

/// A version id, whether it is current, and its manifest.
pub type FoundManifest = (VersionId, bool, Manifest);

/// A page of manifests and the continuation cursor.
pub fn list_manifests(
    state: &dyn Read,
    request: &ListManifests,
) -> Result<(Vec<FoundManifest>, Option<ManifestPlace>)> {
    list(state, request, (MANIFEST_PAGE_COUNT_MAX, MANIFEST_ENTRY_COUNT_MAX))
}

/// Lists a page with explicit version and entry limits.
pub(super) fn list(
    state: &dyn Read,
    request: &ListManifests,
    (version_max, entry_max): (usize, usize),
) -> Result<(Vec<FoundManifest>, Option<ManifestPlace>)> {
    let (found, next) = list_rows(state, request, (version_max, entry_max))?;
    let without_content = |VersionBelow { version, is_newest, mut manifest, .. }| {
        if matches!(manifest.content, Content::Inline(_) | Content::Sealed { .. }) {
            manifest.content = Content::Inline(bytes::Bytes::new());
        }
        (version.id, is_newest, manifest)
    };
    Ok((found.into_iter().map(without_content).collect(), next))
}

/// A version with its content.
#[derive(Clone, Debug)]
pub struct VersionBelow {
    /// Its file's path below the top of the listing.
    pub path: Path,
    /// Its number, author and attributes.
    pub version: proto::namespace::Version,
    /// Whether it is the current one.
    pub is_newest: bool,
    /// Inline content is still encrypted.
    pub manifest: Manifest,
}

/// Like [`list_manifests`], with paths and inline content, and so in smaller pages.
pub fn list_versions_below(
    state: &dyn Read,
    request: &ListManifests,
) -> Result<(Vec<VersionBelow>, Option<ManifestPlace>)> {
    list_rows(state, request, (crate::limits::EXPORT_PAGE_COUNT, MANIFEST_ENTRY_COUNT_MAX))
}

fn list_rows(
    state: &dyn Read,
    request: &ListManifests,
    (version_max, entry_max): (usize, usize),
) -> Result<(Vec<VersionBelow>, Option<ManifestPlace>)> {
    client_read(|| {
        let namespace = request.view.namespace;
        let top = match &request.top {
            Top::Path(_) if super::read::is_hidden(state, namespace)? => return Ok((Vec::new(), None)),
            Top::Path(path) => resolve(state, namespace, path)?,
            Top::Removed(seq) => {
                tree_row(state, namespace)?;
                let row: Option<RemovedRow> = load(state, &key::of_removed(namespace, *seq))?;
                let gone = || Error::not_found(format!("{seq} is not in the trash any more"));
                row.ok_or_else(|| Failure::Refused(gone()))?.dirent
            }
        };
        let mut page = Page { version_max, entry_max, found: Vec::new(), entry_count: 0, next: None };
        let from = request.from.as_ref();
        let names = from.map_or(&[][..], |from| from.path.names());
        page.visit(state, &Path::root(), &top, (names, from.and_then(|from| from.before)))?;
        Ok((page.found, page.next))
    })
}

struct Page {
    version_max: usize,
    entry_max: usize,
    found: Vec<VersionBelow>,
    entry_count: usize,
    next: Option<ManifestPlace>,
}

/// The resume point: a path, and the version after which to continue.
type Start<'a> = (&'a [Name], Option<VersionId>);

impl Page {
    fn visit(
        &mut self,
        state: &dyn Read,
        at: &Path,
        row: &DirentRow,
        from: Start<'_>,
    ) -> Result<(), Failure> {
        match row.kind {
            Kind::Dir => self.visit_dir(state, at, row.inode, from),
            Kind::File => Ok(self.visit_file(state, at, row, from.1)?),
            Kind::Symlink => Ok(()),
        }
    }

    fn visit_dir(
        &mut self,
        state: &dyn Read,
        at: &Path,
        dir: InodeId,
        from: Start<'_>,
    ) -> Result<(), Failure> {
        let (mut start, end) = key::dirents(dir, None);
        let mut inner = (&[][..], None);
        let first = from.0.split_first().map(|(first, rest)| {
            inner = (rest, from.1);
            key::of_dirent(dir, first.as_str())
        });
        start = first.clone().unwrap_or(start);
        loop {
            let mut entries = Vec::new();
            let mut last = Vec::new();
            let more = scan_page(state, (&start, &end, Order::Forward), ENTRY_BATCH_COUNT, |key, value| {
                let name = key::dirent_name(key).and_then(|name| Name::parse(name).ok());
                entries.push((name.ok_or_else(bad_key::<DirentRow>)?, decode::<DirentRow>(value)?));
                last = key.to_vec();
                Ok(())
            })?;
            for (name, row) in entries {
                let is_first = first.as_ref().is_some_and(|key| *key == key::of_dirent(dir, name.as_str()));
                let path = at.join(name).map_err(Failure::Refused)?;
                // Ancestors of the resume point do not count towards the page.
                if !is_first || inner.0.is_empty() {
                    if self.is_full() {
                        self.next = Some(ManifestPlace { path, before: None });
                        return Ok(());
                    }
                    self.entry_count += 1;
                }
                self.visit(state, &path, &row, if is_first { inner } else { (&[], None) })?;
                if self.next.is_some() {
                    return Ok(());
                }
            }
            if !more {
                return Ok(());
            }
            start = [&last[..], &[0]].concat();
        }
    }

    fn visit_file(
        &mut self,
        state: &dyn Read,
        at: &Path,
        row: &DirentRow,
        before: Option<VersionId>,
    ) -> Result<(), Halt> {
        let (start, end) = key::versions(row.inode, before);
        let (mut last, remaining) = (None, self.version_max.saturating_sub(self.found.len()).max(1));
        let more = scan_page(state, (&start, &end, Order::Forward), remaining, |key, value| {
            let version = key::version_of(key).ok_or_else(bad_key::<VersionRow>)?;
            last = Some(version);
            let found: VersionRow = decode(value)?;
            let (is_newest, version) = (version == row.version, found.describe(row.inode, version));
            if let VersionContent::File(manifest) = found.content {
                self.found.push(VersionBelow { path: at.clone(), version, is_newest, manifest });
            }
            Ok(())
        })?;
        if more {
            self.next = Some(ManifestPlace { path: at.clone(), before: last });
        }
        Ok(())
    }

    fn is_full(&self) -> bool {
        self.found.len() >= self.version_max || self.entry_count >= self.entry_max
    }
}
