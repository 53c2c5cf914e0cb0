//! Deletes objects and versions, singly or in batches of up to 1,000.

use std::sync::Arc;

use proto::namespace::Done;
use proto::objects::{Condition, ObjectOp};
use s3s::dto::*;
use s3s::{S3Error, S3Request, S3Response, S3Result, s3_error};
use types::limits::{BATCH_OP_COUNT_MAX, OBJECT_PAGE_COUNT_MAX};
use types::{ErrorKind, ObjectKey, ObjectVersion};

use super::app_state::{AppState, bucket_name};
use super::error::{default_message, to_s3_error};
use super::events::Event;
use super::request_context::RequestContext;
use super::{convert, object};
use crate::session_cache::with_bucket;

fn remove(
    key: ObjectKey,
    version: Option<ObjectVersion>,
    bypass: bool,
    (tag, size, modified): (Option<String>, Option<i64>, Option<&Timestamp>),
) -> ObjectOp {
    let condition = Condition {
        matches: tag,
        none_matches: None,
        size: size.and_then(|size| u64::try_from(size).ok()),
        modified: modified.map(convert::millis),
    };
    ObjectOp::Delete { key, version, condition, bypass }
}

/// A deletion's result: its delete marker flag and version ids.
fn outcome(done: Done, version: Option<ObjectVersion>) -> (Option<bool>, Option<String>, Option<String>) {
    let marker = done.version.map(|marker| convert::version(marker, false));
    let is_marker = marker.is_some().then_some(true);
    let named = version.map(|version| match version {
        ObjectVersion::Null => convert::version(types::VersionId(0), true),
        ObjectVersion::Id(id) | ObjectVersion::Upload(id) => convert::version(id, false),
    });
    (is_marker, named, marker)
}

fn event<'a>(request_context: &RequestContext, (bucket, key): (&'a str, &'a str), done: Done) -> Event<'a> {
    let name =
        if done.version.is_some() { "ObjectRemoved:DeleteMarkerCreated" } else { "ObjectRemoved:Delete" };
    Event { name, bucket, key, size: 0, etag: "", done, request_context: request_context.clone() }
}

pub async fn one(
    app: &AppState,
    request: S3Request<DeleteObjectInput>,
) -> S3Result<S3Response<DeleteObjectOutput>> {
    let session = app.session(&request)?;
    let input = &request.input;
    let (name, version) = (bucket_name(&input.bucket)?, convert::wanted(input.version_id.as_ref())?);
    let tag = object::condition(&request.headers, "")?.matches;
    let modified = input.if_match_last_modified_time.as_ref();
    let what = (&input.bucket[..], &input.key[..], input.version_id.as_ref());
    let bypass = app.bypass(&request, input.bypass_governance_retention, (&session, what)).await?;
    let op = remove(convert::key(&input.key)?, version, bypass, (tag, input.if_match_size, modified));
    app.check_event_room(&input.bucket).await?;
    let done = session.apply(&name, &op).await.map_err(to_s3_error)?;
    let rules = app.rules_of(&input.bucket).await?;
    let removed = event(&RequestContext::of(&request.extensions), (&input.bucket, &input.key), done);
    app.publish(&rules, &[removed]).await?;
    let (delete_marker, named, marker) = outcome(done, version);
    Ok(S3Response::new(DeleteObjectOutput {
        delete_marker,
        version_id: named.or(marker),
        ..DeleteObjectOutput::default()
    }))
}

pub async fn many(
    app: &AppState,
    request: S3Request<DeleteObjectsInput>,
) -> S3Result<S3Response<DeleteObjectsOutput>> {
    let input = &request.input;
    let (name, objects) = (bucket_name(&input.bucket)?, &input.delete.objects);
    if objects.is_empty() || objects.len() > OBJECT_PAGE_COUNT_MAX {
        return Err(s3_error!(
            MalformedXML,
            "between 1 and {OBJECT_PAGE_COUNT_MAX} keys can be deleted at once"
        ));
    }
    let (mut deleted, mut errors) = (Vec::new(), Vec::new());
    let mut refuse = |object: &ObjectIdentifier, error: S3Error| {
        errors.push(Error {
            code: Some(error.code().as_str().to_owned()),
            key: Some(object.key.clone()),
            message: Some(
                error.message().map_or_else(|| default_message(error.code().as_str()), str::to_owned),
            ),
            version_id: object.version_id.clone(),
        });
    };
    let mut deletions = Vec::new();
    for object in objects {
        let tag = object.e_tag.as_ref().map(|tag| tag.value().to_owned());
        let condition = (tag, object.size, object.last_modified_time.as_ref());
        let wanted = async {
            let version = match &object.version_id {
                Some(id) => Some(app.to_own_id((&input.bucket, &object.key), id).await?),
                None => None,
            };
            let version = version.as_ref();
            let what = (&input.bucket[..], &object.key[..], version);
            let session = app.admit_also(&request, "s3:DeleteObject", what).await?;
            let bypass = app.bypass(&request, input.bypass_governance_retention, (&session, what)).await?;
            let (key, version) = (convert::key(&object.key)?, convert::wanted(version));
            let version =
                version.map_err(|_| s3_error!(NoSuchVersion, "The specified version does not exist."))?;
            Ok((session, version, remove(key, version, bypass, condition)))
        };
        match wanted.await {
            Ok((session, version, op)) => deletions.push((object, session, version, op)),
            Err(error) => refuse(object, error),
        }
    }
    let (rules, request_context) =
        (app.rules_of(&input.bucket).await?, RequestContext::of(&request.extensions));
    if !deletions.is_empty() {
        app.check_event_room(&input.bucket).await?;
    }
    // Batch consecutive deletions that use the same session.
    for run in deletions.chunk_by(|(_, one, ..), (_, next, ..)| Arc::ptr_eq(one, next)) {
        for run in run.chunks(BATCH_OP_COUNT_MAX) {
            let ops: Vec<ObjectOp> = run.iter().map(|(.., op)| op.clone()).collect();
            let session = &run[0].1;
            let done = with_bucket!(session, &name, bucket => bucket.apply_all(ops.clone()));
            let done = match done {
                // Other keys may still be allowed through another session.
                Err(e) if e.kind() == ErrorKind::Denied => run.iter().map(|_| Err(e.clone())).collect(),
                done => done.map_err(to_s3_error)?,
            };
            let mut events = Vec::new();
            for ((object, _, version, _), done) in run.iter().zip(done) {
                match done {
                    Ok(done) => {
                        events.push(event(&request_context, (&input.bucket, &object.key), done));
                        if rules.logging.is_some() {
                            request_context.record_removed(&object.key);
                        }
                        let (delete_marker, named, marker) = outcome(done, *version);
                        // An imported version goes by its source's id, as it was asked for.
                        let version_id = object.version_id.clone().or(named);
                        let delete_marker_version_id = marker.map(|own| version_id.clone().unwrap_or(own));
                        let key = Some(object.key.clone());
                        deleted.push(DeletedObject {
                            delete_marker,
                            delete_marker_version_id,
                            key,
                            version_id,
                        });
                    }
                    Err(error) => refuse(object, to_s3_error(error)),
                }
            }
            app.publish(&rules, &events).await?;
        }
    }
    let is_quiet = input.delete.quiet.unwrap_or(false);
    Ok(S3Response::new(DeleteObjectsOutput {
        deleted: (!is_quiet && !deleted.is_empty()).then_some(deleted),
        errors: (!errors.is_empty()).then_some(errors),
        ..DeleteObjectsOutput::default()
    }))
}
