//! Resolves an object version and locates its bytes.

use kv::{Order, Read};
use proto::buckets::{ObjectEntry, ObjectOpened, OpenObject, Piece};
use proto::objects::{NO_OBJECT, NO_UPLOAD, NO_VERSION};
use types::limits::{OBJECT_PAGE_COUNT_MAX, PART_COUNT_MAX};
use types::{Error, ErrorCode, NamespaceId, ObjectKey, ObjectVersion, Result, Seq, VersionId};

use super::bucket_of;
use super::files::open_file;
use super::key;
use super::row::{Body, BodyRow, ObjectRow, PartRow, UploadRow};
use crate::failure::{Failure, Halt, refuse};
use crate::limits::PIECE_COUNT_MAX;
use crate::namespace::read::client_read;
use crate::namespace::row::bad_key;
use crate::row::{damaged, decode, load, scan_page};

/// The newest version of an object, or its marker.
pub fn newest(
    state: &dyn Read,
    id: NamespaceId,
    object: &ObjectKey,
) -> Result<Option<(VersionId, ObjectRow)>, Halt> {
    let mut found = None;
    let (start, end) = key::versions_of(id, object.as_str());
    scan_page(state, (&start, &end, Order::Forward), 1, |key, value| {
        found = Some(version(key, value)?);
        Ok(())
    })?;
    Ok(found)
}

fn version(key: &[u8], value: &[u8]) -> Result<(VersionId, ObjectRow), Halt> {
    let (_, version) = key::object_of(key).ok_or_else(bad_key::<ObjectRow>)?;
    Ok((version, decode(value)?))
}

/// Finds a version. The null version can be at any position, so it requires a scan.
pub fn find(
    state: &dyn Read,
    id: NamespaceId,
    object: &ObjectKey,
    wanted: ObjectVersion,
) -> Result<Option<(VersionId, ObjectRow)>, Halt> {
    if let ObjectVersion::Id(version) = wanted {
        let row: Option<ObjectRow> = load(state, &key::of_object(id, object.as_str(), version))?;
        return Ok(row.filter(|row| !row.is_null).map(|row| (version, row)));
    }
    if wanted != ObjectVersion::Null {
        return Ok(None);
    }
    let (mut start, end) = key::versions_of(id, object.as_str());
    loop {
        let (mut found, mut last) = (None, Vec::new());
        let more = scan_page(state, (&start, &end, Order::Forward), OBJECT_PAGE_COUNT_MAX, |key, value| {
            if found.is_none() {
                found = Some(version(key, value)?).filter(|(_, row)| row.is_null);
            }
            last = key.to_vec();
            Ok(())
        })?;
        if found.is_some() || !more {
            return Ok(found);
        }
        last.push(0);
        start = last;
    }
}

/// Loads the body row, which every version except a delete marker has.
pub fn body(
    state: &dyn Read,
    id: NamespaceId,
    object: &ObjectKey,
    version: VersionId,
) -> Result<BodyRow, Halt> {
    let row = load(state, &key::of_body(id, object.as_str(), version))?;
    row.ok_or_else(|| damaged::<BodyRow>("it is missing for an existing version"))
}

/// Opens a version for reading, without tickets.
pub fn open_object(state: &dyn Read, request: &OpenObject, seq: Seq) -> Result<ObjectOpened> {
    let OpenObject { view, key: object, version, span } = request;
    let id = view.namespace;
    if let Some(ObjectVersion::Upload(upload)) = version {
        return client_read(|| open_upload(state, request, *upload, seq));
    }
    if client_read(|| Ok(bucket_of(state, id)?))?.is_none() {
        return open_file(state, request, seq);
    }
    client_read(|| {
        let newest = newest(state, id, object)?;
        let found = match version {
            None => newest.clone(),
            Some(wanted) => find(state, id, object, *wanted)?,
        };
        let Some((version, row)) = found else {
            let (message, code) = match version {
                None => (NO_OBJECT, ErrorCode::NoObject),
                Some(_) => (NO_VERSION, ErrorCode::NoVersion),
            };
            return refuse(Error::not_found(message).with_code(code));
        };
        let is_newest = newest.is_some_and(|(newest, _)| newest == version);
        let bucket = bucket_of(state, id)?.unwrap_or_default();
        let shown = bucket.shown(version, row.is_null);
        let entry = row.entry(object.clone(), version, is_newest);
        if entry.is_marker {
            let (author, fields, lock) = Default::default();
            let (part_count, range, pieces) = (0, (0, 0), Vec::new());
            return Ok(ObjectOpened { seq, entry, shown, author, fields, lock, part_count, range, pieces });
        }
        let BodyRow { author, fields, lock, content } = body(state, id, object, version)?;
        let range = content.range(entry.size, *span)?;
        let part_count = match &content {
            Body::Whole(_) => 0,
            Body::Parts { parts, .. } => parts.len() as u32,
        };
        let pieces = pieces(state, id, (content, &entry.etag), range)?;
        Ok(ObjectOpened { seq, entry, shown, author, fields, lock, part_count, range, pieces })
    })
}

/// Loads an upload by id; `NotFound` if it is unknown or finished.
pub fn upload_row(
    state: &dyn Read,
    id: NamespaceId,
    object: &ObjectKey,
    upload: VersionId,
) -> Result<UploadRow, Failure> {
    match load(state, &key::of_upload(id, object.as_str(), upload))? {
        Some(row) => Ok(row),
        None => refuse(Error::not_found(NO_UPLOAD).with_code(ErrorCode::NoUpload)),
    }
}

/// Opens the parts uploaded so far as if they were an object.
fn open_upload(
    state: &dyn Read,
    request: &OpenObject,
    upload: VersionId,
    seq: Seq,
) -> Result<ObjectOpened, Failure> {
    let OpenObject { view, key: object, span, .. } = request;
    let id = view.namespace;
    let UploadRow { begun, author, about, bytes } = upload_row(state, id, object, upload)?;
    let (start, end) = key::parts(id, upload, 0);
    let mut parts = Vec::new();
    scan_page(state, (&start, &end, Order::Forward), PART_COUNT_MAX, |key, value| {
        let number = key::part_of(key).ok_or_else(bad_key::<PartRow>)?;
        parts.push((number, decode::<PartRow>(value)?.manifest.size));
        Ok(())
    })?;
    let (is_null, is_newest, is_marker, etag) = (false, false, false, about.etag);
    let (key, version, modified) = (object.clone(), upload, begun);
    let entry = ObjectEntry { key, version, is_null, is_newest, is_marker, size: bytes, modified, etag };
    let (fields, lock, part_count) = (about.fields, about.lock, parts.len() as u32);
    let content = Body::Parts { upload, parts };
    let range = content.range(bytes, *span)?;
    let pieces = pieces(state, id, (content, ""), range)?;
    Ok(ObjectOpened { seq, entry, shown: None, author, fields, lock, part_count, range, pieces })
}

fn pieces(
    state: &dyn Read,
    id: NamespaceId,
    (content, etag): (Body, &str),
    (start, end): (u64, u64),
) -> Result<Vec<Piece>, Halt> {
    let piece =
        |offset, manifest, etag, fields| Piece { offset, manifest, tickets: Vec::new(), etag, fields };
    let (upload, parts) = match content {
        _ if start == end => return Ok(Vec::new()),
        Body::Whole(manifest) => return Ok(vec![piece(0, manifest, etag.to_owned(), Default::default())]),
        Body::Parts { upload, parts } => (upload, parts),
    };
    let (mut offset, mut pieces) = (0, Vec::new());
    for (number, size) in parts {
        let (first, part_end) = (offset, offset + size);
        offset = part_end;
        if part_end <= start || size == 0 {
            continue;
        }
        if first >= end || pieces.len() == PIECE_COUNT_MAX {
            break;
        }
        let row: Option<PartRow> = load(state, &key::of_part(id, upload, number))?;
        let row = row.ok_or_else(|| damaged::<PartRow>("it is missing for a multipart object"))?;
        pieces.push(piece(first, row.manifest, row.etag, row.fields));
    }
    Ok(pieces)
}
