//! Derives data from the journals in the background, without delaying writes.
//!
//! Owns: which node follows which namespaces, noticing changes, resuming from a cursor, and the order and retries of
//! jobs.
//! Knows nothing of: the derived data, its storage.
//!
//! A follower stores its cursor together with its result. After a crash, or on another node, it sees some updates and
//! runs some jobs a second time, so both must be idempotent.

mod feed;
mod lease;
mod limits;
mod ownership;
mod queue;
mod tail;

pub use feed::{follow_heads, list_heads};
pub use lease::Workers;
pub use ownership::{Ownership, bucket_of};
pub use queue::{JobLane, JobQueue, Running};
pub use tail::{Tail, TreeUpdate};
