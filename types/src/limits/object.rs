//! Limits for objects, buckets and the S3 gateway.

use std::time::Duration;

use super::units::{GIB, KIB, MIB};

/// Maximum length of an object key, as in S3.
pub const OBJECT_KEY_SIZE_MAX: usize = 1024;
/// Maximum number of objects or versions per page, as in S3.
pub const OBJECT_PAGE_COUNT_MAX: usize = 1000;
/// Maximum number of rows scanned per page. A page cut short by this limit carries a continuation marker.
pub const OBJECT_SCAN_COUNT_MAX: usize = 20_000;
/// Maximum total size of an object's metadata: headers, tags and ACL.
pub const OBJECT_FIELDS_SIZE_MAX: usize = 32 * KIB;
/// Maximum number of metadata fields per object.
pub const OBJECT_FIELD_COUNT_MAX: usize = 256;
/// Maximum size of a bucket setting. S3 documents take up to 20 KiB, lifecycle rules more.
pub const BUCKET_SETTING_SIZE_MAX: usize = 256 * KIB;
/// Maximum number of settings per bucket and per update.
pub const BUCKET_SETTING_COUNT_MAX: usize = 32;
/// Maximum number of parts per object, as in S3.
pub const PART_COUNT_MAX: usize = 10_000;
/// Minimum size of every part but the last, as in S3.
pub const PART_SIZE_MIN: u64 = 5 * MIB as u64;
/// Maximum size of a part or a single-request upload, as in S3.
pub const PART_SIZE_MAX: u64 = 5 * GIB;
/// Maximum number of parts whose content one response describes.
pub const PIECE_COUNT_MAX: usize = 64;
/// Orphaned part rows that a command deletes per operation: more than an operation leaves on average.
pub const PART_CLEAR_COUNT: usize = 64;

/// Deadline for a gateway's cluster requests. S3 clients give up after a minute.
pub const GATEWAY_DEADLINE: Duration = Duration::from_secs(20);
/// Maximum number of users for whom a gateway keeps connections open.
pub const GATEWAY_SESSION_COUNT_MAX: usize = 256;
/// Maximum number of open buckets per user.
pub const GATEWAY_BUCKET_COUNT_MAX: usize = 1024;
/// How long a gateway caches a rejected access key, since clients retry persistently.
pub const GATEWAY_REFUSED_TIME: Duration = Duration::from_secs(10);
/// How long a gateway caches the bucket and key data it decides by. A new policy takes up to this long to
/// reach other gateways.
pub const GATEWAY_KNOWN_TIME_MAX: Duration = Duration::from_secs(1);
/// Maximum number of event notifications awaiting delivery.
pub const EVENT_QUEUE_COUNT_MAX: usize = 10_000;
/// Maximum number of delivery attempts per event.
pub const EVENT_ATTEMPT_COUNT: usize = 5;
/// Delay between delivery attempts.
pub const EVENT_PAUSE: Duration = Duration::from_secs(2);
/// Maximum number of connections per gateway.
pub const GATEWAY_CONNECTION_COUNT_MAX: usize = 4096;
/// Maximum number of concurrent requests per gateway; further clients are told to retry.
pub const GATEWAY_REQUEST_COUNT_MAX: usize = 1024;
/// Maximum number of concurrent requests per user, across all keys. Anonymous callers count as one user.
pub const GATEWAY_PERSON_REQUEST_COUNT_MAX: usize = GATEWAY_REQUEST_COUNT_MAX / 2;
/// Maximum number of concurrent requests per access key. Clients open tens of connections, not hundreds.
pub const GATEWAY_KEY_REQUEST_COUNT_MAX: usize = GATEWAY_REQUEST_COUNT_MAX / 4;
/// Maximum bytes of buffered access log lines.
pub const ACCESS_LOG_SIZE_MAX: usize = 64 * MIB;
/// Buffer size that triggers an immediate access log flush.
pub const ACCESS_LOG_OBJECT_SIZE: usize = 4 * MIB;
/// Allowed range for the flush interval, in seconds.
pub const ACCESS_LOG_PERIOD_RANGE: std::ops::RangeInclusive<u32> = 1..=3600;
/// Default flush interval.
pub const ACCESS_LOG_PERIOD_DEFAULT: Duration = Duration::from_secs(60);
/// A user who can see this many buckets and namespaces cannot create another, as in AWS.
pub const BUCKET_COUNT_MAX: usize = 10_000;
/// Maximum size of a request's headers.
pub const GATEWAY_HEAD_SIZE_MAX: usize = 64 * KIB;
/// Timeout for receiving the request headers.
pub const GATEWAY_HEAD_TIMEOUT: Duration = Duration::from_secs(30);
/// Idle timeout while receiving a request body.
pub const GATEWAY_BODY_TIMEOUT: Duration = Duration::from_secs(60);
/// How often a node checks its HTTPS certificate files for changes.
pub const WEB_CERTIFICATE_LOOK_PERIOD: Duration = Duration::from_secs(60);
/// How long a stopping gateway drains in-flight requests.
pub const GATEWAY_STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// A chunk of a signed stream is verified as a whole, so it is in memory: clients send 64 KiB to 1 MiB.
pub const SIGNED_CHUNK_SIZE_MAX: usize = 16 * MIB;
/// Maximum size of an XML request body; fits a batch delete of 1,000 keys.
pub const XML_SIZE_MAX: usize = 8 * MIB;
/// Maximum lifetime of a presigned URL, as in S3.
pub const PRESIGNED_TIME_MAX: Duration = Duration::from_secs(7 * 24 * 3600);
/// Maximum size of an upload form field other than the file.
pub const FORM_FIELD_SIZE_MAX: u64 = 64 * KIB as u64;
/// Maximum total size of those fields, as in S3.
pub const FORM_SIZE_MAX: usize = 80 * KIB;
/// Maximum client clock skew, as in S3.
pub const REQUEST_SKEW_MAX: Duration = Duration::from_secs(15 * 60);

const _: () = assert!(PART_CLEAR_COUNT > 1 && PIECE_COUNT_MAX > 1);
/// Maximum number of tags per object, as in S3.
pub const OBJECT_TAG_COUNT_MAX: usize = 10;
/// Maximum number of tags per bucket, as in S3.
pub const BUCKET_TAG_COUNT_MAX: usize = 50;
