//! The state of the organisation's directories.

use axum::Json;
use serde::{Deserialize, Serialize};
use types::TenantId;
use utoipa::ToSchema;

use crate::problem::{Problem, Result};
use crate::request::input::JsonBody;
use crate::request::visitor::Visitor;

/// How the directories stand.
#[derive(Serialize, ToSchema)]
pub struct DirectoryState {
    /// The LDAP server; empty if there is none.
    server: String,
    /// When it was last read completely and applied, in milliseconds since 1970.
    #[schema(required = true)]
    applied: Option<u64>,
    /// Why the last attempt failed.
    #[schema(required = true)]
    failure: Option<String>,
    /// What the last complete read did.
    summary: String,
    /// The entries that it left out, each with the reason.
    problems: Vec<String>,
    /// There was a mass removal. Until you allow it, account lists disable nobody.
    is_paused: bool,
    /// A new token for SCIM, if one was asked for. Returned only once.
    #[schema(required = true)]
    token: Option<String>,
}

async fn state(visitor: &Visitor, reads_now: bool, token: Option<String>) -> Result<Json<DirectoryState>> {
    let found = visitor.cluster.control_directory(reads_now).await?;
    let is_paused = visitor.cluster.fetch_rules(TenantId::FIRST).await?.1.is_paused;
    let (server, failure, summary, problems) = (found.server, found.failure, found.summary, found.problems);
    Ok(Json(DirectoryState {
        server,
        applied: found.applied.map(|time| time.0),
        failure,
        summary,
        problems,
        is_paused,
        token,
    }))
}

/// Shows how the directories stand. Administrators only.
#[utoipa::path(get, path = "/organisation/directory", tag = "administration", responses((status = 200, body = DirectoryState), Problem))]
pub async fn show(visitor: Visitor) -> Result<Json<DirectoryState>> {
    state(&visitor, false, None).await
}

/// What to do about the directories.
#[derive(Deserialize, ToSchema)]
#[serde(tag = "action", rename_all = "snake_case")]
pub enum DirectoryAction {
    /// Reads the LDAP server now.
    Sync,
    /// Ends the alarm about a mass removal, and lets lists disable any number of people for an hour.
    AllowRemovals,
    /// Makes a token for an identity provider's SCIM requests.
    ScimToken,
}

/// Acts on the directories. Administrators only.
#[utoipa::path(
    post, path = "/organisation/directory", tag = "administration", request_body = DirectoryAction,
    responses((status = 200, body = DirectoryState), Problem)
)]
pub async fn act(
    visitor: Visitor,
    JsonBody(action): JsonBody<DirectoryAction>,
) -> Result<Json<DirectoryState>> {
    let mut token = None;
    match action {
        DirectoryAction::Sync => {}
        DirectoryAction::AllowRemovals => visitor.cluster.allow_removals(TenantId::FIRST).await?,
        DirectoryAction::ScimToken => {
            token =
                Some(client::line::token_line(&visitor.cluster.create_scim_token(TenantId::FIRST).await?));
        }
    }
    state(&visitor, matches!(action, DirectoryAction::Sync), token).await
}
