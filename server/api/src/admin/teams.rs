//! Team folders and service accounts. Their members, quotas and keys are changed like anybody's.

use axum::Json;
use axum::extract::Path;
use client::{NewTeam, line};
use proto::accounts::{CreateDevice, DeviceToken, secret_text};
use serde::{Deserialize, Serialize};
use types::{Login, TenantId};
use utoipa::ToSchema;

use crate::files::entries::Role;
use crate::problem::{Problem, Result};
use crate::request::input::JsonBody;
use crate::request::visitor::Visitor;
use crate::shares::sharing::read_principal;

/// A member of a new team folder.
#[derive(Deserialize, ToSchema)]
pub struct TeamMember {
    /// `bob`, a confirmed email address, or `group/design`.
    who: String,
    role: Role,
}

/// Parameters for a new team folder.
#[derive(Deserialize, ToSchema)]
pub struct TeamParameters {
    /// What the folder is called in its members' files.
    name: String,
    /// In bytes. Unlimited if omitted.
    quota: Option<u64>,
    #[serde(default)]
    members: Vec<TeamMember>,
    /// The namespace id of a person's shared folder that becomes the team's.
    from: Option<String>,
}

/// A new team folder.
#[derive(Serialize, ToSchema)]
pub struct TeamCreated {
    /// The account that owns it, and has its quota.
    login: String,
    /// Its namespace id. `/access` shows and changes its members.
    ns: String,
}

/// Creates a folder that the organisation owns, and that appears in its members' files. Administrators only.
#[utoipa::path(
    post, path = "/organisation/teams", tag = "administration", request_body = TeamParameters,
    responses((status = 200, body = TeamCreated), Problem)
)]
pub async fn create_team(
    visitor: Visitor,
    JsonBody(params): JsonBody<TeamParameters>,
) -> Result<Json<TeamCreated>> {
    visitor.require_administrator().await?;
    let named = params.members.iter().map(|member| read_principal(&member.who)).collect::<Result<_>>()?;
    let (members, mut new) = (visitor.accept_all(named, false).await?, NewTeam::default());
    new.members = members.into_iter().zip(params.members.iter().map(|member| member.role.into())).collect();
    new.folder = params.from.as_deref().map(|ns| visitor.namespace(Some(ns))).transpose()?;
    (new.name, new.quota) = (params.name, params.quota);
    let (login, folder) = visitor.cluster.create_team(TenantId::FIRST, new).await?;
    Ok(Json(TeamCreated { login: login.to_string(), ns: folder.to_string() }))
}

/// A change to a team folder.
#[derive(Deserialize, ToSchema)]
pub struct TeamChange {
    /// The new name.
    name: String,
}

/// Renames a team folder, also for the members who have not renamed it themselves. Administrators only.
#[utoipa::path(
    patch, path = "/organisation/teams/{login}", tag = "administration", request_body = TeamChange,
    params(("login" = String, Path, description = "Login name of the team's account")),
    responses((status = 204, description = "It was renamed"), Problem)
)]
pub async fn rename_team(
    visitor: Visitor,
    Path(login): Path<String>,
    JsonBody(TeamChange { name }): JsonBody<TeamChange>,
) -> Result<http::StatusCode> {
    visitor.require_administrator().await?;
    visitor.cluster.rename_team(&login, &name).await?;
    Ok(http::StatusCode::NO_CONTENT)
}

/// Parameters for a new service account.
#[derive(Deserialize, ToSchema)]
pub struct ServiceParameters {
    login: String,
    #[serde(default)]
    name: String,
    /// In bytes. Unlimited if omitted.
    quota: Option<u64>,
}

/// Creates an account for an application, which nobody signs in to. Administrators only.
#[utoipa::path(
    post, path = "/organisation/services", tag = "administration", request_body = ServiceParameters,
    responses((status = 204, description = "The account was created"), Problem)
)]
pub async fn create_service(
    visitor: Visitor,
    JsonBody(params): JsonBody<ServiceParameters>,
) -> Result<http::StatusCode> {
    visitor
        .cluster
        .create_service(TenantId::FIRST, &Login::parse(&params.login)?, &params.name, params.quota)
        .await?;
    Ok(http::StatusCode::NO_CONTENT)
}

/// Parameters for a service account's credential.
#[derive(Deserialize, ToSchema)]
pub struct ServiceKeyParameters {
    name: String,
    /// Makes a token for the API and WebDAV instead of an S3 key.
    #[serde(default)]
    is_token: bool,
}

/// A service account's credential. Returned only once.
#[derive(Serialize, ToSchema)]
pub struct ServiceKey {
    id: String,
    /// `null` for a token.
    #[schema(required = true)]
    access_key: Option<String>,
    /// The secret key, or the token.
    secret: String,
}

/// Creates an S3 key or a token for a service account. Administrators only.
#[utoipa::path(
    post, path = "/organisation/services/{login}/keys", tag = "administration", request_body = ServiceKeyParameters,
    params(("login" = String, Path, description = "Login name of the service account")),
    responses((status = 200, body = ServiceKey), Problem)
)]
pub async fn create_key(
    visitor: Visitor,
    Path(login): Path<String>,
    JsonBody(ServiceKeyParameters { name, is_token }): JsonBody<ServiceKeyParameters>,
) -> Result<Json<ServiceKey>> {
    let new = CreateDevice { name, bounds: Default::default(), valid_ms: None };
    let made = visitor.cluster.create_service_key(&Login::parse(&login)?, new, is_token).await?;
    let (id, secret) = (made.key.device, made.secret);
    let secret = if is_token { line::token_line(&DeviceToken { id, secret }) } else { secret_text(&secret) };
    Ok(Json(ServiceKey { id: id.to_string(), access_key: (!is_token).then(|| made.key.to_string()), secret }))
}
