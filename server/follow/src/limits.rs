//! Limits for journal followers.

use std::time::Duration;

/// Number of buckets (groups of slots with one owner). Stored indexes are named after them, so changing this rebuilds
/// every index.
pub const BUCKET_COUNT: u16 = 256;

/// Pause between lease renewals; a fifth of a lease.
pub const LEASE_RENEW_PERIOD: Duration = Duration::from_secs(1);

/// How long a poll for changes waits at the metaserver.
pub const FEED_WAIT: Duration = Duration::from_secs(30);

/// Pause between polls, so that a busy partition's changes arrive in batches.
pub const FEED_PAUSE: Duration = Duration::from_millis(50);

/// Pause after a failed poll.
pub const FEED_RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Number of directories listed concurrently.
pub const LIST_CONCURRENCY: usize = 8;

/// Pause before a job's first retry. It grows fourfold each time.
pub const RETRY_PAUSE_MIN: Duration = Duration::from_millis(500);

/// The longest pause before a retry.
pub const RETRY_PAUSE_MAX: Duration = Duration::from_secs(300);

/// A bulk upload counts as finished after this long without a large batch.
pub const HOLD_QUIET_TIME: Duration = Duration::from_millis(1500);

/// The longest that a bulk upload holds back its jobs, so that an endless one is still indexed.
pub const HOLD_TIME_MAX: Duration = Duration::from_secs(60);
