//! The storage engine for one disk: writes shards durably and verifies them on read.
//!
//! Owns: superblocks, segments, the disk's index, group commit, recovery after a crash.
//! Knows nothing of: chunks as a whole, other disks, the network.
//!
//! A put is acknowledged after three steps, in this order: append to the segment, fdatasync, and write the
//! index batch (I-ACK). The index is a cache: it is completed from the segments at open, and rebuilt when it
//! is lost. A read checks every block it touches and returns correct bytes or an error (I-READ).

mod active;
mod background;
mod cached;
mod change;
mod committer;
mod compact;
mod compaction_state;
mod doorkeeper;
mod engine;
mod fault;
mod files;
mod gaps;
mod health;
mod holes;
mod identity;
mod index;
mod limits;
mod open;
mod progress;
mod read;
mod rebuild;
mod record;
mod records;
mod recovery;
mod replay;
mod scrub;
mod seal;
mod segment;
mod shared;
mod space;
mod state;
mod store;
mod superblock;
mod unsealed;

pub use cached::CachedShard;
pub use compact::Compacted;
pub use health::{DiskFailures, is_slow};
pub use identity::{DiskIdentity, hand_over, identify};
pub use index::home::IndexShelf;
pub use open::DiskConfig;
pub use progress::ScrubProgress;
pub use space::Purpose;
pub use state::DiskCondition;
pub use store::{DiskStats, DiskStore, Doubt, ShardFound};

#[cfg(test)]
mod tests;
