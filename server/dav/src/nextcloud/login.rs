//! Login flow v2: an app sends its user to our page for approving devices, and asks until it gets a password.

use std::sync::Arc;

use api::extension::{App, Result, public_url_of};
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use client::line::token_line;
use http::{HeaderMap, StatusCode, header};
use net::HttpPeer;
use proto::accounts::Proof;
use proto::approvals::{ApprovalCode, Decision, TrackApproval};
use serde_json::{Value, json};
use types::ErrorKind;

use super::ocs::OcsForm;
use crate::limits::APP_NAME_LENGTH_MAX;

/// Android does not read this path from the answer.
pub const POLL: &str = "/index.php/login/v2/poll";

pub async fn begin(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
) -> Result<Json<Value>> {
    let secret: [u8; 32] = app.config.env.random.bytes();
    let agent = headers.get(header::USER_AGENT).map(|agent| String::from_utf8_lossy(agent.as_bytes()));
    let name = agent.as_deref().map(str::trim).filter(|name| !name.is_empty()).unwrap_or("Nextcloud app");
    let device = name.chars().filter(|letter| !letter.is_control()).take(APP_NAME_LENGTH_MAX).collect();
    let from = peer.address.ip().to_canonical();
    app.config.cluster.ask_root(&TrackApproval::Begin { secret, device, from }).await?;
    let site = public_url_of(app.config.address.as_deref(), peer, &headers);
    Ok(Json(json!({
        "poll": { "token": blake3::Hash::from(secret).to_hex().as_str(), "endpoint": format!("{site}{POLL}") },
        "login": format!("{site}/device?code={}", ApprovalCode::of(&secret)),
    })))
}

/// Until there is a password, the answer has no body, since Android stops asking at the first.
pub async fn poll(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
    form: OcsForm,
) -> Response {
    let collect = async {
        let Ok(secret) = blake3::Hash::from_hex(form.get("token").unwrap_or_default()) else {
            return Ok(None);
        };
        let approval = app.config.cluster.ask_root(&TrackApproval::Collect(secret.into())).await?;
        let Some(Decision::Approved(token)) = approval.decision else { return Ok(None) };
        let person = app.sessions.find(Proof::Token(token), peer.address.ip()).await?;
        let site = public_url_of(app.config.address.as_deref(), peer, &headers);
        Ok::<_, types::Error>(Some(
            json!({ "server": site, "loginName": person.login.as_str(), "appPassword": token_line(&token) }),
        ))
    };
    match collect.await {
        Ok(Some(granted)) => Json(granted).into_response(),
        Err(e) if ![ErrorKind::NotFound, ErrorKind::Denied].contains(&e.kind()) => {
            StatusCode::SERVICE_UNAVAILABLE.into_response()
        }
        _ => StatusCode::NOT_FOUND.into_response(),
    }
}
