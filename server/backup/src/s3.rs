//! Stores objects in any S3-compatible service, including another CloudSync cluster.

mod answers;
mod listing;
mod reader;
mod requests;
mod versions;
mod xml;

use std::sync::Mutex;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use env::Env;
use futures::stream::{self, StreamExt, TryStreamExt};
use http::header;
use rusty_s3::Method;
use tokio::sync::OnceCell;
use types::{Error, ErrorKind, Millis, Result};

pub use self::listing::{ObjectListed, VersionCursor, VersionPage};
pub use self::reader::{BucketReader, ObjectName, ObjectPart};
use self::requests::{BucketClient, BucketRequest};
use self::versions::BucketLock;
use crate::limits::{BACKUP_FILE_SIZE_MAX, OBJECTS_IN_FLIGHT};
use crate::store::{Folder, ObjectStore, claims, if_found};

/// A header that makes a PUT fail if the object exists.
type AbsenceHeader = (&'static str, &'static str);

/// The standard one, and Google's.
const ABSENCE_HEADERS: [AbsenceHeader; 2] = [("if-none-match", "*"), ("x-goog-if-generation-match", "0")];

/// A prefix in a bucket.
#[derive(Debug)]
pub struct S3Location {
    client: BucketClient,
    /// The header that the store was seen to obey. Without one, writers use claims.
    fence: OnceCell<Option<AbsenceHeader>>,
    /// The default retention when it was last read.
    default_lock: Mutex<Option<BucketLock>>,
}

impl S3Location {
    /// See [`BucketClient::open`].
    pub fn open(env: &Env, location: &str, variables: &[(String, String)]) -> Result<Self> {
        let client = BucketClient::open(env, location, variables)?;
        Ok(Self { client, fence: OnceCell::new(), default_lock: Mutex::default() })
    }

    async fn fence(&self) -> Result<Option<AbsenceHeader>> {
        self.fence.get_or_try_init(|| self.probe()).await.copied()
    }

    async fn probe(&self) -> Result<Option<AbsenceHeader>> {
        for condition in ABSENCE_HEADERS {
            if self.obeys(condition).await? {
                return Ok(Some(condition));
            }
        }
        claims::prepare(self, &self.client.env.random).await.map(|()| None)
    }

    /// Whether a header lets the first write of an object through, and stops the second.
    async fn obeys(&self, condition: AbsenceHeader) -> Result<bool> {
        let name = claims::probe_name(&self.client.env.random);
        let request = BucketRequest::put(&name, Bytes::from_static(claims::FILLER)).await?;
        let request = request.with_header(condition.0, condition.1);
        let is_written = match self.client.send_if_supported(&request).await {
            // The answer to an earlier attempt may have been lost.
            Err(e) if e.kind() == ErrorKind::Exists => self.has(&name).await?,
            first => first?.is_some(),
        };
        if !is_written {
            return Ok(false);
        }
        let second = self.client.send(&request).await;
        // If it cannot be deleted, it only takes space.
        let _ = self.delete(&name).await;
        match second {
            Err(e) if e.is_transient() => Err(e),
            second => Ok(second.is_err_and(|e| e.kind() == ErrorKind::Exists)),
        }
    }

    async fn is_too_large(&self, name: &str) -> bool {
        let response = self.client.send_once(&BucketRequest::object(Method::Head, name)).await.ok();
        let size = response.as_ref().and_then(|response| response.headers().get(header::CONTENT_LENGTH));
        size.and_then(|size| size.to_str().ok()?.parse::<usize>().ok()) > Some(BACKUP_FILE_SIZE_MAX)
    }

    async fn read_default_lock(&self) -> Result<Option<BucketLock>> {
        let found = versions::default_lock(&self.client).await?;
        self.default_lock.lock().expect("lock poisoned").clone_from(&found);
        Ok(found)
    }
}

#[async_trait]
impl ObjectStore for S3Location {
    async fn write(&self, name: &str, bytes: Bytes) -> Result<()> {
        self.client.send(&BucketRequest::put(name, bytes).await?).await.map(drop)
    }

    async fn create(&self, name: &str, bytes: Bytes) -> Result<()> {
        let Some((condition, value)) = self.fence().await? else {
            return claims::create(self, name, bytes).await;
        };
        self.client
            .send(&BucketRequest::put(name, bytes).await?.with_header(condition, value))
            .await
            .map(drop)
    }

    async fn read(&self, name: &str) -> Result<Bytes> {
        let response = self.client.send(&BucketRequest::object(Method::Get, name)).await;
        // An answer beyond the limit looks like an outage, which would be waited out for ever.
        if response.as_ref().is_err_and(Error::is_transient) && self.is_too_large(name).await {
            return Err(Error::corrupt(format!("{name} is too large to be a backup file")));
        }
        Ok(response?.into_body())
    }

    async fn has(&self, name: &str) -> Result<bool> {
        Ok(if_found(self.client.send(&BucketRequest::object(Method::Head, name)).await)?.is_some())
    }

    async fn list(&self, folder: &str) -> Result<Folder> {
        self.list_some(folder, "").await
    }

    async fn list_some(&self, folder: &str, start: &str) -> Result<Folder> {
        let (prefix, mut found, mut page) =
            (self.client.key(folder), Folder::default(), answers::Parameters::new());
        loop {
            let query = vec![
                ("list-type", "2".to_owned()),
                ("delimiter", "/".to_owned()),
                ("prefix", format!("{prefix}{start}")),
            ];
            let response = self.client.send(&BucketRequest::bucket(query).with_query(page.clone())).await?;
            let next = answers::add_objects(&mut found, &prefix, response.body())?;
            if next.is_empty() {
                found.folders.sort();
                found.folders.dedup();
                return Ok(found);
            }
            if next == page {
                return Err(answers::bad_listing());
            }
            page = next;
        }
    }

    async fn delete(&self, name: &str) -> Result<()> {
        if_found(self.client.send(&BucketRequest::object(Method::Delete, name)).await).map(drop)
    }

    async fn delete_folder(&self, folder: &str) -> Result<()> {
        let names = self.list(folder).await?.objects.into_keys();
        let delete = |name| async move { self.delete(&format!("{folder}{name}")).await };
        stream::iter(names).map(delete).buffer_unordered(OBJECTS_IN_FLIGHT).try_collect().await
    }

    async fn check_fence(&self) -> Result<()> {
        self.fence().await.map(drop)
    }

    async fn lock_period(&self) -> Result<Option<Duration>> {
        Ok(self.read_default_lock().await?.map(|lock| lock.period))
    }

    async fn extend_lock(&self, name: &str, until: Millis) -> Result<()> {
        let known = self.default_lock.lock().expect("lock poisoned").clone();
        let lock = if known.is_some() { known } else { self.read_default_lock().await? };
        match lock {
            Some(lock) => versions::extend_lock(&self.client, name, &lock.mode, until).await,
            None => Ok(()),
        }
    }

    async fn read_earlier(&self, name: &str) -> Result<Vec<Bytes>> {
        versions::read_earlier(&self.client, name).await
    }
}
