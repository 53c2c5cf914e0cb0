//! Limits for a mount.

use std::time::Duration;

use types::limits::{BATCH_OP_COUNT_MAX, CHUNK_SIZE_MAX, JOURNAL_WAIT_MS_MAX, KIB, MIB};

/// How long a closed file waits before its upload, so that the steps of one save make one version.
pub const SETTLE_TIME: Duration = Duration::from_millis(250);
/// How long a rename or removal waits, because an editor may be about to write the name again.
pub const VACATE_TIME: Duration = Duration::from_secs(1);
/// Deletions in a received folder wait until there has been none for this long, since the folder itself may go next.
pub const RECEIVED_DELETION_DELAY: Duration = Duration::from_secs(5);
/// Deletions in a received folder count towards holding later ones for this long, so that pauses hide no removal.
pub const RECEIVED_DELETION_MEMORY: Duration = Duration::from_secs(3600);
/// The pause between passes over the waiting deletions.
pub const REVIEW_PAUSE: Duration = Duration::from_millis(250);
/// How long calls rely on the rights and quota that the cluster last reported.
pub const ALLOWANCE_TIME: Duration = Duration::from_secs(1);
/// How long a call waits for that report, before it goes on as if offline.
pub const ALLOWANCE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long calls do not wait again after that. The poll usually asks sooner.
pub const ALLOWANCE_OFFLINE_TIME: Duration = Duration::from_secs(30);
/// The pause between polls for the rights in all entered volumes.
pub const ALLOWANCE_POLL_PAUSE: Duration = Duration::from_secs(15);
/// How much more quota is asked for than a write needs, so that the next writes need no request.
pub const QUOTA_STEP_SIZE: u64 = 64 * MIB as u64;
/// Maximum number of changes that a status lists. Even with the longest paths, they fit into a control message.
pub const SHOWN_CHANGE_COUNT_MAX: usize = 1000;
/// How long a name that looks temporary waits. Most such files are gone by then.
pub const TEMPORARY_TIME: Duration = Duration::from_secs(5);
/// How long renames may block each other before one entry is moved out of the way.
pub const DEADLOCK_TIME: Duration = Duration::from_millis(500);
/// The first pause after a failure. It doubles up to [`RETRY_TIME_MAX`].
pub const RETRY_TIME_MIN: Duration = Duration::from_millis(250);
/// The longest pause after a failure.
pub const RETRY_TIME_MAX: Duration = Duration::from_secs(15);
/// The pause between rounds of uploads, which lets a batch fill.
pub const ROUND_PAUSE: Duration = Duration::from_millis(10);
/// The pause between passes over the pinned folders.
pub const PIN_PAUSE: Duration = Duration::from_millis(500);
/// How long a journal request waits for a change.
pub const JOURNAL_WAIT: Duration = Duration::from_secs(50);
/// How long an unmount keeps uploading without progress.
pub const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a move between shared folders waits for the cluster and for earlier changes, before the program copies instead.
pub const CROSSING_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the kernel may keep names and attributes. Changes invalidate them sooner, and expiry causes no request.
pub const KERNEL_CACHE_TIME: Duration = Duration::from_secs(600);

/// How often calls try the credential file while this computer is signed out.
pub const SIGN_IN_PAUSE: Duration = Duration::from_secs(1);

/// Maximum number of running Git commands for which it is known which index they have read.
pub const INDEX_READER_COUNT_MAX: usize = 1024;
/// How long after reading a ref a Git command is expected to lock the index.
pub const GIT_START_TIME: Duration = Duration::from_secs(10);
/// Maximum number of changes per round. Each may carry an inline file, and need two premises.
pub const ROUND_OP_COUNT_MAX: usize = 170;
/// Maximum number of concurrent uploads.
pub const STORE_COUNT_MAX: usize = 32;
/// Maximum number of files that are checked at once after a restore from backup.
pub const RESCUE_COUNT_MAX: usize = 16;
/// Maximum number of journal pages that a listing reads to catch up.
pub const LISTING_ATTEMPT_COUNT_MAX: usize = 1000;
/// Maximum number of trash pages searched for a rename's source.
pub const TRASH_SEARCH_PAGE_COUNT_MAX: usize = 100;
/// Unused directories are dropped once memory holds more entries than this.
pub const INODE_COUNT_MAX: usize = 200_000;
/// The state log is rewritten once it exceeds twice its live size plus this.
pub const LOG_SLACK_SIZE: u64 = 4 * MIB as u64;
/// Number of entries per frame when the state log is rewritten.
pub const LOG_FRAME_ROW_COUNT: usize = 10_000;

/// Size of the file range that one cached chunk list covers.
pub const PAGE_SIZE: u64 = 64 * MIB as u64;
/// Number of chunks requested at once. It covers a whole page, unless the chunks are smaller than any chunking rule
/// allows.
pub const PAGE_CHUNK_COUNT: usize = PAGE_SIZE as usize / (64 * KIB) + 2;
/// Maximum number of open versions whose tickets are kept.
pub const DOWNLOAD_COUNT_MAX: usize = 32;
/// Maximum number of chunks kept in memory, since the kernel reads each in many small requests.
pub const RECENT_CHUNK_COUNT_MAX: usize = 24;
/// Number of chunks fetched ahead of a sequential reader.
pub const READ_AHEAD_COUNT: usize = 6;
/// A read that starts this close to the end of the last one is sequential. The kernel reorders its own read-ahead.
pub const SEQUENTIAL_GAP_MAX: u64 = MIB as u64;
/// Minimum cache size. The cache must hold the read-ahead data.
pub const CACHE_SIZE_MIN: u64 = 32_000_000;

const _: () = assert!(3 * ROUND_OP_COUNT_MAX <= BATCH_OP_COUNT_MAX);
const _: () = assert!(JOURNAL_WAIT.as_millis() <= JOURNAL_WAIT_MS_MAX as u128);
const _: () = assert!(((READ_AHEAD_COUNT + 1) * CHUNK_SIZE_MAX) as u64 <= CACHE_SIZE_MIN);
const _: () = assert!(READ_AHEAD_COUNT < RECENT_CHUNK_COUNT_MAX);

/// The pause after `failures` consecutive failures.
pub fn retry_time(failures: u32) -> Duration {
    (RETRY_TIME_MIN * (1 << failures.min(8))).min(RETRY_TIME_MAX)
}
