//! What an app learns about the server and its user.

use std::sync::Arc;

use api::extension::{App, Problem, Reason, Result, Visitor, public_url_of};
use axum::extract::State;
use axum::{Extension, Json};
use http::HeaderMap;
use net::HttpPeer;
use serde_json::{Value, json};
use types::{ErrorKind, Path};

use super::ocs::OcsAnswer;
use super::push::SOCKET;
use crate::propfind::{UNLIMITED, room};
use crate::request::DavRequest;

/// The release of Nextcloud whose protocol is spoken. The apps refuse a server that they take for outdated.
const MAJOR: u32 = 31;

pub async fn status(State(app): State<Arc<App>>) -> Json<Value> {
    Json(json!({
        "installed": true, "maintenance": false, "needsDbUpgrade": false, "extendedSupport": false, "edition": "",
        "version": format!("{MAJOR}.0.0.0"), "versionstring": format!("{MAJOR}.0.0"), "productname": app.config.brand.name,
    }))
}

pub async fn capabilities(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
    _: Visitor,
) -> OcsAnswer {
    let socket =
        public_url_of(app.config.address.as_deref(), peer, &headers).replacen("http", "ws", 1) + SOCKET;
    let links = json!({
        "enabled": true, "multiple_links": true, "upload": true, "upload_files_drop": true,
        "password": { "enforced": false }, "expire_date": { "enabled": false },
    });
    json!({
        "version": { "major": MAJOR, "minor": 0, "micro": 0, "string": format!("{MAJOR}.0.0"), "edition": "" },
        "capabilities": {
            "core": { "pollinterval": 60, "webdav-root": "remote.php/webdav" },
            "dav": { "chunking": "1.0" },
            "files": { "bigfilechunking": true, "undelete": true, "versioning": false },
            "files_sharing": {
                "api_enabled": true, "resharing": true, "group_sharing": false, "default_permissions": 15, "public": links,
            },
            // Otherwise a conflicted copy stays on its device, and is lost when its folder is deleted elsewhere.
            "uploadConflictFiles": true,
            "notify_push": { "type": ["files"], "endpoints": { "websocket": socket } },
        },
    })
    .into()
}

pub async fn user(request: DavRequest) -> Result<OcsAnswer> {
    let (visitor, login) = (&request.visitor, request.visitor.login.as_str());
    let (name, email) = match visitor.cluster.fetch_account(&visitor.login).await {
        // A limited token sees nothing of its account.
        Err(e) if e.kind() == ErrorKind::Denied => Default::default(),
        account => account.map(|account| (account.name, account.email))?,
    };
    let used = match visitor.cluster.stored_by(&visitor.login).await {
        Err(e) if e.kind() == ErrorKind::Denied => {
            request.drive.contents(&Path::root()).await?.unwrap_or_default().totals.bytes
        }
        used => used?,
    };
    let used = used.cast_signed();
    let free = room(&request, visitor.home).await?;
    let total = free.map(|free| free.saturating_add(used));
    let relative = total.map_or(0.0, |total| (10_000.0 * used as f64 / total.max(1) as f64).round() / 100.0);
    let (free, total) = (free.unwrap_or(UNLIMITED), total.unwrap_or(UNLIMITED));
    let quota = json!({ "free": free, "used": used, "total": total, "quota": total, "relative": relative });
    let name = if name.is_empty() { login } else { &name };
    Ok(json!({ "id": login, "enabled": true, "display-name": name, "displayname": name, "email": email, "quota": quota }).into())
}

pub async fn sign_out(visitor: Visitor) -> Result<OcsAnswer> {
    visitor.cluster.sign_out_device(&visitor.login, Some(visitor.device)).await?;
    Ok(json!([]).into())
}

/// The apps try to exchange a password that was typed or scanned, and keep it after this answer.
pub async fn refuse_conversion(_: Visitor) -> Problem {
    Problem::new(Reason::Denied, "this is an app password already")
}
