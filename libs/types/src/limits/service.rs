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
