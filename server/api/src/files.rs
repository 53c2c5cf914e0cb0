//! Reading and changing files and folders.

pub mod archive;
pub mod buckets;
pub mod changes;
pub mod conflicts;
pub mod content;
pub mod entries;
pub mod folders;
pub mod items;
pub mod locks;
pub mod marks;
pub mod moves;
pub mod unfinished;
pub mod uploads;
pub mod usage;
pub mod whole;
