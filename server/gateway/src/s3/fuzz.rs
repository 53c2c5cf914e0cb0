//! Fuzz targets and their invariants.

use async_trait::async_trait;
use http::{Method, Request};
use s3s::access::{S3Access, S3AccessContext};
use s3s::auth::{S3Auth, SecretKey};
use s3s::dto::*;
use s3s::service::S3ServiceBuilder;
use s3s::xml::{Deserialize, Deserializer, Serialize};
use s3s::{Body, S3, S3Result, s3_error};
use types::Millis;

use super::guard;
use super::intake::ChunkSizes;
use super::{cors, documents, lifecycle, website};

struct DenyAll;

impl S3 for DenyAll {}

#[async_trait]
impl S3Auth for DenyAll {
    async fn get_secret_key(&self, _key: &str) -> S3Result<SecretKey> {
        Ok(SecretKey::from("a secret that no fuzzer knows: 0b9a3c1f6d27".to_owned()))
    }
}

#[async_trait]
impl S3Access for DenyAll {
    async fn check(&self, context: &mut S3AccessContext<'_>) -> S3Result<()> {
        assert!(context.credentials().is_none(), "a signature was made without the secret");
        Err(s3_error!(AccessDenied))
    }
}

/// Input: `METHOD URI`, headers, a blank line and the body. An unsigned request must never be admitted.
pub fn request(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let (head, body) = text.split_once("\n\n").unwrap_or((&text, ""));
    let mut lines = head.lines();
    let (method, uri) = lines.next().and_then(|line| line.split_once(' ')).unwrap_or(("GET", "/"));
    let mut request = Request::builder().method(method).uri(uri);
    for (name, value) in lines.filter_map(|line| line.split_once(": ")) {
        request = request.header(name, value);
    }
    let Ok(request) = request.body(Body::from(body.to_owned())) else { return };
    let (head, body) = request.into_parts();
    let is_good = guard::check_subject(&head).is_ok() && guard::check_head(&head, Millis(0)).is_ok();
    let _ = guard::bucket_and_path(&head.uri, &head.headers, Some("s3.test"));
    if !is_good || head.method == Method::OPTIONS {
        return;
    }
    let mut builder = S3ServiceBuilder::new(DenyAll);
    builder.set_auth(DenyAll);
    builder.set_access(DenyAll);
    let answer = futures::executor::block_on(builder.build().call(Request::from_parts(head, body)));
    assert!(answer.is_ok_and(|answer| !answer.status().is_success()), "an unsigned request was admitted");
}

/// The chunk size check of a signed stream must not depend on how the input is split.
pub fn chunks(data: &[u8]) {
    let Some((at, data)) = data.split_first() else { return };
    let (one, other) = data.split_at(usize::from(*at).min(data.len()));
    let mut split = ChunkSizes::default();
    let within_limit = split.within_limit(one) && split.within_limit(other);
    assert_eq!(ChunkSizes::default().within_limit(data), within_limit);
}

/// A stored document must round-trip.
fn round_trip<D: for<'xml> Deserialize<'xml> + Serialize>(data: &[u8]) -> Option<D> {
    let document = D::deserialize(&mut Deserializer::new(data)).ok()?;
    let written = documents::write(&document).ok()?;
    let again = D::deserialize(&mut Deserializer::new(&written));
    let again = again.unwrap_or_else(|e| panic!("{e}: {}", String::from_utf8_lossy(&written)));
    assert_eq!(documents::write(&again).ok(), Some(written));
    Some(document)
}

/// Fuzzes request documents.
pub fn document(data: &[u8]) {
    round_trip::<CORSConfiguration>(data).map(|found| cors::check(&found.cors_rules));
    round_trip::<BucketLifecycleConfiguration>(data).map(|found| lifecycle::read(&found.rules));
    round_trip::<WebsiteConfiguration>(data).map(|found| website::check(&found));
    round_trip::<BucketLoggingStatus>(data);
    round_trip::<NotificationConfiguration>(data);
    round_trip::<ObjectLockConfiguration>(data);
    round_trip::<OwnershipControls>(data);
    round_trip::<PublicAccessBlockConfiguration>(data);
    round_trip::<ServerSideEncryptionConfiguration>(data);
    let _ = Delete::deserialize(&mut Deserializer::new(data));
    let _ = CompletedMultipartUpload::deserialize(&mut Deserializer::new(data));
    let text = String::from_utf8_lossy(data);
    let _ = access::Policy::parse(&text);
    if let Ok(acl) = text.parse::<access::Acl>() {
        assert_eq!(acl.to_string().parse(), Ok(acl));
    }
}
