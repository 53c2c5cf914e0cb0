//! Storing and reading objects.

use client::PlanSource;
use front::{Conditions, HttpReader, Payload};
use futures::StreamExt;
use proto::buckets::{ObjectOpened, Span};
use proto::namespace::Done;
use proto::objects::{Condition, Content, Details, ObjectOp};
use s3s::dto::*;
use s3s::{S3Request, S3Response, S3Result, s3_error};
use types::ObjectKey;

use super::app_state::{AppState, bucket_name};
use super::body::{self, ALGORITHMS, Incoming, Received};
use super::encryption::{self, CUSTOMER, encrypted};
use super::error::to_s3_error;
use super::events::Event;
use super::metadata::{self, details_of};
use super::open::open;
use super::read_conditions::ReadConditions;
use super::request_context::RequestContext;
use super::{convert, lifecycle, retention};
use crate::limits::PART_SIZE_MAX;
use crate::session_cache::with_bucket;

/// All bytes of an object.
const ALL: Span = Span::Range(0, u64::MAX);

/// The precondition of a write, from the headers whose names follow `prefix`.
pub fn condition(headers: &http::HeaderMap, prefix: &str) -> S3Result<Condition> {
    let [matches, none_matches] = Conditions::with_prefix(headers, prefix)
        .single_etags()
        .ok_or_else(|| s3_error!(NotImplemented, "the condition of a write takes one ETag, not a list"))?;
    Ok(Condition { matches, none_matches, ..Condition::default() })
}

pub async fn put(
    app: &AppState,
    mut request: S3Request<PutObjectInput>,
) -> S3Result<S3Response<PutObjectOutput>> {
    let session = app.session(&request)?;
    let (name, key) = (bucket_name(&request.input.bucket)?, convert::key(&request.input.key)?);
    let condition = condition(&request.headers, "")?;
    let mut about: Details = details_of!(request);
    let length = request.input.content_length;
    if length.is_some_and(|length| length as u64 > PART_SIZE_MAX) {
        return Err(s3_error!(EntityTooLarge));
    }
    if request.input.write_offset_bytes.is_some() && states_acl(&request.headers) {
        return Err(s3_error!(
            InvalidArgument,
            "an append keeps the object's ACL: change it with PutObjectAcl"
        ));
    }
    let cipher =
        metadata::prepare(app, &request, (&request.input.bucket, &request.input.key), &mut about).await?;
    let source = request.input.body.take();
    let body = Incoming::new(&request, source, (length, request.input.content_md5.clone()), None)?;
    // Check the bucket and the caller's access before reading any data.
    let bucket = with_bucket!(session, &name, bucket => bucket.ready()).map_err(to_s3_error)?;
    body::check_quota(&bucket, &key, length).await?;
    app.check_event_room(&request.input.bucket).await?;
    let (content, received) = body::store(app, &bucket, body, cipher.as_ref()).await?;
    about.etag = received.etag.clone();
    about.fields.extend(received.fields());
    let input = &request.input;
    let fields = about.fields.clone();
    let op = match input.write_offset_bytes {
        Some(_) if cipher.is_some() => {
            return Err(s3_error!(NotImplemented, "appends cannot use a separate encryption key"));
        }
        Some(offset) => append(&key, offset, content, about)?,
        None => ObjectOp::Put { key, condition, content, about },
    };
    let done = session.apply(&name, &op).await.map_err(to_s3_error)?;
    let (rules, now) = (app.rules_of(&input.bucket).await?, app.sessions.config().env.clock.wall());
    let expiration = lifecycle::expiration_header(&rules, &input.key, (received.size, now), &fields);
    let name = if request.method == http::Method::POST { "ObjectCreated:Post" } else { "ObjectCreated:Put" };
    let (size, etag, request_context) =
        (received.size, &received.etag[..], RequestContext::of(&request.extensions));
    let event = Event { name, bucket: &input.bucket, key: &input.key, size, etag, done, request_context };
    app.publish(&rules, &[event]).await?;
    let output = PutObjectOutput { expiration, ..stored(done, &received) };
    Ok(S3Response::new(encrypted!(output, &fields)))
}

/// Whether an upload asks for an ACL, other than the one that every bucket accepts.
fn states_acl(headers: &http::HeaderMap) -> bool {
    headers.get("x-amz-acl").is_some_and(|acl| acl != "bucket-owner-full-control")
        || headers.keys().any(|name| name.as_str().starts_with("x-amz-grant-"))
}

/// An appended object gets the ETag of the last append, to avoid re-reading earlier data.
fn append(key: &ObjectKey, offset: i64, content: Content, mut about: Details) -> S3Result<ObjectOp> {
    let offset =
        u64::try_from(offset).map_err(|_| s3_error!(InvalidArgument, "the offset must not be negative"))?;
    if offset > 0 {
        about.etag = format!("{}-{offset}", about.etag);
        // These checksums do not cover the whole object.
        about.fields.retain(|name, _| !name.starts_with("x-amz-checksum-"));
    }
    Ok(ObjectOp::Append { key: key.clone(), offset, content, about })
}

fn stored(done: Done, received: &Received) -> PutObjectOutput {
    let sums = received.sums.clone();
    PutObjectOutput {
        e_tag: convert::tag(&received.etag),
        version_id: convert::new_version(done.version),
        checksum_crc32: sums.checksum_crc32,
        checksum_crc32c: sums.checksum_crc32c,
        checksum_crc64nvme: sums.checksum_crc64nvme,
        checksum_sha1: sums.checksum_sha1,
        checksum_sha256: sums.checksum_sha256,
        checksum_type: Some(ChecksumType::from_static(ChecksumType::FULL_OBJECT)),
        ..PutObjectOutput::default()
    }
}

/// Fills in the object metadata for any response type.
macro_rules! object_output {
    ($output:ident, $opened:expr, $wants_sums:expr, $range:expr, $rules:expr) => {{
        let (opened, range): (&ObjectOpened, Option<(u64, u64)>) = (&$opened, $range);
        let fields = &opened.fields;
        // Checksums must cover exactly the returned bytes.
        let summed = match &opened.pieces[..] {
            _ if !$wants_sums => None,
            [piece]
                if range.is_some() && range == Some((piece.offset, piece.offset + piece.manifest.size)) =>
            {
                Some(if opened.part_count > 0 { &piece.fields } else { fields })
            }
            _ => range.is_none().then_some(fields),
        };
        let sum = |name: &str| summed.and_then(|fields| metadata::header(fields, name));
        let (mode, until, hold) = retention::headers(opened.lock);
        encrypted!(
            $output {
                accept_ranges: Some("bytes".to_owned()),
                cache_control: metadata::header(fields, "cache-control"),
                checksum_crc32: sum(ALGORITHMS[0].0),
                checksum_crc32c: sum(ALGORITHMS[1].0),
                checksum_crc64nvme: sum(ALGORITHMS[2].0),
                checksum_sha1: sum(ALGORITHMS[3].0),
                checksum_sha256: sum(ALGORITHMS[4].0),
                checksum_type: summed.and_then(|_| metadata::checksum_type(fields)),
                content_disposition: metadata::header(fields, "content-disposition"),
                content_encoding: metadata::header(fields, "content-encoding"),
                content_language: metadata::header(fields, "content-language"),
                content_length: convert::size(range.map_or(opened.entry.size, |(start, end)| end - start)),
                content_range: range.map(|(start, end)| format!(
                    "bytes {start}-{}/{}",
                    end - 1,
                    opened.entry.size
                )),
                content_type: metadata::header(fields, "content-type")
                    .or_else(|| Some(metadata::default_type(&opened.entry, opened.part_count).to_owned())),
                e_tag: convert::tag(&opened.entry.etag),
                expiration: lifecycle::object_expiration_header(&$rules, &opened.entry, fields),
                last_modified: Some(convert::time(opened.entry.modified)),
                metadata: metadata::metadata(fields),
                object_lock_mode: mode,
                object_lock_retain_until_date: until,
                object_lock_legal_hold_status: hold,
                version_id: opened.shown.map(|version| convert::version(version, false)),
                website_redirect_location: metadata::header(fields, metadata::REDIRECT),
                ..$output::default()
            },
            fields
        )
    }};
}

/// A read's conditions and range; `None` for the whole object.
fn read_options<T>(request: &S3Request<T>, part: Option<i32>) -> S3Result<(ReadConditions, Option<Span>)> {
    let wanted: ReadConditions = request.extensions.get().cloned().unwrap_or_default();
    let span = match (wanted.range, part) {
        (Some(_), Some(_)) => {
            return Err(s3_error!(
                InvalidRequest,
                "Cannot specify both Range header and partNumber query parameter"
            ));
        }
        (None, Some(part)) => Some(Span::Part(u32::try_from(part).map_err(|_| s3_error!(InvalidArgument))?)),
        (range, None) => range,
    };
    Ok((wanted, span))
}

/// The response's byte range; `None` for the whole object. An empty object has no ranges.
fn part_of(span: Option<Span>, opened: &ObjectOpened) -> S3Result<Option<(u64, u64)>> {
    let (start, end) = opened.range;
    match span {
        None => Ok(None),
        Some(Span::Part(_)) if start == end => Ok(None),
        _ if start == end => Err(s3_error!(InvalidRange)),
        _ => Ok(Some((start, end))),
    }
}

pub async fn get(
    app: &AppState,
    request: S3Request<GetObjectInput>,
) -> S3Result<S3Response<GetObjectOutput>> {
    let (wanted, mut span) = read_options(&request, request.input.part_number)?;
    let GetObjectInput { bucket, key, version_id, checksum_mode, .. } = &request.input;
    encryption::check_read(&request.headers)?;
    let what = (&bucket[..], &key[..], version_id.as_ref());
    let (mut found, mut opened) = open(app, &request, what, span.unwrap_or(ALL)).await?;
    if wanted.range.is_some() && !wanted.if_range_matches(&opened.entry) {
        span = None;
        (found, opened) = open(app, &request, what, ALL).await?;
    }
    let cipher = encryption::for_existing_object(app, &request.headers, &opened.fields, CUSTOMER)?;
    wanted.check(&opened, app.sessions.config().env.clock.wall())?;
    let range = part_of(span, &opened)?;
    let wants_sums = checksum_mode.is_some();
    let rules = app.rules_of(bucket).await?;
    let mut output = object_output!(GetObjectOutput, opened, wants_sums, range, rules);
    output.tag_count = super::tags::count(&opened.fields);
    output.parts_count =
        (matches!(span, Some(Span::Part(_))) && opened.part_count > 0).then_some(opened.part_count as i32);
    let mut headers: http::HeaderMap = metadata::verbatim_headers(&opened.fields).collect();
    let file_size = opened.entry.size;
    let payload = Payload::Streamed { size: range.map_or(file_size, |(start, end)| end - start), file_size };
    let reader = HttpReader::of(&request.extensions).map_err(to_s3_error)?;
    reader.admit(payload).await.map_err(to_s3_error)?;
    let edges = &app.sessions.config().edges;
    // Edges get no keys, so an object with its own encryption key passes through uncached.
    let mut bytes = match edges.wants_plan(&request.headers).filter(|_| cipher.is_none()) {
        Some(challenge) => {
            let plan = edges
                .open_plan(challenge, PlanSource::object(found, opened), &mut headers)
                .await
                .map_err(to_s3_error)?;
            output.content_length = convert::size(plan.len() as u64);
            futures::stream::iter([Ok(plan)]).boxed()
        }
        None => found.read(opened, cipher),
    };
    // Read the first bytes before responding, so that an unreadable object gives an error rather than a
    // truncated body.
    let first = bytes.next().await.transpose().map_err(to_s3_error)?;
    let bytes = futures::stream::iter(first.map(Ok)).chain(bytes).boxed();
    output.body = convert::body(bytes);
    RequestContext::of(&request.extensions).release_if_anonymous();
    let mut response = S3Response::new(output);
    response.headers.extend(headers);
    Ok(response)
}

pub async fn head(
    app: &AppState,
    request: S3Request<HeadObjectInput>,
) -> S3Result<S3Response<HeadObjectOutput>> {
    let (wanted, mut span) = read_options(&request, request.input.part_number)?;
    let HeadObjectInput { bucket, key, version_id, checksum_mode, .. } = &request.input;
    encryption::check_read(&request.headers)?;
    // Only the size is needed, not the content's location.
    let what = (&bucket[..], &key[..], version_id.as_ref());
    let (_, opened) = open(app, &request, what, span.unwrap_or(Span::Nothing)).await?;
    encryption::for_existing_object(app, &request.headers, &opened.fields, CUSTOMER)?;
    if wanted.range.is_some() && !wanted.if_range_matches(&opened.entry) {
        span = None;
    }
    wanted.check(&opened, app.sessions.config().env.clock.wall())?;
    let range = part_of(span, &opened)?;
    let wants_sums = checksum_mode.is_some();
    let rules = app.rules_of(bucket).await?;
    let mut output = object_output!(HeadObjectOutput, opened, wants_sums, range, rules);
    output.parts_count =
        (matches!(span, Some(Span::Part(_))) && opened.part_count > 0).then_some(opened.part_count as i32);
    let mut response = S3Response::new(output);
    response.headers.extend(metadata::verbatim_headers(&opened.fields));
    if let Some(count) = super::tags::count(&opened.fields) {
        response.headers.insert("x-amz-tagging-count", count.into());
    }
    Ok(response)
}
