//! The one runner for work on all partitions (decision 0075).
//!
//! Owns: how many tasks a node has at once, when a failed one is tried again, and each job's progress.
//! Knows nothing of: what a task does, or how it reaches its node.

mod board;
mod limits;
mod runner;
#[cfg(test)]
mod tests;

use env::time::{Instant, sleep};

pub use board::{Job, JobBoard};
pub use limits::SCAN_SHARE_DIVISOR;
pub use runner::Advance;

/// Keeps a scan to its share, after a page that it `began` to read then.
pub async fn rest(began: Instant) {
    sleep(began.elapsed() * (SCAN_SHARE_DIVISOR - 1)).await;
}
