//! Keeping a home free of the shared folders that its owner has lost.

use serde::{Deserialize, Serialize};
use types::{NamespaceId, PartitionId};

use crate::sharing::Accessor;

/// Asks which of some folders a person no longer reaches, or no longer exist. One in the trash may return, so it is
/// left out. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindLost {
    /// The partition of all the folders.
    pub partition: PartitionId,
    /// The person, with their groups.
    pub who: Accessor,
    /// The shared folders.
    pub folders: Vec<NamespaceId>,
}
