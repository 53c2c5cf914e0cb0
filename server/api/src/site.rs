//! The top-level HTTP handler: rejects excess and cross-site requests, then serves the API or a page.

use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use env::time::now;
use http::{HeaderMap, HeaderValue, Request, header};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use net::{HttpBody, HttpPeer, HttpService};
use tokio::sync::Semaphore;
use tower_service::Service;
use tracing::debug;
use types::limits::GATEWAY_REQUEST_COUNT_MAX;

use crate::app::{App, Config};
use crate::problem::{Problem, Reason};
use crate::{cookie, link_key, origin, pages, routes};

/// The HTTP service for browsers and API clients.
pub struct Site {
    app: Arc<App>,
    router: Router,
    permits: Semaphore,
}

impl Site {
    pub fn new(config: Config) -> Self {
        let app = Arc::new(App::new(config));
        let router = routes::router(app.clone()).fallback(pages::show);
        Self { app, router, permits: Semaphore::new(GATEWAY_REQUEST_COUNT_MAX) }
    }

    /// Handles one request with any body type.
    pub async fn respond(&self, from: HttpPeer, request: Request<Body>) -> Response {
        let Ok(_permit) = self.permits.try_acquire() else {
            return Problem::new(Reason::Busy, "too many requests in progress: try again").into_response();
        };
        let (mut head, body) = request.into_parts();
        if let Err(problem) = origin::check(&head) {
            return problem.into_response();
        }
        link_key::extract_key(&mut head);
        head.extensions.insert(from);
        let headers = head.headers.clone();
        let response = self.router.clone().call(Request::from_parts(head, body)).await;
        let mut response = response.unwrap_or_else(|never| match never {});
        if response.extensions().get() == Some(&Reason::Denied) && self.is_signed_out(&headers) {
            response = Problem::sign_in().into_response();
        }
        if response.extensions().get() == Some(&Reason::SignInNeeded) && headers.contains_key(header::COOKIE)
        {
            let cleared = cookie::clear(&self.app.cookie_name(), origin::is_secure(from, &headers));
            response.headers_mut().insert(header::SET_COOKIE, cleared);
        }
        add_security_headers(response.headers_mut());
        response
    }

    /// Whether the caller has been signed out meanwhile.
    fn is_signed_out(&self, headers: &HeaderMap) -> bool {
        let token = cookie::token_in(headers, &self.app.cookie_name());
        token.is_some_and(|token| self.app.sessions.is_signed_out(&token))
    }
}

/// Adds default security headers: no foreign scripts and no framing.
fn add_security_headers(headers: &mut HeaderMap) {
    let rules = "default-src 'self'; img-src 'self' blob: data:; media-src 'self' blob:; object-src 'none'; \
                 base-uri 'none'; form-action 'self'; frame-ancestors 'none'";
    for (name, value) in [
        (header::CONTENT_SECURITY_POLICY, rules),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "same-origin"),
        (header::CACHE_CONTROL, "no-store"),
    ] {
        headers.entry(name).or_insert(HeaderValue::from_static(value));
    }
}

#[async_trait]
impl HttpService for Site {
    async fn answer(&self, from: HttpPeer, request: Request<Incoming>) -> Option<Response<HttpBody>> {
        let (started, method, path) = (now(), request.method().clone(), request.uri().path().to_owned());
        let from = from.behind(&self.app.config.proxies, request.headers());
        let response = self.respond(from, request.map(Body::new)).await;
        let (status, time) = (response.status(), started.elapsed());
        self.app.config.counters.count(status, time);
        debug!(%method, path, status = status.as_u16(), from = %from.address, micros = time.as_micros() as u64, "web request");
        Some(response.map(|body| body.map_err(Into::into).boxed_unsync()))
    }
}
