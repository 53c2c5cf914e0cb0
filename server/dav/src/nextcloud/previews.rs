//! Thumbnails, by a file's id or path.

use api::extension::{Result, passive_type, snap};
use axum::extract::Path as Address;
use axum::response::{IntoResponse, Response};
use http::header;
use types::{InodeId, NamespaceId, Path};

use super::ocs::OcsForm;
use crate::request::DavRequest;

pub async fn by_id(request: DavRequest, form: OcsForm) -> Result<Response> {
    let size = form.number("x").max(form.number("y")).unwrap_or(0);
    let Some(id) = form.get("fileId") else {
        return at_path(&request, form.get("file").unwrap_or_default(), size).await;
    };
    let file = request.visitor.find_file(request.visitor.file(id)?).await?;
    respond(&request, file.namespace, file.entry.inode, size).await
}

pub async fn by_path(
    request: DavRequest,
    Address((width, height, path)): Address<(u32, u32, String)>,
) -> Result<Response> {
    at_path(&request, &path, width.max(height)).await
}

async fn at_path(request: &DavRequest, path: &str, size: u32) -> Result<Response> {
    let file = request.drive.entry(&Path::parse(&format!("/{path}"))?).await?;
    respond(request, file.volume.id(), file.stored().inode, size).await
}

async fn respond(request: &DavRequest, namespace: NamespaceId, file: InodeId, size: u32) -> Result<Response> {
    let (info, image) = request.visitor.cluster.fetch_thumbnail(namespace, file, snap(size)).await?;
    Ok(([(header::CONTENT_TYPE, passive_type(&info))], image).into_response())
}
