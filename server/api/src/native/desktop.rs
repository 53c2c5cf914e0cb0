//! The desktop client's packages, which the operator has put in a directory.

use std::path::PathBuf;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use bytes::Bytes;
use env::disk::OpenMode;
use env::task::blocking;
use futures::{StreamExt, stream};
use http::{HeaderMap, header};
use net::HttpPeer;
use serde::Serialize;
use utoipa::ToSchema;

use crate::app::App;
use crate::limits::{PACKAGE_COUNT_MAX, PACKAGE_PIECE_SIZE};
use crate::problem::{Problem, Result};
use crate::request::origin::public_url_of;
use crate::request::visitor::Visitor;

/// Other files in the directory are not offered.
const ENDINGS: [&str; 9] = [".msi", ".exe", ".dmg", ".pkg", ".deb", ".rpm", ".appimage", ".tar.gz", ".zip"];

/// The system that a package is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum DesktopSystem {
    Windows,
    Macos,
    Linux,
    Other,
}

/// A package of the desktop client.
#[derive(Debug, Serialize, ToSchema)]
pub struct DesktopPackage {
    name: String,
    system: DesktopSystem,
    /// `x86_64` or `arm64`, if its name says so.
    #[schema(required = true)]
    architecture: Option<&'static str>,
    size: u64,
}

impl DesktopPackage {
    fn named(name: String, size: u64) -> Option<Self> {
        let lower = name.to_lowercase();
        let has = |words: &[&str]| words.iter().any(|word| lower.contains(word));
        let system = match () {
            () if has(&["windows", ".msi", ".exe"]) => DesktopSystem::Windows,
            () if has(&["macos", "darwin", ".dmg", ".pkg"]) => DesktopSystem::Macos,
            () if has(&["linux", ".deb", ".rpm", ".appimage"]) => DesktopSystem::Linux,
            () => DesktopSystem::Other,
        };
        let architectures = [("arm64", ["arm64", "aarch64"]), ("x86_64", ["x86_64", "amd64"])];
        let architecture = architectures.into_iter().find(|(_, words)| has(words)).map(|(name, _)| name);
        let is_package = !name.starts_with('.') && ENDINGS.iter().any(|ending| lower.ends_with(ending));
        is_package.then_some(Self { name, system, architecture, size })
    }
}

/// What a person needs to set up the desktop client.
#[derive(Serialize, ToSchema)]
pub struct DesktopOffer {
    /// The address to sign in at.
    address: String,
    packages: Vec<DesktopPackage>,
}

/// Lists the desktop client's packages.
#[utoipa::path(get, path = "/desktop", tag = "session", responses((status = 200, body = DesktopOffer), Problem))]
pub async fn list(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
    _visitor: Visitor,
) -> Result<Json<DesktopOffer>> {
    let address = public_url_of(app.config.address.as_deref(), peer, &headers);
    Ok(Json(DesktopOffer { address, packages: offered(&app).await? }))
}

/// The packages that are in the directory now.
pub async fn offered(app: &App) -> Result<Vec<DesktopPackage>> {
    Ok(packages(app).await?.into_iter().map(|(package, _)| package).collect())
}

/// Downloads one of them.
#[utoipa::path(
    get, path = "/desktop/{name}", tag = "session", params(("name" = String, Path, description = "The package's name")),
    responses((status = 200, description = "The package", content_type = "application/octet-stream"), Problem)
)]
pub async fn download(
    State(app): State<Arc<App>>,
    _visitor: Visitor,
    Path(name): Path<String>,
) -> Result<Response> {
    // The name is only compared, so it cannot lead out of the directory.
    let found = packages(&app).await?.into_iter().find(|(package, _)| package.name == name);
    let (_, path) = found.ok_or_else(|| Problem::not_found("there is no such package: reload the page"))?;
    let disk = app.config.env.disk.clone();
    let (size, file) = blocking(move || {
        let file = disk.open(&path, OpenMode::Read)?;
        Ok((file.len()?, file))
    })
    .await?;
    let pieces = stream::iter((0..size).step_by(PACKAGE_PIECE_SIZE)).then(move |offset| {
        let file = file.clone();
        blocking(move || {
            let mut piece = vec![0; (size - offset).min(PACKAGE_PIECE_SIZE as u64) as usize];
            file.read_exact_at(&mut piece, offset)?;
            Ok(Bytes::from(piece))
        })
    });
    let headers = [
        (header::CONTENT_TYPE, "application/octet-stream".to_owned()),
        (header::CONTENT_LENGTH, size.to_string()),
        (header::CONTENT_DISPOSITION, front::download::disposition(&name, false)),
    ];
    Ok((headers, Body::from_stream(pieces)).into_response())
}

/// Reads the directory each time, so that new packages need no restart. A missing one has none.
async fn packages(app: &App) -> Result<Vec<(DesktopPackage, PathBuf)>> {
    let Some(dir) = app.config.desktop_dir.clone() else { return Ok(Vec::new()) };
    let disk = app.config.env.disk.clone();
    let list = move || {
        let mut names = disk.read_dir(&dir).unwrap_or_else(|error| {
            tracing::warn!(%error, "`web.desktop_dir` cannot be read");
            Vec::new()
        });
        names.sort();
        let packages = names.into_iter().filter_map(|name| {
            let path = dir.join(&name);
            let size = disk
                .open(&path, OpenMode::Read)
                .and_then(|file| file.metadata())
                .ok()
                .filter(|found| found.is_file())?
                .size;
            Some((DesktopPackage::named(name.into_string().ok()?, size)?, path))
        });
        Ok(packages.take(PACKAGE_COUNT_MAX).collect())
    };
    Ok(blocking(list).await?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_tells_system_and_architecture() {
        for (name, want) in [
            ("cloudsync-0.2.0-windows-x86_64.msi", Some((DesktopSystem::Windows, Some("x86_64")))),
            ("cloudsync-0.2.0-macos-arm64.tar.gz", Some((DesktopSystem::Macos, Some("arm64")))),
            ("CloudSync_amd64.DEB", Some((DesktopSystem::Linux, Some("x86_64")))),
            ("client.zip", Some((DesktopSystem::Other, None))),
            ("admin.cred", None),
            (".half-copied.msi", None),
        ] {
            let found = DesktopPackage::named(name.into(), 0).map(|found| (found.system, found.architecture));
            assert_eq!(found, want, "{name}");
        }
    }
}
