//! Creates, lists and changes shared links.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::{Extension, Json};
use client::{NewLink, line};
use http::{HeaderMap, StatusCode};
use net::HttpPeer;
use proto::accounts::DeviceToken;
use proto::links::{LinkAction, LinkDetails, LinkEdit, LinkKind, LinkRule, LinkScope, LinkTerms, LinkUse};
use serde::{Deserialize, Deserializer, Serialize};
use types::{DeviceId, ErrorKind, Login, Millis, Principal};
use utoipa::ToSchema;

use crate::app::App;
use crate::files::entries::Role;
use crate::files::items::{ItemFinder, ItemPlace};
use crate::identity::people::{Cards, NamedPerson};
use crate::problem::{Problem, Reason, Result};
use crate::request::input::{JsonBody, QueryParams};
use crate::request::origin::public_url_of;
use crate::request::place::Place;
use crate::request::visitor::Visitor;

/// Parameters for a new link.
#[derive(Deserialize, ToSchema)]
pub struct LinkParameters {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// The file or folder.
    path: String,
    /// `viewer`, `uploader` or `editor`. For a file only `viewer`, or `with` a person also `commenter` or `editor`.
    role: Role,
    /// An optional password.
    password: Option<String>,
    /// Lifetime in milliseconds.
    valid_ms: Option<u64>,
    /// Maximum number of downloads.
    download_limit: Option<u32>,
    /// Shown on the link's page; at most 1,000 bytes.
    #[serde(default)]
    message: String,
    /// Shares a file with this login or confirmed address: the link opens only for that person.
    with: Option<String>,
    /// Accepts a person whom somebody else has invited, and who has not confirmed their address.
    #[serde(default)]
    allow_unconfirmed: bool,
    /// Answers `exists` instead of changing the role of a person who has the file already.
    #[serde(default)]
    only_new: bool,
}

/// A link's address.
#[derive(Serialize, ToSchema)]
pub struct NewAddress {
    id: String,
    url: String,
}

/// Creates a link to a file or folder. A folder becomes a shared folder.
#[utoipa::path(
    post, path = "/links", tag = "sharing", request_body = LinkParameters,
    responses((status = 200, body = NewAddress), Problem)
)]
pub async fn create(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
    visitor: Visitor,
    JsonBody(params): JsonBody<LinkParameters>,
) -> Result<Json<NewAddress>> {
    let (space, path) = visitor.find(params.ns.as_deref(), Some(&params.path)).await?;
    let entry = space.namespace.stat(&path).await?;
    let entry = entry.ok_or_else(|| Problem::missing(&params.path))?;
    let name = match params.path.rsplit('/').find(|name| !name.is_empty()) {
        Some(name) => name.to_owned(),
        None => visitor
            .drive_at(space.namespace.id())
            .locate(entry.inode)
            .await?
            .map(|found| found.name)
            .unwrap_or_default(),
    };
    let new = NewLink {
        namespace: space.namespace.id(),
        inode: entry.inode,
        role: params.role.into(),
        password: params.password.filter(|password| !password.is_empty()),
        valid_ms: params.valid_ms,
        name,
        download_limit: params.download_limit,
    };
    let with = params
        .with
        .iter()
        .map(|who| Login::parse(who.trim()).map(Principal::User))
        .collect::<types::Result<_>>()?;
    let recipient = match visitor.accept_all(with, params.allow_unconfirmed).await?.pop() {
        Some(Principal::User(login)) => Some(login),
        _ => None,
    };
    if let Some(login) = recipient.as_ref().filter(|_| params.only_new) {
        let links = visitor.cluster.find_links(LinkScope::Item(new.namespace, new.inode)).await?;
        let now = visitor.cluster.env.clock.wall();
        let held = links.iter().find(|link| link.kind() == LinkKind::FileShare(login) && link.works(now));
        if let Some(role) = held.map(|link| link.info.role).filter(|role| *role != new.role) {
            return Err(Problem::new(Reason::Exists, format!("{login} already has access as {role}")));
        }
    }
    let terms = LinkTerms { message: params.message, recipient };
    let token = visitor.cluster.create_link_with(&visitor.login, new, terms).await?;
    let url = link_url(&public_url_of(app.config.address.as_deref(), peer, &headers), &token);
    Ok(Json(NewAddress { id: token.id.to_string(), url }))
}

/// The address that opens a link, below the public URL `base`.
pub fn link_url(base: &str, token: &DeviceToken) -> String {
    format!("{base}/s/{}", line::to_line("", token))
}

/// What a link is to its users.
#[derive(Clone, Copy, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ShareKind {
    /// It opens an item for whoever has its address.
    Link,
    /// It takes files and shows none, for good.
    FileRequest,
    /// It opens one file for one person.
    FileShare,
}

impl From<LinkKind<'_>> for ShareKind {
    fn from(kind: LinkKind<'_>) -> Self {
        match kind {
            LinkKind::Link => Self::Link,
            LinkKind::FileRequest => Self::FileRequest,
            LinkKind::FileShare(_) => Self::FileShare,
        }
    }
}

/// A rule of the organisation that stops a public link.
#[derive(Clone, Copy, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum StoppingRule {
    /// Its creator may have none.
    Makers,
    /// It needs a password.
    Password,
    /// It is too old.
    Age,
}

impl From<LinkRule> for StoppingRule {
    fn from(rule: LinkRule) -> Self {
        match rule {
            LinkRule::Makers => Self::Makers,
            LinkRule::Password => Self::Password,
            LinkRule::Age => Self::Age,
        }
    }
}

/// What the organisation's rules ask of your public links.
#[derive(Serialize, ToSchema)]
pub struct LinkDemands {
    needs_password: bool,
    /// A link ends this many days after it was made.
    #[schema(required = true)]
    days_max: Option<u32>,
}

/// Says what the organisation's rules ask of your public links.
#[utoipa::path(get, path = "/link-rules", tag = "sharing", responses((status = 200, body = LinkDemands), Problem))]
pub async fn demands(State(app): State<Arc<App>>, visitor: Visitor) -> Result<Json<LinkDemands>> {
    // Any request renews a session whose groups have changed.
    visitor.cluster.fetch_account(&visitor.login).await?;
    let groups = app.session_claims(&visitor).map(|claims| claims.groups).unwrap_or_default();
    let (needs_password, days_max) = visitor.cluster.link_demands(visitor.tenant(), &groups).await?;
    Ok(Json(LinkDemands { needs_password, days_max }))
}

/// A link, with its settings and its present target.
#[derive(Serialize, ToSchema)]
pub struct Link {
    id: String,
    kind: ShareKind,
    /// The target's path when the link was created.
    path: String,
    role: Role,
    /// Creation time, in milliseconds since 1970.
    created: u64,
    /// Its own end, or the earlier one that a rule gives it.
    #[schema(required = true)]
    expires: Option<u64>,
    has_password: bool,
    /// Maximum number of downloads.
    #[schema(required = true)]
    download_limit: Option<u32>,
    /// Number of downloads so far.
    download_count: u32,
    /// `null` for a link from an older release, until it is changed.
    #[schema(required = true)]
    url: Option<String>,
    message: String,
    /// The person in whose name it acts.
    by: NamedPerson,
    /// The only person that it opens for.
    #[schema(required = true)]
    with: Option<NamedPerson>,
    is_file: bool,
    /// Its target's id.
    item: String,
    /// Where its target is now; `null` in the trash or out of reach.
    #[schema(required = true)]
    place: Option<ItemPlace>,
    /// It no longer works, because its creator has stopped managing its target.
    is_lapsed: bool,
    /// It does not work until its creator resumes it, because the device that made it was removed.
    is_paused: bool,
    /// The rule that keeps it from working.
    #[schema(required = true)]
    stopped_by: Option<StoppingRule>,
}

/// Links, oldest first.
#[derive(Serialize, ToSchema)]
pub struct Links {
    links: Vec<Link>,
}

/// Lists everybody's links to a file or folder that you manage. Without a path, lists your own links and all that lead
/// into your files.
#[utoipa::path(get, path = "/links", tag = "sharing", params(Place), responses((status = 200, body = Links), Problem))]
pub async fn list(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
    visitor: Visitor,
    QueryParams(place): QueryParams<Place>,
) -> Result<Json<Links>> {
    let links = match place.path {
        Some(_) => links_to(&visitor, &place).await?,
        None => visitor.cluster.find_own_links(&visitor.login, visitor.home).await?,
    };
    let people =
        links.iter().flat_map(|link| link.terms.recipient.iter().chain([&link.by])).map(Login::to_string);
    let cards = Cards::load(&app, people.collect()).await?;
    let places = ItemFinder::new(&visitor).places(links.iter().map(|link| link.info.inode).collect()).await?;
    let base = public_url_of(app.config.address.as_deref(), peer, &headers);
    let link =
        |(LinkDetails { info, by, terms, token, is_lapsed, is_paused, stopped_by, until, .. }, place)| Link {
            id: info.id.to_string(),
            kind: LinkKind::of(info.role, &terms).into(),
            path: info.name,
            role: info.role.into(),
            created: info.created.0,
            expires: until.map(|until| until.0),
            has_password: info.has_password,
            download_limit: info.download_limit,
            download_count: info.download_count,
            url: token.map(|token| link_url(&base, &token)),
            message: terms.message,
            by: cards.person(by.as_str()),
            with: terms.recipient.map(|login| cards.person(login.as_str())),
            is_file: info.is_file,
            item: info.inode.to_string(),
            place,
            is_lapsed,
            is_paused,
            stopped_by: stopped_by.map(StoppingRule::from),
        };
    Ok(Json(Links { links: links.into_iter().zip(places).map(link).collect() }))
}

async fn links_to(visitor: &Visitor, place: &Place) -> Result<Vec<LinkDetails>> {
    let (space, path) = visitor.find(place.ns.as_deref(), place.path.as_deref()).await?;
    let Some(entry) = space.namespace.stat(&path).await? else { return Ok(Vec::new()) };
    let mut links = match visitor.cluster.find_links(LinkScope::Item(space.namespace.id(), entry.inode)).await
    {
        Err(e) if e.kind() == ErrorKind::Denied => Vec::new(),
        links => links?,
    };
    if links.is_empty() {
        // Those of a former manager, or of a cluster that is being upgraded.
        links = visitor.cluster.find_links(LinkScope::Creator(visitor.login.clone())).await?;
    }
    links.retain(|link| link.info.inode == entry.inode && (link.by == visitor.login || !link.is_lapsed));
    Ok(links)
}

/// New settings for a link. A field that is left out keeps its value, and `null` clears it.
#[derive(Deserialize, ToSchema)]
pub struct LinkChanges {
    role: Option<Role>,
    #[serde(default, deserialize_with = "present")]
    #[schema(value_type = Option<String>)]
    password: Option<Option<String>>,
    /// Not valid after this time, in milliseconds since 1970.
    #[serde(default, deserialize_with = "present")]
    #[schema(value_type = Option<u64>)]
    expires: Option<Option<u64>>,
    #[serde(default, deserialize_with = "present")]
    #[schema(value_type = Option<u32>)]
    download_limit: Option<Option<u32>>,
    message: Option<String>,
    /// Lets a paused link work again. Only for its creator.
    #[serde(default)]
    resume: bool,
}

/// Tells `null` from a missing field.
fn present<'de, T: Deserialize<'de>, D: Deserializer<'de>>(deserializer: D) -> Result<Option<T>, D::Error> {
    T::deserialize(deserializer).map(Some)
}

/// Changes a link; its address stays. A link from an older release gets a second address, which can be listed.
#[utoipa::path(
    patch, path = "/links/{id}", tag = "sharing", request_body = LinkChanges,
    params(("id" = String, Path, description = "Link id")), responses((status = 200, body = NewAddress), Problem)
)]
pub async fn change(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
    visitor: Visitor,
    Path(id): Path<String>,
    JsonBody(changes): JsonBody<LinkChanges>,
) -> Result<Json<NewAddress>> {
    let edit = LinkEdit {
        role: changes.role.map(Into::into),
        password: changes.password.map(|password| password.filter(|password| !password.is_empty())),
        expires: changes.expires.map(|expires| expires.map(Millis)),
        download_limit: changes.download_limit,
        message: changes.message,
        target: None,
    };
    let token = match changes.resume {
        true => visitor.cluster.resume_link(read_id(&id)?, edit).await?,
        false => visitor.cluster.change_link(read_id(&id)?, edit).await?,
    };
    let url = link_url(&public_url_of(app.config.address.as_deref(), peer, &headers), &token);
    Ok(Json(NewAddress { id, url }))
}

/// A recorded link access.
#[derive(Serialize, ToSchema)]
pub struct LinkAccess {
    /// Event time, in milliseconds since 1970.
    time: u64,
    /// `download` or `upload`.
    action: &'static str,
    /// The path relative to the link's target.
    path: String,
    /// The client's address.
    from: String,
}

/// A link's recent accesses.
#[derive(Serialize, ToSchema)]
pub struct LinkLog {
    /// Sorted newest first.
    uses: Vec<LinkAccess>,
}

/// Lists recent accesses through a link. For its creator and the managers of its target.
#[utoipa::path(
    get, path = "/links/{id}", tag = "sharing", params(("id" = String, Path, description = "Link id")),
    responses((status = 200, body = LinkLog), Problem)
)]
pub async fn log(visitor: Visitor, Path(id): Path<String>) -> Result<Json<LinkLog>> {
    let id = read_id(&id)?;
    let uses =
        visitor.cluster.list_link_uses(&visitor.cluster.link_creator(id, &visitor.login).await?, id).await?;
    let to_entry = |LinkUse { time, action, path, from }| LinkAccess {
        time: time.0,
        action: match action {
            LinkAction::Download => "download",
            LinkAction::Upload => "upload",
        },
        path,
        from: from.to_string(),
    };
    Ok(Json(LinkLog { uses: uses.into_iter().rev().map(to_entry).collect() }))
}

fn read_id(text: &str) -> Result<DeviceId> {
    text.parse().map(DeviceId).map_err(|_| Problem::not_found(format!("there is no link {text:?}")))
}

/// Revokes a link. For its creator, the managers of its target, and the person that it is for.
#[utoipa::path(
    delete, path = "/links/{id}", tag = "sharing", params(("id" = String, Path, description = "Link id")),
    responses((status = 204, description = "The link was revoked"), Problem)
)]
pub async fn remove(visitor: Visitor, Path(id): Path<String>) -> Result<StatusCode> {
    let id = read_id(&id)?;
    visitor.cluster.remove_device(&visitor.cluster.link_creator(id, &visitor.login).await?, Some(id)).await?;
    Ok(StatusCode::NO_CONTENT)
}
