//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::{MIB, SEGMENT_OPEN_COUNT_MAX};

/// Maximum number of attempts to get digests from all replicas at the same command.
pub const COMPARE_TRY_COUNT_MAX: usize = 20;
/// Delay between those attempts: typical follower lag.
pub const COMPARE_PAUSE: Duration = Duration::from_millis(100);
/// Number of busy slots that `admin slot list` names per partition: as many as fit on a line.
pub const BUSY_SLOT_COUNT: usize = 3;

/// Number of file descriptors that a busy node needs for metadata and for other nodes.
pub const DESCRIPTOR_COUNT_MIN: u64 = 1024;
/// Additional file descriptors per disk: half for segments, half for the index.
pub const DESCRIPTOR_COUNT_PER_DISK: u64 = 2 * SEGMENT_OPEN_COUNT_MAX as u64;

/// `doctor` warns about a node directory with less free space than this.
pub const FREE_SIZE_WARN: u64 = 256 * MIB as u64;
/// Bytes of each log's tail included in a support bundle.
pub const SUPPORT_LOG_SIZE_MAX: u64 = MIB as u64;
/// Maximum number of namespaces that `doctor` checks at a time.
pub const DOCTOR_REQUEST_COUNT_MAX: usize = 32;
/// How long `doctor` waits for the name of a webhook's host.
pub const DOCTOR_LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);
/// Files that are read out of an archive at once, to hide a bucket's latency.
pub const ARCHIVE_FILES_IN_FLIGHT: usize = 8;
/// How long `admin archive set` waits for the first copy, which a small cluster has made by then.
pub const ARCHIVE_START_WAIT: std::time::Duration = std::time::Duration::from_secs(20);

/// How full the disks may be after a change of profile. They fill unevenly, and recoding stops at one that is 90% full.
pub const RECODED_FILL_MAX: f64 = 0.85;
/// Differences in access that a restore prints: a screen. Its report file has all.
pub const SHOWN_DIFFERENCE_COUNT: usize = 40;
