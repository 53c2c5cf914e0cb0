//! Limits for metadata: Raft logs and groups, reads and writes.

use std::time::Duration;

use super::units::{GIB, KIB, MIB};
use super::wire::NODE_REQUEST_COUNT_MAX;

// ---- metadata ----------------------------------------------------------------------------------------------------

/// Maximum number of operations per request and per Raft entry.
pub const BATCH_OP_COUNT_MAX: usize = 512;
/// Bytes of commands that a proposer packs into one Raft entry (a single larger command still goes alone).
pub const ENTRY_SIZE_TARGET: usize = MIB;
/// Maximum number of keys over a cluster's lifetime: one per tenant and rotation. They share one row.
pub const KEY_COUNT_MAX: usize = 4096;
/// Memory cost, in KiB, of deriving a key from a new passphrase. With the pass count, each derivation or
/// guess takes about 0.2 s.
pub const PASSPHRASE_MEMORY_KIB: u32 = 64 * KIB as u32;
/// See [`PASSPHRASE_MEMORY_KIB`].
pub const PASSPHRASE_PASS_COUNT: u32 = 3;
/// Highest memory cost that a starting node accepts.
pub const PASSPHRASE_MEMORY_KIB_MAX: u32 = 1024 * KIB as u32;
/// See [`PASSPHRASE_MEMORY_KIB_MAX`].
pub const PASSPHRASE_PASS_COUNT_MAX: u32 = 64;
/// Minimum passphrase length. Shorter ones are guessable at any derivation cost.
pub const PASSPHRASE_SIZE_MIN: usize = 12;
/// Maximum size of a command; fits a full batch of inline files.
pub const COMMAND_SIZE_MAX: usize = 4 * MIB;
/// Maximum number of commands queued in a partition's proposer before it returns `Busy`.
pub const PROPOSER_QUEUE_COUNT_MAX: usize = 8192;
/// Maximum bytes queued in a partition's proposer: a second or two of log throughput.
pub const PROPOSER_QUEUE_SIZE_MAX: usize = 64 * MIB;
/// Target size of a node's Raft log across all groups. Startup reads all of it, at seconds per GiB. Above
/// this size, live entries in old segments are moved to the end of the log.
pub const LOG_SIZE_TARGET: u64 = GIB / 2;
/// Maximum bytes of durably applied entries retained across all groups. Half the log, so that moving an entry
/// frees at least as much space as it uses.
pub const LOG_TAILS_SIZE_MAX: u64 = LOG_SIZE_TARGET / 2;
/// Maximum number of entries retained per group for lagging nodes. A node further behind gets a snapshot.
pub const LOG_TAIL_COUNT_MAX: u64 = 100_000;
/// However many groups share the log, this much is kept of each: openraft must never find that entries it is about to
/// apply were removed, and a node that restarts must not need a snapshot.
pub const LOG_TAIL_SIZE_MIN: u64 = 4 * MIB as u64;
/// Below this total log size, entries are retained for responsive followers that lag or are receiving a
/// snapshot. Above it they need a newer snapshot: a slow voter must not stall the others.
pub const LOG_HOLD_SIZE_MAX: u64 = GIB;
/// Maximum bytes of sealed segments awaiting archival; the oldest are dropped beyond it. A gap in the archive
/// only loses history, whereas a full log disk loses the node's vote.
pub const LOG_ARCHIVE_LAG_SIZE_MAX: u64 = 4 * GIB;
/// The reserve is 1/N of the log's disk, capped at [`LOG_RESERVE_SIZE_MAX`]. With less free space, ordinary
/// commands are rejected; below a quarter of it, everything except votes. A full disk would stop the log
/// permanently.
pub const LOG_RESERVE_SHARE: u64 = 20;
/// Cap on the reserve: a few segments, plus the store's writes while space is being freed.
pub const LOG_RESERVE_SIZE_MAX: u64 = 256 * MIB as u64;
/// Snapshot blocks (about 2 MiB each) in flight: enough that neither disk waits for the network.
pub const SNAPSHOT_WINDOW: usize = 4;
/// Maximum number of snapshots that a node sends concurrently, across all groups. Each holds a window of
/// memory and a store view that pins old row versions.
pub const SNAPSHOT_STREAM_COUNT_MAX: usize = 4;
/// Maximum number of chunk ids per `pin` request.
pub const PIN_COUNT_MAX: usize = 4096;
/// Rows of the chunk index that are read at once for a new Bloom filter, and added to it under one lock.
pub const FILTER_PAGE_COUNT: usize = 1024;
/// Rows of the chunk index in one page for a node.
pub const CHUNK_PAGE_COUNT: usize = 512;
/// How often a metaserver checks for missing or full Bloom filters.
pub const FILTER_CHECK_PERIOD: Duration = Duration::from_secs(1);
/// Entries per listing page.
pub const LIST_PAGE_COUNT_MAX: usize = 2000;
/// Maximum number of concurrent metadata reads: more than a disk serves at a time.
pub const READ_THREAD_COUNT_MAX: usize = 16;
/// Maximum number of queued reads; matches the node's admission limit.
pub const READ_QUEUE_COUNT_MAX: usize = NODE_REQUEST_COUNT_MAX;
/// Maximum number of journal long polls per node, a few kilobytes each: enough for every device of a large
/// installation.
pub const POLL_COUNT_MAX: usize = 100_000;
/// Records per journal page.
pub const JOURNAL_PAGE_COUNT_MAX: usize = 2000;
/// Versions per page whose manifests are listed: each may name `MANIFEST_INLINE_COUNT_MAX` chunks.
pub const MANIFEST_PAGE_COUNT_MAX: usize = 1000;
/// Maximum number of directory entries scanned for one such page.
pub const MANIFEST_ENTRY_COUNT_MAX: usize = 10_000;
/// Versions per history page.
pub const HISTORY_PAGE_COUNT_MAX: usize = 1000;
/// Maximum number of write responses a partition caches to deduplicate retries. Covers minutes of peak load;
/// clients retry for seconds.
pub const ANSWER_COUNT_MAX: u64 = 1_000_000;
/// Maximum total size of cached responses, each counted with the longest possible message.
pub const ANSWER_SIZE_MAX: u64 = 256 * MIB as u64;
/// Cached error messages are truncated to this length.
pub const ANSWER_MESSAGE_SIZE_MAX: usize = 256;
/// Maximum number of commands an operator can skip per partition and node. Each one indicates a bug.
pub const SKIP_COUNT_MAX: usize = 1024;
/// Maximum number of log entries applied in one batch.
pub const APPLY_ENTRY_COUNT_MAX: usize = 256;
/// Maximum distance from the last applied command to the one that halted the partition. A halt discards its
/// whole batch, and every entry in it may be full.
pub const SKIP_AHEAD_COUNT_MAX: u64 = (APPLY_ENTRY_COUNT_MAX * BATCH_OP_COUNT_MAX) as u64;
/// Maximum length of the operator's reason for skipping a command.
pub const SKIP_REASON_SIZE_MAX: usize = 1024;
/// Maximum time a backup may pause a partition's commands. It needs two round trips to every partition.
pub const COMMANDS_HELD_MAX: Duration = Duration::from_secs(2);
/// Timeout for a partition digest, which reads every row at a few million per second.
pub const DIGEST_TIMEOUT: Duration = Duration::from_secs(60);
/// Maximum number of attempts to get digests from all replicas at the same command.
pub const COMPARE_TRY_COUNT_MAX: usize = 20;
/// Delay between those attempts: typical follower lag.
pub const COMPARE_PAUSE: Duration = Duration::from_millis(100);
/// Maximum number of attempts at a map change that loses a race. Each race requires two leaders.
pub const MAP_CHANGE_TRY_COUNT_MAX: usize = 5;
/// Namespaces per page.
pub const NAMESPACE_PAGE_COUNT_MAX: usize = 1000;
/// Removed entries per page.
pub const TRASH_PAGE_COUNT_MAX: usize = 1000;
/// Largest directory that can be listed by time or size; each page scans all its entries.
pub const SORT_ENTRY_COUNT_MAX: u64 = 1_000_000;
/// Maximum number of entries scanned to find the depth of a directory being moved.
pub const REACH_ENTRY_COUNT_MAX: usize = 10_000;

// ---- times: Raft -------------------------------------------------------------------------------------------------

/// How long a command may take. A leader that lost its majority does not know it; its callers must not wait forever.
pub const PROPOSE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long adding a node or changing voters may take: a snapshot may have to be sent first.
pub const MEMBERSHIP_CHANGE_TIMEOUT: Duration = Duration::from_secs(120);
/// Timeout for a replica's membership query. The voter confirms with a majority first.
pub const MEMBER_ASK_TIMEOUT: Duration = Duration::from_millis(1500);
/// How often to check whether an earlier change is done.
pub const MEMBERSHIP_CHANGE_PAUSE: Duration = Duration::from_millis(50);
/// How far the boot-time clock may gain on the monotonic clock before the machine counts as suspended. Allows
/// for the gap between the two readings; the lease's safety margin is larger.
pub const CLOCK_JUMP_MS_MAX: u64 = 20;
/// Window for coalescing heartbeats of different groups to the same node.
pub const HEARTBEAT_GATHER_TIME: Duration = Duration::from_millis(4);
/// Timeout for a coalesced heartbeat; the next one is in flight by then.
pub const HEARTBEAT_TIMEOUT: Duration = Duration::from_millis(500);
/// An append is given this long: a follower's disk may be slow without being dead, and heartbeats go separately.
pub const APPEND_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout for one snapshot block. The receiver writes it before responding, and syncs everything after the
/// last.
pub const SNAPSHOT_PIECE_TIMEOUT: Duration = Duration::from_secs(30);
/// Timeout for fetching one block of state from another replica. A slow source is retried later.
pub const STATE_FETCH_TIMEOUT: Duration = Duration::from_secs(5);
/// How often a host looks for groups without a state, and asks for one.
pub const STATE_FETCH_PERIOD: Duration = Duration::from_millis(200);
/// Maximum duration of a snapshot transfer. An open snapshot keeps deleted rows in the store.
pub const SNAPSHOT_AGE_MAX: Duration = Duration::from_secs(3600);
/// How long an interrupted transfer stays resumable: longer than a node restart.
pub const SNAPSHOT_PAUSE_MAX: Duration = Duration::from_secs(60);
/// A follower that has not answered for longer gets a snapshot when it comes back and the log has moved on.
pub const FOLLOWER_SILENCE_MAX: Duration = Duration::from_secs(10);
/// How long openraft may take to note a snapshot before it is tried again in the next round.
pub const SNAPSHOT_NOTE_TIMEOUT: Duration = Duration::from_secs(10);
/// Waits between attempts to reach a node: short at first, because most interruptions are.
pub const PEER_BACKOFF_MS: [u64; 6] = [10, 20, 50, 100, 200, 400];
/// How often a node records its metadata store's log position.
pub const STORE_MARK_PERIOD: Duration = Duration::from_secs(1);
/// Delay before reopening a failed metadata store.
pub const STORE_REOPEN_PAUSE: Duration = Duration::from_millis(500);
/// Disk space each key-value store reserves so that it can open on a full disk.
pub const STORE_RESERVE_SIZE: u64 = 2 * MIB as u64;
/// Minimum free space for creating that reserve.
pub const STORE_RESERVE_FREE_MIN: u64 = 64 * MIB as u64;
/// How often a node persists the current time.
pub const TIME_NOTE_PERIOD: Duration = Duration::from_secs(60);
/// How often a host looks for groups that have stopped.
pub const SUPERVISE_PERIOD: Duration = Duration::from_millis(200);
/// Initial backoff before restarting a stopped group. Doubles each time.
pub const GROUP_RESTART_PAUSE_MIN: Duration = Duration::from_millis(500);
/// Maximum backoff before restarting a stopped group.
pub const GROUP_RESTART_PAUSE_MAX: Duration = Duration::from_secs(30);
/// How often a host persists the log positions of its peers' stores.
pub const ROSTER_SAVE_PERIOD: Duration = Duration::from_secs(5);
/// Retry delay when the log's disk is full; matches the free-space check interval.
pub const LOG_FULL_RETRY_MS: u32 = 1_000;
/// How long a command waits on a full log disk before failing. A voter with free space would lead by then.
pub const LOG_FULL_PATIENCE: Duration = Duration::from_secs(3);
/// Timeout for asking a voter whether it has disk space, which only reads a cached value.
pub const HAS_ROOM_TIMEOUT: Duration = Duration::from_secs(1);
/// How often to look for segments that an archive has not taken.
pub const LOG_ARCHIVE_PERIOD: Duration = Duration::from_secs(1);
/// How often the sizes of logs are checked.
pub const LOG_TRIM_PERIOD: Duration = Duration::from_secs(1);

// ---- times: reads and writes of metadata -------------------------------------------------------------------------

/// Timeout for one request attempt to a partition. A slower leader is probably dead, and all requests are
/// safe to retry.
pub const LEADER_ATTEMPT_TIMEOUT: Duration = Duration::from_millis(1_500);
/// A read that needs a leader waits this long for one: longer than an election takes.
pub const LEADER_PATIENCE: Duration = Duration::from_secs(5);
/// An election takes about a second; by then the second round of voters has an answer.
pub const CLIENT_BACKOFF_MS: [u64; 5] = [10, 30, 60, 100, 150];
/// A read on a replica that lags waits this long for it to catch up, then sends the reader to another.
pub const READ_CATCH_UP_MS_MAX: u64 = 50;
/// Maximum number of webhooks per namespace.
pub const HOOK_COUNT_MAX: usize = 20;
/// Maximum length of a webhook URL.
pub const HOOK_URL_SIZE_MAX: usize = 1_000;
/// Webhooks read per page of a partition scan.
pub const HOOK_PAGE_COUNT: usize = 500;
/// How often a leader checks for webhooks with undelivered changes.
pub const HOOK_PERIOD: Duration = Duration::from_millis(500);
/// Minimum and maximum backoff for an unresponsive webhook.
pub const HOOK_RETRY_RANGE: std::ops::RangeInclusive<Duration> =
    Duration::from_secs(5)..=Duration::from_secs(3600);
/// Number of recently changed namespaces that each replica keeps for its change feed.
pub const FEED_COUNT_MAX: usize = 20_000;
/// A feed page ends once it has at least this many namespaces.
pub const FEED_PAGE_COUNT_MAX: usize = 1_000;
/// A reader of the journal waits at most this long for the next record.
pub const JOURNAL_WAIT_MS_MAX: u32 = 60_000;
/// How long a replica gets to catch up with known changes before the client tries another.
pub const JOURNAL_CATCH_UP: Duration = Duration::from_secs(1);
/// Maximum number of changes undone for a point-in-time view: about one second and 30 MB.
pub const PAST_RECORD_COUNT_MAX: u64 = 100_000;
/// Maximum number of files and folders in one point-in-time restore.
pub const PAST_ENTRY_COUNT_MAX: usize = 5_000;
/// Concurrent lookups of past file versions. Each takes a millisecond, and a folder may need thousands.
pub const PAST_ASKED_COUNT_MAX: usize = 16;
