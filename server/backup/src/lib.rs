//! Metadata backups: a consistent snapshot of all partitions, stored in files (decision 0036).
//!
//! Owns: taking a backup online, its file format (docs/internals/formats/backup.md), storage locations and
//! verification.
//! Knows nothing of: nodes, restoring a cluster.

mod dir;
mod file;
mod limits;
mod location;
mod locations;
mod make;
mod record;
mod s3;
mod verify;

pub use location::BackupLocation;
pub use locations::{Contents, Pruning, make_room, open_location, remove_old};
pub use make::make;
pub use record::{BackupRecord, CopiedPartition};
pub use verify::{Rows, find, read_map, verify};
