//! The one runner for work on all partitions (decision 0075).
//!
//! Owns: how many tasks a node has at once, when a failed one is tried again, and each job's progress.
//! Knows nothing of: what a task does, or how it reaches its node.

mod board;
mod runner;
#[cfg(test)]
mod tests;

use env::time::{Instant, sleep};

pub use board::{Job, JobBoard};
pub use runner::{NODE_TASK_COUNT_MAX, Step};

/// A scan of everything takes one part in this many of a core's or a disk's time.
pub const SCAN_SHARE_DIVISOR: u32 = 10;

/// Keeps a scan to its share, after a page that it `began` to read then.
pub async fn rest(began: Instant) {
    sleep(began.elapsed() * (SCAN_SHARE_DIVISOR - 1)).await;
}
