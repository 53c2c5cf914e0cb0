//! Opens an object version and maps a missing one to the right error.

use std::sync::Arc;

use client::Bucket;
use http::StatusCode;
use proto::buckets::{ObjectOpened, Span};
use s3s::{S3ErrorCode, S3Request, S3Result, s3_error};
use types::ErrorKind;

use super::app_state::{AppState, bucket_name};
use super::convert;
use super::error::{custom_error, to_s3_error};
use crate::session_cache::{Session, with_bucket};

/// Opens the requested version. A delete marker gives an error that says so.
pub async fn open(
    app: &AppState,
    request: &S3Request<impl Sized>,
    what: (&str, &str, Option<&String>),
    span: Span,
) -> S3Result<(Arc<Bucket>, ObjectOpened)> {
    open_with(&*app.session(request)?, what, span).await
}

/// Opens a version for its tags or ACL. A delete marker is distinguished from a missing object.
pub async fn open_for_metadata(
    app: &AppState,
    request: &S3Request<impl Sized>,
    what: (&str, &str, Option<&String>),
) -> S3Result<(Arc<Bucket>, ObjectOpened)> {
    open(app, request, what, Span::Nothing).await.map_err(|mut error| {
        let is_marker = |headers: &http::HeaderMap| {
            headers.get("x-amz-delete-marker").is_some_and(|value| value == "true")
        };
        if error.headers().is_some_and(is_marker) {
            error.set_code(S3ErrorCode::MethodNotAllowed);
        }
        error
    })
}

/// Opens a version with a given session.
pub async fn open_with(
    session: &Session,
    (bucket, key, version): (&str, &str, Option<&String>),
    span: Span,
) -> S3Result<(Arc<Bucket>, ObjectOpened)> {
    let (name, key, version) = (bucket_name(bucket)?, convert::key(key)?, convert::wanted(version)?);
    let opened = with_bucket!(session, &name, bucket => async {
        let opened = bucket.open(&key, version, span).await?;
        Ok((bucket, opened))
    });
    let (bucket, opened) = opened.map_err(|e| match (e.kind(), span) {
        (ErrorKind::Invalid, Span::Part(_)) => {
            custom_error("InvalidPartNumber", StatusCode::RANGE_NOT_SATISFIABLE, e.message())
        }
        _ => {
            let mut error = to_s3_error(e);
            // Clients use this to distinguish a missing object from a deleted one.
            if *error.code() == S3ErrorCode::NoSuchKey {
                let value = http::HeaderValue::from_static("false");
                error.set_headers(
                    [(http::HeaderName::from_static("x-amz-delete-marker"), value)].into_iter().collect(),
                );
            }
            error
        }
    })?;
    if opened.entry.is_marker {
        let mut error = match version {
            None => s3_error!(NoSuchKey),
            Some(_) => s3_error!(MethodNotAllowed, "this version is a delete marker"),
        };
        let mut headers = http::HeaderMap::new();
        headers.insert("x-amz-delete-marker", http::HeaderValue::from_static("true"));
        if let Ok(modified) = front::date::format(opened.entry.modified).parse() {
            headers.insert(http::header::LAST_MODIFIED, modified);
        }
        if let Some(version) = opened.shown
            && let Ok(version) = convert::version(version, false).parse()
        {
            headers.insert("x-amz-version-id", version);
        }
        error.set_headers(headers);
        return Err(error);
    }
    Ok((bucket, opened))
}
