//! The GetObjectAttributes operation.

use proto::buckets::{ObjectOpened, Piece, Span};
use s3s::dto::*;
use s3s::{S3Request, S3Response, S3Result, s3_error};
use types::limits::OBJECT_PAGE_COUNT_MAX;

use super::app_state::AppState;
use super::body::ALGORITHMS;
use super::convert;
use super::encryption::{self, CUSTOMER};
use super::metadata;
use super::open::open;

/// Marks the only response whose ETag is unquoted.
#[derive(Clone, Copy, Debug)]
pub struct Unquoted;

pub async fn get(
    app: &AppState,
    request: S3Request<GetObjectAttributesInput>,
) -> S3Result<S3Response<GetObjectAttributesOutput>> {
    let GetObjectAttributesInput { bucket, key, version_id, object_attributes, .. } = &request.input;
    let mut names = object_attributes.iter().flat_map(|names| names.as_str().split(',')).map(str::trim);
    let known = ["Checksum", "ETag", "ObjectParts", "ObjectSize", "StorageClass"];
    if object_attributes.is_empty() || names.any(|name| !known.contains(&name)) {
        return Err(s3_error!(InvalidArgument, "specify the attributes to return: {}", known.join(", ")));
    }
    let what = (&bucket[..], &key[..], version_id.as_ref());
    let (_, opened) = open(app, &request, what, Span::Nothing).await?;
    encryption::for_existing_object(app, &request.headers, &opened.fields, CUSTOMER)?;
    let wants = |name: &str| {
        object_attributes.iter().any(|names| names.as_str().split(',').any(|n| n.trim() == name))
    };
    let sum = |at: usize| metadata::header(&opened.fields, ALGORITHMS[at].0);
    let checksum = Checksum {
        checksum_crc32: sum(0),
        checksum_crc32c: sum(1),
        checksum_crc64nvme: sum(2),
        checksum_sha1: sum(3),
        checksum_sha256: sum(4),
        checksum_type: metadata::checksum_type(&opened.fields),
        ..Checksum::default()
    };
    let object_parts = match wants("ObjectParts") && opened.part_count > 0 {
        true => Some(parts(app, &request, &opened).await?),
        false => None,
    };
    let mut response = S3Response::new(GetObjectAttributesOutput {
        checksum: wants("Checksum").then_some(checksum),
        e_tag: convert::tag(&opened.entry.etag).filter(|_| wants("ETag")),
        last_modified: Some(convert::seconds(opened.entry.modified)),
        object_parts,
        object_size: convert::size(opened.entry.size).filter(|_| wants("ObjectSize")),
        storage_class: wants("StorageClass").then(|| StorageClass::from_static(StorageClass::STANDARD)),
        version_id: opened.shown.map(|version| convert::version(version, false)),
        ..GetObjectAttributesOutput::default()
    });
    response.extensions.insert(Unquoted);
    Ok(response)
}

/// A page of the parts that an object was uploaded in.
async fn parts(
    app: &AppState,
    request: &S3Request<GetObjectAttributesInput>,
    opened: &ObjectOpened,
) -> S3Result<GetObjectAttributesParts> {
    let GetObjectAttributesInput { bucket, key, version_id, max_parts, part_number_marker, .. } =
        &request.input;
    let what = (&bucket[..], &key[..], version_id.as_ref());
    let limit = max_parts.unwrap_or(OBJECT_PAGE_COUNT_MAX as i32).clamp(1, OBJECT_PAGE_COUNT_MAX as i32);
    let marker = part_number_marker.unwrap_or(0).clamp(0, opened.part_count as i32);
    let last = (marker + limit).min(opened.part_count as i32);
    let (mut parts, mut span) = (Vec::new(), Span::Part(marker as u32 + 1));
    while marker + (parts.len() as i32) < last {
        let (_, opened) = open(app, request, what, span).await?;
        let end = opened.pieces.last().map_or(opened.range.1, |piece| piece.offset + piece.manifest.size);
        if opened.pieces.is_empty() {
            break;
        }
        for piece in opened.pieces.into_iter().take((last - marker) as usize - parts.len()) {
            parts.push(part(piece, marker + parts.len() as i32 + 1));
        }
        span = Span::Range(end, u64::MAX);
    }
    Ok(GetObjectAttributesParts {
        is_truncated: Some(last < opened.part_count as i32),
        max_parts: Some(limit),
        next_part_number_marker: Some(last),
        part_number_marker: Some(marker),
        parts: Some(parts),
        total_parts_count: Some(opened.part_count as i32),
    })
}

fn part(piece: Piece, number: i32) -> ObjectPart {
    let sum = |at: usize| metadata::header(&piece.fields, ALGORITHMS[at].0);
    ObjectPart {
        checksum_crc32: sum(0),
        checksum_crc32c: sum(1),
        checksum_crc64nvme: sum(2),
        checksum_sha1: sum(3),
        checksum_sha256: sum(4),
        part_number: Some(number),
        size: convert::size(piece.manifest.size),
        ..ObjectPart::default()
    }
}
