//! Combines the root partitions of several times and histories, for a restore. Pure.

use kv::Read;
use proto::archive::{ArchiveLedger, ArchivePlace};
use proto::keys::KeyRing;
use proto::map::{ClusterMap, PartitionKind};
use proto::slot_moves::SlotLedger;
use proto::slots::SlotMap;
use types::{Error, Millis, Result};

use super::row;
use crate::draft::{At, Draft};
use crate::failure::Halt;
use crate::restore::{Rewrites, rewrites_of};
use crate::row::{encode, load};

/// The change that gives a root partition this ring.
pub fn with_ring(root: &dyn Read, ring: &KeyRing) -> Result<Rewrites> {
    Ok([(row::KEY_RING.to_vec(), Some(encode(ring, crate::level(root)?)))].into())
}

/// The changes that fit the `newest` root to the indexes of a `backup`, and to trees that may be later than those: they
/// have the partitions of `then`, and these `owners`. Their content is fetched from `source`.
pub fn on_same_site(
    newest: &dyn Read,
    backup: &dyn Read,
    (then, owners): (&ClusterMap, &SlotMap),
    source: Option<ArchivePlace>,
) -> Result<Rewrites> {
    let mut draft = Draft::new(newest, At { index: 0, time: Millis(0), level: crate::level(newest)? });
    for key in row::of_the_site() {
        match backup.get(key)? {
            Some(value) => draft.put_encoded(key, value),
            None => draft.delete(key),
        }
    }
    let mut map = super::map(backup)?.ok_or_else(|| Error::corrupt("the backup has no cluster map"))?;
    // A rebuild elsewhere has revoked all nodes of this site.
    if super::map(newest)?.is_some_and(|other| other.nodes.keys().all(|id| !map.nodes.contains_key(id))) {
        super::certificates::reinstate_nodes(&mut draft, backup).map_err(Halt::into_error)?;
    }
    for added in &then.partitions {
        if map.partition(added.id).is_err() && (added.kind == PartitionKind::Tree || !map.has_regions()) {
            map.partitions.push(added.clone());
        }
    }
    if map.has_regions() {
        map.regions.partition_count = map.regions.partition_count.max(then.regions.partition_count);
    }
    map.tree = owners.clone();
    draft.put(row::MAP, &map);
    // The trees have settled their move.
    let mut moves: SlotLedger = load(&draft, row::SLOT_LEDGER).map_err(Halt::into_error)?.unwrap_or_default();
    moves.current.take_if(|moving| map.of_kind(PartitionKind::Tree).any(|id| id == moving.source));
    draft.put(row::SLOT_LEDGER, &moves);
    let (ledger, earlier) = (super::archive_ledger(newest)?, super::archive_ledger(backup)?);
    let target = ledger.target.map(|(place, retention)| (source.clone().unwrap_or(place), retention));
    draft.put(row::ARCHIVE, &ArchiveLedger { target, source: source.or(earlier.source), ..ledger });
    rewrites_of(&draft)
}
