//! The trash of a drive, with that of its shared folders.

use axum::Json;
use client::Drive;
use client::drive::TrashRow;
use http::StatusCode;
use serde::Serialize;
use types::Path;
use types::limits::TRASH_PAGE_COUNT_MAX;
use utoipa::ToSchema;

use crate::files::entries::{Entry, Kind};
use crate::problem::{Problem, Result};
use crate::recovery::history::{Before, login_of};
use crate::request::input::QueryParams;
use crate::request::place::{Place, read_path};
use crate::request::visitor::Visitor;

/// A trash entry.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Removed {
    /// The trash id, for restoring it.
    removed: u64,
    /// The original path.
    path: String,
    kind: Kind,
    size: u64,
    /// Deletion time.
    time: u64,
    /// The user who removed it.
    by: String,
    /// It was deleted from a folder that someone else has shared, and stays when this trash is emptied.
    received: bool,
}

/// A page of the trash.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct TrashListing {
    /// Most recently deleted first.
    removed: Vec<Removed>,
    /// More results follow.
    more: bool,
    /// How long deleted entries are kept, in milliseconds; `null` until the trash is emptied.
    #[schema(required = true)]
    kept_ms: Option<u64>,
}

/// Lists the trash below a folder, most recent first. A folder that was emptied entry by entry and then deleted
/// is one row.
#[utoipa::path(get, path = "/trash", tag = "files", params(Before), responses((status = 200, body = TrashListing), Problem))]
pub async fn list(visitor: Visitor, QueryParams(params): QueryParams<Before>) -> Result<Json<TrashListing>> {
    let (drive, path) = (visitor.drive(params.ns.as_deref())?, read_path(params.path.as_deref())?);
    let page = drive.trash(&path, params.before, TRASH_PAGE_COUNT_MAX).await?;
    let policy = visitor.cluster.fetch_retention(drive.top().id()).await?;
    let removed = |row: TrashRow| Removed {
        removed: row.id,
        size: row.bytes(),
        path: row.path.to_string(),
        time: row.removed.time.0,
        by: login_of(&row.removed.author),
        received: row.is_received,
        kind: Entry::from(row.removed.entry).kind(),
    };
    Ok(Json(TrashListing {
        more: page.more,
        removed: page.rows.into_iter().map(removed).collect(),
        kept_ms: policy.own.unwrap_or(policy.cluster).trash_ms.filter(|_| !policy.is_held),
    }))
}

/// The result of emptying the trash.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Emptied {
    /// Number of rows that were deleted for good.
    count: u64,
    /// Why other rows stay.
    problems: Vec<Problem>,
}

/// Deletes the trash below a folder for good, except in folders that others have shared. Managers only.
#[utoipa::path(delete, path = "/trash", tag = "files", params(Place), responses((status = 200, body = Emptied), Problem))]
pub async fn empty(visitor: Visitor, QueryParams(place): QueryParams<Place>) -> Result<Json<Emptied>> {
    let (drive, path) = (visitor.drive(place.ns.as_deref())?, read_path(place.path.as_deref())?);
    let results = purge_own(&drive, &path).await?;
    let count = results.iter().flatten().count() as u64;
    Ok(Json(Emptied {
        count,
        problems: results.into_iter().filter_map(|done| done.err().map(Problem::from)).collect(),
    }))
}

/// Deletes the trash below a folder, except in received folders, and returns a result for each row.
pub async fn purge_own(drive: &Drive, path: &Path) -> Result<Vec<types::Result<()>>> {
    let mut rows = drive.trash(path, None, usize::MAX).await?.rows;
    rows.retain(|row| !row.is_received);
    Ok(drive.purge(&rows).await?)
}

/// Restores what was last deleted from a path, also out of a deleted folder.
#[utoipa::path(post, path = "/trash/restore", tag = "files", params(Place), responses((status = 204), Problem))]
pub async fn bring_back(visitor: Visitor, QueryParams(place): QueryParams<Place>) -> Result<StatusCode> {
    visitor.drive(place.ns.as_deref())?.bring_back(&read_path(place.path.as_deref())?).await?;
    Ok(StatusCode::NO_CONTENT)
}
