//! Rewrites the root partition for a restore from backup onto a single node.
//!
//! Ids assigned after the backup still exist on disks, in certificates and on nodes. Every counter therefore
//! jumps past any value it could have reached, which also makes all state cached by nodes outdated.

use bytes::Bytes;
use proto::keys::KeyRing;
use proto::map::{ClusterMap, StoreInfo};
use types::limits::CLOCK_MIN;
use types::{Epoch, Error, FeatureLevel, Millis, NodeId, Result, RevocationId, StoreUuid};

use super::row::{self, RevocationsRow};
use crate::failure::Halt;
use crate::limits::{
    RESTORE_EPOCH_STEP, RESTORE_ID_GAP, RESTORE_KEY_GAP, RESTORE_RANDOM_COUNT, RESTORE_STORE_GAP,
    RESTORE_VERSION_GAP,
};
use crate::row::{Row, decode, encode};

/// The node that receives all restored metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Restorer {
    /// A node of the original cluster.
    pub node: NodeId,
    /// Its new store.
    pub store: StoreUuid,
    /// Epoch of the restored map; see [`restored_epoch`].
    pub epoch: Epoch,
}

/// The epoch for a restore at `now` of a map that may have reached `newest`. It exceeds all earlier epochs,
/// even those unknown to the backup. `random` breaks ties between simultaneous restores, so that only one
/// continues.
pub fn restored_epoch(newest: Epoch, now: Millis, random: u64) -> Epoch {
    let random = random % RESTORE_RANDOM_COUNT;
    let by_time = now.since(CLOCK_MIN) / 1000 * RESTORE_RANDOM_COUNT + random;
    let by_map = (newest.0 + RESTORE_VERSION_GAP) / RESTORE_EPOCH_STEP + 1 + random;
    Epoch(by_time.max(by_map) * RESTORE_EPOCH_STEP)
}

/// Whether one map evolved into the other without a restore in between.
pub fn is_same_history(one: Epoch, other: Epoch) -> bool {
    one.0 / RESTORE_EPOCH_STEP == other.0 / RESTORE_EPOCH_STEP
}

/// The restored cluster's map. `Invalid` if the node is unknown or was not a meta node.
pub fn restored_map(mut map: ClusterMap, restorer: &Restorer) -> Result<ClusterMap> {
    for (id, node) in &mut map.nodes {
        let Some(StoreInfo { uuid, number }) = node.store else { continue };
        let number = number.checked_add(RESTORE_STORE_GAP);
        let number = number.ok_or_else(|| Error::invalid(format!("node {id} has had too many stores")))?;
        let uuid = if *id == restorer.node { restorer.store } else { uuid };
        node.store = Some(StoreInfo { uuid, number });
    }
    if map.replica(restorer.node).is_none() {
        let known = map.nodes.keys().filter(|node| map.replica(**node).is_some());
        let known: Vec<String> = known.map(ToString::to_string).collect();
        return Err(Error::invalid(format!(
            "when the backup was made, node {} held no metadata: choose one of {}",
            restorer.node,
            known.join(", ")
        )));
    }
    map.partitions.iter_mut().for_each(|partition| partition.voters = vec![restorer.node]);
    map.epoch = restorer.epoch;
    Ok(map)
}

/// Rewrites a backup row for the restored cluster; `None` drops it.
pub fn restore_row(
    key: &[u8],
    value: &[u8],
    level: FeatureLevel,
    restorer: &Restorer,
) -> Result<Option<Bytes>> {
    fn changed<T: Row>(
        value: &[u8],
        level: FeatureLevel,
        change: impl FnOnce(T) -> Result<T>,
    ) -> Result<Option<Bytes>> {
        let row = decode(value).map_err(Halt::into_error)?;
        Ok(Some(encode(&change(row)?, level)))
    }
    let later = |gap| move |count: u64| Ok(count + gap);
    match key {
        row::MAP => changed(value, level, |map| restored_map(map, restorer)),
        row::NODE_COUNT | row::DISK_COUNT => changed(value, level, later(RESTORE_ID_GAP)),
        row::CERTIFICATE_COUNT | row::REVOKED_VERSION => changed(value, level, later(RESTORE_VERSION_GAP)),
        row::KEY_RING => changed(value, level, |ring: KeyRing| {
            let (version, key_count) = (ring.version + RESTORE_VERSION_GAP, ring.key_count + RESTORE_KEY_GAP);
            Ok(KeyRing { version, key_count, ..ring })
        }),
        row::REVOCATION_BOUNDS => changed(value, level, |bounds: RevocationsRow| {
            // Nodes that saw later revocations find them pruned and revalidate everything.
            let newest = RevocationId(bounds.newest.0 + RESTORE_VERSION_GAP);
            Ok(RevocationsRow { floor: newest, newest })
        }),
        key if key.starts_with(row::REVOCATIONS) => Ok(None),
        _ => Ok(Some(Bytes::copy_from_slice(value))),
    }
}

#[cfg(test)]
mod tests {
    use proto::map::{PartitionKind, Role};
    use types::ErrorKind;

    use super::*;
    use crate::root::{bootstrap_map, tests::bootstrap};

    const RESTORER: Restorer =
        Restorer { node: NodeId(1), store: StoreUuid([9; 16]), epoch: Epoch(RESTORE_VERSION_GAP) };

    #[test]
    fn each_restore_starts_a_new_history() {
        let (old, now) = (Epoch(7), CLOCK_MIN.plus(1_000_000_000));
        let first = restored_epoch(old, now, 5);
        assert!(is_same_history(first, Epoch(first.0 + RESTORE_EPOCH_STEP - 1)));
        // A second restore from the same backup, and one from a later backup with a wrong clock.
        for later in [
            restored_epoch(old, now, 6),
            restored_epoch(old, now.plus(1000), 0),
            restored_epoch(Epoch(first.0 + 9), Millis(0), 0),
        ] {
            assert!(later > first && !is_same_history(first, later), "{later:?}");
        }
        assert!(restored_epoch(old, Millis(0), 0).0 > old.0 + RESTORE_VERSION_GAP);
    }

    #[test]
    fn one_node_holds_all_metadata_and_all_counters_jump() {
        let before = bootstrap_map(&bootstrap());
        let after = restored_map(before.clone(), &RESTORER).unwrap();
        after.check().unwrap();
        assert!(after.partitions.iter().all(|partition| partition.voters == [NodeId(1)]));
        assert_eq!(after.of_kind(PartitionKind::Tree).count(), before.of_kind(PartitionKind::Tree).count());
        assert!(after.epoch > before.epoch && after.replica(NodeId(1)) > before.replica(NodeId(1)));
        assert_eq!(after.nodes[&NodeId(1)].store.map(|store| store.uuid), Some(RESTORER.store));
        assert!(after.nodes[&NodeId(1)].roles.contains(&Role::Meta));
        let other = Restorer { node: NodeId(7), ..RESTORER };
        let error = restored_map(before, &other).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Invalid);
        assert!(error.message().contains("choose one of 1"), "{error}");
    }

    #[test]
    fn restored_counters_skip_any_value_they_could_have_reached() {
        let level = FeatureLevel::FIRST;
        let restored = |key: &[u8], value: Bytes| restore_row(key, &value, level, &RESTORER).unwrap();
        let count = restored(row::DISK_COUNT, encode(&6u64, level)).unwrap();
        assert_eq!(decode::<u64>(&count).unwrap(), 6 + RESTORE_ID_GAP);
        let bounds = RevocationsRow { floor: RevocationId(1), newest: RevocationId(5) };
        let bounds = restored(row::REVOCATION_BOUNDS, encode(&bounds, level)).unwrap();
        let RevocationsRow { floor, newest } = decode(&bounds).unwrap();
        assert!(floor == newest && newest.0 > 5);
        assert_eq!(restored(&row::revocation_key(RevocationId(2)), Bytes::from_static(b"any")), None);
        assert_eq!(restored(row::SECRETS, Bytes::from_static(b"any")), Some(Bytes::from_static(b"any")));
    }
}
