//! Objects and their operations. A bucket is a namespace with S3-style keys instead of directories.
//!
//! An object is a key with its retained versions. Its metadata (headers, tags, ACL) is stored as *fields*,
//! which are opaque to the cluster.

use std::collections::BTreeMap;

use bytes::Bytes;
use chunk::manifest::Manifest;
use serde::{Deserialize, Serialize};
use types::{Error, Millis, ObjectKey, ObjectVersion, Result, VersionId};

use crate::limits::{OBJECT_FIELD_COUNT_MAX, OBJECT_FIELDS_SIZE_MAX};
use crate::seal::Receipt;

/// Error message for a failed [`Condition`].
pub const CONDITION_FAILED: &str = "the object is not as the condition says";
/// Error message for a missing object, or one whose latest version is a delete marker.
pub const NO_OBJECT: &str = "there is no object of this key";
/// Error message for a missing version.
pub const NO_VERSION: &str = "the object has no such version";
/// Error message for a locked version.
pub const OBJECT_IS_LOCKED: &str = "the version is locked: it can be removed when its time is over";
/// Error message for a missing upload.
pub const NO_UPLOAD: &str = "there is no such upload: it was completed, or aborted";
/// Error message for completing an upload with an unknown part.
pub const NO_PART: &str = "a part is not there, or has another tag: upload it again";
/// Error message for an undersized part other than the last.
pub const PART_IS_SMALL: &str = "a part that is not the last one is too small";
/// Error message for an append that is not at the end of the object.
pub const NOT_AT_END: &str = "the object does not end there";

/// The field that holds an object's owner and ACL. An object without it is private.
pub const ACL: &str = "acl";
/// The field that names who gave an object its ACL, with a manager's right or leave. Level 17.
pub const ACL_GIVER: &str = "acl-giver";
/// The setting of a bucket that had never had members when level 17 was reached. Only there does an ACL count without
/// [`ACL_GIVER`], since earlier releases let any writer set one.
pub const EARLIER_ACLS: &str = "earlier-acls";
/// The setting that holds a bucket's public access block, in S3's format.
pub const PUBLIC_ACCESS_BLOCK: &str = "public-access-block";
/// The setting that holds a bucket's ownership controls, in S3's format.
pub const OWNERSHIP: &str = "ownership";
/// The field of an object that was brought back or copied, and that its bucket's policy does not open. It counts if the
/// policy goes by tags, or a restore has given the bucket a setting of this name.
pub const WITHHELD: &str = "withheld";
/// The field of a file's version whose tags were given to earlier content. They close it as they closed that, but open
/// nothing. Level 17.
pub const INHERITED: &str = "inherited";
/// The setting that holds a bucket's policy.
pub const POLICY: &str = "policy";
/// The condition key by which a policy looks at an object's tags, in lower case.
pub const TAG_CONDITION: &str = "s3:existingobjecttag";

/// A version's metadata, by name.
pub type Fields = BTreeMap<String, String>;

/// A bucket's versioning state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Versioning {
    /// Never enabled.
    #[default]
    Never,
    /// All new versions are kept.
    On,
    /// Existing versions are kept; new writes use the null version.
    Suspended,
}

/// A precondition on an object's latest version (I-CAS).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Condition {
    /// The ETag must match; `*` matches any. `NotFound` if the object does not exist.
    pub matches: Option<String>,
    /// The ETag must differ; `*` requires that the object does not exist.
    pub none_matches: Option<String>,
    /// The required size.
    pub size: Option<u64>,
    /// The required modification time, to the second.
    pub modified: Option<Millis>,
}

/// Object lock settings, which protect a version from deletion.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lock {
    /// Retain until this time; 0 for no retention.
    pub until: Millis,
    /// Governance mode: bucket managers can bypass the lock.
    pub is_soft: bool,
    /// Legal hold: protects the version indefinitely while set.
    pub is_held: bool,
}

/// A partial update to a version's lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LockChange {
    /// Sets the retention period.
    Until {
        /// Retain until this time; 0 for no retention.
        time: Millis,
        /// The bucket's managers can still delete the object.
        is_soft: bool,
    },
    /// Sets or clears the legal hold.
    Held(bool),
}

impl Lock {
    /// Returns the lock with a change applied.
    pub fn changed(self, change: LockChange) -> Self {
        match change {
            LockChange::Until { time, is_soft } => Self { until: time, is_soft, ..self },
            LockChange::Held(is_held) => Self { is_held, ..self },
        }
    }
}

/// Metadata of a new version.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Details {
    /// The entity tag, without quotes.
    pub etag: String,
    /// All other metadata.
    pub fields: Fields,
    /// Object lock settings.
    pub lock: Lock,
}

/// Content with the receipts that prove it is stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Content {
    /// The content's manifest.
    pub manifest: Manifest,
    /// One receipt per chunk that the manifest lists (for a tree: one for its root).
    pub receipts: Vec<Receipt>,
}

impl Content {
    /// Identifies it, like an entry's `content_root`.
    pub fn root(&self) -> types::ChunkId {
        chunk::manifest::content_root(&self.manifest)
    }
}

/// An operation on a bucket. The response carries the new version or the removed delete marker: 0 for the
/// null version, none if versioning was never enabled.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ObjectOp {
    /// Stores an object, or a new version of it.
    Put {
        /// The target object.
        key: ObjectKey,
        /// Precondition on the current entry.
        condition: Condition,
        /// The content to store.
        content: Content,
        /// Metadata to store.
        about: Details,
    },
    /// Deletes an object, or adds a delete marker in a versioned bucket. Naming a version deletes it
    /// permanently.
    Delete {
        /// The target object.
        key: ObjectKey,
        /// The version; `None` for the object.
        version: Option<ObjectVersion>,
        /// Precondition on the named version, or else on the latest.
        condition: Condition,
        /// Bypasses a governance-mode lock. Bucket managers only.
        bypass: bool,
    },
    /// Updates a version's metadata.
    Describe {
        /// The target object.
        key: ObjectKey,
        /// The version; `None` for the newest.
        version: Option<ObjectVersion>,
        /// Fields to replace or remove.
        fields: BTreeMap<String, Option<String>>,
        /// An optional lock change.
        lock: Option<LockChange>,
        /// Allows weakening the lock. Bucket managers only.
        bypass: bool,
    },
    /// Starts a multipart upload. The version in the response is the upload id.
    BeginUpload {
        /// The target object.
        key: ObjectKey,
        /// Metadata to store.
        about: Details,
    },
    /// Adds a part to an upload, or replaces one.
    PutPart {
        /// The key of the upload.
        key: ObjectKey,
        /// The upload id, returned as the version when the upload began.
        upload: VersionId,
        /// The part number, from 1, which orders it within the object.
        number: u32,
        /// The content to store.
        content: Content,
        /// Metadata to store.
        about: Details,
    },
    /// Completes a multipart upload.
    CompleteUpload {
        /// The target object.
        key: ObjectKey,
        /// The upload id, returned as the version when the upload began.
        upload: VersionId,
        /// Precondition on the current entry.
        condition: Condition,
        /// Number and ETag of each part, in order.
        parts: Vec<(u32, String)>,
        /// Minimum size of every part but the last.
        part_size_min: u64,
        /// The ETag, and fields in addition to those given at initiation.
        about: Details,
    },
    /// Aborts a multipart upload.
    AbortUpload {
        /// The target object.
        key: ObjectKey,
        /// The upload id, returned as the version when the upload began.
        upload: VersionId,
    },
    /// Renames an object. Unversioned buckets only.
    Rename {
        /// The current key.
        source: ObjectKey,
        /// Precondition on the current entry.
        condition: Condition,
        /// The new key.
        target: ObjectKey,
        /// Precondition on the destination, which is replaced.
        replace: Condition,
    },
    /// Appends to an object, creating it if needed. Unversioned buckets only.
    Append {
        /// The target object.
        key: ObjectKey,
        /// The object's expected current size.
        offset: u64,
        /// The content to append.
        content: Content,
        /// The object's new metadata.
        about: Details,
    },
}

/// A change to a bucket's settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BucketChange {
    /// Sets the versioning state. A bucket cannot return to unversioned.
    Versioning(Versioning),
    /// Enables object lock, which implies versioning.
    Lockable,
    /// Sets an opaque setting; `None` removes it.
    Set(String, Option<Bytes>),
}

impl Details {
    /// Returns `Invalid` if a size limit is exceeded.
    pub fn check(&self) -> Result<()> {
        check_fields(&self.fields)
    }
}

/// `Invalid` when there are too many fields.
pub fn check_fields(fields: &Fields) -> Result<()> {
    let size: usize = fields.iter().map(|(name, value)| name.len() + value.len()).sum();
    if size > OBJECT_FIELDS_SIZE_MAX || fields.len() > OBJECT_FIELD_COUNT_MAX {
        return Err(Error::invalid(format!(
            "the object has {} metadata fields of {size} bytes: the limit is {OBJECT_FIELD_COUNT_MAX} \
             fields and {OBJECT_FIELDS_SIZE_MAX} bytes",
            fields.len()
        )));
    }
    Ok(())
}

impl ObjectOp {
    /// The affected key.
    pub fn key(&self) -> &ObjectKey {
        match self {
            Self::Put { key, .. }
            | Self::Delete { key, .. }
            | Self::Describe { key, .. }
            | Self::BeginUpload { key, .. }
            | Self::PutPart { key, .. }
            | Self::CompleteUpload { key, .. }
            | Self::AbortUpload { key, .. }
            | Self::Append { key, .. } => key,
            Self::Rename { target, .. } => target,
        }
    }

    /// The operation's content.
    pub fn content(&self) -> Option<&Content> {
        match self {
            Self::Put { content, .. } | Self::PutPart { content, .. } | Self::Append { content, .. } => {
                Some(content)
            }
            _ => None,
        }
    }

    /// Mutable access to the operation's content.
    pub fn content_mut(&mut self) -> Option<&mut Content> {
        match self {
            Self::Put { content, .. } | Self::PutPart { content, .. } | Self::Append { content, .. } => {
                Some(content)
            }
            _ => None,
        }
    }
}
