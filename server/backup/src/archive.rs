//! The continuous archive: daily bases, a hash-chained log of committed commands, and one object per chunk.
//!
//! [`Archiver`] writes it on the root leader. [`Timeline`] reads it, and needs no cluster.

mod archiver;
mod audit;
mod chunks;
mod copy;
mod damage;
mod delegation;
mod deleter;
mod deletion;
mod drill;
mod files;
mod fill;
mod follow;
mod garbage;
mod inventory;
mod locks;
mod marks;
mod meeting;
mod notes;
mod objects;
mod outlook;
mod prune;
mod recover;
mod recovery;
mod refill;
mod replay;
mod restored;
mod retention;
mod scan;
mod scratch;
mod segment;
mod selection;
mod session;
mod settings;
mod shares;
mod ship;
mod site;
#[cfg(test)]
mod tests;
mod timeline;
mod upkeep;
mod verify;

pub use archiver::Archiver;
pub use audit::read_audit_log;
pub use delegation::TaskWorker;
pub use files::{ArchivedEntry, ArchivedFiles};
pub use marks::PruneWorker;
pub use meeting::{Meeting, MeetingPlace, MeetingSeat};
pub use objects::{Archive, ArchiveHeader, ArchiveKey, is_damage};
pub use recovery::{Recovery, RecoveryGoal};
pub use refill::refill_partition;
pub use replay::PastState;
pub use restored::RestoreTerms;
pub use scratch::{OpenKv, ScratchBudget, ScratchSpace};
pub use settings::retention_of;
pub use site::ArchiverSite;
pub use timeline::{ArchiveSpan, Timeline};
pub use verify::verify_archive;
