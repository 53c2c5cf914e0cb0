//! Limits for metadata: Raft logs and groups, reads and writes.

use std::time::Duration;

use super::units::MIB;

// ---- metadata ----------------------------------------------------------------------------------------------------

/// Maximum number of operations per request and per Raft entry.
pub const BATCH_OP_COUNT_MAX: usize = 512;
/// Maximum size of a command; fits a full batch of inline files.
pub const COMMAND_SIZE_MAX: usize = 4 * MIB;
/// Maximum number of entries retained per group for lagging nodes. A node further behind gets a snapshot.
pub const LOG_TAIL_COUNT_MAX: u64 = 100_000;
/// Maximum number of chunk ids per `pin` request.
pub const PIN_COUNT_MAX: usize = 4096;
/// Entries per listing page.
pub const LIST_PAGE_COUNT_MAX: usize = 2000;
/// Records per journal page.
pub const JOURNAL_PAGE_COUNT_MAX: usize = 2000;
/// Versions per history page.
pub const HISTORY_PAGE_COUNT_MAX: usize = 1000;
/// Maximum number of conflicts in one listing. The rest appear as those are resolved.
pub const CONFLICT_LIST_COUNT_MAX: usize = 1000;
/// Maximum number of people whose text one conflict names: more than ever type in a document at once.
pub const CONFLICT_AUTHOR_COUNT_MAX: usize = 64;
/// Maximum time a backup may pause a partition's commands. It needs two round trips to every partition.
pub const COMMAND_PAUSE_MAX: Duration = Duration::from_secs(2);
/// Namespaces per page.
pub const NAMESPACE_PAGE_COUNT_MAX: usize = 1000;
/// Removed entries per page.
pub const TRASH_PAGE_COUNT_MAX: usize = 1000;

// ---- times: Raft -------------------------------------------------------------------------------------------------

/// Retry delay when the log's disk is full; matches the free-space check interval.
pub const LOG_FULL_RETRY_MS: u32 = 1_000;

// ---- times: reads and writes of metadata -------------------------------------------------------------------------

/// Timeout for one request attempt to a partition. A slower leader is probably dead, and all requests are
/// safe to retry.
pub const LEADER_ATTEMPT_TIMEOUT: Duration = Duration::from_millis(1_500);
/// How long a read waits for a leader: longer than an election takes.
pub const LEADER_WAIT_TIMEOUT: Duration = Duration::from_secs(5);
/// A reader of the journal waits at most this long for the next record.
pub const JOURNAL_WAIT_MS_MAX: u32 = 60_000;
