//! Object copies. The new object references the source's chunks, so no data moves.

use std::sync::Arc;

use client::{Bucket, Cipher};
use proto::buckets::{ObjectOpened, Span};
use proto::objects::{ACL_GIVER, Condition, Content, Details, Fields, INHERITED, ObjectOp, WITHHELD};
use s3s::dto::*;
use s3s::{S3Request, S3Response, S3Result, s3_error};
use types::{ObjectKey, Result};

use super::app_state::{AppState, bucket_name};
use super::body::{self, ALGORITHMS, Incoming, Received};
use super::encryption::{self, encrypted};
use super::error::to_s3_error;
use super::events::Event;
use super::metadata::{self, details_of};
use super::open::open_with;
use super::read_conditions::ReadConditions;
use super::request_context::RequestContext;
use super::tags::TAGGING;
use super::upload::{self, part_number, upload_id};
use super::{convert, gate, lock, object};
use crate::session_cache::with_bucket;

/// The source of a copy.
struct Source {
    bucket: String,
    key: String,
    version: Option<String>,
}

impl Source {
    fn new(source: &CopySource) -> S3Result<Self> {
        match source {
            CopySource::Bucket { bucket, key, version_id } => Ok(Self {
                bucket: bucket.to_string(),
                key: key.to_string(),
                version: version_id.as_ref().map(ToString::to_string),
            }),
            _ => Err(s3_error!(NotImplemented, "the copy source must be a bucket and a key")),
        }
    }

    /// Opens the source with the caller's permissions and finds its encryption key.
    async fn open<T>(
        &self,
        app: &AppState,
        request: &S3Request<T>,
        span: Span,
    ) -> S3Result<(Arc<Bucket>, ObjectOpened, Option<Cipher>)> {
        let what = (&self.bucket[..], &self.key[..], self.version.as_ref());
        let session = app.admit_also(request, "s3:GetObject", what).await?;
        let (bucket, opened) = open_with(&session, what, span).await?;
        let cipher =
            encryption::for_existing_object(app, &request.headers, &opened.fields, encryption::SOURCE)?;
        Ok((bucket, opened, cipher))
    }
}

/// Checks the source's preconditions.
fn check_source<T>(app: &AppState, request: &S3Request<T>, opened: &ObjectOpened) -> S3Result<()> {
    let now = app.sessions.config().env.clock.wall();
    request.extensions.get::<ReadConditions>().map_or(Ok(()), |wanted| wanted.check_source(opened, now))
}

/// Whether the object has this full-object checksum.
fn has_sum(fields: &Fields, algorithm: &str) -> bool {
    let is_whole =
        metadata::checksum_type(fields).is_some_and(|kind| kind.as_str() == ChecksumType::FULL_OBJECT);
    is_whole && fields.contains_key(&body::header_of(algorithm))
}

/// Whether the headers make a self-copy count as a change. Users do this to refresh an object.
fn changes_object(headers: &http::HeaderMap) -> bool {
    let names = [
        "x-amz-storage-class",
        "x-amz-server-side-encryption",
        "x-amz-checksum-algorithm",
        metadata::REDIRECT,
    ];
    headers.keys().any(|name| names.contains(&name.as_str()))
}

/// Stores the concatenated contents as one object.
async fn store(
    bucket: &Bucket,
    key: &ObjectKey,
    condition: &Condition,
    mut contents: Vec<Content>,
    about: Details,
) -> Result<proto::namespace::Done> {
    let (key, condition) = (key.clone(), condition.clone());
    if contents.len() <= 1 {
        let content = contents.pop().unwrap_or_else(empty_content);
        return bucket.apply(ObjectOp::Put { key, condition, content, about }).await;
    }
    let begin = ObjectOp::BeginUpload { key: key.clone(), about: about.clone() };
    let upload = bucket.apply(begin).await?.version.unwrap_or_default();
    let put = async {
        let mut parts = Vec::new();
        for (number, content) in (1..).zip(contents) {
            let part = Details { etag: number.to_string(), ..Details::default() };
            parts.push((number, part.etag.clone()));
            let op = ObjectOp::PutPart { key: key.clone(), upload, number, content, about: part };
            bucket.apply(op).await?;
        }
        let (key, part_size_min) = (key.clone(), 0);
        bucket.apply(ObjectOp::CompleteUpload { key, upload, condition, parts, part_size_min, about }).await
    };
    let done = put.await;
    if done.is_err() {
        // Leftover parts would count against the bucket.
        let _ = bucket.apply(ObjectOp::AbortUpload { key: key.clone(), upload }).await;
    }
    done
}

/// The content of an empty object.
fn empty_content() -> Content {
    Content { manifest: chunk::manifest::Manifest::inline(bytes::Bytes::new()), receipts: Vec::new() }
}

pub async fn object(
    app: &AppState,
    request: S3Request<CopyObjectInput>,
) -> S3Result<S3Response<CopyObjectOutput>> {
    let session = app.session(&request)?;
    let input = &request.input;
    let (name, key, source) =
        (bucket_name(&input.bucket)?, convert::key(&input.key)?, Source::new(&input.copy_source)?);
    let (found, opened, source_cipher) = source.open(app, &request, Span::Range(0, u64::MAX)).await?;
    check_source(app, &request, &opened)?;
    let declared: Details = details_of!(request);
    let replaces = |directive: Option<&str>| directive == Some("REPLACE");
    let replaces_all = replaces(input.metadata_directive.as_ref().map(MetadataDirective::as_str));
    let replaces_tags = replaces(input.tagging_directive.as_ref().map(TaggingDirective::as_str));
    let mut about =
        Details { etag: opened.entry.etag.clone(), fields: opened.fields.clone(), lock: declared.lock };
    // The ACL, encryption, legal hold and redirect are not copied.
    let is_new =
        |name: &str| [gate::ACL, ACL_GIVER, metadata::REDIRECT, lock::HOLD, WITHHELD].contains(&name);
    about.fields.retain(|name, _| !is_new(name) && !encryption::is_encryption_field(name));
    let redirect =
        declared.fields.get(metadata::REDIRECT).map(|to| (metadata::REDIRECT.to_owned(), to.clone()));
    about.fields.extend(redirect);
    let cipher = metadata::prepare(app, &request, (&input.bucket, &input.key), &mut about).await?;
    let is_self_copy = source.bucket == input.bucket && source.key == input.key && source.version.is_none();
    let is_same = !changes_object(&request.headers) && encryption::is_same(&opened.fields, &about.fields);
    if is_self_copy && !replaces_all && !replaces_tags && is_same {
        return Err(s3_error!(
            InvalidRequest,
            "This copy request is illegal because it is trying to copy an object to itself without changing the object's \
             metadata, storage class, website redirect location or encryption attributes."
        ));
    }
    let is_checksum = |name: &str| name.starts_with("x-amz-checksum-");
    if replaces_all {
        let kept =
            |name: &str| is_checksum(name) || [TAGGING, INHERITED, gate::ACL, ACL_GIVER].contains(&name);
        about.fields.retain(|name, _| kept(name) || encryption::is_encryption_field(name));
        let declared = declared.fields.iter().filter(|(name, _)| *name != TAGGING);
        about.fields.extend(declared.map(|(name, value)| (name.clone(), value.clone())));
    }
    if replaces_tags {
        about.fields.remove(TAGGING);
        about.fields.remove(INHERITED);
        about.fields.extend(declared.fields.get(TAGGING).map(|tags| (TAGGING.to_owned(), tags.clone())));
    }
    let version = opened.shown.map(|version| convert::version(version, false));
    let is_whole = opened.part_count == 0 || !app.rules_of(&input.bucket).await?.objects.has_files;
    let algorithm = input.checksum_algorithm.as_ref().map(|algorithm| algorithm.as_str().to_owned());
    let has_sum = algorithm.as_deref().is_none_or(|algorithm| has_sum(&opened.fields, algorithm));
    let contents = match (&source_cipher, &cipher) {
        (None, None) if is_whole && has_sum => found.contents(opened).await.map_err(to_s3_error)?,
        _ => {
            // Different keys require re-encryption.
            let bucket = with_bucket!(session, &name, bucket => bucket.ready()).map_err(to_s3_error)?;
            body::check_quota(&bucket, &key, convert::size(opened.entry.size)).await?;
            let target = (&*bucket, cipher.as_ref(), algorithm.as_deref());
            let (content, received) = rewrite(app, (&found, opened, source_cipher), target).await?;
            about.fields.retain(|name, _| !is_checksum(name));
            about.fields.extend(received.fields());
            about.etag = received.etag;
            vec![content]
        }
    };
    app.check_event_room(&input.bucket).await?;
    let sums = about.fields.clone();
    let condition = object::condition(&request.headers, "")?;
    let put = with_bucket!(session, &name, bucket => async {
        let done = store(&bucket, &key, &condition, contents.clone(), about.clone()).await?;
        Ok((done, bucket.open(&key, None, Span::Nothing).await?))
    });
    let (done, stored) = put.map_err(to_s3_error)?;
    let rules = app.rules_of(&input.bucket).await?;
    let request_context = RequestContext::of(&request.extensions);
    let (name, size, etag) = ("ObjectCreated:Copy", stored.entry.size, &about.etag[..]);
    let event = Event { name, bucket: &input.bucket, key: &input.key, size, etag, done, request_context };
    app.publish(&rules, &[event]).await?;
    let sum = |name: &str| metadata::header(&sums, name);
    Ok(S3Response::new(encrypted!(
        CopyObjectOutput {
            copy_object_result: Some(CopyObjectResult {
                e_tag: convert::tag(&about.etag),
                last_modified: Some(convert::seconds(stored.entry.modified)),
                checksum_crc32: sum("x-amz-checksum-crc32"),
                checksum_crc32c: sum("x-amz-checksum-crc32c"),
                checksum_crc64nvme: sum("x-amz-checksum-crc64nvme"),
                checksum_sha1: sum("x-amz-checksum-sha1"),
                checksum_sha256: sum("x-amz-checksum-sha256"),
                checksum_type: metadata::checksum_type(&sums),
                ..CopyObjectResult::default()
            }),
            copy_source_version_id: version,
            // Unlike other operations, a copy also reports the null version.
            version_id: done.version.map(|version| convert::version(version, false)),
            ..CopyObjectOutput::default()
        },
        &sums
    )))
}

/// Parses a source range such as `bytes=0-9`.
fn range(text: &str) -> S3Result<(u64, u64)> {
    let parts = text.strip_prefix("bytes=").and_then(|text| text.split_once('-'));
    let range = parts.and_then(|(first, last)| Some((first.parse::<u64>().ok()?, last.parse::<u64>().ok()?)));
    let range = range.filter(|(first, last)| first <= last);
    range.ok_or_else(|| {
        s3_error!(InvalidArgument, "The x-amz-copy-source-range value must be of the form bytes=first-last")
    })
}

pub async fn part(
    app: &AppState,
    request: S3Request<UploadPartCopyInput>,
) -> S3Result<S3Response<UploadPartCopyOutput>> {
    let session = app.session(&request)?;
    let input = &request.input;
    let (name, key, source) =
        (bucket_name(&input.bucket)?, convert::key(&input.key)?, Source::new(&input.copy_source)?);
    let (upload, number) = (upload_id(&input.upload_id)?, part_number(input.part_number)?);
    let wanted = input.copy_source_range.as_deref().map(range).transpose()?;
    let span =
        wanted.map_or(Span::Range(0, u64::MAX), |(first, last)| Span::Range(first, last.saturating_add(1)));
    let (found, opened, source_cipher) = source.open(app, &request, span).await?;
    let existing = with_bucket!(session, &name, bucket => bucket.list_parts(&key, upload, number - 1, 1));
    let existing = existing.map_err(to_s3_error)?;
    let cipher = encryption::for_upload(app, &request.headers, &existing.upload.fields)?;
    check_source(app, &request, &opened)?;
    if wanted.is_some_and(|(_, last)| last >= opened.entry.size) {
        return Err(s3_error!(InvalidRange, "the source has {} bytes", opened.entry.size));
    }
    let version = opened.shown.map(|version| convert::version(version, false));
    let is_whole = opened.range == (0, opened.entry.size) && opened.part_count == 0;
    let is_plain = source_cipher.is_none() && cipher.is_none();
    // All parts of an upload use the checksum algorithm chosen when it was created.
    let algorithm = existing.upload.fields.get(upload::ALGORITHM).cloned();
    let is_summed = algorithm.as_deref().is_none_or(|algorithm| has_sum(&opened.fields, algorithm));
    let (content, about) = if is_plain && is_whole && is_summed && opened.entry.etag.len() == 32 {
        let sums = ALGORITHMS.iter().filter_map(|(name, _)| opened.fields.get_key_value(*name));
        let wanted = algorithm.as_deref().map(body::header_of);
        let sums = sums.filter(|(name, _)| wanted.as_ref().is_none_or(|wanted| wanted == *name));
        let fields = sums.map(|(name, sum)| (name.clone(), sum.clone())).collect();
        let about = Details { etag: opened.entry.etag.clone(), fields, ..Details::default() };
        let content = found.contents(opened).await.map_err(to_s3_error)?.pop();
        (content.unwrap_or_else(empty_content), about)
    } else {
        // Re-chunk the range; interior chunks deduplicate.
        let bucket = with_bucket!(session, &name, bucket => bucket.ready()).map_err(to_s3_error)?;
        let size = convert::size(opened.range.1 - opened.range.0);
        body::check_part_quota(&bucket, existing.parts.first(), (number, size)).await?;
        let target = (&*bucket, cipher.as_ref(), algorithm.as_deref());
        let (content, received) = rewrite(app, (&found, opened, source_cipher), target).await?;
        (content, Details { etag: received.etag.clone(), fields: received.fields(), ..Details::default() })
    };
    let (etag, sums) = (about.etag.clone(), about.fields.clone());
    let sum = |name: &str| metadata::header(&sums, name);
    let op = ObjectOp::PutPart { key, upload, number, content, about };
    session.apply(&name, &op).await.map_err(to_s3_error)?;
    let result = CopyPartResult {
        e_tag: convert::tag(&etag),
        last_modified: Some(convert::seconds(app.sessions.config().env.clock.wall())),
        checksum_crc32: sum("x-amz-checksum-crc32"),
        checksum_crc32c: sum("x-amz-checksum-crc32c"),
        checksum_crc64nvme: sum("x-amz-checksum-crc64nvme"),
        checksum_sha1: sum("x-amz-checksum-sha1"),
        checksum_sha256: sum("x-amz-checksum-sha256"),
        ..CopyPartResult::default()
    };
    Ok(S3Response::new(encrypted!(
        UploadPartCopyOutput {
            copy_part_result: Some(result),
            copy_source_version_id: version,
            ..UploadPartCopyOutput::default()
        },
        &existing.upload.fields
    )))
}

/// Re-reads an opened object and stores it again.
async fn rewrite(
    app: &AppState,
    (source, opened, source_cipher): (&Arc<Bucket>, ObjectOpened, Option<Cipher>),
    (target, cipher, algorithm): (&Bucket, Option<&Cipher>, Option<&str>),
) -> S3Result<(Content, Received)> {
    let size = opened.range.1 - opened.range.0;
    let body = Incoming::internal(size, convert::body(source.read(opened, source_cipher)), algorithm)?;
    body::store(app, target, body, cipher).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn source_ranges_need_both_ends() {
        assert_eq!(range("bytes=0-9").unwrap(), (0, 9));
        for bad in ["0-9", "bytes=9-0", "bytes=-9", "bytes=1-", "bytes=a-b", "bytes=0-1,3-4"] {
            assert!(range(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_self_copy_needs_an_explicit_setting() {
        for (name, want) in [
            ("x-amz-storage-class", true),
            ("x-amz-server-side-encryption", true),
            ("x-amz-website-redirect-location", true),
            ("x-amz-meta-a", false),
            ("content-type", false),
        ] {
            let header = (http::HeaderName::from_static(name), http::HeaderValue::from_static("x"));
            assert_eq!(changes_object(&[header].into_iter().collect()), want, "{name}");
        }
    }

    #[test]
    fn a_copy_does_not_inherit_a_composite_checksum() {
        let fields = |names: &[(&str, &str)]| {
            names.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect::<Fields>()
        };
        let sum = ("x-amz-checksum-sha256", "x");
        assert!(has_sum(&fields(&[sum]), "SHA256") && !has_sum(&fields(&[sum]), "CRC32"));
        assert!(!has_sum(&fields(&[sum, (metadata::CHECKSUM_TYPE, "COMPOSITE")]), "SHA256"));
    }
}
