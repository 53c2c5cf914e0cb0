//! Serves the embedded web application.

use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use front::{Asset, Assets, Conditions};
use http::{HeaderMap, HeaderValue, Method, StatusCode, Uri, header};

use crate::problem::Problem;
use crate::request::sub_path::SubPath;

/// Cache policy for assets whose content never changes under their name.
const IMMUTABLE: &str = "public, max-age=31536000, immutable";

/// What answers the paths that no route has.
#[derive(Clone)]
pub struct Pages {
    pub assets: Assets,
    pub sub_path: SubPath,
    pub describe: fn() -> Response,
}

/// Serves a page or asset.
pub async fn show(State(pages): State<Pages>, method: Method, uri: Uri, headers: HeaderMap) -> Response {
    let path = uri.path();
    if path.starts_with("/api/") {
        return Problem::not_found(format!("there is nothing at {path}: see /api/v1/openapi.json"))
            .into_response();
    }
    if method == Method::OPTIONS && path == "/" {
        return (pages.describe)();
    }
    if ![Method::GET, Method::HEAD].contains(&method) {
        return StatusCode::METHOD_NOT_ALLOWED.into_response();
    }
    if let Some(page) = pages.sub_path.text().and_then(|prefix| pages.assets.page_below(prefix, path)) {
        let headers =
            [(header::CONTENT_TYPE, "text/html; charset=utf-8"), (header::CACHE_CONTROL, "no-cache")];
        return (headers, page).into_response();
    }
    let accepted = headers.get(header::ACCEPT_ENCODING).and_then(|value| value.to_str().ok());
    match pages.assets.find(path, accepted.unwrap_or_default()) {
        Some(asset) => serve(asset, &Conditions::of(&headers)),
        None => {
            (StatusCode::NOT_FOUND, "This file belongs to another version: reload the page.").into_response()
        }
    }
}

fn serve(asset: Asset, conditions: &Conditions) -> Response {
    let mut response = Response::new(Body::empty());
    let mut set_header = |name, value| response.headers_mut().insert(name, HeaderValue::from_static(value));
    set_header(header::CONTENT_TYPE, asset.media_type);
    set_header(header::ETAG, asset.etag);
    set_header(header::VARY, "accept-encoding");
    set_header(header::CACHE_CONTROL, if asset.is_immutable { IMMUTABLE } else { "no-cache" });
    asset.encoding.map(|encoding| set_header(header::CONTENT_ENCODING, encoding));
    if conditions.is_cached(asset.etag.trim_start_matches("W/").trim_matches('"')) {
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
        let pages =
            Pages { assets: Assets::PLACEHOLDER, sub_path: SubPath::default(), describe: Response::default };
        let get = async |path: &str| {
            show(State(pages.clone()), Method::GET, path.parse().unwrap(), HeaderMap::new()).await
        };
        let page = get("/files/photos").await;
        assert_eq!(page.status(), StatusCode::OK);
        assert_eq!(page.headers()[header::CACHE_CONTROL], "no-cache");
        assert_eq!(get("/api/v1/nothing").await.status(), StatusCode::NOT_FOUND);
        let if_none_match =
            HeaderMap::from_iter([(header::IF_NONE_MATCH, page.headers()[header::ETAG].clone())]);
        let again = show(State(pages.clone()), Method::GET, "/".parse().unwrap(), if_none_match).await;
        assert_eq!(again.status(), StatusCode::NOT_MODIFIED);
    }
}
