//! Lists and resolves sync conflicts.

use axum::Json;
use client::conflicts::{Resolution, SyncConflict, list_conflicts, resolve_conflict};
use proto::namespace::Kind;
use serde::{Deserialize, Serialize};
use types::{Error, NamespaceId, Path};
use utoipa::{IntoParams, ToSchema};

use crate::files::entries::modified;
use crate::problem::{Problem, Result};
use crate::request::input::{JsonBody, QueryParams};
use crate::request::visitor::Visitor;

/// The namespace whose conflicts are listed.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ConflictScope {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
}

/// One side of a conflict. Download it from `/content`.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ConflictSide {
    ns: String,
    path: String,
    version: u64,
    size: u64,
    /// Client-supplied modification time, in milliseconds since 1970.
    modified: i64,
}

/// Two edits of one file that could not be merged.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct FileConflict {
    id: String,
    /// The file's path, through any shared folders.
    path: String,
    /// The device whose edit lost.
    device: String,
    /// When the conflict was recorded.
    time: u64,
    /// The edit that lost.
    mine: ConflictSide,
    /// The file as it is now; null if there is no longer a file at its path.
    #[schema(required = true)]
    theirs: Option<ConflictSide>,
}

/// Unresolved conflicts.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ConflictListing {
    /// Sorted by path; at most 1,000.
    conflicts: Vec<FileConflict>,
}

/// Lists the sync conflicts of a namespace and of the shared folders in it.
#[utoipa::path(
    get, path = "/conflicts", tag = "files", params(ConflictScope),
    responses((status = 200, body = ConflictListing), Problem)
)]
pub async fn list(
    visitor: Visitor,
    QueryParams(scope): QueryParams<ConflictScope>,
) -> Result<Json<ConflictListing>> {
    let space = visitor.space(visitor.namespace(scope.ns.as_deref())?);
    let conflicts = list_conflicts(&space.namespace).await?;
    Ok(Json(ConflictListing { conflicts: conflicts.into_iter().map(FileConflict::from).collect() }))
}

/// Which side of a conflict to keep.
#[derive(Clone, Copy, Debug, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum KeptSide {
    /// The edit that lost becomes the newest version.
    Mine,
    /// The file stays as it is.
    Theirs,
    /// The edit that lost becomes a copy beside the file.
    Both,
}

/// A request to resolve a conflict.
#[derive(Clone, Debug, Deserialize, ToSchema)]
pub struct ConflictChoice {
    /// The namespace that was listed. Defaults to `home`.
    ns: Option<String>,
    id: String,
    keep: KeptSide,
    /// The version of `theirs` that the user saw. If the file has changed since, the request fails.
    version: Option<u64>,
}

/// The result of resolving a conflict.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ResolvedConflict {
    /// The file's path, or the copy's if both were kept.
    path: String,
}

/// Resolves a conflict. The side that is not kept stays in the file's history or in the trash.
#[utoipa::path(
    post, path = "/conflicts", tag = "files", request_body = ConflictChoice,
    responses((status = 200, body = ResolvedConflict), Problem)
)]
pub async fn resolve(
    visitor: Visitor,
    JsonBody(choice): JsonBody<ConflictChoice>,
) -> Result<Json<ResolvedConflict>> {
    let space = visitor.space(visitor.namespace(choice.ns.as_deref())?);
    let conflicts = list_conflicts(&space.namespace).await?;
    let conflict = conflicts.iter().find(|conflict| conflict.mine.name == choice.id);
    let conflict =
        conflict.ok_or_else(|| Error::not_found("no such conflict: it may be resolved already"))?;
    let current = conflict.theirs.as_ref().map(|entry| entry.version.0);
    if choice.version.is_some() && choice.version != current {
        return Err(
            Error::conflict(format!("{} has changed: compare both sides again", conflict.path)).into()
        );
    }
    let resolution = match choice.keep {
        KeptSide::Mine => Resolution::Mine,
        KeptSide::Theirs => Resolution::Theirs,
        KeptSide::Both => Resolution::Both,
    };
    let path = resolve_conflict(&space.namespace, conflict, resolution).await?;
    Ok(Json(ResolvedConflict { path: path.to_string() }))
}

impl From<SyncConflict> for FileConflict {
    fn from(conflict: SyncConflict) -> Self {
        let side = |entry: &proto::namespace::Entry, (ns, path): &(NamespaceId, Path)| ConflictSide {
            ns: ns.to_string(),
            path: path.to_string(),
            version: entry.version.0,
            size: entry.size,
            modified: modified(entry),
        };
        let theirs = conflict.theirs.filter(|entry| entry.kind == Kind::File);
        Self {
            path: conflict.path.to_string(),
            device: conflict.device,
            time: conflict.mine.changed.0,
            mine: side(&conflict.mine, &conflict.mine_at),
            theirs: theirs.map(|entry| side(&entry, &conflict.theirs_at)),
            id: conflict.mine.name,
        }
    }
}
