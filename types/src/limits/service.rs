//! Limits for server processes: shutdown, logging and resources.

use std::time::Duration;

use super::disk::SEGMENT_OPEN_COUNT_MAX;
use super::units::MIB;
use crate::time::Millis;

/// How long a stopping node waits for disks and peers. Acknowledged writes are already durable, and the
/// operator or supervisor expects a prompt exit.
pub const STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// A server that stops lets calls in progress finish for this long.
pub const SHUTDOWN_MS_MAX: u64 = 2_000;
/// A persistent problem is logged when it starts, when it ends, and at this interval in between.
pub const LOG_REMINDER_PERIOD: Duration = Duration::from_secs(60);
/// Size at which a log file is rotated.
pub const LOG_FILE_SIZE_MAX: u64 = 16 * MIB as u64;
/// Log files kept per process, including the current one: several days for a typical node.
pub const LOG_FILE_COUNT_MAX: usize = 5;
/// Earliest plausible wall-clock time: 2025-01-01, before any cluster existed.
pub const CLOCK_MIN: Millis = Millis(1_735_689_600_000);
/// File descriptors for connections and metadata of a busy node.
pub const DESCRIPTOR_COUNT_MIN: u64 = 1024;
/// Additional file descriptors per disk: half for segments, half for the index.
pub const DESCRIPTOR_COUNT_PER_DISK: u64 = 2 * SEGMENT_OPEN_COUNT_MAX as u64;
/// Maximum number of blocking threads in a server: tokio's default. Threads are created on demand.
pub const BLOCKING_THREAD_COUNT_MAX: usize = 512;
/// Maximum number of blocking threads in the CLI, mostly for small files. Each costs a megabyte in the
/// allocator, and this many already saturate a disk.
pub const CLIENT_BLOCKING_THREAD_COUNT_MAX: usize = 24;
