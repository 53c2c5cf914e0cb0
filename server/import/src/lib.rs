//! Brings accounts, files, their history, their shares and buckets from another system (I-IMPORT, decision 0084).
//!
//! Owns: reading a source, and the passes that carry its changes without overwriting what was changed here.
//! Knows nothing of: the command line, and who may do what, which the cluster decides.

mod bucket;
mod closing;
mod content;
mod directory;
mod earlier;
mod export;
mod exposure;
mod files;
mod folders;
#[cfg(any(test, fuzzing))]
pub mod fuzz;
mod groups;
mod home;
mod keys;
mod ledger;
mod limits;
mod lines;
mod pass;
mod people;
mod placing;
mod plan;
mod record;
mod removals;
mod report;
mod room;
mod shares;
mod source;
mod survey;
mod verify;

pub use pass::{ImportMode, ImportOptions, run};
pub use report::{Count, Finding, FindingKind, ImportReport};
pub use source::Source;
