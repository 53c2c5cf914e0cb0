//! One file, link or directory: what programs see of it, and what the cluster has. Pure.
//!
//! Everything but [`Live`] is written to the state log (docs/internals/formats/mount.md).

use std::time::Duration;

use chunk::manifest::Manifest;
use proto::namespace::{Attributes, Entry, Kind};
use proto::seal::Receipt;
use rules::database::HEAD_SIZE;
use rules::git::{GitRole, is_configuration};
use serde::{Deserialize, Serialize};
use types::{ChunkId, InodeId, NamespaceId, Nanos, Seq, VersionId};

/// An entry's local inode number. Never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Ino(pub u64);

/// The root of the namespace that the mount starts in. The kernel reserves 1 for the mounted directory.
pub(crate) const TOP: Ino = Ino(2);

/// A spool file's id. Never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct SpoolId(pub u64);

/// A name in a directory.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Dentry {
    pub dir: Ino,
    pub name: String,
}

/// Immutable content in the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredVersion {
    pub namespace: NamespaceId,
    pub inode: InodeId,
    pub version: VersionId,
    pub root: ChunkId,
    pub size: u64,
}

/// What an entry contains.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum InodeBody {
    Dir,
    Link(String),
    Stored(StoredVersion),
    Spooled(SpoolId),
}

/// An entry in the cluster, as of its volume's cursor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Upstream {
    /// The directory that is the root of its namespace.
    pub volume: Ino,
    pub at: Dentry,
    pub entry: Entry,
}

/// The expected outcome of a sent change. It identifies the change's journal record, even after a crash.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Intent {
    pub volume: Ino,
    pub at: Dentry,
    pub root: Option<ChunkId>,
    pub attributes: Attributes,
}

/// The association with an entry in the cluster. An atomic save passes it to the file that takes over the name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Binding {
    pub remote: Option<Upstream>,
    /// The content that local changes are based on.
    pub base: Option<ChunkId>,
    pub sent: Option<Intent>,
}

/// A namespace that appears as a directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MountVolume {
    pub namespace: NamespaceId,
    /// Its root directory and journal cursor, once it has been entered.
    pub position: Option<(InodeId, Seq)>,
}

/// Spooled content whose chunks are in the cluster.
#[derive(Clone, Debug)]
pub(crate) struct Prepared {
    pub root: ChunkId,
    /// `None` if nothing was uploaded because the cluster's version has the same bytes.
    pub content: Option<(Manifest, Vec<Receipt>)>,
}

/// Why an entry is not uploaded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Kept {
    /// It matches an ignore rule. Like the next two, this counts only while the cluster does not have the entry.
    Ignored,
    /// That rule is for the files of a program that is still at work.
    Unfinished,
    /// An ignore file above it is malformed, in this way.
    Unjudged(String),
    /// It is a database's side file.
    SideFile,
    /// Git keeps it for each device.
    Git,
    /// It is part of a Git repository in the reftable format.
    Reftable,
}

/// Who has written an entry, as far as this run of the mount knows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Authorship {
    #[default]
    Foreign,
    /// A program here has, and no other device has moved it since.
    Own,
    /// A program here has then made a repository around it, in which it is this device's alone.
    Adopted,
}

/// State that is kept only in memory.
#[derive(Clone, Debug, Default)]
pub(crate) struct Live {
    /// Number of references that the kernel holds.
    pub lookups: u64,
    pub opens: u32,
    pub writers: u32,
    /// The length of the spooled content.
    pub size: u64,
    /// Incremented on every content change.
    pub stamp: u64,
    /// The value of `stamp` up to which the spooled content is durable.
    pub synced: u64,
    /// The value of `stamp` when a writer last closed the file.
    pub closed: Option<u64>,
    /// Number of writes that have begun but not yet advanced `stamp`.
    pub writing: u32,
    pub prepared: Option<Prepared>,
    /// A transfer is running for it.
    pub is_busy: bool,
    /// When its changes may be sent.
    pub due: Duration,
    /// When a failed change may be sent again.
    pub retry: Duration,
    pub failures: u32,
    /// Where the last read ended.
    pub read_end: u64,
    /// When a directory's entries last changed.
    pub changed: Option<Nanos>,
    /// The first bytes of a file, where they have been seen.
    pub head: Option<Vec<u8>>,
    /// See [`is_configuration`]. Found out with `head`.
    pub is_git_config: bool,
    /// Found out whenever the entry is changed here, like the next field.
    pub kept: Option<Kept>,
    /// The Git directory that it is in, and what it is there.
    pub git: Option<(Ino, GitRole)>,
    /// It is one of Git's objects, was removed, and no ref needs it.
    pub is_unneeded: bool,
    /// The directory from whose latest listing it was left out.
    pub hidden_in: Option<Ino>,
    pub authorship: Authorship,
    /// The process that has made a directory.
    pub maker: Option<u32>,
    /// A program has begun to write an index in that directory.
    pub has_own_index: bool,
}

/// A file, link or directory.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct MountInode {
    /// Where programs see it; `None` once it is unlinked.
    pub at: Option<Dentry>,
    pub body: InodeBody,
    pub attributes: Attributes,
    pub binding: Binding,
    pub volume: Option<MountVolume>,
    /// All entries that the cluster has in this directory are known.
    pub is_listed: bool,
    #[serde(skip)]
    pub live: Live,
}

impl Live {
    /// Records what the beginning of a file tells about it.
    pub fn set_head(&mut self, head: &[u8]) {
        self.head = Some(head[..head.len().min(HEAD_SIZE)].to_vec());
        self.is_git_config = is_configuration(head);
    }
}

impl MountInode {
    /// An entry that the cluster does not have.
    pub fn new(at: Option<Dentry>, body: InodeBody, attributes: Attributes) -> Self {
        let (binding, live) = Default::default();
        Self { at, body, attributes, binding, volume: None, is_listed: true, live }
    }

    pub fn kind(&self) -> Kind {
        match self.body {
            InodeBody::Dir => Kind::Dir,
            InodeBody::Link(_) => Kind::Symlink,
            InodeBody::Stored(_) | InodeBody::Spooled(_) => Kind::File,
        }
    }

    pub fn size(&self) -> u64 {
        match &self.body {
            InodeBody::Dir => 0,
            InodeBody::Link(target) => target.len() as u64,
            InodeBody::Stored(stored) => stored.size,
            InodeBody::Spooled(_) => self.live.size,
        }
    }

    pub fn remote(&self) -> Option<&Upstream> {
        self.binding.remote.as_ref()
    }

    /// The content root, if it is known.
    pub fn root(&self) -> Option<ChunkId> {
        match &self.body {
            InodeBody::Stored(stored) => Some(stored.root),
            _ => self.live.prepared.as_ref().map(|prepared| prepared.root),
        }
    }

    /// Whether the content was changed here.
    pub fn is_edited(&self) -> bool {
        match &self.body {
            InodeBody::Spooled(_) => true,
            InodeBody::Stored(stored) => Some(stored.root) != self.binding.base,
            _ => false,
        }
    }

    /// Whether it was cut to nothing here, and has content in the cluster.
    pub fn is_emptied(&self) -> bool {
        let had_content = self.remote().is_some_and(|remote| remote.entry.size > 0);
        self.at.is_some() && self.is_edited() && self.size() == 0 && had_content
    }

    /// Whether the content is a complete save. An office suite opens a document again right after saving it.
    pub fn is_saved(&self) -> bool {
        self.live.writers == 0 || self.live.closed == Some(self.live.stamp)
    }

    /// Whether the cluster has, or had, exactly this content.
    pub fn is_uploaded(&self) -> bool {
        let known = self.remote().map(|remote| [self.binding.base, Some(remote.entry.content_root)]);
        self.root().is_some() && known.is_some_and(|roots| roots.contains(&self.root()))
    }

    /// Whether the content was changed elsewhere.
    pub fn is_outdated(&self) -> bool {
        let differs = |remote: &Upstream| Some(remote.entry.content_root) != self.binding.base;
        self.kind() == Kind::File && self.remote().is_some_and(differs)
    }

    /// Whether it is this device's alone, but its content has yet to come back from the cluster.
    pub fn awaits_spool(&self) -> bool {
        self.live.authorship == Authorship::Adopted && matches!(self.body, InodeBody::Stored(_))
    }

    /// Whether the cluster has yet to learn of a change, or to give content back.
    pub fn is_pending(&self) -> bool {
        match (&self.at, self.remote()) {
            _ if self.binding.sent.is_some() => true,
            (None, remote) => remote.is_some(),
            _ if self.awaits_spool() => true,
            _ if self.stays_local() => false,
            (Some(_), None) => true,
            (Some(at), Some(remote)) => {
                *at != remote.at || self.is_edited() || self.attributes != remote.entry.attributes
            }
        }
    }

    /// Whether it is not uploaded, by a rule.
    pub fn stays_local(&self) -> bool {
        self.at.is_some() && self.live.kept.is_some() && (self.remote().is_none() || self.is_per_device())
    }

    /// Whether each device has its own, whatever the cluster has under that name.
    pub fn is_per_device(&self) -> bool {
        matches!(self.live.kept, Some(Kept::SideFile | Kept::Git | Kept::Reftable))
    }

    /// Whether it matches `entry`, apart from a file's content.
    pub fn resembles(&self, entry: &Entry) -> bool {
        match &self.body {
            InodeBody::Dir => entry.is_dir() || entry.mount().is_some(),
            InodeBody::Link(target) => entry.kind == Kind::Symlink && *target == entry.target,
            _ => entry.kind == Kind::File,
        }
    }
}

impl StoredVersion {
    /// The newest version of a file.
    pub fn of(namespace: NamespaceId, entry: &Entry) -> Self {
        let Entry { inode, version, content_root: root, size, .. } = *entry;
        Self { namespace, inode, version, root, size }
    }
}
