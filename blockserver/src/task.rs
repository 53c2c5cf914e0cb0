//! The unit of repair work: a slot on a local disk.

use types::{DiskId, Epoch, PgId};

/// A slot of a disk of this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Task {
    pub(crate) pg: PgId,
    pub(crate) slot: u8,
    pub(crate) disk: DiskId,
    /// The epoch in which its backfill began.
    pub(crate) since: Epoch,
}
