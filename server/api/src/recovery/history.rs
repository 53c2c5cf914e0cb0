//! File versions.

use std::collections::BTreeMap;

use axum::Json;
use serde::{Deserialize, Serialize};
use types::VersionId;
use utoipa::{IntoParams, ToSchema};

use crate::problem::{Problem, Result};
use crate::request::input::QueryParams;
use crate::request::visitor::Visitor;

/// Pagination parameters for versions and the trash.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct Before {
    /// Namespace id. Defaults to `home`, the caller's own files.
    pub ns: Option<String>,
    /// Absolute path.
    pub path: Option<String>,
    /// Continue before this version or trash id.
    pub before: Option<u64>,
}

/// A version of a file.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct FileVersion {
    version: u64,
    size: u64,
    /// Client-supplied modification time, in milliseconds since 1970.
    modified: i64,
    /// When the version was committed.
    committed: u64,
    author: String,
    /// Those who typed it in the live editor; empty for any other version.
    contributors: Vec<String>,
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
        modified: version.attributes.modified.0.div_euclid(1_000_000),
        committed: version.committed.0,
        author: login_of(&version.author),
        contributors: collab::contributors(&version).into_iter().map(login_of).collect(),
        pin: pins.remove(&version.id),
    };
    Ok(Json(Versions { versions: page.versions.into_iter().map(version).collect(), more: page.more }))
}

/// Strips the identity prefix from a user's name.
pub fn login_of(identity: &str) -> String {
    identity.strip_prefix("user/").unwrap_or(identity).to_owned()
}
