//! File versions and the trash.

use std::collections::BTreeMap;

use axum::Json;
use serde::{Deserialize, Serialize};
use types::{Seq, VersionId};
use utoipa::{IntoParams, ToSchema};

use crate::entries::{Entry, Kind};
use crate::input::QueryParams;
use crate::problem::{Problem, Result};
use crate::visitor::Visitor;

/// Pagination parameters for versions and the trash.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct Before {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// Absolute path.
    path: Option<String>,
    /// Continue before this version or trash id.
    before: Option<u64>,
}

/// A version of a file.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct FileVersion {
    version: u64,
    size: u64,
    /// Client-supplied modification time, in milliseconds since 1970.
    modified: u64,
    /// When the version was committed.
    committed: u64,
    author: String,
    /// The pin's label, if the version is pinned.
    #[schema(required = true)]
    pin: Option<String>,
}

/// Versions of a file.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Versions {
    /// Sorted newest first.
    versions: Vec<FileVersion>,
    /// Whether older versions exist.
    more: bool,
}

/// Lists a file's versions, newest first.
#[utoipa::path(get, path = "/versions", tag = "files", params(Before), responses((status = 200, body = Versions), Problem))]
pub async fn versions(visitor: Visitor, QueryParams(params): QueryParams<Before>) -> Result<Json<Versions>> {
    let (space, path) = visitor.find(params.ns.as_deref(), params.path.as_deref()).await?;
    let page = space.namespace.list_versions(&path, params.before.map(VersionId)).await?;
    let pins = space.namespace.list_pins(&path).await?;
    let mut pins: BTreeMap<VersionId, String> = pins.into_iter().map(|pin| (pin.version, pin.name)).collect();
    let version = |version: proto::namespace::Version| FileVersion {
        version: version.id.0,
        size: version.size,
        modified: version.attributes.modified.millis().0,
        committed: version.committed.0,
        author: login_of(&version.author),
        pin: pins.remove(&version.id),
    };
    Ok(Json(Versions { versions: page.versions.into_iter().map(version).collect(), more: page.more }))
}

/// Strips the identity prefix from a user's name.
pub fn login_of(identity: &str) -> String {
    identity.strip_prefix("user/").unwrap_or(identity).to_owned()
}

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
}

/// A page of the trash.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct TrashListing {
    /// Most recently deleted first.
    removed: Vec<Removed>,
    /// More results follow.
    more: bool,
}

/// Lists the trash below a folder, most recent first.
#[utoipa::path(get, path = "/trash", tag = "files", params(Before), responses((status = 200, body = TrashListing), Problem))]
pub async fn trash(visitor: Visitor, QueryParams(params): QueryParams<Before>) -> Result<Json<TrashListing>> {
    let (space, path) = visitor.find(params.ns.as_deref(), params.path.as_deref()).await?;
    let page = space.namespace.list_trash(&path, params.before.map(Seq)).await?;
    let removed = |removed: proto::namespace::Removed| {
        let size = removed.contents.map_or(removed.entry.size, |contents| contents.totals.bytes);
        Removed {
            removed: removed.seq.0,
            kind: Entry::from(removed.entry).kind(),
            path: removed.path,
            size,
            time: removed.time.0,
            by: login_of(&removed.author),
        }
    };
    Ok(Json(TrashListing {
        more: page.next.is_some(),
        removed: page.removed.into_iter().map(removed).collect(),
    }))
}
