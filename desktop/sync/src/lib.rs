//! Two-way sync of a local folder with a remote directory (docs/guide/sync.md, decision 0046).
//!
//! Owns: the three trees (local, remote, last agreed), the planner that compares them, and the executor that
//! checks every precondition at the last moment.
//! Knows nothing of: the command line, credentials, chunk transfer.

mod activity;
mod apply;
mod checks;
mod commit;
mod config;
mod copied;
mod copies;
mod database;
mod deletions;
mod digest;
mod doubts;
mod engine;
mod failure;
mod folder;
mod git;
mod git_steps;
mod hints;
mod holds;
mod item;
mod journal;
mod leftovers;
mod limits;
mod local;
mod locked;
mod notices;
mod open;
mod plan;
mod prefetches;
mod remote;
mod rewrite;
mod scan;
mod schedule;
mod small_reads;
mod status;
mod store;

#[cfg(any(test, feature = "testing"))]
pub mod testing;
mod transfer;
mod trash;
mod trees;
mod unsent;
mod withdrawn;

pub use checks::{VolumeCheck, check_volume, require_safe_volume};
pub use config::{Direction, FolderConfig};
pub use folder::SyncedFolder;
pub use local::{STATE_DIR, prepare};
pub use locked::end_locks;
pub use remote::{ClusterRemote, Remote, RemoteRoot, VersionRef};
pub use status::{
    ActiveTransfer, ActivityKind, Explanation, FolderState, FolderStatus, Guard, GuardAnswer, RecentChange,
    SyncProblem,
};
pub use withdrawn::keep_withheld;
