//! Reads somebody else's bucket: objects of any size, their versions, and its settings.

use std::ops::Range;

use bytes::Bytes;
use env::Env;
use http::HeaderMap;
use http::header::{CONTENT_RANGE, ETAG};
use rusty_s3::Method;
use types::{Error, ErrorKind, Result};

use super::listing::{VersionCursor, VersionPage};
use super::requests::{BucketClient, BucketRequest};
use super::xml::Elements;

/// A key, and one of its versions other than the current one.
pub type ObjectName<'a> = (&'a str, Option<&'a str>);

/// A bucket that is never written to.
#[derive(Debug)]
pub struct BucketReader(BucketClient);

/// A range of an object.
#[derive(Debug)]
pub struct ObjectPart {
    /// As much of the range as the object has.
    pub bytes: Bytes,
    /// That of the whole object.
    pub size: u64,
    /// It changes with the object.
    pub tag: Option<String>,
}

fn request(method: Method, (key, version): ObjectName<'_>) -> BucketRequest {
    BucketRequest::object(method, key)
        .with_query(Vec::from_iter(version.map(|id| ("versionId", id.to_owned()))))
}

impl BucketReader {
    /// Opens a bucket with the standard AWS variables. `Invalid` names a missing one.
    pub fn open(env: &Env, bucket: &str, variables: &[(String, String)]) -> Result<Self> {
        BucketClient::open(env, bucket, variables).map(Self)
    }

    /// Its address, with the service's.
    pub fn url(&self) -> String {
        self.0.url()
    }

    /// Reads a range that begins inside the object, or at 0.
    pub async fn read(&self, name: ObjectName<'_>, range: Range<u64>) -> Result<ObjectPart> {
        let get = || request(Method::Get, name);
        let bytes = format!("bytes={}-{}", range.start, range.end - 1);
        let response = match self.0.send(&get().with_header("range", &bytes)).await {
            // An empty object has no range.
            Err(e) if e.kind() == ErrorKind::Invalid && range.start == 0 => self.0.send(&get()).await?,
            response => response?,
        };
        let header = |name| response.headers().get(name).and_then(|value| value.to_str().ok());
        let size = match header(CONTENT_RANGE).and_then(|range| range.rsplit_once('/')?.1.parse().ok()) {
            Some(size) => size,
            None if range.start == 0 => response.body().len() as u64,
            None => return Err(Error::invalid("the store does not send ranges")),
        };
        Ok(ObjectPart { size, tag: header(ETAG).map(str::to_owned), bytes: response.into_body() })
    }

    /// An object's headers, with its checksum.
    pub async fn head(&self, name: ObjectName<'_>) -> Result<HeaderMap> {
        let head = request(Method::Head, name).with_header("x-amz-checksum-mode", "ENABLED");
        Ok(self.0.send(&head).await?.into_parts().0.headers)
    }

    /// A document of an object or else of the bucket, such as `tagging`; `None` if there is none, or the store has no such thing.
    pub async fn document(
        &self,
        name: Option<ObjectName<'_>>,
        subresource: &'static str,
    ) -> Result<Option<Bytes>> {
        let get = name.map_or_else(|| BucketRequest::bucket(Vec::new()), |name| request(Method::Get, name));
        match self.0.send_if_supported(&get.with_query(vec![(subresource, String::new())])).await {
            Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
            // Some stores answer a request that they do not know with a listing.
            found => Ok(found?
                .map(|it| it.into_body())
                .filter(|it| Elements::of(it, &["ListBucketResult"]).is_none())),
        }
    }

    /// A page of all versions and delete markers under a prefix.
    pub async fn list_versions(&self, prefix: &str, after: &VersionCursor) -> Result<VersionPage> {
        let query = [("versions", ""), ("encoding-type", "url"), ("prefix", prefix)];
        let list = BucketRequest::bucket(query.map(|(name, value)| (name, value.to_owned())).into());
        VersionPage::parse(self.0.send(&list.with_query(after.parameters())).await?.body(), after)
    }
}
