//! What surrounds every request of another maker's app: its app password, and errors in a form that it shows.

use std::sync::Arc;

use api::extension::{App, Problem, Reason};
use axum::Router;
use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::{HeaderMap, HeaderValue, StatusCode, header};

use crate::xml::{self, escape};

/// The value of `Allow`.
pub const METHODS: &str =
    "OPTIONS, GET, HEAD, PUT, DELETE, PROPFIND, PROPPATCH, MKCOL, COPY, MOVE, LOCK, UNLOCK, REPORT, SEARCH";

const NEEDS_PASSWORD: &str =
    "sign in with your login and an app password: make one in the web app, under Account";

/// Lets these routes accept app passwords and no cookies. `word` makes the response for a problem.
pub fn guard(routes: Router<Arc<App>>, app: &Arc<App>, word: fn(&Problem) -> Response) -> Router<Arc<App>> {
    let app = app.clone();
    routes.route_layer(from_fn(move |request, next| admit(app.clone(), request, next, word)))
}

async fn admit(app: Arc<App>, mut request: Request, next: Next, word: fn(&Problem) -> Response) -> Response {
    let is_nextcloud = !request.uri().path().starts_with("/dav");
    let headers = request.headers_mut();
    headers.remove(header::COOKIE);
    if let Some(bearer) = basic_as_bearer(headers) {
        headers.insert(header::AUTHORIZATION, bearer);
    }
    let token = api::extension::token_in(headers, "");
    let mut response = next.run(request).await;
    let Some(mut problem) = response.extensions_mut().remove::<Problem>() else { return response };
    if problem.code() == Reason::SignInNeeded || token.is_some_and(|token| app.sessions.is_signed_out(&token))
    {
        problem = Problem::new(Reason::SignInNeeded, NEEDS_PASSWORD);
    }
    if is_nextcloud && problem.status() == StatusCode::SERVICE_UNAVAILABLE {
        // The iOS app would take the whole account for unavailable, and stop its uploads.
        problem = problem.with_status(StatusCode::GATEWAY_TIMEOUT);
    }
    let mut worded = word(&problem);
    let headers = worded.headers_mut();
    headers
        .extend(response.headers_mut().remove(header::RETRY_AFTER).map(|time| (header::RETRY_AFTER, time)));
    let (name, value) = match problem.status() {
        StatusCode::UNAUTHORIZED => (header::WWW_AUTHENTICATE, r#"Basic realm="CloudSync", charset="UTF-8""#),
        StatusCode::METHOD_NOT_ALLOWED => (header::ALLOW, METHODS),
        _ => return worded,
    };
    headers.insert(name, HeaderValue::from_static(value));
    worded
}

/// An app password is a token, which names its account itself.
fn basic_as_bearer(headers: &HeaderMap) -> Option<HeaderValue> {
    let (scheme, encoded) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    let pair = STANDARD.decode(encoded.trim()).ok().filter(|_| scheme.eq_ignore_ascii_case("basic"))?;
    let password = pair.rsplit(|byte| *byte == b':').next()?;
    HeaderValue::from_bytes(&[b"Bearer ", password.trim_ascii()].concat()).ok()
}

/// A problem as a WebDAV error. Clients that show a message at all look for SabreDAV's element.
pub fn refusal(problem: &Problem) -> Response {
    let message =
        format!(r#"<s:message xmlns:s="http://sabredav.org/ns">{}</s:message>"#, escape(problem.detail()));
    (problem.status(), xml::document("d:error", &message)).into_response()
}
