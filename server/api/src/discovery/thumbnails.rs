//! Thumbnails of pictures, videos and PDFs.

use axum::response::{IntoResponse, Response};
use front::Conditions;
use http::{HeaderMap, Method, StatusCode, header};
use proto::search::{THUMBNAIL_SIZES, ThumbnailInfo};
use serde::Deserialize;
use types::ChunkId;
use utoipa::IntoParams;

use crate::problem::{Problem, Result};
use crate::request::input::QueryParams;
use crate::request::visitor::Visitor;

/// The only size that a link serves without counting a download.
const TILE_SIZE: u32 = THUMBNAIL_SIZES[0];

/// Selects a thumbnail.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ThumbnailParameters {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// Absolute path of the file.
    path: String,
    /// The longest side in pixels. It is rounded up to 256, 1024 or 2048, which is the maximum. Defaults to 256.
    size: Option<u32>,
}

/// Returns a thumbnail of a file's newest version, generating it first if necessary. `not_found` says why a
/// file has none. Through a link, sizes above 256 count as a download. Supports `If-None-Match`.
#[utoipa::path(
    get, path = "/thumbnail", tag = "files", params(ThumbnailParameters),
    responses(
        (status = 200, description = "The image", content((Vec<u8> = "image/jpeg"), (Vec<u8> = "image/png"))),
        (status = 304, description = "Not modified"),
        Problem,
    )
)]
pub async fn read(
    visitor: Visitor,
    QueryParams(params): QueryParams<ThumbnailParameters>,
    method: Method,
    headers: HeaderMap,
) -> Result<Response> {
    let (space, path) = visitor.find(params.ns.as_deref(), Some(&params.path)).await?;
    let found = visitor.describe_file(&space, path.clone()).await?;
    let entry = found.ok_or_else(|| Problem::missing(&params.path))?.entry;
    if entry.is_dir() {
        return Err(Problem::not_found("a folder has no thumbnail"));
    }
    let size = snap(params.size.unwrap_or(TILE_SIZE));
    let tag = |content: &ChunkId| format!("{content}-{size}");
    let validator = |content: &ChunkId| [(header::ETAG, format!("\"{}\"", tag(content)))];
    if Conditions::of(&headers).is_cached(&tag(&entry.content_root)) {
        return Ok((StatusCode::NOT_MODIFIED, validator(&entry.content_root)).into_response());
    }
    let counted =
        (size > TILE_SIZE && method != Method::HEAD).then(|| visitor.logged_path(&path, &entry.name));
    let fetch = async { Ok(visitor.cluster.fetch_thumbnail(space.namespace.id(), entry.inode, size).await?) };
    let (info, image) =
        visitor.view(counted.as_deref(), fetch, |(info, _): &(ThumbnailInfo, _)| info.content_root).await?;
    // The file may have changed since it was looked up, so derive the headers from the content actually
    // rendered.
    Ok((validator(&info.content_root), [(header::CONTENT_TYPE, passive_type(&info))], image).into_response())
}

/// A decoder made the image from an untrusted file, so only passive types are ever declared.
pub fn passive_type(info: &ThumbnailInfo) -> &'static str {
    if info.media_type == "image/png" { "image/png" } else { "image/jpeg" }
}

/// The smallest available size that is large enough, or else the largest.
pub fn snap(size: u32) -> u32 {
    let [.., largest] = THUMBNAIL_SIZES;
    THUMBNAIL_SIZES.into_iter().find(|available| *available >= size).unwrap_or(largest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_size_snaps_to_one_of_three() {
        assert_eq!([0, 256, 257, 1024, 1025, u32::MAX].map(snap), [256, 256, 1024, 1024, 2048, 2048]);
    }
}
