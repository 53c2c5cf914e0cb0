//! Rows of a tree partition. Format: `docs/internals/formats/metadata-rows.md`.

use chunk::manifest::{Manifest, content_root};
use proto::command::{LEVEL_DRIVES, LEVEL_LOCKS};
use proto::conflicts::CONFLICT_NUMBER_MIN;
use proto::namespace::{Attributes, Contents, Done, Entry, Kind, Record, Version, Written, mounted};
use serde::{Deserialize, Serialize};
use types::{
    ChunkId, Error, ErrorKind, FeatureLevel, GcEpoch, InodeId, Millis, NamespaceId, Path, Result, Seq,
    TenantId, VersionId,
};

use super::key;
use super::retention::{PinRow, RetentionRow};
use crate::failure::Halt;
use crate::namespace::table::Table;
use crate::replica::unknown_table;
use crate::row::{Row, canonical, damaged, rows};

/// A namespace and its newest state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamespaceRow {
    /// Its root directory.
    pub root: InodeId,
    /// Its name; empty if it was converted from a directory.
    pub name: String,
    /// The owner's identity in text form.
    pub owner: String,
    /// The owning tenant.
    pub tenant: TenantId,
    /// Creation time, by the leader's clock.
    pub created: Millis,
    /// Newest position of the journal.
    pub seq: Seq,
    /// Records up to here have been trimmed.
    pub floor: Seq,
    /// Deletion time; `None` if it has not been deleted.
    pub deleted: Option<Millis>,
}

impl NamespaceRow {
    /// A new, empty namespace.
    pub fn new(root: InodeId, name: String, owner: String, tenant: TenantId, created: Millis) -> Self {
        Self { root, name, owner, tenant, created, seq: Seq(0), floor: Seq(0), deleted: None }
    }
}

/// An entry of a directory: everything a listing shows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DirentRow {
    /// The file, directory or link.
    pub inode: InodeId,
    /// The entry's kind.
    pub kind: Kind,
    /// The newest version's size in bytes; 0 for a directory.
    pub size: u64,
    /// Modification time, by the leader's clock.
    pub changed: Millis,
    /// Newest version; 0 for a directory.
    pub version: VersionId,
    /// Identifies the content; zeros for a directory.
    pub content_root: ChunkId,
    /// The symlink target; empty for other kinds.
    pub target: String,
    /// Client-supplied attributes.
    pub attributes: Attributes,
    /// The constants below. Clients do not see them.
    pub flags: u32,
}

impl DirentRow {
    /// The file's S3 version ids differ from those of other files. Level 16.
    pub const HAS_OWN_IDS: u32 = 1;
    /// The directory was made only because an S3 key leads through it. Level 16.
    pub const IS_IMPLICIT: u32 = 2;
    /// The trash entry is the discarded side of a conflict, and `changed` is when that arose. Level 17.
    pub const IS_DISCARDED: u32 = 4;

    /// The namespace that this entry mounts, if any.
    pub fn mount(&self) -> Option<NamespaceId> {
        mounted(&self.target).filter(|_| self.kind == Kind::Symlink)
    }

    /// A directory created at the given time.
    pub fn dir(inode: InodeId, changed: Millis, attributes: Attributes) -> Self {
        Self {
            inode,
            kind: Kind::Dir,
            size: 0,
            changed,
            version: VersionId(0),
            content_root: ChunkId::default(),
            target: String::new(),
            attributes,
            flags: 0,
        }
    }

    /// Converts to a listing entry with this name.
    pub fn entry(self, name: &str) -> Entry {
        let Self { inode, kind, size, changed, version, content_root, target, attributes, flags: _ } = self;
        let name = name.to_owned();
        Entry { name, inode, kind, size, changed, version, content_root, target, attributes, flags: 0 }
    }
}

/// An inode, for lookups by id.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InodeRow {
    /// The parent directory. A root is its own parent, and a trashed entry has [`trash_of`].
    pub parent: InodeId,
    /// Its name there; empty for a root.
    pub name: String,
    /// The entry's kind.
    pub kind: Kind,
    /// Recursive aggregates; directories only.
    pub below: Option<Below>,
}

impl Row for InodeRow {
    const NAME: &'static str = "inodes";
    const VERSION: u8 = 2;

    fn version_at(level: FeatureLevel) -> u8 {
        if level < LEVEL_LOCKS { 1 } else { 2 }
    }

    fn to_plain(&self, version: u8) -> Vec<u8> {
        let below = || self.below.map(|below| (below.contents, below.reach));
        match version {
            1 => proto::encode_plain(&(self.parent, &self.name, self.kind, below())),
            _ => proto::encode_plain(self),
        }
    }

    fn from_plain(version: u8, plain: &[u8]) -> Result<Self> {
        if version > 1 {
            return proto::decode_plain(plain);
        }
        let (parent, name, kind, below): (_, _, _, Option<_>) = proto::decode_plain(plain)?;
        let below = below.map(|(contents, reach)| Below { contents, reach, change_count: 0 });
        Ok(Self { parent, name, kind, below })
    }
}

/// A directory's recursive aggregates.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Below {
    /// Counts and sizes.
    pub contents: Contents,
    /// Upper bound on path lengths below it. Removed entries may still count.
    pub reach: Reach,
    /// Grows with every change below it, whereas the totals can return to an earlier value. Since version 2.
    pub change_count: u64,
}

/// Maximum path length below a directory, relative to it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reach {
    /// Maximum number of components.
    pub depth: u32,
    /// Maximum length in bytes, including separators.
    pub size: u32,
}

impl Reach {
    /// The extent as seen from the parent of an entry with this name.
    pub fn above(self, name: &str) -> Self {
        Self { depth: self.depth + 1, size: self.size + 1 + name.len() as u32 }
    }

    /// The component-wise maximum.
    pub fn max(self, other: Self) -> Self {
        Self { depth: self.depth.max(other.depth), size: self.size.max(other.size) }
    }
}

/// The unaddressable pseudo-directory that holds trashed entries.
pub fn trash_of(inode: InodeId) -> InodeId {
    InodeId::new(inode.slot(), 0)
}

/// A version of a file or link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionRow {
    /// The version it replaced; `None` for the first.
    pub base: Option<VersionId>,
    /// The committer's identity in text form.
    pub author: String,
    /// Commit time, by the leader's clock.
    pub committed: Millis,
    /// Client-supplied attributes.
    pub attributes: Attributes,
    /// The version's content.
    pub content: VersionContent,
    /// When an imported version was saved in its source. It must stay the last field of every row that holds it. Level 16.
    #[serde(with = "crate::trailing")]
    pub saved: Option<Millis>,
}

/// The version's content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum VersionContent {
    /// Bytes: inline, a list of chunks, or a tree of them.
    File(Manifest),
    /// A symlink target.
    Symlink(String),
}

impl VersionContent {
    /// The kind of entry that holds such content.
    pub fn kind(&self) -> Kind {
        match self {
            Self::File(_) => Kind::File,
            Self::Symlink(_) => Kind::Symlink,
        }
    }

    /// Size in bytes.
    pub fn size(&self) -> u64 {
        match self {
            Self::File(manifest) => manifest.size,
            Self::Symlink(target) => target.len() as u64,
        }
    }

    /// Stored bytes; 0 for a symlink.
    pub fn stored(&self) -> u64 {
        if self.kind() == Kind::File { self.size() } else { 0 }
    }

    /// The content id, equal for equal content.
    pub fn root(&self) -> ChunkId {
        match self {
            Self::File(manifest) => content_root(manifest),
            Self::Symlink(target) => chunk::chunk_id(target.as_bytes()),
        }
    }

    /// The symlink target; empty for a file.
    pub fn target(&self) -> &str {
        match self {
            Self::File(_) => "",
            Self::Symlink(target) => target,
        }
    }
}

impl VersionRow {
    /// With the permissions in force if it is the newest version of `file`: a later change of them is only in the entry.
    #[must_use]
    pub fn with_mode_of(mut self, id: VersionId, file: &DirentRow) -> Self {
        if id == file.version {
            (self.attributes.mode, self.attributes.executable) =
                (file.attributes.mode, file.attributes.executable);
        }
        self
    }

    /// Converts to the form returned to clients.
    pub fn describe(&self, inode: InodeId, id: VersionId) -> Version {
        Version {
            inode,
            id,
            base: self.base,
            author: self.author.clone(),
            committed: self.saved.unwrap_or(self.committed),
            attributes: self.attributes.clone(),
            size: self.content.size(),
            content_root: self.content.root(),
            target: self.content.target().to_owned(),
        }
    }
}

/// An edit that lost, under its file or, while that is gone, under the directory that it was in. Level 17.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConflictRow {
    /// When it was recorded, by the leader's clock.
    pub created: Millis,
    /// The file that it was last under.
    pub file: InodeId,
    /// That file's path from the entry that holds the row: `/` under the file itself.
    pub below: Path,
    /// What people are told about its origin.
    pub device: String,
    /// The identities whose text it holds, as far as they are known.
    pub authors: Vec<String>,
    /// Client-supplied attributes.
    pub attributes: Attributes,
    /// The bytes that lost, or their chunks.
    pub manifest: Manifest,
}

impl ConflictRow {
    /// The number that it gets when it is recorded. A repeated attempt gets the same.
    pub fn number(&self) -> VersionId {
        let same = proto::encode_plain(&(self.file, content_root(&self.manifest), &self.authors));
        let hash =
            chunk::chunk_id(&same).0.iter().take(8).fold(0u64, |all, byte| all << 8 | u64::from(*byte));
        VersionId(CONFLICT_NUMBER_MIN + hash % CONFLICT_NUMBER_MIN)
    }

    /// Its content as a file's first version.
    pub fn into_version(self) -> VersionRow {
        VersionRow {
            base: None,
            author: self.authors.into_iter().next().unwrap_or_default(),
            committed: self.created,
            attributes: self.attributes,
            content: VersionContent::File(self.manifest),
            saved: None,
        }
    }
}

/// An entry that was removed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemovedRow {
    /// The directory it was in.
    pub dir: InodeId,
    /// Its path at the time of deletion.
    pub path: String,
    /// The entry before its removal.
    pub dirent: DirentRow,
    /// Deletion time.
    pub time: Millis,
    /// The identity that removed it, in text form.
    pub author: String,
    /// The path of its namespace in each enclosing one at that time, nearest first. Since version 2.
    pub above: Vec<(NamespaceId, Path)>,
}

impl Row for RemovedRow {
    const NAME: &'static str = "trash";
    const VERSION: u8 = 2;

    fn version_at(level: FeatureLevel) -> u8 {
        if level < LEVEL_DRIVES { 1 } else { 2 }
    }

    fn to_plain(&self, version: u8) -> Vec<u8> {
        match version {
            1 => proto::encode_plain(&(self.dir, &self.path, &self.dirent, self.time, &self.author)),
            _ => proto::encode_plain(self),
        }
    }

    fn from_plain(version: u8, plain: &[u8]) -> Result<Self> {
        if version > 1 {
            return proto::decode_plain(plain);
        }
        let (dir, path, dirent, time, author) = proto::decode_plain(plain)?;
        Ok(Self { dir, path, dirent, time, author, above: Vec::new() })
    }
}

/// A cached response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestRow {
    /// Fingerprint of the request, to detect a reused id.
    pub fingerprint: [u8; 16],
    /// The response, with truncated messages.
    pub answer: Result<Written>,
}

/// An entry in the response cache's eviction queue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnswerRow {
    /// Key of its [`RequestRow`].
    pub key: Vec<u8>,
    /// Its contribution to [`AnswersRow::size`].
    pub size: u64,
}

/// Bounds of the eviction queue, which is numbered without gaps, oldest first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnswersRow {
    /// Sequence number of the oldest entry.
    pub first: u64,
    /// Sequence number of the next entry.
    pub next: u64,
    /// Sum of their sizes.
    pub size: u64,
}

/// An index row without a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pointer;

rows! {
    "namespaces by name" = NamespaceId;
    "directory entries" = DirentRow;
    "journal" = Record;
    "conflicts" = ConflictRow;
    "trash by path" = Pointer;
    "answers by age" = AnswerRow;
    "remembered answers" = AnswersRow;
}

rows! { "namespaces" = NamespaceRow; }

impl Row for VersionRow {
    const NAME: &'static str = "versions";

    fn is_compressible(&self) -> bool {
        !self.attributes.xattrs.is_empty()
    }
}

impl Row for RequestRow {
    const NAME: &'static str = "answers";

    /// Omits messages, whose wording may differ between builds.
    fn to_canonical(&self, _level: FeatureLevel) -> Vec<u8> {
        let kind = |error: &Error| error.kind();
        let results = |written: &Written| -> Vec<Result<Done, ErrorKind>> {
            written.results.iter().map(|result| result.as_ref().copied().map_err(kind)).collect()
        };
        let answer = self.answer.as_ref().map(|written| (written.seq, results(written))).map_err(kind);
        proto::encode_plain(&(self.fingerprint, answer))
    }
}

/// The halt for a malformed key.
pub fn bad_key<T: Row>() -> Halt {
    damaged::<T>("its key cannot be read")
}

/// The canonical encoding of a row at this feature level.
pub fn canonical_of(key: &[u8], value: &[u8], level: FeatureLevel) -> Result<Vec<u8>, Halt> {
    let canonical = match key::table_of(key) {
        Some(Table::Namespace) => canonical::<NamespaceRow>,
        Some(Table::Name) => canonical::<NamespaceId>,
        Some(Table::Dirent) => canonical::<DirentRow>,
        Some(Table::Inode) => canonical::<InodeRow>,
        Some(Table::Version) => canonical::<VersionRow>,
        Some(Table::Conflict) => canonical::<ConflictRow>,
        Some(Table::Journal) => canonical::<Record>,
        Some(Table::Trash) => canonical::<RemovedRow>,
        Some(Table::TrashPath | Table::Doomed) => canonical::<Pointer>,
        Some(Table::Retention) => canonical::<RetentionRow>,
        Some(Table::Replication) => canonical::<proto::replication::Replication>,
        Some(Table::Pin) => canonical::<PinRow>,
        Some(Table::Request) => canonical::<RequestRow>,
        Some(Table::Answer) => canonical::<AnswerRow>,
        Some(Table::Answers) => canonical::<AnswersRow>,
        Some(
            Table::InodeCount | Table::NamespaceCount | Table::UploadCount | Table::Released | Table::IdFloor,
        ) => canonical::<u64>,
        Some(Table::Imported) => canonical::<proto::import::ImportNote>,
        Some(Table::VersionName) => canonical::<super::objects::imported::VersionNameRow>,
        Some(Table::Fence) => canonical::<GcEpoch>,
        _ => return Err(unknown_table(key)),
    };
    canonical(value, level)
}
