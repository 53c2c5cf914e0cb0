//! The organisation's name and logo, which every page shows.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http::header;
use serde::Serialize;
use types::Error;
use utoipa::ToSchema;

use crate::app::App;
use crate::limits::LOGO_SIZE_MAX;
use crate::problem::{Problem, Result};

/// How the service presents itself.
#[derive(Clone, Debug)]
pub struct Brand {
    /// Shown in titles and emails.
    pub name: String,
    /// Shown in place of the product's own.
    pub logo: Option<Logo>,
}

/// A picture that browsers can show.
#[derive(Clone, Debug)]
pub struct Logo {
    media_type: &'static str,
    bytes: Bytes,
}

impl Logo {
    /// `Invalid` unless the file is named like a picture, and small.
    pub fn new(path: &std::path::Path, bytes: Bytes) -> types::Result<Self> {
        let is_picture =
            |kind: &&str| ["image/png", "image/jpeg", "image/webp", "image/svg+xml"].contains(kind);
        match mime_guess::from_path(path).first_raw().filter(is_picture) {
            Some(media_type) if bytes.len() <= LOGO_SIZE_MAX => Ok(Self { media_type, bytes }),
            _ => Err(Error::invalid(format!(
                "a logo must be a PNG, JPEG, WebP or SVG file of at most {LOGO_SIZE_MAX} bytes"
            ))),
        }
    }
}

/// What pages need to know before anybody has signed in.
#[derive(Serialize, ToSchema)]
pub struct SiteDetails {
    /// The organisation's name.
    name: String,
    has_logo: bool,
    /// Whether passwords can be reset and addresses confirmed by email.
    can_send_mail: bool,
    /// Changes when the cluster is restored from a backup.
    history: String,
}

/// Describes this service.
#[utoipa::path(get, path = "/site", tag = "session", responses((status = 200, body = SiteDetails), Problem))]
pub async fn show(State(app): State<Arc<App>>) -> Json<SiteDetails> {
    let Brand { name, logo } = &app.config.brand;
    Json(SiteDetails {
        name: name.clone(),
        has_logo: logo.is_some(),
        can_send_mail: app.mail().is_some(),
        history: app.config.cluster.map().epoch.history().to_string(),
    })
}

/// Returns the organisation's logo.
#[utoipa::path(
    get, path = "/site/logo", tag = "session",
    responses((status = 200, description = "The picture", content_type = "image/*", body = Vec<u8>), Problem)
)]
pub async fn logo(State(app): State<Arc<App>>) -> Result<Response> {
    let Logo { media_type, bytes } =
        app.config.brand.logo.clone().ok_or_else(|| Problem::not_found("there is no logo"))?;
    let headers = [
        (header::CONTENT_TYPE, media_type),
        (header::CACHE_CONTROL, "max-age=3600"),
        (header::CONTENT_SECURITY_POLICY, "sandbox; default-src 'none'; style-src 'unsafe-inline'"),
    ];
    Ok((headers, bytes).into_response())
}
