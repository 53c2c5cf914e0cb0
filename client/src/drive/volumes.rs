//! The volumes of a drive, and numbers that name a journal position in any of them.

use std::sync::Arc;

use proto::drive::{DriveMount, ListVolumes, VolumeHistory, VolumePage};
use proto::namespace::{Contents, Totals};
use types::{Error, ErrorKind, InodeId, Millis, NamespaceId, Path, Result, Seq};

use super::Drive;
use crate::cluster::Cluster;
use crate::namespace::Namespace;

/// Set in an id that names its volume. Ids stay below 2^53, which JSON carries exactly.
const NAMES_VOLUME: u64 = 1 << 52;
/// Set in the id of a trash row that stands for a whole tree.
const IS_TREE: u64 = 1 << 51;
/// The low bits of such an id are the position, and the bits between a digest of the volume.
const SEQ_BITS: u32 = 32;

/// One namespace of a drive.
#[derive(Clone, Debug)]
pub struct DriveVolume {
    pub id: NamespaceId,
    /// Its path in the drive; in the trash, its last one.
    pub path: Path,
    pub root: InodeId,
    pub history: VolumeHistory,
    /// The namespace whose trash it is in, and the position of that removal.
    pub trashed: Option<(NamespaceId, Seq)>,
}

/// The top of a drive and the shared folders nested in it, as of one moment.
#[derive(Clone, Debug)]
pub struct Volumes {
    top: DriveVolume,
    /// By id.
    nested: Vec<DriveVolume>,
    /// By inode.
    pub mounts: Vec<DriveMount>,
    /// The top is a bucket of objects, which has no folders.
    pub is_bucket: bool,
}

impl Volumes {
    pub fn top(&self) -> &DriveVolume {
        &self.top
    }

    pub fn iter(&self) -> impl Iterator<Item = &DriveVolume> {
        std::iter::once(&self.top).chain(&self.nested)
    }

    pub fn get(&self, id: NamespaceId) -> Option<&DriveVolume> {
        let nested =
            || self.nested.binary_search_by_key(&id, |volume| volume.id).ok().map(|at| &self.nested[at]);
        if id == self.top.id { Some(&self.top) } else { nested() }
    }

    /// Knows a nested volume by another root.
    pub fn set_root(&mut self, id: NamespaceId, root: InodeId) {
        self.nested.iter_mut().filter(|volume| volume.id == id).for_each(|volume| volume.root = root);
        let mounts = self.mounts.iter_mut().filter(|mount| mount.target == id);
        mounts.filter_map(|mount| mount.volume.as_mut()).for_each(|volume| volume.root = root);
    }

    /// Whether the top is the only volume.
    pub fn is_plain(&self) -> bool {
        self.nested.is_empty()
    }

    /// The volumes that an id may name, with the position in them. Two rarely share a digest.
    pub fn named_by(&self, id: u64, top: NamespaceId) -> impl Iterator<Item = (&DriveVolume, Seq)> {
        let seq = if id < NAMES_VOLUME { id } else { id % (1 << SEQ_BITS) };
        let is_named = move |volume: &&DriveVolume| match id < NAMES_VOLUME {
            true => volume.id == top,
            false => id & !IS_TREE == in_volume(volume.id, Seq(seq)),
        };
        self.iter().filter(is_named).map(move |volume| (volume, Seq(seq)))
    }
}

fn in_volume(id: NamespaceId, seq: Seq) -> u64 {
    // The namespaces of a slot are numbered consecutively, so those of one drive get different digests.
    let digest = id.0.wrapping_add(u64::from(id.slot().number()) * 40_503) % (IS_TREE >> SEQ_BITS);
    NAMES_VOLUME | (digest << SEQ_BITS) | (seq.0 % (1 << SEQ_BITS))
}

/// The id of a trash row that stands for a whole tree.
pub(super) fn tree_id(volume: NamespaceId, seq: Seq) -> u64 {
    in_volume(volume, seq) | IS_TREE
}

pub(super) fn is_tree_id(id: u64) -> bool {
    id >= NAMES_VOLUME && id & IS_TREE != 0
}

/// Whether an id is simply a position in the top's journal.
pub(super) fn is_plain_id(id: u64) -> bool {
    id < NAMES_VOLUME
}

/// Corrects a directory's totals for the mounts below it, which it counts as links.
pub(super) fn add_mounts<'a>(own: Contents, mounts: impl Iterator<Item = &'a DriveMount>) -> Contents {
    let (mut totals, mut count) = (own.totals, 0);
    for mount in mounts {
        let Totals { files, dirs, bytes, .. } =
            mount.volume.map(|volume| volume.contents.totals).unwrap_or_default();
        totals = Totals {
            files: totals.files + files,
            dirs: totals.dirs + dirs,
            bytes: totals.bytes + bytes,
            ..totals
        };
        count += 1;
    }
    Contents {
        totals: Totals { files: totals.files.saturating_sub(count), dirs: totals.dirs + count, ..totals },
        ..own
    }
}

impl Cluster {
    /// Whether `folder` is a closed folder that is nested in `outer`.
    pub async fn is_closed_in(self: &Arc<Self>, outer: NamespaceId, folder: NamespaceId) -> Result<bool> {
        // A new handle reads the newest state. Closing a folder writes no record that an older one would wait for.
        let page = Namespace::of(self.clone(), outer).list_volumes(&Path::root(), false).await?;
        Ok(page.is_some_and(|page| page.mounts.iter().any(|mount| mount.target == folder && mount.is_closed)))
    }
}

impl Namespace {
    async fn list_volumes(&self, under: &Path, with_history: bool) -> Result<Option<VolumePage>> {
        let (mut mounts, mut after) = (Vec::new(), None);
        loop {
            let page =
                match self.read(|view| ListVolumes { view, under: under.clone(), with_history, after }).await
                {
                    Err(e) if e.kind() == ErrorKind::Invalid => return Ok(None),
                    page => page?,
                };
            mounts.extend(page.mounts);
            match page.next {
                None => return Ok(Some(VolumePage { mounts, ..page })),
                next if next <= after => {
                    return Err(Error::corrupt("the server lists the same shared folders again"));
                }
                next => after = next,
            }
        }
    }
}

impl Drive {
    /// The id of a journal position in one of the drive's volumes, as the trash and the activity use it. In the top it
    /// is the position itself.
    pub fn id_of(&self, volume: NamespaceId, seq: Seq) -> u64 {
        if volume == self.top.id() { seq.0 } else { in_volume(volume, seq) }
    }

    /// All mounts below a path of the top; `None` if the top is a bucket.
    pub(super) async fn list_mounts(&self, under: &Path, with_history: bool) -> Result<Option<VolumePage>> {
        self.top.list_volumes(under, with_history).await
    }

    pub(crate) async fn volumes(&self) -> Result<Volumes> {
        let top = |root, history| DriveVolume {
            id: self.top.id(),
            path: Path::root(),
            root,
            history,
            trashed: None,
        };
        let Some(page) = self.list_mounts(&Path::root(), true).await? else {
            let stats = self.top.fetch_namespace().await?;
            let history = VolumeHistory {
                floor: stats.floor,
                begins_with_access: false,
                head: stats.seq,
                changed: Millis(u64::MAX),
                has_trash: true,
            };
            return Ok(Volumes {
                top: top(stats.root, history),
                nested: Vec::new(),
                mounts: Vec::new(),
                is_bucket: true,
            });
        };
        let volume = |mount: &DriveMount| {
            let proto::drive::VolumeStats { root, history, .. } = mount.volume?;
            Some(DriveVolume {
                id: mount.target,
                path: mount.path.clone(),
                root,
                history,
                trashed: mount.trashed,
            })
        };
        let mut nested = Vec::from_iter(page.mounts.iter().filter_map(volume));
        nested.sort_by_key(|volume| volume.id);
        Ok(Volumes {
            top: top(page.top.root, page.top.history),
            nested,
            mounts: page.mounts,
            is_bucket: false,
        })
    }
}

#[cfg(test)]
mod tests {
    use types::Slot;

    use super::*;

    #[test]
    fn an_id_names_one_volume_and_fits_a_json_number() {
        let volume = |count| DriveVolume {
            id: NamespaceId::new(Slot::new(16_383).unwrap(), count),
            path: Path::root(),
            root: InodeId(0),
            history: VolumeHistory::default(),
            trashed: None,
        };
        let volumes = Volumes {
            top: volume(1),
            nested: (2..30_000).map(volume).collect(),
            mounts: Vec::new(),
            is_bucket: false,
        };
        let named =
            |id| Vec::from_iter(volumes.named_by(id, volume(1).id).map(|(volume, seq)| (volume.id, seq)));
        let (last, seq) = (volume(29_999).id, Seq(4_000_000_000));
        assert_eq!(named(7), [(volume(1).id, Seq(7))]);
        for id in [in_volume(last, seq), tree_id(last, seq)] {
            assert_eq!(named(id), [(last, seq)]);
            assert!(id < 1 << 53 && !is_plain_id(id));
        }
        assert!(is_tree_id(tree_id(last, seq)) && !is_tree_id(in_volume(last, seq)));
    }
}
