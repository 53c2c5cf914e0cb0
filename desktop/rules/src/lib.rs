//! What a device does with a file, whether it syncs a folder or mounts it (decision 0071).
//!
//! Owns: what is ignored, what travels together, what merges, what is held back, and what a refusal means.
//! Knows nothing of: trees, disks, connections, time. It is given names, bytes and answers.

pub mod closed_copies;
pub mod database;
pub mod deletions;
pub mod git;
pub mod ignore;
pub mod limits;
pub mod merge;
pub mod names;
pub mod notices;
pub mod office;
pub mod refusal;
