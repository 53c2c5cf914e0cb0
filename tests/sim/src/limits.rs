//! Limits for the simulated components.

use std::time::Duration;

/// The duration of a simulated decode: about that of a photo's tile.
pub const SIM_DECODE_TIME: Duration = Duration::from_millis(50);
/// A client's pause after each operation in a life, in milliseconds.
pub const LIFE_PAUSE_MS: std::ops::Range<u64> = 100..700;
/// How long the clients of an era work before the operator's first step, so that there is something to lose.
pub const LIFE_WARM_UP: Duration = Duration::from_secs(4);
/// Maximum total size of the chunks that the survey of a past era requests from every node.
pub const LIFE_SERVED_BYTES_MAX: u64 = 16 << 20;
/// A new layout is backed up within this time. A count of instructions begins after it.
pub const FIRST_BACKUP_TIME: Duration = Duration::from_secs(20);
/// A day of the operator with an archive: a few steps, so that points expire within a run.
pub const KEEPER_DAY: Duration = Duration::from_secs(20);
/// Quiet time around a moment that is restored later: times count in whole seconds.
pub const KEEPER_MARGIN: Duration = Duration::from_secs(2);
/// An archive that is no further behind than this is current: it takes a point every second.
pub const ARCHIVE_LAG_MAX: Duration = Duration::from_millis(1500);
/// Transfers at once that keep a node busy. An idle one's operations are mostly the probes of its disks, one a second.
pub const NODE_TRANSFER_COUNT: usize = 2;
