//! The drive's trash as a folder. An item's name there ends in its id.

use api::extension::{Problem, Result, purge_own};
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use client::drive::TrashRow;
use front::percent;
use http::StatusCode;
use proto::namespace::Entry;
use types::{Name, Path};

use crate::limits::APP_TRASH_COUNT_MAX;
use crate::request::{DavRequest, unsupported};
use crate::resource::DavResource;
use crate::{address, propfind};

pub const TRASHBIN: &str = "/remote.php/dav/trashbin";

pub async fn serve(request: &DavRequest, body: Body) -> Result<Response> {
    let (drive, address) =
        (&request.drive, address::of_user(&request.url_path, TRASHBIN, &request.visitor.login)?);
    let missing = || Problem::not_found(format!("{} is not in the trash: list it again", address.path));
    let id = match Vec::from_iter(address.path.names().iter().map(Name::as_str))[..] {
        ["trash"] => None,
        ["trash", name] => {
            Some(name.rsplit_once(".d").and_then(|(_, id)| id.parse().ok()).ok_or_else(missing)?)
        }
        _ => return Err(missing()),
    };
    let top = request.href(&format!("{}/trash", address.top));
    let row = async |id| drive.restorer().await?.row(id).await;
    match (request.method.as_str(), id) {
        ("PROPFIND", Some(id)) => {
            let item = describe(&top, id, row(id).await?);
            return propfind::list(request, propfind::read_selection(body).await?, vec![item]).await;
        }
        ("PROPFIND", None) => {
            let mut items = vec![DavResource::collection(top.clone(), request.app.config.env.clock.wall())];
            if propfind::wants_entries(request)? {
                let rows = drive.trash(&Path::root(), None, APP_TRASH_COUNT_MAX).await?.rows;
                items.extend(rows.into_iter().map(|row| describe(&top, row.id, row)));
            }
            return propfind::list(request, propfind::read_selection(body).await?, items).await;
        }
        // Whatever the destination is, it returns to where it was.
        ("MOVE", Some(id)) => {
            return Ok(drive.restore(id, None).await.map(|_| StatusCode::CREATED.into_response())?);
        }
        ("DELETE", Some(id)) => drive.purge(&[row(id).await?]).await?,
        ("DELETE", None) => purge_own(drive, &Path::root()).await?,
        _ => return Err(unsupported(&request.method)),
    }
    .into_iter()
    .collect::<types::Result<()>>()?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

fn describe(top: &str, id: u64, row: TrashRow) -> DavResource {
    // With the id, a name must still be a name.
    let name = String::from_iter(row.removed.entry.name.chars().take(50));
    let (href, size) = (format!("{top}/{}.d{}", percent::encode(&name), id), row.bytes());
    DavResource {
        removal: Some((row.path, row.removed.time)),
        ..DavResource::plain(href, Entry { size, ..row.removed.entry })
    }
}
