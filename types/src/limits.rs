//! Every bound of the system, each with its reason (I-BOUND): sizes, counts and times. Those of one thing are in a file of its
//! own. What must hold between them is asserted at the end, at compile time.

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

/// One name: what every common file system can hold.
pub const NAME_SIZE_MAX: usize = 255;
/// A whole path, names and separators: Linux's PATH_MAX.
pub const PATH_SIZE_MAX: usize = 4096;
/// The name of an administrator or user: what fits in a certificate's common name.
pub const IDENTITY_NAME_SIZE_MAX: usize = 64;
/// Components of a path: bounds every walk to the root.
pub const PATH_DEPTH_MAX: usize = 256;
/// What a symbolic link points to: Linux's PATH_MAX.
pub const LINK_TARGET_SIZE_MAX: usize = 4096;
/// A media type.
pub const MEDIA_TYPE_SIZE_MAX: usize = 255;
/// Extended attributes of an entry, names and values together: they travel with every listing.
pub const XATTRS_SIZE_MAX: usize = 4096;
/// Extended attributes of an entry.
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
/// Payload bytes of one frame of a sealed payload: what a reader of a few bytes has to open. Part of the format.
pub const SEALED_FRAME_SIZE: usize = 64 * KIB;
/// What precedes the frames of a sealed payload.
pub const SEALED_HEADER_SIZE: usize = 32;
/// What each frame grows by: the tag of AES-GCM.
pub const SEALED_TAG_SIZE: usize = 16;
/// The largest payload, sealed.
pub const SEALED_SIZE_MAX: usize =
    SEALED_HEADER_SIZE + CHUNK_SIZE_MAX + CHUNK_SIZE_MAX / SEALED_FRAME_SIZE * SEALED_TAG_SIZE;
/// Shards of a stripe: GF(2^8) would allow 255; nobody deploys more than this.
pub const SHARD_COUNT_MAX: usize = 32;
/// Chunks that a version row lists itself; longer lists are manifest nodes in the block store.
pub const MANIFEST_INLINE_COUNT_MAX: usize = 64;
/// Entries of one manifest node.
pub const MANIFEST_NODE_COUNT_MAX: usize = 1024;
/// A file: bounded by three levels of full manifest nodes and more than any file system here can hold.
pub const FILE_SIZE_MAX: u64 = 1 << 50;

// ---- formats -----------------------------------------------------------------------------------------------------

/// Nothing that is counted in 64 bits comes this far: a file or row that says so is damaged. What is read can be counted
/// on from there without a look at the end.
pub const COUNTER_MAX: u64 = 1 << 62;

// ---- cluster -----------------------------------------------------------------------------------------------------

/// Nodes of one cluster.
pub const NODE_COUNT_MAX: usize = 4096;
/// Certificates that a cluster knows of and that have not run out: every node has up to two most of the time, and there are
/// people.
pub const CERTIFICATE_COUNT_MAX: usize = 16384;
/// Certificates of one holder that have not run out: whoever asks for more renews in a loop.
pub const HOLDER_CERTIFICATE_COUNT_MAX: usize = 16;
/// Revoked certificates that have not run out: the list is sent as a whole.
pub const REVOKED_COUNT_MAX: usize = CERTIFICATE_COUNT_MAX;
/// Join tokens that have not run out.
pub const TOKEN_COUNT_MAX: usize = 1024;
/// Nodes that one join token can admit.
pub const TOKEN_USE_COUNT_MAX: u32 = 1024;
/// A forgotten join token lets nobody in after this time.
pub const TOKEN_VALIDITY_MAX: Duration = Duration::from_secs(30 * 24 * 3600);
/// How often the leader of the root looks for tokens and certificates that have run out, to forget them.
pub const EXPIRED_LOOK_PERIOD: Duration = Duration::from_secs(600);
/// Disks of one node.
pub const NODE_DISK_COUNT_MAX: usize = 128;
/// Partitions of one kind: each is a Raft group.
pub const PARTITION_COUNT_MAX: u32 = 256;
/// Nodes that vote in one partition: more make every command slower, and these survive the loss of two.
pub const VOTER_COUNT_MAX: usize = 5;
/// Ranges that the slots of a kind may be divided into. Every node follows the map, which has them all.
pub const SLOT_RANGE_COUNT_MAX: usize = 4096;
/// Placement groups; a power of two.
pub const PG_COUNT_MAX: u16 = 16384;
/// Placement groups of a new cluster.
pub const PG_COUNT_DEFAULT: u16 = 4096;

// ---- times: nodes and their map ----------------------------------------------------------------------------------

/// How often a node tells the leader of the root partition that it is there.
pub const NODE_HEARTBEAT_PERIOD: Duration = Duration::from_millis(300);
/// A node that is silent for longer is presumed down, and its slots get substitutes.
pub const NODE_SILENCE_MS_MAX: u64 = 1_500;
/// How often the leader of the root partition looks for silent nodes.
pub const NODE_WATCH_PERIOD: Duration = Duration::from_millis(200);
/// How often leaders compare their voters with the map's.
pub const VOTERS_CHECK_PERIOD: Duration = Duration::from_millis(500);
/// Changes of members that are under way at once, over all partitions: each may have a whole state sent.
pub const MEMBERSHIP_CHANGE_COUNT_MAX: usize = 2;
/// How long a leader leads at least before it hands over to the one that the map prefers. A node that stops hands over
/// to others, and is down for them before that.
pub const LEADER_STAY: Duration = Duration::from_secs(10);
/// A node that stops hands over what it leads first: for as long as an election would take at most.
pub const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(2);
/// How often it looks whether another leads.
pub const HAND_OVER_LOOK_PERIOD: Duration = Duration::from_millis(10);
/// So many looks later it asks the next voter: an election that is asked for takes a few round trips and writes.
pub const HAND_OVER_LOOK_COUNT: usize = 20;
/// A copy that has for so long not come to where the newest one was is behind: one that is well needs a heartbeat or two
/// to say so.
pub const REPLICA_BEHIND_MS_MAX: u64 = 5_000;
/// How long a new cluster may take to elect itself.
pub const BOOTSTRAP_TIMEOUT: Duration = Duration::from_secs(20);
/// How long a new node tries to reach the leader of the root partition.
pub const JOIN_TIMEOUT: Duration = Duration::from_secs(30);
/// One attempt of it, at one address.
pub const JOIN_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);
/// Between two rounds over all addresses.
pub const JOIN_PAUSE: Duration = Duration::from_millis(200);
/// Between two attempts to get ids for new disks.
pub const DISK_REGISTER_PAUSE: Duration = Duration::from_millis(500);
/// Requests of a node to the metadata give up after this time; their callers decide what then.
pub const NODE_REQUEST_DEADLINE: Duration = Duration::from_secs(8);

// ---- times: chunks and disks -------------------------------------------------------------------------------------

/// One attempt to store or read a chunk; a killed node is noticed by the transport much sooner.
pub const CHUNK_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
/// A node that has not made a shard durable by then is treated as down for this chunk.
pub const SHARD_WRITE_TIMEOUT: Duration = Duration::from_secs(3);
/// When all but one shard are durable, the last one gets this much more time before a repair intent takes its place.
pub const SHARD_STRAGGLER_TIMEOUT: Duration = Duration::from_secs(1);
/// One attempt to read a shard from another node.
pub const SHARD_READ_TIMEOUT: Duration = Duration::from_secs(3);
/// A part that has not come after this time, at the earliest, is asked for from one more disk.
pub const SHARD_HEDGE_MIN: Duration = Duration::from_millis(20);
/// And after this time in any case.
pub const SHARD_HEDGE_AFTER: Duration = Duration::from_millis(150);
/// One request for a page of a disk's shards.
pub const SHARD_LIST_TIMEOUT: Duration = Duration::from_secs(5);
/// How often a node looks at the directories of its disks: whether they are there, and what they say.
pub const DISK_LOOK_PERIOD: Duration = Duration::from_secs(2);
/// A directory that does not answer a look by then is not waited for.
pub const DISK_LOOK_PATIENCE: Duration = Duration::from_millis(1_000);
/// A directory that has not answered a look for so long counts as failed: disks that turn up after a minute exist, but
/// nobody wants to wait for them.
pub const DISK_SILENCE_MAX: Duration = Duration::from_secs(10);
/// A node that starts waits so long for its disks to open before it serves with those that have.
pub const DISK_OPEN_PATIENCE: Duration = Duration::from_secs(5);
/// Between a failed attempt to open a disk and the next. Doubles with every failure.
pub const DISK_OPEN_PAUSE_MIN: Duration = Duration::from_secs(1);
/// The longest pause: each attempt may read much of the disk.
pub const DISK_OPEN_PAUSE_MAX: Duration = Duration::from_secs(60);
/// Who gives a node a disk waits so long until it serves; a large one goes on being opened.
pub const DISK_ADOPT_PATIENCE: Duration = Duration::from_secs(6);
/// How often it looks whether it does.
pub const DISK_ADOPT_LOOK_PERIOD: Duration = Duration::from_millis(50);

/// In a simulation a piece of blocking work takes at most this long.
pub const SIMULATED_WORK_MS_MAX: u64 = 2;

// ---- times: this machine -----------------------------------------------------------------------------------------

/// How long freed memory waits for its next use before it goes back to the system: with the allocator's own default a
/// put of 1 GiB took 240,000 page faults, with this 100,000 (decision 0010). Never giving it back saves little more.
pub const PURGE_DELAY_MS: i32 = 10_000;
/// How often to check whether a process has ended.
pub const PROCESS_LOOK_PERIOD: Duration = Duration::from_millis(20);
/// How often a progress line is drawn.
pub const PROGRESS_PERIOD_MS: u64 = 100;
/// How long a voter may be away, unless the configuration says otherwise, before another takes its place: longer than a
/// reboot or an update takes.
pub const META_DOWN_OUT_DEFAULT: Duration = Duration::from_secs(600);
/// The least and the most that a configuration may say. A voter must be down, and stay so for a moment.
pub const META_DOWN_OUT_RANGE: std::ops::RangeInclusive<u32> = 5..=86_400;
/// How long a day lasts for rules by which objects end, in seconds; less of it to try them.
pub const EXPIRY_DAY_RANGE: std::ops::RangeInclusive<u32> = 1..=86_400;
/// Unless somebody says otherwise.
pub const EXPIRY_DAY_DEFAULT: Duration = Duration::from_secs(86_400);
/// How often in a day objects are looked for that have ended, and versions that are not kept any longer.
pub const EXPIRY_LOOK_COUNT: u32 = 24;
/// Objects that are removed at once: whoever commits something waits for that.
pub const EXPIRY_BATCH_COUNT: usize = 128;
/// What others have between two batches of what is removed.
pub const EXPIRY_PAUSE: Duration = Duration::from_millis(20);
/// How long a message takes in a simulation at least, and at most so much longer when all is well: one way between two
/// machines of a data centre.
pub const SIM_LATENCY: Duration = Duration::from_millis(1);
/// For how long a simulation holds back a message that others are to overtake: several round trips.
pub const SIM_LATE_BY: Duration = Duration::from_millis(80);
/// From one cycle of garbage collection to the next in a simulation, and how long what was condemned is kept: several in a
/// run.
pub const SIM_GC_PERIOD: Duration = Duration::from_secs(8);
/// How long a voter of a simulation may be away before another takes its place: longer than any fault that ends.
pub const SIM_META_DOWN_OUT: Duration = Duration::from_secs(20);
/// Entries of a partition's log that a simulated node keeps: few enough that a run trims its logs, and more than are
/// written while a voter is away.
pub const SIM_LOG_TAIL_COUNT: u64 = 200;
/// For how long a simulated voter is cut off before another one loses what it has acknowledged meanwhile: longer than a
/// node takes to remember how far its store has come.
pub const SIM_BEHIND: Duration = Duration::from_secs(3);
/// For how long a simulated machine that wakes up hears its clients only: longer than a lease.
pub const SIM_WAKE_TIME: Duration = Duration::from_millis(500);
/// How long a simulated cluster may take to become whole after the last fault: failure detection, elections and filling
/// all slots of a disk, several times over.
pub const SIM_HEAL_TIMEOUT: Duration = Duration::from_secs(180);
/// How long every acknowledged chunk may lack parts once its cluster is whole: several rounds of repair.
pub const SIM_PARTS_TIMEOUT: Duration = Duration::from_secs(60);
/// How often a simulation looks whether its cluster is whole.
pub const SIM_HEAL_PERIOD: Duration = Duration::from_millis(500);
/// How far apart a simulation looks at what a cluster at rest holds: no multiple of what happens periodically.
pub const SIM_REST_LOOK_PERIOD: Duration = Duration::from_millis(37);
/// How long the clients of a simulation may take to come back once they are told to stop.
pub const SIM_STOP_TIMEOUT: Duration = Duration::from_secs(240);
/// Real time after which a simulation hangs: a hundred times what a minute of eight nodes takes.
pub const SIM_RUN_TIMEOUT: Duration = Duration::from_secs(240);
/// How often something that hangs on purpose looks whether it still has to: nobody measures how fast it goes on.
pub const HUNG_DISK_PERIOD: Duration = Duration::from_millis(50);
/// How often a simulated disk that hangs is asked whether it still does.
pub const SIM_HUNG_DISK_PERIOD: Duration = Duration::from_millis(10);
/// How long a client of a simulation looks for its cluster, in simulated time.
pub const SIM_CONNECT_TIMEOUT: Duration = Duration::from_secs(20);
/// How long one question to a development cluster may take; it is asked again while the cluster starts.
pub const DEV_QUESTION_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a starting development cluster may make no progress: eight nodes on two busy cores need a tenth of it.
pub const DEV_START_TIMEOUT: Duration = Duration::from_secs(120);
/// How often to ask whether it has.
pub const DEV_START_PERIOD: Duration = Duration::from_millis(200);
/// How long a command that kills nodes waits until the cluster has noticed.
pub const DEV_NOTICE_PATIENCE: Duration = Duration::from_secs(6);
/// How long a node of a development cluster may take to stop on its own.
pub const DEV_STOP_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the join token of a development cluster is valid: all nodes join within seconds.
pub const DEV_TOKEN_VALIDITY: Duration = Duration::from_secs(600);

// ---- what must hold between them ---------------------------------------------------------------------------------

/// Sizes of memory and of files are one kind of number here.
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
/// Whoever has nothing else in progress can send the largest frame.
const _: () = assert!(FRAME_SIZE_MAX <= CONTROL_REQUEST_BYTES_MAX);
const _: () = assert!(FRAME_SIZE_MAX <= CONSENSUS_REQUEST_BYTES_MAX);

const fn ms(time: Duration) -> u64 {
    time.as_millis() as u64
}
/// Five heartbeats may be lost before a node counts as down.
const _: () = assert!(NODE_SILENCE_MS_MAX >= 5 * ms(NODE_HEARTBEAT_PERIOD));
/// Who hands over because it stops is not handed the same back.
const _: () = assert!(ms(LEADER_STAY) > ms(HAND_OVER_TIMEOUT) + NODE_SILENCE_MS_MAX);
/// Who stops hands over and answers what it has begun, and still closes its stores.
const _: () = assert!(ms(STOP_TIMEOUT) > ms(HAND_OVER_TIMEOUT) + SHUTDOWN_MS_MAX + ms(FAREWELL_TIMEOUT));
const _: () = assert!(ms(DEV_STOP_TIMEOUT) > ms(STOP_TIMEOUT));
/// The watcher looks more often than anything can change.
const _: () = assert!(ms(NODE_WATCH_PERIOD) <= ms(NODE_HEARTBEAT_PERIOD));
/// A chunk's attempt outlives the coordinator's own waiting, so that the client hears what was wrong.
const _: () = assert!(ms(CHUNK_ATTEMPT_TIMEOUT) > ms(SHARD_WRITE_TIMEOUT) + ms(SHARD_STRAGGLER_TIMEOUT));
const _: () = assert!(ms(SHARD_HEDGE_AFTER) < ms(SHARD_READ_TIMEOUT));
const _: () = assert!(ms(DISK_READ_TIMEOUT) < ms(SHARD_READ_TIMEOUT));
const _: () = assert!(ms(DISK_READ_TIMEOUT) < ms(DISK_HANG_MAX));
/// Several attempts fit into the patience, the patience into a deadline.
const _: () = assert!(ms(LEADER_PATIENCE) >= 3 * ms(LEADER_ATTEMPT_TIMEOUT));
const _: () = assert!(ms(NODE_REQUEST_DEADLINE) > ms(LEADER_PATIENCE));
const _: () = assert!(ms(NODE_REQUEST_DEADLINE) <= REQUEST_DEADLINE_MS_MAX as u64);
/// A waiting reader of the journal is answered before its request runs out.
const _: () = assert!(JOURNAL_WAIT_MS_MAX < REQUEST_DEADLINE_MS_MAX);
/// The server is the last to notice that a connection is dead.
const _: () = assert!(ms(SERVER_SILENCE_MAX) > PEER_SILENCE_MS_MAX);
const _: () = assert!(TICKET_MS_MAX.is_multiple_of(TICKET_STEP_MS));
/// A ticket is renewed before it ends, also when the clocks are apart.
const _: () = assert!(TICKET_MS_MAX - TICKET_STEP_MS > ms(TICKET_RENEW_AFTER) + CLOCK_APART_MS_MAX as u64);
/// Whoever waits for a node that is cut off hears what came of it.
const _: () = assert!(ms(REVOCATION_LEASE) + ms(REVOCATION_LEASE_MARGIN) < ms(LEADER_ATTEMPT_TIMEOUT));
const _: () =
    assert!(ms(REVOCATION_WAIT) < ms(REVOCATION_LEASE) && ms(REVOCATION_IDLE) > ms(REVOCATION_LEASE));
/// What a pass says is remembered for as long as the pass is good.
const _: () = assert!(SESSION_TOKEN_MS_MAX <= TICKET_RENEW_MS_MAX);
/// Each node can have its old certificate and its new one.
const _: () = assert!(CERTIFICATE_COUNT_MAX >= 3 * NODE_COUNT_MAX);
/// Between the last moment to renew and the end is time for thousands of attempts.
const _: () = assert!(CERTIFICATE_RENEW_THIRDS < 3 && CERTIFICATE_JITTER_PART > 3);
const _: () = assert!(ms(NODE_CERTIFICATE_VALIDITY) > 100 * ms(CERTIFICATE_LOOK_PERIOD));
const _: () = assert!(ms(PERSON_CERTIFICATE_VALIDITY_MAX) < ms(AUTHORITY_VALIDITY));
const _: () = assert!(ms(MEMBERSHIP_CHANGE_TIMEOUT) > ms(SNAPSHOT_PIECE_TIMEOUT));
const _: () = assert!(ms(JOIN_ATTEMPT_TIMEOUT) < ms(JOIN_TIMEOUT));
/// A disk that answers at all is not silent, and whoever gives a node a disk hears what came of it.
const _: () = assert!(ms(DISK_SILENCE_MAX) > ms(DISK_LOOK_PERIOD) + ms(DISK_LOOK_PATIENCE));
const _: () = assert!(ms(DISK_ADOPT_PATIENCE) < REQUEST_DEADLINE_MS_DEFAULT as u64);
/// Chunks of large files have a MiB or more on average.
const _: () = assert!(RESUMABLE_SIZE_MAX < (PART_COUNT_MAX * MANIFEST_INLINE_COUNT_MAX * MIB) as u64);
