//! Gathers what listings say about files and folders.

use std::sync::Arc;

use api::extension::{Problem, Result};
use client::Namespace;
use client::drive::{DriveStamp, Stamper, Standing};
use front::percent;
use proto::locks::{FileLock, LockList};
use proto::namespace::{Entry, HIDDEN_DIR, Kind, PageToken};
use types::{ErrorKind, InodeId, Millis, Path};

use crate::address;
use crate::request::{DavRequest, DavTarget, above};

/// A file or folder in a response.
#[derive(Clone, Debug)]
pub struct DavResource {
    /// Its URL path, without a final slash.
    pub href: String,
    pub entry: Entry,
    /// For a folder of the drive.
    pub stamp: Option<DriveStamp>,
    /// That of the folder that lists it.
    pub standing: Arc<Standing>,
    /// Each with the URL path that it is on.
    pub locks: Vec<(String, FileLock)>,
    /// Where and when it was deleted, if it is in the trash.
    pub removal: Option<(Path, Millis)>,
}

impl DavResource {
    /// Something outside the drive.
    pub fn plain(href: String, entry: Entry) -> Self {
        Self { href, entry, stamp: None, standing: Arc::default(), locks: Vec::new(), removal: None }
    }

    /// A folder outside the drive.
    pub fn collection(href: String, now: Millis) -> Self {
        let name = percent::decode_path(href.rsplit('/').next().unwrap_or_default());
        Self::plain(href, Entry { changed: now, ..Entry::new(&name, InodeId(0), Kind::Dir) })
    }

    /// Its id, which a folder keeps when it is shared.
    pub fn inode(&self) -> InodeId {
        self.stamp.as_ref().map_or(self.entry.inode, |stamp| stamp.inode)
    }

    /// What the caller may do with its content.
    pub fn own_standing(&self) -> &Standing {
        self.stamp.as_ref().map_or(&self.standing, |stamp| &stamp.standing)
    }
}

/// Describes one resource, and then a folder's entries page by page.
pub struct DavReader {
    pub resource: DavResource,
    pub volume: Arc<Namespace>,
    inner: Path,
    stamper: Stamper,
    locks: LockList,
    /// The client tells folders apart by their ids, so it is shown each only once.
    is_syncing: bool,
    /// `None` after the last page.
    cursor: Option<Option<PageToken>>,
}

impl DavReader {
    /// A folder is stamped before it is listed, so that its ETag is never newer than its entries.
    pub async fn open(request: &DavRequest, target: &DavTarget, with_locks: bool) -> Result<Self> {
        let (found, mut stamper) = (target.existing()?, Stamper::new(request.drive.clone()));
        let (mut volume, mut inner, mut stamp) = (found.volume.clone(), found.inner_path.clone(), None);
        if target.is_folder() {
            (volume, inner) = request.drive.resolve(&target.path).await?;
            stamp = Some(stamper.folder(&volume, &inner).await.map_err(|e| match e.kind() {
                ErrorKind::Denied if !target.path.is_root() => {
                    Problem::not_found(format!("{} is no longer shared with you", target.path))
                }
                _ => e.into(),
            })?);
        }
        let standing = match &stamp {
            Some(stamp) if volume.id() == found.volume.id() => stamp.standing.clone(),
            _ => Stamper::standing(&found.volume, &above(&found.inner_path, 1)).await?,
        };
        let locks =
            if with_locks { volume.list_locks(&inner, stamp.is_some()).await? } else { LockList::default() };
        let href_above = |levels| format!("{}{}", target.top, address::encode(&above(&target.path, levels)));
        let resource = DavResource {
            locks: locks.covering.iter().map(|(levels, lock)| (href_above(*levels), lock.clone())).collect(),
            standing: Arc::new(standing),
            stamp,
            ..DavResource::plain(target.href.clone(), found.stored().clone())
        };
        Ok(Self {
            cursor: target.is_folder().then_some(None),
            resource,
            volume,
            inner,
            stamper,
            locks,
            is_syncing: request.is_syncing(),
        })
    }

    /// `None` at the end. Symbolic links, and shared folders that are closed or out of reach, are left out.
    pub async fn next_page(&mut self) -> Result<Option<Vec<DavResource>>> {
        let Some(after) = self.cursor.take() else { return Ok(None) };
        let mut page = self.volume.list_dir(&self.inner, after).await?;
        self.cursor = page.next.map(Some);
        page.entries
            .retain(|entry| entry.name != HIDDEN_DIR && (entry.kind == Kind::File || entry.is_folder()));
        page.entries
            .retain(|entry| !(entry.is_closed() || (self.is_syncing && self.stamper.is_second_place(entry))));
        let folders = Vec::from_iter(page.entries.iter().filter(|entry| entry.is_folder()));
        let mut stamps = self.stamper.entries(&self.volume, &self.inner, &folders).await?.into_iter();
        let (standing, top) = (Arc::new(self.resource.own_standing().clone()), &self.resource);
        let describe = |entry: Entry| {
            let stamp = if entry.is_folder() { Some(stamps.next()??) } else { None };
            let href = format!("{}/{}", top.href, percent::encode(&entry.name));
            let own = self.locks.entries.iter().filter(|(name, _)| *name == entry.name);
            let deep = top.locks.iter().filter(|(_, lock)| lock.terms.is_deep).cloned();
            let locks = own.map(|(_, lock)| (href.clone(), lock.clone())).chain(deep).collect();
            Some(DavResource { href, entry, stamp, standing: standing.clone(), locks, removal: None })
        };
        Ok(Some(page.entries.into_iter().filter_map(describe).collect()))
    }
}
