//! Follows the journals without delaying writes: for waiting devices and browsers, and to derive data from them.
//!
//! Owns: noticing changes, the waits of devices, which node derives data from which namespaces, resuming from a cursor,
//! and the order and retries of jobs.
//! Knows nothing of: the derived data, its storage.
//!
//! A follower stores its cursor together with its result. After a crash, or on another node, it sees some updates and
//! runs some jobs a second time, so both must be idempotent.

mod devices;
mod follower;
mod heads;
mod lease;
mod limits;
mod ownership;
mod queue;
mod tail;
mod watchers;

pub use devices::DeviceWaits;
pub use follower::{Follower, Subscription};
pub use heads::list_heads;
pub use lease::Workers;
pub use ownership::{Ownership, bucket_of};
pub use queue::{JobLane, JobQueue, Running};
pub use tail::{Tail, TreeUpdate};
