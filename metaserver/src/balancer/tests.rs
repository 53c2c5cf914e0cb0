//! Goal: the balancer makes only worthwhile moves, and spreads load over new nodes. Method: maps and rates as values.

use std::collections::BTreeSet;

use env::Random;
use expect_test::expect;
use proto::map::{NodeInfo, Partition, Role};
use proto::slots::SlotMap;
use types::{ClusterId, Epoch, GcEpoch, Profile};

use super::*;

/// A root, tree partitions with these voters, and four index partitions, on nine nodes in three zones.
pub fn map_of(trees: &[[u64; 3]]) -> ClusterMap {
    let kinds = [(PartitionKind::Root, [1, 2, 3])].into_iter();
    let kinds = kinds.chain(trees.iter().map(|voters| (PartitionKind::Tree, *voters)));
    let kinds = kinds.chain([(PartitionKind::Index, [1, 2, 3]); 4]).zip((0..).map(PartitionId));
    let partitions = Vec::from_iter(kinds.map(|((kind, voters), id)| Partition {
        id,
        kind,
        voters: voters.map(NodeId).into(),
    }));
    let ids = Vec::from_iter(partitions.iter().map(|partition| partition.id));
    let node = |id: u64| {
        let (zone, native, roles) = (format!("zone{}", id % 3), ([127, 0, 0, 1], 1).into(), vec![Role::Meta]);
        (
            NodeId(id),
            NodeInfo { zone, native, control: native, roles, up: true, confirmed: true, store: None },
        )
    };
    ClusterMap {
        cluster: ClusterId([1; 16]),
        epoch: Epoch(1),
        gc_epoch: GcEpoch(0),
        profile: Profile { k: 1, m: 1 },
        pg_count: 2,
        nodes: (1..=9).map(node).collect(),
        disks: BTreeMap::new(),
        table: None,
        relaxed_count: 0,
        regions: Default::default(),
        tree: SlotMap::shared_out(&ids[1..=trees.len()]),
        index: SlotMap::shared_out(&ids[trees.len() + 1..]),
        partitions,
    }
}

fn load(rates: &[(u16, u32)]) -> SlotLoad {
    rates.iter().map(|(slot, rate)| (Slot::new(*slot).unwrap(), *rate)).collect()
}

#[test]
fn only_worthwhile_moves_are_made() {
    let apart = map_of(&[[1, 2, 3], [4, 5, 6]]);
    let choose = |map: &ClusterMap, rates: &[(u16, u32)]| {
        choose_move(map, &load(rates), 100).map(|(slot, target)| (slot.number(), target.0))
    };
    let busy = [(1, 300), (2, 200), (3, 100)];
    assert_eq!(choose(&apart, &busy), Some((1, 2)));
    assert_eq!(choose(&apart, &[(1, 40), (2, 40)]), None, "no node is busy");
    assert_eq!(choose(&apart, &[(1, 900)]), None, "moving a lone slot only moves the hot spot");
    assert_eq!(choose(&apart, &[(1, 900), (2, 5)]), None, "the gain is negligible");
    assert_eq!(choose(&apart, &[(1, 300), (2, 300), (9000, 290)]), None, "within the margin");
    let together = map_of(&[[1, 2, 3], [3, 1, 2]]);
    assert!(can_balance(&apart) && !can_balance(&together));
    assert_eq!(choose(&together, &busy), None);
    let (mut degraded, mut distant) = (apart.clone(), apart);
    degraded.nodes.get_mut(&NodeId(5)).unwrap().up = false;
    distant.regions.homes.insert(PartitionId(2), RegionId(1));
    assert_eq!((choose(&degraded, &busy), choose(&distant, &busy)), (None, None));
}

#[test]
fn a_burst_is_not_a_load() {
    let mut history = LoadHistory::default();
    assert_eq!(history.sustained(load(&[(1, 50)])), load(&[]));
    assert_eq!(history.sustained(load(&[(1, 900), (2, 900)])), load(&[]));
    assert_eq!(history.sustained(load(&[(1, 70), (2, 900)])), load(&[(1, 50)]));
    assert_eq!(history.sustained(load(&[(1, 80)])), load(&[(1, 70)]));
}

#[test]
fn a_region_without_a_partition_gets_one_from_the_region_with_most() {
    let mut map = map_of(&[[1, 2, 3]; 3]);
    map.regions.homes.insert(PartitionId(1), RegionId(1));
    let choose = |slot, region| choose_in_region(&map, Slot::new(slot).unwrap(), RegionId(region)).0;
    assert_eq!([choose(0, 1), choose(0, 0), choose(1, 0), choose(16000, 1)], [1, 2, 3, 1]);
    assert_eq!([choose(0, 2), choose(16000, 2)], [2, 3]);
}

/// The table in `docs/operations/slots.md`: throughput per node on nine nodes as a percentage of that on three, where the busiest
/// node is the limit. Each line has the worst and the mean of 40 random sets of equally busy slots.
#[test]
fn modelled_throughput_per_node() {
    let (random, mut table) = (Random::seeded(1), String::new());
    let founded = [(4, 9), (16, 9), (32, 9), (64, 9), (16, 45), (32, 45)].map(|case| (case, 4));
    for ((partitions, slots), indexes) in founded.into_iter().chain([((16, 9), 16), ((16, 45), 16)]) {
        let (mut grown, none) = (map_of(&vec![[1, 2, 3]; partitions]), BTreeSet::new());
        for _ in 4..indexes {
            let last = grown.partitions.last().unwrap().clone();
            grown.partitions.push(Partition { id: PartitionId(last.id.0 + 1), ..last });
        }
        while let changes @ [_, ..] = &tree::root::desired_voters(&grown, &none, &BTreeSet::new(), 2)[..] {
            changes.iter().for_each(|(id, voters)| grown.partitions[id.0 as usize].voters.clone_from(voters));
        }
        let trial = |_| {
            let rates = Vec::from_iter((0..slots).map(|_| (random.below(Slot::COUNT.into()) as u16, 100)));
            let (mut map, load) = (grown.clone(), load(&rates));
            let percent = |map: &ClusterMap| {
                load.len() as i64 * 10_000 / 3 / work(map, &places(map, &load)).values().max().unwrap()
            };
            while let Some((slot, target)) = choose_move(&map, &load, 0) {
                map.tree.assign(slot, target);
            }
            (percent(&grown), percent(&map))
        };
        let (before, after): (Vec<i64>, Vec<i64>) = (0..40).map(trial).unzip();
        let show = |all: &[i64]| format!("{} {}", all.iter().min().unwrap(), all.iter().sum::<i64>() / 40);
        table += &format!(
            "{partitions}+{indexes} partitions, {slots} slots: {} -> {}\n",
            show(&before),
            show(&after)
        );
    }
    expect![[r#"
        4+4 partitions, 9 slots: 42 54 -> 60 60
        16+4 partitions, 9 slots: 37 62 -> 100 100
        32+4 partitions, 9 slots: 50 72 -> 100 100
        64+4 partitions, 9 slots: 42 69 -> 100 100
        16+4 partitions, 45 slots: 53 68 -> 97 99
        32+4 partitions, 45 slots: 57 78 -> 97 99
        16+16 partitions, 9 slots: 42 63 -> 100 100
        16+16 partitions, 45 slots: 52 75 -> 88 91
    "#]]
    .assert_eq(&table);
}
