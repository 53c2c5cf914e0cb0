//! Goal: what is acknowledged survives what the status says (I-ACK). Method: maps with full and absent disks.

use super::*;
use crate::exposure::fatal_loss;

fn disks(ids: &[u32]) -> Vec<DiskId> {
    ids.iter().copied().map(DiskId).collect()
}

fn fill(map: &mut ClusterMap, ids: &[u32]) {
    for disk in disks(ids) {
        map.disks.get_mut(&disk).unwrap().state = DiskState::Full;
    }
}

/// Three nodes with three disks each: 11 to 13 on the first, and so on.
fn three_by_three() -> ClusterMap {
    let mut map = first_map();
    let disk = |id: u32| (DiskId(id), DiskInfo { node: NodeId(u64::from(id / 10)), ..DiskInfo::default() });
    map.disks = [11, 12, 13, 21, 22, 23, 31, 32, 33].map(disk).into();
    map
}

#[test]
fn only_disks_that_are_away_excuse_a_weaker_placement() {
    let (slots, crowded) = (disks(&[11, 12, 21, 22, 31, 32]), [13, 23, 21, 22, 31, 32]);
    let loss = |map: &ClusterMap, silent: &[u32], holders: &[u32], read_count: usize| {
        let silent = BTreeSet::from_iter(disks(silent));
        fatal_loss(map, (&slots, &silent), &disks(holders), read_count).unwrap_or_default()
    };
    let mut map = three_by_three();
    fill(&mut map, &[11, 12]);
    assert_eq!(loss(&map, &[], &[13, 12, 21, 22, 31, 32], 4), "");
    assert_eq!(loss(&map, &[], &crowded, 4), "1 node");
    assert_eq!(loss(&map, &[], &[13, 21, 22, 31, 32], 4), "2 disks");
    assert_eq!(loss(&map, &[], &[21, 22, 23], 1), "1 node");
    assert_eq!(loss(&map, &[], &[21, 22, 31], 1), "");
    assert_eq!(loss(&map, &[11, 12], &crowded, 4), "", "the map does not yet know that the node is down");
    map.nodes.get_mut(&NodeId(1)).unwrap().up = false;
    assert_eq!(loss(&map, &[], &[23, 33, 21, 22, 31, 32], 4), "");
}

/// Nodes 1 to 6 are in three zones, and the spares 7 and 8 in the last of them.
#[test]
fn a_full_disk_does_not_crowd_a_zone() {
    run_simulated(1, async {
        let bench = Bench::new();
        bench.change_map(|map| {
            for (node, zone) in map.nodes.values_mut().zip("aabbcccc".chars()) {
                node.zone = zone.to_string();
            }
            fill(map, &[1]);
        });
        let error = bench.put(2, &noise(1, 300_000)).await.unwrap_err();
        assert_eq!(error.advice(), Advice::Retry(DISK_FULL_RETRY_MS.into()));
        assert!(error.message().contains("would not survive the loss of 1 zone"), "{error}");
        assert!(bench.fake.index.lock().unwrap().is_empty());

        bench.change_map(|map| map.nodes.get_mut(&NodeId(8)).unwrap().zone = "a".to_owned());
        bench.put(2, &noise(1, 300_000)).await.unwrap();
        assert_eq!(bench.exceptions(), [Exception { slot: 0, disk: Some(DiskId(8)) }]);

        // A whole zone may be down, whether or not the map says so.
        bench.offline(&[1, 2, 8]);
        bench.put(3, &noise(2, 300_000)).await.unwrap();
    });
}

#[test]
fn a_full_disk_without_a_spare_does_not_thin_a_chunk() {
    run_simulated(1, async {
        let bench = Bench::new();
        bench.change_map(|map| fill(map, &[1, 7, 8]));
        let error = bench.put(2, &noise(1, 300_000)).await.unwrap_err();
        assert!(error.message().contains("would not survive the loss of 2 disks"), "{error}");
        bench.put(2, &noise(2, 5_000)).await.expect("three copies find room");
    });
}
