//! The CompleteMultipartUpload operation.

use client::Bucket;
use crc_fast::{CrcAlgorithm, checksum_combine};
use net::HttpPeer;
use proto::buckets::{Part as StoredPart, PartPage, Span};
use proto::namespace::Done;
use proto::objects::{Condition, Details, Fields, NO_PART, NO_UPLOAD, ObjectOp};
use s3s::crypto::{Checksum as _, Md5};
use s3s::dto::*;
use s3s::{S3Request, S3Response, S3Result, s3_error};
use types::limits::{OBJECT_PAGE_COUNT_MAX, PART_SIZE_MIN};
use types::{Error, ErrorCode, Millis, NamespaceName, ObjectKey, VersionId};

use super::app_state::{AppState, bucket_name};
use super::body::{self, ALGORITHMS, checksum_fields};
use super::encryption;
use super::error::{default_message, to_s3_error};
use super::events::Event;
use super::metadata::{self, CHECKSUM_TYPE};
use super::open::open_with;
use super::request_context::RequestContext;
use super::rules::Rules;
use super::upload::{part_number, upload_id};
use super::{address, conflict, convert, object};
use crate::session_cache::{Session, with_bucket};

/// Largest upload that can be joined within a few seconds, so that it needs no keep-alives.
const KEEPALIVE_THRESHOLD: u64 = 256 << 20;

/// The multipart ETag: a hash of the concatenated part ETags, plus the part count.
pub fn multipart_etag<'a>(tags: impl ExactSizeIterator<Item = &'a str>) -> S3Result<String> {
    let (count, mut md5) = (tags.len(), Md5::new());
    for tag in tags {
        let digit = |at: usize| tag.get(at..at + 2).and_then(|digits| u8::from_str_radix(digits, 16).ok());
        let digest: Option<Vec<u8>> = (0..32).step_by(2).map(digit).collect();
        md5.update(&digest.filter(|_| tag.len() == 32).ok_or_else(|| s3_error!(InvalidPart))?);
    }
    Ok(format!("{}-{count}", types::hex(md5.finalize())))
}

/// Combines part checksums of one algorithm: a full-object CRC, or a checksum of checksums. `kind` selects
/// which.
fn combined_checksum(parts: &[StoredPart], kind: Option<&str>) -> Option<Fields> {
    use base64::Engine;
    let base64 = &base64::engine::general_purpose::STANDARD;
    let (name, _) =
        ALGORITHMS.iter().find(|(name, _)| parts.iter().all(|part| part.fields.contains_key(*name)))?;
    let sums = parts.iter().map(|part| Some((base64.decode(&part.fields[*name]).ok()?, part.size)));
    let sums: Vec<(Vec<u8>, u64)> = sums.collect::<Option<_>>()?;
    let is_full = *name == "x-amz-checksum-crc64nvme" || kind == Some(ChecksumType::FULL_OBJECT);
    if let Some(algorithm) = crc_of(name).filter(|_| is_full) {
        let number = |sum: &[u8]| sum.iter().fold(0u64, |number, byte| number << 8 | u64::from(*byte));
        let all = sums.iter().map(|(sum, size)| (number(sum), *size));
        let (sum, _) =
            all.reduce(|(sum, _), (next, size)| (checksum_combine(algorithm, sum, next, size), size))?;
        let width = sums[0].0.len();
        let kind = (CHECKSUM_TYPE.to_owned(), ChecksumType::FULL_OBJECT.to_owned());
        return Some([((*name).to_owned(), base64.encode(&sum.to_be_bytes()[8 - width..])), kind].into());
    }
    let mut hasher = body::hasher(Some(name)).ok()?;
    sums.iter().for_each(|(sum, _)| hasher.update(sum));
    let mut fields = checksum_fields(&hasher.finalize());
    fields.values_mut().for_each(|sum| *sum = format!("{sum}-{}", parts.len()));
    fields.insert(CHECKSUM_TYPE.to_owned(), ChecksumType::COMPOSITE.to_owned());
    Some(fields)
}

fn crc_of(name: &str) -> Option<CrcAlgorithm> {
    Some(match name {
        "x-amz-checksum-crc32" => CrcAlgorithm::Crc32IsoHdlc,
        "x-amz-checksum-crc32c" => CrcAlgorithm::Crc32Iscsi,
        "x-amz-checksum-crc64nvme" => CrcAlgorithm::Crc64Nvme,
        _ => return None,
    })
}

/// An upload's initial metadata, start time and parts.
async fn all_parts(
    bucket: &Bucket,
    key: &types::ObjectKey,
    upload: VersionId,
) -> types::Result<((Fields, Millis), Vec<StoredPart>)> {
    let mut parts: Vec<StoredPart> = Vec::new();
    loop {
        let after = parts.last().map_or(0, |part| part.number);
        let PartPage { upload: started, parts: page, more, .. } =
            bucket.list_parts(key, upload, after, OBJECT_PAGE_COUNT_MAX as u32).await?;
        parts.extend(page);
        if !more {
            return Ok(((started.fields, started.begun), parts));
        }
    }
}

/// The number and ETag of each requested part, in order. For duplicates, the last wins.
fn choose(wanted: &[CompletedPart]) -> S3Result<Vec<(u32, String)>> {
    let mut parts = Vec::new();
    for part in wanted {
        let tag = part.e_tag.as_ref().ok_or_else(|| s3_error!(InvalidPart))?;
        parts.push((part_number(part.part_number.unwrap_or(0))?, tag.value().to_owned()));
    }
    if parts.is_empty() {
        return Err(s3_error!(MalformedXML, "an upload must have at least one part"));
    }
    if !parts.is_sorted_by_key(|(number, _)| *number) {
        return Err(s3_error!(InvalidPartOrder));
    }
    parts.reverse();
    parts.dedup_by_key(|(number, _)| *number);
    parts.reverse();
    Ok(parts)
}

/// The checksums in a document or request, in the order of [`ALGORITHMS`].
macro_rules! sums {
    ($from:expr) => {
        [
            &$from.checksum_crc32,
            &$from.checksum_crc32c,
            &$from.checksum_crc64nvme,
            &$from.checksum_sha1,
            &$from.checksum_sha256,
        ]
    };
}

/// Verifies the part checksums that the client lists.
fn check_parts(wanted: &[CompletedPart], stored: &[StoredPart]) -> S3Result<()> {
    for part in wanted {
        let Some(found) = stored.iter().find(|stored| Some(stored.number as i32) == part.part_number) else {
            continue;
        };
        for ((name, _), sum) in ALGORITHMS.iter().zip(sums!(part)) {
            if sum.is_some() && found.fields.get(*name) != sum.as_ref() {
                return Err(s3_error!(InvalidPart, "{name} of part {} does not match", found.number));
            }
        }
    }
    Ok(())
}

/// Verifies the client's expectations for the whole object.
fn check_whole(
    input: &CompleteMultipartUploadInput,
    (initial, fields): (&Fields, &Fields),
    size: u64,
) -> S3Result<()> {
    if input.mpu_object_size.is_some_and(|wanted| u64::try_from(wanted) != Ok(size)) {
        return Err(s3_error!(
            InvalidRequest,
            "The provided 'x-amz-mp-object-size' header does not match what was computed: {size}"
        ));
    }
    let kinds = (input.checksum_type.as_ref().map(ChecksumType::as_str), initial.get(CHECKSUM_TYPE));
    if let (Some(wanted), Some(started)) = kinds
        && wanted != started
    {
        return Err(s3_error!(BadDigest, "the upload was created with checksum type {started}"));
    }
    let mut sums = ALGORITHMS.iter().zip(sums!(input)).filter(|(_, sum)| sum.is_some());
    // MinIO's library leaves out the number of parts.
    let is_same = |own: &str, sent: &str| own == sent || own.split('-').next() == Some(sent);
    match sums.find(|((name, _), sum)| {
        !fields.get(*name).zip(sum.as_ref()).is_some_and(|(own, sent)| is_same(own, sent))
    }) {
        Some(((name, _), _)) => Err(s3_error!(BadDigest, "{name} of the object does not match")),
        None => Ok(()),
    }
}

pub async fn complete(
    app: &AppState,
    request: S3Request<CompleteMultipartUploadInput>,
) -> S3Result<S3Response<CompleteMultipartUploadOutput>> {
    let (session, input) = (app.session(&request)?, &request.input);
    let (name, key, upload) =
        (bucket_name(&input.bucket)?, convert::key(&input.key)?, upload_id(&input.upload_id)?);
    let wanted = input.multipart_upload.as_ref().and_then(|upload| upload.parts.clone()).unwrap_or_default();
    let parts = choose(&wanted)?;
    let etag = multipart_etag(parts.iter().map(|(_, tag)| &tag[..]))?;
    let ((initial, started), uploaded) = match with_bucket!(session, &name, bucket => all_parts(&bucket, &key, upload))
    {
        Err(e) if e.code() == Some(ErrorCode::NoUpload) => {
            return respond_again(app, &session, &request, &etag).await;
        }
        found => found.map_err(to_s3_error)?,
    };
    let rules = app.rules_of(&input.bucket).await?;
    let is_listed =
        |part: &&StoredPart| parts.binary_search_by_key(&part.number, |(number, _)| *number).is_ok();
    // An object bucket checks the list itself, after the caller's right to write.
    let stored = match rules.objects.has_files {
        true => select(&uploaded, &parts)?,
        false => uploaded.iter().filter(is_listed).cloned().collect(),
    };
    check_parts(&wanted, &stored)?;
    let kind = input.checksum_type.as_ref().map(|kind| kind.as_str());
    let fields = combined_checksum(&stored, kind.or(initial.get(CHECKSUM_TYPE).map(|kind| &kind[..])))
        .unwrap_or_default();
    let size = stored.iter().map(|part| part.size).sum();
    encryption::check_customer_key(&request.headers, &initial)?;
    check_whole(input, (&initial, &fields), size)?;
    let condition = object::condition(&request.headers, "")?;
    conflict::check(&session, (&input.bucket, &input.key), (started, &initial), &condition).await?;
    app.check_event_room(&input.bucket).await?;
    if rules.objects.has_files {
        encryption::check_multipart(&rules, &initial)?;
        let mut all: Fields = initial.clone().into_iter().chain(fields.clone()).collect();
        // An earlier release may have begun it with an ACL that does not count, and that only a manager could store.
        if rules.acl_of(&all)? == access::Acl::private(rules.owner.clone()) {
            all.remove(proto::objects::ACL);
        }
        let about = Details { etag: etag.clone(), fields: all, ..Details::default() };
        let app = app.clone();
        let store = async move {
            let done = match as_file(&session, (&name, &key, upload), (&uploaded, &stored), condition, about)
                .await
            {
                Err(e) if e.code() == Some(ErrorCode::NoUpload) => {
                    return respond_again(&app, &session, &request, &etag).await;
                }
                done => done.map_err(to_s3_error)?,
            };
            publish(&app, &rules, &request, (size, &etag, done)).await?;
            Ok(respond(&app, &request, &etag, done.version, (&initial, &fields)))
        };
        return if size > KEEPALIVE_THRESHOLD {
            Ok(respond_with_keepalives(store))
        } else {
            Box::pin(store).await
        };
    }
    let about = Details { etag: etag.clone(), fields: fields.clone(), ..Details::default() };
    let op = ObjectOp::CompleteUpload { key, upload, condition, parts, part_size_min: PART_SIZE_MIN, about };
    let done = session.apply(&name, &op).await.map_err(to_s3_error)?;
    publish(app, &rules, &request, (size, &etag, done)).await?;
    Ok(respond(app, &request, &etag, done.version, (&initial, &fields)))
}

/// The uploaded parts that the client lists, by number and ETag.
fn select(uploaded: &[StoredPart], listed: &[(u32, String)]) -> S3Result<Vec<StoredPart>> {
    let find = |(number, etag): &(u32, String)| {
        let part = uploaded.binary_search_by_key(number, |part| part.number).ok().map(|at| &uploaded[at]);
        part.filter(|part| part.etag == *etag).cloned().ok_or_else(|| s3_error!(InvalidPart, "{NO_PART}"))
    };
    let parts: Vec<StoredPart> = listed.iter().map(find).collect::<S3Result<_>>()?;
    match parts.iter().rev().skip(1).any(|part| part.size < PART_SIZE_MIN) {
        true => Err(s3_error!(EntityTooSmall, "each part but the last must be at least 5 MiB")),
        false => Ok(parts),
    }
}

/// The upload is gone. If the object consists of the listed parts, an earlier attempt has lost its response.
async fn respond_again(
    app: &AppState,
    session: &Session,
    request: &S3Request<CompleteMultipartUploadInput>,
    etag: &str,
) -> S3Result<S3Response<CompleteMultipartUploadOutput>> {
    match open_with(session, (&request.input.bucket, &request.input.key, None), Span::Nothing).await {
        Ok((_, found)) if found.entry.etag == etag => {
            Ok(respond(app, request, etag, found.shown, (&found.fields, &found.fields)))
        }
        Err(e) if e.status_code().is_some_and(|status| status.is_server_error()) => Err(e),
        _ => Err(s3_error!(NoSuchUpload, "{NO_UPLOAD}")),
    }
}

/// Responds immediately and sends whitespace until the result is ready, so that clients do not time out.
fn respond_with_keepalives(
    store: impl Future<Output = S3Result<S3Response<CompleteMultipartUploadOutput>>> + Send + 'static,
) -> S3Response<CompleteMultipartUploadOutput> {
    let store = async move {
        store.await.map(|response| response.output).map_err(|mut error| {
            if error.message().is_none() {
                error.set_message(default_message(error.code().as_str()));
            }
            error
        })
    };
    S3Response::new(CompleteMultipartUploadOutput { future: Some(Box::pin(store)), ..Default::default() })
}

async fn publish(
    app: &AppState,
    rules: &Rules,
    request: &S3Request<CompleteMultipartUploadInput>,
    (size, etag, done): (u64, &str, Done),
) -> S3Result<()> {
    let (name, request_context) =
        ("ObjectCreated:CompleteMultipartUpload", RequestContext::of(&request.extensions));
    let CompleteMultipartUploadInput { bucket, key, .. } = &request.input;
    app.publish(rules, &[Event { name, bucket, key, size, etag, done, request_context }]).await
}

fn respond(
    app: &AppState,
    request: &S3Request<CompleteMultipartUploadInput>,
    etag: &str,
    version: Option<VersionId>,
    (initial, fields): (&Fields, &Fields),
) -> S3Response<CompleteMultipartUploadOutput> {
    let (input, sse) = (&request.input, encryption::response_values(initial));
    let sum = |at: usize| metadata::header(fields, ALGORITHMS[at].0);
    let origin = (request.extensions.get::<HttpPeer>(), app.sessions.config().domain.as_deref());
    let mut response = S3Response::new(CompleteMultipartUploadOutput {
        bucket: Some(input.bucket.clone()),
        key: Some(input.key.clone()),
        location: Some(address::of(&request.headers, origin, (&input.bucket, &input.key))),
        e_tag: convert::tag(etag),
        version_id: convert::new_version(version),
        checksum_crc32: sum(0),
        checksum_crc32c: sum(1),
        checksum_crc64nvme: sum(2),
        checksum_sha1: sum(3),
        checksum_sha256: sum(4),
        checksum_type: metadata::checksum_type(fields),
        server_side_encryption: sse.kind,
        ssekms_key_id: sse.kms_key_id,
        ..CompleteMultipartUploadOutput::default()
    });
    response.headers.extend(encryption::customer_headers(initial));
    response
}

/// Completes an upload as a file by joining its parts into one manifest.
async fn as_file(
    session: &Session,
    (name, key, upload): (&NamespaceName, &ObjectKey, VersionId),
    (uploaded, listed): (&[StoredPart], &[StoredPart]),
    condition: Condition,
    about: Details,
) -> types::Result<Done> {
    let bucket = with_bucket!(session, name, bucket => bucket.ready())?;
    let (mut extents, mut end) = (Vec::new(), 0);
    for part in uploaded {
        end += part.size;
        if listed.binary_search_by_key(&part.number, |part| part.number).is_ok() {
            extents.push(end - part.size..end);
        }
    }
    let content = bucket.join(key, upload, &extents).await;
    // The extents were the listed parts only if none has been replaced meanwhile.
    let (_, now) = all_parts(&bucket, key, upload).await?;
    let is_same =
        |(a, b): (&StoredPart, &StoredPart)| (a.number, &a.etag, a.size) == (b.number, &b.etag, b.size);
    if !uploaded.iter().zip(&now).all(is_same) {
        return Err(Error::invalid(NO_PART).with_code(ErrorCode::NoPart));
    }
    bucket
        .store_uploaded(upload, ObjectOp::Put { key: key.clone(), condition, content: content?, about })
        .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_multipart_etag_matches_s3() {
        // MD5 of the MD5s of "a" and "b".
        let tags = ["0cc175b9c0f1b6a831c399e269772661", "92eb5ffee6ae2fec3ad71c777531578f"];
        assert_eq!(multipart_etag(tags.into_iter()).unwrap(), "96e024ba2074fe77e8e965ba43a704be-2");
        assert!(multipart_etag(["x"].into_iter()).is_err());
    }

    #[test]
    fn an_upload_is_checked_against_the_expectations_of_its_caller() {
        let field = |name: &str, value: &str| Fields::from([(name.to_owned(), value.to_owned())]);
        let (initial, fields) = (field(CHECKSUM_TYPE, "COMPOSITE"), field("x-amz-checksum-crc32", "x-2"));
        let check = |change: fn(&mut CompleteMultipartUploadInput)| {
            let mut input = CompleteMultipartUploadInput::default();
            change(&mut input);
            let found = check_whole(&input, (&initial, &fields), 10);
            found.err().map_or(String::new(), |e| e.code().as_str().to_owned())
        };
        for (change, want) in [
            ((|_| {}) as fn(&mut CompleteMultipartUploadInput), ""),
            (|input| input.mpu_object_size = Some(10), ""),
            (|input| input.mpu_object_size = Some(11), "InvalidRequest"),
            (|input| input.checksum_type = Some(ChecksumType::from_static("COMPOSITE")), ""),
            (|input| input.checksum_type = Some(ChecksumType::from_static("FULL_OBJECT")), "BadDigest"),
            (|input| input.checksum_crc32 = Some("x-2".to_owned()), ""),
            (|input| input.checksum_crc32 = Some("y-2".to_owned()), "BadDigest"),
        ] {
            assert_eq!(check(change), want);
        }
    }
}
