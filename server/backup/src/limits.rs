//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::MIB;

/// Target size of a backup file: small enough for one request, large enough to keep the file count low.
pub const BACKUP_FILE_SIZE_TARGET: usize = 16 * MIB;
/// It also ends at this many bytes before compression, with the default memory budget. A job holds them several times over.
pub const BACKUP_ROWS_SIZE_TARGET: usize = 32 * MIB;
/// Largest backup file accepted on read. The last rows may overshoot the target by one message.
pub const BACKUP_FILE_SIZE_MAX: usize = 2 * BACKUP_FILE_SIZE_TARGET;
/// Files of a backup that its driver writes at once in place of other nodes, each from memory.
pub const OWN_FILE_COUNT_MAX: usize = 4;
/// How long another node may take for a step, which writes and reads a file.
pub const WORKER_TIMEOUT: Duration = Duration::from_secs(240);
/// A node whose step has failed gets no other for this long.
pub const WORKER_REST_TIME_MIN: Duration = Duration::from_secs(60);
/// Or for this many times as long as the job has waited for it.
pub const WORKER_REST_FACTOR: u32 = 10;
/// Chunks that one node is told to archive at once: enough that it seldom waits for the slowest.
pub const ARCHIVE_BATCH_COUNT_MAX: usize = 8 * OBJECTS_IN_FLIGHT;
/// A step of a refill begins no further batch after this time.
pub const REFILL_STEP_TIME: Duration = Duration::from_secs(2);
/// Chunks in such a batch, which doubles from the first until it has this many: a gigabyte at most.
pub const REFILL_BATCH_COUNT_MAX: usize = 256;
/// Shortest pause before pruning is tried again, if the archive was out of reach.
pub const PRUNE_PAUSE_MIN: Duration = Duration::from_secs(30);
/// Pruning rests this many times as long as it has taken. What takes two days then runs about once a week.
pub const PRUNE_REST_FACTOR: u32 = 2;
/// Maximum number of attempts to pause all partitions; a leader change forces a new attempt.
pub const BACKUP_TRY_COUNT_MAX: usize = 10;
/// Delay between attempts: about one election.
pub const BACKUP_PAUSE: Duration = Duration::from_secs(1);
/// Keep-alive interval for partitions waiting to be read; well below `GC_IDLE_MAX`.
pub const BACKUP_KEEPALIVE_PERIOD: Duration = Duration::from_secs(60);
/// An unfinished backup may still be running if it began less than this before a finished one. Backups are daily.
pub const UNFINISHED_BACKUP_GRACE_MS: u64 = 24 * 3_600_000;
/// Timeout for one object store upload or download.
pub const BACKUP_REQUEST_TIMEOUT: Duration = Duration::from_secs(120);
/// Lifetime of that request's signature; allows for queueing and clock skew.
pub const BACKUP_SIGNATURE_VALIDITY: Duration = Duration::from_secs(3600);
/// Maximum number of attempts per object store request.
pub const BACKUP_REQUEST_COUNT_MAX: usize = 5;
/// Requests that one job has open at a store. It leaves some of `WEB_REQUEST_COUNT_MAX` to the archive's log.
pub const OBJECTS_IN_FLIGHT: usize = 12;

/// The archive takes a point at every whole multiple of this.
pub const ARCHIVE_POINT_PERIOD: Duration = Duration::from_secs(1);
/// An idle archiver shows that it is alive after this time, and then after twice as long each time.
pub const ARCHIVE_HEARTBEAT_PERIOD_MIN: Duration = Duration::from_secs(5);
/// That stops here, at 1,440 small objects a day. A restored cluster waits as long before it writes.
pub const ARCHIVE_HEARTBEAT_PERIOD_MAX: Duration = Duration::from_secs(60);
/// An archive whose heartbeat is this late has no writer. An election takes less.
pub const ARCHIVE_HEARTBEAT_GRACE: Duration = Duration::from_secs(10);
/// Whoever wins two segments within this time is another cluster, not a deposed leader.
pub const ARCHIVE_CONTEST_TIME: Duration = Duration::from_secs(15);
/// A new partition has no leader at first, and must not cost the others a point.
pub const ARCHIVE_NEWCOMER_TIMEOUT: Duration = Duration::from_millis(400);
/// A base is made this often at most because chunks vanished while they were copied. After that, they count as lost.
pub const ARCHIVE_BASE_TRY_COUNT: usize = 3;
/// How often the locks of a bucket are looked at. The shortest lock lasts a day.
pub const ARCHIVE_LOCK_CHECK_PERIOD: Duration = Duration::from_secs(3600);
/// A drill reads the log since the base before the last, and at least this many segments: a day of heartbeats.
pub const DRILL_SEGMENT_COUNT: u64 = 1500;
/// Damaged objects that a drill lists, which fit a message. `admin archive verify` lists all.
pub const DRILL_DAMAGE_COUNT_MAX: usize = 200;
/// Files that are named for each damaged object; a common chunk can be in millions.
pub const DAMAGED_FILE_COUNT_MAX: usize = 20;
/// Pause after a failure of the archiver; the requests below it have retried already.
pub const ARCHIVE_RETRY_PAUSE: Duration = Duration::from_secs(1);
/// Shortest pause before a restore looks again for content that the archive lacked.
pub const REFILL_PAUSE_MIN: Duration = Duration::from_secs(5);
/// Looking reads all references, so the pause is at least this many times as long.
pub const REFILL_PAUSE_FACTOR: u32 = 10;
/// Longest such pause. The first look, which fetched everything else, may have taken days.
pub const REFILL_PAUSE_MAX: Duration = Duration::from_secs(3600);
/// Pause after a failed base, which holds all writes for a moment each time that it is tried.
pub const ARCHIVE_BASE_PAUSE: Duration = Duration::from_secs(10);
/// A partition that takes longer to answer is asked again with all the others, so that a point stays narrow.
pub const ARCHIVE_READ_TIMEOUT: Duration = Duration::from_secs(2);
/// Commands that wait in memory for an unreachable archive. Beyond that, they wait in the Raft logs.
pub const ARCHIVE_QUEUE_SIZE_MAX: usize = 256 * MIB;
/// Target size of a segment; the last run may overshoot it by one log entry.
pub const SEGMENT_SIZE_TARGET: usize = 8 * MIB;
/// Segments in one folder: one page of a bucket's listing.
pub const SEGMENT_FOLDER_COUNT: u64 = 1000;
/// Unreadable segments that a restore steps over to find the end of the log.
pub const SEGMENT_SKIP_COUNT_MAX: usize = 1000;
/// Chunks that the cluster cannot read now, and that are put aside so that the others are archived.
pub const STRAGGLER_COUNT_MAX: usize = 100_000;
/// How often some of those are tried again.
pub const STRAGGLER_PERIOD: Duration = Duration::from_secs(10);
/// A month of the archive's retention, in days.
pub const MONTH_DAY_COUNT: u64 = 30;
/// A drill reads this many chunks, and so all of a small archive, at a cost of under a gigabyte a day.
pub const DRILL_CHUNK_COUNT: usize = 1000;
/// It also loads other bases than the one that it restores, up to this size.
pub const DRILL_BASE_SIZE_MAX: u64 = 256 * MIB as u64;
/// How long a drill waits for the log to reach the state whose digests the leaders gave.
pub const DRILL_CATCH_UP_TIMEOUT: Duration = Duration::from_secs(60);
/// Rows that are handled at once when a restored partition is read.
pub const RESTORED_PAGE_COUNT: usize = 20_000;
/// Files that a recovery uploads at once; small ones then share commits.
pub const RECOVERED_FILES_IN_FLIGHT: usize = 32;
/// Chunks of one such file that are read ahead.
pub const RECOVERED_CHUNKS_IN_FLIGHT: usize = 4;
/// Entries of a past folder that are listed at once.
pub const RECOVERED_PAGE_COUNT: u32 = 1000;
/// How long a drill waits for the newest content, which is one heartbeat more than it usually takes.
pub const DRILL_CONTENT_WAIT: Duration = Duration::from_secs(10);
/// An upper bound on what one file adds to a commit: its inline content, or the receipts of its chunks.
pub const COMMIT_WEIGHT_MAX: u64 = 32 * 1024;
/// A drill or the recovery of some files replays all partitions if their rows are no larger: about one full partition.
pub const REPLAY_SIZE_MAX: u64 = 200_000_000_000;
/// Names of archived chunks that a job keeps in memory, unless its node has more to spare: half a gigabyte.
pub const INVENTORY_COUNT_DEFAULT: u64 = 16_000_000;
/// About as many are listed by one prefix: a hundred requests in a row.
pub const PREFIX_NAME_COUNT_MAX: u64 = 100_000;
/// The number of archived chunks is estimated from at least this many, which is within a third.
pub const ESTIMATE_NAME_COUNT_MIN: u64 = 100;
/// A step of pruning begins no further listing, file or segment after this time.
pub const PRUNE_STEP_TIME: Duration = Duration::from_secs(10);
/// Marks or names in one message of pruning: about a megabyte.
pub const PRUNE_BATCH_COUNT_MAX: usize = 50_000;
/// A holder that takes longer for them has missed them, which the reader must be in time to say.
pub const MARK_TIMEOUT: Duration = Duration::from_secs(15);
/// Marks that a node gathers for all holders before it sends them.
pub const PENDING_MARK_COUNT_MAX: usize = 500_000;
/// Manifest nodes that a node remembers having followed, in 50 MB. Most are in every base.
pub const FOLLOWED_COUNT_MAX: usize = 1_000_000;
/// How often a machine of a restore looks for what the others have written.
pub const MEETING_POLL_PERIOD: Duration = Duration::from_secs(1);
/// How long a node holds a question for the outcome of a long task.
pub const TASK_POLL_TIME: Duration = Duration::from_secs(1);
/// How long the root leader waits for the answer.
pub const TASK_CALL_TIMEOUT: Duration = Duration::from_secs(15);
/// A task that the root leader has not asked about for this long is dropped. A node that is silent for less counts as down.
pub const TASK_LEASE: Duration = Duration::from_secs(5);
/// A recovery whose command has not asked for this long is stopped. A command gives up a request after half of it.
pub const RECOVERY_LEASE: Duration = Duration::from_secs(10);
/// The result of a drill or a recovery stays this long for its command to fetch, even though another is waiting.
pub const TASK_RESULT_TIME: Duration = Duration::from_secs(3);
/// A job has about this many long tasks for each node, or more, so that all nodes end together.
pub const NODE_TASK_COUNT_MIN: usize = 8;
/// A task with fewer chunks looks for each in the archive, without listing that first.
pub const LISTED_CHUNK_COUNT_MIN: usize = 1000;
/// It lists an archive of up to this many names for each of its chunks. That takes a quarter of the requests.
pub const LISTED_NAME_FACTOR: u64 = 250;
/// Chunks whose locks one task extends: a few hours of work.
pub const LOCK_TASK_COUNT_MAX: u64 = 1_000_000;
/// Time that a node has for its deletions. If it fails, or the writer changes, new content waits this long to be archived.
pub const DELETE_TIME_MAX: Duration = Duration::from_secs(5);
/// A deadline for deletions is given out for this long. A node that wakes as much past it was paused.
pub const DELETE_MARGIN_MS: u64 = 1000;
/// Such a node runs drills until one passes, or this many have failed. Damage that lasts is left to the daily one.
pub const DOUBT_DRILL_COUNT_MAX: usize = 3;
/// The pause between them, in which a small archive is repaired.
pub const DOUBT_DRILL_PAUSE: Duration = Duration::from_secs(5);
