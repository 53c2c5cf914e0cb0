//! Signing in and out with a browser.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use axum::extract::State;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use client::{Drive, line};
use http::{HeaderMap, StatusCode, header};
use net::HttpPeer;
use proto::accounts::{AccountChange, Proof};
use serde::{Deserialize, Serialize};
use types::{ErrorKind, Login, Path};
use utoipa::ToSchema;

use crate::app::App;
use crate::identity::people::{Cards, NamedPerson};
use crate::limits::USE_WAIT_MAX;
use crate::problem::{Problem, Reason, Result};
use crate::request::cookie;
use crate::request::input::JsonBody;
use crate::request::origin::is_secure;
use crate::request::person::Person;
use crate::request::visitor::Visitor;

/// Sign-in credentials.
#[derive(Deserialize, ToSchema)]
pub struct Credentials {
    /// A login, a user name or a confirmed email address.
    login: String,
    password: String,
    /// An authenticator or recovery code, if the account requires one.
    code: Option<String>,
}

/// The signed-in user.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Session {
    login: String,
    name: String,
    email: String,
    /// The address has been proved, or was set by an administrator.
    is_email_confirmed: bool,
    /// Who invited you, until you have confirmed the address that is your login.
    #[schema(required = true)]
    invited_by: Option<NamedPerson>,
    /// Id of the home namespace.
    home: String,
    /// The password is temporary and must be changed first.
    is_temporary: bool,
    /// Bytes used.
    used: u64,
    /// Quota in bytes.
    #[schema(required = true)]
    quota: Option<u64>,
    /// Whether the user administers accounts, groups and quotas.
    is_admin: bool,
    /// You reach only what others have shared with you.
    is_guest: bool,
    /// Two-factor authentication is enabled.
    has_codes: bool,
    /// The organisation requires it, and nothing else works until you have set it up.
    needs_codes: bool,
    /// Number of unused recovery codes.
    recovery_count: u32,
}

/// Signs in and sets the session cookie.
#[utoipa::path(
    post, path = "/session", tag = "session", request_body = Credentials,
    responses((status = 200, body = Session), Problem)
)]
pub async fn sign_in(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
    JsonBody(payload): JsonBody<Credentials>,
) -> Result<Response> {
    let found = match app.config.cluster.find_named(&payload.login).await {
        Err(e) if e.is_transient() => return Err(e.into()),
        found => found.unwrap_or_default(),
    };
    // An unknown name is refused like a wrong password, and as slowly.
    let unknown = || {
        Login::parse(&payload.login).unwrap_or_else(|_| {
            Login::derived(&types::hex(blake3::hash(payload.login.as_bytes()).as_bytes()), 0)
        })
    };
    let login = found.unwrap_or_else(unknown);
    let agent = headers.get(header::USER_AGENT).and_then(|agent| agent.to_str().ok()).unwrap_or_default();
    let code = payload.code.filter(|code| !code.trim().is_empty());
    let proof = Proof::Password { login, password: payload.password, code, device: device_name(agent) };
    let (token, person) =
        app.sessions.sign_in(proof, peer.address.ip()).await.map_err(|e| match e.kind() {
            ErrorKind::Denied if e.finer_cause() != Some(types::ErrorCause::AgainstRules) => {
                Problem::recoded(Reason::WrongPassword, &e)
            }
            _ => e.into(),
        })?;
    let cookie = cookie::set(&app.cookie_name(), &line::token_line(&token), is_secure(peer, &headers));
    let session = person.describe(&app).await?;
    Ok(([(header::SET_COOKIE, cookie)], Json(session)).into_response())
}

/// Returns the current session.
#[utoipa::path(get, path = "/session", tag = "session", responses((status = 200, body = Session), Problem))]
pub async fn show(State(app): State<Arc<App>>, visitor: Visitor) -> Result<Json<Session>> {
    Ok(Json(visitor.describe(&app).await?))
}

/// Signs this browser out.
#[utoipa::path(
    delete, path = "/session", tag = "session",
    params(("X-Erase-Storage" = Option<String>, Header, description = "Any value has the browser erase the site's storage too")),
    responses((status = 204, description = "You are signed out"), Problem)
)]
pub async fn sign_out(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
    visitor: Visitor,
) -> Result<Response> {
    visitor.cluster.sign_out_device(&visitor.login, Some(visitor.device)).await?;
    let cookie = cookie::clear(&app.cookie_name(), is_secure(peer, &headers));
    // Earlier releases let browsers cache files. Only the app knows whether it stores others' unsent work.
    let kinds = if headers.contains_key("x-erase-storage") { r#""cache", "storage""# } else { r#""cache""# };
    let clear = [("clear-site-data", kinds)];
    Ok((StatusCode::NO_CONTENT, [(header::SET_COOKIE, cookie)], clear).into_response())
}

/// A password change.
#[derive(Deserialize, ToSchema)]
pub struct PasswordChange {
    old: String,
    new: String,
}

/// Changes your password and signs out your other devices.
#[utoipa::path(
    post, path = "/password", tag = "session", request_body = PasswordChange,
    responses((status = 204, description = "Updated"), Problem)
)]
pub async fn change_password(
    visitor: Visitor,
    JsonBody(payload): JsonBody<PasswordChange>,
) -> Result<StatusCode> {
    let change = AccountChange::ChangePassword { old: payload.old, new: payload.new };
    visitor.cluster.change_account(&visitor.login, change).await?;
    visitor.is_temporary.store(false, Ordering::Relaxed);
    Ok(StatusCode::NO_CONTENT)
}

impl Person {
    /// What the account stores. Signing in does not depend on other partitions, so without them only the home counts.
    async fn stored(&self) -> Result<u64> {
        if let Ok(Ok(bytes)) = env::time::timeout(USE_WAIT_MAX, self.cluster.stored_by(&self.login)).await {
            return Ok(bytes);
        }
        let drive = Drive::new(self.space(self.home).namespace.clone(), self.blocks().clone());
        Ok(drive.contents(&Path::root()).await?.unwrap_or_default().totals.bytes)
    }

    async fn describe(&self, app: &App) -> Result<Session> {
        let account = self.cluster.fetch_account(&self.login).await?;
        let needs_codes = app.session_claims(self).is_some_and(|claims| claims.scope.needs_codes);
        let used = if needs_codes { 0 } else { self.stored().await? };
        let login = self.login.to_string();
        let cards = Cards::load(app, vec![login.clone()]).await?;
        Ok(Session {
            is_email_confirmed: cards.card(&login).is_some_and(|card| card.is_email_proved),
            invited_by: cards.inviter(&login).map(|by| cards.person(by.as_str())),
            login,
            name: account.name,
            email: account.email,
            home: self.home.to_string(),
            is_temporary: self.is_temporary.load(Ordering::Relaxed),
            used,
            quota: account.quota,
            is_admin: app.session_claims(self).is_some_and(|claims| claims.is_administrator()),
            is_guest: app.session_claims(self).is_some_and(|claims| claims.scope.is_guest),
            has_codes: account.has_codes,
            needs_codes,
            recovery_count: account.recovery_count,
        })
    }
}

/// Derives a device name from a user agent.
pub fn device_name(agent: &str) -> String {
    // Browsers that also claim to be others must match first.
    let browsers = [
        ("Edg", "Edge"),
        ("OPR", "Opera"),
        ("Firefox", "Firefox"),
        ("Chrom", "Chrome"),
        ("Safari", "Safari"),
    ];
    let systems = [
        ("Android", "Android"),
        ("iPhone", "iPhone"),
        ("iPad", "iPad"),
        ("Windows", "Windows"),
        ("Mac OS", "macOS"),
        ("Linux", "Linux"),
    ];
    let find = |known: &[(&str, &'static str)]| {
        known.iter().find(|(part, _)| agent.contains(part)).map(|(_, name)| *name)
    };
    match (find(&browsers), find(&systems)) {
        (Some(browser), Some(system)) => format!("{browser} on {system}"),
        (Some(name), None) | (None, Some(name)) => name.to_owned(),
        (None, None) => "Browser".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn device_names_are_derived_from_user_agents() {
        for (agent, want) in [
            ("Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0", "Firefox on Linux"),
            (
                "Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) AppleWebKit/605 Version/18.0 Safari/604.1",
                "Safari on iPhone",
            ),
            (
                "Mozilla/5.0 (Windows NT 10.0) AppleWebKit/537 Chrome/130.0 Safari/537.36 Edg/130.0",
                "Edge on Windows",
            ),
            ("curl/8.5.0", "Browser"),
        ] {
            assert_eq!(device_name(agent), want);
        }
    }
}
