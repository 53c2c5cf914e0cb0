//! Signs requests to a bucket, and repeats them until they get a definite answer.

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use env::Env;
use http::{Request, Response, header};
use md5::{Digest, Md5};
use net::{Reach, Web, WebClient};
use rusty_s3::{Credentials, Method, UrlStyle};
use tokio::sync::Semaphore;
use types::limits::WEB_REQUEST_COUNT_MAX;
use types::{Error, ErrorKind, Result};

use super::answers::{Parameters, StoreRefusal};
use crate::limits::{
    BACKUP_FILE_SIZE_MAX, BACKUP_PAUSE, BACKUP_REQUEST_COUNT_MAX, BACKUP_REQUEST_TIMEOUT,
    BACKUP_SIGNATURE_VALIDITY,
};

const REGION_DEFAULT: &str = "us-east-1";

/// A request before it is signed. The signature needs its parameters and headers in order.
pub struct BucketRequest {
    method: Method,
    /// The object; `None` for the bucket itself.
    name: Option<String>,
    query: BTreeMap<&'static str, String>,
    headers: BTreeMap<&'static str, String>,
    body: Bytes,
}

impl BucketRequest {
    /// A GET of the bucket.
    pub fn bucket(query: Parameters) -> Self {
        let query = BTreeMap::from_iter(query);
        Self { method: Method::Get, name: None, query, headers: BTreeMap::new(), body: Bytes::new() }
    }

    /// A request without a body.
    pub fn object(method: Method, name: &str) -> Self {
        Self { method, name: Some(name.to_owned()), ..Self::bucket(Vec::new()) }
    }

    /// A PUT with a checksum, without which a bucket with Object Lock takes none.
    pub async fn put(name: &str, body: Bytes) -> Result<Self> {
        let bytes = body.clone();
        let checksum = env::task::blocking(move || Ok(BASE64_STANDARD.encode(Md5::digest(bytes)))).await?;
        Ok(Self { body, ..Self::object(Method::Put, name) }.with_header("content-md5", &checksum))
    }

    pub fn with_query(mut self, query: Parameters) -> Self {
        self.query.extend(query);
        self
    }

    pub fn with_header(mut self, name: &'static str, value: &str) -> Self {
        self.headers.insert(name, value.to_owned());
        self
    }
}

/// The way to a prefix in a bucket.
#[derive(Debug)]
pub struct BucketClient {
    pub env: Env,
    web: WebClient,
    /// Makes requests wait where the client would refuse them.
    turns: Semaphore,
    bucket: rusty_s3::Bucket,
    credentials: Credentials,
    /// The key prefix; empty or ending in '/'.
    prefix: String,
}

impl BucketClient {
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
        let region = find(&["AWS_REGION", "AWS_DEFAULT_REGION"]).unwrap_or(REGION_DEFAULT.into());
        let endpoint =
            find(&["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"]).unwrap_or_else(|| amazon_endpoint(&region));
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

    pub fn url(&self) -> String {
        self.bucket.base_url().to_string()
    }

    pub fn key(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    /// The successful response. `NotFound` for a missing object, `Busy` if the bucket is full.
    pub async fn send(&self, request: &BucketRequest) -> Result<Response<Bytes>> {
        self.repeat(request).await.map_err(|refusal| refusal.error)
    }

    /// Like [`BucketClient::send`], but `None` if the store lacks the feature.
    pub async fn send_if_supported(&self, request: &BucketRequest) -> Result<Option<Response<Bytes>>> {
        match self.repeat(request).await {
            Ok(response) => Ok(Some(response)),
            Err(refusal) if refusal.is_unsupported => Ok(None),
            Err(refusal) => Err(refusal.error),
        }
    }

    async fn repeat(&self, request: &BucketRequest) -> Result<Response<Bytes>, StoreRefusal> {
        let mut attempts = 0;
        loop {
            let refusal = match self.send_once(request).await {
                Ok(response) if response.status().is_success() => return Ok(response),
                Ok(response) => {
                    StoreRefusal::new(self.bucket.base_url().host_str().unwrap_or_default(), &response)
                }
                Err(error) => StoreRefusal { error, is_unsupported: false },
            };
            attempts += 1;
            if refusal.error.kind() != ErrorKind::Unavailable || attempts == BACKUP_REQUEST_COUNT_MAX {
                return Err(refusal);
            }
            env::time::sleep(BACKUP_PAUSE * attempts as u32).await;
        }
    }

    /// The response to one attempt, whatever its status.
    pub async fn send_once(&self, request: &BucketRequest) -> Result<Response<Bytes>> {
        let _turn = self.turns.acquire().await;
        let signed = self.sign(request)?;
        Ok(self.web.fetch(signed).await?.map(Bytes::from))
    }

    fn sign(&self, request: &BucketRequest) -> Result<Request<Vec<u8>>> {
        let now = jiff::Timestamp::from_millisecond(self.env.clock.wall().0 as i64);
        let key = request.name.as_deref().map(|name| self.key(name)).unwrap_or_default();
        let url = rusty_s3::signing::sign(
            &now.map_err(|e| Error::invalid(e.to_string()))?,
            request.method,
            self.bucket.object_url(&key),
            self.credentials.key(),
            self.credentials.secret(),
            self.credentials.token(),
            self.bucket.region(),
            BACKUP_SIGNATURE_VALIDITY.as_secs(),
            request.query.iter().map(|(name, value)| (*name, value.as_str())),
            request.headers.iter().map(|(name, value)| (*name, value.as_str())),
        );
        let mut signed = Request::builder().method(request.method.to_str()).uri(url.as_str());
        for (name, value) in &request.headers {
            signed = signed.header(*name, value.as_bytes());
        }
        // An empty body would go without a length, which stores refuse.
        if matches!(request.method, Method::Put) {
            signed = signed.header(header::CONTENT_LENGTH, request.body.len());
        }
        signed.body(request.body.to_vec()).map_err(|e| Error::invalid(e.to_string()))
    }
}

/// With the bucket in the path, each of Amazon's endpoints serves only its own region.
fn amazon_endpoint(region: &str) -> String {
    match region {
        REGION_DEFAULT => "https://s3.amazonaws.com".to_owned(),
        _ if region.starts_with("cn-") => format!("https://s3.{region}.amazonaws.com.cn"),
        _ if region.starts_with("eusc-") => format!("https://s3.{region}.amazonaws.eu"),
        _ => format!("https://s3.{region}.amazonaws.com"),
    }
}

fn read(env: &Env, path: &str) -> Result<String> {
    let bytes = env.disk.read(path.as_ref()).map_err(|e| Error::from(e).context(path))?;
    String::from_utf8(bytes).map_err(|_| Error::invalid(format!("{path} has no certificates (PEM)")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_endpoint_follows_the_region() {
        for (variable, host) in [
            (("AWS_REGION", ""), "s3.amazonaws.com"),
            (("AWS_REGION", "eu-central-1"), "s3.eu-central-1.amazonaws.com"),
            (("AWS_DEFAULT_REGION", "cn-north-1"), "s3.cn-north-1.amazonaws.com.cn"),
            (("AWS_ENDPOINT_URL", "https://s3.example.org"), "s3.example.org"),
        ] {
            let variables = [variable, ("AWS_ACCESS_KEY_ID", "a"), ("AWS_SECRET_ACCESS_KEY", "b")];
            let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));
            let client = BucketClient::open(&Env::simulated(1), "offsite/one", &variables).unwrap();
            let signed = client.sign(&BucketRequest::object(Method::Get, "archive")).unwrap();
            assert_eq!((signed.uri().host(), signed.uri().path()), (Some(host), "/offsite/one/archive"));
        }
    }
}
