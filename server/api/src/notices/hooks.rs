//! Webhooks for namespace changes.

use axum::Json;
use axum::extract::Path;
use client::hook_secret_text;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::problem::{Problem, Result};
use crate::request::input::{JsonBody, QueryParams};
use crate::request::visitor::Visitor;
use crate::shares::sharing::NamespaceParameter;

/// Parameters for a new webhook.
#[derive(Deserialize, ToSchema)]
pub struct HookParameters {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// The delivery URL: `https://…`.
    url: String,
}

/// A newly created webhook.
#[derive(Serialize, ToSchema)]
pub struct NewHook {
    id: String,
    /// The signing secret, in Standard Webhooks format. Returned only once.
    secret: String,
}

/// Registers a webhook on a namespace. Managers only.
#[utoipa::path(
    post, path = "/hooks", tag = "live", request_body = HookParameters,
    responses((status = 200, body = NewHook), Problem)
)]
pub async fn create(
    visitor: Visitor,
    JsonBody(HookParameters { ns, url }): JsonBody<HookParameters>,
) -> Result<Json<NewHook>> {
    let created = visitor.cluster.create_hook(visitor.namespace(ns.as_deref())?, url).await?;
    Ok(Json(NewHook { id: created.id.to_string(), secret: hook_secret_text(&created) }))
}

/// A registered webhook.
#[derive(Serialize, ToSchema)]
pub struct Hook {
    id: String,
    url: String,
    /// Creation time, in milliseconds since 1970.
    created: u64,
    /// The last journal position delivered.
    told: u64,
    /// The current delivery error, if any.
    #[schema(required = true)]
    problem: Option<String>,
}

/// A namespace's webhooks.
#[derive(Serialize, ToSchema)]
pub struct Hooks {
    hooks: Vec<Hook>,
}

/// Lists a namespace's webhooks. Managers only.
#[utoipa::path(
    get, path = "/hooks", tag = "live", params(NamespaceParameter),
    responses((status = 200, body = Hooks), Problem)
)]
pub async fn list(
    visitor: Visitor,
    QueryParams(params): QueryParams<NamespaceParameter>,
) -> Result<Json<Hooks>> {
    let hooks = visitor.cluster.list_hooks(visitor.namespace(params.ns.as_deref())?).await?;
    let hook = |hook: proto::hooks::HookInfo| Hook {
        id: hook.id.to_string(),
        url: hook.url,
        created: hook.created.0,
        told: hook.delivered.0,
        problem: Some(hook.problem).filter(|problem| !problem.is_empty()),
    };
    Ok(Json(Hooks { hooks: hooks.into_iter().map(hook).collect() }))
}

/// Removes a webhook.
#[utoipa::path(
    delete, path = "/hooks/{id}", tag = "live",
    params(("id" = String, Path, description = "Webhook id"), NamespaceParameter),
    responses((status = 204, description = "The webhook was removed"), Problem)
)]
pub async fn remove(
    visitor: Visitor,
    Path(id): Path<String>,
    QueryParams(params): QueryParams<NamespaceParameter>,
) -> Result<StatusCode> {
    let id = id.parse().map_err(|_| Problem::not_found(format!("there is no webhook {id:?}")))?;
    visitor.cluster.remove_hook(visitor.namespace(params.ns.as_deref())?, id).await?;
    Ok(StatusCode::NO_CONTENT)
}
