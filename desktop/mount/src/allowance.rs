//! The last answer on rights and quota.

use env::Space;
use env::time::Instant;

/// What is known about writing to one volume.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Allowance {
    /// When the cluster has to be asked again.
    pub expiry: Option<Instant>,
    pub is_offline: bool,
    /// The bytes that may still be added; `None` if there is no known limit.
    pub room: Option<u64>,
    /// What `df` showed last, and until when it may do so again.
    pub space: Option<(Space, Instant)>,
}
