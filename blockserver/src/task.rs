//! The unit of repair work: a slot on a local disk.

use types::{DiskId, Epoch, PgId};

/// A slot on one of this node's disks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Task {
    pub(crate) pg: PgId,
    pub(crate) slot: u8,
    pub(crate) disk: DiskId,
    /// The epoch in which its backfill began.
    pub(crate) since: Epoch,
}
