//! Workloads, their request and response history, and the checkers for it. Shared by simulated and real
//! clusters.
//!
//! Owns: client workloads and their recording, the reference model of a namespace, the final survey, and the
//! definition of a violation.
//! Knows nothing of: faults, cluster startup, cluster connections, real or simulated time, disks and networks.
//!
//! A test is three calls. [`run`] drives the workload until stopped, while the caller injects faults.
//! [`survey`] inspects the cluster once it has recovered and is idle. [`check`] evaluates both. The caller
//! checks anything that only it can see (processes, permits, repair) with the same [`CheckResult`].
//!
//! Time comes from `env::time` and randomness from the given [`env::Random`]. On a paused clock and one
//! thread, a seed replays its history, provided that the cluster and client library are deterministic.

mod check;
mod content;
mod entry_change;
mod follower;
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
mod work_area;
mod worker;

#[cfg(test)]
mod tests;

pub use check::{Inventory, check, leaks, objects, revoked, revoked_in_every_way, shared};
pub use content::{Hash, KnownContent, Recipe};
pub use history::{ClientRequest, Followed, History, Mirrored, Operation, Outcome, ReplyBody, Step, Via};
pub use mix::{Mix, SizeWeights};
pub use objects::{ObjectHistory, ObjectState, Objects, Sighting};
pub use replay::{Inode, Revision, Tree};
pub use revokes::{AccessKind, Attempt, DialerFactory, Revokes, Right};
pub use run::{Workload, run};
pub use session::Session;
pub use shares::{
    AccessRoute, Folder, GrantHolder, MoveObservation, Participant, Rights, RightsChange, ShareAction,
    ShareAttempt, Shares, SharesSeen,
};
pub use survey::{FoundVersion, ReplicaDigest, Served, Survey, survey, with_retries};
pub use verdict::{CheckResult, Color, Invariant};
