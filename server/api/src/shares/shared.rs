//! What is shared with the caller, and by the caller.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::extract::{Path, State};
use axum::{Extension, Json};
use client::SharedWithMe;
use futures::stream::{self, StreamExt};
use http::{HeaderMap, StatusCode};
use net::HttpPeer;
use proto::links::LinkDetails;
use proto::marks::{MarkChange, Marks, Noticed};
use proto::shares::ChangeAccess;
use serde::Serialize;
use types::{ErrorKind, Principal};
use utoipa::ToSchema;

use crate::app::App;
use crate::files::entries::Role;
use crate::identity::people::Cards;
use crate::limits::WEB_LOOKUP_IN_FLIGHT_MAX;
use crate::problem::{Problem, Result};
use crate::recovery::history::login_of;
use crate::request::origin::public_url_of;
use crate::request::place::name_of;
use crate::request::visitor::Visitor;
use crate::shares::item_routes::role_in_force;
use crate::shares::links::link_url;

/// A shared folder.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct SharedFolder {
    /// Id of its namespace.
    ns: String,
    name: String,
    owner: String,
    /// The owner's display name, or else their login.
    owner_name: String,
    /// Your role there.
    role: Role,
    /// Its mount points in your home, if any.
    places: Vec<String>,
    /// It was shared since you last called `shared/seen`.
    is_new: bool,
}

/// A single file that is shared with you.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct SharedFile {
    /// The id of its link.
    id: String,
    /// The file's own id.
    item: String,
    name: String,
    /// Who shared it.
    owner: String,
    /// Their display name, or else their login.
    owner_name: String,
    /// Opens only for you.
    url: String,
    /// Your role there.
    role: Role,
    /// It was shared since you last called `shared/seen`.
    is_new: bool,
}

/// What is shared with the caller.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Shared {
    namespaces: Vec<SharedFolder>,
    files: Vec<SharedFile>,
}

/// Lists the folders and files shared with you, and those of your own folders that are not in your home.
#[utoipa::path(get, path = "/shared", tag = "sharing", responses((status = 200, body = Shared), Problem))]
pub async fn list(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
    visitor: Visitor,
) -> Result<Json<Shared>> {
    let (own, folders, links) =
        (format!("user/{}", visitor.login), folders(&visitor).await?, visitor.shared_files().await?);
    let Marks { noticed, noticed_at, .. } =
        unless_limited(visitor.cluster.fetch_marks(&visitor.login).await)?;
    let is_guest = visitor.scope().is_guest;
    let owners = folders.iter().map(|shared| shared.folder.owner.clone());
    let cards =
        Cards::load(&app, owners.chain(links.iter().map(|link| link.by.to_string())).collect()).await?;
    let folder = |SharedWithMe { folder, places }| {
        let role = folder.roles.iter().map(|(_, role)| *role).max()?;
        let is_new = match noticed.folders.contains(&folder.id) {
            // Access has ended since, and begun anew.
            true => noticed_at.0 > 0 && folder.since > noticed_at,
            false => places.is_empty(),
        };
        Some(SharedFolder {
            ns: folder.id.to_string(),
            name: folder.name,
            owner: login_of(&folder.owner),
            owner_name: cards.name(&folder.owner),
            role: role_in_force(role, is_guest),
            is_new: is_new && folder.owner != own,
            places: places.iter().map(ToString::to_string).collect(),
        })
    };
    let base = public_url_of(app.config.address.as_deref(), peer, &headers);
    let names = stream::iter(Vec::from_iter(
        links.iter().map(|link| name_of(&app, link.info.namespace, link.info.inode)),
    ));
    let names: Vec<_> = names.buffered(WEB_LOOKUP_IN_FLIGHT_MAX).collect().await;
    let file = |(link, name): (&LinkDetails, Option<String>)| {
        Some(SharedFile {
            id: link.info.id.to_string(),
            item: link.info.inode.to_string(),
            name: name?,
            owner: link.by.to_string(),
            owner_name: cards.name(link.by.as_str()),
            url: link_url(&base, &link.token?),
            role: link.info.role.into(),
            is_new: !noticed.files.contains(&link.info.id),
        })
    };
    let files = links.iter().zip(names).filter_map(file).collect();
    Ok(Json(Shared { namespaces: folders.into_iter().filter_map(folder).collect(), files }))
}

async fn folders(visitor: &Visitor) -> Result<Vec<SharedWithMe>> {
    let own = Principal::User(visitor.login.clone()).to_string();
    let mut found = visitor.cluster.list_shared(visitor.home).await?;
    let is_missing = |found: &SharedWithMe| found.folder.owner == own && found.places.is_empty();
    let mut nested = BTreeSet::new();
    if found.iter().any(is_missing) {
        nested.extend(visitor.drive(None)?.shared_folders().await?.into_iter().map(|folder| folder.id));
    }
    found.retain(|found| {
        found.folder.owner != own || (is_missing(found) && !nested.contains(&found.folder.id))
    });
    Ok(found)
}

/// A limited token sees nothing of its account.
fn unless_limited<T: Default>(found: types::Result<T>) -> Result<T> {
    found.or_else(|e| if e.kind() == ErrorKind::Denied { Ok(T::default()) } else { Err(e.into()) })
}

/// Records that you know of everything that is shared with you now.
#[utoipa::path(post, path = "/shared/seen", tag = "sharing", responses((status = 204, description = "Updated"), Problem))]
pub async fn notice(visitor: Visitor) -> Result<StatusCode> {
    let folders = folders(&visitor).await?.iter().map(|shared| shared.folder.id).collect();
    let files = visitor.shared_files().await?.iter().map(|link| link.info.id).collect();
    visitor.cluster.change_marks(&visitor.login, MarkChange::Notice(Noticed { folders, files })).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Leaves a folder shared with you. Access through a group is unaffected.
#[utoipa::path(
    delete, path = "/shared/{ns}", tag = "sharing", params(("ns" = String, Path, description = "Namespace id of the shared folder")),
    responses((status = 204, description = "The folder is no longer shared with you"), Problem)
)]
pub async fn leave(visitor: Visitor, Path(ns): Path<String>) -> Result<StatusCode> {
    let namespace = visitor.namespace(Some(&ns))?;
    let changes = vec![(Principal::User(visitor.login.clone()), None)];
    let request = ChangeAccess { namespace, changes, valid_ms: None, partly: false, message: String::new() };
    let changed = visitor.cluster.change_access(request).await?;
    changed.results.into_iter().collect::<types::Result<Vec<()>>>()?;
    Ok(StatusCode::NO_CONTENT)
}

/// A folder that you have shared or linked.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct OwnShare {
    /// Id of its namespace.
    ns: String,
    name: String,
    /// Its path in your home; `null` if it is not there, because it was given to you, or removed without ending access.
    #[schema(required = true)]
    path: Option<String>,
    /// Number of people and groups that it is shared with.
    members: u64,
    /// Number of links to it.
    links: u64,
}

/// The caller's own shared folders.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct OwnShares {
    shares: Vec<OwnShare>,
}

/// Lists your own shared folders, except those in the trash.
#[utoipa::path(get, path = "/shares", tag = "sharing", responses((status = 200, body = OwnShares), Problem))]
pub async fn own(visitor: Visitor) -> Result<Json<OwnShares>> {
    let owner = Principal::User(visitor.login.clone()).to_string();
    let nested = visitor.drive(None)?.shared_folders().await?;
    let paths = BTreeMap::from_iter(nested.into_iter().map(|folder| (folder.id, folder.path)));
    let mut links = BTreeMap::new();
    for link in visitor
        .cluster
        .find_own_links(&visitor.login, visitor.home)
        .await?
        .iter()
        .filter(|link| !link.info.is_file)
    {
        *links.entry(link.info.namespace).or_default() += 1;
    }
    let share = |SharedWithMe { folder, places }| OwnShare {
        ns: folder.id.to_string(),
        path: paths.get(&folder.id).or(places.first()).map(ToString::to_string),
        members: folder.grant_count,
        links: links.get(&folder.id).copied().unwrap_or(0),
        name: folder.name,
    };
    let found = visitor.cluster.list_shared(visitor.home).await?;
    Ok(Json(OwnShares {
        shares: found.into_iter().filter(|found| found.folder.owner == owner).map(share).collect(),
    }))
}
