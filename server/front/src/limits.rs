//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::{GATEWAY_REQUEST_COUNT_MAX, KIB, MIB};

/// Maximum number of concurrent requests per user, across all keys. Anonymous callers count as one user.
pub const USER_REQUEST_COUNT_MAX: usize = GATEWAY_REQUEST_COUNT_MAX / 2;
/// Maximum number of concurrent requests per access key. Clients open tens of connections, not hundreds.
pub const KEY_REQUEST_COUNT_MAX: usize = GATEWAY_REQUEST_COUNT_MAX / 4;
/// Maximum number of anonymous and presigned requests from one address at once: half of what either kind may have.
pub const ADDRESS_REQUEST_COUNT_MAX: usize = USER_REQUEST_COUNT_MAX / 2;
/// Maximum number of concurrent requests per web session. Browsers open 6 connections, other clients a few more.
pub const SESSION_REQUEST_COUNT_MAX: usize = 64;
/// Maximum number of bytes drained from a body that nobody reads. Many clients see a refusal only after sending
/// everything.
pub const DRAIN_SIZE_MAX: usize = 256 * MIB;
/// Maximum time spent draining such a body.
pub const DRAIN_TIME_MAX: Duration = Duration::from_secs(60);
/// No 503 is sent sooner than this. A client that ignores `Retry-After` would otherwise keep a core busy with refusing it.
pub const REFUSAL_TIME_MIN: Duration = Duration::from_millis(500);

/// Memory for the downloads in progress, with the default budget: a quarter of it.
pub const DOWNLOAD_ROOM_SIZE: usize = 1024 * MIB;
/// What a download holds: three chunks of ordinary size, which are being sent, queued and read.
pub const DOWNLOAD_CHARGE: usize = MIB;
/// The same for a file with large chunks, and for an archive.
pub const DOWNLOAD_CHARGE_LARGE: usize = 4 * MIB;
/// The least that a download is charged. One address thus fills the room before it has all of a port's connections.
pub const DOWNLOAD_CHARGE_MIN: usize = 256 * KIB;
/// One part in so many of the room is kept for modest addresses.
pub const DOWNLOAD_RESERVE_DIVISOR: usize = 4;
/// An address is modest while it has less than one part in so many.
pub const DOWNLOAD_MODEST_DIVISOR: usize = 32;
/// When room is short, a download that has taken no chunk for this long is cut off. That is below 30 kB/s.
pub const DOWNLOAD_STALL_TIME: Duration = Duration::from_secs(10);
/// How long a download waits for room: until those that filled it can be told to have stalled.
pub const DOWNLOAD_WAIT_TIME_MAX: Duration = DOWNLOAD_STALL_TIME.saturating_add(Duration::from_secs(5));
/// How often it looks.
pub const DOWNLOAD_WAIT_PERIOD: Duration = Duration::from_millis(50);
/// Maximum number of downloads that wait. Each is a request in progress, so they must leave room for others.
pub const DOWNLOAD_WAIT_COUNT_MAX: usize = GATEWAY_REQUEST_COUNT_MAX / 8;
/// When a refused download should be tried again.
pub const DOWNLOAD_RETRY_MS: u32 = 1000;
