//! Signing a device in by the web address alone: it waits with a secret, and a person approves its code.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::{Extension, Json};
use client::line::token_line;
use client::{ClusterLine, entry_points};
use http::StatusCode;
use net::HttpPeer;
use proto::accounts::{CreateDevice, DeviceToken};
use proto::approvals::Approval;
use proto::approvals::{ApprovalCode, Decision, TrackApproval};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::app::App;
use crate::limits::APPROVAL_SECRET_SIZE_MIN;
use crate::native::desktop::{DesktopPackage, offered};
use crate::problem::{Problem, Reason, Result};
use crate::request::input::JsonBody;
use crate::request::visitor::Visitor;

/// How native clients reach the cluster.
#[derive(Serialize, ToSchema)]
pub struct ConnectionDetails {
    /// The argument of `cloudsync login --cluster`: some nodes, and the cluster's authority. It holds no secret.
    connection_string: String,
    /// The desktop client's packages, by whose names it knows that a newer version is available.
    desktop_packages: Vec<DesktopPackage>,
}

/// Tells native clients where the nodes are and how to recognise them.
#[utoipa::path(get, path = "/connection", tag = "session", responses((status = 200, body = ConnectionDetails), Problem))]
pub async fn connection(State(app): State<Arc<App>>) -> Json<ConnectionDetails> {
    let endpoints = entry_points(&app.config.cluster.map());
    Json(ConnectionDetails {
        connection_string: ClusterLine { endpoints, authority: app.config.authority.clone() }.to_text(),
        desktop_packages: offered(&app).await.unwrap_or_default(),
    })
}

/// A device that wants to sign in.
#[derive(Deserialize, ToSchema)]
pub struct ApprovalRequest {
    /// At least 32 random characters that only the device knows.
    secret: String,
    /// The device's name.
    device: String,
}

/// How far a device's sign-in has come.
#[derive(Serialize, ToSchema)]
pub struct ApprovalProgress {
    /// What the person compares, or types on the page `/device`.
    code: String,
    is_denied: bool,
    /// The device's token, once it is approved.
    #[schema(required = true)]
    token: Option<String>,
}

/// Begins a device's sign-in, or asks how far it has come. Repeat it every few seconds with the same secret.
#[utoipa::path(
    post, path = "/approvals", tag = "session", request_body = ApprovalRequest,
    responses((status = 200, body = ApprovalProgress), Problem)
)]
pub async fn poll(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    JsonBody(request): JsonBody<ApprovalRequest>,
) -> Result<Json<ApprovalProgress>> {
    if request.secret.len() < APPROVAL_SECRET_SIZE_MIN {
        return Err(Problem::invalid(format!(
            "the secret needs {APPROVAL_SECRET_SIZE_MIN} random characters"
        )));
    }
    let secret = *blake3::hash(request.secret.as_bytes()).as_bytes();
    let poll = TrackApproval::Poll { secret, device: request.device, from: peer.address.ip().to_canonical() };
    let decision = app.config.cluster.ask_root(&poll).await?.decision;
    let token = if let Some(Decision::Approved(token)) = &decision { Some(token_line(token)) } else { None };
    let (code, is_denied) = (ApprovalCode::of(&secret).to_string(), decision == Some(Decision::Denied));
    Ok(Json(ApprovalProgress { code, is_denied, token }))
}

/// A device that waits for approval.
#[derive(Serialize, ToSchema)]
pub struct WaitingDevice {
    /// The name that it gives itself.
    device: String,
    /// The IP address that it asked from.
    address: String,
    /// When it first asked, in milliseconds since 1970.
    started: u64,
    /// False for another maker's app, whose code only the address of this page has.
    shows_code: bool,
}

/// Describes the device that waits with a code.
#[utoipa::path(
    get, path = "/approvals/{code}", tag = "session", params(("code" = String, Path, description = "The device's code")),
    responses((status = 200, body = WaitingDevice), Problem)
)]
pub async fn show(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    Path(code): Path<String>,
) -> Result<Json<WaitingDevice>> {
    let found = app.config.cluster.ask_root(&TrackApproval::Find(code_for(&visitor, &code)?)).await?;
    Ok(Json(WaitingDevice {
        device: found.device,
        address: found.from.to_string(),
        started: found.started.0,
        shows_code: found.until.is_none(),
    }))
}

/// A person's answer to a device.
#[derive(Deserialize, ToSchema)]
pub struct ApprovalAnswer {
    /// True signs the device in to your account.
    approve: bool,
}

/// Approves or denies the device that waits with a code.
#[utoipa::path(
    post, path = "/approvals/{code}", tag = "session", request_body = ApprovalAnswer,
    params(("code" = String, Path, description = "The device's code")),
    responses((status = 204, description = "The device will get the answer"), Problem)
)]
pub async fn decide(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    Path(code): Path<String>,
    JsonBody(answer): JsonBody<ApprovalAnswer>,
) -> Result<StatusCode> {
    let (cluster, code) = (&app.config.cluster, code_for(&visitor, &code)?);
    let waiting = cluster.ask_root(&TrackApproval::Find(code)).await?;
    let decision = match answer.approve {
        true => Decision::Approved(credential_for(&visitor, waiting).await?),
        false => Decision::Denied,
    };
    let decided = cluster.ask_root(&TrackApproval::Decide(code, decision)).await;
    if let (Err(_), Decision::Approved(token)) = (&decided, decision) {
        visitor.cluster.remove_device(&visitor.login, Some(token.id)).await?;
    }
    Ok(decided.map(|_| StatusCode::NO_CONTENT)?)
}

/// Another maker's app gets an app password.
async fn credential_for(visitor: &Visitor, waiting: Approval) -> Result<DeviceToken> {
    let new = CreateDevice { name: waiting.device.clone(), bounds: Default::default(), valid_ms: None };
    if waiting.until.is_some() {
        return Ok(visitor.cluster.create_app_password(&visitor.login, new, true).await?);
    }
    Ok(visitor.cluster.add_device(&visitor.login, waiting.device).await?)
}

fn code_for(visitor: &Visitor, typed: &str) -> Result<ApprovalCode> {
    if visitor.link_target.is_some() {
        return Err(Problem::new(Reason::Denied, "a link cannot approve a device: sign in to your account"));
    }
    ApprovalCode::parse(typed)
        .ok_or_else(|| Problem::not_found("a code has twelve letters, such as BCDF-GHJK-LMNP"))
}
