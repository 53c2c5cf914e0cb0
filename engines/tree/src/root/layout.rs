//! Previews the effect of a staged layout. Pure.

use std::collections::BTreeMap;

use proto::cluster::DiskReport;
use proto::command::MapChange;
use proto::layout::{ClusterLayout, DiskPlan, LayoutChange, LayoutPlan};
use proto::map::{ClusterMap, DiskState, Role};
use types::{DiskId, counted};

use super::plan::{Terms, recompute_table};
use crate::limits::LAYOUT_FULL_PERCENT;

/// The slots that would move if the staged layout were applied to this map, and the reasons not to apply it.
pub fn plan_layout(
    map: &ClusterMap,
    layout: ClusterLayout,
    reports: &BTreeMap<DiskId, DiskReport>,
) -> LayoutPlan {
    let disks = map.disks.keys().map(|id| (*id, DiskPlan::default())).collect();
    let mut plan = LayoutPlan { layout, disks, problems: Vec::new() };
    let (staged, apply) = (&plan.layout.staged, MapChange::Layout(0, LayoutChange::Apply { force: true }));
    for store in map.stores() {
        let Some(before) = store.table else { continue };
        let region = map.within(store.region);
        let placed = recompute_table(region.clone(), &apply, Terms { excluded: staged, former: None });
        let after = placed.as_ref().map_or(before, |placed| &placed.table);
        let mut stuck = 0;
        for (old, new) in before.pgs.iter().flatten().zip(after.pgs.iter().flatten()) {
            let moves = u64::from(old.disk != new.disk);
            plan.disks
                .entry(old.disk)
                .and_modify(|disk| (disk.held, disk.lost) = (disk.held + 1, disk.lost + moves));
            plan.disks.entry(new.disk).and_modify(|disk| disk.gained += moves);
            if let Some(previous) = old.previous {
                plan.disks.entry(previous).and_modify(|disk| disk.handing_over += 1);
            }
            stuck +=
                u64::from(map.disks.get(&new.disk).is_some_and(|disk| staged.contains(new.disk, disk.node)));
        }
        if stuck > 0 {
            plan.problems
                .push(format!("{} would have no disk to move to: add disks", counted(stuck, "slot")));
        }
        let full = overfilled(&region, &plan.disks, reports);
        if full > 0 {
            let disks = counted(full, "disk");
            plan.problems.push(format!(
                "{disks} would be at least {LAYOUT_FULL_PERCENT}% full: add disks or free space"
            ));
        }
        if let Some(placed) = placed.filter(|placed| placed.relaxed_count > region.relaxed_count) {
            let groups = counted(placed.relaxed_count.into(), "placement group");
            plan.problems.push(format!(
                "{groups} would have too many shards on one node or in one zone: add nodes or zones"
            ));
        }
        let can_vote = region
            .nodes
            .iter()
            .filter(|(id, node)| node.roles.contains(&Role::Meta) && !staged.nodes.contains(id));
        let voters = Vec::from_iter(store.partitions().into_iter().map(|id| map.voters(id)));
        let count = can_vote.count();
        if voters
            .iter()
            .any(|voters| voters.len() > count && voters.iter().any(|id| staged.nodes.contains(id)))
        {
            plan.problems.push("a drained node would keep its votes: add a meta node".to_owned());
        }
    }
    plan
}

/// How many of a region's disks lack the room for the slots that they would gain. Chunks spread evenly, so a slot is
/// taken to have the mean size of those on the disks that have reported.
fn overfilled(
    region: &ClusterMap,
    plans: &BTreeMap<DiskId, DiskPlan>,
    reports: &BTreeMap<DiskId, DiskReport>,
) -> u64 {
    let known = Vec::from_iter(region.disks.iter().filter_map(|(id, disk)| {
        let report = reports.get(id).filter(|report| report.state <= DiskState::ReadOnly)?;
        Some((disk.capacity, plans.get(id)?, report))
    }));
    let bytes: u128 = known.iter().map(|(_, _, report)| u128::from(report.used_bytes)).sum();
    let slot_count: u128 = known.iter().map(|(_, plan, _)| u128::from(plan.held)).sum();
    let mut count = 0;
    for (capacity, plan, report) in known {
        let growth = bytes * u128::from(plan.gained.saturating_sub(plan.lost)) / slot_count.max(1);
        let used = u128::from(capacity.saturating_sub(report.free_bytes)) + growth;
        count +=
            u64::from(growth > 0 && used * 100 >= u128::from(capacity) * u128::from(LAYOUT_FULL_PERCENT));
    }
    count
}
