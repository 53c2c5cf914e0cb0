//! Stores backups in any S3-compatible service, including another CloudSync cluster.

use std::collections::BTreeMap;

use async_trait::async_trait;
use bytes::Bytes;
use env::Env;
use http::{Method, Request, StatusCode, Uri};
use net::{Reach, Web, WebClient};
use rusty_s3::actions::ListObjectsV2;
use rusty_s3::{Credentials, S3Action, UrlStyle};
use types::{Error, Result};

use crate::limits::{
    BACKUP_FILE_SIZE_MAX, BACKUP_PAUSE, BACKUP_REQUEST_COUNT_MAX, BACKUP_REQUEST_TIMEOUT,
    BACKUP_SIGNATURE_VALIDITY,
};
use crate::location::{BackupLocation, check_name};
use crate::record::{self, is_backup_name};

/// The default endpoint.
const ENDPOINT_DEFAULT: &str = "https://s3.amazonaws.com";
const REGION_DEFAULT: &str = "us-east-1";

/// A bucket prefix that holds backups.
#[derive(Debug)]
pub struct S3Location {
    web: WebClient,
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
        Ok(Self { web, bucket, credentials, prefix, env: env.clone() })
    }

    fn key(&self, backup: &str, file: &str) -> Result<String> {
        check_name(backup)?;
        Ok(format!("{}{backup}/{file}", self.prefix))
    }

    /// Retries a request until it gets a definite response. `NotFound` for a missing object.
    async fn send<'a>(&self, method: Method, action: &impl S3Action<'a>, body: Bytes) -> Result<Bytes> {
        let mut error = Error::internal("no request was made");
        for attempt in 0..BACKUP_REQUEST_COUNT_MAX {
            if attempt > 0 {
                env::time::sleep(BACKUP_PAUSE * attempt as u32).await;
            }
            match self.send_once(method.clone(), action, &body).await {
                Err(e) if e.is_transient() => error = e,
                response => return response,
            }
        }
        Err(error)
    }

    async fn send_once<'a>(&self, method: Method, action: &impl S3Action<'a>, body: &Bytes) -> Result<Bytes> {
        let now = self.env.clock.wall();
        let now =
            jiff::Timestamp::from_millisecond(now.0 as i64).map_err(|e| Error::invalid(e.to_string()))?;
        let url = action.sign_with_time(BACKUP_SIGNATURE_VALIDITY, &now);
        let address: Uri =
            url.as_str().parse().map_err(|e: http::uri::InvalidUri| Error::invalid(e.to_string()))?;
        let request = Request::builder().method(method).uri(address).body(body.to_vec());
        let response = self.web.fetch(request.map_err(|e| Error::internal(e.to_string()))?).await?;
        let (status, body) = (response.status(), Bytes::from(response.into_body()));
        let message = || {
            let text = String::from_utf8_lossy(&body[..body.len().min(500)]).into_owned();
            format!("{} answers {status}: {text}", url.host_str().unwrap_or_default())
        };
        match status {
            _ if status.is_success() => Ok(body),
            StatusCode::NOT_FOUND => Err(Error::not_found(message())),
            StatusCode::FORBIDDEN | StatusCode::UNAUTHORIZED => Err(Error::denied(message())),
            StatusCode::TOO_MANY_REQUESTS => Err(Error::unavailable(message())),
            _ if status.is_server_error() => Err(Error::unavailable(message())),
            _ => Err(Error::invalid(message())),
        }
    }

    /// Lists the keys that begin with `start`, relative to the prefix, with their objects' sizes.
    async fn keys(&self, start: &str) -> Result<BTreeMap<String, Option<u64>>> {
        let (mut keys, mut next) = (BTreeMap::new(), None::<String>);
        loop {
            let mut action = self.bucket.list_objects_v2(Some(&self.credentials));
            action.with_prefix(format!("{}{start}", self.prefix));
            if let Some(next) = &next {
                action.with_continuation_token(next.clone());
            }
            let response = self.send(Method::GET, &action, Bytes::new()).await?;
            let text = String::from_utf8_lossy(&response);
            let page = ListObjectsV2::parse_response(&text);
            let page =
                page.map_err(|e| Error::unavailable(format!("cannot read the bucket listing: {e}")))?;
            let relative_key = |key: &str| key.strip_prefix(&self.prefix).map(str::to_owned);
            keys.extend(
                page.contents.iter().filter_map(|object| Some((relative_key(&object.key)?, object.size))),
            );
            next = page.next_continuation_token;
            if next.is_none() {
                return Ok(keys);
            }
        }
    }
}

fn read(env: &Env, path: &str) -> Result<String> {
    let bytes = env.disk.read(path.as_ref()).map_err(|e| Error::from(e).context(path))?;
    String::from_utf8(bytes).map_err(|_| Error::invalid(format!("{path} has no certificates (PEM)")))
}

#[async_trait]
impl BackupLocation for S3Location {
    async fn put(&self, backup: &str, file: &str, bytes: Bytes) -> Result<()> {
        let key = self.key(backup, file)?;
        let action = self.bucket.put_object(Some(&self.credentials), &key);
        self.send(Method::PUT, &action, bytes).await.map(drop)
    }

    async fn get(&self, backup: &str, file: &str) -> Result<Bytes> {
        let key = self.key(backup, file)?;
        self.send(Method::GET, &self.bucket.get_object(Some(&self.credentials), &key), Bytes::new()).await
    }

    async fn names(&self) -> Result<Vec<String>> {
        let keys = self.keys("").await?;
        let mut names: Vec<String> = keys
            .keys()
            .filter_map(|key| key.split('/').next())
            .filter(|name| is_backup_name(name))
            .map(str::to_owned)
            .collect();
        names.dedup();
        Ok(names)
    }

    async fn sizes(&self, backup: &str) -> Result<BTreeMap<String, Option<u64>>> {
        check_name(backup)?;
        let start = format!("{backup}/");
        let keys = self.keys(&start).await?.into_iter();
        Ok(keys.filter_map(|(key, size)| Some((key.strip_prefix(&start)?.to_owned(), size))).collect())
    }

    async fn remove(&self, backup: &str) -> Result<()> {
        check_name(backup)?;
        let record = format!("{backup}/{}", record::FILE);
        let rows = self.keys(&format!("{backup}/")).await?.into_keys().filter(|key| *key != record);
        for file in std::iter::once(record.clone()).chain(rows) {
            let key = format!("{}{file}", self.prefix);
            let action = self.bucket.delete_object(Some(&self.credentials), &key);
            self.send(Method::DELETE, &action, Bytes::new()).await?;
        }
        Ok(())
    }
}
