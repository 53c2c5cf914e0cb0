//! The unit costs of a plan. A measured one names the part of `make bench` that it comes from; `docs/scale.md` has the
//! machines and the caveats.

// ---- measured ----------------------------------------------------------------------------------------------------

/// Bytes of a file with its first version and journal record, in one replica (`units`).
pub const FILE_ROW_SIZE: f64 = 195.0;
/// Bytes of each further version (`units`).
pub const VERSION_ROW_SIZE: f64 = 88.0;
/// Bytes of a chunk's index row and of the reference to it (`units`).
pub const CHUNK_ROW_SIZE: f64 = 136.0;
/// Bytes that a shard or copy takes on its disk beyond its content (`units`).
pub const SHARD_OVERHEAD_SIZE: f64 = 232.0;
/// Bytes of search index per name (`find`).
pub const NAME_INDEX_SIZE: f64 = 173.0;

/// Core-seconds of a commit on three voters, with 64 clients (`meta`).
pub const COMMIT_SECONDS: f64 = 0.35e-3;
/// Core-seconds to store a chunk, whatever its size (`units`).
pub const CHUNK_SECONDS: f64 = 0.6e-3;
/// Core-seconds of a small download: two cores serve 5,732 a second, the load generator included (`s3`).
pub const READ_SECONDS: f64 = 2.0 / 5732.0;
/// Core-seconds per uploaded byte (`s3`, objects of 1 MiB).
pub const PUT_BYTE_SECONDS: f64 = 7.6e-9;
/// Core-seconds per downloaded byte (`s3`).
pub const GET_BYTE_SECONDS: f64 = 1.1e-9;

/// Bytes of a node's memory per idle device with three folders, the kernel's included (`devices`).
pub const DEVICE_MEMORY_SIZE: f64 = 40e3;
/// Cores per such device (`devices`).
pub const DEVICE_CORES: f64 = 10e-6;
/// Bytes a second that an idle device sends and receives together (`idle`).
pub const DEVICE_BYTE_RATE: f64 = 2300.0 / 60.0;

/// Version rows a second that garbage collection marks in one partition, without disk or network (`space`).
pub const MARK_RATE: f64 = 320_000.0;
/// Files a second that one node's backup writes and verifies (the acceptance test `backup`).
pub const BACKUP_RATE: f64 = 50_000.0;
/// Files a second that one node restores from a backup (the same test), and so can at least read.
pub const BACKUP_READ_RATE: f64 = 100_000.0;
/// Bytes a second at which a lost disk is rebuilt under load (`block`).
pub const REPAIR_BYTE_RATE: f64 = 145e6;
/// Bytes of metadata a second that a restore loads (`scenario`).
pub const RESTORE_BYTE_RATE: f64 = 18.5e6;
/// Small files a second that one node has stored while it archived them (`recovery`).
pub const ARCHIVE_RATE: f64 = 22_758.0;

// ---- by design ---------------------------------------------------------------------------------------------------

/// Voters of a partition within one region, as every index partition is.
pub const VOTER_COUNT: f64 = 3.0;
/// Voters of a tree partition in a cluster with two regions, and with more.
pub const WIDE_VOTER_COUNTS: [f64; 2] = [4.0, 5.0];
/// Bytes that inline content takes beyond its own: a hash, and the header and tag of its encryption.
pub const INLINE_OVERHEAD_SIZE: f64 = 80.0;
/// Bytes of a node's default memory budget.
pub const NODE_MEMORY_SIZE: f64 = (4_u64 << 30) as f64;
/// Bytes of Bloom filter per chunk: 1% of false positives, and room for twice the chunks.
pub const FILTER_SIZE: f64 = 2.4;
/// Bytes of garbage collection's marks per chunk.
pub const MARK_SIZE: f64 = 4.1;
/// Bytes of memory per archived chunk while it is pruned.
pub const INVENTORY_SIZE: f64 = 33.0;
/// Copies of its share that a machine of a restore has at once: the restored time, the newest one, and its store.
pub const RESTORE_COPY_COUNT: f64 = 3.0;
/// Partitions of each kind in a new cluster.
pub const FIRST_PARTITION_COUNT: usize = 4;
/// Seconds after which a device renews its session token, and has its folders checked again.
pub const RENEWAL_SECONDS: f64 = 0.85 * 3600.0;
/// Seconds in which retention reads every version, unless that would exceed its share.
pub const RETENTION_SECONDS: f64 = 3600.0;
/// That share of a core, for each partition.
pub const SCAN_SHARE: f64 = 0.1;
/// References that a partition marks in one round trip.
pub const MARK_BATCH_COUNT: f64 = 65_536.0;
/// Partitions that a node marks at once.
pub const NODE_TASK_COUNT: f64 = 2.0;
/// Bytes of a shard's row in its disk's index.
pub const SHARD_ROW_SIZE: f64 = 78.0;
/// Chunks that a node archives at once.
pub const ARCHIVE_COPY_COUNT: f64 = 12.0;
/// Bases that the archive keeps by default.
pub const ARCHIVE_BASE_COUNT: f64 = 120.0;
/// Days in which scrubbing reads every disk.
pub const SCRUB_DAY_COUNT: f64 = 30.0;

// ---- assumed -----------------------------------------------------------------------------------------------------

/// How full disks may be, which leaves room for repair and for garbage.
pub const DISK_FILL: f64 = 0.8;
/// How full SSDs may be, which leaves room for compaction, logs and moving partitions.
pub const SSD_FILL: f64 = 0.5;
/// How busy processors, memory, links and disks may be in the busiest hour.
pub const PEAK_FILL: f64 = 0.7;
/// The share of downloads whose files are old enough for their small chunks to be erasure coded.
pub const COLD_READ_SHARE: f64 = 0.25;
/// Commands a second per partition: a fifth of what two cores commit.
pub const PARTITION_RATE: f64 = 1000.0;
/// Version rows a second that a partition reads for marking when they come from its SSD.
pub const SSD_MARK_RATE: f64 = 100_000.0;
/// Core-seconds of a handshake.
pub const HANDSHAKE_SECONDS: f64 = 1e-3;
/// Reads of metadata for a sign-in: the device, the account and its groups.
pub const SIGN_IN_READ_COUNT: f64 = 3.0;
/// Days between the revocations that concern a user.
pub const REVOCATION_DAY_COUNT: f64 = 10.0;
/// Seconds of a round trip to the farthest region.
pub const FAR_ROUND_TRIP_SECONDS: f64 = 0.14;
/// Seconds in which the archive's store says that it lacks an object, and then takes it.
pub const ARCHIVE_PUT_SECONDS: f64 = 0.2;
/// Hours that pruning may take, to run once a week with its rests.
pub const PRUNE_HOUR_COUNT_MAX: f64 = 56.0;
/// Hours that a restore may take.
pub const RESTORE_HOUR_COUNT_MAX: f64 = 12.0;
