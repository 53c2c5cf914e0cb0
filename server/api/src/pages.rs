//! Serves the embedded web application.

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use http::{HeaderMap, HeaderValue, Method, StatusCode, Uri, header};
use web_assets::Asset;

use crate::problem::Problem;

/// Cache policy for assets whose content never changes under their name.
const IMMUTABLE: &str = "public, max-age=31536000, immutable";

/// Serves a page or asset.
pub async fn show(method: Method, uri: Uri, headers: HeaderMap) -> Response {
    let path = uri.path();
    if path.starts_with("/api/") {
        return Problem::not_found(format!("there is nothing at {path}: see /api/v1/openapi.json"))
            .into_response();
    }
    if ![Method::GET, Method::HEAD].contains(&method) {
        return StatusCode::METHOD_NOT_ALLOWED.into_response();
    }
    let text =
        |name| headers.get(name).and_then(|value: &HeaderValue| value.to_str().ok()).unwrap_or_default();
    match web_assets::find(path, text(header::ACCEPT_ENCODING)) {
        Some(asset) => serve(asset, text(header::IF_NONE_MATCH)),
        None => {
            (StatusCode::NOT_FOUND, "This file belongs to another version: reload the page.").into_response()
        }
    }
}

fn serve(asset: Asset, if_none_match: &str) -> Response {
    let mut response = Response::new(Body::empty());
    let mut set_header = |name, value| response.headers_mut().insert(name, HeaderValue::from_static(value));
    set_header(header::CONTENT_TYPE, asset.media_type);
    set_header(header::ETAG, asset.etag);
    set_header(header::VARY, "accept-encoding");
    set_header(header::CACHE_CONTROL, if asset.is_immutable { IMMUTABLE } else { "no-cache" });
    asset.encoding.map(|encoding| set_header(header::CONTENT_ENCODING, encoding));
    if if_none_match.split(',').any(|tag| tag.trim() == asset.etag) {
        *response.status_mut() = StatusCode::NOT_MODIFIED;
    } else {
        *response.body_mut() = Body::from(asset.bytes);
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn app_routes_get_the_page_and_api_paths_do_not() {
        let get = async |path: &str| show(Method::GET, path.parse().unwrap(), HeaderMap::new()).await;
        let page = get("/files/photos").await;
        assert_eq!(page.status(), StatusCode::OK);
        assert_eq!(page.headers()[header::CACHE_CONTROL], "no-cache");
        assert_eq!(get("/api/v1/nothing").await.status(), StatusCode::NOT_FOUND);
        let if_none_match =
            HeaderMap::from_iter([(header::IF_NONE_MATCH, page.headers()[header::ETAG].clone())]);
        let again = show(Method::GET, "/".parse().unwrap(), if_none_match).await;
        assert_eq!(again.status(), StatusCode::NOT_MODIFIED);
    }
}
