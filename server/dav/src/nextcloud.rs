//! As much of Nextcloud's protocol as its desktop and phone apps need (decision 0063).
//!
//! Owns: their endpoints, and the forms that they expect. Only what works is advertised.
//! Knows nothing of: how files are read and changed, which is WebDAV.

mod account;
mod chunks;
mod direct;
mod gallery;
mod login;
mod ocs;
mod pages;
mod previews;
mod push;
mod query;
mod search;
mod share_form;
mod shares;
mod trash;

use std::sync::Arc;

use api::extension::{App, Problem, Result};
use axum::Router;
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use axum::routing::{any, delete, get, post};
use http::StatusCode;

use crate::address::{self, USER_FILES};
use crate::request::{DavRequest, unsupported};
use crate::resource::DavResource;
use crate::{gate, methods, propfind};

const DAV: &str = "/remote.php/dav";

/// All routes of the protocol.
pub fn router(app: &Arc<App>) -> Router<Arc<App>> {
    let files = methods::tree(Router::new(), "/remote.php", methods::route_all(serve_dav))
        .route("/index.php/core/preview", get(previews::by_id))
        .route("/index.php/core/preview.png", get(previews::by_id))
        .route("/index.php/apps/files/api/v1/thumbnail/{width}/{height}/{*path}", get(previews::by_path));
    let endpoints = Router::new()
        .route("/cloud/capabilities", get(account::capabilities))
        .route("/cloud/user", get(account::user))
        .route("/core/apppassword", delete(account::sign_out))
        .route("/core/getapppassword", get(account::refuse_conversion))
        .route("/apps/dav/api/v1/direct", post(direct::create))
        .route("/search/providers", get(search::providers))
        .route("/search/providers/files/search", get(search::find_words))
        .route("/apps/files_sharing/api/v1/sharees", get(shares::suggest))
        .route("/apps/files_sharing/api/v1/shares", get(shares::list).post(shares::create))
        .route(
            "/apps/files_sharing/api/v1/shares/{id}",
            get(shares::show).put(shares::change).delete(shares::remove),
        );
    // The apps probe for features, and would take the web app's page for one.
    let missing = || any(async || StatusCode::NOT_FOUND);
    Router::new()
        .route("/status.php", get(account::status))
        .route("/index.php/204", get(async || StatusCode::NO_CONTENT))
        .route("/index.php/login/v2", post(login::begin))
        .route(login::POLL, post(login::poll))
        .route(&format!("{}/{{sealed}}", direct::DIRECT), get(direct::serve))
        .route(push::SOCKET, get(push::connect))
        .route("/index.php/{*rest}", missing())
        .route("/ocs/{*rest}", missing())
        .merge(gate::guard(files, app, gate::refusal))
        .merge(ocs::serve(endpoints, app))
}

async fn serve_dav(request: DavRequest, body: Body) -> Result<Response> {
    let url_path = request.url_path.trim_end_matches('/');
    let is_in = |tree| address::below(url_path, tree).is_some_and(|rest| !rest.is_empty());
    match request.method.as_str() {
        "SEARCH" => search::find_files(&request, body).await,
        "REPORT" => search::list_favourites(&request, body).await,
        _ if is_in(chunks::UPLOADS) => chunks::serve(&request, body).await,
        _ if is_in(trash::TRASHBIN) => trash::serve(&request, body).await,
        _ if url_path == DAV => list_parent(&request, USER_FILES, body).await,
        _ if url_path == USER_FILES => {
            list_parent(&request, &address::top_of(USER_FILES, &request.visitor.login), body).await
        }
        _ if is_in(USER_FILES) || address::below(url_path, "/remote.php/webdav").is_some() => {
            methods::serve_files(request, body).await
        }
        _ => Err(Problem::not_found(format!("there is nothing at {url_path}"))),
    }
}

/// Lists a folder on the way to the drive, which some file managers open first.
async fn list_parent(request: &DavRequest, child: &str, body: Body) -> Result<Response> {
    match request.method.as_str() {
        "PROPFIND" => {}
        "GET" | "HEAD" => return Ok(StatusCode::OK.into_response()),
        _ => return Err(unsupported(&request.method)),
    }
    let paths = [request.url_path.trim_end_matches('/')]
        .into_iter()
        .chain(propfind::wants_entries(request)?.then_some(child));
    let folders = paths
        .map(|path| DavResource::collection(request.href(path), request.app.config.env.clock.wall()))
        .collect();
    propfind::list(request, propfind::read_selection(body).await?, folders).await
}
