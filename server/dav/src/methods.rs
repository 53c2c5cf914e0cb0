//! Gives each WebDAV method to its handler.

use std::sync::Arc;

use api::extension::{App, Result};
use axum::Router;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::handler::Handler;
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, any};
use http::{Extensions, HeaderMap, Method, StatusCode, Version};
use tower_http::CompressionLevel;
use tower_http::compression::CompressionLayer;

use crate::request::{DavRequest, unsupported};
use crate::{address, changes, content, gate, locks, propfind, proppatch};

/// The routes of plain WebDAV.
pub fn router(app: &Arc<App>) -> Router<Arc<App>> {
    gate::guard(tree(Router::new(), "/dav", route_all(serve_files)), app, gate::refusal)
}

/// Adds a handler for a path and everything below it.
pub fn tree(router: Router<Arc<App>>, top: &str, handler: MethodRouter<Arc<App>>) -> Router<Arc<App>> {
    ["", "/", "/{*rest}"]
        .iter()
        .fold(router, |router, rest| router.route(&format!("{top}{rest}"), handler.clone()))
}

/// Sends every method but `OPTIONS` to a handler, and compresses its listings.
pub fn route_all<T: 'static>(handler: impl Handler<T, Arc<App>>) -> MethodRouter<Arc<App>> {
    let dispatch = async move |State(app): State<Arc<App>>, request: Request| match *request.method() {
        Method::OPTIONS => describe(),
        _ => handler.call(request, app).await,
    };
    let is_listing = |status, _: Version, _: &HeaderMap, _: &Extensions| status == StatusCode::MULTI_STATUS;
    any(dispatch).layer(CompressionLayer::new().quality(CompressionLevel::Fastest).compress_when(is_listing))
}

/// Answers `OPTIONS`, which Windows and Office send without credentials, and to the top of the site too.
pub fn describe() -> Response {
    [("dav", "1, 2"), ("ms-author-via", "DAV"), ("allow", gate::METHODS)].into_response()
}

/// Serves a request for a file or folder of the drive.
pub async fn serve_files(request: DavRequest, body: Body) -> Result<Response> {
    let target = request.target(address::of_file(&request.url_path, &request.visitor.login)?).await?;
    match request.method.as_str() {
        "GET" | "HEAD" => content::get(&request, target).await,
        "PUT" => content::put(&request, target, body).await,
        "PROPFIND" => propfind::find(request, target, body).await,
        "PROPPATCH" => proppatch::patch(&request, target, body).await,
        "MKCOL" => changes::make_folder(&request, target, body).await,
        "DELETE" => changes::delete(&request, target).await,
        "COPY" | "MOVE" => changes::transfer(&request, target).await,
        "LOCK" => locks::lock(&request, target, body).await,
        "UNLOCK" => locks::unlock(&request, target).await,
        _ => Err(unsupported(&request.method)),
    }
}
