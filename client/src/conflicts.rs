//! Sync conflicts: recording, listing and resolving them.
//!
//! Owns: the rule that the losing side of a conflict is stored in the cluster, where every device sees it
//! (docs/internals/formats/conflict.md).
//! Knows nothing of: conflict detection, local files.

mod list;
mod record;
mod resolve;

pub use list::{conflicts_in, list_conflicts};
pub use record::{HIDDEN_DIR, SyncConflict, copied_name, copy_name, record_ops};
pub use resolve::{Resolution, resolve_conflict};
