//! Workloads, the history of what was asked and answered, and the checkers that judge it: one proof for simulated and
//! for real clusters.
//!
//! Owns: what clients do and how it is recorded, the reference of what a namespace is, what is looked at afterwards,
//! and what counts as a broken promise.
//! Knows nothing of: faults, how a cluster is started, how it is reached; real or simulated time, disks and networks.
//!
//! A proof is three calls: [`run`] works until it is told to stop, while the caller does to the cluster what it likes;
//! [`survey`] looks at everything once the cluster is whole and quiet; [`check`] judges both. What one caller alone can
//! see (processes, permits, healing) it judges itself, with the same [`CheckResult`].
//!
//! Time comes from `env::time` and chance from the [`env::Random`] that is handed in: on a paused clock and one thread a
//! seed replays its history, as far as the cluster and the client library do.

mod check;
mod content;
mod deed;
mod follower;
mod ground;
mod history;
mod mirrors;
mod mix;
mod model;
mod objects;
mod replay;
mod revokes;
mod run;
mod session;
mod shares;
mod survey;
mod verdict;
mod worker;

#[cfg(test)]
mod tests;

pub use check::{Inventory, check, leaks, objects, revoked, shared};
pub use content::{Hash, KnownContent, Recipe};
pub use history::{Asked, Followed, History, Mirrored, Operation, Outcome, Shown, Step, Via};
pub use mix::{Mix, SizeWeights};
pub use objects::{Handled, ObjectState, Objects, Sighting};
pub use replay::{Inode, Revision, Tree};
pub use revokes::{Attempt, Door, Doors, Revokes, Right};
pub use run::{Workload, run};
pub use session::Session;
pub use shares::{
    Errand, Folder, Glimpse, GrantHolder, Participant, Rights, RightsChange, Shares, SharesSeen, Tried, Way,
};
pub use survey::{FoundVersion, ReplicaDigest, Served, Survey, survey};
pub use verdict::{CheckResult, Color, Invariant};
