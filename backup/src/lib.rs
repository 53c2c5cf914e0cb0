//! Metadata backups: a consistent snapshot of all partitions, stored in files (decision 0036).
//!
//! Owns: taking a backup online, its file format (docs/formats/backup.md), storage locations and
//! verification.
//! Knows nothing of: nodes, restoring a cluster.

mod dir;
mod file;
mod limits;
mod make;
mod place;
mod places;
mod record;
mod s3;
mod verify;

pub use make::make;
pub use place::Place;
pub use places::{Contents, open_place, remove_old};
pub use record::{BackupRecord, CopiedPartition};
pub use verify::{Rows, find, verify};
