//! Bucket listings. Omitted rows are skipped by seeking: a common prefix over a million keys costs two
//! lookups.

use std::ops::ControlFlow;

use kv::{Order, Read};
use proto::buckets::{
    ChecksumKind, ListObjects, ListParts, ListUploads, Listed, ObjectEntry, ObjectMark, ObjectPage,
    OpenObject, Part, PartPage, Span, Upload, UploadPage,
};
use proto::namespace::View;
use types::limits::OBJECT_PAGE_COUNT_MAX;
use types::{ObjectKey, Result, Seq, VersionId};

use super::files::{list_files, open_file};
use super::read::{body, newest, upload_row};
use super::row::{ObjectRow, PartRow, UploadRow};
use super::{bucket_of, key};
use crate::failure::Halt;
use crate::limits::OBJECT_SCAN_COUNT_MAX;
use crate::namespace::read::{client_read, page};
use crate::namespace::row::bad_key;
use crate::row::{damaged, decode, scan_page};

/// Old versions to step over before seeking past the rest.
const STEP_COUNT_MAX: usize = 8;

/// Builds one page.
struct Lister<'a> {
    request: &'a ListObjects,
    lines: Vec<Listed>,
    /// The last object key and the number of its rows seen.
    last: Option<(String, usize)>,
    /// The last row.
    at: Option<ObjectMark>,
    rows_left: usize,
}

/// What to do after a row.
enum Next {
    /// Read the next one.
    Row,
    /// Seek to this store key.
    Skip(Vec<u8>),
    /// The page is full.
    End,
}

/// A page of objects, or of all their versions.
pub fn list_objects(state: &dyn Read, request: &ListObjects, seq: Seq) -> Result<ObjectPage> {
    let page = list_lines(state, request, seq)?;
    if request.with_checksums { with_checksums(state, request.view, page) } else { Ok(page) }
}

fn list_lines(state: &dyn Read, request: &ListObjects, seq: Seq) -> Result<ObjectPage> {
    let id = request.view.namespace;
    if client_read(|| Ok(bucket_of(state, id)?))?.is_none() {
        return list_files(state, request, seq);
    }
    client_read(|| {
        let (first, end) = key::objects(id, &request.prefix);
        let limit = page(request.limit, OBJECT_PAGE_COUNT_MAX);
        let mut lister = Lister {
            request,
            lines: Vec::new(),
            last: None,
            at: request.after.clone(),
            rows_left: OBJECT_SCAN_COUNT_MAX,
        };
        let mut start = first.max(lister.start(state)?);
        loop {
            let (mut next, mut outcome) = (None, Ok(()));
            let scanned = state.scan(&start, &end, Order::Forward, &mut |key, value| {
                match lister.row(key, value, limit) {
                    Ok(Next::Row) => return ControlFlow::Continue(()),
                    Ok(other) => next = Some(other),
                    Err(halt) => outcome = Err(halt),
                }
                ControlFlow::Break(())
            });
            scanned.map_err(Halt::new)?;
            outcome?;
            match next {
                Some(Next::Skip(to)) if to < end || end.is_empty() => start = to,
                Some(Next::End) => {
                    let next = lister.mark(limit);
                    lister.lines.truncate(limit);
                    return Ok(ObjectPage { seq, lines: lister.lines, next, checksums: Vec::new() });
                }
                _ => return Ok(ObjectPage { seq, lines: lister.lines, next: None, checksums: Vec::new() }),
            }
        }
    })
}

fn with_checksums(state: &dyn Read, view: View, page: ObjectPage) -> Result<ObjectPage> {
    let is_bucket = client_read(|| Ok(bucket_of(state, view.namespace)?))?.is_some();
    let checksum = |line: &Listed| {
        let fields = match line {
            Listed::Object(entry) if entry.is_marker => return Ok(None),
            Listed::Object(entry) if is_bucket => {
                client_read(|| Ok(body(state, view.namespace, &entry.key, entry.version)?.fields))?
            }
            Listed::Object(entry) => {
                let (key, version) = (entry.key.clone(), Some(entry.which()));
                open_file(state, &OpenObject { view, key, version, span: Span::Nothing }, page.seq)?.fields
            }
            Listed::Prefix(_) => return Ok(None),
        };
        Ok(ChecksumKind::of(&fields))
    };
    let checksums = page.lines.iter().map(checksum).collect::<Result<_>>()?;
    Ok(ObjectPage { checksums, ..page })
}

impl Lister<'_> {
    /// The store key at which the scan starts.
    fn start(&mut self, state: &dyn Read) -> Result<Vec<u8>, Halt> {
        let id = self.request.view.namespace;
        let Some(ObjectMark { key: after, version }) = &self.request.after else { return Ok(Vec::new()) };
        match (version, self.common_prefix(after)) {
            (Some(version), _) => {
                // If the latest version has been deleted, the next one is now the latest.
                if let Ok(object) = ObjectKey::parse(after)
                    && newest(state, id, &object)?.is_some_and(|(newest, _)| newest >= *version)
                {
                    self.last = Some((after.clone(), 1));
                }
                Ok([&key::of_object(id, after, *version)[..], &[0]].concat())
            }
            (None, Some(passed)) => Ok(key::objects(id, passed).1),
            (None, None) => Ok(key::versions_of(id, after).1),
        }
    }

    /// The common prefix that a key rolls up into, if any.
    fn common_prefix<'k>(&self, object: &'k str) -> Option<&'k str> {
        let ListObjects { prefix, delimiter, .. } = self.request;
        let at = object.strip_prefix(&prefix[..]).filter(|_| !delimiter.is_empty())?.find(&delimiter[..])?;
        Some(&object[..prefix.len() + at + delimiter.len()])
    }

    fn row(&mut self, key: &[u8], value: &[u8], limit: usize) -> Result<Next, Halt> {
        if self.lines.len() > limit || self.rows_left == 0 {
            return Ok(Next::End);
        }
        self.rows_left -= 1;
        let id = self.request.view.namespace;
        let (object, version) = key::object_of(key).ok_or_else(bad_key::<ObjectRow>)?;
        let older = match &mut self.last {
            Some((last, count)) if last == object => {
                *count += 1;
                *count - 1
            }
            _ => {
                self.last = Some((object.to_owned(), 1));
                0
            }
        };
        self.at = Some(ObjectMark { key: object.to_owned(), version: Some(version) });
        let (is_newest, all) = (older == 0, self.request.versions);
        if !all && !is_newest {
            let is_long = older > STEP_COUNT_MAX;
            return Ok(if is_long { Next::Skip(key::versions_of(id, object).1) } else { Next::Row });
        }
        let row: ObjectRow = decode(value)?;
        if row.is_marker && !all {
            return Ok(Next::Row);
        }
        if let Some(common) = self.common_prefix(object) {
            self.lines.push(Listed::Prefix(common.to_owned()));
            return Ok(self.unless_full(limit, Next::Skip(key::objects(id, common).1)));
        }
        let object = ObjectKey::parse(object).map_err(|e| damaged::<ObjectRow>(e.message()))?;
        self.lines.push(Listed::Object(row.entry(object, version, is_newest)));
        Ok(self.unless_full(limit, Next::Row))
    }

    /// Collects one extra entry to detect a further page.
    fn unless_full(&self, limit: usize, next: Next) -> Next {
        if self.lines.len() > limit { Next::End } else { next }
    }

    /// Where the next page begins.
    fn mark(&self, limit: usize) -> Option<ObjectMark> {
        if self.lines.len() <= limit {
            // The scan limit is exhausted.
            return self.at.clone();
        }
        match &self.lines[limit - 1] {
            Listed::Prefix(common) => Some(ObjectMark { key: common.clone(), version: None }),
            Listed::Object(ObjectEntry { key, version, .. }) => {
                let version = self.request.versions.then_some(*version);
                Some(ObjectMark { key: key.to_string(), version })
            }
        }
    }
}

/// Lists a page of incomplete multipart uploads.
pub fn list_uploads(state: &dyn Read, request: &ListUploads, seq: Seq) -> Result<UploadPage> {
    client_read(|| {
        let after = request.after.as_ref().map(|mark| (&mark.key[..], mark.version));
        let (start, end) = key::uploads(request.view.namespace, &request.prefix, after);
        let (limit, mut uploads) = (page(request.limit, OBJECT_PAGE_COUNT_MAX), Vec::new());
        if !end.is_empty() && start >= end {
            return Ok(UploadPage { seq, uploads, more: false });
        }
        let more = scan_page(state, (&start, &end, Order::Forward), limit, |key, value| {
            let (object, id) = key::upload_of(key).ok_or_else(bad_key::<UploadRow>)?;
            let object = ObjectKey::parse(object).map_err(|e| damaged::<UploadRow>(e.message()))?;
            uploads.push(describe(object, id, decode(value)?));
            Ok(())
        })?;
        Ok(UploadPage { seq, uploads, more })
    })
}

fn describe(key: ObjectKey, id: VersionId, row: UploadRow) -> Upload {
    Upload { key, id, begun: row.begun, author: row.author, fields: row.about.fields }
}

/// Lists a page of an upload's parts.
pub fn list_parts(state: &dyn Read, request: &ListParts, seq: Seq) -> Result<PartPage> {
    client_read(|| {
        let ListParts { view, key: object, upload: id, after, limit } = request;
        let row = upload_row(state, view.namespace, object, *id)?;
        let (start, end) = key::parts(view.namespace, *id, *after);
        let (limit, mut parts) = (page(*limit, OBJECT_PAGE_COUNT_MAX), Vec::new());
        let more = scan_page(state, (&start, &end, Order::Forward), limit, |key, value| {
            let number = key::part_of(key).ok_or_else(bad_key::<PartRow>)?;
            let PartRow { etag, modified, fields, manifest } = decode(value)?;
            parts.push(Part { number, size: manifest.size, etag, modified, fields });
            Ok(())
        })?;
        Ok(PartPage { seq, upload: describe(object.clone(), *id, row), parts, more })
    })
}
