//! Single sign-on: redirects the browser to the identity provider and handles the callback.
//!
//! Owns: matching a callback to the browser that started it, and preventing open redirects.

use std::sync::Arc;

use axum::extract::{RawQuery, State};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use client::{BrowserSignIn, line};
use http::{HeaderMap, HeaderValue, StatusCode, header};
use net::HttpPeer;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::app::App;
use crate::identity::session::device_name;
use crate::problem::{Problem, Result};
use crate::request::cookie;
use crate::request::input::QueryParams;
use crate::request::origin::{is_secure, public_url_of};

/// The callback path.
const CALLBACK_PATH: &str = "/api/v1/sign-in/return";
/// The cookie that holds the pending sign-in.
const COOKIE: &str = "cloudsync-sign-in";
/// Its lifetime in seconds.
const COOKIE_AGE: u64 = 900;

/// The available sign-in methods.
#[derive(Serialize, ToSchema)]
pub struct SignInMethods {
    /// Single sign-on, at `/sign-in/provider`.
    provider: bool,
}

/// Lists the available sign-in methods.
#[utoipa::path(
    get, path = "/sign-in", tag = "session",
    responses((status = 200, body = SignInMethods), Problem)
)]
pub async fn methods(State(app): State<Arc<App>>) -> Json<SignInMethods> {
    Json(SignInMethods { provider: app.config.has_provider })
}

/// The page to return to after sign-in.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ReturnTarget {
    /// A path within the application.
    then: Option<String>,
}

/// State of a pending sign-in.
#[derive(Serialize, Deserialize)]
struct PendingSignIn {
    sign_in: BrowserSignIn,
    then: String,
}

/// Sends the browser to the organisation's provider.
#[utoipa::path(
    get, path = "/sign-in/provider", tag = "session", params(ReturnTarget),
    responses((status = 303, description = "Redirect to the provider"), Problem)
)]
pub async fn start(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
    QueryParams(ReturnTarget { then }): QueryParams<ReturnTarget>,
) -> Result<Response> {
    let redirect = format!("{}{CALLBACK_PATH}", public_url_of(app.config.address.as_deref(), peer, &headers));
    let sign_in = BrowserSignIn::new(&app.config.env.random, redirect);
    let url = app.config.cluster.sign_in_address(&sign_in).await?;
    let then = then.filter(|then| is_local(then)).unwrap_or_else(|| "/".to_owned());
    let value = line::to_line("", &PendingSignIn { sign_in, then });
    let secure = if is_secure(peer, &headers) { "; Secure" } else { "" };
    // Use SameSite=Lax, because the callback is a navigation from another site.
    let cookie = format!(
        "{COOKIE}={value}; Path={CALLBACK_PATH}; Max-Age={COOKIE_AGE}; HttpOnly; SameSite=Lax{secure}"
    );
    Ok(redirect_to(&url, Some(&cookie)))
}

/// Completes sign-in on return from the provider.
#[utoipa::path(
    get, path = "/sign-in/return", tag = "session",
    responses((status = 303, description = "Redirect to the application, signed in"), Problem)
)]
pub async fn callback(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
    RawQuery(query): RawQuery,
) -> Result<Response> {
    let unknown = || Problem::invalid("no sign-in was started in this browser: begin again");
    let pending =
        cookie::value_in(&headers, COOKIE).and_then(|text| line::from_line::<PendingSignIn>("", text).ok());
    let PendingSignIn { sign_in, then } = pending.ok_or_else(unknown)?;
    let agent = headers.get(header::USER_AGENT).and_then(|agent| agent.to_str().ok()).unwrap_or_default();
    let proof = sign_in.read(&query.unwrap_or_default(), &device_name(agent)).ok_or_else(unknown)??;
    let (token, _) = app.sessions.sign_in(proof, peer.address.ip()).await?;
    let cookie = cookie::set(&app.cookie_name(), &line::token_line(&token), is_secure(peer, &headers));
    Ok(redirect_to(&then, cookie.to_str().ok()))
}

/// Whether the path is local. `//elsewhere` and `/\elsewhere` are not.
fn is_local(path: &str) -> bool {
    path.starts_with('/') && !path[1..].starts_with(['/', '\\']) && !path.contains(char::is_control)
}

fn redirect_to(to: &str, cookie: Option<&str>) -> Response {
    let mut response = StatusCode::SEE_OTHER.into_response();
    for (name, value) in [(header::LOCATION, Some(to)), (header::SET_COOKIE, cookie)] {
        if let Some(value) = value.and_then(|value| HeaderValue::from_bytes(value.as_bytes()).ok()) {
            response.headers_mut().insert(name, value);
        }
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redirects_stay_within_the_application() {
        for (path, want) in [
            ("/", true),
            ("/files/a?b#c", true),
            ("//evil.example.org", false),
            ("/\\evil.example.org", false),
            ("https://evil.example.org", false),
            ("/\t/evil.example.org", false),
            ("", false),
        ] {
            assert_eq!(is_local(path), want, "{path}");
        }
    }
}
