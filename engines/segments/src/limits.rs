//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::{DISK_QUEUE_COUNT_MAX, DISK_READ_TIMEOUT, GIB, KIB, MIB, SEALED_SIZE_MAX};

/// A segment file is sealed at this size.
pub const SEGMENT_SIZE_MAX: u64 = GIB;
/// Number of record bytes covered by each CRC.
pub const RECORD_BLOCK_SIZE: usize = 64 * KIB;
/// A group commit accepts no more writes once it has this many bytes.
pub const GROUP_COMMIT_SIZE_MAX: usize = 16 * MIB;
/// Maximum number of indexed segments that may be missing from a disk: more than a large disk holds.
pub const SEGMENT_MISSING_COUNT_MAX: usize = 64 * KIB;
/// Memory for the active segment's record headers, which lets it be sealed without re-reading: about 80,000
/// records.
pub const SEGMENT_HEADERS_SIZE_MAX: usize = 8 * MIB;
/// Maximum number of segments waiting to be sealed, with their headers in memory.
pub const SEGMENT_UNSEALED_COUNT_MAX: usize = 2;
/// Number of records per in-memory sort run of an index rebuild: about 100 MB.
pub const REBUILD_RUN_COUNT: usize = 512 * 1024;
/// Number of concurrent reads per disk: enough for a hard disk to reorder them and to keep an SSD busy.
pub const DISK_READ_THREAD_COUNT: usize = 8;
/// Maximum number of queued reads before a disk returns `Busy`.
pub const DISK_READ_QUEUE_COUNT_MAX: usize = 256;
/// A disk is slow when its latency exceeds the median of its peers by this factor.
pub const DISK_SLOW_FACTOR: u64 = 4;
/// Minimum latency for a disk to count as slow, in microseconds.
pub const DISK_SLOW_MICROS_MIN: u64 = 50_000;
/// Minimum number of peers needed to judge a disk slow.
pub const DISK_PEER_COUNT_MIN: usize = 2;
/// The newest sample has weight 1/N in the moving average.
pub const DISK_AVERAGE_DIVISOR: u64 = 8;
/// From this size on, a record's first read bypasses the page cache. Smaller ones gain from the kernel's read-ahead.
pub const DIRECT_READ_SIZE_MIN: usize = 128 * KIB;
/// Number of such first reads that a disk remembers, in a byte each: at least 8 GiB of shards.
pub const DOORKEEPER_RECORD_COUNT_MAX: usize = 1 << 16;
/// Number of bytes that scrub evicts from the page cache at a time, ahead of verifying them.
pub const SCRUB_WINDOW_SIZE: u64 = 4 * MIB as u64;
/// Maximum number of lost shards one scrub step reports; the next step resumes there.
pub const SCRUB_FOUND_COUNT_MAX: usize = 1024;
/// Usage above which a disk gets no data that could go elsewhere.
pub const DISK_BACKFILL_FULL_PERCENT: u64 = 90;
/// Usage above which a disk rejects new shards. The rest is reserved for repair, tombstones and compaction.
pub const DISK_FULL_PERCENT: u64 = 95;
/// How long a disk counts as full after a write ran out of space. A full disk is sent no writes, so none could show that
/// space has been freed.
pub const DISK_FULL_HOLD: Duration = Duration::from_secs(30);
/// Usage above which a disk also rejects repaired shards, so that it can still write tombstones and its
/// index.
pub const DISK_REPAIR_FULL_PERCENT: u64 = 98;
/// Compaction leaves 1/N of a disk free, because the index must be written before a segment can be deleted.
pub const DISK_INDEX_RESERVE_DIVISOR: u64 = 256;
/// Compaction copies at most 1/N of a disk before it frees any, and segments are no larger. That much is left even
/// when other writers have taken all that they may.
pub const DISK_PORTION_DIVISOR: u64 = 64;
/// However small the disk, such a portion holds the largest record.
pub const DISK_PORTION_SIZE_MIN: u64 = 5 * MIB as u64;
/// Space held back for deletions and compaction on a disk that has filled up all the same: a flush of the index, and
/// a few of the largest records.
pub const DISK_BALLAST_SIZE_MAX: u64 = 32 * MIB as u64;
/// That ballast takes at most 1/N of a disk.
pub const DISK_BALLAST_DIVISOR: u64 = 32;
/// Number of bytes that compaction queues at a time: a fraction of a group commit, to leave capacity for other writers.
pub const COMPACT_BATCH_SIZE: u64 = 4 * MIB as u64;
/// Maximum number of changes that compaction queues at a time.
pub const COMPACT_BATCH_COUNT: usize = 1024;
/// Maximum number of segments freed per compaction step; each costs an index flush.
pub const COMPACT_FREED_COUNT_MAX: usize = 64;
/// Preallocation takes at most 1/N of the free space.
pub const DISK_PREALLOCATION_DIVISOR: u64 = 64;
/// A disk counts as failed while an operation has been pending for longer than this.
pub const DISK_HANG_MAX: Duration = Duration::from_secs(10);
/// Skip the free-space query once an operation has been pending this long, since it could hang too.
pub const DISK_SPACE_SKIP_AFTER: Duration = Duration::from_secs(1);
/// Backoff after a failed index rebuild.
pub const REBUILD_PAUSE: Duration = Duration::from_secs(5);
/// Retry delay when the machine is out of file descriptors or memory.
pub const DISK_RESOURCE_RETRY_MS: u32 = 500;
/// Retry delay for a full disk queue: about the time to drain it.
pub const DISK_QUEUE_RETRY_MS: u32 = 100;

const _: () = assert!(ms(DISK_READ_TIMEOUT) < ms(DISK_HANG_MAX));
const _: () = assert!(GROUP_COMMIT_SIZE_MAX as u64 <= SEGMENT_SIZE_MAX);
const _: () = assert!(COMPACT_BATCH_SIZE * 2 <= GROUP_COMMIT_SIZE_MAX as u64);
const _: () = assert!(COMPACT_BATCH_COUNT * 2 <= DISK_QUEUE_COUNT_MAX);
const _: () = assert!(((SEALED_SIZE_MAX + RECORD_BLOCK_SIZE) as u64) < DISK_PORTION_SIZE_MIN);
const _: () = assert!(
    10_000 / DISK_PORTION_DIVISOR + 10_000 / DISK_INDEX_RESERVE_DIVISOR
        < 100 * (100 - DISK_REPAIR_FULL_PERCENT)
);
const _: () = assert!(DISK_BACKFILL_FULL_PERCENT < DISK_FULL_PERCENT);
const _: () = assert!(DISK_FULL_PERCENT < DISK_REPAIR_FULL_PERCENT && DISK_REPAIR_FULL_PERCENT < 100);

const fn ms(time: Duration) -> u64 {
    time.as_millis() as u64
}
