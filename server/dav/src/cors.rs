//! Lets the pages of the origins in `web.dav_origins` use WebDAV. They send an app password, and never cookies.

use std::sync::Arc;

use api::extension::App;
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use http::{HeaderValue, header};

use crate::gate::METHODS;

pub async fn allow(State(app): State<Arc<App>>, request: Request, next: Next) -> Response {
    let is_allowed = |origin: &&HeaderValue| {
        app.config.dav_origins.iter().any(|allowed| allowed == "*" || *origin == allowed)
    };
    let origin = request.headers().get(header::ORIGIN).filter(is_allowed).cloned();
    let asked = request.headers().get(header::ACCESS_CONTROL_REQUEST_HEADERS).cloned();
    let mut response = next.run(request).await;
    if let Some(origin) = origin {
        let headers = response.headers_mut();
        headers.append(header::VARY, HeaderValue::from_static("origin"));
        headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        headers.insert(header::ACCESS_CONTROL_ALLOW_METHODS, HeaderValue::from_static(METHODS));
        headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static("*"));
        headers.extend(asked.map(|names| (header::ACCESS_CONTROL_ALLOW_HEADERS, names)));
    }
    response
}
