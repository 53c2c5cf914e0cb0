//! Who reaches a file or folder, and ending that.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use proto::namespace::{FetchNamespace, Freshness, View};
use proto::routes::{ItemRoute, Reacher, RouteItem, RoutePlace};
use proto::shares::AccessRole;
use serde::{Deserialize, Serialize};
use types::Principal;
use utoipa::{IntoParams, ToSchema};

use crate::app::App;
use crate::files::entries::Role;
use crate::identity::people::{Cards, NamedPerson};
use crate::problem::{Problem, Result};
use crate::request::input::QueryParams;
use crate::request::place::{Place, read_path};
use crate::request::visitor::Visitor;
use crate::shares::sharing::read_principal;

/// Whom a route lets in.
#[derive(Clone, Copy, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum RouteKind {
    /// A folder's owner, or a person or group with a role in it.
    Member,
    /// A person with whom one file is shared.
    FileShare,
    /// Whoever has a link's address.
    Link,
    /// Something that is set up elsewhere, such as a bucket's policy or a webhook.
    Other,
}

/// Where a route is, seen from the item.
#[derive(Clone, Copy, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum RouteOn {
    /// On the item itself.
    Here,
    /// On a folder around it.
    Above,
    /// On something inside it.
    Below,
}

/// One way to a file or folder that is in force.
#[derive(Serialize, ToSchema)]
pub struct RouteLine {
    kind: RouteKind,
    /// A person, a group such as `group/design`, or the description of anything else.
    who: NamedPerson,
    role: Role,
    on: RouteOn,
    /// The name of the folder above, or the path from the item to what is below.
    place: String,
    /// The namespace that it is on, or that its file is in.
    ns: String,
    #[schema(required = true)]
    until: Option<u64>,
    /// It lets nobody in for now, but would again without anybody sharing anew.
    is_paused: bool,
}

/// Who reaches a file or folder.
#[derive(Serialize, ToSchema)]
pub struct Routes {
    /// Those on the item first.
    routes: Vec<RouteLine>,
    /// For a folder inside another, whether it is closed to that one's members.
    #[schema(required = true)]
    closed: Option<bool>,
    /// The shared folder that the item is, if it is one.
    #[schema(required = true)]
    ns: Option<String>,
}

/// A guest shares with nobody, so as a manager they are an editor.
pub fn role_in_force(role: AccessRole, is_guest: bool) -> Role {
    Role::from(if is_guest && role == AccessRole::Manager { AccessRole::Editor } else { role })
}

/// Lists who reaches a file or folder, and by which route. For whoever opens or manages it, except guests.
#[utoipa::path(get, path = "/routes", tag = "sharing", params(Place), responses((status = 200, body = Routes), Problem))]
pub async fn list(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    QueryParams(place): QueryParams<Place>,
) -> Result<Json<Routes>> {
    let item = item_at(&app, &visitor, place.ns.as_deref(), place.path.as_deref()).await?;
    let list = visitor.cluster.list_routes(item, true).await?;
    let routes = describe(&app, &visitor, list.routes).await?;
    Ok(Json(Routes { routes, closed: list.is_closed, ns: list.folder.map(|id| id.to_string()) }))
}

/// Whose access to end, and to what.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct EndParameters {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// The file or folder.
    path: String,
    /// `bob`, or `group/design`.
    who: String,
}

/// The access that is left.
#[derive(Serialize, ToSchema)]
pub struct RoutesLeft {
    /// What still lets them in, such as a group or a folder above.
    remaining: Vec<RouteLine>,
    /// The folders inside it that are closed to you, where they may have access too.
    unknown: Vec<String>,
}

/// Ends a person's or a group's own access to a file or folder and to all inside it, and names what remains.
#[utoipa::path(
    delete, path = "/routes", tag = "sharing", params(EndParameters),
    responses((status = 200, body = RoutesLeft), Problem)
)]
pub async fn end(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    QueryParams(EndParameters { ns, path, who }): QueryParams<EndParameters>,
) -> Result<Json<RoutesLeft>> {
    let item = item_at(&app, &visitor, ns.as_deref(), Some(&path)).await?;
    let (who, me) = (read_principal(&who)?, Principal::User(visitor.login.clone()));
    let ended = visitor.cluster.end_routes(item, vec![who], &me).await?;
    let remaining = Vec::from_iter(ended.remaining.into_iter().map(|(_, route)| route));
    let unknown = ended.unknown.iter().map(ToString::to_string).collect();
    Ok(Json(RoutesLeft { remaining: describe(&app, &visitor, remaining).await?, unknown }))
}

async fn item_at(app: &App, visitor: &Visitor, ns: Option<&str>, path: Option<&str>) -> Result<RouteItem> {
    let (namespace, path) = (visitor.namespace(ns)?, read_path(path)?);
    if path.is_root() {
        // An administrator or a team's manager chooses the members of a folder that they cannot open.
        let view = View { namespace, freshness: Freshness::Linearizable };
        let inode = app.config.cluster.ask(namespace.slot(), &FetchNamespace { view }).await?.root;
        return Ok(RouteItem { namespace, inode });
    }
    let space = visitor.space(namespace);
    Ok(space.namespace.item_at(&path).await?)
}

fn kind_of(who: &Reacher) -> (RouteKind, String) {
    if let Reacher::Member(member) = who {
        (RouteKind::Member, member.to_string())
    } else if let Reacher::Recipient(login, _) = who {
        (RouteKind::FileShare, login.to_string())
    } else if let Reacher::Link(id) = who {
        (RouteKind::Link, format!("link/{id}"))
    } else {
        (RouteKind::Other, who.to_string())
    }
}

async fn describe(app: &App, visitor: &Visitor, routes: Vec<ItemRoute>) -> Result<Vec<RouteLine>> {
    let cards = Cards::load(app, routes.iter().map(|route| kind_of(&route.who).1).collect()).await?;
    let has_groups = routes.iter().any(|route| matches!(route.who, Reacher::Member(Principal::Group(_))));
    let groups =
        if has_groups { app.config.cluster.list_groups(visitor.tenant()).await? } else { Vec::new() };
    let line = |route: ItemRoute| {
        let (kind, who) = kind_of(&route.who);
        let mut who = cards.person(&who);
        if let Reacher::Member(Principal::Group(group)) = &route.who
            && let Some((_, profile)) = groups.iter().find(|(info, _)| info.name == *group)
        {
            who.name.clone_from(&profile.label);
        }
        let (on, place) = match route.place {
            RoutePlace::Here => (RouteOn::Here, String::new()),
            RoutePlace::Above(_, name) => (RouteOn::Above, name),
            RoutePlace::Below(path) => (RouteOn::Below, path.to_string()),
        };
        let (role, ns) = (role_in_force(route.role, who.is_guest.is_some()), route.namespace.to_string());
        let until = route.until.map(|until| until.0);
        RouteLine { kind, who, role, on, place, ns, until, is_paused: route.is_paused }
    };
    Ok(routes.into_iter().map(line).collect())
}
