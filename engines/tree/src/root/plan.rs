//! Computes the placement table for a changed map. Pure. Runs in the proposer and never in
//! `apply`, which different builds may execute (I-PLACE, I-DET).

use placement::{Coding, TableChange};
use proto::command::{MapChange, Placed};
use proto::growth::GrowthChange;
use proto::layout::{Exclusions, LayoutChange};
use proto::map::{ClusterMap, DiskState};
use proto::regions::RegionChange;
use proto::restore::{Claim, Readmit};
use types::Profile;

/// What a table depends on besides the map.
#[derive(Clone, Copy, Debug)]
pub struct Terms<'a> {
    /// The hardware that must not hold slots.
    pub excluded: &'a Exclusions,
    /// The profile that chunks are being recoded from.
    pub former: Option<Profile>,
}

/// The placement table for a change already made in one region's `map`; `None` if it needs no update.
pub fn recompute_table(mut map: ClusterMap, change: &MapChange, terms: Terms<'_>) -> Option<Placed> {
    let (table, relaxed_count) = (map.table.clone(), map.relaxed_count);
    match change {
        MapChange::SetNodes { .. }
        | MapChange::RemoveNode { .. }
        | MapChange::SetOut { .. }
        | MapChange::RemoveDisk { .. } => {
            substitute(&mut map, terms);
            settle(&mut map, terms);
        }
        MapChange::RegisterDisks { .. }
        | MapChange::Readmit(Readmit { claim: Claim::Disks(_), .. })
        | MapChange::Regions(RegionChange::CreateIndex(..))
        | MapChange::Layout(_, LayoutChange::Apply { .. }) => rebalance(&mut map, terms),
        MapChange::Grow(GrowthChange::PgCount(count)) => {
            map.table = map.table.map(|table| placement::split(&table, *count));
            settle(&mut map, terms);
        }
        MapChange::Grow(GrowthChange::Profile(profile)) => {
            let (profiles, disks) = ((terms.former?, *profile), disks(&map, terms));
            map.table = Some(placement::widen(map.table.as_ref()?, profiles, &disks, map.epoch.next())?);
            // Moves nothing but counts the groups that break a rule.
            substitute(&mut map, terms);
        }
        MapChange::FinishSync { .. } => settle(&mut map, terms),
        MapChange::AddNode { .. }
        | MapChange::SetVoters { .. }
        | MapChange::ConfirmNode { .. }
        | MapChange::Regions(_)
        | MapChange::Layout(..)
        | MapChange::Readmit(_)
        | MapChange::Grow(GrowthChange::Partitions(..))
        | MapChange::RegisterStore { .. } => return None,
    }
    let is_same = map.table == table && map.relaxed_count == relaxed_count;
    map.table.filter(|_| !is_same).map(|table| Placed { table, relaxed_count: map.relaxed_count })
}

/// Runs after disks were marked out or back in: slots on disks that are out get substitutes.
fn substitute(map: &mut ClusterMap, terms: Terms<'_>) {
    let disks = disks(map, terms);
    if let Some(table) = &map.table {
        let change = placement::substitute(
            table,
            Coding { profile: map.profile, former: terms.former },
            &disks,
            map.epoch.next(),
        );
        accept(map, change);
    }
}

/// Runs after disks were added: builds the first table, or rebalances with the fewest moves.
fn rebalance(map: &mut ClusterMap, terms: Terms<'_>) {
    let disks = disks(map, terms);
    match &map.table {
        Some(table) => {
            let change = placement::rebalance(
                table,
                Coding { profile: map.profile, former: terms.former },
                &disks,
                map.epoch.next(),
            );
            accept(map, change);
        }
        // Too few disks for the profile: there is no table yet, and writes report that.
        None => {
            if let Ok(table) = placement::build(map.profile, map.pg_count, &disks) {
                assert_eq!(
                    table.pgs.len(),
                    usize::from(map.pg_count),
                    "the table covers every placement group"
                );
                // Changes nothing in a new table but reports how many groups had to break a rule.
                let change = placement::substitute(&table, map.profile, &disks, map.epoch.next());
                accept(map, change);
            }
        }
    }
}

/// Once all slots are backfilled and no disk is missing, rebalances with the fewest moves, so that returned
/// or recently added disks get their share. A balanced table is unchanged.
fn settle(map: &mut ClusterMap, terms: Terms<'_>) {
    // A cluster without a table gets its first as soon as enough disks are up.
    let Some(table) = &map.table else { return rebalance(map, terms) };
    let serving = |slot: &placement::PgSlot| slot.state == placement::SlotState::Serving;
    let backfilled = table.pgs.iter().flatten().all(serving);
    if backfilled && map.disks.iter().all(|(id, disk)| disk.is_out || map.is_readable(*id)) {
        rebalance(map, terms);
    }
}

/// Installs the table computed by `placement`.
fn accept(map: &mut ClusterMap, change: TableChange) {
    let groups = change.table.pgs.len();
    assert!(change.relaxed <= groups, "each relaxed group is counted once");
    assert!(
        map.table.as_ref().is_none_or(|before| before.pgs.len() == groups),
        "a change of the table neither adds nor loses groups (I-PLACE)"
    );
    map.relaxed_count = change.relaxed as u32;
    map.table = Some(change.table);
}

fn disks(map: &ClusterMap, terms: Terms<'_>) -> Vec<placement::Candidate> {
    map.disks
        .iter()
        .map(|(id, disk)| {
            let location = map.location(disk.node);
            placement::Candidate {
                id: *id,
                node: disk.node,
                zone: location.zone.to_owned(),
                rack: location.rack.to_owned(),
                weight: disk.capacity,
                // The first table omits unreachable disks; later ones wait for them.
                usable: disk.state <= DiskState::Full
                    && !terms.excluded.contains(*id, disk.node)
                    && (map.table.is_some() || map.is_live(*id)),
                is_full: disk.state.is_nearly_full(),
                down: disk.is_out,
            }
        })
        .collect()
}
