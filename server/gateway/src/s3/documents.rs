//! Bucket configuration documents, stored in S3's format and opaque to the cluster.

use bytes::Bytes;
use proto::buckets::ObjectBucket;
use s3s::xml::{Deserialize, Deserializer, Serialize, Serializer};
use s3s::{S3Result, s3_error};

/// The names of settings.
pub mod name {
    pub const ACL: &str = proto::objects::ACL;
    pub const BLOCK: &str = proto::objects::PUBLIC_ACCESS_BLOCK;
    pub const CORS: &str = "cors";
    pub const ENCRYPTION: &str = "encryption";
    pub const LIFECYCLE: &str = "lifecycle";
    pub const LOGGING: &str = "logging";
    pub const NOTIFICATION: &str = "notification";
    pub const OWNERSHIP: &str = proto::objects::OWNERSHIP;
    pub const POLICY: &str = proto::objects::POLICY;
    pub const RETENTION: &str = "retention";
    pub const WEBSITE: &str = "website";
}

/// Serializes a document for storage.
pub fn write<D: Serialize>(document: &D) -> S3Result<Bytes> {
    let mut text = Vec::new();
    let written = document.serialize(&mut Serializer::new(&mut text));
    written.map_err(|e| s3_error!(e, InternalError, "a document cannot be written"))?;
    Ok(text.into())
}

/// Parses a bucket's stored document of this name.
pub fn read<D>(objects: &ObjectBucket, name: &str) -> S3Result<Option<D>>
where
    D: for<'xml> Deserialize<'xml>,
{
    let Some(text) = objects.settings.get(name) else { return Ok(None) };
    let document = D::deserialize(&mut Deserializer::new(text));
    document
        .map(Some)
        .map_err(|e| s3_error!(e, InternalError, "the setting {name} of the bucket cannot be read"))
}
