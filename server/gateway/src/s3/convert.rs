//! Converts between cluster values and S3 values.

use std::pin::Pin;
use std::sync::{Mutex, PoisonError};
use std::task::{Context, Poll};

use bytes::Bytes;
use futures::stream::BoxStream;
use futures::{Stream, StreamExt};
use percent_encoding::{CONTROLS, utf8_percent_encode};
use s3s::dto::{ETag, Owner, StreamingBlob, Timestamp};
use s3s::{S3Result, s3_error};
use types::{Millis, ObjectKey, ObjectVersion, VersionId};

/// The id of the version stored while versioning was off.
const NULL: &str = "null";
/// Prefix of version and upload ids.
const ID: char = 'v';

/// A user's text for a header that the library writes. Anything but ASCII would fail the whole response.
pub fn ascii(text: &str) -> String {
    utf8_percent_encode(text, CONTROLS).to_string()
}

/// Converts milliseconds since 1970 to an S3 timestamp.
pub fn time(time: Millis) -> Timestamp {
    date(time).into()
}

/// Truncates to seconds, so that listings agree with headers.
pub fn seconds(time: Millis) -> Timestamp {
    self::time(Millis(time.0 / 1000 * 1000))
}

/// Converts to a calendar date.
pub fn date(time: Millis) -> time::OffsetDateTime {
    let nanos = i128::from(time.0) * 1_000_000;
    let time = time::OffsetDateTime::from_unix_timestamp_nanos(nanos);
    time.unwrap_or(time::OffsetDateTime::UNIX_EPOCH)
}

/// Formats as ISO 8601.
pub fn iso(time: Millis) -> String {
    let mut text = Vec::new();
    let written = self::time(time).format(s3s::dto::TimestampFormat::DateTime, &mut text);
    written.map_or_else(|_| String::new(), |()| String::from_utf8_lossy(&text).into_owned())
}

/// Converts a client's timestamp.
pub fn millis(time: &Timestamp) -> Millis {
    let time: time::OffsetDateTime = time.clone().into();
    Millis(u64::try_from(time.unix_timestamp_nanos() / 1_000_000).unwrap_or(0))
}

/// An entity tag.
pub fn tag(etag: &str) -> Option<ETag> {
    Some(ETag::Strong(etag.to_owned()))
}

/// Converts to S3's signed size type.
pub fn size(size: u64) -> Option<i64> {
    i64::try_from(size).ok()
}

/// The S3 owner for an identity.
pub fn owner(identity: &str) -> Option<Owner> {
    let name = identity.rsplit('/').next().unwrap_or(identity).to_owned();
    Some(Owner { display_name: Some(name.clone()), id: Some(name) })
}

/// Formats a version or upload id. It starts with a letter, since some clients would parse digits as a number
/// and alter them.
pub fn version(version: VersionId, is_null: bool) -> String {
    if is_null || version.0 == 0 { NULL.to_owned() } else { format!("{ID}{:016x}", version.0) }
}

/// The id of a new version; omitted for the null version.
pub fn new_version(version: Option<VersionId>) -> Option<String> {
    version.filter(|id| id.0 != 0).map(|id| self::version(id, false))
}

/// Parses a requested version id.
pub fn wanted(version: Option<&String>) -> S3Result<Option<ObjectVersion>> {
    let Some(text) = version else { return Ok(None) };
    if text == NULL {
        return Ok(Some(ObjectVersion::Null));
    }
    // Any other text is not an id that we issued.
    let id = id(text).ok_or_else(|| s3_error!(InvalidArgument, "Invalid version id specified"))?;
    Ok(Some(ObjectVersion::Id(id)))
}

/// Parses an id that we issued, with or without its letter prefix.
pub fn id(text: &str) -> Option<VersionId> {
    let text = text.strip_prefix(ID).unwrap_or(text);
    let is_ours = text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_ours.then(|| u64::from_str_radix(text, 16).ok()).flatten().map(VersionId)
}

/// Parses a client's object key.
pub fn key(text: &str) -> S3Result<ObjectKey> {
    ObjectKey::parse(text).map_err(|e| match text.len() > types::limits::OBJECT_KEY_SIZE_MAX {
        true => s3_error!(KeyTooLongError, "{}", e.message()),
        false => s3_error!(InvalidArgument, "{}", e.message()),
    })
}

/// Makes a byte stream `Sync`, as the library requires. Only one thread reads it.
struct SyncStream<E>(Mutex<BoxStream<'static, Result<Bytes, E>>>);

impl<E> Stream for SyncStream<E> {
    type Item = Result<Bytes, E>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.0.get_mut().unwrap_or_else(PoisonError::into_inner).poll_next_unpin(context)
    }
}

/// Wraps an object or form stream for the library.
pub fn body<E: std::error::Error + Send + Sync + 'static>(
    bytes: BoxStream<'static, Result<Bytes, E>>,
) -> Option<StreamingBlob> {
    Some(StreamingBlob::wrap(SyncStream(Mutex::new(bytes))))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// minio-js read the upload `0000000000000035` as 35.
    #[test]
    fn ids_do_not_look_like_numbers() {
        for number in [1, 0x35, 0x0e35, u64::MAX] {
            let text = version(VersionId(number), false);
            assert!(text.starts_with(|letter: char| letter.is_ascii_alphabetic()), "{text}");
            assert_eq!(id(&text), Some(VersionId(number)));
            assert_eq!(id(&format!("{number:016x}")), Some(VersionId(number)), "an id without the prefix");
        }
        assert_eq!(version(VersionId(7), true), NULL);
        for bad in ["", "v", "35", "v35", "vv00000000000000", "v000000000000003g", "null"] {
            assert_eq!(id(bad), None, "{bad}");
        }
    }
}
