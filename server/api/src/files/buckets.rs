//! Lists and downloads the objects of S3 buckets. Changes go through S3.

use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::response::Response;
use client::Bucket;
use front::{Conditions, Validators};
use futures::stream::{self, StreamExt, TryStreamExt};
use http::{HeaderMap, HeaderValue, StatusCode, header};
use proto::buckets::{Listed, ObjectMark, Span};
use proto::shares::ReachedNamespace;
use serde::{Deserialize, Serialize};
use types::limits::OBJECT_PAGE_COUNT_MAX;
use types::{NamespaceName, ObjectKey, Principal};
use utoipa::{IntoParams, ToSchema};

use super::content::{changed, insert, serve_safely};
use crate::limits::WEB_LOOKUP_IN_FLIGHT_MAX;
use crate::problem::{Problem, Result};
use crate::recovery::history::login_of;
use crate::request::input::QueryParams;
use crate::request::visitor::Visitor;

/// A bucket of objects.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct BucketLine {
    name: String,
    /// The login of its owner.
    owner: String,
}

/// Lists the buckets of objects that the caller owns or has a role in.
#[utoipa::path(get, path = "/buckets", tag = "files", responses((status = 200, body = Vec<BucketLine>), Problem))]
pub async fn list(visitor: Visitor) -> Result<Json<Vec<BucketLine>>> {
    let cluster = &visitor.cluster;
    let line = |ReachedNamespace { name, owner, .. }| async move {
        let found = cluster.find_object_bucket(&name).await;
        found.map(|found| found.map(|_| BucketLine { name, owner: login_of(&owner) }))
    };
    let reached = cluster.list_reach(&Principal::User(visitor.login.clone())).await?;
    let lines = stream::iter(reached).map(line).buffered(WEB_LOOKUP_IN_FLIGHT_MAX);
    let all = Vec::from_iter(lines.try_collect::<Vec<_>>().await?.into_iter().flatten());
    Ok(Json(all))
}

/// Selects a page of a bucket.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ObjectsParameters {
    /// The bucket's name.
    bucket: String,
    /// How the keys begin.
    prefix: Option<String>,
    /// `next` of the page before.
    after: Option<String>,
}

/// An object, or all keys that agree up to the next `/`.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ObjectLine {
    /// The whole key, or the common part with its `/`.
    key: String,
    /// In bytes; absent for a common part.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    size: Option<u64>,
    /// In milliseconds since 1970; absent for a common part.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    modified: Option<u64>,
}

/// Up to 1,000 lines, in the order of their bytes.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ObjectLines {
    lines: Vec<ObjectLine>,
    /// Absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    next: Option<String>,
}

/// Lists a bucket's current objects.
#[utoipa::path(
    get, path = "/objects", tag = "files", params(ObjectsParameters),
    responses((status = 200, body = ObjectLines), Problem)
)]
pub async fn objects(
    visitor: Visitor,
    QueryParams(ObjectsParameters { bucket, prefix, after }): QueryParams<ObjectsParameters>,
) -> Result<Json<ObjectLines>> {
    let (prefix, after) = (prefix.unwrap_or_default(), after.map(|key| ObjectMark { key, version: None }));
    let page = open(&visitor, &bucket)
        .await?
        .list((&prefix, "/"), after, (false, OBJECT_PAGE_COUNT_MAX as u32))
        .await?;
    let line = |listed| match listed {
        Listed::Object(it) => {
            ObjectLine { key: it.key.into(), size: Some(it.size), modified: Some(it.modified.0) }
        }
        Listed::Prefix(key) => ObjectLine { key, size: None, modified: None },
    };
    Ok(Json(ObjectLines {
        lines: page.lines.into_iter().map(line).collect(),
        next: page.next.map(|it| it.key),
    }))
}

/// Selects an object.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ObjectParameters {
    /// The bucket's name.
    bucket: String,
    /// The object's key.
    key: String,
}

/// Downloads an object's current version as an attachment. Supports `Range` and `If-Range`.
#[utoipa::path(
    get, path = "/object", tag = "files", params(ObjectParameters),
    responses(
        (status = 200, description = "The full content", content_type = "application/octet-stream", body = Vec<u8>),
        (status = 206, description = "The requested range", content_type = "application/octet-stream", body = Vec<u8>),
        Problem,
    )
)]
pub async fn read(
    visitor: Visitor,
    QueryParams(ObjectParameters { bucket, key }): QueryParams<ObjectParameters>,
    headers: HeaderMap,
) -> Result<Response> {
    let (bucket, key) = (open(&visitor, &bucket).await?, ObjectKey::parse(&key)?);
    let found = bucket.open_plain(&key, None, Span::Nothing).await?;
    if found.entry.is_marker {
        return Err(Problem::not_found("this object was deleted"));
    }
    let (entry, conditions) = (found.entry, Conditions::of(&headers));
    let span = conditions
        .range
        .filter(|_| conditions.if_range_matches(Validators { etag: &entry.etag, modified: None }));
    let part = span.and_then(|span| front::range::resolve(span, entry.size));
    let range = part.clone().unwrap_or(0..entry.size);
    let opened = bucket.open(&key, Some(entry.which()), Span::Range(range.start, range.end)).await?;
    if opened.entry.version != entry.version {
        return Err(changed(&key));
    }
    visitor
        .reader
        .admit(front::Payload::Streamed { size: range.end - range.start, file_size: entry.size })
        .await?;
    let mut response = Response::new(Body::from_stream(bucket.read(opened, None)));
    let (headers, name) = (response.headers_mut(), key.as_str().rsplit('/').find(|it| !it.is_empty()));
    serve_safely(headers, name.unwrap_or("object"), "", true);
    headers.insert(header::ACCEPT_RANGES, HeaderValue::from_static("bytes"));
    headers.insert(header::CONTENT_LENGTH, HeaderValue::from(range.end - range.start));
    insert(headers, header::ETAG, &format!("\"{}\"", entry.etag));
    if part.is_some() {
        insert(
            headers,
            header::CONTENT_RANGE,
            &format!("bytes {}-{}/{}", range.start, range.end - 1, entry.size),
        );
        *response.status_mut() = StatusCode::PARTIAL_CONTENT;
    }
    Ok(response)
}

async fn open(visitor: &Visitor, name: &str) -> Result<Arc<Bucket>> {
    let found = visitor.cluster.fetch_bucket(&NamespaceName::parse(name)?).await?;
    if found.objects.has_files {
        return Err(Problem::not_found(format!("{name} has files and folders, not objects")));
    }
    Ok(Bucket::direct(visitor.cluster.clone(), visitor.blocks().clone(), &found)?)
}
