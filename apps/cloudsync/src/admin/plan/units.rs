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

/// Bytes of a node's memory per idle device (`devices`).
pub const DEVICE_MEMORY_SIZE: f64 = 92e3;
/// Cores per idle device (`devices`).
pub const DEVICE_CORES: f64 = 20e-6;
/// Bytes a second that an idle device sends and receives together (`idle`).
pub const DEVICE_BYTE_RATE: f64 = 2300.0 / 60.0;

/// Version rows a second that garbage collection marks in one partition, without disk or network (`space`).
pub const MARK_RATE: f64 = 320_000.0;
/// Files a second that a backup writes and verifies (the acceptance test `backup`).
pub const BACKUP_RATE: f64 = 50_000.0;
/// Bytes a second at which a lost disk is rebuilt under load (`block`).
pub const REPAIR_BYTE_RATE: f64 = 145e6;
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
/// Bytes of memory per chunk in the archiver's inventory.
pub const INVENTORY_SIZE: f64 = 32.0;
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
/// Bytes of a partition that can still be copied to a new voter within an hour or so.
pub const PARTITION_SIZE: f64 = 200e9;
/// Commands a second per partition: a fifth of what two cores commit.
pub const PARTITION_RATE: f64 = 1000.0;
/// Placement slots per disk. With fewer, disks fill unevenly.
pub const DISK_SLOT_COUNT: f64 = 100.0;
