//! The top-level HTTP handler: rejects excess and cross-site requests, then serves the API or a page.

use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use axum::body::{Body, HttpBody as _};
use axum::handler::Handler;
use axum::response::{IntoResponse, Response};
use front::{LimitKey, Protocol, RequestBody};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Request, header};
use http_body_util::BodyExt;
use net::{HttpBody, HttpPeer};
use tower_service::Service;

use crate::app::{App, Config};
use crate::files::content::upload_bytes;
use crate::files::uploads;
use crate::problem::{Problem, Reason};
use crate::request::checksums::StatedChecksums;
use crate::request::sub_path::SubPath;
use crate::request::{cookie, link_key, origin};
use crate::shares::recent_downloads::DownloadTicket;
use crate::{pages, routes, scim};

/// Further protocols on the same address. Their requests pass the same checks as those of the API.
#[derive(Clone, Copy, Debug)]
pub struct SiteExtension {
    /// Builds their routes, none of which may be the API's.
    pub routes: fn(&Arc<App>) -> Router<Arc<App>>,
    /// Whether a path takes neither cookies nor forms, so that no other site can forge a request to it.
    pub is_cookieless: fn(&str) -> bool,
    /// Answers `OPTIONS /`.
    pub describe: fn() -> Response,
}

/// The HTTP service for browsers and API clients.
pub struct Site {
    app: Arc<App>,
    router: Router,
    sub_path: SubPath,
    is_cookieless: fn(&str) -> bool,
}

impl Site {
    pub fn new(config: Config, extension: SiteExtension) -> Self {
        let app = Arc::new(App::new(config));
        let sub_path = SubPath::of(app.config.address.as_deref());
        let pages = pages::show.with_state(pages::Pages {
            assets: app.config.assets,
            sub_path: sub_path.clone(),
            describe: extension.describe,
        });
        let apps = (extension.routes)(&app).with_state(app.clone()).merge(scim::router(app.clone()));
        let router = routes::router(app.clone(), &sub_path).merge(apps).fallback_service(pages);
        Self { app, router, sub_path, is_cookieless: extension.is_cookieless }
    }

    async fn route(&self, from: HttpPeer, request: Request<Body>) -> Response {
        let Ok(_permit) = self.app.limiter.take(LimitKey::All) else {
            return Problem::new(Reason::Busy, "too many requests in progress: try again").into_response();
        };
        let (mut head, body) = request.into_parts();
        origin::set_host(&mut head);
        self.sub_path.strip(&mut head.uri);
        if !(self.is_cookieless)(head.uri.path())
            && let Err(problem) = origin::check(&head, self.app.config.address.as_deref())
        {
            return problem.into_response();
        }
        let body = match checked(&head, body) {
            Ok(body) => body,
            Err(e) => return Problem::from(e).into_response(),
        };

        let new_ticket = self.attach_ticket(&mut head);
        link_key::extract_key(&mut head);
        uploads::override_method(&mut head);
        head.extensions.insert(from);
        let (headers, is_guest) =
            (head.headers.clone(), head.extensions.get::<link_key::LinkKey>().is_some());
        let response = self.router.clone().call(Request::from_parts(head, body)).await;
        let mut response = response.unwrap_or_else(|never| match never {});
        if response.extensions().get() == Some(&Reason::Denied) && self.is_signed_out(&headers) {
            response = Problem::signed_out(response.extensions().get()).into_response();
        }
        let reason = response.extensions().get::<Reason>().filter(|_| is_guest);
        if let Some(problem) = reason.and_then(|reason| Problem::for_guest(*reason)) {
            response = problem.into_response();
        }
        // A session that a rule has stopped keeps its cookie, or only its first request would learn why.
        if response.extensions().get() == Some(&Reason::SignInNeeded)
            && response.extensions().get::<types::ErrorReason>().is_none()
            && headers.contains_key(header::COOKIE)
        {
            let cleared = cookie::clear(&self.app.cookie_name(), origin::is_secure(from, &headers));
            response.headers_mut().insert(header::SET_COOKIE, cleared);
        }
        if let Some(ticket) = new_ticket.filter(|_| response.status().as_u16() < 400) {
            let kept = ticket.cookie(link_key::LINK_PREFIX, origin::is_secure(from, &headers));
            response.headers_mut().append(header::SET_COOKIE, kept);
        }
        self.sub_path.add_to(response.headers_mut());
        add_security_headers(response.headers_mut());
        response
    }

    /// Gives each request to a link its guest's ticket, and returns that if it is new. A link's page thus has one before
    /// it asks for several files at once.
    fn attach_ticket(&self, head: &mut Parts) -> Option<DownloadTicket> {
        if !head.uri.path().starts_with(link_key::LINK_PREFIX) {
            return None;
        }
        let shown = DownloadTicket::of(&head.headers);
        let ticket = shown.unwrap_or_else(|| DownloadTicket::new(&self.app.config.env.random));
        head.extensions.insert(ticket);
        shown.is_none().then_some(ticket)
    }

    /// Whether the caller has been signed out meanwhile.
    fn is_signed_out(&self, headers: &HeaderMap) -> bool {
        let token = cookie::token_in(headers, &self.app.cookie_name());
        token.is_some_and(|token| self.app.sessions.is_signed_out(&token))
    }
}

/// Makes a body fail at its end unless it matches the stated checksums. Those of a `MOVE` are for the file that it completes.
fn checked(head: &Parts, body: Body) -> types::Result<Body> {
    let sums = StatedChecksums::of(&head.headers)?;
    if sums.is_empty() || head.method.as_str() == "MOVE" {
        return Ok(body);
    }
    // Nobody may ever read an empty one.
    if body.is_end_stream() {
        return sums.finish().map(|()| body);
    }
    Ok(Body::from_stream(sums.check(upload_bytes(body))))
}

/// Adds default security headers: no foreign scripts, no framing, and no cached copy, which would outlive the sign-in.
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
impl Protocol for Site {
    const NAME: &str = "web";
    const SERVES_BROWSERS: bool = true;

    async fn respond(&self, from: HttpPeer, request: Request<RequestBody>) -> Option<Response<HttpBody>> {
        let response = self.route(from, request.map(Body::new)).await;
        Some(response.map(|body| body.map_err(Into::into).boxed_unsync()))
    }
}
