//! The three S3 bucket listing operations.

use proto::buckets::{ChecksumKind, Listed, ObjectEntry, ObjectMark, ObjectPage};
use s3s::dto::*;
use s3s::{S3Request, S3Response, S3Result, s3_error};
use types::NamespaceName;
use types::limits::OBJECT_PAGE_COUNT_MAX;

use super::app_state::{AppState, bucket_name};
use super::convert;
use super::error::to_s3_error;
use super::key_encoding::KeyEncoding;
use crate::session_cache::{Session, with_bucket};

/// A line of a listing, with its checksum if it is an object that has one.
type Line = (Listed, Option<ChecksumKind>);

/// Their common parameters.
struct ListParameters<'a> {
    name: NamespaceName,
    prefix: &'a str,
    delimiter: &'a str,
    limit: i32,
    key_encoding: KeyEncoding,
}

impl<'a> ListParameters<'a> {
    fn new(
        bucket: &str,
        (prefix, delimiter): (&'a Option<String>, &'a Option<String>),
        limit: Option<i32>,
        encoding: Option<&EncodingType>,
    ) -> S3Result<Self> {
        let limit = limit.unwrap_or(OBJECT_PAGE_COUNT_MAX as i32);
        if limit < 0 {
            return Err(s3_error!(InvalidArgument, "the page size must not be negative"));
        }
        let text = |text: &'a Option<String>| text.as_deref().unwrap_or_default();
        let limit = limit.min(OBJECT_PAGE_COUNT_MAX as i32);
        Ok(Self {
            name: bucket_name(bucket)?,
            prefix: text(prefix),
            delimiter: text(delimiter),
            limit,
            key_encoding: KeyEncoding::new(encoding)?,
        })
    }

    /// Returns a page and whether more follow, merging cluster pages cut short by the scan limit.
    async fn page(
        &self,
        session: &Session,
        after: Option<ObjectMark>,
        versions: bool,
    ) -> S3Result<(Vec<Line>, Option<ObjectMark>)> {
        let (mut lines, mut after) = (Vec::new(), after);
        loop {
            let left = self.limit as u32 - lines.len() as u32;
            if left == 0 && self.limit > 0 {
                return Ok((lines, after));
            }
            // A zero-length page is never truncated, but the bucket must exist.
            let count = left.max(1);
            let prefix_and_delimiter = (self.prefix, self.delimiter);
            let page = with_bucket!(session, &self.name, bucket => bucket.list_checksums(prefix_and_delimiter, after.clone(), (versions, count)));
            let ObjectPage { lines: more, next, checksums, .. } = page.map_err(to_s3_error)?;
            if self.limit == 0 {
                return Ok((Vec::new(), None));
            }
            lines.extend(more.into_iter().zip(checksums));
            after = next;
            if after.is_none() {
                return Ok((lines, None));
            }
        }
    }

    fn text(&self, text: &str) -> String {
        self.key_encoding.write(text)
    }

    fn echoed_delimiter(&self) -> Option<String> {
        (!self.delimiter.is_empty()).then(|| self.text(self.delimiter))
    }

    fn prefixes(&self, lines: &[Line]) -> Option<Vec<CommonPrefix>> {
        let prefixes = lines.iter().filter_map(|(line, _)| match line {
            Listed::Prefix(prefix) => Some(CommonPrefix { prefix: Some(self.text(prefix)) }),
            Listed::Object(_) => None,
        });
        Some(prefixes.collect())
    }

    fn objects(&self, lines: &[Line], owner: Option<&Owner>) -> Option<Vec<Object>> {
        let object = |(entry, checksum): (&ObjectEntry, Option<&ChecksumKind>)| Object {
            checksum_algorithm: checksum.map(algorithms),
            checksum_type: checksum.map(checksum_type),
            key: Some(self.text(entry.key.as_str())),
            e_tag: convert::tag(&entry.etag),
            last_modified: Some(convert::seconds(entry.modified)),
            size: convert::size(entry.size),
            storage_class: Some(ObjectStorageClass::from_static(ObjectStorageClass::STANDARD)),
            owner: owner.cloned(),
            ..Object::default()
        };
        Some(entries(lines).map(object).collect())
    }
}

fn entries(lines: &[Line]) -> impl Iterator<Item = (&ObjectEntry, Option<&ChecksumKind>)> {
    lines.iter().filter_map(|(line, checksum)| match line {
        Listed::Object(entry) => Some((entry, checksum.as_ref())),
        Listed::Prefix(_) => None,
    })
}

fn algorithms(checksum: &ChecksumKind) -> Vec<ChecksumAlgorithm> {
    vec![checksum.algorithm.clone().into()]
}

fn checksum_type(checksum: &ChecksumKind) -> ChecksumType {
    ChecksumType::from_static(if checksum.is_composite {
        ChecksumType::COMPOSITE
    } else {
        ChecksumType::FULL_OBJECT
    })
}

fn mark(key: &str) -> Option<ObjectMark> {
    (!key.is_empty()).then(|| ObjectMark { key: key.to_owned(), version: None })
}

async fn owner_of(session: &Session, name: &NamespaceName) -> S3Result<Option<Owner>> {
    Ok(convert::owner(&session.cluster.fetch_bucket(name).await.map_err(to_s3_error)?.owner))
}

pub async fn v1(
    app: &AppState,
    request: S3Request<ListObjectsInput>,
) -> S3Result<S3Response<ListObjectsOutput>> {
    let session = app.session(&request)?;
    let input = &request.input;
    let prefix_and_delimiter = (&input.prefix, &input.delimiter);
    let params = ListParameters::new(
        &input.bucket,
        prefix_and_delimiter,
        input.max_keys,
        input.encoding_type.as_ref(),
    )?;
    let marker = input.marker.clone().unwrap_or_default();
    let (lines, next) = params.page(&session, mark(&marker), false).await?;
    let owner = owner_of(&session, &params.name).await?;
    Ok(S3Response::new(ListObjectsOutput {
        name: Some(input.bucket.clone()),
        prefix: Some(params.key_encoding.write_prefix(params.prefix)),
        marker: Some(params.text(&marker)),
        max_keys: Some(params.limit),
        is_truncated: Some(next.is_some()),
        // Without a delimiter, clients continue after the last key.
        next_marker: next.filter(|_| !params.delimiter.is_empty()).map(|next| params.text(&next.key)),
        contents: params.objects(&lines, owner.as_ref()),
        common_prefixes: params.prefixes(&lines),
        delimiter: params.echoed_delimiter(),
        encoding_type: params.key_encoding.encoding(),
        ..ListObjectsOutput::default()
    }))
}

pub async fn v2(
    app: &AppState,
    request: S3Request<ListObjectsV2Input>,
) -> S3Result<S3Response<ListObjectsV2Output>> {
    let session = app.session(&request)?;
    let input = &request.input;
    let prefix_and_delimiter = (&input.prefix, &input.delimiter);
    let params = ListParameters::new(
        &input.bucket,
        prefix_and_delimiter,
        input.max_keys,
        input.encoding_type.as_ref(),
    )?;
    let after = match &input.continuation_token {
        // An empty token means the start and is echoed back.
        Some(token) if token.is_empty() => None,
        Some(token) => Some(parse_token(token)?),
        None => mark(input.start_after.as_deref().unwrap_or_default()),
    };
    let (lines, next) = params.page(&session, after, false).await?;
    let wants_owner = input.fetch_owner.unwrap_or(false);
    let owner = if wants_owner { owner_of(&session, &params.name).await? } else { None };
    Ok(S3Response::new(ListObjectsV2Output {
        name: Some(input.bucket.clone()),
        prefix: Some(params.key_encoding.write_prefix(params.prefix)),
        max_keys: Some(params.limit),
        key_count: Some(lines.len() as i32),
        continuation_token: input.continuation_token.clone(),
        is_truncated: Some(next.is_some()),
        next_continuation_token: next.as_ref().map(token),
        contents: params.objects(&lines, owner.as_ref()),
        common_prefixes: params.prefixes(&lines),
        delimiter: params.echoed_delimiter(),
        encoding_type: params.key_encoding.encoding(),
        start_after: input.start_after.as_ref().map(|text| params.text(text)),
        ..ListObjectsV2Output::default()
    }))
}

/// Encodes a continuation token: the key in hexadecimal, and the version. A numeric-looking token gets a
/// letter prefix, since some clients would round it.
fn token(mark: &ObjectMark) -> String {
    let key = types::hex(&mark.key);
    let text = match mark.version {
        Some(version) => format!("{key}.{:x}", version.0),
        None => key,
    };
    if text.parse::<f64>().is_ok() { format!("k{text}") } else { text }
}

fn parse_token(token: &str) -> S3Result<ObjectMark> {
    let bad = || s3_error!(InvalidArgument, "The continuation token provided is incorrect");
    let token = token.strip_prefix('k').unwrap_or(token);
    let (key, version) = match token.split_once('.') {
        Some((key, version)) => (key, Some(u64::from_str_radix(version, 16).map_err(|_| bad())?)),
        None => (token, None),
    };
    if key.is_empty() || key.len() % 2 == 1 || !key.is_ascii() {
        return Err(bad());
    }
    let byte = |at: usize| u8::from_str_radix(&key[at..at + 2], 16);
    let key: Result<Vec<u8>, _> = (0..key.len()).step_by(2).map(byte).collect();
    let key = String::from_utf8(key.map_err(|_| bad())?).map_err(|_| bad())?;
    Ok(ObjectMark { key, version: version.map(types::VersionId) })
}

pub async fn versions(
    app: &AppState,
    request: S3Request<ListObjectVersionsInput>,
) -> S3Result<S3Response<ListObjectVersionsOutput>> {
    let session = app.session(&request)?;
    let input = &request.input;
    let prefix_and_delimiter = (&input.prefix, &input.delimiter);
    let params = ListParameters::new(
        &input.bucket,
        prefix_and_delimiter,
        input.max_keys,
        input.encoding_type.as_ref(),
    )?;
    let after = input.key_marker.as_ref().filter(|key| !key.is_empty());
    let version = input.version_id_marker.as_ref().filter(|text| !text.is_empty());
    let version = match version {
        Some(text) => {
            let own = app.to_own_id((&input.bucket, after.map_or("", |key| key)), text).await?;
            Some(convert::id(&own).ok_or_else(|| s3_error!(InvalidArgument, "no such version marker"))?)
        }
        None => None,
    };
    let after = after.map(|key| ObjectMark { key: key.clone(), version });
    let (lines, next) = params.page(&session, after, true).await?;
    let owner = owner_of(&session, &params.name).await?;
    let id = |entry: &ObjectEntry| Some(convert::version(entry.version, entry.is_null));
    let version = |(entry, checksum): (&ObjectEntry, Option<&ChecksumKind>)| ObjectVersion {
        checksum_algorithm: checksum.map(algorithms),
        checksum_type: checksum.map(checksum_type),
        key: Some(params.text(entry.key.as_str())),
        version_id: id(entry),
        is_latest: Some(entry.is_newest),
        e_tag: convert::tag(&entry.etag),
        last_modified: Some(convert::seconds(entry.modified)),
        size: convert::size(entry.size),
        storage_class: Some(ObjectVersionStorageClass::from_static(ObjectVersionStorageClass::STANDARD)),
        owner: owner.clone(),
        ..ObjectVersion::default()
    };
    let marker = |(entry, _): (&ObjectEntry, _)| DeleteMarkerEntry {
        key: Some(params.text(entry.key.as_str())),
        version_id: id(entry),
        is_latest: Some(entry.is_newest),
        last_modified: Some(convert::seconds(entry.modified)),
        owner: owner.clone(),
    };
    let mut versions = Vec::from_iter(entries(&lines).filter(|(entry, _)| !entry.is_marker).map(version));
    let mut markers = Vec::from_iter(entries(&lines).filter(|(entry, _)| entry.is_marker).map(marker));
    let ids = versions
        .iter_mut()
        .map(|it| &mut it.version_id)
        .chain(markers.iter_mut().map(|it| &mut it.version_id));
    app.show_source_ids(&input.bucket, ids.flatten().collect()).await?;
    Ok(S3Response::new(ListObjectVersionsOutput {
        name: Some(input.bucket.clone()),
        prefix: Some(params.key_encoding.write_prefix(params.prefix)),
        delimiter: params.echoed_delimiter(),
        key_marker: Some(params.text(input.key_marker.as_deref().unwrap_or_default())),
        version_id_marker: Some(input.version_id_marker.clone().unwrap_or_default()),
        max_keys: Some(params.limit),
        is_truncated: Some(next.is_some()),
        next_key_marker: next.as_ref().map(|next| params.text(&next.key)),
        // Use the numeric id even for the `null` version, since it marks a position.
        next_version_id_marker: next
            .and_then(|next| next.version)
            .map(|version| convert::version(version, false)),
        versions: Some(versions),
        delete_markers: Some(markers),
        common_prefixes: params.prefixes(&lines),
        encoding_type: params.key_encoding.encoding(),
        ..ListObjectVersionsOutput::default()
    }))
}

#[cfg(test)]
mod tests {
    use types::VersionId;

    use super::*;

    #[test]
    fn continuation_tokens_round_trip() {
        for (key, version) in [("a", None), ("ä/\n.x", Some(VersionId(300)))] {
            let mark = ObjectMark { key: key.to_owned(), version };
            assert_eq!(parse_token(&token(&mark)).unwrap(), mark);
        }
        for (key, want) in
            [("1234567890", "k31323334353637383930"), ("1>1", "k313e31"), ("photo", "70686f746f")]
        {
            let mark = ObjectMark { key: key.to_owned(), version: None };
            assert_eq!((&token(&mark)[..], parse_token(want).unwrap()), (want, mark));
        }
        for bad in ["", "x", "k", "6", "zz", "61.", "ff", "ää"] {
            assert!(parse_token(bad).is_err(), "{bad}");
        }
    }
}
