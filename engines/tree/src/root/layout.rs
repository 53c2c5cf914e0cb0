//! Previews the effect of a staged layout. Pure.

use proto::command::MapChange;
use proto::layout::{ClusterLayout, DiskPlan, LayoutChange, LayoutPlan};
use proto::map::{ClusterMap, Role};
use types::counted;

use super::plan::{Terms, recompute_table};

/// The slots that would move if the staged layout were applied to this map, and the reasons not to apply it.
pub fn plan_layout(map: &ClusterMap, layout: ClusterLayout) -> LayoutPlan {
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
