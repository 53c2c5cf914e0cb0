//! Rewinds: undoing a folder's changes since a time, as new history (I-REWIND, decision 0053).
//!
//! The leader plans from a snapshot and proposes the steps in batches. A job stores only its scope, from which any leader
//! plans the rest again.
//! Knows nothing of: callers, scheduling.

mod choice;
mod events;
mod job;
mod journal;
mod layout;
mod objects;
mod order;
mod plan;
mod preview;
pub(super) mod scope;
mod step;

use proto::rewind::RewindJob;
use types::FeatureLevel;

use super::key::table_of;
use super::origin::OriginRow;
use super::row::Pointer;
use crate::failure::Halt;
use crate::namespace::table::Table;
use crate::row::canonical;
pub(super) use job::carry_out;
pub use job::{list_rewinds, running_rewinds};
pub use plan::plan_rewind;
pub use preview::RewindPlan;
pub use scope::{count_changes, rewind_scope};

/// The canonical encoding of a row at this feature level; `None` for other tables.
pub(super) fn canonical_of(key: &[u8], value: &[u8], level: FeatureLevel) -> Option<Result<Vec<u8>, Halt>> {
    Some(match table_of(key)? {
        Table::Origin => canonical::<OriginRow>(value, level),
        Table::Rewind => canonical::<RewindJob>(value, level),
        Table::Rewinding => canonical::<Pointer>(value, level),
        _ => return None,
    })
}
