//! Limits that only this crate uses, each with its reason (I-BOUND).

use std::time::Duration;

/// Tasks of one job that a node has at once. While one waits for the network, the other can work.
pub const NODE_TASK_COUNT_MAX: usize = 2;
/// A job younger than this fails with its first task, since it can as well begin again, and its caller hears why.
pub const YOUNG_AGE_MAX: Duration = Duration::from_secs(90);
/// A task that has failed for this long fails its job. A node restarts in less.
pub const PATIENCE_MAX: Duration = Duration::from_secs(600);
/// Between two attempts at a step; less than an election takes.
pub const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// A scan of everything takes one part in this many of a core's or a disk's time.
pub const SCAN_SHARE_DIVISOR: u32 = 10;
