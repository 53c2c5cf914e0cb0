//! Multipart uploads.

use proto::buckets::{ObjectMark, Part as StoredPart, Upload};
use proto::objects::{Details, Fields, ObjectOp};
use s3s::dto::*;
use s3s::{S3Request, S3Response, S3Result, s3_error};
use types::limits::{OBJECT_PAGE_COUNT_MAX, PART_COUNT_MAX};
use types::{NamespaceName, VersionId};

use super::app_state::{AppState, bucket_name};
use super::body::{self, ALGORITHMS, Incoming};
use super::encryption::{self, encrypted};
use super::error::to_s3_error;
use super::key_encoding::KeyEncoding;
use super::metadata::{self, CHECKSUM_TYPE, details_of};
use super::rules::Rules;
use super::{conflict, convert};
use crate::limits::PART_SIZE_MAX;
use crate::session_cache::{Session, with_bucket};

/// The default checksum algorithm for an upload's parts.
pub const ALGORITHM: &str = "x-amz-checksum-algorithm";

/// Parses an upload id.
pub fn upload_id(text: &str) -> S3Result<VersionId> {
    convert::id(text).ok_or_else(|| s3_error!(NoSuchUpload))
}

/// Validates a part number.
pub fn part_number(number: i32) -> S3Result<u32> {
    let number = u32::try_from(number).ok().filter(|number| (1..=PART_COUNT_MAX as u32).contains(number));
    number.ok_or_else(|| {
        s3_error!(InvalidArgument, "Part number must be an integer between 1 and {PART_COUNT_MAX}, inclusive")
    })
}

/// An upload's checksum algorithm and type (full-object or composite).
fn sums(fields: &Fields) -> (Option<ChecksumAlgorithm>, Option<ChecksumType>) {
    let algorithm = fields.get(ALGORITHM).cloned().map(ChecksumAlgorithm::from);
    let default_checksum = algorithm.as_ref().map(|algorithm| match algorithm.as_str() {
        ChecksumAlgorithm::CRC64NVME => ChecksumType::from_static(ChecksumType::FULL_OBJECT),
        _ => ChecksumType::from_static(ChecksumType::COMPOSITE),
    });
    (algorithm, fields.get(CHECKSUM_TYPE).cloned().map(ChecksumType::from).or(default_checksum))
}

pub async fn begin(
    app: &AppState,
    request: S3Request<CreateMultipartUploadInput>,
) -> S3Result<S3Response<CreateMultipartUploadOutput>> {
    let session = app.session(&request)?;
    let input = &request.input;
    let (name, key) = (bucket_name(&input.bucket)?, convert::key(&input.key)?);
    let mut about = details_of!(request);
    metadata::prepare(app, &request, (&input.bucket, &input.key), &mut about).await?;
    for (name, value) in [
        (ALGORITHM, input.checksum_algorithm.as_ref().map(|algorithm| algorithm.as_str())),
        (CHECKSUM_TYPE, input.checksum_type.as_ref().map(|kind| kind.as_str())),
    ] {
        about.fields.extend(value.map(|value| (name.to_owned(), value.to_owned())));
    }
    let rules = app.rules_of(&input.bucket).await?;
    encryption::check_multipart(&rules, &about.fields)?;
    conflict::record_replacement(&session, &rules, &input.key, &mut about.fields).await;
    let fields = about.fields.clone();
    let (checksum_algorithm, checksum_type) = sums(&fields);
    let op = ObjectOp::BeginUpload { key, about };
    let done = session.apply(&name, &op).await.map_err(to_s3_error)?;
    Ok(S3Response::new(encrypted!(
        CreateMultipartUploadOutput {
            bucket: Some(input.bucket.clone()),
            key: Some(input.key.clone()),
            upload_id: done.version.map(|upload| convert::version(upload, false)),
            checksum_algorithm,
            checksum_type,
            ..CreateMultipartUploadOutput::default()
        },
        &fields
    )))
}

pub async fn put_part(
    app: &AppState,
    mut request: S3Request<UploadPartInput>,
) -> S3Result<S3Response<UploadPartOutput>> {
    let session = app.session(&request)?;
    let input = &request.input;
    let (name, key) = (bucket_name(&input.bucket)?, convert::key(&input.key)?);
    let (upload, number) = (upload_id(&input.upload_id)?, part_number(input.part_number)?);
    if input.content_length.is_some_and(|length| length as u64 > PART_SIZE_MAX) {
        return Err(s3_error!(EntityTooLarge));
    }
    let source = request.input.body.take();
    let announced = (request.input.content_length, request.input.content_md5.clone());
    // Settings given at initiation apply to every part.
    let existing = with_bucket!(session, &name, bucket => bucket.list_parts(&key, upload, number - 1, 1));
    let existing = existing.map_err(to_s3_error)?;
    let cipher = encryption::for_upload(app, &request.headers, &existing.upload.fields)?;
    let default_checksum = existing.upload.fields.get(ALGORITHM).map(|name| &name[..]);
    let body = Incoming::new(&request, source, announced, default_checksum)?;
    let bucket = with_bucket!(session, &name, bucket => bucket.ready()).map_err(to_s3_error)?;
    body::check_part_quota(&bucket, existing.parts.first(), (number, request.input.content_length)).await?;
    let (content, received) = body::store(app, &bucket, body, cipher.as_ref()).await?;
    let about = Details { etag: received.etag.clone(), fields: received.fields(), ..Details::default() };
    let op = ObjectOp::PutPart { key, upload, number, content, about };
    session.apply(&name, &op).await.map_err(to_s3_error)?;
    let sums = received.sums;
    Ok(S3Response::new(encrypted!(
        UploadPartOutput {
            e_tag: convert::tag(&received.etag),
            checksum_crc32: sums.checksum_crc32,
            checksum_crc32c: sums.checksum_crc32c,
            checksum_crc64nvme: sums.checksum_crc64nvme,
            checksum_sha1: sums.checksum_sha1,
            checksum_sha256: sums.checksum_sha256,
            ..UploadPartOutput::default()
        },
        &existing.upload.fields
    )))
}

pub async fn abort(
    app: &AppState,
    request: S3Request<AbortMultipartUploadInput>,
) -> S3Result<S3Response<AbortMultipartUploadOutput>> {
    let session = app.session(&request)?;
    let input = &request.input;
    let name = bucket_name(&input.bucket)?;
    let op = ObjectOp::AbortUpload { key: convert::key(&input.key)?, upload: upload_id(&input.upload_id)? };
    session.apply(&name, &op).await.map_err(to_s3_error)?;
    Ok(S3Response::new(AbortMultipartUploadOutput::default()))
}

/// The upload's initiator, who is also the object's owner.
fn initiator(owner: Option<Owner>) -> Option<Initiator> {
    owner.map(|owner| Initiator { display_name: owner.display_name, id: owner.id })
}

/// The future object's owner.
fn owner(rules: &Rules, upload: &Upload) -> Option<Owner> {
    let acl = rules.acl_of(&upload.fields).ok()?;
    acl.owner.and_then(|owner| convert::owner(owner.as_str()))
}

/// Groups keys by common prefix.
struct Groups {
    prefix: String,
    delimiter: String,
}

impl Groups {
    /// A key's common prefix; `None` if it is listed individually.
    fn of(&self, key: &str) -> Option<String> {
        let rest = key.strip_prefix(&self.prefix[..]).filter(|_| !self.delimiter.is_empty())?;
        let end = rest.find(&self.delimiter)? + self.delimiter.len();
        Some(key[..self.prefix.len() + end].to_owned())
    }
}

/// A marker after all keys with this prefix, using the greatest character.
fn marker_after(group: String) -> ObjectMark {
    ObjectMark { key: group + "\u{10FFFF}", version: None }
}

/// Listing entries, plus the last one as a marker if more follow.
#[derive(Default)]
struct ListedUploads {
    uploads: Vec<Upload>,
    groups: Vec<String>,
    next: Option<(String, Option<VersionId>)>,
}

/// Lists up to `limit` entries, reading at most one page of each large common prefix.
async fn list_page(
    session: &Session,
    name: &NamespaceName,
    groups: &Groups,
    mut after: Option<ObjectMark>,
    limit: usize,
) -> S3Result<ListedUploads> {
    let (mut lines, mut last) = (ListedUploads::default(), None);
    loop {
        let left = limit - lines.uploads.len() - lines.groups.len();
        // Once the page is full, check for one more.
        let count = left.max(1) as u32;
        let page =
            with_bucket!(session, name, bucket => bucket.list_uploads(&groups.prefix, after.clone(), count));
        let page = page.map_err(to_s3_error)?;
        if left == 0 {
            lines.next = last.filter(|_| !page.uploads.is_empty());
            return Ok(lines);
        }
        for upload in page.uploads {
            match groups.of(upload.key.as_str()) {
                Some(group) => {
                    last = Some((group.clone(), None));
                    after = Some(marker_after(group.clone()));
                    if lines.groups.last() != Some(&group) {
                        lines.groups.push(group);
                    }
                }
                None => {
                    let (key, version) = (upload.key.to_string(), Some(upload.id));
                    last = Some((key.clone(), version));
                    after = Some(ObjectMark { key, version });
                    lines.uploads.push(upload);
                }
            }
        }
        if !page.more {
            return Ok(lines);
        }
    }
}

pub async fn list(
    app: &AppState,
    request: S3Request<ListMultipartUploadsInput>,
) -> S3Result<S3Response<ListMultipartUploadsOutput>> {
    let session = app.session(&request)?;
    let input = &request.input;
    let (name, key_encoding) = (bucket_name(&input.bucket)?, KeyEncoding::new(input.encoding_type.as_ref())?);
    let limit =
        input.max_uploads.unwrap_or(OBJECT_PAGE_COUNT_MAX as i32).clamp(1, OBJECT_PAGE_COUNT_MAX as i32);
    let after = input.key_marker.clone().filter(|key| !key.is_empty());
    let version = input.upload_id_marker.as_ref().filter(|text| !text.is_empty());
    let version = version.map(|text| upload_id(text)).transpose()?;
    let text = |text: &Option<String>| text.clone().unwrap_or_default();
    let groups = Groups { prefix: text(&input.prefix), delimiter: text(&input.delimiter) };
    let after = after.map(|key| match groups.of(&key) {
        Some(group) if group == key => marker_after(group),
        _ => ObjectMark { key, version },
    });
    let page = list_page(&session, &name, &groups, after, limit as usize).await?;
    let rules = app.rules_of(&input.bucket).await?;
    let common = |prefix: String| CommonPrefix { prefix: Some(key_encoding.write(&prefix)) };
    let upload = |upload: &Upload| {
        let (checksum_algorithm, checksum_type) = sums(&upload.fields);
        MultipartUpload {
            checksum_algorithm,
            checksum_type,
            initiator: initiator(owner(&rules, upload)),
            key: Some(key_encoding.write(upload.key.as_str())),
            upload_id: Some(convert::version(upload.id, false)),
            initiated: Some(convert::seconds(upload.begun)),
            owner: owner(&rules, upload),
            storage_class: Some(StorageClass::from_static(StorageClass::STANDARD)),
        }
    };
    Ok(S3Response::new(ListMultipartUploadsOutput {
        bucket: Some(input.bucket.clone()),
        prefix: Some(key_encoding.write_prefix(&text(&input.prefix))),
        key_marker: Some(key_encoding.write(&text(&input.key_marker))),
        upload_id_marker: Some(text(&input.upload_id_marker)),
        max_uploads: Some(limit),
        delimiter: input
            .delimiter
            .as_ref()
            .filter(|delimiter| !delimiter.is_empty())
            .map(|delimiter| key_encoding.write(delimiter)),
        encoding_type: key_encoding.encoding(),
        is_truncated: Some(page.next.is_some()),
        next_upload_id_marker: page
            .next
            .as_ref()
            .and_then(|(_, id)| *id)
            .map(|id| convert::version(id, false)),
        next_key_marker: page.next.map(|(key, _)| key_encoding.write(&key)),
        uploads: Some(page.uploads.iter().map(upload).collect()),
        common_prefixes: Some(page.groups.into_iter().map(common).collect()),
        ..ListMultipartUploadsOutput::default()
    }))
}

pub async fn list_parts(
    app: &AppState,
    request: S3Request<ListPartsInput>,
) -> S3Result<S3Response<ListPartsOutput>> {
    let session = app.session(&request)?;
    let input = &request.input;
    let (name, key, upload) =
        (bucket_name(&input.bucket)?, convert::key(&input.key)?, upload_id(&input.upload_id)?);
    let after = input.part_number_marker.unwrap_or(0).max(0);
    let limit =
        input.max_parts.unwrap_or(OBJECT_PAGE_COUNT_MAX as i32).clamp(1, OBJECT_PAGE_COUNT_MAX as i32);
    let page =
        with_bucket!(session, &name, bucket => bucket.list_parts(&key, upload, after as u32, limit as u32));
    let page = page.map_err(to_s3_error)?;
    let part = |part: &StoredPart| Part {
        part_number: Some(part.number as i32),
        size: convert::size(part.size),
        e_tag: convert::tag(&part.etag),
        last_modified: Some(convert::seconds(part.modified)),
        checksum_crc32: metadata::header(&part.fields, ALGORITHMS[0].0),
        checksum_crc32c: metadata::header(&part.fields, ALGORITHMS[1].0),
        checksum_crc64nvme: metadata::header(&part.fields, ALGORITHMS[2].0),
        checksum_sha1: metadata::header(&part.fields, ALGORITHMS[3].0),
        checksum_sha256: metadata::header(&part.fields, ALGORITHMS[4].0),
        ..Part::default()
    };
    let owner = owner(&*app.rules_of(&input.bucket).await?, &page.upload);
    let (checksum_algorithm, checksum_type) = sums(&page.upload.fields);
    Ok(S3Response::new(ListPartsOutput {
        checksum_algorithm,
        checksum_type,
        bucket: Some(input.bucket.clone()),
        key: Some(input.key.clone()),
        upload_id: Some(input.upload_id.clone()),
        part_number_marker: Some(after),
        max_parts: Some(limit),
        is_truncated: Some(page.more),
        next_part_number_marker: page.parts.last().map(|last| last.number as i32),
        initiator: initiator(owner.clone()),
        owner,
        storage_class: Some(StorageClass::from_static(StorageClass::STANDARD)),
        parts: Some(page.parts.iter().map(part).collect()),
        ..ListPartsOutput::default()
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_upload_reports_its_checksum_algorithm_and_type() {
        let sums = |fields: &[(&str, &str)]| {
            let fields = fields.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
            let (algorithm, kind) = sums(&fields.collect());
            (algorithm.map(|text| text.as_str().to_owned()), kind.map(|text| text.as_str().to_owned()))
        };
        let some = |text: &str| Some(text.to_owned());
        assert_eq!(sums(&[]), (None, None));
        assert_eq!(sums(&[(ALGORITHM, "CRC64NVME")]), (some("CRC64NVME"), some("FULL_OBJECT")));
        assert_eq!(sums(&[(ALGORITHM, "CRC32")]), (some("CRC32"), some("COMPOSITE")));
        let initial = [(ALGORITHM, "CRC32"), (CHECKSUM_TYPE, "FULL_OBJECT")];
        assert_eq!(sums(&initial), (some("CRC32"), some("FULL_OBJECT")));
    }

    #[test]
    fn keys_are_grouped_by_common_prefix() {
        let groups = |delimiter: &str| Groups { prefix: "a/".to_owned(), delimiter: delimiter.to_owned() };
        for (delimiter, key, want) in [
            ("/", "a/b/c/d", Some("a/b/")),
            ("/", "a/b", None),
            ("//", "a/b//", Some("a/b//")),
            ("", "a/b/c", None),
            ("/", "b/c/d", None),
        ] {
            assert_eq!(groups(delimiter).of(key).as_deref(), want, "{delimiter} {key}");
        }
    }
}
