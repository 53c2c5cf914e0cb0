//! File locks: who holds them, and taking and ending a person's own.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use http::StatusCode;
use proto::locks::{FileLock, LockKind};
use serde::{Deserialize, Serialize};
use types::Principal;
use utoipa::{IntoParams, ToSchema};

use crate::app::App;
use crate::identity::people::{Cards, NamedPerson};
use crate::problem::{Problem, Result};
use crate::request::input::{JsonBody, QueryParams};
use crate::request::place::{Place, read_path};
use crate::request::visitor::Visitor;

/// A lock on a file or folder.
#[derive(Serialize, ToSchema)]
pub struct HeldLock {
    /// The entry of the folder that it is on; empty if it covers the path itself.
    name: String,
    holder: NamedPerson,
    /// A program took it while it has the file open. Otherwise its holder may write from any device.
    by_program: bool,
    /// When it was taken, in milliseconds since 1970.
    taken: u64,
    /// When it ends, unless it is renewed.
    expires: u64,
}

impl HeldLock {
    /// `cards` must have its holder.
    pub fn new(cards: &Cards, name: String, FileLock { terms, holder, taken, expires }: FileLock) -> Self {
        let by_program = terms.kind == LockKind::Program;
        Self { name, holder: cards.person(&holder), by_program, taken: taken.0, expires: expires.0 }
    }
}

/// The locks at a path.
#[derive(Serialize, ToSchema)]
pub struct HeldLocks {
    locks: Vec<HeldLock>,
}

/// Lists the locks that cover a path, and up to 1000 of those on a folder's entries.
#[utoipa::path(get, path = "/locks", tag = "files", params(Place), responses((status = 200, body = HeldLocks), Problem))]
pub async fn list(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    QueryParams(place): QueryParams<Place>,
) -> Result<Json<HeldLocks>> {
    let (space, path) = visitor.find(place.ns.as_deref(), place.path.as_deref()).await?;
    let list = space.namespace.list_locks(&path, true).await?;
    let all =
        Vec::from_iter(list.covering.into_iter().map(|(_, lock)| (String::new(), lock)).chain(list.entries));
    let cards = Cards::load(&app, all.iter().map(|(_, lock)| lock.holder.clone()).collect()).await?;
    let describe = |(name, lock)| HeldLock::new(&cards, name, lock);
    Ok(Json(HeldLocks { locks: all.into_iter().map(describe).collect() }))
}

/// What to lock.
#[derive(Deserialize, ToSchema)]
pub struct LockRequest {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// The file, or a folder with everything in it.
    path: String,
}

/// Keeps everybody else from changing a file for a week, or renews that.
#[utoipa::path(
    post, path = "/locks", tag = "files", request_body = LockRequest,
    responses((status = 204, description = "Locked"), Problem)
)]
pub async fn take(
    visitor: Visitor,
    JsonBody(LockRequest { ns, path }): JsonBody<LockRequest>,
) -> Result<StatusCode> {
    visitor.drive(ns.as_deref())?.lock(&read_path(Some(&path))?).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// What to unlock.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct UnlockParameters {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// The file or folder.
    path: String,
    /// Also ends other people's locks. For managers, and recorded in the audit log.
    #[serde(default)]
    force: bool,
}

/// Ends your locks on a file or folder, also those of your programs. `locked` if another lock remains.
#[utoipa::path(
    delete, path = "/locks", tag = "files", params(UnlockParameters),
    responses((status = 204, description = "No lock covers it"), Problem)
)]
pub async fn release(
    visitor: Visitor,
    QueryParams(params): QueryParams<UnlockParameters>,
) -> Result<StatusCode> {
    let (path, caller) = (read_path(Some(&params.path))?, Principal::User(visitor.login.clone()));
    visitor.drive(params.ns.as_deref())?.unlock(&path, &caller, params.force).await?;
    Ok(StatusCode::NO_CONTENT)
}
