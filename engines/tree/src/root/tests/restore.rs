//! A restore, and what the cluster takes in afterwards.

use placement::SlotState;
use proto::command::LEVEL_RESTORE;
use proto::restore::{Claim, Readmit};
use types::RevocationId;
use types::limits::CLOCK_MIN;

use super::*;
use crate::restore::rewrites;
use crate::root::row::RevocationsRow;

impl Bench {
    /// A copy of this state, restored on a node that has last seen `saved`.
    fn try_restore(&self, node: u64, second: u64, saved: Option<&ClusterMap>) -> Result<Self> {
        let newest = saved.map_or(Epoch(0), |saved| saved.epoch).max(self.map().epoch);
        let now = CLOCK_MIN.plus(second * 1000);
        let epoch = restored_epoch(newest, now, 0);
        let restorer = Restorer { node: NodeId(node), store: StoreUuid([99; 16]), epoch, now };
        let (map, root) = restored_root(&self.0, &restorer, saved)?;
        let restored = self.copy();
        let mut batch = kv::Batch::new();
        for (key, value) in rewrites(PartitionKind::Root, FeatureLevel::FIRST, epoch).into_iter().chain(root)
        {
            match value {
                Some(value) => batch.put(&key, &value),
                None => batch.delete(&key),
            }
        }
        restored.0.write(batch, Durability::Buffered).unwrap();
        assert_eq!((restored.map(), crate::level(&restored.0)), (map, Ok(LEVEL_RESTORE)));
        Ok(restored)
    }

    fn restore(&self, second: u64, saved: Option<&ClusterMap>) -> Self {
        self.try_restore(1, second, saved).unwrap()
    }

    fn copy(&self) -> Self {
        let (copy, mut batch) = (Self::empty(), kv::Batch::new());
        let mut visit = |key: &[u8], value: &[u8]| {
            batch.put(key, value);
            std::ops::ControlFlow::Continue(())
        };
        self.0.scan(b"", b"", kv::Order::Forward, &mut visit).unwrap();
        copy.0.write(batch, Durability::Buffered).unwrap();
        copy
    }

    /// Joins a node with one disk. `number` makes them unique.
    fn join_with_disk(&self, number: u64) -> (NodeId, DiskId) {
        let (node, terms) = (new_node(number), terms(number));
        let change = MapChange::AddNode { node, token_hash: TOKEN, terms, level: LEVEL_RESTORE };
        let node = self.change(change).node.unwrap();
        let disks = vec![(DiskUuid([number as u8; 16]), 1000)];
        (node, self.change(MapChange::RegisterDisks { node, disks }).disks[0])
    }

    fn remove(&self, node: u64) {
        self.set_up(&[node], false);
        self.change(MapChange::RemoveNode { node: NodeId(node), force: true });
    }

    /// Whether the map has the node after it has claimed its id.
    fn takes_node(&self, id: u64) -> bool {
        let claim = Claim::Node { node: new_node(id), store_count: 1 };
        self.change(MapChange::Readmit(Readmit { node: NodeId(id), claim }));
        self.map().nodes.contains_key(&NodeId(id))
    }

    fn takes_disk(&self, node: u64, id: u32, uuid: u8) -> bool {
        let (node, id, uuid) = (NodeId(node), DiskId(id), DiskUuid([uuid; 16]));
        self.change(MapChange::Readmit(Readmit { node, claim: Claim::Disks(vec![(id, uuid, 1000)]) }));
        self.map().disks.get(&id).is_some_and(|disk| (disk.node, disk.uuid) == (node, uuid))
    }

    fn count(&self, key: &[u8]) -> u64 {
        load(&self.0, key).unwrap().unwrap()
    }
}

#[test]
fn each_restore_starts_a_new_history() {
    let (old, now) = (Epoch(7), CLOCK_MIN.plus(1_000_000_000));
    let first = restored_epoch(old, now, 5);
    assert!(is_same_history(first, Epoch::last_of(first.history())) && first.is_restored());
    // A second restore from the same backup, and one from a later backup with a wrong clock.
    for later in [
        restored_epoch(old, now, 6),
        restored_epoch(old, now.plus(1000), 0),
        restored_epoch(Epoch(first.0 + 9), Millis(0), 0),
    ] {
        assert!(later > first && !is_same_history(first, later), "{later:?}");
    }
    assert!(restored_epoch(old, Millis(0), 0).0 > old.0 + crate::limits::RESTORE_VERSION_GAP);
}

#[test]
fn one_node_holds_all_metadata_and_no_slot_is_trusted() {
    let backup = Bench::new(6);
    let (before, after) = (backup.map(), backup.restore(1000, None).map());
    assert!(after.partitions.iter().all(|partition| partition.voters == [NodeId(1)]));
    assert_eq!(after.partitions.len(), before.partitions.len());
    assert!(after.epoch > before.epoch && after.replica(NodeId(2)) > before.replica(NodeId(2)));
    assert_eq!(after.nodes[&NodeId(1)].store.map(|store| store.uuid), Some(StoreUuid([99; 16])));
    let slots = Vec::from_iter(after.placement_groups().flatten().map(|slot| (slot.state, slot.since)));
    assert_eq!(slots, vec![(SlotState::Syncing, after.epoch); 256 * 6]);
    for (node, second, want) in [(4, 1000, "choose one of 1, 2, 3, 5, 6"), (1, 1 << 32, "the clock")] {
        let error = backup.try_restore(node, second, None).err().unwrap();
        assert!(error.kind() == ErrorKind::Invalid && error.message().contains(want), "{error}");
    }
}

#[test]
fn later_nodes_and_disks_are_taken_in_and_removed_ones_are_not() {
    let backup = Bench::new(7);
    backup.remove(7);
    let restored = backup.restore(1000, None);
    assert!(!restored.takes_node(7) && !restored.takes_disk(1, 7, 7), "removed before the backup");
    assert!(!restored.takes_disk(8, 8, 8), "its node comes first");
    assert!(restored.takes_node(8) && restored.takes_disk(8, 8, 8) && restored.takes_disk(1, 9, 9));
    assert!(
        restored.map().replica(NodeId(8)) > Some(types::ReplicaId::new(NodeId(8), 1)),
        "its store is outdated"
    );
    assert!(!restored.takes_disk(1, 8, 88) && !restored.takes_disk(1, 10, 8), "an id and a disk go together");
    assert!(!restored.takes_disk(1, u32::MAX, 77));
    // Once removed, it stays out, also after another restore.
    restored.remove(8);
    for cluster in [&restored, &restored.restore(2000, None)] {
        assert!(!cluster.takes_node(8) && !cluster.takes_disk(1, 8, 8) && !cluster.takes_node(7));
        assert!(cluster.takes_node(9));
    }
}

#[test]
fn a_disk_that_moved_after_the_backup_changes_nodes_once_it_is_missed() {
    let restored = Bench::new(6).restore(1000, None);
    assert!(!restored.takes_disk(2, 3, 3));
    restored.set_up(&[3], false);
    assert!(restored.takes_disk(2, 3, 3));
}

#[test]
fn the_layout_comes_from_the_newest_map() {
    let backup = Bench::new(6);
    let later = backup.copy();
    later.join_with_disk(7);
    later.remove(6);
    let restored = backup.try_restore(7, 1000, Some(&later.map())).unwrap();
    let holders = |map: ClusterMap| Vec::from_iter(map.placement_groups().flatten().map(|slot| slot.disk));
    assert_eq!((restored.map().disks, holders(restored.map())), (later.map().disks, holders(later.map())));
    assert!(restored.map().nodes.keys().eq(later.map().nodes.keys()));
    assert!(restored.takes_node(6) && restored.takes_disk(6, 6, 6), "its removal is not in the backup");
    // A map that is older than the backup brings nothing back.
    let stale = later.restore(1000, Some(&backup.map()));
    assert!(!stale.takes_node(6) && stale.map().nodes.contains_key(&NodeId(7)));
}

#[test]
fn a_second_restore_of_one_backup_reuses_no_id() {
    let backup = Bench::new(6);
    backup.apply_bytes(&Logged::set_level(LEVEL_RESTORE)).unwrap();
    let about =
        proto::revocations::About::Group(types::TenantId::FIRST, types::GroupName::parse("g").unwrap());
    let revocation = proto::revocations::Revocation { about, partition: PartitionId(1), index: 1 };
    backup
        .apply_bytes(&Stamped { time: Millis(1), command: RootCommand::Announce(vec![revocation]) }.encode())
        .unwrap();
    let first = backup.restore(1000, None);
    let revoked = |bench: &Bench| bench.0.get(&row::revocation_key(RevocationId(1))).unwrap().is_some();
    assert!(revoked(&backup) && !revoked(&first));
    let (node, disk) = first.join_with_disk(7);
    assert!(node > NodeId(1000) && disk > DiskId(1000));
    let with_map = backup.restore(2000, Some(&first.map()));
    let without = backup.restore(2000, None);
    assert!(without.takes_node(node.0) && without.takes_disk(node.0, disk.0, 7));
    for second in [with_map, without] {
        let (next_node, next_disk) = second.join_with_disk(8);
        assert!(next_node > node && next_disk > disk);
        for key in [row::CERTIFICATE_COUNT, row::REVOKED_VERSION] {
            assert!(second.count(key) > first.count(key) + 1000);
        }
        assert!(key_ring(&second.0).unwrap().version > key_ring(&first.0).unwrap().version + 1000);
        let bounds =
            |bench: &Bench| load::<RevocationsRow>(&bench.0, row::REVOCATION_BOUNDS).unwrap().unwrap();
        assert!(
            bounds(&second).floor == bounds(&second).newest && bounds(&second).floor > bounds(&first).newest
        );
    }
}

#[test]
fn a_disk_that_nothing_can_replace_is_not_removed() {
    let bench = Bench::new(6);
    bench.set_up(&[4, 5, 6], false);
    for change in [
        MapChange::RemoveDisk { disk: DiskId(4), force: true },
        MapChange::RemoveNode { node: NodeId(4), force: true },
    ] {
        let error = bench.try_change(change, 1).unwrap_err();
        assert!(error.message().contains("add a disk first"), "{error}");
    }
}
