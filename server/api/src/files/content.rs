//! Downloads, range reads and uploads of file content.
//!
//! Owns: preventing uploaded content from running in this site's origin.

pub mod batch;
pub mod pieces;

use std::ops::Range;
use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use client::{Blocks, Download, FileState, PlanSource, Uploaded};
use front::download::{disposition, inline_media_type};
use front::{Conditions, Payload, Unmet, Validators};
use futures::stream::{self, BoxStream, Stream, StreamExt, TryStreamExt};
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use proto::files::FileRef;
use proto::namespace::{Attributes, Entry as FileEntry, Kind, Opened, Version};
use serde::Deserialize;
use tokio::sync::mpsc;
use types::{Error, ErrorKind, InodeId, Name, Nanos, Path, VersionId, reason};
use utoipa::IntoParams;

use crate::app::App;
use crate::files::entries::{Entry, etag};
use crate::limits::{DOWNLOAD_QUEUE_COUNT_MAX, WEB_ANCHORED_SIZE_MAX};
use crate::problem::{Problem, Reason, Result};
use crate::request::anchor::Anchor;
use crate::request::checksums::mismatch_in;
use crate::request::input::QueryParams;
use crate::request::person::{Person, Space};
use crate::request::visitor::Visitor;
use crate::shares::recent_downloads::allowance;

/// Selects a file version.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ContentParameters {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// Absolute path of the file.
    path: String,
    /// The version. Defaults to the newest.
    version: Option<u64>,
    /// If present, serve the file as an attachment.
    download: Option<String>,
    /// The name to serve it under. Defaults to the file's own.
    name: Option<String>,
}

/// Downloads a file. Supports `Range`, `If-Range`, `If-Match` and `If-None-Match`.
#[utoipa::path(
    get, path = "/content", tag = "files", params(ContentParameters),
    responses(
        (status = 200, description = "The full content", content_type = "application/octet-stream", body = Vec<u8>),
        (status = 206, description = "The requested range", content_type = "application/octet-stream", body = Vec<u8>),
        (status = 304, description = "Not modified"),
        (status = 416, description = "Range not satisfiable"),
        Problem,
    )
)]
pub async fn read(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    QueryParams(params): QueryParams<ContentParameters>,
    method: Method,
    headers: HeaderMap,
) -> Result<Response> {
    let (space, path) = visitor.find(params.ns.as_deref(), Some(&params.path)).await?;
    let mut name = path.split_last().map(|(_, name)| name.to_string()).unwrap_or_default();
    if visitor.link_target.is_some_and(|target| target.is_file) {
        name = visitor.describe_file(&space, path.clone()).await?.map_or(name, |found| found.entry.name);
    }
    let logged = visitor.logged_path(&path, &name);
    if method != Method::HEAD {
        let may_continue =
            [header::RANGE, header::IF_NONE_MATCH].iter().any(|name| headers.contains_key(name));
        visitor.check_download(&logged, may_continue).await?;
    }
    let opened = open(&visitor, &space, &path, params.version.map(VersionId)).await?;
    if let Some(requested) = &params.name {
        name = Name::parse(requested)?.into();
    }
    let etag = opened.version.content_root.to_string();
    let served = Served { opened, etag, name, path: logged, is_download: params.download.is_some() };
    serve(&app, &visitor, served, &method, &headers).await
}

/// A version that is about to be sent.
pub struct Served {
    /// The version to send.
    pub opened: Opened,
    /// Without quotation marks.
    pub etag: String,
    /// What a download is called.
    pub name: String,
    /// For a link's log.
    pub path: String,
    /// As an attachment.
    pub is_download: bool,
}

/// Responds with a version, or the requested range of it, if the request's conditions hold.
pub async fn serve(
    app: &App,
    visitor: &Visitor,
    served: Served,
    method: &Method,
    headers: &HeaderMap,
) -> Result<Response> {
    let Served { opened, etag: tag, name, path, is_download } = served;
    let opened = with_content(opened)?;
    let mut response = Response::new(Body::empty());
    let response_headers = response.headers_mut();
    serve_safely(response_headers, &name, &opened.version.attributes.media_type, is_download);
    response_headers.insert(header::ACCEPT_RANGES, HeaderValue::from_static("bytes"));
    insert(response_headers, header::ETAG, &format!("\"{tag}\""));
    let (conditions, current) = (Conditions::of(headers), Validators { etag: &tag, modified: None });
    match conditions.check_read(current, app.config.env.clock.wall()) {
        Ok(()) => {}
        Err(Unmet::Changed) => return Err(changed(&path)),
        Err(Unmet::Unchanged) => {
            *response.status_mut() = StatusCode::NOT_MODIFIED;
            return Ok(response);
        }
    }
    let (size, span) =
        (opened.version.size, conditions.range.filter(|_| conditions.if_range_matches(current)));
    let range = match span.map(|span| front::range::resolve(span, size)) {
        None => 0..size,
        Some(Some(range)) => {
            let text = format!("bytes {}-{}/{size}", range.start, range.end - 1);
            *response.status_mut() = StatusCode::PARTIAL_CONTENT;
            insert(response.headers_mut(), header::CONTENT_RANGE, &text);
            range
        }
        Some(None) => {
            insert(response.headers_mut(), header::CONTENT_RANGE, &format!("bytes */{size}"));
            *response.status_mut() = StatusCode::RANGE_NOT_SATISFIABLE;
            return Ok(response);
        }
    };
    response.headers_mut().insert(header::CONTENT_LENGTH, HeaderValue::from(range.end - range.start));
    if method != Method::HEAD {
        visitor.reader.admit(Payload::Streamed { size: range.end - range.start, file_size: size }).await?;
        let allowed = allowance(&path, size);
        let sent_max = if span.is_some() { allowed } else { 0 };
        let metered = visitor.begin_download(&path, opened.version.content_root, sent_max).await?;
        let (blocks, edges) = (visitor.blocks().clone(), &app.config.edges);
        // What an edge sends from its cache cannot be metered here.
        *response.body_mut() = match edges.wants_plan(headers).filter(|_| metered.is_none()) {
            Some(challenge) => {
                let source = PlanSource::file(Download::open(blocks, opened, range.clone()).await?, range);
                let plan = edges.open_plan(challenge, source, response.headers_mut()).await?;
                response.headers_mut().insert(header::CONTENT_LENGTH, plan.len().into());
                Body::from(plan)
            }
            None => {
                // The last range may finish, but not any number of them that began together.
                let cut = allowed.saturating_add(size);
                let check = move |bytes: Result<Bytes, Error>| -> Result<Bytes, Error> {
                    let bytes = bytes?;
                    match metered.as_ref().is_some_and(|download| download.meter(bytes.len() as u64) >= cut) {
                        true => Err(Error::denied("this download has taken all that it may: start another")),
                        false => Ok(bytes),
                    }
                };
                Body::from_stream(bytes_of(blocks, opened, range).await?.map(check))
            }
        };
    }
    Ok(response)
}

/// Opens a version, by default the newest. A file link always opens its own file, whatever the path.
pub async fn open(
    person: &Person,
    space: &Space,
    path: &Path,
    version: Option<VersionId>,
) -> Result<Opened, Error> {
    with_content(match person.link_target.filter(|target| target.is_file) {
        Some(target) => space.namespace.open_file(&FileRef::Inode(target.inode), version).await?,
        None => space.namespace.open_version(path, version).await?,
    })
}

/// Refuses a symbolic link, which has a size but no bytes.
pub(super) fn with_content(opened: Opened) -> Result<Opened, Error> {
    match opened.version.target.is_empty() {
        true => Ok(opened),
        false => Err(Error::invalid("this is a symbolic link, which has no content: open what it points to")),
    }
}

/// Sets headers so that browsers display only passive content, isolated from our origin.
pub(super) fn serve_safely(headers: &mut HeaderMap, name: &str, declared: &str, is_download: bool) {
    let media_type = crate::files::entries::media_type(name, declared);
    let inline_type = inline_media_type(&media_type).filter(|_| !is_download);
    insert(headers, header::CONTENT_TYPE, inline_type.unwrap_or("application/octet-stream"));
    insert(headers, header::CONTENT_DISPOSITION, &disposition(name, inline_type.is_some()));
    // Browsers' PDF viewers do not work in a sandbox.
    if inline_type != Some("application/pdf") {
        insert(
            headers,
            header::CONTENT_SECURITY_POLICY,
            "sandbox; default-src 'none'; img-src 'self'; media-src 'self'",
        );
    }
}

pub(super) fn insert(headers: &mut HeaderMap, name: header::HeaderName, value: &str) {
    if let Ok(value) = HeaderValue::from_bytes(value.as_bytes()) {
        headers.insert(name, value);
    }
}

/// Streams a version, with the same read-ahead as a download.
pub async fn bytes_of(
    blocks: Arc<Blocks>,
    opened: Opened,
    range: Range<u64>,
) -> Result<impl Stream<Item = Result<Bytes, Error>> + Send + 'static, Error> {
    let download = Download::open(blocks, opened, range.clone()).await?;
    let (sender, mut receiver) = mpsc::channel(DOWNLOAD_QUEUE_COUNT_MAX);
    env::task::spawn(async move {
        let mut bytes = std::pin::pin!(download.read(range));
        while let Ok(room) = sender.reserve().await
            && let Some(next) = bytes.next().await
        {
            room.send(next);
        }
    });
    Ok(stream::poll_fn(move |context| receiver.poll_recv(context)))
}

/// An upload's destination.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct Target {
    /// Namespace id or anchor. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// Absolute path of the file; the folder must exist.
    path: String,
    /// Modification time, in milliseconds since 1970. Defaults to now.
    modified: Option<i64>,
}

/// Uploads a file, creating a new version if it exists. `If-None-Match: *` prevents overwriting, and
/// `If-Match` overwrites only the given content.
#[utoipa::path(
    put, path = "/content", tag = "files",
    params(
        Target,
        ("If-Match" = Option<String>, Header, description = "The quoted ETag of the content to overwrite"),
        ("If-None-Match" = Option<String>, Header, description = "`*` to prevent overwriting"),
    ),
    request_body(content = Vec<u8>, content_type = "application/octet-stream"),
    responses((status = 200, body = Entry), Problem)
)]
pub async fn write(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    QueryParams(target): QueryParams<Target>,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<Entry>> {
    // Otherwise the part would replace the whole file (RFC 9110, section 14.5).
    if headers.contains_key(header::CONTENT_RANGE) {
        return Err(Problem::invalid("this takes the whole file: to send it in parts, use /uploads"));
    }
    if let Some(link) = visitor.link_target.filter(|link| link.is_file) {
        return write_shared_file(&app, &visitor, link.inode, (&target, &headers), body).await;
    }
    let is_anchored = target.ns.as_ref().is_some_and(|ns| ns.parse::<Anchor>().is_ok());
    let body = if is_anchored { receive_whole(body).await? } else { body };
    let (space, path) = visitor.find(target.ns.as_deref(), Some(&target.path)).await?;
    let existing = check_target(&space, &path, &headers).await?;
    let declared = UploadMetadata {
        modified: target.modified,
        media_type: declared_type(&headers),
        size: length_of(&headers),
    };
    let uploaded = put_bytes(&visitor, (&space, &path), existing, declared, upload_bytes(body)).await;
    // An upload-only caller cannot see the existing file.
    let visible_entry = space.namespace.look_for(&path).await;
    if let (Err(problem), Ok(Some(now))) = (&uploaded, &visible_entry)
        && problem.code() == Reason::Conflict
    {
        // Another writer has come first.
        check_conditions(&headers, &path, Some(now))?;
    }
    Ok(Json(entry_of((&space, &path), uploaded?, visible_entry?).await?.into()))
}

/// A folder may move while a file is on its way, so it is looked for only once all has arrived.
async fn receive_whole(body: Body) -> Result<Body> {
    let (mut pieces, mut whole) = (upload_bytes(body), Vec::new());
    while let Some(piece) = pieces.try_next().await? {
        if whole.len() + piece.len() > WEB_ANCHORED_SIZE_MAX {
            let text =
                format!("with an anchor, this takes at most {WEB_ANCHORED_SIZE_MAX} bytes: use /uploads");
            return Err(Problem::new(Reason::TooLarge, text));
        }
        whole.extend_from_slice(&piece);
    }
    Ok(Body::from(whole))
}

/// Describes the version that an upload stored. The `current` entry may be a later writer's, whose ETag would let the
/// caller overwrite that version unseen.
async fn entry_of(
    (space, path): (&Space, &Path),
    Uploaded { version, size, .. }: Uploaded,
    current: Option<FileEntry>,
) -> Result<FileEntry> {
    match current {
        Some(current) if current.version == version => return Ok(current),
        Some(current) if current.kind == Kind::File => {
            match space.namespace.open_version(path, Some(version)).await {
                Ok(Opened { version: Version { committed, content_root, attributes, .. }, .. }) => {
                    return Ok(FileEntry {
                        version,
                        size,
                        changed: committed,
                        content_root,
                        attributes,
                        ..current
                    });
                }
                Err(e) if e.kind() == ErrorKind::NotFound => {}
                Err(e) => return Err(e.into()),
            }
        }
        _ => {}
    }
    let name = path.split_last().map(|(_, name)| name.to_string()).unwrap_or_default();
    Ok(FileEntry { version, size, ..FileEntry::new(&name, InodeId(0), Kind::File) })
}

/// An upload's bytes. `Unavailable` if it is cut off or stalls; `Invalid` at its end if a checksum is wrong.
pub fn upload_bytes(body: Body) -> BoxStream<'static, Result<Bytes, Error>> {
    body.into_data_stream()
        .map_err(|e| {
            mismatch_in(&e).unwrap_or_else(|| Error::unavailable(format!("the upload was interrupted: {e}")))
        })
        .boxed()
}

/// Client-supplied metadata of an upload.
struct UploadMetadata<'a> {
    modified: Option<i64>,
    media_type: &'a str,
    size: Option<u64>,
}

/// Saves a new version of a file that is shared by itself. The node finds its path, which the caller is never told.
async fn write_shared_file(
    app: &App,
    visitor: &Visitor,
    inode: InodeId,
    (target, headers): (&Target, &HeaderMap),
    body: Body,
) -> Result<Json<Entry>> {
    let file = proto::files::FindFile { inode, hint: visitor.home };
    let proto::files::FileAccess { namespace, entry, .. } = visitor.find_file(file).await?;
    let view = proto::namespace::View { namespace, freshness: proto::namespace::Freshness::Linearizable };
    let located = app.config.cluster.ask(inode.slot(), &proto::drive::Locate { view, inode }).await?;
    let (path, shown) = (located.path.unwrap_or_else(Path::root), Path::parse(&format!("/{}", entry.name))?);
    if ![&Path::root(), &shown].contains(&&Path::parse(&target.path)?) {
        return Err(Problem::new(
            Reason::Denied,
            format!("you may only save new versions of {}", entry.name),
        ));
    }
    check_conditions(headers, &shown, Some(&entry))?;
    visitor.followed.note(&path, shown.clone());
    let (space, attributes) = (
        visitor.space(namespace),
        attributes(visitor, Some(&entry), target.modified, declared_type(headers)),
    );
    space.uploader.upload_stream(upload_bytes(body), &path, &FileState::Present(entry), attributes).await?;
    visitor.record_upload(&shown.to_string()).await;
    Ok(Json(visitor.find_file(file).await?.entry.into()))
}

/// Stores bytes as the newest version of a file. `existing` is the existing entry, if any.
async fn put_bytes(
    visitor: &Visitor,
    (space, path): (&Space, &Path),
    existing: Option<FileEntry>,
    declared: UploadMetadata<'_>,
    bytes: impl Stream<Item = Result<Bytes, Error>> + Send,
) -> Result<Uploaded> {
    let attributes = attributes(visitor, existing.as_ref(), declared.modified, declared.media_type);
    let state = FileState::of(path, existing)?;
    if let Some(size) = declared.size {
        check_quota(space, &state, size).await?;
    }
    let uploaded = space.uploader.upload_stream(bytes, path, &state, attributes).await?;
    visitor.record_upload(&path.to_string()).await;
    Ok(uploaded)
}

/// Attributes for new content. Unspecified ones are preserved.
pub fn attributes(
    person: &Person,
    existing: Option<&FileEntry>,
    modified: Option<i64>,
    declared: &str,
) -> Attributes {
    let current = existing.map(|entry| entry.attributes.clone()).unwrap_or_default();
    let now = || Nanos::from(person.cluster.env.clock.wall());
    let modified = modified.map_or_else(now, |millis| Nanos(millis.saturating_mul(1_000_000)));
    let media_type = if declared == "application/octet-stream" { String::new() } else { declared.to_owned() };
    Attributes { modified, media_type, ..current }
}

/// Checks the quota before the upload, allowing for the file it replaces.
pub async fn check_quota(space: &Space, state: &FileState, size: u64) -> Result<()> {
    let free = match state {
        FileState::Present(entry) => entry.size,
        FileState::Absent => 0,
    };
    space.uploader.check_quota(size, free).await.map_err(|e| match e.kind() {
        ErrorKind::Conflict => Problem::recoded(Reason::NoRoom, &e),
        _ => e.into(),
    })
}

/// The size that a request announces for its body.
pub fn length_of(headers: &HeaderMap) -> Option<u64> {
    headers.get(header::CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
}

fn declared_type(headers: &HeaderMap) -> &str {
    headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

/// Evaluates `If-Match` and `If-None-Match`.
fn check_conditions(headers: &HeaderMap, path: &Path, existing: Option<&FileEntry>) -> Result<()> {
    let tag = existing.map(|entry| etag(&entry.content_root));
    Conditions::of(headers).check_write(tag.as_deref()).map_err(|unmet| refusal(unmet, path, existing))
}

/// Why an upload may not replace what is there.
fn refusal(unmet: Unmet, path: &Path, existing: Option<&FileEntry>) -> Problem {
    let problem = match unmet {
        Unmet::Unchanged => {
            Problem::new(Reason::Exists, format!("{path} exists")).because(reason::name_taken(&path))
        }
        Unmet::Changed => changed(path),
    };
    problem
        .with_etag(existing.filter(|entry| entry.kind == Kind::File).map(|entry| etag(&entry.content_root)))
}

/// The entry that an upload would replace, if the request's conditions hold for it.
pub async fn check_target(space: &Space, path: &Path, headers: &HeaderMap) -> Result<Option<FileEntry>> {
    match space.namespace.stat(path).await {
        Ok(existing) => check_conditions(headers, path, existing.as_ref()).map(|()| existing),
        // The caller may be allowed to add a file without seeing any, but not to replace one.
        Err(e) if e.kind() == ErrorKind::Denied && check_conditions(headers, path, None).is_ok() => Ok(None),
        Err(e) => Err(e.into()),
    }
}

pub(super) fn changed(path: &impl std::fmt::Display) -> Problem {
    Problem::new(Reason::Changed, format!("{path} has changed: reload it"))
}

/// A response served as a named attachment.
pub fn attachment(name: &str, media_type: &'static str, body: Body) -> Response {
    let mut response = body.into_response();
    insert(response.headers_mut(), header::CONTENT_TYPE, media_type);
    insert(response.headers_mut(), header::CONTENT_DISPOSITION, &disposition(name, false));
    response
}
