//! Timeouts, intervals and rates for repair and scrubbing.

use std::time::Duration;

use super::units::MIB;

/// Maximum interval between queries for displaced shards while none are found.
pub const HEAL_PERIOD_MAX: Duration = Duration::from_secs(16);
/// How often a node looks for something to heal when nothing wakes it.
pub const HEAL_PERIOD: Duration = Duration::from_secs(2);
/// How often a node reports slots that it has filled: each report makes a new map.
pub const FILLED_REPORT_PERIOD: Duration = Duration::from_millis(500);
/// Pause between slots in the background audit for missing shards.
pub const AUDIT_PAUSE: Duration = Duration::from_secs(10);
/// A shard write is hedged to a second disk once it takes longer than this and much longer than the others.
pub const SHARD_PATIENCE_MIN: Duration = Duration::from_millis(50);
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
pub const REPAIR_CALM_TIME: Duration = Duration::from_millis(250);
/// The rate of repair is measured over spans of this length.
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
