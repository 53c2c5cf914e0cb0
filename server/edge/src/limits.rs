//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::MIB;

/// How long an edge relies on the cluster's check of a reader's access (I-ACL).
pub const ACCESS_VALIDITY: Duration = Duration::from_secs(1);
/// Clients share a challenge for this long, which bounds the number of valid ones.
pub const CHALLENGE_PERIOD: Duration = Duration::from_millis(50);
/// How often an edge replaces its key.
pub const LEASE_PERIOD: Duration = Duration::from_secs(1);
/// An edge that has not reached the cluster for this long rejects requests without trying.
pub const LEASE_VALIDITY: Duration = Duration::from_secs(10);
/// Longer than a lease plus the clock skew between nodes.
pub const TOKEN_VALIDITY: Duration = Duration::from_secs(60);

/// Maximum number of open plans per node. Further downloads pass through the edge uncached.
pub const PLAN_COUNT_MAX: usize = 4096;
/// A node may forget a plan after this long without use, in case its edge has crashed.
pub const PLAN_IDLE_TIMEOUT: Duration = Duration::from_secs(600);
/// Maximum size of an encoded plan: several times a full page of inline steps.
pub const PLAN_SIZE_MAX: usize = 2 * MIB;
/// Maximum number of attempts to continue a plan, so that a lost connection does not end a download.
pub const PLAN_ATTEMPT_COUNT: usize = 3;
/// The pause between those attempts.
pub const PLAN_RETRY: Duration = Duration::from_millis(200);
/// Number of chunks initially read ahead. Players often drop a request after its first bytes, so the window starts
/// small.
pub const READ_AHEAD_COUNT_MIN: usize = 4;

/// Maximum number of chunks being loaded at once. Further reads wait.
pub const LOAD_COUNT_MAX: usize = 128;
/// Maximum number of chunks waiting in memory for the disk. Further ones are served but not kept.
pub const WRITE_COUNT_MAX: usize = 128;
/// After this long, a cached chunk is fetched from the cluster instead.
pub const DISK_READ_TIMEOUT: Duration = Duration::from_secs(5);
