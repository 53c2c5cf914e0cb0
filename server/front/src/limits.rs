//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::{GATEWAY_REQUEST_COUNT_MAX, MIB};

/// Maximum number of concurrent requests per user, across all keys. Anonymous callers count as one user.
pub const USER_REQUEST_COUNT_MAX: usize = GATEWAY_REQUEST_COUNT_MAX / 2;
/// Maximum number of concurrent requests per access key. Clients open tens of connections, not hundreds.
pub const KEY_REQUEST_COUNT_MAX: usize = GATEWAY_REQUEST_COUNT_MAX / 4;
/// Maximum number of concurrent requests per web session. Browsers open 6 connections, other clients a few more.
pub const SESSION_REQUEST_COUNT_MAX: usize = 64;
/// Maximum number of bytes drained from a body that nobody reads. Many clients see a refusal only after sending
/// everything.
pub const DRAIN_SIZE_MAX: usize = 256 * MIB;
/// Maximum time spent draining such a body.
pub const DRAIN_TIME_MAX: Duration = Duration::from_secs(60);
/// No 503 is sent sooner than this. A client that ignores `Retry-After` would otherwise keep a core busy with refusing it.
pub const REFUSAL_TIME_MIN: Duration = Duration::from_millis(500);
