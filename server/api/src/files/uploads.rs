//! Resumable uploads using tus 1.0.0 (tus.io).
//!
//! Owns: translating tus to cluster requests, and keeping each upload private to its sender.
//! Knows nothing of: upload storage.

mod destination;
mod locks;

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{FromRequestParts, Path as Address, State};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use bytes::Bytes;
use client::drive::UPLOAD_NAME;
use client::{FileState, Kept, Resumed};
use futures::future::ready;
use futures::stream::{BoxStream, StreamExt};
use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use proto::objects::Content;
use serde::{Deserialize, Serialize};
use types::limits::RESUMABLE_TIME_MAX;
use types::{Error, ErrorKind, Millis, NamespaceId, Path, VersionId, reason};
use utoipa::ToSchema;

use crate::app::App;
use crate::files::content::{attributes, bytes_of, check_quota, check_target, length_of, open, upload_bytes};
use crate::limits::RESUMABLE_SIZE_MAX;
use crate::problem::{Problem, Reason, Result};
use crate::request::anchor::Anchor;
use crate::request::checksums::StatedChecksums;
use crate::request::input::JsonBody;
use crate::request::link_key::{BASE, LinkKey};
use crate::request::person::{Person, Space};
use crate::request::visitor::Visitor;
use destination::METADATA;
pub use locks::UploadLocks;

/// The version of the protocol.
const VERSION: HeaderValue = HeaderValue::from_static("1.0.0");
const RESUMABLE: HeaderName = HeaderName::from_static("tus-resumable");
/// The header that lists the supported versions.
const SUPPORTED_VERSIONS: HeaderName = HeaderName::from_static("tus-version");
const OFFSET: HeaderName = HeaderName::from_static("upload-offset");
const LENGTH: HeaderName = HeaderName::from_static("upload-length");
const EXPIRES: HeaderName = HeaderName::from_static("upload-expires");
/// The content type of upload data.
const BYTES: &str = "application/offset+octet-stream";

/// The unguessable id at the end of an upload's URL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct UploadId {
    namespace: NamespaceId,
    secret: u128,
}

impl fmt::Display for UploadId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{:032x}", self.namespace, self.secret)
    }
}

impl FromStr for UploadId {
    type Err = Problem;

    fn from_str(text: &str) -> Result<Self> {
        let read = |(namespace, secret): (&str, &str)| {
            let namespace = NamespaceId(namespace.parse().ok()?);
            Some(Self { namespace, secret: u128::from_str_radix(secret, 16).ok()? })
        };
        text.split_once('-').and_then(read).ok_or_else(|| Problem::not_found("there is no such upload"))
    }
}

impl UploadId {
    /// The upload's name in the cluster. It differs per user and does not reveal the id to others who can
    /// list the namespace.
    fn name(self, person: &Person) -> String {
        let link = person.link_target.map(|_| person.device.to_string()).unwrap_or_default();
        let text = format!("{:032x} {} {link}", self.secret, person.login.as_str());
        blake3::hash(text.as_bytes()).to_hex().to_string()
    }
}

/// Extractor that requires a supported tus version.
pub struct TusVersion;

impl<S: Sync> FromRequestParts<S> for TusVersion {
    type Rejection = Response;

    async fn from_request_parts(head: &mut Parts, _: &S) -> Result<Self, Response> {
        if head.headers.get(RESUMABLE) == Some(&VERSION) {
            return Ok(Self);
        }
        let text = "the request needs the header 'Tus-Resumable: 1.0.0'";
        let mut response = respond(Err(Problem::new(Reason::Changed, text)));
        response.headers_mut().insert(SUPPORTED_VERSIONS, VERSION);
        Err(response)
    }
}

/// Applies `X-HTTP-Method-Override`, with which clients that cannot send PATCH or DELETE use POST.
pub fn override_method(head: &mut Parts) {
    let is_upload = head.uri.path().strip_prefix(BASE).is_some_and(|path| path.starts_with("/uploads"));
    let wanted =
        head.headers.get("x-http-method-override").filter(|_| is_upload && head.method == Method::POST);
    if let Some(method) = wanted.and_then(|name| Method::from_bytes(name.as_bytes()).ok()) {
        head.method = method;
    }
}

/// Describes the supported tus features.
#[utoipa::path(options, path = "/uploads", tag = "uploads", responses((status = 204, description = "tus 1.0.0")))]
pub async fn describe() -> Response {
    let extensions = HeaderValue::from_static("creation,creation-with-upload,expiration,termination");
    let headers = [
        (SUPPORTED_VERSIONS, VERSION),
        (HeaderName::from_static("tus-extension"), extensions),
        (HeaderName::from_static("tus-max-size"), RESUMABLE_SIZE_MAX.into()),
    ];
    respond(Ok((StatusCode::NO_CONTENT, headers).into_response()))
}

/// Starts a resumable upload (tus 1.0.0). `Upload-Metadata` takes `path` and optionally `ns`, `modified`,
/// `filetype` and `replace` (`false` prevents overwriting). `If-Match` and `If-None-Match` are evaluated on
/// completion.
#[utoipa::path(
    post, path = "/uploads", tag = "uploads",
    params(
        ("Tus-Resumable" = String, Header, description = "1.0.0"),
        ("Upload-Length" = u64, Header, description = "File size in bytes"),
        ("Upload-Metadata" = String, Header, description = "Names and values in Base64"),
    ),
    request_body(content = Vec<u8>, content_type = "application/offset+octet-stream", description = "The first bytes, or none"),
    responses((status = 201, description = "`Location` is the upload URL"), Problem)
)]
pub async fn begin(
    _: TusVersion,
    State(app): State<Arc<App>>,
    visitor: Visitor,
    link: Option<Extension<LinkKey>>,
    headers: HeaderMap,
    body: Body,
) -> Response {
    let id = match create(&app, &visitor, &headers).await {
        Ok(id) => id,
        Err(problem) => return respond(Err(problem)),
    };
    let address = format!("uploads/{id}");
    let address = link.map_or_else(|| format!("{BASE}/{address}"), |link| link.address(&address));
    // An empty file completes immediately.
    let has_bytes = has_upload_data(&headers) || number_header(&headers, &LENGTH) == Some(0);
    let added = match has_bytes {
        true => receive(app, visitor, (id, 0), headers, body).await,
        false => Ok(offset_headers(&app, 0)),
    };
    respond(added.map(|reply_headers| {
        (StatusCode::CREATED, [(header::LOCATION, address)], reply_headers).into_response()
    }))
}

async fn create(app: &App, visitor: &Visitor, headers: &HeaderMap) -> Result<UploadId> {
    let length = number_header(headers, &LENGTH)
        .ok_or_else(|| Problem::invalid("Upload-Length must be the file size in bytes"))?;
    if length > RESUMABLE_SIZE_MAX {
        let text = format!("at most {RESUMABLE_SIZE_MAX} bytes can be sent this way: use PUT {BASE}/content");
        return Err(Problem::new(Reason::TooLarge, text));
    }
    let mut fields = destination::save_headers(headers)?;
    let (headers, target) = (destination::restore_headers(&fields), destination::target(headers)?);
    let (space, path) = visitor.find(target.ns.as_deref(), Some(&target.path)).await?;
    let existing = check_target(&space, &path, &headers).await?;
    if existing.is_none() {
        check_folder(&space, &path).await?;
    }
    let state = FileState::of(&path, existing)?;
    let secret = u128::from_be_bytes(app.config.env.random.bytes());
    let id = UploadId { namespace: space.namespace.id(), secret };
    let name = id.name(visitor);
    app.keeper.forget_old(id.namespace, &name).await?;
    check_quota(&space, &state, length).await?;
    fields.extend(path.split_last().map(|(_, name)| (UPLOAD_NAME.to_owned(), name.to_string())));
    space.uploader.begin(&name, length, fields).await?;
    Ok(id)
}

/// Fails early if the folder does not exist. An upload-only caller finds out on completion.
async fn check_folder(space: &Space, path: &Path) -> Result<()> {
    let Some((folder, _)) = path.split_last() else { return Ok(()) };
    match space.namespace.stat(&folder).await {
        Ok(None) => Err(Problem::not_found(format!("the folder {folder} does not exist"))
            .because(reason::missing(&folder))),
        Err(e) if e.kind() != ErrorKind::Denied => Err(e.into()),
        _ => Ok(()),
    }
}

/// Returns an upload's current offset.
#[utoipa::path(
    head, path = "/uploads/{id}", tag = "uploads", params(("id" = String, Path)),
    responses((status = 200, description = "`Upload-Offset` is the number of bytes received"), Problem)
)]
pub async fn status(
    _: TusVersion,
    State(app): State<Arc<App>>,
    visitor: Visitor,
    Address(id): Address<String>,
) -> Response {
    let status = async {
        let id: UploadId = id.parse()?;
        let name = id.name(&visitor);
        // A client asks only after it has stopped sending, so first persist the data in flight.
        let _guard = app.upload_locks.acquire(&name).await;
        let stored_upload = app.keeper.find(id.namespace, &name).await?;
        let mut reply_headers = offset_headers(&app, app.keeper.offset(&stored_upload).await?);
        reply_headers.insert(LENGTH, stored_upload.length.into());
        reply_headers.insert(EXPIRES, expiry(stored_upload.changed));
        reply_headers.extend(
            destination::restore_headers(&stored_upload.fields)
                .remove(METADATA)
                .map(|metadata| (METADATA, metadata)),
        );
        Ok(reply_headers.into_response())
    };
    respond(status.await)
}

/// Continues an upload at `Upload-Offset`. Received data is kept even if the connection drops, and the last
/// byte commits the file.
#[utoipa::path(
    patch, path = "/uploads/{id}", tag = "uploads",
    params(
        ("id" = String, Path),
        ("Tus-Resumable" = String, Header, description = "1.0.0"),
        ("Upload-Offset" = u64, Header, description = "Number of bytes already uploaded"),
    ),
    request_body(content = Vec<u8>, content_type = "application/offset+octet-stream"),
    responses((status = 204, description = "`Upload-Offset` is the number of bytes received"), Problem)
)]
pub async fn append(
    _: TusVersion,
    State(app): State<Arc<App>>,
    visitor: Visitor,
    Address(id): Address<String>,
    headers: HeaderMap,
    body: Body,
) -> Response {
    let append = async {
        if !has_upload_data(&headers) {
            let problem = Problem::invalid(format!("the request needs the header 'Content-Type: {BYTES}'"));
            return Err(problem.with_status(StatusCode::UNSUPPORTED_MEDIA_TYPE));
        }
        let offset = number_header(&headers, &OFFSET)
            .ok_or_else(|| Problem::invalid("Upload-Offset must be the number of bytes already uploaded"))?;
        let reply_headers = receive(app, visitor, (id.parse()?, offset), headers, body).await?;
        Ok((StatusCode::NO_CONTENT, reply_headers).into_response())
    };
    respond(append.await)
}

/// Aborts an upload and discards its data.
#[utoipa::path(
    delete, path = "/uploads/{id}", tag = "uploads", params(("id" = String, Path)),
    responses((status = 204, description = "Deleted"), Problem)
)]
pub async fn terminate(
    _: TusVersion,
    State(app): State<Arc<App>>,
    visitor: Visitor,
    Address(id): Address<String>,
) -> Response {
    let terminate = async {
        let id: UploadId = id.parse()?;
        let name = id.name(&visitor);
        let _guard = app.upload_locks.acquire(&name).await;
        let stored_upload = app.keeper.find(id.namespace, &name).await?;
        visitor.space(id.namespace).uploader.abort_upload(&stored_upload).await?;
        Ok(StatusCode::NO_CONTENT.into_response())
    };
    respond(terminate.await)
}

/// A range to copy from an existing version.
#[derive(Clone, Debug, Deserialize, ToSchema)]
pub struct Copied {
    /// The upload's current offset.
    offset: u64,
    /// The source version of the target file.
    version: u64,
    /// Start offset in that version.
    start: u64,
    /// End offset, exclusive.
    end: u64,
}

/// An upload's progress.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct UploadProgress {
    /// The current offset.
    offset: u64,
}

/// Continues an upload with a range from an existing version of the file, without sending the data.
#[utoipa::path(
    post, path = "/uploads/{id}/copy", tag = "uploads", params(("id" = String, Path)), request_body = Copied,
    responses((status = 200, body = UploadProgress), Problem)
)]
pub async fn copy(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    Address(id): Address<String>,
    JsonBody(payload): JsonBody<Copied>,
) -> Result<Json<UploadProgress>> {
    let Copied { offset, version, start, end } = payload;
    let id: UploadId = id.parse()?;
    let stored_upload = app.keeper.find(id.namespace, &id.name(&visitor)).await?;
    let target = destination::target(&destination::restore_headers(&stored_upload.fields))?;
    let (space, path) = visitor.find(target.ns.as_deref(), Some(&target.path)).await?;
    let opened = open(&visitor, &space, &path, Some(VersionId(version))).await?;
    let size = opened.version.size;
    if start > end || end > size {
        return Err(Problem::invalid(format!("the range of version {version} must be within 0 to {size}")));
    }
    let bytes = bytes_of(visitor.blocks().clone(), opened, start..end).await?;
    let offset = add(&app, &visitor, (id, offset), Some(end - start), bytes.boxed()).await?;
    Ok(Json(UploadProgress { offset }))
}

/// Receives bytes from `offset` on and returns the new offset.
async fn receive(
    app: Arc<App>,
    visitor: Visitor,
    (id, offset): (UploadId, u64),
    headers: HeaderMap,
    body: Body,
) -> Result<HeaderMap> {
    StatedChecksums::refuse(&headers)?;
    // The request is cancelled with its connection, but the data received must still be persisted.
    let receive = async move {
        let added = add(&app, &visitor, (id, offset), length_of(&headers), upload_bytes(body)).await;
        added.map(|offset| offset_headers(&app, offset))
    };
    let received = env::task::spawn(receive).await;
    received.unwrap_or_else(|e| Err(Error::internal(format!("the upload task failed: {e}")).into()))
}

async fn add(
    app: &App,
    visitor: &Visitor,
    (id, offset): (UploadId, u64),
    incoming_size: Option<u64>,
    bytes: BoxStream<'static, Result<Bytes, Error>>,
) -> Result<u64> {
    let name = id.name(visitor);
    let upload_guard = app.upload_locks.acquire(&name).await;
    let stored_upload = app.keeper.find(id.namespace, &name).await?;
    let (length, is_done) = (stored_upload.length, stored_upload.is_done());
    let rest = length.saturating_sub(offset);
    if incoming_size.is_some_and(|incoming_size| incoming_size > rest) {
        return Err(Problem::invalid(format!("the data exceeds the declared length of {length} bytes")));
    }
    if is_done && offset == length {
        return Ok(length);
    }
    let wrong_offset = |found| {
        Problem::new(
            Reason::Conflict,
            format!("the upload has {found} bytes: resume from that offset, not from {offset}"),
        )
    };
    if is_done {
        return Err(wrong_offset(length));
    }
    let space = visitor.space(id.namespace);
    let mut upload = space.uploader.resume(&app.keeper, stored_upload.clone()).await?;
    if upload.offset() != offset {
        return Err(wrong_offset(upload.offset()));
    }
    let bytes = bytes.take_until(upload_guard.superseded()).scan(rest, |rest, bytes| {
        let bytes = bytes.map(|bytes| bytes.slice(..bytes.len().min(*rest as usize)));
        *rest -= bytes.as_ref().map_or(0, |bytes| bytes.len() as u64);
        ready(Some(bytes))
    });
    match upload.add(bytes.boxed()).await? {
        None => Ok(upload.offset()),
        Some(content) => {
            commit(visitor, &stored_upload, upload, content).await?;
            Ok(length)
        }
    }
}

/// Commits a complete upload as a file.
async fn commit(
    visitor: &Visitor,
    stored_upload: &Kept,
    upload: Resumed<'_>,
    content: Content,
) -> Result<()> {
    let headers = destination::restore_headers(&stored_upload.fields);
    let target = destination::target(&headers)?;
    let (space, path) = visitor.find(target.ns.as_deref(), Some(&target.path)).await?;
    if space.namespace.id() != stored_upload.namespace {
        let text = format!("{path} is now in a different shared folder: start a new upload");
        // Its anchor leads a new upload there, which a client starts by itself when the old one is not found.
        let is_anchored = target.ns.as_ref().is_some_and(|ns| ns.parse::<Anchor>().is_ok());
        return Err(Problem::new(if is_anchored { Reason::NotFound } else { Reason::Conflict }, text));
    }
    let existing = check_target(&space, &path, &headers).await?;
    let attributes = attributes(visitor, existing.as_ref(), target.modified, &target.media_type);
    let state = FileState::of(&path, existing)?;
    upload.commit(content, &path, &state, attributes).await?;
    visitor.record_upload(&path.to_string()).await;
    Ok(())
}

fn offset_headers(app: &App, offset: u64) -> HeaderMap {
    let expires = expiry(app.config.env.clock.wall());
    HeaderMap::from_iter([(OFFSET, HeaderValue::from(offset)), (EXPIRES, expires)])
}

/// The expiry time of an upload last changed at this time.
fn expiry(changed: Millis) -> HeaderValue {
    let end = Millis(changed.0 + RESUMABLE_TIME_MAX.as_millis() as u64);
    front::date::format(end).try_into().expect("a date is ASCII")
}

fn number_header(headers: &HeaderMap, name: &HeaderName) -> Option<u64> {
    headers.get(name)?.to_str().ok()?.parse().ok()
}

fn has_upload_data(headers: &HeaderMap) -> bool {
    headers.get(header::CONTENT_TYPE).is_some_and(|kind| kind == BYTES)
}

/// Adds the tus headers to every response, including errors.
fn respond(response: Result<Response>) -> Response {
    let mut response = response.into_response();
    response.headers_mut().insert(RESUMABLE, VERSION);
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_upload_expires_a_week_after_the_last_change() {
        assert_eq!(expiry(Millis(1_000)), "Thu, 08 Jan 1970 00:00:01 GMT");
    }

    #[test]
    fn a_url_identifies_an_upload() {
        let id = UploadId { namespace: NamespaceId(7), secret: 255 };
        assert_eq!(id.to_string(), "7-000000000000000000000000000000ff");
        assert_eq!(id.to_string().parse(), Ok(id));
        for text in ["", "7", "7-", "x-ff", "7-xx", "7-ff-1"] {
            assert!(text.parse::<UploadId>().is_err(), "{text}");
        }
    }
}
