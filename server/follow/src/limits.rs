//! Limits for journal followers.

use std::time::Duration;

/// Number of buckets (groups of slots with one owner). Stored indexes are named after them, so changing this rebuilds
/// every index.
pub const BUCKET_COUNT: u16 = 256;

/// Pause between lease renewals; a fifth of a lease.
pub const LEASE_RENEW_PERIOD: Duration = Duration::from_secs(1);

/// How long a poll for changes waits at the metaserver.
pub const FEED_WAIT: Duration = Duration::from_secs(30);

/// Average pause between the polls of a busy partition, whose changes then arrive in batches.
pub const FEED_PAUSE: Duration = Duration::from_millis(50);

/// Polls of a partition that was quiet need no pause until they have used this up.
pub const FEED_BURST_TIME: Duration = Duration::from_millis(500);

/// How long a partition may be without a leader before its watchers stop relying on the feed: enough for an election.
pub const FEED_OUTAGE_TIME: Duration = Duration::from_secs(5);

/// How long a namespace stays followed without a watcher, so that a device's next wait finds its marks valid.
pub const WATCH_LINGER_TIME: Duration = Duration::from_secs(15);

/// Maximum number of waits per node with the default memory budget.
pub const WAIT_COUNT_MAX: usize = 64 * 1024;

/// The folders of a wait count as one more for each of this many, which take as much memory as a wait.
pub const FOLDERS_PER_WAIT: usize = 8;

/// Retry delay when there are too many.
pub const WAIT_RETRY_MS: u32 = 5_000;

/// Number of a wait's folders that are checked at once.
pub const CHECK_CONCURRENCY: usize = 8;

/// An answer takes the news of further folders up to this size. The others follow in the next.
pub const NEWS_SIZE_MAX: usize = 256 << 10;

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
