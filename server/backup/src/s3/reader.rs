//! Reads objects of any size from somebody else's bucket.

use std::ops::Range;

use bytes::Bytes;
use env::Env;
use http::header::{CONTENT_RANGE, ETAG};
use rusty_s3::Method;
use types::{Error, ErrorKind, Result};

use super::requests::{BucketClient, BucketRequest};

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

impl BucketReader {
    /// Opens a bucket with the standard AWS variables. `Invalid` names a missing one.
    pub fn open(env: &Env, bucket: &str, variables: &[(String, String)]) -> Result<Self> {
        BucketClient::open(env, bucket, variables).map(Self)
    }

    /// Reads a range that begins inside the object, or at 0.
    pub async fn read(&self, key: &str, range: Range<u64>) -> Result<ObjectPart> {
        let get = || BucketRequest::object(Method::Get, key);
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
}
