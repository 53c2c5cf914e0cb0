//! All size, count and time limits, each with its rationale (I-BOUND), grouped by topic. Compile-time
//! assertions at the end check the relations between them.

mod backup;
mod disk;
mod download;
mod gc;
mod metadata;
mod object;
mod people;
mod provider;
mod push;
mod repair;
mod retention;
mod service;
mod units;
mod upload;
mod web;
mod wire;

use std::time::Duration;

pub use backup::*;
pub use disk::*;
pub use download::*;
pub use gc::*;
pub use metadata::*;
pub use object::*;
pub use people::*;
pub use provider::*;
pub use push::*;
pub use repair::*;
pub use retention::*;
pub use service::*;
pub use units::*;
pub use upload::*;
pub use web::*;
pub use wire::*;

// ---- names -------------------------------------------------------------------------------------------------------

/// Maximum length of a name: the limit of common file systems.
pub const NAME_SIZE_MAX: usize = 255;
/// Maximum length of a path, including separators: Linux's PATH_MAX.
pub const PATH_SIZE_MAX: usize = 4096;
/// Maximum length of an administrator or user name; must fit a certificate's common name.
pub const IDENTITY_NAME_SIZE_MAX: usize = 64;
/// Maximum number of path components. Bounds every walk to the root.
pub const PATH_DEPTH_MAX: usize = 256;
/// Maximum length of a symlink target: Linux's PATH_MAX.
pub const LINK_TARGET_SIZE_MAX: usize = 4096;
/// Maximum length of a media type.
pub const MEDIA_TYPE_SIZE_MAX: usize = 255;
/// Maximum total size of an entry's extended attributes. Every listing includes them.
pub const XATTRS_SIZE_MAX: usize = 4096;
/// Maximum number of extended attributes per entry.
pub const XATTR_COUNT_MAX: usize = 64;

// ---- chunks and stripes ------------------------------------------------------------------------------------------

/// A file of this size or more is split into large chunks.
pub const LARGE_FILE_SIZE_MIN: u64 = GIB;
/// The largest chunk of any splitting rule.
pub const CHUNK_SIZE_MAX: usize = 4 * MIB;
/// A chunk whose stored payload is smaller is kept as `m + 1` replicas, not as a stripe.
pub const STRIPE_SIZE_MIN: usize = 128 * KIB;
/// A file of this size or less lives inside its version row.
pub const INLINE_SIZE_MAX: usize = 4 * KIB;
/// Plaintext bytes per encrypted frame: the least a range read must decrypt. Part of the format.
pub const SEALED_FRAME_SIZE: usize = 64 * KIB;
/// Size of the header of an encrypted payload.
pub const SEALED_HEADER_SIZE: usize = 32;
/// Per-frame overhead: the AES-GCM tag.
pub const SEALED_TAG_SIZE: usize = 16;
/// Maximum size of an encrypted payload.
pub const SEALED_SIZE_MAX: usize =
    SEALED_HEADER_SIZE + CHUNK_SIZE_MAX + CHUNK_SIZE_MAX / SEALED_FRAME_SIZE * SEALED_TAG_SIZE;
/// Maximum number of shards per stripe. GF(2^8) allows 255, but wider stripes are impractical.
pub const SHARD_COUNT_MAX: usize = 32;
/// Maximum number of chunks listed in a version row; longer lists become manifest nodes in the block store.
pub const MANIFEST_INLINE_COUNT_MAX: usize = 64;
/// Maximum number of entries per manifest node.
pub const MANIFEST_NODE_COUNT_MAX: usize = 1024;
/// Maximum file size: bounded by three levels of full manifest nodes, and beyond what local file systems
/// hold.
pub const FILE_SIZE_MAX: u64 = 1 << 50;

// ---- formats -----------------------------------------------------------------------------------------------------

/// Upper bound for 64-bit counters; a larger value in a file or row indicates corruption. A validated counter
/// can be incremented without overflow checks.
pub const COUNTER_MAX: u64 = 1 << 62;

// ---- cluster -----------------------------------------------------------------------------------------------------

/// Maximum number of nodes per cluster.
pub const NODE_COUNT_MAX: usize = 4096;
/// Maximum number of unexpired certificates: usually up to two per node, plus those of users.
pub const CERTIFICATE_COUNT_MAX: usize = 16384;
/// Maximum number of unexpired certificates per holder. More would indicate a renewal loop.
pub const HOLDER_CERTIFICATE_COUNT_MAX: usize = 16;
/// Maximum number of revoked, unexpired certificates. The list is always sent in full.
pub const REVOKED_COUNT_MAX: usize = CERTIFICATE_COUNT_MAX;
/// Maximum number of unexpired join tokens.
pub const TOKEN_COUNT_MAX: usize = 1024;
/// Maximum number of nodes that one join token can admit.
pub const TOKEN_USE_COUNT_MAX: u32 = 1024;
/// Maximum lifetime of a join token, which limits the risk from a forgotten one.
pub const TOKEN_VALIDITY_MAX: Duration = Duration::from_secs(30 * 24 * 3600);
/// How often the root leader deletes expired tokens and certificates.
pub const EXPIRED_LOOK_PERIOD: Duration = Duration::from_secs(600);
/// Maximum number of disks per node.
pub const NODE_DISK_COUNT_MAX: usize = 128;
/// Maximum number of partitions per kind; each is a Raft group.
pub const PARTITION_COUNT_MAX: u32 = 256;
/// Maximum number of voters per partition. Five survive two failures; more slow down every command.
pub const VOTER_COUNT_MAX: usize = 5;
/// Maximum number of slot ranges per kind. All are in the map, which every node follows.
pub const SLOT_RANGE_COUNT_MAX: usize = 4096;
/// Maximum number of placement groups; a power of two.
pub const PG_COUNT_MAX: u16 = 16384;
/// Default number of placement groups in a new cluster.
pub const PG_COUNT_DEFAULT: u16 = 4096;

// ---- times: nodes and their map ----------------------------------------------------------------------------------

/// Interval between a node's heartbeats to the root leader.
pub const NODE_HEARTBEAT_PERIOD: Duration = Duration::from_millis(300);
/// A node that is silent for longer is presumed down, and its slots get substitutes.
pub const NODE_SILENCE_MS_MAX: u64 = 1_500;
/// How often the leader of the root partition looks for silent nodes.
pub const NODE_WATCH_PERIOD: Duration = Duration::from_millis(200);
/// How often leaders compare their voters with the map's.
pub const VOTERS_CHECK_PERIOD: Duration = Duration::from_millis(500);
/// Maximum number of concurrent membership changes across all partitions; each may need a full snapshot.
pub const MEMBERSHIP_CHANGE_COUNT_MAX: usize = 2;
/// Minimum tenure before a leader transfers leadership to the preferred leader. A stopping node is marked
/// down within this time, so it does not get leadership back.
pub const LEADER_STAY: Duration = Duration::from_secs(10);
/// Time a stopping node spends transferring leadership: at most the duration of an election.
pub const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(2);
/// Polling interval during a leadership transfer.
pub const HAND_OVER_LOOK_PERIOD: Duration = Duration::from_millis(10);
/// Polls before a transfer tries the next voter. A triggered election takes a few round trips and writes.
pub const HAND_OVER_LOOK_COUNT: usize = 20;
/// A replica counts as lagging if it takes longer than this to reach the newest replica's position. A healthy
/// one reports within a heartbeat or two.
pub const REPLICA_BEHIND_MS_MAX: u64 = 5_000;
/// Timeout for a new cluster's first election.
pub const BOOTSTRAP_TIMEOUT: Duration = Duration::from_secs(20);
/// How long a new node tries to reach the leader of the root partition.
pub const JOIN_TIMEOUT: Duration = Duration::from_secs(30);
/// Timeout for one join attempt at one address.
pub const JOIN_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);
/// Delay between rounds of join attempts.
pub const JOIN_PAUSE: Duration = Duration::from_millis(200);
/// Delay between attempts to register new disks.
pub const DISK_REGISTER_PAUSE: Duration = Duration::from_millis(500);
/// Deadline for a node's metadata requests. The caller decides whether to retry.
pub const NODE_REQUEST_DEADLINE: Duration = Duration::from_secs(8);

// ---- times: chunks and disks -------------------------------------------------------------------------------------

/// Timeout for one chunk read or write attempt. The transport detects a killed node much sooner.
pub const CHUNK_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
/// A node that has not made a shard durable by then is treated as down for this chunk.
pub const SHARD_WRITE_TIMEOUT: Duration = Duration::from_secs(3);
/// When all but one shard are durable, the last one gets this much more time before a repair intent takes its place.
pub const SHARD_STRAGGLER_TIMEOUT: Duration = Duration::from_secs(1);
/// Timeout for one remote shard read.
pub const SHARD_READ_TIMEOUT: Duration = Duration::from_secs(3);
/// Minimum delay before a shard read is hedged to another disk.
pub const SHARD_HEDGE_MIN: Duration = Duration::from_millis(20);
/// Maximum delay before a shard read is hedged.
pub const SHARD_HEDGE_AFTER: Duration = Duration::from_millis(150);
/// Timeout for listing one page of a disk's shards.
pub const SHARD_LIST_TIMEOUT: Duration = Duration::from_secs(5);
/// How often a node probes its disk directories for presence and identity.
pub const DISK_LOOK_PERIOD: Duration = Duration::from_secs(2);
/// How long a node waits for one disk probe.
pub const DISK_LOOK_PATIENCE: Duration = Duration::from_millis(1_000);
/// A disk counts as failed once a probe has hung this long. Some recover after a minute, but that is too long
/// to wait.
pub const DISK_SILENCE_MAX: Duration = Duration::from_secs(10);
/// How long a starting node waits for its disks before serving with those that are open.
pub const DISK_OPEN_PATIENCE: Duration = Duration::from_secs(5);
/// Initial backoff after a disk fails to open. Doubles with every failure.
pub const DISK_OPEN_PAUSE_MIN: Duration = Duration::from_secs(1);
/// The longest pause: each attempt may read much of the disk.
pub const DISK_OPEN_PAUSE_MAX: Duration = Duration::from_secs(60);
/// How long a request to add a disk waits for it to serve. A large disk continues opening in the background.
pub const DISK_ADOPT_PATIENCE: Duration = Duration::from_secs(6);
/// Polling interval while an added disk opens.
pub const DISK_ADOPT_LOOK_PERIOD: Duration = Duration::from_millis(50);

/// Maximum simulated duration of a blocking job.
pub const SIMULATED_WORK_MS_MAX: u64 = 2;

// ---- times: this machine -----------------------------------------------------------------------------------------

/// How long the allocator keeps freed memory before returning it to the OS. A 1 GiB put causes 100,000 page
/// faults with this value and 240,000 with the default (decision 0010). Never returning memory saves little
/// more.
pub const PURGE_DELAY_MS: i32 = 10_000;
/// How often to check whether a process has ended.
pub const PROCESS_LOOK_PERIOD: Duration = Duration::from_millis(20);
/// How often a progress line is drawn.
pub const PROGRESS_PERIOD_MS: u64 = 100;
/// Default time a voter may be down before it is replaced: longer than a reboot or an update.
pub const META_DOWN_OUT_DEFAULT: Duration = Duration::from_secs(600);
/// Allowed range for that setting. The minimum ensures that the voter has really been down for a moment.
pub const META_DOWN_OUT_RANGE: std::ops::RangeInclusive<u32> = 5..=86_400;
/// Allowed length of a lifecycle-rule "day", in seconds. Short days are for testing rules.
pub const EXPIRY_DAY_RANGE: std::ops::RangeInclusive<u32> = 1..=86_400;
/// Default length of a lifecycle-rule day.
pub const EXPIRY_DAY_DEFAULT: Duration = Duration::from_secs(86_400);
/// Scans per day for expired objects and versions.
pub const EXPIRY_LOOK_COUNT: u32 = 24;
/// Objects expired per batch. Concurrent commits wait for the batch.
pub const EXPIRY_BATCH_COUNT: usize = 128;
/// Pause between expiry batches, to let other commands through.
pub const EXPIRY_PAUSE: Duration = Duration::from_millis(20);
/// Minimum one-way latency in the simulator, and also its maximum jitter without faults. Models a data centre
/// network.
pub const SIM_LATENCY: Duration = Duration::from_millis(1);
/// How long the simulator delays a message to reorder it: several round trips.
pub const SIM_LATE_BY: Duration = Duration::from_millis(80);
/// GC period and grace period in the simulator: short enough for several cycles per run.
pub const SIM_GC_PERIOD: Duration = Duration::from_secs(8);
/// How long a simulated voter may be down before it is replaced: longer than any transient fault.
pub const SIM_META_DOWN_OUT: Duration = Duration::from_secs(20);
/// Entries of a partition's log that a simulated node keeps: few enough that a run trims its logs, and more than are
/// written while a voter is away.
pub const SIM_LOG_TAIL_COUNT: u64 = 200;
/// How long a simulated voter is partitioned before another voter loses the writes it acknowledged meanwhile.
/// Exceeds the interval at which a node records its store's progress.
pub const SIM_BEHIND: Duration = Duration::from_secs(3);
/// How long a resumed simulated machine can reach only its clients: longer than a lease.
pub const SIM_WAKE_TIME: Duration = Duration::from_millis(500);
/// Time a simulated cluster gets to recover after the last fault: several times what failure detection,
/// elections and backfilling a disk need.
pub const SIM_HEAL_TIMEOUT: Duration = Duration::from_secs(180);
/// How long acknowledged chunks may stay degraded after the cluster recovers: several repair rounds.
pub const SIM_PARTS_TIMEOUT: Duration = Duration::from_secs(60);
/// How often the simulator checks whether the cluster has recovered.
pub const SIM_HEAL_PERIOD: Duration = Duration::from_millis(500);
/// Sampling interval for an idle simulated cluster, chosen not to align with any periodic task.
pub const SIM_REST_LOOK_PERIOD: Duration = Duration::from_millis(37);
/// Time simulated clients get to finish after being told to stop.
pub const SIM_STOP_TIMEOUT: Duration = Duration::from_secs(240);
/// Wall-clock time after which a simulation counts as hung: 100 times the cost of simulating eight nodes for
/// a minute.
pub const SIM_RUN_TIMEOUT: Duration = Duration::from_secs(240);
/// Polling interval of an injected hang. Its wake-up latency is never measured.
pub const HUNG_DISK_PERIOD: Duration = Duration::from_millis(50);
/// Polling interval of a hung simulated disk.
pub const SIM_HUNG_DISK_PERIOD: Duration = Duration::from_millis(10);
/// Connect timeout of a simulated client, in simulated time.
pub const SIM_CONNECT_TIMEOUT: Duration = Duration::from_secs(20);
/// Timeout for one request to a development cluster; retried during startup.
pub const DEV_QUESTION_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a starting development cluster may make no progress: eight nodes on two busy cores need a tenth of it.
pub const DEV_START_TIMEOUT: Duration = Duration::from_secs(120);
/// Polling interval while a development cluster starts.
pub const DEV_START_PERIOD: Duration = Duration::from_millis(200);
/// How long a command that kills nodes waits until the cluster has noticed.
pub const DEV_NOTICE_PATIENCE: Duration = Duration::from_secs(6);
/// How long a node of a development cluster may take to stop on its own.
pub const DEV_STOP_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the join token of a development cluster is valid: all nodes join within seconds.
pub const DEV_TOKEN_VALIDITY: Duration = Duration::from_secs(600);

// ---- what must hold between them ---------------------------------------------------------------------------------

/// Memory sizes and file sizes are used interchangeably.
const _: () = assert!(usize::BITS == 64);
const _: () = assert!(SEALED_SIZE_MAX + FRAME_HEADER_SIZE_MAX < FRAME_SIZE_MAX);
const _: () = assert!(CHUNK_SIZE_MAX.is_multiple_of(SEALED_FRAME_SIZE));
const _: () = assert!(HEARTBEAT_MS * 4 <= PEER_SILENCE_MS_MAX);
const _: () = assert!(SLOT_RANGE_COUNT_MAX > PARTITION_COUNT_MAX as usize);
const _: () = assert!(BATCH_OP_COUNT_MAX * (INLINE_SIZE_MAX + 1024) <= COMMAND_SIZE_MAX);
const _: () = assert!(COMMAND_SIZE_MAX < FRAME_SIZE_MAX);
const _: () = assert!(PG_COUNT_DEFAULT.is_power_of_two() && PG_COUNT_MAX.is_power_of_two());
const _: () = assert!(INLINE_SIZE_MAX < STRIPE_SIZE_MIN);
const _: () = assert!(CONNECTION_CLIENT_COUNT_MAX < CONNECTION_COUNT_MAX);
/// An otherwise idle caller can always send the largest frame.
const _: () = assert!(FRAME_SIZE_MAX <= CONTROL_REQUEST_BYTES_MAX);
const _: () = assert!(FRAME_SIZE_MAX <= CONSENSUS_REQUEST_BYTES_MAX);

const fn ms(time: Duration) -> u64 {
    time.as_millis() as u64
}
/// Five heartbeats may be lost before a node counts as down.
const _: () = assert!(NODE_SILENCE_MS_MAX >= 5 * ms(NODE_HEARTBEAT_PERIOD));
/// A stopping node does not get back the leadership it has transferred.
const _: () = assert!(ms(LEADER_STAY) > ms(HAND_OVER_TIMEOUT) + NODE_SILENCE_MS_MAX);
/// A stopping node has time to transfer leadership, drain requests and close its stores.
const _: () = assert!(ms(STOP_TIMEOUT) > ms(HAND_OVER_TIMEOUT) + SHUTDOWN_MS_MAX + ms(FAREWELL_TIMEOUT));
const _: () = assert!(ms(DEV_STOP_TIMEOUT) > ms(STOP_TIMEOUT));
/// The failure detector runs at least once per heartbeat.
const _: () = assert!(ms(NODE_WATCH_PERIOD) <= ms(NODE_HEARTBEAT_PERIOD));
/// The client's timeout exceeds the coordinator's, so the client receives the real error.
const _: () = assert!(ms(CHUNK_ATTEMPT_TIMEOUT) > ms(SHARD_WRITE_TIMEOUT) + ms(SHARD_STRAGGLER_TIMEOUT));
const _: () = assert!(ms(SHARD_HEDGE_AFTER) < ms(SHARD_READ_TIMEOUT));
const _: () = assert!(ms(DISK_READ_TIMEOUT) < ms(SHARD_READ_TIMEOUT));
const _: () = assert!(ms(DISK_READ_TIMEOUT) < ms(DISK_HANG_MAX));
/// Several attempts fit into the wait for a leader, and that wait fits into a deadline.
const _: () = assert!(ms(LEADER_PATIENCE) >= 3 * ms(LEADER_ATTEMPT_TIMEOUT));
const _: () = assert!(ms(NODE_REQUEST_DEADLINE) > ms(LEADER_PATIENCE));
const _: () = assert!(ms(NODE_REQUEST_DEADLINE) <= REQUEST_DEADLINE_MS_MAX as u64);
/// A journal long poll returns before its deadline.
const _: () = assert!(JOURNAL_WAIT_MS_MAX < REQUEST_DEADLINE_MS_MAX);
/// The server is the last to notice that a connection is dead.
const _: () = assert!(ms(SERVER_SILENCE_MAX) > PEER_SILENCE_MS_MAX);
const _: () = assert!(TICKET_MS_MAX.is_multiple_of(TICKET_STEP_MS));
/// Tickets are renewed before they expire, even with clock skew.
const _: () = assert!(TICKET_MS_MAX - TICKET_STEP_MS > ms(TICKET_RENEW_AFTER) + CLOCK_APART_MS_MAX as u64);
/// A request that waits out a partitioned node's lease still gets its response.
const _: () = assert!(ms(REVOCATION_LEASE) + ms(REVOCATION_LEASE_MARGIN) < ms(LEADER_ATTEMPT_TIMEOUT));
const _: () =
    assert!(ms(REVOCATION_WAIT) < ms(REVOCATION_LEASE) && ms(REVOCATION_IDLE) > ms(REVOCATION_LEASE));
/// Revocations are retained for at least the lifetime of a session token.
const _: () = assert!(SESSION_TOKEN_MS_MAX <= TICKET_RENEW_MS_MAX);
/// Each node can have its old certificate and its new one.
const _: () = assert!(CERTIFICATE_COUNT_MAX >= 3 * NODE_COUNT_MAX);
/// The renewal window leaves time for thousands of attempts.
const _: () = assert!(CERTIFICATE_RENEW_THIRDS < 3 && CERTIFICATE_JITTER_PART > 3);
const _: () = assert!(ms(NODE_CERTIFICATE_VALIDITY) > 100 * ms(CERTIFICATE_LOOK_PERIOD));
const _: () = assert!(ms(PERSON_CERTIFICATE_VALIDITY_MAX) < ms(AUTHORITY_VALIDITY));
const _: () = assert!(ms(MEMBERSHIP_CHANGE_TIMEOUT) > ms(SNAPSHOT_PIECE_TIMEOUT));
const _: () = assert!(ms(JOIN_ATTEMPT_TIMEOUT) < ms(JOIN_TIMEOUT));
/// A responsive disk never counts as failed, and a request to add a disk gets its response in time.
const _: () = assert!(ms(DISK_SILENCE_MAX) > ms(DISK_LOOK_PERIOD) + ms(DISK_LOOK_PATIENCE));
const _: () = assert!(ms(DISK_ADOPT_PATIENCE) < REQUEST_DEADLINE_MS_DEFAULT as u64);
/// Chunks of large files have a MiB or more on average.
const _: () = assert!(RESUMABLE_SIZE_MAX < (PART_COUNT_MAX * MANIFEST_INLINE_COUNT_MAX * MIB) as u64);
