//! Counts and checksums an upload's body, and verifies it against the declared values before it is committed.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use client::{Bucket, Cipher, NONCE};
use etag::BodyMd5;
use futures::{Stream, StreamExt};
use http::{HeaderMap, StatusCode};
use proto::buckets::Part;
use proto::objects::{Content, Fields};
use s3s::checksum::ChecksumHasher;
use s3s::crypto::{Checksum as _, Crc32, Crc32c, Crc64Nvme, Sha1, Sha256};
use s3s::dto::{Checksum, StreamingBlob};
use s3s::{Body, S3Error, S3Request, S3Result, StdError, s3_error};
use types::limits::INLINE_SIZE_MAX;
use types::{Error, ObjectKey};

use super::app_state::AppState;
use super::chunked::Trailers;
use super::error::{custom_error, to_s3_error};
use crate::limits::XML_SIZE_MAX;

/// A checksum's header name and result accessor.
type Algorithm = (&'static str, fn(&Checksum) -> &Option<String>);
pub const ALGORITHMS: [Algorithm; 5] = [
    ("x-amz-checksum-crc32", |sums| &sums.checksum_crc32),
    ("x-amz-checksum-crc32c", |sums| &sums.checksum_crc32c),
    ("x-amz-checksum-crc64nvme", |sums| &sums.checksum_crc64nvme),
    ("x-amz-checksum-sha1", |sums| &sums.checksum_sha1),
    ("x-amz-checksum-sha256", |sums| &sums.checksum_sha256),
];

/// Reads the body of a request.
pub struct Incoming {
    source: StreamingBlob,
    md5: BodyMd5,
    hasher: ChecksumHasher,
    size: u64,
    /// The declared checksums, by header name.
    announced: Vec<(&'static str, String)>,
    content_md5: Option<String>,
    content_length: Option<u64>,
    /// A checksum expected in a trailer.
    expected_trailer: Option<&'static str>,
    trailers: Option<Trailers>,
    /// The error that aborted the body.
    refusal: Option<S3Error>,
}

/// Summary of a received body.
#[derive(Clone, Debug)]
pub struct Received {
    /// Size in bytes.
    pub size: u64,
    /// The ETag, in hexadecimal.
    pub etag: String,
    /// The requested checksums; CRC-64 by default.
    pub sums: Checksum,
    /// The encryption nonce.
    nonce: Option<String>,
}

impl Incoming {
    /// Reads a request body with the declared `length` and `md5`. `default_checksum` is the default checksum.
    pub fn new<T>(
        request: &S3Request<T>,
        source: Option<StreamingBlob>,
        declared: (Option<i64>, Option<String>),
        default_checksum: Option<&str>,
    ) -> S3Result<Self> {
        let source = source.ok_or_else(|| s3_error!(IncompleteBody, "there is no body"))?;
        Self::of(&request.headers, request.extensions.get(), source, declared, default_checksum)
    }

    fn of(
        headers: &HeaderMap,
        trailers: Option<&Trailers>,
        source: StreamingBlob,
        (length, md5): (Option<i64>, Option<String>),
        default_checksum: Option<&str>,
    ) -> S3Result<Self> {
        let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
        let announced: Vec<(&str, String)> =
            ALGORITHMS.iter().filter_map(|(name, _)| Some((*name, text(name)?.to_owned()))).collect();
        if announced.len() > 1 {
            return Err(s3_error!(InvalidRequest, "a request can have at most one checksum"));
        }
        let trailer = text("x-amz-trailer").map(|names| names.to_lowercase()).unwrap_or_default();
        let stated = headers.keys().map(|name| name.as_str()).chain(trailer.split(',').map(str::trim));
        refuse_unknown(stated)?;
        let mut named = trailer.split(',').map(str::trim).filter(|name| !name.is_empty());
        let expected_trailer = named.find_map(|name| ALGORITHMS.iter().find(|(known, _)| *known == name));
        let expected_trailer = expected_trailer.map(|(name, _)| *name);
        let wanted = announced.first().map(|(name, _)| *name).or(expected_trailer).map(str::to_owned);
        let named = text("x-amz-sdk-checksum-algorithm").or(text("x-amz-checksum-algorithm"));
        let wanted = wanted.or_else(|| named.or(default_checksum).map(header_of));
        let content_length = length.and_then(|length| u64::try_from(length).ok());
        let (trailers, hasher) = (trailers.cloned(), hasher(wanted.as_deref())?);
        let (announced, content_md5) = (announced, md5);
        Ok(Self {
            announced,
            content_md5,
            content_length,
            expected_trailer,
            trailers,
            ..Self::plain(source, hasher)
        })
    }

    /// Reads an object being rewritten, optionally with this checksum.
    pub fn internal(size: u64, source: Option<StreamingBlob>, algorithm: Option<&str>) -> S3Result<Self> {
        let source = source.ok_or_else(|| s3_error!(IncompleteBody))?;
        let hasher = hasher(algorithm.map(header_of).as_deref())?;
        Ok(Self { content_length: Some(size), ..Self::plain(source, hasher) })
    }

    /// Reads a body with no declared values.
    fn plain(source: StreamingBlob, hasher: ChecksumHasher) -> Self {
        let (announced, content_md5, content_length) = Default::default();
        let (expected_trailer, trailers, refusal) = Default::default();
        let (md5, size) = (BodyMd5::default(), 0);
        Self {
            source,
            md5,
            hasher,
            size,
            announced,
            content_md5,
            content_length,
            expected_trailer,
            trailers,
            refusal,
        }
    }

    /// Verifies the body against the declared values.
    pub fn finish(self) -> S3Result<Received> {
        let digest = self.md5.finalize();
        let sums = self.hasher.finalize();
        if self.content_length.is_some_and(|length| length != self.size) {
            return Err(s3_error!(IncompleteBody, "the body has {} bytes", self.size));
        }
        if let Some(announced) = self.content_md5 {
            let announced = base64(&announced).filter(|bytes| bytes.len() == 16);
            let announced = announced.ok_or_else(|| s3_error!(InvalidDigest))?;
            if announced != digest {
                return Err(s3_error!(BadDigest, "the MD5 of the body does not match"));
            }
        }
        let mut announced = self.announced;
        if let Some(trailers) = self.trailers.and_then(|trailers| trailers.take()) {
            let sums = ALGORITHMS
                .iter()
                .filter_map(|(name, _)| Some((*name, trailers.get(*name)?.to_str().ok()?.trim().to_owned())));
            announced.extend(sums);
        }
        if let Some(name) =
            self.expected_trailer.filter(|name| !announced.iter().any(|(known, _)| known == name))
        {
            return Err(s3_error!(IncompleteBody, "the declared trailer {name} is missing"));
        }
        for (name, value) in announced {
            let found =
                ALGORITHMS.iter().find(|(known, _)| *known == name).and_then(|(_, sum)| sum(&sums).clone());
            let found = found.unwrap_or_default();
            let size = |text: &str| base64(text).map(|bytes| bytes.len());
            if size(&found) != size(&value) {
                return Err(s3_error!(InvalidRequest, "Value for {name} header is invalid."));
            }
            if found != value {
                return Err(s3_error!(BadDigest, "{name} of the body is {found}"));
            }
        }
        Ok(Received { size: self.size, etag: types::hex(digest), sums, nonce: None })
    }

    /// Converts a storage error, preferring any error in the body itself.
    fn take_error(&mut self, error: Error) -> S3Error {
        self.refusal.take().unwrap_or_else(|| to_s3_error(error))
    }
}

/// Rejects a checksum that would go unchecked, given the names of a request's headers and trailers.
fn refuse_unknown<'a>(mut names: impl Iterator<Item = &'a str>) -> S3Result<()> {
    let is_unknown = |name: &&str| match name.strip_prefix("x-amz-checksum-") {
        Some("algorithm" | "mode" | "type") => false,
        Some(_) => !ALGORITHMS.iter().any(|(known, _)| *known == *name),
        None => matches!(*name, "digest" | "content-digest" | "repr-digest" | "oc-checksum"),
    };
    match names.find(is_unknown) {
        Some(name) => Err(s3_error!(InvalidRequest, "{name} is not a supported checksum")),
        None => Ok(()),
    }
}

/// Verifies a request document's checksums, if it has any.
pub async fn checked(headers: &HeaderMap, trailers: Option<&Trailers>, body: Body) -> S3Result<Body> {
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    refuse_unknown(headers.keys().map(|name| name.as_str()))?;
    let mut sums = ALGORITHMS.iter().map(|(name, _)| *name).chain(["content-md5", "x-amz-trailer"]);
    if !sums.any(|name| headers.contains_key(name)) {
        return Ok(body);
    }
    let length = text("content-length").and_then(|length| length.parse().ok());
    let declared = (length, text("content-md5").map(str::to_owned));
    let mut incoming = Incoming::of(headers, trailers, body.into(), declared, None)?;
    let mut document = Vec::new();
    while let Some(bytes) = incoming.next().await {
        document.extend_from_slice(&bytes.map_err(|e| incoming.take_error(e))?);
        if document.len() > XML_SIZE_MAX {
            return Err(s3_error!(MaxMessageLengthExceeded));
        }
    }
    incoming.finish()?;
    Ok(document.into())
}

impl Received {
    /// The resulting metadata fields.
    pub fn fields(&self) -> Fields {
        let nonce = self.nonce.iter().map(|nonce| (NONCE.to_owned(), nonce.clone()));
        checksum_fields(&self.sums).into_iter().chain(nonce).collect()
    }
}

/// Checks the quota before reading the body.
pub async fn check_quota(bucket: &Bucket, key: &ObjectKey, length: Option<i64>) -> S3Result<()> {
    match length_if_large(length) {
        Some(length) => bucket.check_quota(key, length).await.map_err(to_s3_error),
        None => Ok(()),
    }
}

/// Checks the quota for part `number`. `existing` is the first existing part from that number on.
pub async fn check_part_quota(
    bucket: &Bucket,
    existing: Option<&Part>,
    (number, length): (u32, Option<i64>),
) -> S3Result<()> {
    let before = existing.filter(|part| part.number == number).map_or(0, |part| part.size);
    match length_if_large(length) {
        Some(length) => bucket.check_part_quota(before, length).await.map_err(to_s3_error),
        None => Ok(()),
    }
}

/// The length, if it is large enough to justify a quota check.
fn length_if_large(length: Option<i64>) -> Option<u64> {
    length.and_then(|length| u64::try_from(length).ok()).filter(|length| *length > INLINE_SIZE_MAX as u64)
}

/// Stores a body. If it is encrypted, its ETag reveals nothing without the key.
pub async fn store(
    app: &AppState,
    bucket: &Bucket,
    mut body: Incoming,
    cipher: Option<&Cipher>,
) -> S3Result<(Content, Received)> {
    let size = body.content_length.unwrap_or(0);
    let Some(cipher) = cipher else {
        let content = bucket.store(size, &mut body).await;
        return Ok((content.map_err(|e| body.take_error(e))?, body.finish()?));
    };
    let nonce = types::hex(app.sessions.config().env.random.bytes::<16>());
    let mut encrypt = cipher.stream(&nonce, 0);
    let content = bucket.store(size, (&mut body).map(move |bytes| bytes.map(&mut encrypt))).await;
    let content = content.map_err(|e| body.take_error(e))?;
    let received = body.finish()?;
    Ok((content, Received { etag: cipher.tag(&received.etag), nonce: Some(nonce), ..received }))
}

/// Converts checksums to fields.
pub fn checksum_fields(sums: &Checksum) -> Fields {
    let field = |(name, sum): &Algorithm| Some(((*name).to_owned(), sum(sums).clone()?));
    ALGORITHMS.iter().filter_map(field).collect()
}

/// The header name for an algorithm such as `SHA256`.
pub fn header_of(algorithm: &str) -> String {
    format!("x-amz-checksum-{}", algorithm.to_lowercase())
}

/// Creates the hasher for the header named `wanted`.
pub fn hasher(wanted: Option<&str>) -> S3Result<ChecksumHasher> {
    let mut hasher = ChecksumHasher::default();
    match wanted {
        Some("x-amz-checksum-crc32") => hasher.crc32 = Some(Crc32::new()),
        Some("x-amz-checksum-crc32c") => hasher.crc32c = Some(Crc32c::new()),
        Some("x-amz-checksum-sha1") => hasher.sha1 = Some(Sha1::new()),
        Some("x-amz-checksum-sha256") => hasher.sha256 = Some(Sha256::new()),
        None | Some("x-amz-checksum-crc64nvme") => hasher.crc64nvme = Some(Crc64Nvme::new()),
        Some(other) => return Err(s3_error!(InvalidRequest, "{other} is not a supported checksum")),
    }
    Ok(hasher)
}

/// Whether a header is a checksum with the value that an empty body has.
pub fn is_checksum_of_nothing(name: &str, value: &[u8]) -> bool {
    ALGORITHMS.iter().filter(|(known, _)| *known == name).any(|(_, sum)| {
        hasher(Some(name))
            .is_ok_and(|empty| sum(&empty.finalize()).as_deref().map(str::as_bytes) == Some(value))
    })
}

/// The error for a truncated body. The library's error types are private, so they are matched by message.
fn truncation_error(error: StdError) -> S3Error {
    let error = match error.downcast::<S3Error>() {
        Ok(refusal) => return *refusal,
        Err(error) => error.to_string(),
    };
    match error {
        error if error.ends_with("SignatureMismatch") => s3_error!(SignatureDoesNotMatch),
        error if error.ends_with("Sha256Mismatch") => {
            let message = "The provided 'x-amz-content-sha256' header does not match what was computed.";
            custom_error("XAmzContentSHA256Mismatch", StatusCode::BAD_REQUEST, message)
        }
        error => s3_error!(IncompleteBody, "the request body was interrupted: {error}"),
    }
}

fn base64(text: &str) -> Option<Vec<u8>> {
    use base64::Engine;
    base64::engine::general_purpose::STANDARD.decode(text).ok()
}

impl Stream for Incoming {
    type Item = types::Result<Bytes>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = &mut *self;
        let next = ready!(Pin::new(&mut this.source).poll_next(context));
        Poll::Ready(next.map(|next| {
            let bytes = next.map_err(|e| match e.downcast::<Error>() {
                // The error came from re-reading a stored object.
                Ok(error) => *error,
                Err(e) => {
                    let refusal = this.refusal.insert(truncation_error(e));
                    Error::invalid(refusal.message().unwrap_or_default().to_owned())
                }
            })?;
            this.size += bytes.len() as u64;
            if this.content_length.is_some_and(|length| this.size > length) {
                return Err(Error::invalid("the body is longer than declared"));
            }
            this.md5.update(bytes.clone());
            this.hasher.update(&bytes);
            Ok(bytes)
        }))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use futures::stream;
    use http::{HeaderName, HeaderValue};

    use super::*;

    fn headers(headers: &[(&'static str, &'static str)]) -> HeaderMap {
        let header = |(name, value): &(&'static str, &'static str)| {
            (HeaderName::from_static(name), HeaderValue::from_static(value))
        };
        headers.iter().map(header).collect()
    }

    /// The error for the body `hello` with these headers and trailers.
    async fn error_code(
        before: &[(&'static str, &'static str)],
        after: &[(&'static str, &'static str)],
    ) -> String {
        let trailers = Trailers::Unsigned(Arc::new(Mutex::new(Some(headers(after)))));
        let checked = checked(&headers(before), Some(&trailers), Body::from("hello".to_owned())).await;
        checked.err().map_or(String::new(), |e| e.code().as_str().to_owned())
    }

    #[tokio::test]
    async fn announced_checksums_must_arrive() {
        const SUM: (&str, &str) = ("x-amz-checksum-crc32", "NhCmhg==");
        const EXPECTED_TRAILER: (&str, &str) = ("x-amz-trailer", "x-amz-checksum-crc32");
        for (before, after, want) in [
            (&[][..], &[][..], ""),
            (&[SUM], &[], ""),
            (&[EXPECTED_TRAILER], &[SUM], ""),
            (&[EXPECTED_TRAILER], &[], "IncompleteBody"),
            (
                &[EXPECTED_TRAILER],
                &[("x-amz-checksum-sha1", "qvTGHdzF6KLavt4PO0gs2a6pQ00=")],
                "IncompleteBody",
            ),
            (&[EXPECTED_TRAILER], &[("x-amz-checksum-crc32", "AAAAAA==")], "BadDigest"),
            (&[("x-amz-checksum-crc32", "AAAAAA==")], &[], "BadDigest"),
            (&[("x-amz-checksum-crc32", "no sum")], &[], "InvalidRequest"),
            (&[("content-md5", "XUFAKrxLKna5cZ2REBfFkg==")], &[], ""),
            (&[("content-md5", "AAAAAAAAAAAAAAAAAAAAAA==")], &[], "BadDigest"),
            (&[("content-md5", "AAAA")], &[], "InvalidDigest"),
            (&[("content-length", "6"), SUM], &[], "IncompleteBody"),
        ] {
            assert_eq!(error_code(before, after).await, want, "{before:?} {after:?}");
        }
    }

    #[tokio::test]
    async fn a_truncated_body_reports_its_cause() {
        let of = |error: StdError| truncation_error(error).code().as_str().to_owned();
        for (error, want) in [
            (Box::new(s3_error!(EntityTooLarge)) as StdError, "EntityTooLarge"),
            ("AwsChunkedStreamError: SignatureMismatch".into(), "SignatureDoesNotMatch"),
            ("UploadStreamError: Sha256Mismatch".into(), "XAmzContentSHA256Mismatch"),
            ("connection reset".into(), "IncompleteBody"),
        ] {
            assert_eq!(of(error), want);
        }
        // An unreadable copy source is not the client's fault.
        let lost = stream::iter([Err::<Bytes, _>(Error::unavailable("no disk"))]);
        let mut copy = Incoming::internal(1, Some(StreamingBlob::wrap(lost)), None).unwrap();
        let error = copy.next().await.unwrap().unwrap_err();
        assert_eq!(copy.take_error(error).code().as_str(), "ServiceUnavailable");
    }
}
