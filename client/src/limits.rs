//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::{KIB, MIB};

/// A replica counts as lagging if it takes longer than this to reach the newest replica's position. A healthy
/// one reports within a heartbeat or two.
pub const REPLICA_BEHIND_MS_MAX: u64 = 5_000;

/// Maximum bytes in flight between the servers and the local disk, across all files.
pub const DOWNLOAD_WINDOW_SIZE: usize = 64 * MIB;
/// Number of an object's chunks that wait for its reader, in addition to those being fetched.
pub const OBJECT_QUEUE_COUNT: usize = 1;
/// A node's own front ends read cached chunks in runs of about this size: enough to share the cost of a request, and
/// little enough to stay in the processor's cache.
pub const CACHED_RUN_SIZE_MAX: usize = 768 * KIB;
/// Chunks that a stream may upload when the memory budget is used up, so that it never waits for other streams.
pub const OWN_CHUNK_COUNT: usize = 1;
/// Most chunks of one file that are fetched at once if they are small: fewer bytes than sixteen large ones.
pub const SMALL_CHUNK_COUNT_MAX: usize = 48;
/// A chunk that arrives within this time shows that the link can take one more at once.
pub const PROMPT_CHUNK_TIME: Duration = Duration::from_secs(1);
/// Maximum number of concurrent file downloads. Higher concurrency amortizes disk syncs.
pub const DOWNLOAD_FILE_COUNT_MAX: usize = 256;
/// Number of small files at which one file system sync becomes cheaper than syncing each file.
pub const SYNC_TOGETHER_COUNT_MIN: usize = 8;
/// Maximum number of directories listed or finalized concurrently.
pub const DOWNLOAD_DIR_COUNT_MAX: usize = 32;
/// Listing pauses while this many files are queued, so memory does not grow with the tree.
pub const DOWNLOAD_WAITING_COUNT_MAX: usize = 4000;
/// Files and directories in flight are limited to 1/N of the descriptor limit; a file may need two
/// descriptors.
pub const DOWNLOAD_DESCRIPTOR_SHARE: usize = 6;
/// A download leaves this much of a file's end in the page cache,
pub const DROP_BEHIND_LAG_SIZE: u64 = 32 * MIB as u64;
/// and evicts the rest in steps of this size.
pub const DROP_BEHIND_STEP_SIZE: u64 = 8 * MIB as u64;
/// Shortest run of zeros that becomes a hole. Heavily fragmented files are slow to read.
pub const HOLE_SIZE_MIN: usize = 32 * KIB;
/// Free disk space is checked before downloading a file of at least this size.
pub const SPACE_CHECK_SIZE_MIN: u64 = MIB as u64;
/// Number of consecutive entries that may fail on an unavailable cluster before the download aborts. Equals the
/// download concurrency.
pub const DOWNLOAD_ERROR_COUNT_MAX: usize = DOWNLOAD_FILE_COUNT_MAX;

/// Interval between checks whether a slot move has ended.
pub const SLOT_POLL_PERIOD: Duration = Duration::from_millis(100);
/// Maximum number of attempts to list all partitions while slots move. The balancer's moves are at least ten seconds
/// apart.
pub const LISTING_TRY_COUNT_MAX: usize = 8;
/// Timeout for a partition digest, which reads every row at a few million per second.
pub const DIGEST_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a command waits on a full log disk before failing. A voter with free space would lead by then.
pub const LOG_FULL_TIMEOUT: Duration = Duration::from_secs(3);
/// The pause after a broken long poll.
pub const POLL_RETRY_PAUSE: Duration = Duration::from_millis(300);
/// How long a broken long poll looks for a leader before it fails: enough for an election.
pub const POLL_RETRY_TIME: Duration = Duration::from_secs(5);
/// An election takes about a second; by then the second round of voters has an answer.
pub const CLIENT_BACKOFF_MS: [u64; 5] = [10, 30, 60, 100, 150];
/// Retries of a request that need no budget, unless a node is busy. They take two seconds.
pub const ELECTION_RETRY_COUNT: usize = 16;
/// Further quick retries that a client can save up.
pub const RETRY_BUDGET_MAX: f64 = 20.0;
/// What each success adds to them.
pub const RETRY_BUDGET_PER_SUCCESS: f64 = 0.1;
/// The least pause without a budget.
pub const RETRY_PAUSE_SLOW: Duration = Duration::from_secs(1);
/// How often it doubles while a node stays busy.
pub const BUSY_PAUSE_DOUBLING_COUNT: usize = 2;
/// Requests that a client sends at once to an overloaded cluster: fewer than the streams that a node leaves it.
pub const OVERLOAD_CALL_COUNT_MAX: usize = 24;
/// How long after the last refusal that holds.
pub const OVERLOAD_TIME: Duration = Duration::from_secs(3);
/// Folders that begin to wait within this time of each other do so in one request.
pub const WAIT_GATHER_TIME: Duration = Duration::from_millis(5);
/// A wait that ends this close to its time is over.
pub const WAIT_SLACK: Duration = Duration::from_millis(100);
/// How long a device polls the voters after a node has said that it cannot wait there, or avoids TCP after that has failed.
pub const WAIT_DETOUR_TIME: Duration = Duration::from_secs(600);
/// Waits over TCP that must fail in a row before that.
pub const WAIT_TCP_FAILURE_COUNT_MAX: u32 = 2;
/// Head start of each seed address over the next, so that dead ones cost little.
pub const SEED_HEAD_START: Duration = Duration::from_millis(250);
/// QUIC, TCP and the tunnel.
pub const NETWORK_PATH_COUNT: usize = 3;
/// Nodes that a client remembers, or takes from one host name. More than any partition has voters.
pub const KNOWN_NODE_COUNT_MAX: usize = 16;
/// How soon a long-running client asks for a newer map, after it has started or found other nodes.
pub const MAP_POLL_PERIOD: Duration = Duration::from_secs(30);
/// The period doubles up to this while the nodes stay the same. A client whose partition moves learns of it at once.
pub const MAP_POLL_PERIOD_MAX: Duration = Duration::from_secs(480);
/// The longest DNS name (RFC 1035).
pub const HOST_NAME_SIZE_MAX: usize = 254;
/// How long to wait for a host name if other addresses are known.
pub const RESOLVE_TIMEOUT: Duration = Duration::from_secs(2);
/// A failure that takes this long indicates an unresponsive node, not a refusal. Just below the connect
/// timeout.
pub const SILENCE_MIN: Duration = Duration::from_millis(900);
/// How long a silent region is skipped: until the others have usually elected a leader.
pub const SILENT_SKIP_TIME: Duration = Duration::from_millis(750);
/// How long a silent region's nodes are pinged before each request. After that, the map shows them as down.
pub const SILENT_PING_TIME: Duration = Duration::from_secs(10);
/// Timeout for a ping, on top of the round trip.
pub const PING_TIMEOUT: Duration = Duration::from_millis(300);
/// Maximum number of changes undone for a point-in-time view: about one second and 30 MB.
pub const PAST_RECORD_COUNT_MAX: u64 = 100_000;
/// Maximum number of files and folders in one point-in-time restore.
pub const PAST_ENTRY_COUNT_MAX: usize = 5_000;
/// Maximum number of concurrent lookups of past file versions. Each takes a millisecond, and a folder may need
/// thousands.
pub const PAST_LOOKUP_COUNT_MAX: usize = 16;

/// The CLI discards a cached session token this close to expiry, since the command may outlast it.
pub const SESSION_TOKEN_MARGIN_MS: u64 = 60_000;
/// Maximum number of mount locations a client caches.
pub const MOUNT_MEMORY_COUNT_MAX: usize = 1_000;
/// Maximum number of session tokens tried per request; permissions may change again during renewal.
pub const SESSION_TOKEN_ATTEMPT_COUNT: usize = 4;
/// A session token is renewed at random between these shares of its life, in percent, so that devices which signed in
/// together do not stay in step.
pub const RENEWAL_PERCENT: std::ops::Range<u64> = 75..95;
/// One that has less time left than this is simply used up.
pub const RENEWAL_LEAD_MS_MIN: u64 = 120_000;

/// A file that changes while it is read is read at most this many times. If it changes during all of them, it
/// is still being written.
pub const UPLOAD_TRY_COUNT_MAX: usize = 3;
/// Maximum number of attempts per file while the cluster is unavailable. Each lasts a full request deadline.
pub const UPLOAD_ATTEMPT_COUNT_MAX: usize = 4;
/// Checkpoint interval of a resumable upload, which bounds the data resent after a node failure.
pub const UPLOAD_KEEP_PERIOD: Duration = Duration::from_secs(5);
/// Number of existing uploads checked for expiry when a new one starts. Cleanup need not be prompt.
pub const RESUMABLE_CHECK_COUNT: u32 = 100;
/// Maximum number of open source files: enough to hide disk latency, yet safe with only 96 file descriptors.
pub const SOURCE_FILE_COUNT_MAX: usize = 32;
/// Number of directories scanned concurrently at the source and the target; each costs a round trip.
pub const SOURCE_DIR_COUNT_MAX: usize = 32;
/// Maximum length of a symlink chain, as in Linux.
pub const LINK_FOLLOW_COUNT_MAX: usize = 40;
/// Number of source entries scanned per step and queued for upload. This, not the directory size, bounds a transfer's
/// memory.
pub const SOURCE_PAGE_COUNT: usize = 500;
/// Maximum number of source entries in flight. Small files wait on group commits rather than CPU, and this
/// many fill a namespace's four concurrent batches.
pub const SOURCE_ENTRY_COUNT_MAX: usize = 1024;
/// Maximum number of chunks generated from a hole per step.
pub const HOLE_CHUNK_COUNT_MAX: usize = 1024;
/// Maximum size of an ignore file.
pub const IGNORE_FILE_SIZE_MAX: u64 = MIB as u64;
/// Maximum number of skipped entries a transfer reports by name; the rest are only counted.
pub const TRANSFER_FAILURE_COUNT_MAX: usize = 10_000;
/// Maximum number of concurrent requests while listing conflicts.
pub const CONFLICT_READ_COUNT_MAX: usize = 16;
/// Maximum number of names tried for a conflicted copy.
pub const CONFLICT_COPY_COUNT_MAX: usize = 100;
/// Maximum number of index partitions queried concurrently for statistics.
pub const INDEX_QUERY_COUNT_MAX: usize = 16;

/// Maximum number of renewals after a ticket is rejected.
pub const TICKET_ATTEMPT_COUNT: usize = 4;

/// Number of coordinators tried for a chunk before turning to the next region.
pub const REGION_HOLDER_COUNT: usize = 3;
/// How long a namespace's content policy is cached. An outdated one costs time, never safety.
pub const CONTENT_POLICY_KEEP: Duration = Duration::from_secs(30);

/// Maximum number of steps per page of a read plan: several times the read-ahead, and few enough for one ticket
/// exchange.
pub const PLAN_STEP_COUNT_MAX: usize = 128;
/// Maximum number of attempts to read a chunk at an edge with a ticket that arrives in time.
pub const EDGE_ATTEMPT_COUNT: usize = 4;
/// How long reads go to the cluster after an edge has failed.
pub const EDGE_BYPASS_TIME: Duration = Duration::from_secs(30);

/// Maximum number of LAN peers asked for each chunk.
pub const LAN_PEER_COUNT_MAX: usize = 8;
/// Maximum number of LAN peer requests served at once. Each holds a chunk in memory.
pub const LAN_SERVE_COUNT_MAX: usize = 32;
/// How long a LAN peer may take to say whether it has a chunk.
pub const LAN_OFFER_TIMEOUT: Duration = Duration::from_millis(500);
/// How long a chunk transfer may take between LAN peers, including two requests to the cluster.
pub const LAN_TRANSFER_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a LAN peer is skipped after a failure.
pub const LAN_BYPASS_TIME: Duration = Duration::from_secs(30);
/// How often a beacon is broadcast.
pub const LAN_BEACON_PERIOD: Duration = Duration::from_secs(30);
/// Maximum disk space for the chunks offered to LAN peers.
pub const LAN_CACHE_SIZE_MAX: u64 = 2_000_000_000;
/// Maximum number of chunks offered to LAN peers, which bounds the index in memory.
pub const LAN_CACHE_COUNT_MAX: usize = 50_000;

/// Maximum number of large files that `FileTransfers` chunks at once. Each holds a read buffer of up to 8 MiB.
pub const SCAN_LARGE_COUNT_MAX: usize = 4;
/// Maximum number of chunks per file that are read and hashed concurrently: enough for several cores, and little is
/// wasted after a mismatch.
pub const VERIFY_CHUNK_COUNT_MAX: usize = 6;
/// Maximum number of manifest nodes per file that are stored concurrently.
pub const NODE_PUT_COUNT_MAX: usize = 4;
/// A basis without an outline is searched up to this far beyond the size of the download.
pub const BASIS_EXCESS_SIZE_MAX: u64 = 64 * MIB as u64;
/// A chunk is patched only against at least this many old bytes. Fewer are not worth the extra round trip.
pub const PATCH_SIZE_MIN: u64 = 8 * KIB as u64;
/// The same for a manifest node that is downloaded, which costs no extra round trip.
pub const NODE_PATCH_SIZE_MIN: usize = KIB;
/// Maximum number of concurrent patch attempts per file. After twice as many failures in a row, attempts become rare.
pub const PATCH_ATTEMPT_COUNT_MAX: usize = 4;
/// Once attempts are rare, one chunk in this many is attempted.
pub const PATCH_RETRY_CHUNK_COUNT: usize = 32;
/// Number of tickets fetched at once for a manifest node's entries: twice the read-ahead, and under 1 KB.
pub const TICKET_PAGE_COUNT: u32 = 32;
/// Maximum number of batched open requests in flight per namespace.
pub const OPEN_BATCH_COUNT_MAX: usize = 2;
/// Files up to this size are downloaded without asking for a start time.
pub const PACE_SIZE_MIN: u64 = 256 * KIB as u64;
/// A download that gets no start time within this long goes ahead, so that it cannot starve.
pub const PACE_WAIT_MAX: Duration = Duration::from_secs(3600);
/// Idle namespaces are forgotten once `FileTransfers` has state for this many.
pub const TRANSFER_NAMESPACE_COUNT_MAX: usize = 256;
/// Unused bandwidth is saved up for this long.
pub const THROTTLE_BURST_TIME: Duration = Duration::from_secs(1);
/// A chunk takes its bandwidth in slices of this size, so that small files pass in between.
pub const THROTTLE_SLICE_SIZE: u64 = 16 * KIB as u64;

const _: () = assert!(PLAN_STEP_COUNT_MAX <= types::limits::TICKET_RENEW_COUNT_MAX);

/// How long one node may take to answer a search.
pub const SEARCH_TIMEOUT: Duration = Duration::from_secs(10);

/// How long one node may take to deliver a thumbnail, which it may have to make first.
pub const THUMBNAIL_TIMEOUT: Duration = Duration::from_secs(60);

/// Maximum number of nodes that a search or thumbnail request tries before it fails.
pub const SEARCH_NODE_COUNT_MAX: usize = 3;

/// Backups that may fail in a row before the cluster counts as degraded. An election can spoil one or two.
pub const BACKUP_FAILURE_COUNT_MAX: u32 = 2;
/// How long a backup may be due before the cluster counts as degraded: far longer than a large one takes.
pub const BACKUP_OVERDUE_MS_MAX: u64 = 6 * 3_600_000;
/// How long an upload waits for the indexes of all regions. The map shows a failed region only seconds later.
pub const LOSS_CHECK_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a partition's voters may fail to lead before other meta nodes are asked too: longer than an election
/// between regions, which must not wait for them.
pub const LEADER_SEARCH_DELAY: Duration = Duration::from_secs(5);

/// Maximum number of chunks that a verification has the cluster read at once.
pub const VERIFY_READ_COUNT_MAX: usize = 16;
/// How often a verification asks each of a chunk's nodes before it calls the chunk unreadable.
pub const VERIFY_ROUND_COUNT: usize = 2;
/// Number of chunks that a verification remembers, so as not to read them again: about 15 MB.
pub const VERIFY_MEMORY_COUNT_MAX: usize = 1 << 18;

/// Number of directories or volumes that a drive reads at once.
pub const DRIVE_READ_COUNT_MAX: usize = 32;
/// Number of files that are copied at once.
pub const COPY_FILE_COUNT_MAX: usize = 16;
/// How long before an emptied folder its entries may have been deleted, and still be one row with it in the trash.
pub const TRASH_TREE_MS_MAX: u64 = 3_600_000;
/// The longest pause within such a deletion. What the same person deleted before it was a decision of its own.
pub const TRASH_TREE_PAUSE_MS_MAX: u64 = 120_000;

/// How often a drill is started while leaders keep changing. A drill that itself deposes them still fails.
pub const DRILL_ATTEMPT_COUNT: usize = 3;
/// How often a caller asks whether a job on the server has ended.
pub const JOB_POLL_PERIOD: Duration = Duration::from_millis(200);
/// Timeout of a request that plans a large rewind, erases a page of a person's data, or reaches a remote bucket.
pub const SLOW_REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// Shared folders whose rewinds are listed at once.
pub const REWIND_LISTS_IN_FLIGHT: usize = 16;
/// A new file of at least this size is announced while it is uploaded, so that other devices can start on it.
pub const ANNOUNCED_FILE_SIZE_MIN: u64 = 16 * MIB as u64;
/// Pause between an upload's announcements, and between a reader's requests for them.
pub const ANNOUNCEMENT_PAUSE: Duration = Duration::from_millis(250);

/// A search of the trash looks at this many of its newest rows,
pub const TRASH_SEARCH_ENTRY_COUNT_MAX: usize = 50_000;

/// and at this many pages of the directories in deleted folders.
pub const TRASH_SEARCH_LISTING_COUNT_MAX: usize = 5000;

/// Tree partitions that a listing asks at once, so that 256 of them take eight round trips.
pub const LISTED_PARTITIONS_IN_FLIGHT: usize = 32;

/// Maximum size of a file that is read whole. A list of a million accounts has about 100 MB.
pub const NAMED_FILE_MIB_MAX: u64 = 256;

/// With less of a quota left than this, what was typed in a live document may not fit into its file.
pub const TYPING_ROOM_SIZE: u64 = 1 << 20;

/// Numbered logins that are tried for a name whose own is taken.
pub const DERIVED_NAME_TRY_COUNT_MAX: u32 = 100;
/// People that the reconciler changes at once. Their commands share the partitions' syncs.
pub const ROSTER_IN_FLIGHT_MAX: usize = 32;
/// The same for an account list, each of whose passwords takes a node some time to hash.
pub const LIST_IN_FLIGHT_MAX: usize = 2;
/// Entries in one read of a directory or one account list.
pub const ROSTER_ENTRY_COUNT_MAX: usize = 1_000_000;
/// Characters in a row of an account list: a spreadsheet's 16,384 columns, and a cell of remarks as long as it allows.
pub const LIST_ROW_LENGTH_MAX: usize = 1 << 16;
/// Invalid lines of an account list after which the rest is not checked.
pub const LIST_ERROR_COUNT_MAX: usize = 1000;
/// From this many on, losing half of a directory's people is a mass removal.
pub const MASS_PEOPLE_COUNT_MIN: usize = 3;
/// From this many on, losing half of its memberships is.
pub const MASS_MEMBER_COUNT_MIN: usize = 10;
/// People whose groups the preview of a rule looks up at once.
pub const PREVIEW_IN_FLIGHT_MAX: usize = 16;
/// Welcomes that are handed to the mail server at once.
pub const WELCOME_IN_FLIGHT_MAX: usize = 4;

/// A smaller file is sent in less time than it takes to look for a copy of it.
pub const LOOKALIKE_SIZE_MIN: u64 = 128 * KIB as u64;
/// An upload waits a second for the search index for each this many bytes, which is about the time to send them.
pub const LOOKALIKE_WAIT_SIZE: u64 = 4 * MIB as u64;
/// Enough for a few round trips between continents.
pub const LOOKALIKE_WAIT_MIN: Duration = Duration::from_secs(1);
/// A search index that has not answered by then is down.
pub const LOOKALIKE_WAIT_MAX: Duration = Duration::from_secs(10);

/// The clock that dates files advances at least this often, so two writes within this time may get the same date.
pub const FILE_CLOCK_TICK_NANOS: i64 = 20_000_000;
/// A change time that is a multiple of this proves nothing: FAT, exFAT and SFTP only repeat a rounded modification time.
pub const COARSE_TIME_NANOS: i64 = 10_000_000;
/// Opening a file takes about as long as reading this many bytes.
pub const KNOWN_FILE_COST: u64 = 64 * KIB as u64;
/// Fewer bytes are read again faster than a cache is written.
pub const KNOWN_SIZE_MIN: u64 = MIB as u64;
