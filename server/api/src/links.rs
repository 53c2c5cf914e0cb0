//! Creates, lists and opens shared links.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use client::{NewLink, line};
use http::{HeaderMap, HeaderValue, StatusCode, header};
use net::HttpPeer;
use proto::accounts::Proof;
use proto::links::{LinkAction, LinkUse};
use serde::{Deserialize, Serialize};
use types::DeviceId;
use utoipa::ToSchema;

use crate::app::App;
use crate::entries::{Kind, Role};
use crate::history::login_of;
use crate::input::{JsonBody, QueryParams};
use crate::link_key::{LINK_PREFIX, authenticate, cookie_name, link_problem, read_token};
use crate::origin::{is_secure, public_url_of};
use crate::place::{Place, folder_name};
use crate::problem::{Problem, Result};
use crate::visitor::Visitor;

/// Parameters for a new link.
#[derive(Deserialize, ToSchema)]
pub struct LinkParameters {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// The file or folder.
    path: String,
    /// `viewer`, `uploader` or `editor`; only `viewer` for a file.
    role: Role,
    /// An optional password.
    password: Option<String>,
    /// Lifetime in milliseconds.
    valid_ms: Option<u64>,
    /// Maximum number of downloads.
    download_limit: Option<u32>,
}

/// A new link.
#[derive(Serialize, ToSchema)]
pub struct NewAddress {
    id: String,
    /// Returned only once.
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
    let entry = entry.ok_or_else(|| Problem::not_found(format!("{} does not exist", params.path)))?;
    let name = params.path.trim_end_matches('/').rsplit('/').next().unwrap_or_default().to_owned();
    let new = NewLink {
        namespace: space.namespace.id(),
        inode: entry.inode,
        role: params.role.into(),
        password: params.password.filter(|password| !password.is_empty()),
        valid_ms: params.valid_ms,
        name,
        download_limit: params.download_limit,
    };
    let token = visitor.cluster.create_link(&visitor.login, new).await?;
    let url = format!(
        "{}/s/{}",
        public_url_of(app.config.address.as_deref(), peer, &headers),
        line::to_line("", &token)
    );
    Ok(Json(NewAddress { id: token.id.to_string(), url }))
}

/// A link that you created.
#[derive(Serialize, ToSchema)]
pub struct Link {
    id: String,
    /// The target's path when the link was created.
    path: String,
    role: Role,
    /// Creation time, in milliseconds since 1970.
    created: u64,
    #[schema(required = true)]
    expires: Option<u64>,
    has_password: bool,
    /// Maximum number of downloads.
    #[schema(required = true)]
    download_limit: Option<u32>,
    /// Number of downloads so far.
    download_count: u32,
}

/// The links that you created.
#[derive(Serialize, ToSchema)]
pub struct Links {
    links: Vec<Link>,
}

/// Lists your links to a file or folder, or all your links if no path is given.
#[utoipa::path(get, path = "/links", tag = "sharing", params(Place), responses((status = 200, body = Links), Problem))]
pub async fn list(visitor: Visitor, QueryParams(place): QueryParams<Place>) -> Result<Json<Links>> {
    let mut links = visitor.cluster.list_links(&visitor.login).await?;
    if place.path.is_some() {
        let (space, path) = visitor.find(place.ns.as_deref(), place.path.as_deref()).await?;
        let entry = space.namespace.stat(&path).await?;
        links.retain(|link| entry.as_ref().is_some_and(|entry| entry.inode == link.inode));
    }
    let link = |link: proto::links::LinkInfo| Link {
        id: link.id.to_string(),
        path: link.name,
        role: link.role.into(),
        created: link.created.0,
        expires: link.expires.map(|expires| expires.0),
        has_password: link.has_password,
        download_limit: link.download_limit,
        download_count: link.download_count,
    };
    Ok(Json(Links { links: links.into_iter().map(link).collect() }))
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

/// Lists recent accesses through one of your links.
#[utoipa::path(
    get, path = "/links/{id}", tag = "sharing", params(("id" = String, Path, description = "Link id")),
    responses((status = 200, body = LinkLog), Problem)
)]
pub async fn log(visitor: Visitor, Path(id): Path<String>) -> Result<Json<LinkLog>> {
    let uses = visitor.cluster.list_link_uses(&visitor.login, read_id(&id)?).await?;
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

/// Revokes a link.
#[utoipa::path(
    delete, path = "/links/{id}", tag = "sharing", params(("id" = String, Path, description = "Link id")),
    responses((status = 204, description = "The link was revoked"), Problem)
)]
pub async fn remove(visitor: Visitor, Path(id): Path<String>) -> Result<StatusCode> {
    visitor.cluster.remove_device(&visitor.login, Some(read_id(&id)?)).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// A link's target.
#[derive(Serialize, ToSchema)]
pub struct Opened {
    name: String,
    kind: Kind,
    role: Role,
    /// The link's creator.
    owner: String,
}

/// Describes a link's target. Fails with `wrong_password` until any password has been supplied. The endpoints
/// `entry`, `entries`, `content`, `thumbnail`, `zip`, `changes` and `live` are available below the link's URL,
/// with `/` as its target.
#[utoipa::path(
    get, path = "/link/{token}", tag = "links", params(("token" = String, Path, description = "Last part of the link's address")),
    responses((status = 200, body = Opened), Problem)
)]
pub async fn show(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
    Path(token): Path<String>,
) -> Result<Json<Opened>> {
    let person = authenticate(&app, peer, &headers, &token).await?;
    let role = person.link_target.map_or(Role::Viewer, |target| target.role.into());
    let owner = login_of(person.login.as_str());
    let space = person.space(person.home);
    if person.link_target.is_some_and(|target| !target.is_file) {
        // The guest of an upload-only link may ask for this much.
        let name = folder_name(&app, person.home, space.namespace.fetch_namespace().await?.root).await;
        return Ok(Json(Opened { name, kind: Kind::Dir, role, owner }));
    }
    let found = person.describe_file(&space, types::Path::root()).await?;
    let entry = found.ok_or_else(|| Problem::not_found("what this link led to was deleted"))?.entry;
    Ok(Json(Opened { name: entry.name, kind: Kind::File, role, owner }))
}

/// A link's password.
#[derive(Deserialize, ToSchema)]
pub struct LinkPassword {
    password: String,
}

/// Submits a link's password. A cookie keeps it until the browser closes.
#[utoipa::path(
    post, path = "/link/{token}", tag = "links", request_body = LinkPassword,
    params(("token" = String, Path, description = "Last part of the link's address")),
    responses((status = 204, description = "The link is open"), Problem)
)]
pub async fn open(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
    Path(text): Path<String>,
    JsonBody(LinkPassword { password }): JsonBody<LinkPassword>,
) -> Result<Response> {
    let token = read_token(&text)?;
    let proof = Proof::Link { token, password: Some(password.clone()), is_counted: true };
    app.sessions.find(proof, peer.address.ip()).await.map_err(|e| link_problem(e, true))?;
    let value = URL_SAFE_NO_PAD.encode(password);
    let secure = if is_secure(peer, &headers) { "; Secure" } else { "" };
    let cookie = format!(
        "{}={value}; Path={LINK_PREFIX}{text}; HttpOnly; SameSite=Strict{secure}",
        cookie_name(&token)
    );
    let cookie = HeaderValue::from_str(&cookie).map_err(|_| Problem::invalid("the password is malformed"))?;
    Ok((StatusCode::NO_CONTENT, [(header::SET_COOKIE, cookie)]).into_response())
}
