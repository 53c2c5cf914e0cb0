//! Limits for server processes: shutdown, logging and resources.

use std::time::Duration;

use crate::time::Millis;

/// How long a stopping node waits for disks and peers. Acknowledged writes are already durable, and the
/// operator or supervisor expects a prompt exit.
pub const STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// A persistent problem is logged when it starts, when it ends, and at this interval in between.
pub const LOG_REMINDER_PERIOD: Duration = Duration::from_secs(60);
/// Earliest plausible wall-clock time: 2025-01-01, before any cluster existed.
pub const CLOCK_MIN: Millis = Millis(1_735_689_600_000);
/// Maximum number of blocking threads in a server: tokio's default. Threads are created on demand.
pub const BLOCKING_THREAD_COUNT_MAX: usize = 512;

/// A node's memory budget in MiB, unless it is configured. The sizes of its caches and queues are given for this one.
pub const MEMORY_MIB_DEFAULT: u32 = 4096;
/// The smallest budget. Its queues still take two of the largest requests from one caller.
pub const MEMORY_MIB_MIN: u32 = 512;
/// Bytes of chunks that a node's uploads and downloads hold beyond one each, all together.
pub const TRANSFER_POOL_SIZE: usize = 256 * super::MIB;
