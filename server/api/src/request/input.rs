//! Extractors for query strings and JSON bodies, with descriptive errors.

use axum::body::Body;
use axum::extract::{FromRequest, FromRequestParts, Query, Request};
use bytes::Bytes;
use http::request::Parts;
use http::{HeaderMap, header};
use http_body_util::{BodyExt, Limited};
use serde::de::DeserializeOwned;

use crate::limits::WEB_JSON_SIZE_MAX;
use crate::problem::{Problem, Reason, Result};
use crate::request::checksums::mismatch_in;

/// The query parameters.
pub struct QueryParams<T>(pub T);

impl<S: Sync, T: DeserializeOwned> FromRequestParts<S> for QueryParams<T> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self> {
        let query = Query::<T>::try_from_uri(&parts.uri).map_err(|e| Problem::invalid(e.body_text()))?;
        Ok(Self(query.0))
    }
}

/// A JSON request body.
pub struct JsonBody<T>(pub T);

impl<S: Sync, T: DeserializeOwned> FromRequest<S> for JsonBody<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self> {
        if !is_json(request.headers()) {
            return Err(Problem::invalid("the request needs the header 'Content-Type: application/json'"));
        }
        let bytes = read_body(request.into_body(), WEB_JSON_SIZE_MAX).await?;
        let payload = serde_json::from_slice(&bytes);
        Ok(Self(payload.map_err(|e| Problem::invalid(format!("invalid JSON in the request: {e}")))?))
    }
}

/// Forms cannot send this content type, so requiring it blocks cross-site requests.
fn is_json(headers: &HeaderMap) -> bool {
    let kind = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    kind.split(';').next().is_some_and(|kind| kind.trim().eq_ignore_ascii_case("application/json"))
}

/// A whole body of at most this size.
pub async fn read_body(body: Body, size_max: usize) -> Result<Bytes> {
    let body = Limited::new(body, size_max).collect().await;
    let body = body.map_err(|e| match mismatch_in(&*e) {
        Some(mismatch) => Problem::from(mismatch),
        None => Problem::new(
            Reason::TooLarge,
            format!("the request body is incomplete or larger than {size_max} bytes"),
        ),
    })?;
    Ok(body.to_bytes())
}
