//! Stores objects in any S3-compatible service, including another CloudSync cluster.

use async_trait::async_trait;
use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use env::Env;
use futures::stream::{self, StreamExt, TryStreamExt};
use http::{Method, Request, StatusCode, Uri};
use md5::{Digest, Md5};
use net::{Reach, Web, WebClient};
use rusty_s3::actions::ListObjectsV2;
use rusty_s3::{Credentials, S3Action, UrlStyle};
use tokio::sync::Semaphore;
use types::limits::WEB_REQUEST_COUNT_MAX;
use types::{Error, ErrorKind, Result};

use crate::limits::{
    BACKUP_FILE_SIZE_MAX, BACKUP_PAUSE, BACKUP_REQUEST_COUNT_MAX, BACKUP_REQUEST_TIMEOUT,
    BACKUP_SIGNATURE_VALIDITY, OBJECTS_IN_FLIGHT,
};
use crate::store::{Folder, ObjectStore, if_found};

/// The default endpoint.
const ENDPOINT_DEFAULT: &str = "https://s3.amazonaws.com";
const REGION_DEFAULT: &str = "us-east-1";

/// A prefix in a bucket.
#[derive(Debug)]
pub struct S3Location {
    web: WebClient,
    /// Makes requests wait where the client would refuse them.
    turns: Semaphore,
    bucket: rusty_s3::Bucket,
    credentials: Credentials,
    /// The key prefix; empty or ending in '/'.
    prefix: String,
    env: Env,
}

impl S3Location {
    /// Opens `BUCKET` or `BUCKET/PREFIX` using the standard AWS variables. `Invalid` names a missing one.
    pub fn open(env: &Env, location: &str, variables: &[(String, String)]) -> Result<Self> {
        let find = |names: &[&str]| {
            let known = |name: &&str| variables.iter().find(|(key, value)| key == name && !value.is_empty());
            names.iter().find_map(known).map(|(_, value)| value.clone())
        };
        let require = |name: &str| {
            let missing = || Error::invalid(format!("set the variable {name} to access s3://{location}"));
            find(&[name]).ok_or_else(missing)
        };
        let (bucket, prefix) = location.split_once('/').unwrap_or((location, ""));
        let prefix = prefix.trim_end_matches('/');
        let prefix = if prefix.is_empty() { String::new() } else { format!("{prefix}/") };
        let endpoint = find(&["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"]).unwrap_or(ENDPOINT_DEFAULT.into());
        let region = find(&["AWS_REGION", "AWS_DEFAULT_REGION"]).unwrap_or(REGION_DEFAULT.into());
        let invalid = |e: String| Error::invalid(format!("{endpoint} is not a valid S3 endpoint: {e}"));
        let url = endpoint.parse().map_err(|e| invalid(format!("{e}")))?;
        let bucket = rusty_s3::Bucket::new(url, UrlStyle::Path, bucket.to_owned(), region);
        let bucket = bucket.map_err(|e| invalid(e.to_string()))?;
        let (key, secret) = (require("AWS_ACCESS_KEY_ID")?, require("AWS_SECRET_ACCESS_KEY")?);
        let credentials = match find(&["AWS_SESSION_TOKEN"]) {
            Some(token) => Credentials::new_with_token(key, secret, token),
            None => Credentials::new(key, secret),
        };
        let authorities = find(&["AWS_CA_BUNDLE"]).map(|path| read(env, &path)).transpose()?;
        // Plain HTTP is allowed only on loopback.
        let web = WebClient::new(env, Reach::Loopback, authorities.as_deref())?;
        let web = web.for_files(BACKUP_REQUEST_TIMEOUT, BACKUP_FILE_SIZE_MAX);
        Ok(Self {
            web,
            turns: Semaphore::new(WEB_REQUEST_COUNT_MAX),
            bucket,
            credentials,
            prefix,
            env: env.clone(),
        })
    }

    fn key(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    /// A bucket with Object Lock takes no object without a checksum.
    async fn put(&self, name: &str, bytes: Bytes, is_new: bool) -> Result<()> {
        let body = bytes.clone();
        let checksum = env::task::blocking(move || Ok(BASE64_STANDARD.encode(Md5::digest(body)))).await?;
        let key = self.key(name);
        let mut action = self.bucket.put_object(Some(&self.credentials), &key);
        action.headers_mut().insert("content-md5", checksum);
        if is_new {
            action.headers_mut().insert("if-none-match", "*");
        }
        self.send(Method::PUT, action, bytes).await.map(drop)
    }

    /// Retries a request until it gets a definite response. `NotFound` for a missing object.
    async fn send<'a>(&self, method: Method, mut action: impl S3Action<'a>, body: Bytes) -> Result<Bytes> {
        let mut error = Error::internal("no request was made");
        for attempt in 0..BACKUP_REQUEST_COUNT_MAX {
            if attempt > 0 {
                env::time::sleep(BACKUP_PAUSE * attempt as u32).await;
            }
            let _turn = self.turns.acquire().await;
            match self.send_once(method.clone(), &mut action, &body).await {
                Err(e) if e.is_transient() => error = e,
                response => return response,
            }
        }
        Err(error)
    }

    async fn send_once<'a>(
        &self,
        method: Method,
        action: &mut impl S3Action<'a>,
        body: &Bytes,
    ) -> Result<Bytes> {
        let now = self.env.clock.wall();
        let now =
            jiff::Timestamp::from_millisecond(now.0 as i64).map_err(|e| Error::invalid(e.to_string()))?;
        let url = action.sign_with_time(BACKUP_SIGNATURE_VALIDITY, &now);
        let address: Uri =
            url.as_str().parse().map_err(|e: http::uri::InvalidUri| Error::invalid(e.to_string()))?;
        let request = Request::builder().method(method).uri(address);
        let request =
            action.headers_mut().iter().fold(request, |request, (name, value)| request.header(name, value));
        let response =
            self.web.fetch(request.body(body.to_vec()).map_err(|e| Error::internal(e.to_string()))?).await?;
        let (status, body) = (response.status(), Bytes::from(response.into_body()));
        if status.is_success() {
            return Ok(body);
        }
        let text = String::from_utf8_lossy(&body[..body.len().min(500)]);
        let kind = match status {
            StatusCode::NOT_FOUND if !text.contains("NoSuchBucket") => ErrorKind::NotFound,
            StatusCode::FORBIDDEN | StatusCode::UNAUTHORIZED => ErrorKind::Denied,
            StatusCode::PRECONDITION_FAILED => ErrorKind::Exists,
            StatusCode::TOO_MANY_REQUESTS | StatusCode::CONFLICT => ErrorKind::Unavailable,
            // Some stores have no conditional writes: the next attempt goes without.
            StatusCode::NOT_IMPLEMENTED if action.headers_mut().remove("if-none-match").is_some() => {
                ErrorKind::Unavailable
            }
            _ if status.is_server_error() => ErrorKind::Unavailable,
            _ => ErrorKind::Invalid,
        };
        Err(Error::new(kind, format!("{} answers {status}: {text}", url.host_str().unwrap_or_default())))
    }
}

fn read(env: &Env, path: &str) -> Result<String> {
    let bytes = env.disk.read(path.as_ref()).map_err(|e| Error::from(e).context(path))?;
    String::from_utf8(bytes).map_err(|_| Error::invalid(format!("{path} has no certificates (PEM)")))
}

#[async_trait]
impl ObjectStore for S3Location {
    async fn write(&self, name: &str, bytes: Bytes) -> Result<()> {
        self.put(name, bytes, false).await
    }

    async fn create(&self, name: &str, bytes: Bytes) -> Result<()> {
        self.put(name, bytes, true).await
    }

    async fn read(&self, name: &str) -> Result<Bytes> {
        let key = self.key(name);
        self.send(Method::GET, self.bucket.get_object(Some(&self.credentials), &key), Bytes::new()).await
    }

    async fn has(&self, name: &str) -> Result<bool> {
        let key = self.key(name);
        let action = self.bucket.head_object(Some(&self.credentials), &key);
        Ok(if_found(self.send(Method::HEAD, action, Bytes::new()).await)?.is_some())
    }

    async fn list(&self, folder: &str) -> Result<Folder> {
        let (prefix, mut found, mut next) = (self.key(folder), Folder::default(), None::<String>);
        loop {
            let mut action = self.bucket.list_objects_v2(Some(&self.credentials));
            action.with_prefix(prefix.clone());
            action.with_delimiter("/");
            if let Some(next) = next {
                action.with_continuation_token(next);
            }
            let response = self.send(Method::GET, action, Bytes::new()).await?;
            let page = ListObjectsV2::parse_response(&String::from_utf8_lossy(&response));
            let page =
                page.map_err(|e| Error::unavailable(format!("cannot read the bucket listing: {e}")))?;
            let name = |key: &str| Some(key.strip_prefix(&prefix)?.trim_end_matches('/').to_owned());
            found.folders.extend(page.common_prefixes.iter().filter_map(|folder| name(&folder.prefix)));
            found
                .objects
                .extend(page.contents.iter().filter_map(|object| Some((name(&object.key)?, object.size))));
            next = page.next_continuation_token;
            if next.is_none() {
                found.folders.sort();
                found.folders.dedup();
                return Ok(found);
            }
        }
    }

    async fn delete(&self, name: &str) -> Result<()> {
        let key = self.key(name);
        let action = self.bucket.delete_object(Some(&self.credentials), &key);
        if_found(self.send(Method::DELETE, action, Bytes::new()).await).map(drop)
    }

    async fn delete_folder(&self, folder: &str) -> Result<()> {
        let names = self.list(folder).await?.objects.into_keys();
        let delete = |name| async move { self.delete(&format!("{folder}{name}")).await };
        stream::iter(names).map(delete).buffer_unordered(OBJECTS_IN_FLIGHT).try_collect().await
    }
}
