//! What an import leaves with a bucket's versions, and the access keys that applications bring (decision 0086). Level 16.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::{ChunkId, Error, Login, NamespaceId, ObjectKey, Result, VersionId};

use crate::access_key::AccessKey;
use crate::buckets::{ListObjects, ObjectEntry, ObjectMark};
use crate::expiry::TAGGING;
use crate::import::ImportStamp;
use crate::objects::{Fields, Lock};
use crate::seal::ClusterSecret;

/// The setting of a bucket that an import has made. It names the source, and no other bucket takes an import.
pub const IMPORTED_FROM: &str = "imported-from";
/// What S3 calls the version that is written while versioning is off.
pub const NULL_VERSION: &str = "null";
/// Bytes of a version's id in its source. S3 allows 1,024.
pub const VERSION_NAME_SIZE_MAX: usize = 1024;

/// Finds imported versions by their source's ids, and those ids by ours. For nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TranslateVersions {
    /// That of an imported bucket.
    pub namespace: NamespaceId,
    /// Up to `OBJECT_PAGE_COUNT_MAX` of the source's ids, each with its key.
    pub names: Vec<(ObjectKey, String)>,
    /// As many of ours.
    pub ids: Vec<VersionId>,
}

/// Answers [`TranslateVersions`] in order, with `None` for what was not imported.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Translations {
    /// For its names.
    pub ids: Vec<Option<VersionId>>,
    /// For its ids.
    pub names: Vec<Option<String>>,
}

/// Lists versions with hashes of what a listing leaves out. For administrators' certificates.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InspectObjects(pub ListObjects);

/// Response to [`InspectObjects`]: a page, and where the next begins.
pub type InspectedPage = (Vec<InspectedVersion>, Option<ObjectMark>);

/// A version or a delete marker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InspectedVersion {
    /// As it is listed.
    pub entry: ObjectEntry,
    /// Its id in the source, if it was imported.
    pub name: Option<String>,
    /// That of content which was stored in one piece.
    pub content_root: Option<ChunkId>,
    /// See [`stamps_of`].
    pub stamps: (ImportStamp, ImportStamp),
    /// Its retention and legal hold.
    pub lock: Lock,
}

/// The stamps of a version's tags, and of its other metadata.
pub fn stamps_of(fields: &Fields) -> (ImportStamp, ImportStamp) {
    let others = Vec::from_iter(fields.iter().filter(|(name, _)| *name != TAGGING));
    (ImportStamp::of(&fields.get(TAGGING)), ImportStamp::of(&others))
}

/// Lets an application sign with an id and a secret of its own, in place of those of one of our keys.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyAlias {
    /// The key whose rights it has, for as long as that is valid.
    pub key: AccessKey,
    /// Whose key that is.
    pub login: Login,
    /// What the application signs with.
    pub secret: String,
    /// `BUCKET/PREFIX` of all that it may reach; empty for no limit.
    pub prefix: String,
    /// Part of the stored format.
    pub reserved: crate::Reserved,
}

impl KeyAlias {
    /// `Invalid` unless S3 clients can sign with this id and secret, and the id could not be one of ours.
    pub fn check(id: &str, secret: &str) -> Result<()> {
        if !Self::is_id(id) {
            return Err(Error::invalid(
                "an access key id has 3 to 128 letters, digits or any of - _ . @ +, and is not of CloudSync's own form",
            ));
        }
        match (8..=256).contains(&secret.len()) && !secret.contains(char::is_control) {
            true => Ok(()),
            false => Err(Error::invalid("a secret access key has 8 to 256 bytes, on one line")),
        }
    }

    /// Whether an alias can have this id.
    pub fn is_id(id: &str) -> bool {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.@+".contains(c);
        (3..=128).contains(&id.len()) && id.chars().all(is_allowed) && AccessKey::parse(id).is_err()
    }

    /// As it is stored.
    pub fn seal(&self, id: &str, secret: &ClusterSecret) -> Bytes {
        secret.encrypt(&format!("the alias {id}"), &crate::encode(self))
    }

    /// Reverses [`KeyAlias::seal`].
    pub fn open(id: &str, sealed: &[u8], secret: &ClusterSecret) -> Result<Self> {
        crate::decode(&secret.decrypt(&format!("the alias {id}"), sealed)?)
    }
}

/// Makes or replaces the alias with this id, given the secret of its key. For administrators. The answer names the key that had it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetKeyAlias(pub String, pub KeyAlias, pub [u8; 32]);

/// Asks the root for the sealed alias with this id, if there is one. For nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchKeyAlias(pub String);
