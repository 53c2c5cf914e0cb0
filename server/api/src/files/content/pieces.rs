//! Lists a file's chunks, so that a client can skip uploading unchanged ones.

use axum::Json;
use client::Pieces;
use serde::{Deserialize, Serialize};
use types::VersionId;
use utoipa::{IntoParams, ToSchema};

use super::open;
use crate::limits::WEB_PIECE_COUNT_MAX;
use crate::problem::{Problem, Result};
use crate::request::input::QueryParams;
use crate::request::visitor::Visitor;

/// Selects a file version.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct PieceParameters {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// Absolute path of the file.
    path: String,
    /// The version. Defaults to the newest.
    version: Option<u64>,
    /// Start at the chunk that contains this offset: the previous page's `next`.
    start: Option<u64>,
}

/// A chunk of a file.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Piece {
    /// BLAKE3 hash of the chunk.
    pub hash: String,
    pub size: u32,
}

/// A page of a version's chunks, in order.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct PiecePage {
    version: u64,
    /// File size in bytes.
    size: u64,
    /// Offset of the first chunk.
    start: u64,
    pieces: Vec<Piece>,
    /// Offset of the next page; absent on the last.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    next: Option<u64>,
}

/// Lists a file's chunks. An upload can reuse matching ones with `POST /uploads/{id}/copy`.
#[utoipa::path(
    get, path = "/content/pieces", tag = "files", params(PieceParameters),
    responses((status = 200, body = PiecePage), Problem)
)]
pub async fn list(
    visitor: Visitor,
    QueryParams(params): QueryParams<PieceParameters>,
) -> Result<Json<PiecePage>> {
    let (space, path) = visitor.find(params.ns.as_deref(), Some(&params.path)).await?;
    let opened = open(&visitor, &space, &path, params.version.map(VersionId)).await?;
    let found = visitor.blocks().list_pieces(&opened, params.start.unwrap_or(0), WEB_PIECE_COUNT_MAX).await?;
    let (end, size) = (found.end(), opened.version.size);
    let Pieces { start, chunks } = found;
    let pieces = chunks.iter().map(|chunk| Piece { hash: chunk.id.to_string(), size: chunk.size }).collect();
    let next = (end < size).then_some(end);
    Ok(Json(PiecePage { version: opened.version.id.0, size, start, pieces, next }))
}
