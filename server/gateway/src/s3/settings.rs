//! Reads and writes bucket settings with the caller's permissions.

use std::sync::Arc;

use bytes::Bytes;
use proto::buckets::{BucketInfo, ObjectBucket};
use proto::objects::BucketChange;
use s3s::xml::Deserialize;
use s3s::{S3Request, S3Result};

use super::app_state::{AppState, bucket_name};
pub use super::documents::{name, read, write};
use super::error::to_s3_error;
use crate::session_cache::Session;

/// Fetches a bucket's settings, if the caller may see them.
pub async fn bucket<T>(
    app: &AppState,
    request: &S3Request<T>,
    name: &str,
) -> S3Result<(Arc<Session>, BucketInfo, ObjectBucket)> {
    let session = app.session(request)?;
    let info = session.cluster.fetch_bucket(&bucket_name(name)?).await.map_err(to_s3_error)?;
    let objects = info.objects.clone();
    Ok((session, info, objects))
}

/// Updates a bucket's settings.
pub async fn change<T>(
    app: &AppState,
    request: &S3Request<T>,
    name: &str,
    change: BucketChange,
) -> S3Result<()> {
    let (session, info, _) = bucket(app, request, name).await?;
    let changed = session.cluster.change_bucket(info.id, vec![change]).await.map_err(to_s3_error);
    app.rules.forget(&bucket_name(name)?);
    changed
}

/// Fetches the named document for the caller.
pub async fn fetch<T, D>(
    app: &AppState,
    request: &S3Request<T>,
    bucket: &str,
    name: &str,
) -> S3Result<Option<D>>
where
    D: for<'xml> Deserialize<'xml>,
{
    read(&self::bucket(app, request, bucket).await?.2, name)
}

/// Sets a document, or removes it.
pub async fn set<T>(
    app: &AppState,
    request: &S3Request<T>,
    bucket: &str,
    name: &str,
    document: Option<Bytes>,
) -> S3Result<()> {
    change(app, request, bucket, BucketChange::Set(name.to_owned(), document)).await
}
