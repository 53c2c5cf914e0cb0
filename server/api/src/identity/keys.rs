//! API tokens and S3 access keys.

use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use client::line::token_line;
use http::HeaderMap;
use net::HttpPeer;
use proto::accounts::{CreateDevice, CreateKey, secret_text};
use proto::namespace::DirRef;
use proto::session_token::DeviceBounds;
use serde::{Deserialize, Serialize};
use types::Path;
use utoipa::ToSchema;

use crate::app::App;
use crate::files::entries::Role;
use crate::problem::{Problem, Result};
use crate::request::input::JsonBody;
use crate::request::origin::public_url_of;
use crate::request::person::Person;
use crate::request::visitor::Visitor;

/// Parameters for a new token or access key.
#[derive(Clone, Debug, Deserialize, ToSchema)]
pub struct KeyParameters {
    /// Display name.
    name: String,
    /// The highest role allowed. Defaults to all your permissions.
    role: Option<Role>,
    /// Restricts it to these namespace ids. Defaults to all.
    #[serde(default)]
    namespaces: Vec<String>,
    /// Lifetime in milliseconds. No expiry if omitted.
    valid_ms: Option<u64>,
    /// Lets a token do all that you can, instead of opening only files. Not for keys.
    #[serde(default)]
    opens_account: bool,
}

impl KeyParameters {
    fn bounds(&self, person: &Person) -> Result<DeviceBounds> {
        let namespaces = self.namespaces.iter().map(|id| person.namespace(Some(id)));
        let namespaces = namespaces.collect::<Result<Vec<_>>>()?;
        Ok(DeviceBounds { role: self.role.map(Into::into), namespaces, opened: None })
    }
}

/// A new S3 access key.
#[derive(Clone, Serialize, ToSchema)]
pub struct NewKey {
    id: String,
    access_key: String,
    /// Returned only once.
    secret_key: String,
    /// The S3 endpoint; `null` if none is enabled.
    #[schema(required = true)]
    endpoint: Option<String>,
    region: String,
}

/// Creates an S3 access key.
#[utoipa::path(
    post, path = "/keys", tag = "session", request_body = KeyParameters,
    responses((status = 200, body = NewKey), Problem)
)]
pub async fn create_key(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
    visitor: Visitor,
    JsonBody(params): JsonBody<KeyParameters>,
) -> Result<Json<NewKey>> {
    if params.opens_account {
        return Err(Problem::invalid("an access key opens only buckets: create a token instead"));
    }
    let bounds = params.bounds(&visitor)?;
    let new = CreateKey { name: params.name, bounds, valid_ms: params.valid_ms };
    let created = visitor.cluster.create_key(&visitor.login, new).await?;
    let public_url = public_url_of(app.config.address.as_deref(), peer, &headers);
    Ok(Json(NewKey {
        id: created.key.device.to_string(),
        access_key: created.key.to_string(),
        secret_key: secret_text(&created.secret),
        endpoint: app.config.s3.as_ref().map(|s3| s3.address(&public_url)),
        region: app.config.s3.as_ref().map_or_else(String::new, |s3| s3.region.clone()),
    }))
}

/// A new API token.
#[derive(Clone, Serialize, ToSchema)]
pub struct NewToken {
    id: String,
    /// Returned only once: `Authorization: Bearer …`.
    token: String,
}

/// Creates an API token.
#[utoipa::path(
    post, path = "/tokens", tag = "session", request_body = KeyParameters,
    responses((status = 200, body = NewToken), Problem)
)]
pub async fn create_token(
    visitor: Visitor,
    JsonBody(params): JsonBody<KeyParameters>,
) -> Result<Json<NewToken>> {
    let bounds = params.bounds(&visitor)?;
    let new = CreateDevice { name: params.name, bounds, valid_ms: params.valid_ms };
    let token = match params.opens_account {
        true => visitor.cluster.create_account_token(&visitor.login, new).await?,
        false => visitor.cluster.create_device(&visitor.login, new).await?,
    };
    Ok(Json(NewToken { id: token.id.to_string(), token: token_line(&token) }))
}

/// Parameters for a new app password.
#[derive(Clone, Debug, Deserialize, ToSchema)]
pub struct AppPasswordParameters {
    /// Display name.
    name: String,
    /// The highest role allowed. Defaults to all your permissions.
    role: Option<Role>,
    /// The path of the only folder that it opens, which the app sees as the top. Defaults to all your files.
    folder: Option<String>,
    /// Lifetime in milliseconds. No expiry if omitted.
    valid_ms: Option<u64>,
}

/// Creates a password for a WebDAV or Nextcloud app. It opens files, but not the account.
#[utoipa::path(
    post, path = "/app-passwords", tag = "session", request_body = AppPasswordParameters,
    responses((status = 200, body = NewToken), Problem)
)]
pub async fn create_app_password(
    visitor: Visitor,
    JsonBody(params): JsonBody<AppPasswordParameters>,
) -> Result<Json<NewToken>> {
    let mut bounds = DeviceBounds { role: params.role.map(Into::into), ..DeviceBounds::default() };
    if let Some(folder) = &params.folder {
        let (volume, path) = visitor.drive(None)?.resolve(&Path::parse(folder)?).await?;
        bounds.namespaces.push(if path.is_root() {
            volume.id()
        } else {
            volume.share(DirRef::Path(path)).await?
        });
    }
    let new = CreateDevice { name: params.name, bounds, valid_ms: params.valid_ms };
    let token = visitor.cluster.create_app_password(&visitor.login, new, false).await?;
    Ok(Json(NewToken { id: token.id.to_string(), token: token_line(&token) }))
}
