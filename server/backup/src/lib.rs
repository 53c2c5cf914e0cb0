//! Metadata backups (decision 0036), and the continuous archive that builds on them (decision 0054).
//!
//! Owns: taking a backup online, the formats (docs/internals/formats/backup.md and archive.md), storage locations,
//! verification, and replaying an archive to a point in time.
//! Knows nothing of: nodes, starting a restored cluster.

pub mod archive;
mod carry;
mod crew;
mod dir;
mod file;
mod limits;
mod location;
mod locations;
mod make;
mod part;
mod record;
mod rehearsals;
mod s3;
mod store;
mod verify;

pub use carry::down_regions;
pub use location::BackupLocation;
pub use locations::{Contents, Pruning, find, make_room, open_location, remove_old};
pub use make::{make, make_scheduled};
pub use part::write_part;
pub use record::{BackupRecord, CopiedPartition, creation_time};
pub use s3::{BucketReader, ObjectListed, ObjectName, ObjectPart, VersionCursor, VersionPage};
pub use verify::{Rows, read_map, read_root, verify};
