//! Bucket requests and responses.

use std::collections::BTreeMap;

use bytes::Bytes;
use chunk::manifest::Manifest;
use serde::{Deserialize, Serialize};
use types::{
    ChunkId, Millis, NamespaceId, NamespaceName, ObjectKey, ObjectVersion, PartitionId, Scope, Seq, VersionId,
};

use crate::namespace::View;
use crate::objects::{BucketChange, Fields, Lock, Versioning};
use crate::seal::Ticket;

/// Creates a bucket owned by the caller. An `Exists` error tells whether the caller already owns it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateBucket {
    /// Its name, unique in the cluster.
    pub name: NamespaceName,
    /// Initial settings.
    pub changes: Vec<BucketChange>,
}

/// Error message for creating a bucket that the caller already owns.
pub const BUCKET_IS_YOURS: &str = "you have a bucket of this name already";

/// Requests a bucket. `NotFound` when there is none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchBucket {
    /// The bucket's name.
    pub name: NamespaceName,
}

/// A bucket's identity and settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BucketInfo {
    /// The bucket's namespace id.
    pub id: NamespaceId,
    /// The owner's identity in text form.
    pub owner: String,
    /// Creation time.
    pub created: Millis,
    /// The scope of its chunks.
    pub scope: Scope,
    /// The bucket's settings.
    pub objects: ObjectBucket,
}

/// A bucket's settings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObjectBucket {
    /// Whether it keeps versions.
    pub versioning: Versioning,
    /// Versions can be locked.
    pub is_lockable: bool,
    /// The bucket exposes a file tree, so keys are paths.
    pub has_files: bool,
    /// All other settings, by name.
    pub settings: BTreeMap<String, Bytes>,
}

/// Updates a bucket's settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeBucket {
    /// The target bucket.
    pub namespace: NamespaceId,
    /// Applied atomically.
    pub changes: Vec<BucketChange>,
}

/// An object version or delete marker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObjectEntry {
    /// The object's key.
    pub key: ObjectKey,
    /// The version id.
    pub version: VersionId,
    /// Whether this is the null version.
    pub is_null: bool,
    /// Whether this is the latest version.
    pub is_newest: bool,
    /// Whether this is a delete marker.
    pub is_marker: bool,
    /// Length in bytes.
    pub size: u64,
    /// Modification time.
    pub modified: Millis,
    /// The entity tag, without quotes.
    pub etag: String,
}

impl ObjectEntry {
    /// The selector for this version.
    pub fn which(&self) -> ObjectVersion {
        if self.is_null { ObjectVersion::Null } else { ObjectVersion::Id(self.version) }
    }
}

/// One listing entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Listed {
    /// An object or a version.
    Object(ObjectEntry),
    /// A common prefix, up to and including the delimiter.
    Prefix(String),
}

/// A pagination marker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObjectMark {
    /// Continue after this key; for a common prefix, after all keys that start with it.
    pub key: String,
    /// Within that key, continue after this version.
    pub version: Option<VersionId>,
}

/// Lists a page of a bucket in bytewise key order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListObjects {
    /// The namespace and required freshness.
    pub view: View,
    /// Key prefix.
    pub prefix: String,
    /// Groups keys into common prefixes up to the next delimiter; empty for no grouping.
    pub delimiter: String,
    /// Where to begin; `None` at the first key.
    pub after: Option<ObjectMark>,
    /// List all versions and delete markers instead of only current objects.
    pub versions: bool,
    /// Page size, 1 to `OBJECT_PAGE_COUNT_MAX`; clamped.
    pub limit: u32,
    /// Also the kinds of their checksums, at the price of reading each object's metadata.
    pub with_checksums: bool,
}

/// Response to [`ListObjects`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObjectPage {
    /// The journal position of the state that was read.
    pub seq: Seq,
    /// In bytewise key order, each key's versions newest first.
    pub lines: Vec<Listed>,
    /// Continuation marker; `None` on the last page. Earlier pages may be shorter than requested.
    pub next: Option<ObjectMark>,
    /// One for each line, if they were asked for.
    pub checksums: Vec<Option<ChecksumKind>>,
}

/// How an object's checksum was computed. The value is left out, since it reveals content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChecksumKind {
    /// S3's name for the algorithm, such as `CRC32`.
    pub algorithm: String,
    /// It is a checksum of the parts' checksums.
    pub is_composite: bool,
}

impl ChecksumKind {
    /// Finds the checksum in an object's metadata.
    pub fn of(fields: &Fields) -> Option<Self> {
        let mut names = fields.keys().filter_map(|name| name.strip_prefix("x-amz-checksum-"));
        let algorithm = names.find(|name| !["algorithm", "type"].contains(name))?.to_uppercase();
        let is_composite = fields.get("x-amz-checksum-type").is_some_and(|kind| kind == "COMPOSITE");
        Some(Self { algorithm, is_composite })
    }
}

/// The requested byte range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Span {
    /// Metadata only.
    Nothing,
    /// A half-open range, clamped to the object.
    Range(u64, u64),
    /// A suffix of this length.
    Last(u64),
    /// The bytes of one part.
    Part(u32),
}

/// Opens an object version. `NotFound` if it does not exist or the latest version is a delete marker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenObject {
    /// The namespace and required freshness.
    pub view: View,
    /// The object's key.
    pub key: ObjectKey,
    /// The version; `None` for the newest.
    pub version: Option<ObjectVersion>,
    /// The requested byte range.
    pub span: Span,
}

/// Response to [`OpenObject`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObjectOpened {
    /// The journal position of the state that was read.
    pub seq: Seq,
    /// Its listing entry.
    pub entry: ObjectEntry,
    /// The externally visible version id: 0 for the null version, absent if versioning was never enabled.
    pub shown: Option<VersionId>,
    /// The uploader's identity in text form.
    pub author: String,
    /// All object metadata.
    pub fields: Fields,
    /// Object lock settings.
    pub lock: Lock,
    /// Number of parts; 0 for a single-request upload.
    pub part_count: u32,
    /// The resolved byte range. A request past the end yields an empty range.
    pub range: (u64, u64),
    /// The leading extents of the range, in order. If they end early, request the remainder.
    pub pieces: Vec<Piece>,
}

/// A range of an object's bytes that was stored as a unit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Piece {
    /// Offset within the object.
    pub offset: u64,
    /// The bytes, or the chunks that hold them.
    pub manifest: Manifest,
    /// One ticket per chunk that the manifest lists (for a tree: one for its root).
    pub tickets: Vec<Ticket>,
    /// The entity tag that they were stored with.
    pub etag: String,
    /// For a part, its additional metadata.
    pub fields: Fields,
}

/// Lists a page of incomplete multipart uploads, by key and then start time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListUploads {
    /// The namespace and required freshness.
    pub view: View,
    /// Key prefix.
    pub prefix: String,
    /// Where to begin: after all uploads of a key, or after one of them.
    pub after: Option<ObjectMark>,
    /// Page size, 1 to `OBJECT_PAGE_COUNT_MAX`; clamped.
    pub limit: u32,
}

/// Key prefix of the uploads that hold the parts of a browser's or an app's file. S3 clients that list uploads see them too.
pub const RESUMABLE_PREFIX: &str = ".uploads/";

/// The field of a part that a node lets exceed the quota, because the whole file may fit. Level 16.
pub const PART_IS_SPARE: &str = "cloudsync-spare";

/// An incomplete multipart upload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Upload {
    /// The key that the object will have.
    pub key: ObjectKey,
    /// The upload id.
    pub id: VersionId,
    /// Start time.
    pub begun: Millis,
    /// The initiator's identity in text form.
    pub author: String,
    /// Metadata supplied at initiation.
    pub fields: Fields,
}

/// Response to [`ListUploads`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UploadPage {
    /// The journal position of the state that was read.
    pub seq: Seq,
    /// In order.
    pub uploads: Vec<Upload>,
    /// More results follow.
    pub more: bool,
}

/// Lists a page of an upload's parts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListParts {
    /// The namespace and required freshness.
    pub view: View,
    /// The key of the upload.
    pub key: ObjectKey,
    /// The upload id returned at initiation.
    pub upload: VersionId,
    /// List parts with higher numbers than this.
    pub after: u32,
    /// Page size, 1 to `OBJECT_PAGE_COUNT_MAX`; clamped.
    pub limit: u32,
}

/// A part of an upload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    /// The part number, which orders it within the object.
    pub number: u32,
    /// Length in bytes.
    pub size: u64,
    /// The entity tag, without quotes.
    pub etag: String,
    /// Modification time.
    pub modified: Millis,
    /// Additional metadata.
    pub fields: Fields,
}

/// Response to [`ListParts`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartPage {
    /// The journal position of the state that was read.
    pub seq: Seq,
    /// The upload they belong to.
    pub upload: Upload,
    /// In order.
    pub parts: Vec<Part>,
    /// More results follow.
    pub more: bool,
}

/// Exchanges tickets for receipts, so that a reader can copy content without uploading it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refer {
    /// The index partition that holds the chunks.
    pub partition: PartitionId,
    /// At most `PIN_COUNT_MAX`, each with its ticket.
    pub chunks: Vec<(ChunkId, Ticket)>,
}
