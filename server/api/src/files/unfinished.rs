//! Unfinished uploads, which take up quota.

use axum::Json;
use client::drive::UnfinishedUpload;
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;

use crate::problem::{Problem, Result};
use crate::recovery::history::login_of;
use crate::request::visitor::Visitor;

/// A file of which a browser or an app has sent a part.
#[derive(Serialize, ToSchema)]
pub struct UnfinishedFile {
    /// Empty if its sender has not said it yet.
    name: String,
    author: String,
    /// The bytes that have arrived.
    size: u64,
    /// When data last arrived, in milliseconds since 1970.
    changed: u64,
}

/// Unfinished uploads, oldest first.
#[derive(Serialize, ToSchema)]
pub struct UnfinishedFiles {
    uploads: Vec<UnfinishedFile>,
}

/// Lists everybody's unfinished uploads to your own folders.
#[utoipa::path(get, path = "/unfinished", tag = "uploads", responses((status = 200, body = UnfinishedFiles), Problem))]
pub async fn list(visitor: Visitor) -> Result<Json<UnfinishedFiles>> {
    let describe = |UnfinishedUpload { name, author, bytes, changed, .. }| UnfinishedFile {
        name,
        author: login_of(&author),
        size: bytes,
        changed: changed.0,
    };
    let uploads = visitor.drive(None)?.unfinished_uploads().await?;
    Ok(Json(UnfinishedFiles { uploads: uploads.into_iter().map(describe).collect() }))
}

/// Drops them. One that is still running has to start again.
#[utoipa::path(delete, path = "/unfinished", tag = "uploads", responses((status = 204, description = "Dropped"), Problem))]
pub async fn drop_all(visitor: Visitor) -> Result<StatusCode> {
    let drive = visitor.drive(None)?;
    for upload in drive.unfinished_uploads().await? {
        drive.drop_upload(&upload).await?;
    }
    Ok(StatusCode::NO_CONTENT)
}
