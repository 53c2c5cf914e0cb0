//! Storage usage breakdown.

use axum::Json;
use serde::Serialize;
use utoipa::ToSchema;

use crate::problem::{Problem, Result};
use crate::request::input::QueryParams;
use crate::request::place::{Place, read_path};
use crate::request::visitor::Visitor;

/// Deduplicated bytes below a folder.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
pub struct Usage {
    /// Bytes referenced by current versions.
    newest: u64,
    /// Bytes used only by old versions.
    old: u64,
    /// Bytes used only by the trash.
    trash: u64,
    /// Bytes freed by purging all old versions and the trash.
    purgeable: u64,
}

/// Returns storage usage, including old versions and the trash. Computed on demand, which is slow for many
/// files.
#[utoipa::path(get, path = "/usage", tag = "files", params(Place), responses((status = 200, body = Usage), Problem))]
pub async fn show(visitor: Visitor, QueryParams(place): QueryParams<Place>) -> Result<Json<Usage>> {
    let (space, path) =
        (visitor.space(visitor.namespace(place.ns.as_deref())?), read_path(place.path.as_deref())?);
    let client::Usage { newest, old, trash, purgeable } =
        client::usage(visitor.blocks(), &space.namespace, &path).await?;
    Ok(Json(Usage { newest, old, trash, purgeable }))
}
