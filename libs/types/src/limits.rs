//! Limits that several crates share, each with its reason (I-BOUND). A limit that only one crate uses is in that
//! crate's `limits` module. Relations between limits are asserted at compile time.

mod backup;
mod disk;
mod document;
mod download;
mod gc;
mod metadata;
mod object;
mod people;
mod provider;
mod push;
mod retention;
mod service;
mod units;
mod upload;
mod web;
mod wire;

use std::time::Duration;

pub use backup::*;
pub use disk::*;
pub use document::*;
pub use download::*;
pub use gc::*;
pub use metadata::*;
pub use object::*;
pub use people::*;
pub use provider::*;
pub use push::*;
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

// ---- chunks and stripes ------------------------------------------------------------------------------------------

/// A file of this size or more is split into large chunks.
pub const LARGE_FILE_SIZE_MIN: u64 = GIB;
/// The largest chunk of any splitting rule.
pub const CHUNK_SIZE_MAX: usize = 4 * MIB;
/// A chunk whose stored payload is smaller is written as `m + 1` replicas, not as a stripe.
pub const STRIPE_SIZE_MIN: usize = 128 * KIB;
/// Replicas of this size or more become a stripe once they are cold. Smaller ones would save little beyond the headers of
/// the further shards.
pub const COLD_STRIPE_SIZE_MIN: usize = 8 * KIB;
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
/// Maximum file size: bounded by three levels of full manifest nodes, and beyond what local file systems
/// hold.
pub const FILE_SIZE_MAX: u64 = 1 << 50;

// ---- formats -----------------------------------------------------------------------------------------------------

/// Upper bound for 64-bit counters; a larger value in a file or row indicates corruption. A validated counter
/// can be incremented without overflow checks.
pub const COUNTER_MAX: u64 = 1 << 62;

// ---- cluster -----------------------------------------------------------------------------------------------------

/// Maximum lifetime of a join token, which limits the risk from a forgotten one.
pub const TOKEN_VALIDITY_MAX: Duration = Duration::from_secs(30 * 24 * 3600);
/// Maximum number of nodes per cluster.
pub const NODE_COUNT_MAX: usize = 4096;
/// Maximum number of disks per node.
pub const NODE_DISK_COUNT_MAX: usize = 128;
/// Maximum number of partitions per kind; each is a Raft group.
pub const PARTITION_COUNT_MAX: u32 = 256;
/// Maximum number of placement groups; a power of two.
pub const PG_COUNT_MAX: u16 = 16384;

// ---- times: nodes and their map ----------------------------------------------------------------------------------

/// Interval between a node's heartbeats to the root leader.
pub const NODE_HEARTBEAT_PERIOD: Duration = Duration::from_millis(300);
/// A node that is silent for longer is presumed down, and its slots get substitutes.
pub const NODE_SILENCE_MS_MAX: u64 = 1_500;
/// Minimum tenure before a leader transfers leadership to the preferred leader. A stopping node is marked
/// down within this time, so it does not get leadership back.
pub const LEADER_TENURE_MIN: Duration = Duration::from_secs(10);
/// Time a stopping node spends transferring leadership: at most the duration of an election.
pub const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(2);
/// Deadline for a node's metadata requests. The caller decides whether to retry.
pub const NODE_REQUEST_DEADLINE: Duration = Duration::from_secs(8);

// ---- times: chunks and disks -------------------------------------------------------------------------------------

/// Timeout for one chunk read or write attempt. The transport detects a killed node much sooner.
pub const CHUNK_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
/// Timeout for one remote shard read.
pub const SHARD_READ_TIMEOUT: Duration = Duration::from_secs(3);
/// Timeout for listing one page of a disk's shards.
pub const SHARD_LIST_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a request to add a disk waits for it to serve. A large disk continues opening in the background.
pub const DISK_ADOPT_TIMEOUT: Duration = Duration::from_secs(6);

// ---- times: this machine -----------------------------------------------------------------------------------------

/// How often to check whether a process has exited.
pub const PROCESS_POLL_PERIOD: Duration = Duration::from_millis(20);
/// Default time a voter may be down before it is replaced: longer than a reboot or an update.
pub const META_DOWN_OUT_DEFAULT: Duration = Duration::from_secs(600);
/// Default length of a lifecycle-rule day.
pub const EXPIRY_DAY_DEFAULT: Duration = Duration::from_secs(86_400);
/// Minimum one-way latency in the simulator, and also its maximum jitter without faults. Models a data centre
/// network.
pub const SIM_LATENCY: Duration = Duration::from_millis(1);
/// How long the simulator delays a message to reorder it: several round trips.
pub const SIM_REORDER_DELAY: Duration = Duration::from_millis(80);
/// GC period and grace period in the simulator: short enough for several cycles per run.
pub const SIM_GC_PERIOD: Duration = Duration::from_secs(8);
/// How long a simulated voter may be down before it is replaced: longer than any transient fault.
pub const SIM_META_DOWN_OUT: Duration = Duration::from_secs(20);
/// Log entries that a simulated node keeps per partition: few enough that a run trims its logs, but more than
/// are written while a voter is down.
pub const SIM_LOG_TAIL_COUNT: u64 = 200;
/// How long a simulated voter is partitioned before another voter loses the writes it acknowledged meanwhile.
/// Exceeds the interval at which a node records its store's progress.
pub const SIM_VOTER_LAG: Duration = Duration::from_secs(3);
/// How long a resumed simulated machine can reach only its clients: longer than a lease.
pub const SIM_WAKE_TIME: Duration = Duration::from_millis(500);
/// Time a simulated cluster gets to recover after the last fault: several times what failure detection,
/// elections and backfilling a disk need.
pub const SIM_HEAL_TIMEOUT: Duration = Duration::from_secs(180);
/// How long acknowledged chunks may stay degraded after the cluster recovers: several repair rounds.
pub const SIM_DEGRADED_TIMEOUT: Duration = Duration::from_secs(60);
/// How often the simulator checks whether the cluster has recovered.
pub const SIM_HEAL_PERIOD: Duration = Duration::from_millis(500);
/// Sampling interval for an idle simulated cluster, chosen not to align with any periodic task.
pub const SIM_IDLE_SAMPLE_PERIOD: Duration = Duration::from_millis(37);
/// Time simulated clients get to finish after being told to stop.
pub const SIM_STOP_TIMEOUT: Duration = Duration::from_secs(240);
/// Wall-clock time after which a simulation counts as hung: 100 times the cost of simulating eight nodes for
/// a minute.
pub const SIM_RUN_TIMEOUT: Duration = Duration::from_secs(240);
/// Connect timeout of a simulated client, in simulated time.
pub const SIM_CONNECT_TIMEOUT: Duration = Duration::from_secs(20);

// ---- relations between the limits --------------------------------------------------------------------------------

/// Memory sizes and file sizes are used interchangeably.
const _: () = assert!(usize::BITS == 64);
const _: () = assert!(SEALED_SIZE_MAX + FRAME_HEADER_SIZE_MAX < FRAME_SIZE_MAX);
const _: () = assert!(CHUNK_SIZE_MAX.is_multiple_of(SEALED_FRAME_SIZE));
const _: () = assert!(BATCH_OP_COUNT_MAX * (INLINE_SIZE_MAX + 1024) <= COMMAND_SIZE_MAX);
const _: () = assert!(COMMAND_SIZE_MAX < FRAME_SIZE_MAX);
const _: () = assert!(INLINE_SIZE_MAX < STRIPE_SIZE_MIN);

const fn ms(time: Duration) -> u64 {
    time.as_millis() as u64
}
/// Five heartbeats may be lost before a node counts as down.
const _: () = assert!(NODE_SILENCE_MS_MAX >= 5 * ms(NODE_HEARTBEAT_PERIOD));
/// A stopping node does not get back the leadership it has transferred.
const _: () = assert!(ms(LEADER_TENURE_MIN) > ms(HAND_OVER_TIMEOUT) + NODE_SILENCE_MS_MAX);
const _: () = assert!(ms(DISK_READ_TIMEOUT) < ms(SHARD_READ_TIMEOUT));
/// Several attempts fit into the wait for a leader, and that wait fits into a deadline.
const _: () = assert!(ms(LEADER_WAIT_TIMEOUT) >= 3 * ms(LEADER_ATTEMPT_TIMEOUT));
const _: () = assert!(ms(NODE_REQUEST_DEADLINE) > ms(LEADER_WAIT_TIMEOUT));
const _: () = assert!(TICKET_MS_MAX.is_multiple_of(TICKET_STEP_MS));
/// Tickets are renewed before they expire, even with clock skew.
const _: () = assert!(TICKET_MS_MAX - TICKET_STEP_MS > ms(TICKET_RENEW_AFTER) + CLOCK_SKEW_WARNING_MS as u64);
/// A request that waits out a partitioned node's lease still gets its response.
const _: () = assert!(ms(REVOCATION_LEASE) + ms(REVOCATION_LEASE_MARGIN) < ms(LEADER_ATTEMPT_TIMEOUT));
const _: () =
    assert!(ms(REVOCATION_WAIT) < ms(REVOCATION_LEASE) && ms(REVOCATION_IDLE) > ms(REVOCATION_LEASE));
const _: () = assert!(ms(PERSON_CERTIFICATE_VALIDITY_MAX) < ms(AUTHORITY_VALIDITY));
