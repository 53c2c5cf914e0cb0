//! Limits for objects, buckets and the S3 gateway.

use std::time::Duration;

use super::units::{KIB, MIB};

/// Maximum length of an object key, as in S3.
pub const OBJECT_KEY_SIZE_MAX: usize = 1024;
/// Maximum number of objects or versions per page, as in S3.
pub const OBJECT_PAGE_COUNT_MAX: usize = 1000;
/// Maximum number of parts per object, as in S3.
pub const PART_COUNT_MAX: usize = 10_000;
/// Minimum size of every part but the last, as in S3.
pub const PART_SIZE_MIN: u64 = 5 * MIB as u64;

/// Deadline for a gateway's cluster requests. S3 clients give up after a minute.
pub const GATEWAY_DEADLINE: Duration = Duration::from_secs(20);
/// Maximum number of concurrent requests per gateway; further clients are told to retry.
pub const GATEWAY_REQUEST_COUNT_MAX: usize = 1024;
/// Maximum size of a request's headers.
pub const GATEWAY_HEAD_SIZE_MAX: usize = 64 * KIB;
/// Idle timeout while receiving a request body.
pub const GATEWAY_BODY_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a stopping gateway drains in-flight requests.
pub const GATEWAY_STOP_TIMEOUT: Duration = Duration::from_secs(5);
