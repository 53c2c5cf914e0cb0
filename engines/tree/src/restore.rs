//! What a restore from backup changes in the rows of each partition. Pure.
//!
//! Clients and followers may remember ids that were assigned after the backup. New ids therefore start at a floor that
//! is derived from the time of the restore, so that even a second restore of one backup reuses none.

use std::collections::BTreeMap;

use bytes::Bytes;
use proto::command::LEVEL_RESTORE;
use proto::map::PartitionKind;
use types::{Epoch, FeatureLevel};

use crate::level::LEVEL;
use crate::limits::id_floor;
use crate::namespace::id_floor_key;
use crate::row::encode;

/// Rows that replace or join those of the backup; `None` drops one.
pub type Rewrites = BTreeMap<Vec<u8>, Option<Bytes>>;

/// The changes to a partition that was backed up at `level`. The root needs [`crate::root::restored_root`] as well.
pub fn rewrites(kind: PartitionKind, level: FeatureLevel, epoch: Epoch) -> Rewrites {
    let level = level.max(LEVEL_RESTORE);
    let mut rows = Rewrites::from([(LEVEL.to_vec(), Some(encode(&level, level)))]);
    if kind == PartitionKind::Tree {
        rows.insert(id_floor_key(), Some(encode(&id_floor(epoch), level)));
    }
    rows
}

/// The rows of an index partition that has no chunks yet, in a cluster whose garbage collection is at `epoch`.
pub fn empty_index(level: FeatureLevel, epoch: types::GcEpoch) -> Rewrites {
    let rows = [(LEVEL.to_vec(), encode(&level, level)), (crate::index::epoch_key(), encode(&epoch, level))];
    rows.into_iter().map(|(key, value)| (key, Some(value))).collect()
}
