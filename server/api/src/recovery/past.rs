//! Point-in-time folder views and activity history.

use axum::Json;
use proto::namespace::Change;
use serde::{Deserialize, Serialize};
use types::{Millis, Name, Path};
use utoipa::{IntoParams, ToSchema};

use crate::files::entries::Entry;
use crate::limits::ACTIVITY_PAGE_COUNT;
use crate::problem::{Problem, Result};
use crate::recovery::history::login_of;
use crate::request::input::{JsonBody, QueryParams};
use crate::request::place::read_path;
use crate::request::visitor::Visitor;

/// A folder and a point in time.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct PastParameters {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// Absolute path of the folder at that time. Defaults to `/`.
    path: Option<String>,
    /// Milliseconds since 1970.
    time: u64,
}

/// A folder's past contents.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct PastFolder {
    /// The last journal position at that time.
    seq: u64,
    entries: Vec<Entry>,
}

/// Lists a folder as it was at a given time.
#[utoipa::path(
    get, path = "/past", tag = "files", params(PastParameters),
    responses((status = 200, body = PastFolder), Problem)
)]
pub async fn list(
    visitor: Visitor,
    QueryParams(params): QueryParams<PastParameters>,
) -> Result<Json<PastFolder>> {
    let PastParameters { ns, path, time } = params;
    let (mut past, path) =
        visitor.drive(ns.as_deref())?.past(&read_path(path.as_deref())?, Millis(time)).await?;
    let entries = past.list(&path).await?.into_iter().map(Entry::from).collect();
    Ok(Json(PastFolder { seq: past.seq().0, entries }))
}

/// The entries to restore.
#[derive(Clone, Debug, Deserialize, ToSchema)]
pub struct RestoreParameters {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// Absolute path of the folder at that time.
    path: String,
    /// Milliseconds since 1970.
    time: u64,
    /// Names of its files and folders to restore, recursively.
    names: Vec<String>,
}

/// The result for one entry.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct RestoreResult {
    ok: bool,
    /// The error, if it was not restored.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    problem: Option<Problem>,
}

/// The results of a batch.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct RestoreResults {
    /// In request order.
    results: Vec<RestoreResult>,
}

/// Restores files and folders to a point in time. Newer entries are kept, but a conflicting file moves to the
/// trash.
#[utoipa::path(
    post, path = "/past", tag = "files", request_body = RestoreParameters,
    responses((status = 200, body = RestoreResults), Problem)
)]
pub async fn restore(
    visitor: Visitor,
    JsonBody(params): JsonBody<RestoreParameters>,
) -> Result<Json<RestoreResults>> {
    let RestoreParameters { ns, path, time, names } = params;
    let names = names.iter().map(|name| Name::parse(name)).collect::<types::Result<Vec<Name>>>()?;
    let (mut past, path) = visitor.drive(ns.as_deref())?.past(&Path::parse(&path)?, Millis(time)).await?;
    let done = past.restore(&path, &names).await?;
    let result =
        |done: types::Result<()>| RestoreResult { ok: done.is_ok(), problem: done.err().map(Problem::from) };
    Ok(Json(RestoreResults { results: done.into_iter().map(result).collect() }))
}

/// Activity event types.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ActivityKind {
    /// The entry was created.
    Created,
    /// Its content changed.
    Changed,
    /// It was renamed or moved.
    Moved,
    /// The entry was moved to the trash.
    Removed,
    /// It was restored from the trash.
    Restored,
    /// It became a shared folder.
    Shared,
}

/// An activity event.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Activity {
    seq: u64,
    /// Event time, in milliseconds since 1970.
    time: u64,
    /// The acting user.
    who: String,
    what: ActivityKind,
    /// The path after the event, or before a removal.
    path: String,
    /// The path before a move.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    from: Option<String>,
}

/// A page of activity for a file or folder.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Activities {
    /// Most recent first.
    activities: Vec<Activity>,
    /// Pass as `before` for the next page; `null` if there is no older activity.
    #[schema(required = true)]
    next: Option<u64>,
}

/// Selects the activity to list.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ActivityParameters {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// Absolute path of a file or folder. Defaults to `/`.
    path: Option<String>,
    /// Continue before this position.
    before: Option<u64>,
}

/// Lists the activity of a file or folder, most recent first. An empty page may still have a next page.
#[utoipa::path(
    get, path = "/activity", tag = "files", params(ActivityParameters),
    responses((status = 200, body = Activities), Problem)
)]
pub async fn activity(
    visitor: Visitor,
    QueryParams(params): QueryParams<ActivityParameters>,
) -> Result<Json<Activities>> {
    let (drive, path) = (visitor.drive(params.ns.as_deref())?, read_path(params.path.as_deref())?);
    let page = drive.activity(&path, params.before, ACTIVITY_PAGE_COUNT).await?;
    Ok(Json(Activities {
        activities: page.activities.into_iter().filter_map(to_activity).collect(),
        next: page.next,
    }))
}

fn to_activity(client::drive::Activity { id, record }: client::drive::Activity) -> Option<Activity> {
    let (what, from) = match record.change {
        Change::Created { .. } => (ActivityKind::Created, None),
        Change::Versioned { .. } => (ActivityKind::Changed, None),
        Change::Moved { source_path, .. } => (ActivityKind::Moved, Some(source_path)),
        Change::Removed { .. } => (ActivityKind::Removed, None),
        Change::Returned { .. } => (ActivityKind::Restored, None),
        Change::Split { .. } => (ActivityKind::Shared, None),
        Change::Attributed { .. }
        | Change::Base { .. }
        | Change::Object { .. }
        | Change::Conflicted { .. } => return None,
    };
    Some(Activity {
        seq: id,
        time: record.time.0,
        who: login_of(&record.author),
        what,
        path: record.path,
        from,
    })
}
