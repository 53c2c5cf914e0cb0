//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::{GIB, KIB, MIB};

/// Maximum size of a part or a single-request upload, as in S3.
pub const PART_SIZE_MAX: u64 = 5 * GIB;
/// Maximum number of users for whom a gateway keeps connections open.
pub const GATEWAY_SESSION_COUNT_MAX: usize = 256;
/// Maximum number of open buckets per user.
pub const GATEWAY_BUCKET_COUNT_MAX: usize = 1024;
/// How long a gateway caches a rejected access key, since clients retry persistently.
pub const GATEWAY_REJECTION_CACHE_TIME: Duration = Duration::from_secs(10);
/// Number of requests whose events wait on disk, at which further ones are refused. Each has a file.
pub const EVENT_QUEUE_COUNT_MAX: usize = 100_000;
/// The same for their total size. An event has about 700 bytes, but users choose its key and configuration id.
pub const EVENT_QUEUE_SIZE_MAX: u64 = 256 * MIB as u64;
/// How often the webhook may reject an event as invalid before it is dropped, so that later ones get through.
pub const EVENT_REJECTION_COUNT_MAX: usize = 5;
/// Delay after an event's first failed delivery. It doubles with each further one.
pub const EVENT_PAUSE: Duration = Duration::from_secs(2);
/// The longest such delay, so that a webhook that is back soon gets its events.
pub const EVENT_PAUSE_MAX: Duration = Duration::from_secs(30);
/// Maximum total size of buffered access log lines.
pub const ACCESS_LOG_SIZE_MAX: usize = 64 * MIB;
/// Buffer size that triggers an immediate access log flush.
pub const ACCESS_LOG_OBJECT_SIZE: usize = 4 * MIB;
/// A user who can see this many buckets and namespaces cannot create another, as in AWS.
pub const BUCKET_COUNT_MAX: usize = 10_000;
/// A chunk of a signed stream must be buffered to be verified. Clients send 64 KiB to 1 MiB.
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
/// Maximum number of tags per object, as in S3.
pub const OBJECT_TAG_COUNT_MAX: usize = 10;
/// Maximum number of tags per bucket, as in S3.
pub const BUCKET_TAG_COUNT_MAX: usize = 50;
/// Unknown access key ids that a gateway asks the root about at once.
pub const ALIAS_LOOKUP_COUNT_MAX: usize = 4;
