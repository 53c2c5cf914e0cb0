//! Discovers, identifies, opens, closes and registers a node's disks at runtime.
//!
//! Owns: managing a node's disk directories. `judge` decides, `keeper` executes and `record` persists.
//! Knows nothing of: the on-disk format, the cluster's handling of missing disks.

mod adopt;
mod claim;
mod dir_state;
mod judge;
mod keeper;
mod naming;
mod probe;
mod record;

pub use keeper::{DiskKeeper, KeeperContext};
pub use record::Record;
