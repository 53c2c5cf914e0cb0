//! Rows of buckets. Format: `docs/internals/formats/metadata-rows.md`.

use chunk::manifest::Manifest;
use proto::buckets::{ObjectEntry, Span};
use proto::objects::{Details, Fields, Lock, Versioning};
use serde::{Deserialize, Serialize};
use types::{Error, FeatureLevel, Millis, ObjectKey, Result, VersionId};

use crate::failure::{Failure, Halt, refuse};
use crate::namespace::key;
use crate::namespace::row::Pointer;
use crate::namespace::table::Table;
use crate::row::{canonical, rows};

/// The additional state of a namespace that is a bucket.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BucketRow {
    /// Whether it keeps versions.
    pub versioning: Versioning,
    /// Versions can be locked.
    pub is_lockable: bool,
}

impl BucketRow {
    /// The externally visible version id.
    pub fn shown(self, version: VersionId, is_null: bool) -> Option<VersionId> {
        (self.versioning != Versioning::Never).then_some(if is_null { VersionId(0) } else { version })
    }
}

/// A bucket setting.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettingRow(#[serde(with = "serde_bytes")] pub Vec<u8>);

/// The listing fields of a version or delete marker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObjectRow {
    /// Whether this is the null version.
    pub is_null: bool,
    /// A delete marker, which has no [`BodyRow`].
    pub is_marker: bool,
    /// Length in bytes.
    pub size: u64,
    /// Modification time, by the leader's clock.
    pub modified: Millis,
    /// The entity tag.
    pub etag: String,
}

/// The fields of a version that listings omit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BodyRow {
    /// The uploader's identity in text form.
    pub author: String,
    /// Object metadata.
    pub fields: Fields,
    /// Object lock settings.
    pub lock: Lock,
    /// The location of the content.
    pub content: Body,
}

/// The location of the content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Body {
    /// A single manifest.
    Whole(Manifest),
    /// In the parts of an upload.
    Parts {
        /// The upload id.
        upload: VersionId,
        /// Number and size of each part, in order.
        parts: Vec<(u32, u64)>,
    },
}

impl Body {
    /// Whether this is what a hidden object was before an append. It has no parts of its own: its content is the
    /// beginning of its upload, which belongs to its successor.
    pub fn is_prefix(&self) -> bool {
        matches!(self, Self::Parts { parts, .. } if parts.is_empty())
    }

    /// Resolves the requested byte range.
    pub fn range(&self, size: u64, span: Span) -> Result<(u64, u64), Failure> {
        Ok(match (span, self) {
            (Span::Nothing, _) => (0, 0),
            (Span::Range(start, end), _) => (start.min(size), end.clamp(start.min(size), size)),
            (Span::Last(count), _) => (size - count.min(size), size),
            (Span::Part(1), Self::Whole(_)) => (0, size),
            (Span::Part(number), Self::Parts { parts, .. })
                if (1..=parts.len()).contains(&(number as usize)) =>
            {
                let before: u64 = parts[..number as usize - 1].iter().map(|(_, size)| size).sum();
                (before, before + parts[number as usize - 1].1)
            }
            (Span::Part(number), _) => {
                return refuse(Error::invalid(format!("the object has no part {number}")));
            }
        })
    }
}

/// An incomplete multipart upload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UploadRow {
    /// Start time, by the leader's clock.
    pub begun: Millis,
    /// The initiator's identity in text form.
    pub author: String,
    /// Object metadata.
    pub about: Details,
    /// Total size of its parts in bytes.
    pub bytes: u64,
}

impl UploadRow {
    /// The field that names the device which began a resumable upload.
    pub const DEVICE: &str = "cloudsync.device";
}

/// A part of an upload, or of the object that it has become.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartRow {
    /// The entity tag.
    pub etag: String,
    /// Modification time, by the leader's clock.
    pub modified: Millis,
    /// Additional metadata.
    pub fields: Fields,
    /// The location of the content.
    pub manifest: Manifest,
}

rows! {
    "buckets" = BucketRow;
    "settings of buckets" = SettingRow;
    "objects" = ObjectRow;
    "contents of objects" = BodyRow;
    "uploads" = UploadRow;
    "parts of uploads" = PartRow;
}

impl ObjectRow {
    /// Converts to the form returned to clients.
    pub fn entry(self, key: ObjectKey, version: VersionId, is_newest: bool) -> ObjectEntry {
        let Self { is_null, is_marker, size, modified, etag } = self;
        ObjectEntry { key, version, is_null, is_newest, is_marker, size, modified, etag }
    }
}

/// The canonical encoding of a row at this feature level; `None` for other tables.
pub fn canonical_of(key: &[u8], value: &[u8], level: FeatureLevel) -> Option<Result<Vec<u8>, Halt>> {
    let canonical = match key::table_of(key)? {
        Table::Bucket => canonical::<BucketRow>,
        Table::Setting => canonical::<SettingRow>,
        Table::Object => canonical::<ObjectRow>,
        Table::Body => canonical::<BodyRow>,
        Table::Upload => canonical::<UploadRow>,
        Table::Part => canonical::<PartRow>,
        Table::Gone => canonical::<Pointer>,
        Table::Horizon => canonical::<u64>,
        _ => return None,
    };
    Some(canonical(value, level))
}
