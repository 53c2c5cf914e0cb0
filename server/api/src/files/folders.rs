//! Prepares the folders of an upload, so that its files can name them by their anchors.

use std::sync::Arc;

use axum::Json;
use futures::stream::{self, StreamExt};
use proto::namespace::{Attributes, Kind, Op};
use serde::{Deserialize, Serialize};
use types::{Path, reason};
use utoipa::ToSchema;

use crate::limits::{WEB_BATCH_IN_FLIGHT_MAX, WEB_CHANGE_COUNT_MAX};
use crate::problem::{Problem, Reason, Result};
use crate::request::anchor::Anchor;
use crate::request::input::JsonBody;
use crate::request::person::Space;
use crate::request::visitor::Visitor;

/// The folders that an upload needs.
#[derive(Deserialize, ToSchema)]
pub struct WantedFolders {
    /// Namespace id or anchor. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// Absolute path of a folder that exists.
    path: String,
    /// At most 500 absolute paths that start at that folder. `/` is itself.
    folders: Vec<String>,
}

/// How later requests name a folder.
#[derive(Serialize, ToSchema)]
pub struct FolderAnchor {
    /// Its anchor, or its namespace's id for a caller who may only add files.
    ns: String,
    /// Its path from there.
    path: String,
    /// Its id, if the caller may see it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    id: Option<String>,
}

/// The result for one folder: one of the two.
#[derive(Serialize, ToSchema)]
pub struct PreparedFolder {
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    folder: Option<FolderAnchor>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    problem: Option<Problem>,
}

/// The results, in request order.
#[derive(Serialize, ToSchema)]
pub struct PreparedFolders {
    results: Vec<PreparedFolder>,
}

/// Creates those of some folders that are missing, and returns the anchors of all. Safe to retry.
#[utoipa::path(
    post, path = "/folders", tag = "files", request_body = WantedFolders,
    responses((status = 200, body = PreparedFolders), Problem)
)]
pub async fn prepare(
    visitor: Visitor,
    JsonBody(WantedFolders { ns, path, folders }): JsonBody<WantedFolders>,
) -> Result<Json<PreparedFolders>> {
    if folders.len() > WEB_CHANGE_COUNT_MAX {
        return Err(Problem::invalid(format!("at most {WEB_CHANGE_COUNT_MAX} folders in one request")));
    }
    let (space, top) = visitor.resolve(ns.as_deref(), Some(&path)).await?;
    // It is not made again by its name.
    if matches!(space.namespace.stat(&top).await, Ok(None)) {
        return Err(
            Problem::not_found(format!("the folder {path} does not exist")).because(reason::missing(&path))
        );
    }
    let (visitor, space, top) = (&visitor, &space, &top);
    let prepare = move |below: String| async move {
        match prepare_one(visitor, (space, top), &below).await {
            Ok(folder) => PreparedFolder { folder: Some(folder), problem: None },
            Err(problem) => {
                let for_guest = Problem::for_guest(problem.code()).filter(|_| visitor.link_target.is_some());
                PreparedFolder { folder: None, problem: Some(for_guest.unwrap_or(problem)) }
            }
        }
    };
    let results = stream::iter(folders).map(prepare).buffered(WEB_BATCH_IN_FLIGHT_MAX).collect().await;
    Ok(Json(PreparedFolders { results }))
}

async fn prepare_one(
    visitor: &Visitor,
    (space, top): (&Arc<Space>, &Path),
    below: &str,
) -> Result<FolderAnchor> {
    let below = Path::parse(below)?;
    let (namespace, path) = space.namespace.follow(&top.concat(&below)?).await?;
    let space = visitor.space(namespace.id());
    if !below.is_root() && !path.is_root() {
        let create = Op::Mkdir { path: path.clone(), parents: true, attributes: Attributes::default() };
        space.namespace.apply(create, 0).await?;
    }
    // A link's requests name no namespace, so such a path would start at the link's own folder.
    let can_name = visitor.link_target.is_none() || namespace.id() == visitor.home;
    let entry = match space.namespace.stat(&path).await.map_err(Problem::from) {
        // The caller may only add files, or will be refused then.
        Err(problem) if problem.code() == Reason::Denied && !problem.is_access_ended() && can_name => {
            return Ok(FolderAnchor { ns: namespace.id().to_string(), path: path.to_string(), id: None });
        }
        entry => entry?.filter(|entry| entry.kind == Kind::Dir),
    };
    let entry = entry.ok_or_else(|| {
        Problem::not_found(format!("the folder {path} does not exist")).because(reason::missing(&path))
    })?;
    let anchor = Anchor::of(visitor, namespace.id(), entry.inode).await?;
    Ok(FolderAnchor {
        ns: anchor.to_string(),
        path: Path::root().to_string(),
        id: Some(entry.inode.to_string()),
    })
}
