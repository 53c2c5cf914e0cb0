//! Goal: what counts as degraded, missing and leading. Method: statuses of small clusters, changed by hand.

use std::collections::BTreeSet;

use proto::cluster::{Heartbeat, PartitionReport};
use proto::map::{DiskState, ROOT};
use types::{PartitionId, ReplicaId};

use super::*;
use crate::limits::REPLICA_BEHIND_MS_MAX;
use crate::testing::{report, status};

#[track_caller]
fn check(status: &ClusterStatus, want: &[&str]) {
    let health = Health::of(status);
    assert_eq!(health.problems, want);
    assert_eq!(health.is_good(), want.is_empty());
}

#[test]
fn a_healthy_cluster_has_no_problems() {
    check(&status(3), &[]);
    assert_eq!(Health::of(&status(3)).notes, [""; 0]);
}

#[test]
fn nodes_that_are_down() {
    let mut status = status(2);
    status.map.nodes.get_mut(&NodeId(2)).unwrap().up = false;
    status.nodes.get_mut(&NodeId(2)).unwrap().silent_ms = Some(61_500);
    check(&status, &["node 2 (zone2, 127.0.0.1:7404) is down: silent for 61 s"]);
    status.nodes.get_mut(&NodeId(2)).unwrap().has_other_protocol = true;
    assert!(
        Health::of(&status).problems[0].contains("is down: it runs a release with another protocol: install")
    );
    status.nodes.remove(&NodeId(2));
    let want = "node 2 (zone2, 127.0.0.1:7404) is down: not heard from since the leader started listening";
    check(&status, &[want]);
}

#[test]
fn disks_that_are_broken() {
    let mut status = status(2);
    last(&mut status, 1).disks.clear();
    status.map.disks.get_mut(&DiskId(1)).unwrap().state = DiskState::Missing;
    check(&status, &["disk 1 of node 1 is missing"]);
    let mut say = |state, problem: &str| {
        status.map.disks.get_mut(&DiskId(1)).unwrap().state = state;
        let report = client_report(state, problem);
        last(&mut status, 1).disks.insert(DiskId(1), report);
        status.clone()
    };
    check(&say(DiskState::ReadOnly, ""), &["disk 1 of node 1 in /mnt/1 is read-only"]);
    check(&say(DiskState::Healthy, "is filthy"), &["disk 1 of node 1 in /mnt/1 is filthy"]);
    let missing = "disk 1 of node 1 in /mnt/1 is missing: its directory is empty";
    let mut status = say(DiskState::Missing, "its directory is empty");
    check(&status, &[missing]);
    for (ms, want) in [(30_000, "30 s"), (0, "0 s"), (500_500, "9 min")] {
        status.waits_ms.insert(DiskId(1), ms);
        check(&status, &[&format!("{missing}; waiting {want} more")]);
    }
    status.map.disks.get_mut(&DiskId(1)).unwrap().is_out = true;
    check(&status, &[&format!("{missing}; out: its data is being rebuilt on other disks")]);
}

fn client_report(state: DiskState, problem: &str) -> proto::cluster::DiskReport {
    let (problem, path) = (problem.to_owned(), "/mnt/1".to_owned());
    proto::cluster::DiskReport { state, problem, path, ..Default::default() }
}

#[test]
fn directories_that_are_not_disks() {
    let mut status = status(2);
    last(&mut status, 2).disk_problems = vec!["/mnt/x: belongs to another cluster".to_owned()];
    check(&status, &["node 2: /mnt/x: belongs to another cluster"]);
}

#[test]
fn disks_of_nodes_that_are_down_are_waited_for_together() {
    let mut status = status(3);
    status.map.nodes.get_mut(&NodeId(2)).unwrap().up = false;
    status.waits_ms.insert(DiskId(2), 90_000);
    let node = "node 2 (zone2, 127.0.0.1:7404) is down: silent for 0 s; its disks are";
    check(&status, &[&format!("{node} waiting 90 s more")]);
    status.map.disks.get_mut(&DiskId(2)).unwrap().is_out = true;
    check(&status, &[&format!("{node} out: its data is being rebuilt on other disks")]);
}

#[test]
fn a_mass_outage_is_not_treated_as_disk_failure() {
    let mut status = status(4);
    for disk in [1, 2, 3] {
        status.map.disks.get_mut(&DiskId(disk)).unwrap().state = DiskState::Missing;
    }
    let health = Health::of(&status);
    let storm = "repair waits: 3 disks in 3 nodes are unavailable at once, which looks like an outage; bring them back";
    assert!(health.problems.iter().any(|problem| problem.starts_with(storm)), "{:?}", health.problems);
    assert!(health.problems[0].ends_with("is missing: waiting"), "{:?}", health.problems);
}

#[test]
fn degraded_chunks() {
    let judge = |displaced, thin, lost| {
        let mut health = Health::default();
        health.judge_chunks(&IndexStats { displaced, thin, lost, ..IndexStats::default() });
        (health.problems, health.notes)
    };
    assert_eq!(judge(0, 0, 0), (vec![], vec![]));
    let (problems, notes) = judge(5, 2, 1);
    assert!(problems[0].starts_with("1 chunk cannot be read: `cloudsync admin lost list`"), "{problems:?}");
    assert_eq!(problems[1], "2 chunks having lost shards rebuilt");
    assert_eq!(notes, ["3 chunks with shards on spare disks: these are being moved back"]);
}

#[test]
fn skewed_clocks() {
    let mut status = status(4);
    status.nodes.get_mut(&NodeId(2)).unwrap().ahead_ms = CLOCK_SKEW_WARNING_MS;
    check(&status, &[]);
    status.nodes.get_mut(&NodeId(2)).unwrap().ahead_ms = -10_800_000;
    let of = |id, how| {
        format!("the clock of node {id} is {how} the others: set it, or its requests may be rejected")
    };
    check(&status, &[&of(2, "10800 s behind")]);
    // If the queried node is the wrong one, it agrees only with itself.
    for id in [1, 2, 3] {
        status.nodes.get_mut(&NodeId(id)).unwrap().ahead_ms = 60_000;
    }
    status.nodes.get_mut(&NodeId(4)).unwrap().ahead_ms = 0;
    check(&status, &[&of(4, "60 s behind")]);
}

#[test]
fn metadata_problems() {
    let mut status = status(2);
    let last = status.nodes.get_mut(&NodeId(2)).unwrap().last.as_mut().unwrap();
    last.store_problem = "is closed: its log is gone".to_owned();
    last.partitions[0].problem = "I/O error".to_owned();
    let store = "the metadata store of node 2 is closed: its log is gone";
    check(&status, &[store, "partition 0 on node 2 does not serve: I/O error"]);
    status.map.nodes.get_mut(&NodeId(2)).unwrap().up = false;
    assert_eq!(meta_problems(&status, NodeId(2)), [""; 0], "a down node's last report is ignored");
}

#[test]
fn what_fills_a_metadata_store_is_only_a_note() {
    let mut status = status(3);
    last(&mut status, 2).store_notes = vec!["much".to_owned()];
    check(&status, &[]);
    assert_eq!(Health::of(&status).notes, ["node 2: much"]);
}

/// Three nodes that all vote in the only partition; the first leads.
fn three_voters() -> ClusterStatus {
    let mut status = status(3);
    status.map.partitions.truncate(1);
    status.map.partitions[0].voters = [1, 2, 3].map(NodeId).to_vec();
    group(&mut status).voters = replicas_of([1, 2, 3]);
    status
}

/// The leader's report on the first partition.
fn group(status: &mut ClusterStatus) -> &mut PartitionReport {
    &mut last(status, 1).partitions[0]
}

fn last(status: &mut ClusterStatus, node: u64) -> &mut Heartbeat {
    status.nodes.get_mut(&NodeId(node)).unwrap().last.as_mut().unwrap()
}

fn replicas_of<const N: usize>(nodes: [u64; N]) -> BTreeSet<ReplicaId> {
    nodes.map(|node| ReplicaId::new(NodeId(node), 1)).into()
}

#[test]
fn groups_that_lack_a_voter() {
    check(&three_voters(), &[]);
    let mut status = three_voters();
    group(&mut status).voters = replicas_of([1, 2]);
    check(&status, &["partition 0: the voters are 1, 2, not 1, 2, 3"]);
    group(&mut status).learners = replicas_of([3]);
    check(&status, &["partition 0: the voters are 1, 2, not 1, 2, 3; 3 is being filled"]);

    // One surplus voter, and one whose store was replaced.
    let mut status = three_voters();
    group(&mut status).voters = replicas_of([1, 2, 3, 4]);
    check(&status, &["partition 0: the voters are 1, 2, 3, 4, not 1, 2, 3"]);
    let mut status = three_voters();
    status.map.nodes.get_mut(&NodeId(2)).unwrap().store.as_mut().unwrap().number = 2;
    check(&status, &["partition 0: the voters are 1, 2, 3, not 1, 2 (store 2), 3"]);
    status.map.nodes.get_mut(&NodeId(2)).unwrap().store = None;
    check(&status, &["partition 0: the voters are 1, 2, 3, not 1, 2 (without a store), 3"]);
}

#[test]
fn voters_that_do_not_take_part_or_lag() {
    let mut status = three_voters();
    last(&mut status, 2).partitions.clear();
    check(&status, &["partition 0: voter 2 is not participating"]);

    let mut status = three_voters();
    status.nodes.get_mut(&NodeId(3)).unwrap().behind_ms.insert(ROOT, REPLICA_BEHIND_MS_MAX + 1);
    check(&status, &["partition 0: voter 3 is behind and not catching up"]);
    status.nodes.get_mut(&NodeId(3)).unwrap().behind_ms.insert(ROOT, REPLICA_BEHIND_MS_MAX);
    check(&status, &[]);
    // A down node needs no further findings.
    last(&mut status, 3).partitions.clear();
    status.map.nodes.get_mut(&NodeId(3)).unwrap().up = false;
    check(&status, &["node 3 (zone3, 127.0.0.1:7406) is down: silent for 0 s"]);
}

#[test]
fn a_problem_of_many_partitions_is_reported_once() {
    let mut status = status(2);
    last(&mut status, 1).partitions.iter_mut().for_each(|report| report.leading = report.id == ROOT);
    check(&status, &["partitions 1, 2: there is no leader: writes wait until one is elected"]);
}

#[test]
fn slots_that_are_not_serving() {
    let mut status = status(2);
    let table = status.map.table.as_mut().unwrap();
    table.pgs[0][0].state = SlotState::Syncing;
    table.pgs[1][0].state = SlotState::Offline;
    table.pgs[1][1].state = SlotState::Offline;
    assert_eq!(Slots::of(&status.map), Slots { serving: 1, syncing: 1, offline: 2 });
    assert_eq!(Slots::on_disk(&status.map, DiskId(1)), 2);
    let filled = "1 slot being filled: redundancy is being restored";
    let offline =
        "2 slots on disks that are down, with no disk to take their place: bring nodes back or add some";
    check(&status, &[filled, offline]);
}

#[test]
fn too_few_disks() {
    let mut status = status(1);
    status.map.table = None;
    check(
        &status,
        &["the cluster has 1 disk, its profile 1+1 needs 2: files cannot be stored until disks are added"],
    );
}

/// A `4+2` cluster of nodes with these zones and numbers of shards of every chunk.
fn spread(nodes: &[(&str, u32)]) -> Health {
    spread_with(nodes, DiskState::Healthy)
}

/// The same, with its first disk in this state.
fn spread_with(nodes: &[(&str, u32)], state: DiskState) -> Health {
    let mut status = status(nodes.len() as u8);
    let (map, mut slots) = (&mut status.map, Vec::new());
    for (node, (zone, count)) in (1..).map(NodeId).zip(nodes) {
        map.nodes.get_mut(&node).unwrap().zone = (*zone).to_owned();
        for disk in (0..*count).map(|number| DiskId(node.0 as u32 + 10 * number)) {
            map.disks.insert(disk, proto::map::DiskInfo { node, ..Default::default() });
            slots.push(placement::PgSlot::serving(disk));
        }
    }
    map.disks.get_mut(&DiskId(1)).unwrap().state = state;
    (map.profile, map.relaxed_count) = (types::Profile { k: 4, m: 2 }, 2);
    map.table = Some(placement::Table { pgs: vec![slots; 2] });
    let mut health = Health::default();
    health.judge_placement(map);
    health
}

#[test]
fn placement_is_a_problem_only_if_one_of_several_nodes_or_zones_must_not_fail() {
    let notes = |notes: &[&str]| Health {
        notes: notes.iter().map(|&note| note.into()).collect(),
        ..Health::default()
    };
    let one_node = "one node holds all data: any 2 of its disks may fail, but not the node";
    let one_zone = "one zone holds all data: it is unreachable while that zone is down";
    let shared = "a node holds up to 2 shards of a chunk: any 1 of the nodes may fail";
    let uploads = "uploads can stop while a node is down: they need 5 disks, and 4 would be left; add disks";
    assert_eq!(spread(&[("a", 6)]), notes(&[one_node]));
    assert_eq!(spread(&[("a", 2); 3]), notes(&[shared, uploads, one_zone]));
    assert_eq!(spread(&[("a", 2), ("a", 2), ("a", 1), ("a", 1)]), notes(&[shared, uploads, one_zone]));
    assert_eq!(spread(&[("a", 2), ("b", 2), ("c", 2)]), notes(&[shared, uploads]));
    assert_eq!(spread(&[("a", 1); 6]), notes(&[one_zone]));
    let want = "2 of 2 placement groups have too many shards on one node or in one zone: add nodes or zones";
    for nodes in [&[("a", 3); 2][..], &[("a", 4), ("a", 1), ("a", 1)], &[("a", 2), ("a", 2), ("b", 2)]] {
        assert_eq!(spread(nodes).problems, [want], "{nodes:?}");
    }
}

#[test]
fn no_further_failure_is_promised_while_a_disk_is_away() {
    for nodes in [&[("a", 6)][..], &[("a", 2); 3]] {
        let promises = |state| spread_with(nodes, state).notes.iter().any(|note| note.contains("may fail"));
        assert!(promises(DiskState::Full) && !promises(DiskState::Failed), "{nodes:?}");
    }
}

#[test]
fn backups_are_a_problem_once_they_keep_failing_or_never_end() {
    let judge = |failure_count, hours: u64| {
        let problem = (failure_count > 0).then(|| "no room".to_owned());
        backup_problem(&BackupStatus {
            failure_count,
            problem,
            overdue_ms: hours * 3_600_000,
            ..Default::default()
        })
    };
    assert_eq!((judge(0, 1), judge(2, 0)), (None, None));
    assert_eq!(judge(3, 0).unwrap(), "automatic backups are failing: no room");
    assert!(judge(0, 7).unwrap().contains("has not finished in 7 h"));
}

#[test]
fn too_few_regions_are_noted_and_missing_chunks_are_a_problem() {
    let judge = |count, missing| {
        let mut map = status(3).map;
        let (table, index) = (map.table.take(), std::mem::take(&mut map.index));
        let region = proto::regions::Region { table, index, ..Default::default() };
        map.regions.all = (0..count).map(|id| (types::RegionId(id), region.clone())).collect();
        map.regions.audit = proto::regions::CopyAudit { regions: map.writable_regions(), missing };
        let mut health = Health::default();
        health.judge_regions(&map);
        health
    };
    assert_eq!(judge(3, 0), Health::default());
    assert_eq!(judge(2, 0).notes, ["only two regions are in use: losing either stops writes; add a third"]);
    assert_eq!(judge(1, 0).notes, ["only one region takes content, so nothing gets a second copy"]);
    assert!(judge(3, 2).problems[0].starts_with("2 chunks could not be found in any reachable region"));
}

#[test]
fn a_leader_is_up_and_has_the_newest_term() {
    let mut status = status(3);
    assert_eq!(leader(&status, ROOT), Some(NodeId(1)));
    assert_eq!(leader(&status, PartitionId(7)), None, "no node claims to lead it");
    let mut says_leading = |node: u64, term| {
        let last = status.nodes.get_mut(&NodeId(node)).unwrap().last.as_mut().unwrap();
        last.partitions = vec![PartitionReport { term, ..report(ROOT, true) }];
    };
    says_leading(2, 5);
    says_leading(3, 4);
    assert_eq!(leader(&status, ROOT), Some(NodeId(2)), "node 1 was cut off and does not know");
    status.map.nodes.get_mut(&NodeId(2)).unwrap().up = false;
    assert_eq!(leader(&status, ROOT), Some(NodeId(3)));
    status.nodes.clear();
    assert_eq!(leader(&status, ROOT), None, "a node without a heartbeat is not the leader");
}

#[test]
fn missing_members_are_reported() {
    let want = Complement { nodes: 3, disks: 3, voters: 1 };
    let healthy = || {
        let mut status = status(3);
        status.map.partitions.truncate(1);
        status
    };
    assert_eq!(missing(&healthy(), want), [""; 0]);
    assert_eq!(missing(&healthy(), Complement { voters: 3, ..want }), ["partition 0: 1 of 3 voters up"]);

    let mut status = healthy();
    status.map.nodes.get_mut(&NodeId(3)).unwrap().up = false;
    assert_eq!(missing(&status, want), ["2 of 3 nodes up", "2 of 3 disks writable"]);
    status.map.partitions[0].voters = vec![NodeId(1), NodeId(3)];
    let more = Complement { nodes: 2, disks: 2, voters: 2 };
    let lacking = ["partition 0: 1 of 2 voters up", "partition 0: the voters are 1, not 1, 3"];
    assert_eq!(missing(&status, more), lacking, "a down node is ignored");

    let mut status = healthy();
    status.map.table.as_mut().unwrap().pgs[0][0].state = SlotState::Syncing;
    assert_eq!(missing(&status, want), ["1 slot to fill"]);
    status.map.table.as_mut().unwrap().pgs[1][0].state = SlotState::Offline;
    assert_eq!(missing(&status, want), ["2 slots to fill"]);
    status.map.table = None;
    assert_eq!(missing(&status, want), ["3 disks, 2 needed"]);

    let mut status = healthy();
    status.nodes.get_mut(&NodeId(1)).unwrap().last = None;
    let leaderless = "partition 0: there is no leader: writes wait until one is elected";
    assert_eq!(missing(&status, want), [leaderless]);
}

#[test]
fn a_restored_cluster_is_not_healthy_until_its_disks_are_compared() {
    let mut status = crate::testing::status(3);
    assert_eq!((unchecked_groups(&status.map), Health::of(&status).problems), (0, Vec::new()));
    let since = Epoch(Epoch::HISTORY_SPAN);
    status.map.epoch = since.next();
    for slot in status.map.tables_mut().flat_map(|table| &mut table.pgs).flatten() {
        *slot = PgSlot { state: SlotState::Syncing, since, previous: Some(slot.disk), ..*slot };
    }
    let problems = Health::of(&status).problems;
    assert!(problems.len() == 1 && problems[0].starts_with("restored from a backup: "), "{problems:?}");
    assert_eq!(unchecked_groups(&status.map), u64::from(status.map.pg_count));
}
