//! Limits and delays for sync.

use std::time::Duration;

use types::limits::{BATCH_OP_COUNT_MAX, GIB, JOURNAL_WAIT_MS_MAX, MIB, PATH_SIZE_MAX};

/// Capacity of the engine's command queue.
pub const COMMAND_COUNT_MAX: usize = 16;
/// Hints are collected for this long, so that both halves of a rename or an atomic save are seen together.
pub const HINT_DELAY: Duration = Duration::from_millis(25);
/// Beyond this many uncollected hints, the whole folder is scanned instead.
pub const HINT_COUNT_MAX: usize = 50_000;
/// A file that is open for writing is read once it has been quiet this long,
pub const WRITE_QUIET_TIME: Duration = Duration::from_secs(2);
/// or after this long if the writes go on.
pub const WRITE_WAIT_MAX: Duration = Duration::from_secs(30);
/// A new or partial file that is still open has rested after this long, which outlasts the stalls of a copy or a download.
pub const OPEN_REST_TIME: Duration = Duration::from_secs(60);
/// A new file that has grown by fewer bytes per second is taken for a log, and not for a copy that will end.
pub const COPY_SPEED_MIN: u64 = 10_000;
/// So is one that is still growing after this long.
pub const COPY_TIME_MAX: Duration = Duration::from_secs(24 * 3600);
/// A program's working file that nobody has touched for this long was left behind, and is reported.
pub const ABANDONED_TIME: Duration = Duration::from_secs(24 * 3600);
/// Timestamp resolution of most file systems: two kernel ticks at 100 Hz.
pub const FINE_TICK: Duration = Duration::from_millis(20);
/// Timestamp resolution of FAT, the coarsest in use.
pub const COARSE_TICK: Duration = Duration::from_secs(2);
/// A file is usually empty only between its creation and its first write.
pub const EMPTY_FILE_DELAY: Duration = Duration::from_millis(500);
/// After this many reads torn by a concurrent writer, a file is uploaded if two reads agree.
pub const TORN_READ_COUNT_MAX: u32 = 5;
/// How often a running upload checks that its file is still the same, and stops if not.
pub const UPLOAD_CHECK_PERIOD: Duration = Duration::from_secs(1);
/// Scan period for a folder whose changes may go unreported.
pub const UNWATCHED_SCAN_PERIOD: Duration = Duration::from_secs(30);
/// The pause after such a scan is at least this many times as long as the scan.
pub const SCAN_PAUSE_FACTOR: u32 = 20;
/// Scan period for a watched folder. A write through a hard link outside it, for one, causes no event.
pub const WATCHED_SCAN_PERIOD: Duration = Duration::from_secs(6 * 3600);
/// How often sync looks whether a file that it has read still has a writer.
pub const WRITER_CHECK_PERIOD: Duration = Duration::from_secs(30);
/// A clock is rarely set back further. FAT stores local time, so daylight saving time counts too.
pub const CLOCK_SETBACK_MAX: Duration = Duration::from_secs(2 * 3600);
/// Where inode numbers do not last, this many vanished entries are tried as the origin of a new one,
pub const MOVE_CANDIDATE_COUNT_MAX: usize = 8;
/// a directory is recognised by this many of its files,
pub const MOVE_SAMPLE_COUNT_MAX: usize = 8;
/// and files up to this size are hashed during the scan. Larger ones are hashed after it.
pub const MOVE_HASH_SIZE_MAX: u64 = 16 * MIB as u64;
/// The boot-time clock must gain this much on the monotonic one to count as a suspend.
pub const SUSPEND_TIME_MIN: Duration = Duration::from_secs(2);

/// First delay before a failed step is retried. It doubles with each failure.
pub const RETRY_DELAY_MIN: Duration = Duration::from_millis(50);
/// Maximum retry delay for one entry.
pub const RETRY_DELAY_MAX: Duration = Duration::from_secs(300);
/// The same for a change that a lock keeps out.
pub const LOCKED_RETRY_DELAY_MAX: Duration = Duration::from_secs(30);
/// Longest delay between attempts to reach the cluster.
pub const RECONNECT_DELAY_MAX: Duration = Duration::from_secs(10);
/// A step that has lost a race this often in a row is reported as a problem.
pub const QUIET_RETRY_COUNT_MAX: u32 = 6;
/// Delay before a failed or missing folder is opened again.
pub const RESTART_DELAY: Duration = Duration::from_secs(5);
/// A device whose user has confirmed a mass deletion dismisses the alarm about it within this time.
pub const ALARM_SETTLE_TIME: Duration = Duration::from_secs(2);
/// How long the cluster holds a journal request that has nothing to report.
pub const JOURNAL_WAIT: Duration = Duration::from_secs(50);
const _: () = assert!(JOURNAL_WAIT.as_millis() < JOURNAL_WAIT_MS_MAX as u128);

/// A pull that does not wait at all reads history, and so would not notice that a shared folder was deleted.
pub const JOURNAL_WAIT_MIN: Duration = Duration::from_millis(1);

/// A device counts as in use for this long after a local change, and the servers start its downloads first.
pub const IN_USE_TIME: Duration = Duration::from_secs(600);

/// Maximum number of entries planned between two checks for new events.
pub const STEP_ITEM_COUNT_MAX: usize = 2000;
/// A change of at most this many entries is probably a user's save, and overtakes bulk work.
pub const URGENT_COUNT_MAX: usize = 64;
/// Maximum number of directory listings in flight per namespace.
pub const LISTING_COUNT_MAX: usize = 16;
/// Maximum number of commit requests in flight.
pub const COMMIT_COUNT_MAX: usize = 4;
/// Maximum number of operations per commit request.
pub const COMMIT_OP_COUNT_MAX: usize = BATCH_OP_COUNT_MAX;
/// A commit request is closed once it reaches this size in bytes.
pub const COMMIT_SIZE_MAX: usize = MIB;
/// Larger files have their own transfer slots, so that they never delay small ones.
pub const SMALL_FILE_SIZE_MAX: u64 = MIB as u64;
/// Maximum number of small transfers in flight. Each holds up to two file descriptors.
pub const SMALL_TRANSFER_COUNT_MAX: usize = 256;
/// Reading an inline file takes a fraction of this if it is cached, and longer on the fastest disks if it is not.
pub const SLOW_READ_TIME: Duration = Duration::from_micros(80);
/// This many slow reads in a row mean a cold disk. A single one may have been preempted.
pub const SLOW_READ_COUNT_MIN: u32 = 4;
/// Number of inline files read in the background after a disk is found cold, before it is timed again.
pub const BACKGROUND_READ_COUNT: u32 = 1000;
/// Maximum number of large transfers in flight.
pub const LARGE_TRANSFER_COUNT_MAX: usize = 4;
/// Up to this many files or directories are synced one by one; for more, one `syncfs` is cheaper.
pub const SINGLE_SYNC_COUNT_MAX: usize = 16;
/// Downloads leave this much space free, so that the state can still be written.
pub const FREE_SPACE_MIN: u64 = 32 * MIB as u64;
/// A download that would fit only without the running ones is tried again after this long.
pub const SPACE_RETRY_DELAY: Duration = Duration::from_secs(1);
/// The content of a ref is one line. A longer file in its place names no commit.
pub const REF_SIZE_MAX: u64 = 4096;

/// Maximum number of components in a local path. Bounds every walk to the root.
pub const DEPTH_MAX: usize = PATH_SIZE_MAX / 2;
/// A longer chain of entries that wait for each other's names is treated as a cycle.
pub const WAIT_CHAIN_COUNT_MAX: usize = 64;
/// Maximum number of rows cached in memory.
pub const CACHED_ITEM_COUNT_MAX: usize = 20_000;
/// Maximum number of problems listed in the status.
pub const PROBLEM_COUNT_MAX: usize = 100;
/// Maximum number of transfers listed in the status.
pub const SHOWN_TRANSFER_COUNT_MAX: usize = 8;
/// How often the status shows the progress of large transfers.
pub const PROGRESS_PERIOD: Duration = Duration::from_secs(1);
/// Number of recent changes listed in the status.
pub const ACTIVITY_COUNT_MAX: usize = 50;
/// Number of files that a message names.
pub const NAMED_FILE_COUNT_MAX: usize = 3;

/// How long replaced and deleted files stay in the local trash.
pub const TRASH_AGE_MAX: Duration = Duration::from_secs(30 * 24 * 3600);
/// The local trash keeps at most this much, and no more than is free on its disk.
pub const TRASH_SIZE_MAX: u64 = 10 * GIB;
/// The trash is purged when it has grown by this much,
pub const TRASH_GROWTH_SIZE: u64 = GIB;
/// and otherwise this often.
pub const TRASH_PURGE_PERIOD: Duration = Duration::from_secs(24 * 3600);

/// Simulated time that passes while a device is killed.
#[cfg(any(test, feature = "testing"))]
pub const SIM_KILL_TIME: Duration = Duration::from_millis(1);
/// How often a simulation checks whether its devices are synced: longer than any delay of a healthy device.
#[cfg(any(test, feature = "testing"))]
pub const SIM_POLL_PERIOD: Duration = Duration::from_secs(3);

/// How long a check of the file system waits to hear of a change. It takes milliseconds unless it never comes.
pub const CHECK_HINT_TIMEOUT: Duration = Duration::from_secs(10);
/// It needs only the first report.
pub const CHECK_HINT_COUNT_MAX: usize = 1;

/// Maximum number of files that a folder downloads while they are still being uploaded.
pub const PREFETCH_COUNT_MAX: usize = 4;
/// What was downloaded of an upload is deleted if the file has not appeared this long after its end.
pub const PREFETCH_KEEP_TIME: Duration = Duration::from_secs(30);

/// How long the cluster's answer about a folder's readers counts.
pub const CONSENT_AGE_MAX: Duration = Duration::from_secs(5);
/// A step that waits for a background job is woken by its end. It also looks this often.
pub const JOB_CHECK_PERIOD: Duration = Duration::from_secs(5);
