//! Office documents as PDFs, for the viewer.

use axum::response::{IntoResponse, Response};
use front::Conditions;
use http::{HeaderMap, Method, StatusCode, header};
use types::ChunkId;

use crate::problem::{Problem, Result};
use crate::request::input::QueryParams;
use crate::request::place::Place;
use crate::request::visitor::Visitor;

/// Returns the newest version of an Office document as a PDF, converting it first if necessary. `not_found` says why
/// a file has none. Through a link, this counts as a download. Supports `If-None-Match`.
#[utoipa::path(
    get, path = "/preview", tag = "files", params(Place),
    responses(
        (status = 200, description = "The first 500 pages", content((Vec<u8> = "application/pdf"))),
        (status = 304, description = "Not modified"),
        Problem,
    )
)]
pub async fn read(
    visitor: Visitor,
    QueryParams(place): QueryParams<Place>,
    method: Method,
    headers: HeaderMap,
) -> Result<Response> {
    let (space, path) = visitor.find(place.ns.as_deref(), place.path.as_deref()).await?;
    let found = visitor.describe_file(&space, path.clone()).await?;
    let entry = found.ok_or_else(|| Problem::not_found("the file does not exist"))?.entry;
    let tag = |content: &ChunkId| format!("{content}-pdf");
    let validator = |content: &ChunkId| [(header::ETAG, format!("\"{}\"", tag(content)))];
    if Conditions::of(&headers).is_cached(&tag(&entry.content_root)) {
        return Ok((StatusCode::NOT_MODIFIED, validator(&entry.content_root)).into_response());
    }
    let counted = (method != Method::HEAD).then(|| visitor.logged_path(&path, &entry.name));
    let fetch = async { Ok(visitor.cluster.fetch_preview(space.namespace.id(), entry.inode).await?) };
    let (content, pdf) =
        visitor.view(counted.as_deref(), fetch, |(content, _): &(ChunkId, _)| *content).await?;
    visitor.reader.admit(front::Payload::Whole(pdf.len())).await?;
    Ok((validator(&content), [(header::CONTENT_TYPE, "application/pdf")], pdf).into_response())
}
