//! Files and folders by their ids, wherever the caller sees them now.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path as Address, State};
use client::SharedWithMe;
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::drive::Located;
use proto::forwards::FetchForwards;
use serde::{Deserialize, Serialize};
use tokio::sync::OnceCell;
use types::{ErrorKind, InodeId, Name, NamespaceId, Path};
use utoipa::ToSchema;

use crate::app::App;
use crate::files::entries::{Entry, Kind};
use crate::limits::{WEB_LOOKUP_COUNT_MAX, WEB_LOOKUP_IN_FLIGHT_MAX};
use crate::problem::{Problem, Result};
use crate::request::input::JsonBody;
use crate::request::place::{HOME, read_path};
use crate::request::visitor::Visitor;

/// Where the caller finds an item.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ItemPlace {
    /// `home`, or the id of a shared folder that is not in the caller's own files.
    ns: String,
    path: String,
}

/// A file or folder.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Item {
    id: String,
    #[serde(flatten)]
    place: ItemPlace,
    name: String,
    kind: Kind,
    /// Bytes; 0 for a folder.
    size: u64,
    /// Modification time, in milliseconds since 1970.
    modified: i64,
    media_type: String,
}

/// Looks up the items of one request.
pub struct ItemFinder<'a> {
    visitor: &'a Visitor,
    shared: OnceCell<Vec<SharedWithMe>>,
}

impl<'a> ItemFinder<'a> {
    /// For one request.
    pub fn new(visitor: &'a Visitor) -> Self {
        Self { visitor, shared: OnceCell::new() }
    }

    /// The places of several items, in order; `None` for one that is gone or out of reach.
    pub async fn places(&self, ids: Vec<InodeId>) -> Result<Vec<Option<ItemPlace>>> {
        let place = |id| async move { Ok(self.find(id).await?.map(|(top, path, _)| self.place(top, &path))) };
        stream::iter(ids).map(place).buffered(WEB_LOOKUP_IN_FLIGHT_MAX).try_collect().await
    }

    /// Like [`ItemFinder::places`], but `None` too for an item that is not in the caller's own files.
    pub async fn paths_in_home(&self, ids: Vec<InodeId>) -> Result<Vec<Option<Path>>> {
        let path = |place: ItemPlace| Path::parse(&place.path).ok().filter(|_| place.ns == HOME);
        Ok(self.places(ids).await?.into_iter().map(|place| place.and_then(path)).collect())
    }

    /// Like [`ItemFinder::places`], with their details.
    pub async fn items(&self, ids: Vec<InodeId>) -> Result<Vec<Option<Item>>> {
        stream::iter(ids).map(|id| self.item(id)).buffered(WEB_LOOKUP_IN_FLIGHT_MAX).try_collect().await
    }

    async fn item(&self, id: InodeId) -> Result<Option<Item>> {
        let Some((top, path, name)) = self.find(id).await? else { return Ok(None) };
        let Some(found) = self.visitor.drive_at(top).stat(&path).await? else { return Ok(None) };
        let entry = Entry::from(found.stored().clone());
        Ok(Some(Item {
            id: id.to_string(),
            place: self.place(top, &path),
            name: if path.is_root() { name } else { entry.name.clone() },
            kind: entry.kind(),
            size: entry.size,
            modified: entry.modified,
            media_type: entry.media_type,
        }))
    }

    fn place(&self, top: NamespaceId, path: &Path) -> ItemPlace {
        ItemPlace {
            ns: if top == self.visitor.home { HOME.to_owned() } else { top.to_string() },
            path: path.to_string(),
        }
    }

    /// The drive that shows an item, its path there, and its name.
    async fn find(&self, id: InodeId) -> Result<Option<(NamespaceId, Path, String)>> {
        let home = self.visitor.home;
        if id.slot() == home.slot()
            && let Some(Located { path: Some(path), name, .. }) =
                self.visitor.drive_at(home).locate(id).await?
        {
            return Ok(Some((home, path, name)));
        }
        let shared = self.shared.get_or_try_init(|| self.visitor.cluster.list_shared(home)).await?;
        let mut untried = Vec::from_iter(shared.iter().filter(|shared| shared.folder.id.slot() == id.slot()));
        untried.sort_by_key(|shared| !shared.places.is_empty());
        while let Some(SharedWithMe { folder, places }) = untried.pop() {
            match (self.visitor.drive_at(folder.id).locate(id).await, places.first()) {
                (Err(e), _) if e.kind() == ErrorKind::Denied => {}
                (Err(e), _) => return Err(e.into()),
                (Ok(None), _) => break,
                (Ok(Some(Located { path: Some(path), name, .. })), Some(mount)) => {
                    return Ok(Some((home, mount.concat(&path)?, name)));
                }
                (Ok(Some(Located { path: Some(path), name, .. })), None) => {
                    return Ok(Some((folder.id, path, name)));
                }
                (Ok(Some(Located { namespace, .. })), _) => {
                    untried.sort_by_key(|shared| shared.folder.id == namespace)
                }
            }
        }
        Ok(None)
    }
}

/// Finds a file or folder by the id that `entry` returns, which survives renames, moves and sharing. After a move to
/// another owner, the answer has its new id.
#[utoipa::path(
    get, path = "/items/{id}", tag = "files", params(("id" = String, Path, description = "The item's id")),
    responses((status = 200, body = Item), Problem)
)]
pub async fn show(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    Address(id): Address<String>,
) -> Result<Json<Item>> {
    let missing = || Problem::not_found("it no longer exists, or you have no access to it");
    let id = InodeId(id.parse().map_err(|_| missing())?);
    let forwards = FetchForwards { items: vec![id], ..FetchForwards::default() };
    let id = app.config.cluster.ask(id.slot(), &forwards).await?.pop().map_or(id, |(_, present)| present);
    if let Some(item) = ItemFinder::new(&visitor).item(id).await? {
        return Ok(Json(item));
    }
    let share = visitor
        .shared_files()
        .await?
        .into_iter()
        .filter(|link| link.info.inode == id)
        .max_by_key(|link| link.info.role);
    let token = share.and_then(|link| link.token).ok_or_else(missing)?;
    Err(Problem::not_found("it is shared with you by itself: open it under Shared")
        .with_link(client::line::to_line("", &token)))
}

/// Some subfolders of a folder.
#[derive(Deserialize, ToSchema)]
pub struct Subfolders {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// Absolute path of the folder.
    path: String,
    /// At most 200.
    names: Vec<String>,
}

/// The sizes of folders.
#[derive(Serialize, ToSchema)]
pub struct Sizes {
    /// Bytes at any depth, in request order; `null` for a name that is no folder.
    sizes: Vec<Option<u64>>,
}

/// Returns the sizes of a folder's subfolders.
#[utoipa::path(post, path = "/sizes", tag = "files", request_body = Subfolders, responses((status = 200, body = Sizes), Problem))]
pub async fn sizes(
    visitor: Visitor,
    JsonBody(Subfolders { ns, path, names }): JsonBody<Subfolders>,
) -> Result<Json<Sizes>> {
    if names.len() > WEB_LOOKUP_COUNT_MAX {
        return Err(Problem::invalid(format!("at most {WEB_LOOKUP_COUNT_MAX} names in one request")));
    }
    let names = names.iter().map(|name| Name::parse(name)).collect::<types::Result<_>>()?;
    Ok(Json(Sizes { sizes: visitor.drive(ns.as_deref())?.sizes(&read_path(Some(&path))?, names).await? }))
}
