//! Favourites and recent items, which are the same on every device.

use axum::Json;
use http::StatusCode;
use proto::marks::MarkChange;
use serde::{Deserialize, Serialize};
use types::InodeId;
use types::limits::FAVOURITE_COUNT_MAX;
use utoipa::ToSchema;

use crate::files::items::{Item, ItemFinder};
use crate::problem::{Problem, Result};
use crate::request::input::JsonBody;
use crate::request::visitor::Visitor;

/// An item that you have opened.
#[derive(Serialize, ToSchema)]
pub struct RecentItem {
    #[serde(flatten)]
    item: Item,
    /// When, in milliseconds since 1970.
    opened: u64,
}

/// Your marks, newest first. Items that are in the trash or out of reach are left out.
#[derive(Serialize, ToSchema)]
pub struct MarkedItems {
    favourites: Vec<Item>,
    recent: Vec<RecentItem>,
}

/// Lists your favourites and recent items.
#[utoipa::path(get, path = "/marks", tag = "files", responses((status = 200, body = MarkedItems), Problem))]
pub async fn list(visitor: Visitor) -> Result<Json<MarkedItems>> {
    let (marks, finder) = (visitor.cluster.fetch_marks(&visitor.login).await?, ItemFinder::new(&visitor));
    let favourites = finder.items(marks.favourites).await?.into_iter().flatten().collect();
    let found = finder.items(marks.recent.iter().map(|(id, _)| *id).collect()).await?;
    let recent = found.into_iter().zip(marks.recent);
    let recent = recent.filter_map(|(item, (_, opened))| Some(RecentItem { item: item?, opened: opened.0 }));
    Ok(Json(MarkedItems { favourites, recent: recent.collect() }))
}

/// What happens to an item.
#[derive(Clone, Copy, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum MarkOperation {
    /// It becomes a favourite.
    Favourite,
    /// It stops being one.
    Unfavourite,
    /// It becomes the most recent item.
    Open,
    /// It leaves the recent items.
    Forget,
}

/// A change to your marks.
#[derive(Deserialize, ToSchema)]
pub struct MarkRequest {
    op: MarkOperation,
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// The file or folder.
    path: String,
}

/// Marks a file or folder. The mark follows it when it is renamed or moved.
#[utoipa::path(
    post, path = "/marks", tag = "files", request_body = MarkRequest,
    responses((status = 204, description = "Updated"), Problem)
)]
pub async fn change(
    visitor: Visitor,
    JsonBody(MarkRequest { op, ns, path }): JsonBody<MarkRequest>,
) -> Result<StatusCode> {
    let (space, inner) = visitor.find(ns.as_deref(), Some(&path)).await?;
    let entry = space.namespace.stat(&inner).await?;
    let id = entry.ok_or_else(|| Problem::missing(&path))?.inode;
    match op {
        MarkOperation::Favourite => set_favourite(&visitor, id, true).await?,
        MarkOperation::Unfavourite => set_favourite(&visitor, id, false).await?,
        MarkOperation::Open => visitor.cluster.change_marks(&visitor.login, MarkChange::Open(id)).await?,
        MarkOperation::Forget => visitor.cluster.change_marks(&visitor.login, MarkChange::Forget(id)).await?,
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Adds an item to the visitor's favourites, or takes it out.
pub async fn set_favourite(visitor: &Visitor, id: InodeId, is_favourite: bool) -> Result<()> {
    let change = match is_favourite {
        true => make_room(visitor).await.map(|()| MarkChange::Favour(id))?,
        false => MarkChange::Disfavour(vec![id]),
    };
    Ok(visitor.cluster.change_marks(&visitor.login, change).await?)
}

/// Once the list is full, forgets the favourites that it no longer shows.
async fn make_room(visitor: &Visitor) -> Result<()> {
    let favourites = visitor.cluster.fetch_marks(&visitor.login).await?.favourites;
    if favourites.len() >= FAVOURITE_COUNT_MAX {
        let places = ItemFinder::new(visitor).places(favourites.clone()).await?;
        let gone: Vec<InodeId> = favourites
            .into_iter()
            .zip(places)
            .filter_map(|(id, place)| place.is_none().then_some(id))
            .collect();
        visitor.cluster.change_marks(&visitor.login, MarkChange::Disfavour(gone)).await?;
    }
    Ok(())
}
