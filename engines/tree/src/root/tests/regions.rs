//! Regions and layout changes in the root partition.

use proto::cluster::DiskReport;
use proto::command::LEVEL_REGIONS;
use proto::layout::{Exclusions, LayoutChange};
use proto::regions::{CopyAudit, RegionChange};

use super::*;

const EUROPE: RegionId = RegionId(1);

impl Bench {
    fn current(nodes: u64) -> Self {
        let bench = Self::new(nodes);
        bench.apply_bytes(&Logged::set_level(LEVEL_REGIONS)).unwrap();
        bench
    }

    fn join_in(&self, region: &str, id: u64, token_hash: [u8; 32]) -> Result<MapChanged> {
        let node = NewNode { zone: format!("{region}/z{}", id % 3), ..new_node(id) };
        self.try_change(MapChange::AddNode { node, token_hash, terms: terms(id), level: LEVEL_REGIONS }, 1)
    }

    fn add_disk(&self, node: u64, uuid: u8) {
        self.change(MapChange::RegisterDisks {
            node: NodeId(node),
            disks: vec![(DiskUuid([uuid; 16]), 1000)],
        });
    }

    fn change_layout(&self, change: LayoutChange) {
        self.change(MapChange::Layout(cluster_layout(&self.0).unwrap().version, change));
    }
}

/// Nodes 1 to 6 in the first region, and 7 to 12 in a second.
fn two_regions() -> Bench {
    let bench = Bench::current(6);
    bench.change(MapChange::Regions(RegionChange::Add { name: "europe".into(), first: Some("us".into()) }));
    for id in 7..=12 {
        bench.join_in("europe", id, TOKEN).unwrap();
        bench.set_up(&[id], true);
        bench.add_disk(id, id as u8);
    }
    bench.change(MapChange::Regions(RegionChange::CreateIndex(
        EUROPE,
        bench.map().replica(NodeId(7)).unwrap(),
    )));
    bench
}

#[test]
fn a_new_region_gets_its_own_store_and_moves_nothing() {
    let (before, map) = (Bench::current(6).map(), two_regions().map());
    let [first, europe] = [FIRST_REGION, EUROPE].map(|id| map.store(id).unwrap());
    assert_eq!((first.table, first.index), (before.table.as_ref(), &before.index));
    assert!(europe.table.unwrap().pgs.iter().flatten().all(|slot| slot.disk > DiskId(6)));
    assert_eq!(europe.partitions(), [PartitionId(5), PartitionId(6)].into());
    assert!(!map.is_audited(), "existing content is still in one region");
}

#[test]
fn nodes_join_only_a_known_region_that_their_token_allows() {
    let (single, bench) = (Bench::current(1).map(), two_regions());
    assert_eq!(["", "europe"].map(|name| check_region(&single, name).is_ok()), [true, false]);
    assert_eq!(
        ["", "eurpoe", "us"].map(|name| check_region(&bench.map(), name).is_ok()),
        [false, false, true]
    );
    bench.ok::<()>(add_token([8; 32], Grant::JoinRegion(Role::Meta, EUROPE), 1));
    assert_eq!(bench.join_in("us", 13, [8; 32]).unwrap_err().kind(), ErrorKind::Denied);
    assert_eq!(bench.join_in("europe", 13, [8; 32]).unwrap().node, Some(NodeId(13)));
}

#[test]
fn the_loss_of_a_region_does_not_stop_repair_in_another() {
    let bench = two_regions();
    bench.set_up(&[6, 7, 8, 9, 10, 11, 12], false);
    assert_eq!(bench.map().storms(), [EUROPE].into());
}

#[test]
fn a_region_without_disks_is_down_wherever_its_index_is() {
    let bench = two_regions();
    assert!(bench.map().store(EUROPE).unwrap().is_up());
    bench.set_up(&[7, 8, 9, 10, 11, 12], false);
    // As after a restore on node 1.
    let mut map = bench.map();
    map.partitions.iter_mut().for_each(|partition| partition.voters = vec![NodeId(1)]);
    let store = map.store(EUROPE).unwrap();
    assert_eq!((store.has_quorum(), store.is_up()), (true, false));
}

#[test]
fn a_region_is_removed_only_after_its_content_is_safe() {
    let bench = two_regions();
    let change = |change| bench.try_change(MapChange::Regions(change), 1);
    let removed = |force| {
        let mut map = bench.map();
        change_regions(&mut map, &RegionChange::Remove { region: EUROPE, force }).map(|()| map)
    };
    let refused = |force, why: &str| assert!(removed(force).unwrap_err().message().contains(why), "{why}");
    let audit = |revision| {
        RegionChange::FinishAudit(revision, CopyAudit { regions: [FIRST_REGION].into(), missing: 2 })
    };
    change(RegionChange::SetEvacuating(EUROPE, true)).unwrap();
    assert_eq!(
        change(RegionChange::SetEvacuating(FIRST_REGION, true)).unwrap_err().kind(),
        ErrorKind::Conflict
    );
    change(audit(0)).unwrap();
    refused(true, "evacuate it");
    change(audit(1)).unwrap();
    refused(false, "2 chunks could not be copied");
    assert!(bench.map().is_audited() && bench.map().may_lack_copies());
    refused(true, "node 7 is up");
    bench.set_up(&[7, 8, 9, 10, 11, 12], false);
    let map = removed(true).unwrap();
    assert_eq!((map.check(), map.nodes.len(), map.disks.len(), map.partitions.len()), (Ok(()), 6, 6, 5));
}

#[test]
fn a_held_disk_replaces_another_exactly_as_previewed() {
    let bench = Bench::current(6);
    let manual = Exclusions { holds_new_disks: true, ..Exclusions::default() };
    bench.change_layout(LayoutChange::Stage(manual.clone()));
    bench.change_layout(LayoutChange::Apply { force: false });
    let before = bench.map().table.unwrap();
    bench.add_disk(3, 77);
    bench.change_layout(LayoutChange::Stage(Exclusions { disks: [DiskId(3)].into(), ..manual }));
    assert_eq!(bench.map().table.as_ref(), Some(&before));
    let plan = plan_layout(&bench.map(), cluster_layout(&bench.0).unwrap(), &BTreeMap::new());
    assert_eq!(
        (plan.disks[&DiskId(7)].gained, plan.disks.values().map(|disk| disk.lost).sum()),
        (256, 256u64)
    );
    assert!(plan.problems.is_empty(), "{plan:?}");
    bench.change_layout(LayoutChange::Apply { force: false });
    for (old, new) in before.pgs.iter().flatten().zip(bench.map().placement_groups().flatten()) {
        assert_eq!(new.disk, if old.disk == DiskId(3) { DiskId(7) } else { old.disk });
    }
}

#[test]
fn a_layout_that_would_overfill_a_disk_is_unsafe() {
    let bench = Bench::current(6);
    let manual = Exclusions { holds_new_disks: true, ..Exclusions::default() };
    bench.change_layout(LayoutChange::Stage(manual.clone()));
    bench.change_layout(LayoutChange::Apply { force: false });
    bench.add_disk(3, 77);
    bench.change_layout(LayoutChange::Stage(Exclusions { disks: [DiskId(3)].into(), ..manual }));
    let report = |used_bytes, free_bytes| DiskReport { used_bytes, free_bytes, ..DiskReport::default() };
    // The other disks are nearly full too, but gain nothing. The drained one may have stopped reporting.
    for silent in [0, 3] {
        for (free, want) in [(601, ""), (600, "1 disk would be at least 90% full: add disks or free space")] {
            let old = (1..=6).filter(|id| *id != silent).map(|id| (DiskId(id), report(500, 50)));
            let reports = BTreeMap::from_iter(old.chain([(DiskId(7), report(0, free))]));
            let plan = plan_layout(&bench.map(), cluster_layout(&bench.0).unwrap(), &reports);
            assert_eq!(plan.problems.join("; "), want, "{free} bytes are free");
        }
    }
}
