//! Detects concurrent writes that conflict with a conditional multipart upload.

use http::StatusCode;
use proto::buckets::Span;
use proto::objects::{Condition, Fields};
use s3s::{S3ErrorCode, S3Result};
use types::Millis;

use super::error::custom_error;
use super::open::open_with;
use super::rules::Rules;
use crate::session_cache::Session;

/// The field set on an upload that started while the object existed.
const REPLACES: &str = "upload-replaces";

/// Records whether the upload replaces an object. Skipped for files, whose metadata is visible to users.
pub async fn record_replacement(session: &Session, rules: &Rules, key: &str, fields: &mut Fields) {
    if !rules.objects.has_files && open_with(session, (&rules.name, key, None), Span::Nothing).await.is_ok() {
        fields.insert(REPLACES.to_owned(), "true".to_owned());
    }
}

/// Rejects completion if the object was written or deleted meanwhile, even if the condition now holds.
pub async fn check(
    session: &Session,
    (bucket, key): (&str, &str),
    (started, initial): (Millis, &Fields),
    condition: &Condition,
) -> S3Result<()> {
    if condition.matches.is_none() && condition.none_matches.is_none() {
        return Ok(());
    }
    let has_conflict = match open_with(session, (bucket, key, None), Span::Nothing).await {
        Ok((_, found)) => {
            condition.matches.as_ref() == Some(&found.entry.etag) && found.entry.modified > started
        }
        Err(e) if *e.code() == S3ErrorCode::NoSuchKey => {
            condition.none_matches.is_some() && initial.contains_key(REPLACES)
        }
        // Completion reports the error.
        Err(_) => false,
    };
    let message =
        "The conditional request cannot succeed due to a conflicting operation against this resource.";
    match has_conflict {
        true => Err(custom_error("ConditionalRequestConflict", StatusCode::CONFLICT, message)),
        false => Ok(()),
    }
}
