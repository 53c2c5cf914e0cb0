//! Limits of Web Push notifications.

use std::time::Duration;

/// Browsers per account that can have notifications turned on.
pub const PUSH_SUBSCRIPTION_COUNT_MAX: usize = 20;
/// Bytes in a URL of a subscription. Real endpoints have a few hundred.
pub const PUSH_URL_SIZE_MAX: usize = 2_000;
/// Accounts per subscriber lookup, which bounds the size of the response.
pub const PUSH_LOOKUP_COUNT_MAX: usize = 200;
/// How often a partition leader checks for events to announce.
pub const PUSH_PERIOD: Duration = Duration::from_secs(1);
/// Minimum time between two change notifications for the same folder.
pub const PUSH_QUIET_PERIOD: Duration = Duration::from_secs(300);
/// How far back to look in the journal of a folder that has been idle. Covers a leader election.
pub const PUSH_LOOKBACK_MS: u64 = 60_000;
/// Journal records to read, from the end, to find out who changed a folder.
pub const PUSH_RECORD_COUNT_MAX: u32 = 200;
/// Unannounced grants, and folders in their quiet period, that a node tracks. Further events are dropped.
pub const PUSH_BACKLOG_COUNT_MAX: usize = 100_000;
/// Events that a node delivers concurrently, including those waiting for a retry.
pub const PUSH_EVENT_COUNT_MAX: usize = 256;
/// The delay before each delivery attempt.
pub const PUSH_ATTEMPT_DELAYS: [Duration; 3] =
    [Duration::ZERO, Duration::from_secs(10), Duration::from_secs(60)];
/// How long a push service keeps a message for a browser that is offline.
pub const PUSH_TTL: Duration = Duration::from_secs(24 * 3600);
/// Lifetime of a VAPID token: half the maximum of RFC 8292, to tolerate clock skew in both directions.
pub const PUSH_TOKEN_LIFETIME: Duration = Duration::from_secs(12 * 3600);

// Otherwise a change could be announced again after its quiet period.
const _: () = assert!((PUSH_LOOKBACK_MS as u128) < PUSH_QUIET_PERIOD.as_millis());
