//! `admin cluster grow`: more partitions and placement groups, and a wider profile.

use std::collections::BTreeSet;

use commands::args::AdminGrow;
use commands::output::{Outcome, size};
use device::Session;
use proto::cluster::ClusterStatus;
use proto::growth::{ControlGrowth, Growth, GrowthChange, GrowthStatus};
use proto::map::{ClusterMap, PartitionKind};
use serde_json::json;
use types::{Error, Profile, Result, counted};

use crate::limits::RECODED_FILL_MAX;

/// Begins the changes, and shows the cluster's shape.
pub async fn run(session: &Session, options: AdminGrow) -> Result<Outcome> {
    let AdminGrow { profile, pg_count, tree_partitions, index_partitions, force } = options;
    let changes = [
        profile.map(GrowthChange::Profile),
        pg_count.map(GrowthChange::PgCount),
        tree_partitions.map(|count| GrowthChange::Partitions(PartitionKind::Tree, count)),
        index_partitions.map(|count| GrowthChange::Partitions(PartitionKind::Index, count)),
    ];
    if let Some(profile) = profile.filter(|_| !force) {
        let status = session.cluster.fetch_status().await?;
        check_space(&status, profile).map_err(|e| e.context(format!("cannot grow to profile {profile}")))?;
    }
    let mut begun = String::new();
    for change in changes.into_iter().flatten() {
        let request = ControlGrowth { change: Some(change), force };
        let answer = session.cluster.ask_root(&request).await;
        answer.map_err(|e| e.context(format!("{begun}cannot grow to {change}")))?;
        begun += &format!("has begun to grow to {change}; ");
    }
    Ok(describe(&session.cluster.ask_root(&ControlGrowth { change: None, force }).await?))
}

/// A change of profile cannot be undone. So it must not look like a typo, and the stripes must fit once they are recoded.
fn check_space(ClusterStatus { map, nodes, .. }: &ClusterStatus, profile: Profile) -> Result<()> {
    let expansion = |profile: Profile| profile.n() as f64 / f64::from(profile.k);
    let factor = expansion(profile) / expansion(map.profile);
    let refuse = |why: String| Err(Error::conflict(format!("{why} (--force overrides this)")));
    if profile.k < map.profile.k.min(profile.m) {
        return refuse(format!(
            "it takes {factor:.1} times the space of {}, for good: name the data shards first, then the parity",
            map.profile
        ));
    }
    for store in map.stores().filter(|_| factor > 1.0) {
        let reports = nodes.values().flat_map(|node| &node.last).flat_map(|last| &last.disks);
        let is_used = |id| {
            map.disks.get(id).is_some_and(|disk| !disk.is_out && map.region_of(disk.node) == store.region)
        };
        let (used, free) =
            reports.filter(|(id, _)| is_used(*id)).fold((0.0, 0.0), |(used, free), (_, disk)| {
                (used + disk.used_bytes as f64, free + disk.free_bytes as f64)
            });
        let (needed, room) = (used * factor, (used + free) * RECODED_FILL_MAX);
        if needed > room {
            let [needed, room] = [needed, room].map(|bytes| size(bytes as u64));
            return refuse(format!(
                "the content would take about {needed}, and the disks have room for {room}: add disks"
            ));
        }
    }
    Ok(())
}

fn describe(GrowthStatus { growth, map }: &GrowthStatus) -> Outcome {
    let trees = map.of_kind(PartitionKind::Tree).count();
    let indexes = map.stores().map(|store| map.index_of(store.region).len()).max().unwrap_or_default();
    let mut lines = vec![format!(
        "profile {}, {}, {}, {}{}",
        map.profile,
        counted(map.pg_count.into(), "placement group"),
        counted(trees as u64, "tree partition"),
        counted(indexes as u64, "index partition"),
        if map.has_regions() { " in each region" } else { "" }
    )];
    let groups = || map.placement_groups();
    let left = groups().filter(|slots| slots.iter().any(|slot| !slot.is_serving())).count();
    let all = groups().count();
    lines.extend(
        growth
            .former
            .map(|former| format!("recoding from {former}: {left} of {all} placement groups are left")),
    );
    let owed: u64 = growth.splits.iter().map(|split| u64::from(split.owed(map))).sum();
    if !growth.splits.is_empty() {
        let splits = counted(growth.splits.len() as u64, "partition");
        lines.push(format!("splitting {splits}: {} yet to move", counted(owed, "slot")));
    }
    let waits = waits(growth, map);
    lines.extend(waits.iter().map(|wait| format!("waiting: {wait}")));
    if lines.len() == 1 {
        lines.push("nothing is in progress".to_owned());
    }
    let value = json!({
        "profile": map.profile.to_string(),
        "pg_count": map.pg_count,
        "tree_partitions": trees,
        "index_partitions": indexes,
        "recoding": growth.former.map(|former| json!({ "from": former.to_string(), "groups_left": left })),
        "splitting": (!growth.splits.is_empty()).then(|| json!({ "partitions": growth.splits.len(), "slots_left": owed })),
        "waiting": waits,
    });
    Outcome::ok(lines.join("\n"), value)
}

/// What holds up the work, and what to do about it.
fn waits(growth: &Growth, map: &ClusterMap) -> Vec<String> {
    let unfinished = map.placement_groups().filter(|slots| slots.iter().any(|slot| !slot.is_serving()));
    let disks = unfinished.filter(|_| growth.former.is_some()).flatten().map(|slot| slot.disk);
    let disks = BTreeSet::from_iter(disks).into_iter().filter_map(|disk| match map.state(disk) {
        Some(state) if state.is_nearly_full() => {
            Some(format!("disk {disk} is nearly full: add disks, or free space"))
        }
        _ if !map.is_live(disk) => {
            Some(format!("disk {disk} cannot be written: bring it back, or replace it"))
        }
        _ => None,
    });
    let unborn = growth.splits.iter().filter(|split| map.slot_count(split.child) == 0);
    let founders = BTreeSet::from_iter(unborn.flat_map(|split| map.voters(split.child)));
    let absent = founders.into_iter().filter(|id| !map.nodes.get(id).is_some_and(|node| node.up));
    disks
        .chain(absent.map(|id| format!("node {id} is down, and is to hold a new partition: start it")))
        .collect()
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use proto::growth::Split;
    use proto::map::Partition;
    use types::{NodeId, PartitionId};

    use super::*;

    #[test]
    fn a_profile_must_fit_and_not_look_like_a_typo() {
        let mut status = client::testing::status(6);
        status.map.profile = Profile { k: 4, m: 2 };
        let mut check = |used_bytes, k, m| {
            for disk in status
                .nodes
                .values_mut()
                .flat_map(|node| &mut node.last)
                .flat_map(|last| last.disks.values_mut())
            {
                (disk.used_bytes, disk.free_bytes) = (used_bytes, 100 - used_bytes);
            }
            check_space(&status, Profile { k, m }).map_err(|e| e.message().to_owned())
        };
        assert_eq!([check(60, 3, 3), check(99, 10, 4), check(99, 4, 2)], [Ok(()), Ok(()), Ok(())]);
        assert!(check(66, 3, 3).unwrap_err().contains("about 528 B, and the disks have room for 510 B"));
        assert!(check(1, 2, 4).unwrap_err().contains("2.0 times the space of 4+2"));
    }

    #[test]
    fn it_says_what_the_work_waits_for() {
        let mut map = client::testing::status(2).map;
        let split = Split { parent: PartitionId(1), child: PartitionId(3), founders: BTreeSet::new() };
        map.partitions.push(Partition {
            id: split.child,
            kind: PartitionKind::Tree,
            voters: vec![NodeId(2)],
        });
        map.table.as_mut().unwrap().pgs[0][0].state = placement::SlotState::Syncing;
        let growth = Growth { former: Some(Profile { k: 1, m: 0 }), splits: vec![split], span: None };
        assert_eq!(waits(&growth, &map), [""; 0]);
        map.nodes.get_mut(&NodeId(2)).unwrap().up = false;
        assert_eq!(waits(&Growth::default(), &map), [""; 0]);
        expect![[r#"
            disk 2 cannot be written: bring it back, or replace it
            node 2 is down, and is to hold a new partition: start it"#]]
        .assert_eq(&waits(&growth, &map).join("\n"));
    }
}
