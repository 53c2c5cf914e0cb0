//! One file, directory or link, as it stands in each of the three trees.

use env::FileKind;
use env::volume::{FileId, FileStatus};
use proto::namespace::{Attributes, Entry, Kind};
use serde::{Deserialize, Serialize};
use types::{ChunkId, Error, InodeId, NamespaceId, Nanos, Result, VersionId};

/// Identifies an item on this device across renames. Never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ItemId(pub i64);

/// The synced folder itself. It has no node in any tree.
pub const ROOT: ItemId = ItemId(0);

/// One of the two trees that users change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Side {
    /// The disk, as last scanned.
    Local,
    /// The cluster, as of the journal cursor.
    Remote,
}

impl Side {
    /// The opposite side.
    pub fn other(self) -> Side {
        match self {
            Side::Local => Side::Remote,
            Side::Remote => Side::Local,
        }
    }
}

/// A name in a directory.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Location {
    /// A directory that exists in the same tree.
    pub parent: ItemId,
    /// As the cluster spells it.
    pub name: String,
}

/// An item's content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Data {
    /// A directory has none.
    Dir,
    /// A file's content root.
    File(ChunkId),
    /// A link's target.
    Link(String),
    /// Locally: the file has not been read since it changed. In the base: the sides have no common ancestor.
    Unknown,
}

impl Data {
    /// A file's content root, if it is known.
    pub fn root(&self) -> Option<ChunkId> {
        match self {
            Data::File(root) => Some(*root),
            _ => None,
        }
    }

    /// Whether both are known and equal.
    pub fn is_same(&self, other: &Data) -> bool {
        self == other && *self != Data::Unknown
    }
}

/// An item in one tree. Its three attributes are merged independently.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TreeNode {
    /// Where it is.
    pub at: Location,
    /// What it holds.
    pub data: Data,
    /// False for directories and links.
    pub is_executable: bool,
}

impl TreeNode {
    /// The node for a cluster entry in the directory `parent`. A mount is a directory.
    pub fn of(parent: ItemId, entry: &Entry) -> Self {
        let data = match kind_of(entry) {
            Kind::Dir => Data::Dir,
            Kind::File => Data::File(entry.content_root),
            Kind::Symlink => Data::Link(entry.target.clone()),
        };
        let is_executable = entry.kind == Kind::File && entry.attributes.executable;
        Self { at: Location { parent, name: entry.name.clone() }, data, is_executable }
    }
}

/// The kind that an entry has on disk.
pub fn kind_of(entry: &Entry) -> Kind {
    if entry.mount().is_some() { Kind::Dir } else { entry.kind }
}

/// The kind under which an entry is synced; `None` for pipes, sockets and devices.
pub fn local_kind(status: &FileStatus) -> Option<Kind> {
    match status.kind {
        FileKind::File => Some(Kind::File),
        FileKind::Dir => Some(Kind::Dir),
        FileKind::Symlink => Some(Kind::Symlink),
        FileKind::Pipe | FileKind::Socket | FileKind::Device => None,
    }
}

/// What the cluster needs to find an item and to check that it is unchanged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemoteEntry {
    /// For a mount, the inode of the mount entry.
    pub inode: InodeId,
    /// The newest version.
    pub version: VersionId,
    /// Size of that version in bytes.
    pub size: u64,
    /// Kept in full, because the cluster replaces them all at once.
    pub attributes: Attributes,
    /// The shared folder that is mounted here.
    pub mount: Option<NamespaceId>,
}

impl From<&Entry> for RemoteEntry {
    fn from(entry: &Entry) -> Self {
        let Entry { inode, version, size, .. } = *entry;
        Self { inode, version, size, attributes: entry.attributes.clone(), mount: entry.mount() }
    }
}

/// A local entry's fingerprint. While it stays the same, the content is taken to be unchanged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fingerprint {
    /// See [`FileId`].
    pub inode: u64,
    /// See [`FileId`].
    pub born: Nanos,
    /// Zero for a directory, like the times.
    pub size: u64,
    /// The modification time, which programs can set back.
    pub modified: Nanos,
    /// The change time, which programs cannot set.
    pub changed: Nanos,
}

impl From<&FileStatus> for Fingerprint {
    fn from(status: &FileStatus) -> Self {
        let FileStatus { id: FileId { inode, born }, size, modified, changed, .. } = *status;
        match status.kind {
            FileKind::Dir => Self { inode, born, ..Self::default() },
            _ => Self { inode, born, size, modified, changed },
        }
    }
}

impl Fingerprint {
    /// Whether both belong to one file, whatever its content.
    pub fn is_same_file(&self, other: &Fingerprint) -> bool {
        (self.inode, self.born) == (other.inode, other.born)
    }

    /// Equality apart from the file's identity, for file systems that renumber their files.
    pub fn looks_like(&self, other: &Fingerprint) -> bool {
        Fingerprint { inode: other.inode, born: other.born, ..*self } == *other
    }

    /// Equality apart from the change time, which our own renames advance.
    pub fn is_unwritten_since(&self, earlier: &Fingerprint) -> bool {
        Fingerprint { changed: earlier.changed, ..*self } == *earlier
    }
}

/// A change that was sent to the cluster and has not appeared in the journal yet. When it does, it is
/// recognised as ours, even if the response was lost or the process has died since.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Sent {
    /// The item is being created.
    Create(TreeNode),
    /// It is being moved here.
    Move(Location),
    /// It is getting this content and, if it was changed here, this executable bit.
    Update(Data, Option<bool>),
}

/// An item in all three trees.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Item {
    /// Never changes: a file that becomes a directory is another item.
    pub kind: Kind,
    /// The last state that both sides agreed on. Without it, "added there" would look like "deleted here".
    pub base: Option<TreeNode>,
    /// Its node on disk.
    pub local: Option<TreeNode>,
    /// Its node in the cluster.
    pub remote: Option<TreeNode>,
    /// Outlives `remote`, so that an entry is recognised if it comes back.
    pub entry: Option<RemoteEntry>,
    /// Outlives `local`, for the same reason.
    pub fingerprint: Option<Fingerprint>,
    /// See [`Sent`].
    pub sent: Option<Sent>,
    /// The item that has taken over its local node in another namespace. This item is deleted only once its successor
    /// exists.
    pub successor: Option<ItemId>,
    /// This directory is left out on this device.
    pub is_excluded: bool,
}

impl Item {
    /// An item that is in no tree yet.
    pub fn new(kind: Kind) -> Self {
        Self {
            kind,
            base: None,
            local: None,
            remote: None,
            entry: None,
            fingerprint: None,
            sent: None,
            successor: None,
            is_excluded: false,
        }
    }

    /// Its node on one side.
    pub fn on(&self, side: Side) -> Option<&TreeNode> {
        match side {
            Side::Local => self.local.as_ref(),
            Side::Remote => self.remote.as_ref(),
        }
    }

    /// Its node on a side on which the planner has seen it.
    pub fn node(&self, side: Side) -> Result<&TreeNode> {
        self.on(side).ok_or_else(|| Error::internal("a step was planned for an item that is not there"))
    }

    /// The entry of an item that is in the cluster.
    pub fn remote_entry(&self) -> Result<&RemoteEntry> {
        self.entry.as_ref().ok_or_else(|| Error::internal("a remote item has no entry"))
    }

    /// Mutable access to its node on one side.
    pub fn on_mut(&mut self, side: Side) -> &mut Option<TreeNode> {
        match side {
            Side::Local => &mut self.local,
            Side::Remote => &mut self.remote,
        }
    }

    /// The shared folder that is mounted here.
    pub fn mount(&self) -> Option<NamespaceId> {
        self.entry.as_ref()?.mount
    }

    /// Whether it is a shared folder that has left the cluster but not the disk.
    pub fn has_departed(&self) -> bool {
        self.mount().is_some() && self.remote.is_none() && self.local.is_some()
    }

    /// The local executable bit, if it differs from the base.
    pub fn changed_mode(&self) -> Option<bool> {
        let is_executable = self.local.as_ref()?.is_executable;
        self.base.as_ref().is_none_or(|base| base.is_executable != is_executable).then_some(is_executable)
    }

    /// Whether all three trees agree.
    pub fn is_synced(&self) -> bool {
        let is_known = self.base.as_ref().is_none_or(|base| base.data != Data::Unknown);
        is_known && self.local == self.base && self.remote == self.base && self.sent.is_none()
    }

    /// Whether the cluster has never heard of it.
    pub fn is_unsent(&self) -> bool {
        self.base.is_none() && self.remote.is_none() && self.sent.is_none()
    }

    /// Whether the item can be forgotten.
    pub fn is_gone(&self) -> bool {
        self.base.is_none() && self.is_synced()
    }

    /// Where it belongs once both sides agree. If both have moved it, the cluster's location wins.
    pub fn destination(&self) -> Option<&Location> {
        match (&self.local, &self.remote, &self.base) {
            (Some(local), Some(remote), Some(base)) if remote.at == base.at => Some(&local.at),
            (_, Some(node), _) | (Some(node), None, _) => Some(&node.at),
            (None, None, _) => None,
        }
    }

    /// The base after adopting every attribute on which the sides agree.
    pub fn agreed_base(&self) -> Option<TreeNode> {
        let (Some(local), Some(remote)) = (&self.local, &self.remote) else {
            return self.base.clone().filter(|_| self.local.is_some() || self.remote.is_some());
        };
        // Without a history, the cluster decides name and mode, and different content is a conflict.
        let mut base = self.base.clone().unwrap_or_else(|| TreeNode { data: Data::Unknown, ..local.clone() });
        if local.at == remote.at {
            base.at = local.at.clone();
        }
        if local.data.is_same(&remote.data) {
            base.data = local.data.clone();
        }
        if local.is_executable == remote.is_executable {
            base.is_executable = local.is_executable;
        }
        Some(base)
    }

    /// Records that the cluster has `node`, and credits a change that this device has sent.
    pub fn observe_remote(&mut self, node: TreeNode) {
        match (self.sent.take(), &mut self.base) {
            (Some(Sent::Create(sent)), None) if sent == node => self.base = Some(sent),
            (Some(Sent::Move(at)), Some(base)) if at == node.at => base.at = at,
            (Some(Sent::Update(data, mode)), Some(base))
                if data == node.data && mode != Some(!node.is_executable) =>
            {
                (base.data, base.is_executable) = (data, mode.unwrap_or(base.is_executable));
            }
            (sent, _) => self.sent = sent,
        }
        self.remote = Some(node);
        self.base = self.agreed_base();
    }
}
