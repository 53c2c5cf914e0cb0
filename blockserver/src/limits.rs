//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::{CHUNK_ATTEMPT_TIMEOUT, KIB, MIB, SHARD_READ_TIMEOUT};

/// A node that has not made a shard durable by then is treated as down for this chunk.
pub const SHARD_WRITE_TIMEOUT: Duration = Duration::from_secs(3);
/// When all but one shard are durable, the last one gets this much more time before a repair intent takes its place.
pub const SHARD_STRAGGLER_TIMEOUT: Duration = Duration::from_secs(1);
/// Minimum delay before a shard read is hedged to another disk.
pub const SHARD_HEDGE_MIN: Duration = Duration::from_millis(20);
/// Maximum delay before a shard read is hedged.
pub const SHARD_HEDGE_AFTER: Duration = Duration::from_millis(150);

/// How long a sender's chunks go uncounted after the answer that no quota applies. A new quota takes this long to bound them.
pub const UPLOAD_ROOM_TIME: Duration = Duration::from_secs(10);
/// Senders whose room a node remembers. Beyond that it forgets all, and the next chunk of each waits for its count.
pub const UPLOAD_ROOM_COUNT_MAX: usize = 16_384;

/// Number of bytes that compaction writes between checks for foreground load.
pub const COMPACT_STEP_SIZE: u64 = 4 * MIB as u64;

/// Number of shards checked against the index per request.
pub const GC_PART_COUNT: usize = 512;
/// Cost of one such batch (a lookup and a tombstone per shard), in equivalent bytes of repair traffic.
pub const GC_PART_COST: u64 = (GC_PART_COUNT * 4 * KIB) as u64;

/// Number of cold chunks that one disk recodes at once, so that they share their syncs.
pub const COLD_CHUNKS_IN_FLIGHT: usize = 16;
/// Failures in a row after which a disk leaves its cold chunks to the next cycle. Each may leave orphans.
pub const COLD_FAILURE_COUNT_MAX: usize = 64;
/// The share of the free space that new stripes may take in one cycle, while their replicas still exist.
pub const COLD_FREE_PERCENT_MAX: u64 = 20;

/// Maximum interval between queries for displaced shards while none are found.
pub const HEAL_PERIOD_MAX: Duration = Duration::from_secs(16);
/// Minimum time between two log lines about repairs that fail on one disk.
pub const HEAL_LOG_PERIOD: Duration = Duration::from_secs(60);
/// How often a node checks for repair work when nothing wakes it.
pub const HEAL_PERIOD: Duration = Duration::from_secs(2);
/// How often a node reports slots that it has backfilled: each report creates a new map.
pub const BACKFILL_REPORT_PERIOD: Duration = Duration::from_millis(500);
/// Pause between slots in the background audit for missing shards.
pub const AUDIT_PAUSE: Duration = Duration::from_secs(10);
/// How long a disk is reported as unchecked while its comparison with the index finds nothing. A large disk takes hours,
/// which would hold up a rolling restart. Vanished shards are spread evenly, so all but the smallest losses show by then.
pub const COMPARISON_REPORT_TIME: Duration = Duration::from_secs(30);
/// A shard write is hedged to a second disk once it takes longer than this and much longer than the others.
pub const SHARD_WRITE_HEDGE_MIN: Duration = Duration::from_millis(50);
/// Maximum percentage of shard writes that are hedged.
pub const SHARD_HEDGE_PER_HUNDRED: u32 = 1;
/// Maximum time a shard repair yields to user requests.
pub const REPAIR_YIELD_MAX: Duration = Duration::from_secs(1);
/// Minimum repair rate into a node under user load, in bytes per second: 256 GiB a day.
pub const REPAIR_RATE_MIN: u64 = 3 * MIB as u64;
/// Maximum repair rate while users are being served.
pub const REPAIR_RATE_MAX: u64 = 256 * MIB as u64;
/// Rate increase after each user request with normal latency.
pub const REPAIR_RATE_STEP: u64 = MIB as u64 / 4;
/// Repair runs unthrottled once this long has passed since the last user request.
pub const REPAIR_IDLE_TIME: Duration = Duration::from_millis(250);
/// The window over which the repair rate is measured.
pub const HEAL_RATE_TIME: Duration = Duration::from_secs(10);
/// Target duration of a full scrub of a disk.
pub const SCRUB_PASS_TIME: Duration = Duration::from_secs(30 * 24 * 3600);
/// Interval between scrub steps.
pub const SCRUB_PERIOD: Duration = Duration::from_secs(10);
/// Minimum bytes scrubbed per interval.
pub const SCRUB_STEP_MIN: u64 = MIB as u64;
/// Maximum bytes scrubbed per step.
pub const SCRUB_STEP_SIZE: u64 = 16 * MIB as u64;
/// How long writes avoid a disk after a failed shard write.
pub const DISK_SUSPECT_TIME: Duration = Duration::from_secs(2);
/// How long after a disk's return other nodes may still register shards that avoided it.
pub const DETOUR_TIME_MAX: Duration = DISK_SUSPECT_TIME.saturating_add(SHARD_STRAGGLER_TIMEOUT);

/// How often a node refreshes its data keys. For up to this long, a destroyed key still decrypts and a
/// rotated key still encrypts.
pub const KEYS_REFRESH_PERIOD: Duration = Duration::from_secs(30);

/// The client's timeout exceeds the coordinator's, so the client receives the real error.
const _: () = assert!(ms(CHUNK_ATTEMPT_TIMEOUT) > ms(SHARD_WRITE_TIMEOUT) + ms(SHARD_STRAGGLER_TIMEOUT));
const _: () = assert!(ms(SHARD_HEDGE_AFTER) < ms(SHARD_READ_TIMEOUT));

const fn ms(time: Duration) -> u64 {
    time.as_millis() as u64
}

/// Timeout for moving one chunk between regions. Leaves time to try another region within the client's attempt.
pub const REGION_CALL_TIMEOUT: Duration = Duration::from_secs(6);
/// Number of coordinators tried in each other region.
pub const REGION_ATTEMPT_COUNT: usize = 2;
/// How long a region is tried last after a call to it failed.
pub const REGION_SUSPECT_TIME: Duration = Duration::from_secs(10);

/// Maximum total size of recently read chunks that a node keeps in memory: enough for a few files' download grants at
/// once.
pub const CHUNK_CACHE_SIZE_MAX: usize = 64 * MIB;
/// How long such a chunk stays after its last use. Longer than a device waits in the download queue.
pub const CHUNK_CACHE_TIME: Duration = Duration::from_secs(30);
/// How long a node waits for a chunk's first coordinator before it reads the chunk itself.
pub const CHUNK_RELAY_TIMEOUT: Duration = Duration::from_secs(2);
/// Downloads start at once while the queue is shorter than this.
pub const DOWNLOAD_BURST_TIME: Duration = Duration::from_millis(100);
/// The longest wait in a grant. It bounds the budget wasted on devices that disappear.
pub const DOWNLOAD_QUEUE_TIME_MAX: Duration = Duration::from_secs(20);
/// Devices that ask for downloads within this time count towards one crowd.
pub const DOWNLOAD_CROWD_TIME: Duration = Duration::from_secs(10);
/// Bytes of a download that cost about as much as waking a device.
pub const DOWNLOAD_TURN_SIZE: u32 = MIB as u32;
/// Number of idle devices that wait on the node for a turn; twice as many if they are in use. A waiting device sends pings.
pub const DOWNLOAD_LINE_COUNT_MAX: usize = 64;
/// How long each of them waits there.
pub const DOWNLOAD_LINE_TIME_MAX: Duration = Duration::from_secs(4);
/// The others ask again this many times as fast as turns are given: the line stays full, and asking is no load of its own.
pub const DOWNLOAD_ASK_FACTOR: u32 = 2;
/// The least and the most that they wait.
pub const DOWNLOAD_DEFERRAL_TIMES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(300));

const _: () = assert!(ms(DOWNLOAD_LINE_TIME_MAX) < ms(CHUNK_ATTEMPT_TIMEOUT));
const _: () = assert!(ms(DOWNLOAD_QUEUE_TIME_MAX) < ms(CHUNK_CACHE_TIME));
const _: () = assert!(ms(CHUNK_RELAY_TIMEOUT) + ms(REGION_CALL_TIMEOUT) < ms(CHUNK_ATTEMPT_TIMEOUT));

/// Maximum number of chunks whose shards' locations a node keeps in memory: 5 MB, for at least 2 GB of files.
pub const LOCATED_CHUNK_COUNT_MAX: usize = 8192;
/// The longest that a known chunk waits to look like a new one. A write that stalled must not slow all that follow.
pub const DUPLICATE_DELAY_MAX: Duration = Duration::from_secs(1);
