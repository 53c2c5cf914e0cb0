//! Reads somebody else's bucket: objects of any size, their versions, and its settings.

use std::ops::Range;

use bytes::Bytes;
use env::Env;
use http::HeaderMap;
use http::header::{CONTENT_RANGE, ETAG};
use rusty_s3::Method;
use tokio::sync::OnceCell;
use types::{Error, ErrorKind, Result};

use super::listing::{VersionCursor, VersionPage};
use super::requests::{BucketClient, BucketRequest};
use super::xml::Elements;

/// A key, and one of its versions other than the current one.
pub type ObjectName<'a> = (&'a str, Option<&'a str>);

/// A bucket that is never written to.
#[derive(Debug)]
pub struct BucketReader {
    client: BucketClient,
    /// Found out once, so that all pages of all listings are of one kind.
    lists_versions: OnceCell<bool>,
}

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

/// `kind` is the parameter that chooses between versions and current objects.
fn listing(kind: (&'static str, &str), prefix: &str, after: &VersionCursor) -> BucketRequest {
    let query = [kind, ("encoding-type", "url"), ("prefix", prefix)];
    BucketRequest::bucket(query.map(|(name, value)| (name, value.to_owned())).into())
        .with_query(after.parameters())
}

impl BucketReader {
    /// Opens a bucket with the standard AWS variables. `Invalid` names a missing one.
    pub fn open(env: &Env, bucket: &str, variables: &[(String, String)]) -> Result<Self> {
        Ok(Self { client: BucketClient::open(env, bucket, variables)?, lists_versions: OnceCell::new() })
    }

    /// Its address, with the service's.
    pub fn url(&self) -> String {
        self.client.url()
    }

    /// Reads a range that begins inside the object, or at 0.
    pub async fn read(&self, name: ObjectName<'_>, range: Range<u64>) -> Result<ObjectPart> {
        let get = || request(Method::Get, name);
        let bytes = format!("bytes={}-{}", range.start, range.end - 1);
        let response = match self.client.send(&get().with_header("range", &bytes)).await {
            // An empty object has no range.
            Err(e) if e.kind() == ErrorKind::Invalid && range.start == 0 => self.client.send(&get()).await?,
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
        Ok(self.client.send(&head).await?.into_parts().0.headers)
    }

    /// A document of an object or else of the bucket, such as `tagging`; `None` if there is none, or the store has no such thing.
    pub async fn document(
        &self,
        name: Option<ObjectName<'_>>,
        subresource: &'static str,
    ) -> Result<Option<Bytes>> {
        let get = name.map_or_else(|| BucketRequest::bucket(Vec::new()), |name| request(Method::Get, name));
        match self.client.send_if_supported(&get.with_query(vec![(subresource, String::new())])).await {
            Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
            // Some stores answer a request that they do not know with a listing.
            found => Ok(found?
                .map(|it| it.into_body())
                .filter(|it| Elements::of(it, &["ListBucketResult"]).is_none())),
        }
    }

    /// An object's tags, if it has any. A store that knows none may answer with anything.
    pub async fn tags(&self, name: ObjectName<'_>) -> Result<Option<Bytes>> {
        let has = |document: &Bytes, mark: &[u8]| document.windows(mark.len()).any(|it| it == mark);
        Ok(self
            .document(Some(name), "tagging")
            .await?
            .filter(|it| has(it, b"<Tagging") && has(it, b"</Tag>")))
    }

    /// Whether the store refuses an object's content because that is in an archive tier.
    pub async fn is_archived(&self, name: ObjectName<'_>) -> Result<bool> {
        match self.client.repeat(&request(Method::Get, name).with_header("range", "bytes=0-0")).await {
            Err(refusal) if refusal.error.is_transient() => Err(refusal.error),
            answer => Ok(answer.is_err_and(|refusal| refusal.is_archived)),
        }
    }

    /// Whether somebody without a key gets an object.
    pub async fn serves_stranger(&self, name: ObjectName<'_>) -> Result<bool> {
        self.succeeds(request(Method::Head, name).without_key()).await
    }

    /// Whether somebody without a key gets an answer to a GET of the bucket with these parameters.
    pub async fn answers_stranger(&self, query: Vec<(&'static str, String)>) -> Result<bool> {
        self.succeeds(BucketRequest::bucket(query).without_key()).await
    }

    async fn succeeds(&self, request: BucketRequest) -> Result<bool> {
        match self.client.send(&request).await {
            Err(e) if e.is_transient() => Err(e),
            answer => Ok(answer.is_ok()),
        }
    }

    /// Whether the store has `ListObjectVersions`. The key may be limited to the prefix.
    pub async fn lists_versions(&self, prefix: &str) -> Result<bool> {
        self.lists_versions.get_or_try_init(|| self.try_versions(prefix)).await.copied()
    }

    async fn try_versions(&self, prefix: &str) -> Result<bool> {
        let list = listing(("versions", ""), prefix, &VersionCursor::default());
        let answer =
            self.client.send_if_supported(&list.with_query(vec![("max-keys", "1".to_owned())])).await?;
        // Some stores answer a request that they do not know with a plain listing.
        Ok(answer.is_some_and(|it| Elements::of(it.body(), &["ListBucketResult"]).is_none()))
    }

    /// A page of the current objects under a prefix.
    pub async fn list_current(&self, prefix: &str, after: &VersionCursor) -> Result<VersionPage> {
        let answer = self.client.send(&listing(("list-type", "2"), prefix, after)).await?;
        VersionPage::parse_current(answer.body(), after)
    }

    /// A page of all versions and delete markers under a prefix, or of the current objects if the store lists no more.
    pub async fn list_versions(&self, prefix: &str, after: &VersionCursor) -> Result<VersionPage> {
        if !self.lists_versions(prefix).await? {
            return self.list_current(prefix, after).await;
        }
        let answer = self.client.send(&listing(("versions", ""), prefix, after)).await?;
        VersionPage::parse(answer.body(), after)
    }
}
