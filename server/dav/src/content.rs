//! `GET` and `PUT`.

use api::extension::{Problem, Reason, Result, Served, Space, length_of, serve, upload_bytes};
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use client::drive::DriveEntry;
use client::drive::{Stamper, reword};
use futures::stream::{self, StreamExt, TryStreamExt};
use http::HeaderMap;
use http::{HeaderName, HeaderValue, StatusCode, header};
use proto::locks::first_obstacle;
use proto::namespace::Version;
use proto::namespace::{Attributes, Done, Entry, Expect, NewContent, Op};
use proto::objects::Content;
use types::{Error, ErrorKind, NamespaceId, Nanos};

use crate::limits::DAV_CHECKSUM_SIZE_MAX;
use crate::limits::{DAV_ATTEMPT_COUNT, DAV_QUOTA_CHECK_SIZE, DAV_SMALL_BODY_SIZE};
use crate::properties::CHECKSUM_ATTRIBUTE;
use crate::properties::{file_id, last_modified};
use crate::request::{DavRequest, DavTarget, above, file_etag, has_lost_race};
use crate::second_place::move_aside;
use crate::{known, safe_save};

pub async fn get(request: &DavRequest, target: DavTarget) -> Result<Response> {
    let found = target.existing()?;
    if target.is_folder() {
        return Ok("This is a WebDAV folder. Open its address in a file manager or another WebDAV app.\n"
            .into_response());
    }
    let entry = found.stored();
    let opened = found.volume.open_version(&found.inner_path, None).await?;
    // It may have been replaced since it was looked up.
    let is_same = (opened.version.inode, opened.version.id) == (entry.inode, entry.version);
    let modified = if is_same { last_modified(entry) } else { opened.version.committed };
    let etag = file_etag(&opened.version.content_root);
    let headers = with_etags(&request.headers, found, &opened.version, &front::date::format(modified)).await;
    let served =
        Served { opened, etag, name: entry.name.clone(), path: target.path.to_string(), is_download: false };
    let response = serve(&request.app, &request.visitor, served, &request.method, &headers).await?;
    Ok(([(header::LAST_MODIFIED, front::date::format(modified))], response).into_response())
}

/// Finder names a version by its date. That stands for the ETag, unless the version before has the same date.
async fn with_etags(sent: &HeaderMap, file: &DriveEntry, version: &Version, date: &str) -> HeaderMap {
    let (mut headers, seconds) =
        (sent.clone(), |attributes: &Attributes| attributes.modified.0.div_euclid(1_000_000_000));
    let pairs = [(header::IF_MODIFIED_SINCE, header::IF_NONE_MATCH), (header::IF_RANGE, header::IF_RANGE)];
    for (dated, tagged) in pairs {
        if sent.get(dated).is_none_or(|value| value != date) || sent.contains_key(header::IF_NONE_MATCH) {
            continue;
        }
        let is_distinct = version.base.is_none()
            || file.volume.open_version(&file.inner_path, version.base).await.is_ok_and(|before| {
                seconds(&before.version.attributes) != seconds(&file.stored().attributes)
            });
        if is_distinct && let Ok(etag) = format!("\"{}\"", file_etag(&version.content_root)).parse() {
            headers.insert(tagged, etag);
        }
    }
    headers
}

pub async fn put(request: &DavRequest, mut target: DavTarget, body: Body) -> Result<Response> {
    // Otherwise the part would replace the whole file (RFC 9110, section 14.5).
    if ["content-range", "oc-chunked"].iter().any(|name| request.headers.contains_key(*name)) {
        return Err(Problem::invalid("PUT takes the whole file, not a part"));
    }
    move_aside(request, &mut target).await?;
    let replaced = file_at(request, &target)?.map_or(0, |file| file.size);
    request.check(&target).await?;
    if request.header("x-nc-webdav-auto-mkcol") == Some("1") && target.found.is_none() {
        known::admit(request, &target.path).await?;
        let attributes = Attributes::at(now(request));
        request.drive.apply(Op::Mkdir { path: above(&target.path, 1), parents: true, attributes }).await?;
    }
    let space = request.visitor.space(request.drive.resolve_entry(&target.path).await?.0.id());
    let size = announced_size(request);
    if size.is_none_or(|size| size > DAV_SMALL_BODY_SIZE) {
        check_early(request, &target, size.unwrap_or(0)).await?;
    }
    save(request, target, receive(request, &space, (size.unwrap_or(replaced), replaced), body).await?, None)
        .await
}

/// Finder sends its bodies in chunks, and their size in a header of its own.
fn announced_size(request: &DavRequest) -> Option<u64> {
    request
        .header("x-expected-entity-length")
        .and_then(|size| size.parse().ok())
        .or(length_of(&request.headers))
}

/// Refuses an upload that is bound to fail before its body is sent. The commit decides all of this again.
pub async fn check_early(request: &DavRequest, target: &DavTarget, size: u64) -> Result<()> {
    let (volume, inner) = known::admit(request, &target.path).await?;
    match Stamper::standing(&volume, &above(&inner, 1)).await {
        // The caller may be allowed to add files without seeing any.
        Err(e) if e.kind() == ErrorKind::Denied => {}
        Err(e) => return Err(request.explain(&target.path, e).await),
        Ok(standing) if standing.rights.can_edit || target.found.is_none() => {}
        Ok(_) => return Err(Problem::new(Reason::Denied, format!("you may only view {}", target.path))),
    }
    let locks = request.covering(target).await?;
    if let Some(lock) = first_obstacle(locks.iter().map(|(_, lock)| lock), &request.author(), &request.tokens)
    {
        return Err(lock.refusal(&target.path, "is").into());
    }
    let replaced = target.found.as_ref().map_or(0, |file| file.stored().size);
    Ok(request.visitor.space(volume.id()).uploader.check_quota(size, replaced).await?)
}

/// A number that grows whenever a body of unknown size is due for a check. Early ones keep a small quota's refused uploads
/// small, since they count as unfinished.
fn quota_checks(size: u64) -> (Option<u32>, u64) {
    ((size / DAV_SMALL_BODY_SIZE).checked_ilog2(), size / DAV_QUOTA_CHECK_SIZE)
}

/// Stores a whole body without committing it, for a file of about `whole` bytes that replaces `replaced` bytes.
pub async fn receive(
    request: &DavRequest,
    space: &Space,
    (whole, replaced): (u64, u64),
    body: Body,
) -> Result<Content> {
    let size = announced_size(request);
    let counted =
        stream::try_unfold((upload_bytes(body), 0), move |(mut body, before): (_, u64)| async move {
            let cut_off = |e: Error| Error::invalid(e.message());
            let Some(bytes) = body.try_next().await.map_err(cut_off)? else { return Ok::<_, Error>(None) };
            let after = before + bytes.len() as u64;
            if after > size.unwrap_or(0) && quota_checks(after) > quota_checks(before) {
                space.uploader.check_quota(after, replaced).await?;
            }
            Ok(Some((bytes, (body, after))))
        });
    let (manifest, receipts) = space.uploader.store_stream(whole, counted.boxed()).await?;
    match size.filter(|size| *size != manifest.size) {
        Some(size) => {
            Err(Problem::invalid(format!("{} of {size} bytes arrived: send it again", manifest.size)))
        }
        None => Ok(Content { manifest, receipts }),
    }
}

/// Makes stored content the target's newest version, if the request's conditions hold at that moment. `first` joins
/// the commit if it is for the same namespace.
pub async fn save(
    request: &DavRequest,
    mut target: DavTarget,
    content: Content,
    first: Option<(NamespaceId, Op)>,
) -> Result<Response> {
    move_aside(request, &mut target).await?;
    let sent_time = request.header("x-oc-mtime").and_then(read_seconds);
    let (modified, mut attempt) = (sent_time.unwrap_or_else(|| now(request)), 1);
    let done = loop {
        let old = (file_at(request, &target)?, request.check(&target).await?);
        match commit(request, &target, old, (&content, modified), first.as_ref()).await {
            Err(e) if has_lost_race(&e) && attempt < DAV_ATTEMPT_COUNT => attempt += 1,
            Err(e) => return Err(request.explain(&target.path, e).await),
            Ok(done) => break done,
        }
        target.found = request.look_up(&target.path).await?;
    };
    let etag = format!("\"{}\"", file_etag(&content.root()));
    let headers = [("etag", etag.clone()), ("oc-etag", etag), ("oc-fileid", file_id(done.inode))];
    let mut response = (target.status_of_write(), headers).into_response();
    let accepted =
        sent_time.map(|_| (HeaderName::from_static("x-oc-mtime"), HeaderValue::from_static("accepted")));
    response.headers_mut().extend(accepted);
    Ok(response)
}

/// Creates an empty file, unless somebody else has just created one.
pub async fn create_empty(request: &DavRequest, target: &DavTarget) -> Result<()> {
    let uploader = &request.visitor.space(request.visitor.home).uploader;
    let (manifest, receipts) = uploader.store_stream(0, stream::empty()).await?;
    match commit(
        request,
        target,
        (None, Expect::Absent),
        (&Content { manifest, receipts }, now(request)),
        None,
    )
    .await
    {
        Err(e) if !has_lost_race(&e) => Err(request.explain(&target.path, e).await),
        _ => Ok(()),
    }
}

async fn commit(
    request: &DavRequest,
    target: &DavTarget,
    (old, expect): (Option<&Entry>, Expect),
    (content, modified): (&Content, Nanos),
    first: Option<&(NamespaceId, Op)>,
) -> types::Result<Done> {
    let (volume, inner) = known::admit(request, &target.path).await?;
    let version = |expect, attributes| {
        let Content { manifest, receipts } = content.clone();
        Op::CommitVersion {
            path: inner.clone(),
            expect,
            content: NewContent::File { manifest, receipts },
            attributes,
        }
    };
    let op = match old {
        Some(old) => {
            let attributes =
                with_checksum(request, Attributes { modified, ..old.attributes.clone() }, content);
            match old.content_root == content.root() {
                true => Op::SetAttributes {
                    path: inner.clone(),
                    expect: Expect::Version(old.inode, old.version),
                    attributes,
                },
                false => version(expect, attributes),
            }
        }
        None => {
            let new = with_checksum(request, Attributes::at(modified), content);
            let continued =
                |old: &Entry| Some(vec![version(Expect::Inode(old.inode), safe_save::merge(old, &new))]);
            if let Some(done) = safe_save::revive(request, &volume, &inner, continued).await? {
                return Ok(done);
            }
            version(expect, new)
        }
    };
    let first = first.filter(|(namespace, _)| *namespace == volume.id()).map(|(_, op)| op.clone());
    let done = volume.apply_together(first.into_iter().chain([op]).collect()).await;
    Ok(done.map_err(|e| reword(e, &inner, &target.path))?.pop().expect("each change has a result"))
}

/// Keeps the checksum by which a client will recognise this content, if there is room.
fn with_checksum(request: &DavRequest, attributes: Attributes, content: &Content) -> Attributes {
    let (mut noted, sum) =
        (attributes.clone(), request.header("oc-checksum").filter(|sum| sum.len() <= DAV_CHECKSUM_SIZE_MAX));
    noted.xattrs.extend(
        sum.map(|sum| {
            (CHECKSUM_ATTRIBUTE.to_owned(), format!("{} {sum}", file_etag(&content.root())).into())
        }),
    );
    if noted.check().is_ok() { noted } else { attributes }
}

/// The file that is about to be replaced.
fn file_at<'a>(request: &DavRequest, target: &'a DavTarget) -> Result<Option<&'a Entry>> {
    if target.is_folder() {
        let problem =
            Problem::new(Reason::Exists, format!("{} is a folder: choose another name", target.path));
        return Err(problem.with_status(StatusCode::METHOD_NOT_ALLOWED));
    }
    request.check_overwrite(target)?;
    Ok(target.found.as_ref().map(|file| file.stored()))
}

pub fn now(request: &DavRequest) -> Nanos {
    request.app.config.env.clock.wall().into()
}

/// Seconds since 1970, which iOS sends with a fraction.
pub fn read_seconds(text: &str) -> Option<Nanos> {
    let seconds = text.parse::<f64>().ok().filter(|seconds| seconds.is_finite())?;
    Some(Nanos(((seconds * 1000.0).round() as i64).saturating_mul(1_000_000)))
}
