//! What a link's guests see first: its password prompt, and its target.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::{HeaderMap, HeaderValue, StatusCode, header};
use net::HttpPeer;
use proto::accounts::Proof;
use proto::links::LinkScope;
use serde::{Deserialize, Serialize};
use types::reason;
use utoipa::ToSchema;

use crate::app::App;
use crate::files::entries::{Kind, Role};
use crate::identity::people::Cards;
use crate::problem::{Problem, Result};
use crate::request::input::JsonBody;
use crate::request::link_key::{LINK_PREFIX, authenticate, cookie_name, link_problem, read_token};
use crate::request::origin::is_secure;
use crate::request::place::name_of;

/// A link's target.
#[derive(Serialize, ToSchema)]
pub struct Opened {
    name: String,
    kind: Kind,
    role: Role,
    /// The link's creator.
    owner: String,
    /// Their display name, or else their login.
    owner_name: String,
    /// What the creator says to the link's guests.
    message: String,
    /// `null` without a limit.
    #[schema(required = true)]
    downloads_left: Option<u32>,
    /// It is a file that is shared with you, so you see its comments.
    is_personal: bool,
}

/// Describes a link's target. Fails with `wrong_password` until any password has been supplied. The endpoints
/// `entry`, `entries`, `content`, `thumbnail`, `preview`, `sizes`, `zip`, `changes` and `live` are available below the link's URL,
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
    let space = person.space(person.home);
    let (name, kind) = if person.link_target.is_some_and(|target| !target.is_file) {
        // The guest of an upload-only link may ask for this much.
        let root = space.namespace.fetch_namespace().await?.root;
        (name_of(&app, person.home, root).await.unwrap_or_default(), Kind::Dir)
    } else {
        let found = person.describe_file(&space, types::Path::root()).await?;
        let gone = || Problem::not_found("what this link led to was deleted");
        (found.ok_or_else(|| gone().because(reason::link_target_deleted()))?.entry.name, Kind::File)
    };
    let link = app.config.cluster.find_links(LinkScope::Id(person.device)).await?.pop();
    let downloads_left = link
        .as_ref()
        .and_then(|link| Some(link.info.download_limit?.saturating_sub(link.info.download_count)));
    let is_personal = link.as_ref().is_some_and(|link| !link.kind().is_public());
    let (owner, message) =
        (person.login.to_string(), link.map(|link| link.terms.message).unwrap_or_default());
    let owner_name = Cards::load(&app, vec![owner.clone()]).await?.name(&owner);
    Ok(Json(Opened { name, kind, role, owner, owner_name, message, downloads_left, is_personal }))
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
    let cookie = HeaderValue::from_bytes(cookie.as_bytes())
        .map_err(|_| Problem::invalid("the password is malformed"))?;
    Ok((StatusCode::NO_CONTENT, [(header::SET_COOKIE, cookie)]).into_response())
}
