//! Reading a bucket without the S3 gateway, with the caller's own role.
//!
//! Only the gateway knows whom and what a policy denies, and has an object's own key. No other way may go around it.

use std::sync::Arc;

use chunk::cipher::NONCE;
use proto::buckets::{BucketInfo, ObjectOpened, Span};
use proto::objects::POLICY;
use serde_json::Value;
use types::{Error, ErrorKind, NamespaceName, ObjectKey, ObjectVersion, Result};

use super::Bucket;
use crate::blocks::Blocks;
use crate::cluster::Cluster;

impl Cluster {
    /// The bucket of objects that has this name. `None` for a namespace of files, and for one that the caller cannot see.
    pub async fn find_object_bucket(&self, name: &str) -> Result<Option<BucketInfo>> {
        let Ok(name) = NamespaceName::parse(name) else { return Ok(None) };
        match self.fetch_bucket(&name).await {
            Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::Denied) => Ok(None),
            found => found.map(|found| (!found.objects.has_files).then_some(found)),
        }
    }
}

impl Bucket {
    /// A handle for reading without S3. `Denied` if the bucket's policy denies anything.
    pub fn direct(cluster: Arc<Cluster>, blocks: Arc<Blocks>, found: &BucketInfo) -> Result<Arc<Self>> {
        if found.objects.settings.get(POLICY).is_some_and(|policy| may_deny(policy)) {
            return Err(Error::denied(
                "this bucket's policy denies some requests, so only S3 clients can open it",
            ));
        }
        Ok(Arc::new(Self::of(cluster, blocks, found.id)))
    }

    /// Like [`Bucket::open`], but `Invalid` for an object that needs a key of its own.
    pub async fn open_plain(
        &self,
        key: &ObjectKey,
        version: Option<ObjectVersion>,
        span: Span,
    ) -> Result<ObjectOpened> {
        let opened = self.open(key, version, span).await?;
        let has_own_key = opened.fields.iter().any(|(name, value)| {
            match name.strip_prefix("x-amz-server-side-encryption") {
                Some(rest) => !rest.is_empty() || value != "AES256",
                None => name == NONCE,
            }
        });
        if has_own_key {
            return Err(Error::invalid(
                "this object is encrypted with a key of its own: download it with an S3 client",
            ));
        }
        Ok(opened)
    }
}

fn may_deny(policy: &[u8]) -> bool {
    let policy: Value = serde_json::from_slice(policy).unwrap_or_default();
    let all =
        policy["Statement"].as_array().map_or(std::slice::from_ref(&policy["Statement"]), Vec::as_slice);
    all.iter().any(|statement| statement["Effect"] != "Allow")
}
