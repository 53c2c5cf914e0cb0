//! Addresses without a password, which the apps give to their media players.

use std::sync::Arc;

use api::extension::{App, ItemFinder, Problem, Result, Visitor, public_url_of, token_in};
use axum::Extension;
use axum::extract::{FromRequestParts, Path, State};
use axum::response::Response;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use client::line::token_line;
use http::header;
use http::request::Parts;
use net::HttpPeer;
use serde_json::json;
use types::InodeId;

use super::ocs::{OcsAnswer, OcsForm};
use crate::address::DavAddress;
use crate::content;
use crate::limits::DIRECT_MS_MAX;
use crate::request::DavRequest;

pub const DIRECT: &str = "/index.php/direct";

pub async fn create(
    request: DavRequest,
    Extension(peer): Extension<HttpPeer>,
    form: OcsForm,
) -> Result<OcsAnswer> {
    let (config, file) =
        (&request.app.config, request.visitor.file(form.get("fileId").unwrap_or_default())?.inode);
    path_of(&request.visitor, file).await?;
    let token = token_in(&request.headers, "").ok_or_else(Problem::sign_in)?;
    let sealed = config.secret.seal_direct(token, file, config.env.clock.agreed().plus(DIRECT_MS_MAX));
    let site = public_url_of(config.address.as_deref(), peer, &request.headers);
    Ok(json!({ "url": format!("{site}{DIRECT}/{}", URL_SAFE_NO_PAD.encode(sealed)) }).into())
}

pub async fn serve(
    State(app): State<Arc<App>>,
    Path(sealed): Path<String>,
    mut head: Parts,
) -> Result<Response> {
    let ended = || Problem::not_found("this address has expired: open the file again");
    let sealed = URL_SAFE_NO_PAD.decode(sealed).map_err(|_| ended())?;
    let (token, file) =
        app.config.secret.open_direct(&sealed, app.config.env.clock.agreed()).ok_or_else(ended)?;
    head.headers.remove(header::COOKIE);
    head.headers.insert(
        header::AUTHORIZATION,
        format!("Bearer {}", token_line(&token)).parse().map_err(|_| ended())?,
    );
    let request = DavRequest::from_request_parts(&mut head, &app).await.map_err(|_| ended())?;
    let address = DavAddress { top: String::new(), path: path_of(&request.visitor, file).await? };
    content::get(&request, request.target(address).await?).await
}

async fn path_of(visitor: &Visitor, file: InodeId) -> Result<types::Path> {
    let path = ItemFinder::new(visitor).paths_in_home(vec![file]).await?.pop().flatten();
    path.ok_or_else(|| Problem::not_found(format!("there is no file {file}")))
}
