//! A person's drive: one tree of folders, whichever of them are shared (I-DRIVE).
//!
//! Owns: crossing mounts, so that no caller has to. Every path here starts at the drive's top.
//! Knows nothing of: permissions, which each namespace checks; terminals, HTTP.
//!
//! A *volume* is one namespace of the drive. The top and the shared folders nested in it make up its totals, history
//! and usage. A folder that was received from someone else is walked and shows in the trash, but is a drive of its own.

mod activity;
mod change;
mod copy;
mod events;
mod locks;
mod paths;
mod restore;
mod rewind;
mod stamps;
mod trash;
mod trash_search;
mod unfinished;
mod volumes;
mod walk;

use futures::stream::{self, StreamExt, TryStreamExt};
use proto::drive::{DriveMount, Locate, Located};
use proto::namespace::Contents;
use types::limits::MOUNT_DEPTH_MAX;
use types::{Error, ErrorKind, InodeId, Name, NamespaceId, Path, Result};
use unicode_normalization::UnicodeNormalization;

use crate::limits::DRIVE_READ_COUNT_MAX;
pub use activity::{Activity, ActivityPage};
pub use change::Routed;
pub use copy::Copied;
pub(crate) use events::{Event, join_moves};
pub use paths::{Drive, reword};
pub use restore::TrashRestorer;
pub use rewind::{DriveRewind, RewindJobs};
pub use stamps::{DriveStamp, Stamper, Standing};
pub use trash::{TrashPage, TrashRow};
pub use trash_search::{TrashMatch, TrashMatches};
pub use unfinished::{UPLOAD_NAME, UnfinishedUpload};
pub(crate) use volumes::{DriveVolume, Volumes};
pub use walk::{DriveEntry, EntryKind, Walk};

/// A shared folder at the place where it was shared, or has been moved to since.
#[derive(Clone, Debug)]
pub struct NestedFolder {
    /// The namespace that holds its content.
    pub id: NamespaceId,
    /// Its path in the drive; in the trash, its last one.
    pub path: Path,
}

impl Drive {
    /// The entry at a path; `None` if there is none.
    pub async fn stat(&self, path: &Path) -> Result<Option<DriveEntry>> {
        let (namespace, at) = self.resolve_entry(path).await?;
        let found = namespace.stat(&at).await.map_err(|e| reword(e, &at, path))?;
        Ok(found.map(|stored| DriveEntry::new(path.clone(), (namespace, at), stored)))
    }

    /// Like [`Drive::stat`], but `NotFound` if there is none.
    pub async fn entry(&self, path: &Path) -> Result<DriveEntry> {
        self.stat(path).await?.ok_or_else(|| Error::missing(&path))
    }

    /// The path with each name in the Unicode normal form in which it exists, preferably the given one.
    pub async fn existing_spelling(&self, path: &Path) -> Result<Path> {
        let mut found = Path::root();
        for name in path.names() {
            let (text, given) = (name.as_str(), found.join(name.clone())?);
            let others = [text.nfc().collect::<String>(), text.nfd().collect()];
            let others = others.iter().filter(|other| *other != text);
            let mut others = Vec::from_iter(others.flat_map(|other| found.join(Name::parse(other)?)));
            if !others.is_empty() {
                others.insert(0, given.clone());
            }
            found = given;
            for candidate in others {
                match self.stat(&candidate).await {
                    Err(e) if e.is_transient() => return Err(e),
                    Ok(Some(_)) => {
                        found = candidate;
                        break;
                    }
                    _ => {}
                }
            }
        }
        Ok(found)
    }

    /// Adds what the nested shared folders hold to the totals of a directory in a volume. The digest stays its own.
    pub async fn totals(&self, volume: NamespaceId, dir: &Path, own: Contents) -> Result<Contents> {
        if own.totals.files == 0 {
            return Ok(own);
        }
        let mounts = self.at(volume).list_mounts(dir, false).await?.map(|page| page.mounts);
        Ok(volumes::add_mounts(own, mounts.iter().flatten()))
    }

    /// The shared folders nested below the top, also those in the trash.
    pub async fn shared_folders(&self) -> Result<Vec<NestedFolder>> {
        let volumes = self.volumes().await?;
        let folder = |volume: &DriveVolume| NestedFolder { id: volume.id, path: volume.path.clone() };
        Ok(volumes.iter().skip(1).map(folder).collect())
    }

    /// The mounts of folders that lie elsewhere, and of nested ones that are closed to the caller.
    pub async fn received(&self) -> Result<Vec<DriveMount>> {
        let mounts =
            self.list_mounts(&Path::root(), false).await?.map(|page| page.mounts).unwrap_or_default();
        Ok(mounts.into_iter().filter(|mount| mount.volume.is_none()).collect())
    }

    /// Whether a mount is the shared folder's own place, rather than a reference to a folder that is elsewhere.
    pub async fn is_nested(&self, mount: &DriveEntry, target: NamespaceId) -> Result<bool> {
        Ok(self
            .nested_below(mount.volume.id(), &mount.inner_path)
            .await?
            .iter()
            .any(|found| found.target == target))
    }

    /// An entry's totals with those of its shared folders; `None` unless it is a folder.
    pub async fn contents(&self, path: &Path) -> Result<Option<Contents>> {
        let (volume, inner) = self.resolve(path).await?;
        let found = volume.describe(&inner).await.map_err(|e| reword(e, &inner, path))?;
        match found.ok_or_else(|| Error::missing(&path))?.contents {
            Some(own) => self.totals(volume.id(), &inner, own).await.map(Some),
            None => Ok(None),
        }
    }

    /// The bytes at any depth below each of a folder's subfolders; `None` for a name that is no folder, or out of reach.
    pub async fn sizes(&self, dir: &Path, names: Vec<Name>) -> Result<Vec<Option<u64>>> {
        let (volume, inner) = self.resolve(dir).await?;
        let mounts = self
            .at(volume.id())
            .list_mounts(&inner, false)
            .await?
            .map(|page| page.mounts)
            .unwrap_or_default();
        let (volume, inner, mounts) = (&volume, &inner, &mounts);
        let size = move |name: Name| async move {
            let path = inner.join(name.clone())?;
            let below = || mounts.iter().filter(|mount| mount.path.is_within(&path));
            let contents = match below().find(|mount| mount.path == path).map(|mount| mount.volume) {
                Some(None) => self.contents(&dir.join(name)?).await.ok().flatten(),
                Some(Some(_)) => Some(volumes::add_mounts(Contents::default(), below())),
                None => {
                    let own = volume.describe(&path).await?.and_then(|found| found.contents);
                    own.map(|own| volumes::add_mounts(own, below()))
                }
            };
            Ok(contents.map(|contents| contents.totals.bytes))
        };
        stream::iter(names).map(size).buffered(DRIVE_READ_COUNT_MAX).try_collect().await
    }

    /// The shared folders that are nested at or below a path of a volume.
    pub async fn nested_below(&self, volume: NamespaceId, path: &Path) -> Result<Vec<DriveMount>> {
        let mounts =
            self.at(volume).list_mounts(path, false).await?.map(|page| page.mounts).unwrap_or_default();
        Ok(mounts.into_iter().filter(|mount| mount.volume.is_some()).collect())
    }

    /// Finds an entry by its id; `None` if it is in the trash or out of reach.
    pub async fn locate(&self, inode: InodeId) -> Result<Option<Located>> {
        match self.top.read(|view| Locate { view, inode }).await {
            Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
            found => found.map(Some),
        }
    }

    /// The drive that a path belongs to, with its volumes and the path there: this one, or a received folder's.
    pub(crate) async fn drive_of(&self, path: &Path) -> Result<(Self, Volumes, Path)> {
        let (mut drive, mut rest) = (self.clone(), path.clone());
        let mut volumes = drive.volumes().await?;
        let (mut namespace, mut at) = (self.top.clone(), path.clone());
        for _ in 0..MOUNT_DEPTH_MAX {
            let Some((id, below)) = namespace.first_mount(&at).await? else { break };
            (namespace, at) = (self.handle(id), below);
            if volumes.get(id).is_none_or(|volume| rest.below(&volume.path).as_ref() != Some(&at)) {
                (drive, rest) = (self.at(id), at.clone());
                volumes = drive.volumes().await?;
            }
        }
        Ok((drive, volumes, rest))
    }
}
