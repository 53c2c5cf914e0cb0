//! Stamps of a drive's folders, which cover the received folders below them too (decision 0062).

use std::collections::{BTreeMap, BTreeSet};

use futures::stream::{self, StreamExt, TryStreamExt};
use proto::namespace::Entry;
use proto::stamps::{FolderRights, FolderStamp, FolderStamps, StampFolders};
use types::{ErrorKind, InodeId, Name, NamespaceId, Path, Result};

use super::paths::Drive;
use crate::limits::DRIVE_READ_COUNT_MAX;
use crate::namespace::Namespace;

/// The state of a folder and of everything that the caller sees below it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DriveStamp {
    /// The folder's id, which it keeps when it is shared.
    pub inode: InodeId,
    /// Differs after every change below it or to the caller's rights there, and after a restore of the cluster.
    pub etag: String,
    /// The size of its files, without those in received folders below it.
    pub bytes: u64,
    /// Whose it is, and what the caller may do in it.
    pub standing: Standing,
    /// The shared folders below it.
    pub volumes: BTreeSet<NamespaceId>,
}

/// The caller's relation to a folder.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Standing {
    /// Its owner's identity in text form.
    pub owner: String,
    /// What the caller may do in it.
    pub rights: FolderRights,
}

/// Stamps folders for one request, and asks about each received folder only once.
#[derive(Debug)]
pub struct Stamper {
    drive: Drive,
    /// `None` for one that is out of reach.
    received: BTreeMap<NamespaceId, Option<FolderStamp>>,
    /// The mounts of folders that the drive also has in a better place, with their targets.
    second_places: BTreeMap<InodeId, NamespaceId>,
}

impl Stamper {
    /// A stamper that knows nothing yet.
    pub fn new(drive: Drive) -> Self {
        Self { drive, received: BTreeMap::new(), second_places: BTreeMap::new() }
    }

    /// Only the standing of a directory of a volume, which takes one request.
    pub async fn standing(volume: &Namespace, dir: &Path) -> Result<Standing> {
        let FolderStamp { owner, rights, .. } = ask(volume, dir, Vec::new()).await?.own;
        Ok(Standing { owner, rights })
    }

    /// Stamps a directory of a volume. Later reads through that handle are at least as new.
    pub async fn folder(&mut self, volume: &Namespace, dir: &Path) -> Result<DriveStamp> {
        let own = ask(volume, dir, Vec::new()).await?.own;
        self.fetch(own.references.clone()).await?;
        if !own.references.is_empty() {
            self.find_second_places().await?;
        }
        Ok(self.finish(own))
    }

    /// Whether an entry of the stamped folder is one that a synced copy leaves out, since it has that folder elsewhere.
    pub fn is_second_place(&self, entry: &Entry) -> bool {
        self.second_places.contains_key(&entry.inode)
    }

    /// A folder belongs inside the one around it, and otherwise where it was added first (I-DRIVE).
    async fn find_second_places(&mut self) -> Result<()> {
        let mounts =
            self.drive.list_mounts(&Path::root(), false).await?.map(|page| page.mounts).unwrap_or_default();
        let (nested, added): (Vec<_>, Vec<_>) = mounts.into_iter().partition(|mount| mount.volume.is_some());
        // Only folders of one slot can be nested.
        let slots = BTreeSet::from_iter(self.received.keys().map(|id| id.slot()));
        self.fetch(added.iter().map(|mount| mount.target).filter(|id| slots.contains(&id.slot())).collect())
            .await?;
        let mut placed = BTreeSet::from_iter(nested.iter().map(|mount| mount.target));
        placed.extend(self.received.values().flatten().flat_map(|stamp| &stamp.nested));
        self.second_places = added
            .iter()
            .map(|mount| (mount.inode, mount.target))
            .filter(|(_, id)| !placed.insert(*id))
            .collect();
        Ok(())
    }

    /// Stamps some folders that a directory lists; `None` for one that is out of reach, or has gone meanwhile.
    pub async fn entries(
        &mut self,
        volume: &Namespace,
        dir: &Path,
        folders: &[&Entry],
    ) -> Result<Vec<Option<DriveStamp>>> {
        if folders.is_empty() {
            return Ok(Vec::new());
        }
        let names = folders.iter().map(|folder| Name::parse(&folder.name)).collect::<Result<_>>()?;
        let FolderStamps { own, named, .. } = ask(volume, dir, names).await?;
        self.fetch(own.references).await?;
        let complete = |(stamp, folder): (Option<FolderStamp>, &&Entry)| {
            stamp.or_else(|| self.received.get(&folder.mount()?)?.clone()).map(|stamp| self.finish(stamp))
        };
        Ok(named.into_iter().zip(folders).map(complete).collect())
    }

    /// Learns the stamps of received folders, and of those that they refer to in turn.
    async fn fetch(&mut self, mut wanted: Vec<NamespaceId>) -> Result<()> {
        while !wanted.is_empty() {
            let unknown = BTreeSet::from_iter(wanted.drain(..).filter(|id| !self.received.contains_key(id)));
            let volumes = Vec::from_iter(unknown.into_iter().map(|id| self.drive.handle(id)));
            let answers = stream::iter(volumes).map(|volume| async move {
                match ask(&volume, &Path::root(), Vec::new()).await {
                    // Any other error must not look like a folder that is gone, which clients would delete.
                    Err(e)
                        if matches!(e.kind(), ErrorKind::Denied | ErrorKind::NotFound)
                            && e.code().is_none() =>
                    {
                        Ok((volume.id(), None))
                    }
                    found => found.map(|found| (volume.id(), Some(found.own))),
                }
            });
            let found: Vec<_> = answers.buffer_unordered(DRIVE_READ_COUNT_MAX).try_collect().await?;
            wanted.extend(found.iter().flat_map(|(_, stamp)| stamp).flat_map(|stamp| &stamp.references));
            self.received.extend(found);
        }
        Ok(())
    }

    fn finish(&self, stamp: FolderStamp) -> DriveStamp {
        let FolderStamp { inode, mut digest, bytes, owner, rights, nested, references: mut waiting } = stamp;
        let (mut volumes, mut seen) = (BTreeSet::from_iter(nested), BTreeSet::new());
        // A second place returns when the first goes, which need not be below this folder.
        for (mount, _) in self.second_places.iter().filter(|(_, id)| waiting.contains(id)) {
            digest = digest.wrapping_add(mount.0.into());
        }
        while let Some(id) = waiting.pop() {
            if let Some(Some(received)) = self.received.get(&id).filter(|_| seen.insert(id)) {
                digest = digest.wrapping_add(received.digest);
                volumes.extend(received.nested.iter().chain([&id]));
                waiting.extend(&received.references);
            }
        }
        let history = self.drive.top.cluster().map().epoch.history();
        let etag = blake3::hash(&proto::encode_plain(&(digest, history))).to_hex()[..32].to_owned();
        DriveStamp { inode, etag, bytes, standing: Standing { owner, rights }, volumes }
    }
}

async fn ask(volume: &Namespace, dir: &Path, names: Vec<Name>) -> Result<FolderStamps> {
    let found = volume.read(|view| StampFolders { view, path: dir.clone(), names: names.clone() }).await?;
    volume.see(found.seq);
    Ok(found)
}
