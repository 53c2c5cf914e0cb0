//! Point-in-time folder views and activity history.

use std::time::Duration;

use axum::Json;
use client::Past;
use proto::namespace::Change;
use serde::{Deserialize, Serialize};
use types::limits::JOURNAL_PAGE_COUNT_MAX;
use types::{Millis, Name, Path, Seq};
use utoipa::{IntoParams, ToSchema};

use crate::entries::Entry;
use crate::history::login_of;
use crate::input::{JsonBody, QueryParams};
use crate::limits::{ACTIVITY_PAGE_COUNT, ACTIVITY_SCAN_COUNT_MAX};
use crate::problem::{Problem, Result};
use crate::visitor::Visitor;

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
    let (space, path) = visitor.find(ns.as_deref(), path.as_deref()).await?;
    let mut past = Past::open(space.namespace.clone(), Millis(time)).await?;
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
    let (space, path) = visitor.find(ns.as_deref(), Some(&path)).await?;
    let mut past = Past::open(space.namespace.clone(), Millis(time)).await?;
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
    let (space, path) = visitor.find(params.ns.as_deref(), params.path.as_deref()).await?;
    let stats = space.namespace.fetch_namespace().await?;
    let mut end = params.before.map_or(stats.seq, |before| Seq(before.saturating_sub(1)).min(stats.seq));
    let mut activities = Vec::new();
    for _ in 0..ACTIVITY_SCAN_COUNT_MAX {
        if end <= stats.floor || activities.len() >= ACTIVITY_PAGE_COUNT {
            break;
        }
        let start = Seq(end.0.saturating_sub(JOURNAL_PAGE_COUNT_MAX as u64)).max(stats.floor);
        let page = space.namespace.pull_journal(start, Duration::ZERO).await?;
        let records = page.records.into_iter().filter(|record| record.seq <= end);
        let found: Vec<Activity> = records.filter_map(|record| to_activity(record, &path)).collect();
        activities.extend(found.into_iter().rev());
        end = start;
    }
    if activities.len() > ACTIVITY_PAGE_COUNT {
        activities.truncate(ACTIVITY_PAGE_COUNT);
        end = Seq(activities.last().map_or(end.0, |last| last.seq - 1));
    }
    let next = (end > stats.floor).then_some(end.0 + 1);
    Ok(Json(Activities { activities, next }))
}

/// Converts a journal record to an event, if it is at or below the path.
fn to_activity(record: proto::namespace::Record, under: &Path) -> Option<Activity> {
    let (what, from) = match record.change {
        Change::Created { .. } => (ActivityKind::Created, None),
        Change::Versioned { .. } => (ActivityKind::Changed, None),
        Change::Moved { source_path, .. } => (ActivityKind::Moved, Some(source_path)),
        Change::Removed { .. } => (ActivityKind::Removed, None),
        Change::Returned { .. } => (ActivityKind::Restored, None),
        Change::Split { .. } => (ActivityKind::Shared, None),
        Change::Attributed { .. } | Change::Base { .. } | Change::Object { .. } => return None,
    };
    let is_within = |path: &str| Path::parse(path).is_ok_and(|path| path.is_within(under));
    let is_relevant = is_within(&record.path) || from.as_deref().is_some_and(is_within);
    is_relevant.then(|| Activity {
        seq: record.seq.0,
        time: record.time.0,
        who: login_of(&record.author),
        what,
        path: record.path,
        from,
    })
}
