//! Selects a spare disk for a shard whose own disk is unavailable.

use std::collections::{BTreeMap, BTreeSet};

use types::{DiskId, PgId, Profile};

use crate::Candidate;
use crate::solver::spread;
use crate::topology::{Limits, Topology};

/// The spare candidates for one map.
#[derive(Clone, Debug)]
pub struct SpareSelector {
    limits: Limits,
    /// The most shards that a chunk can lose.
    parity_count: usize,
    disks: BTreeMap<DiskId, Domains>,
}

/// A disk's failure domains.
#[derive(Clone, Copy, Debug)]
struct Domains {
    node: usize,
    rack: usize,
    zone: usize,
    /// It can act as a spare.
    is_eligible: bool,
}

/// A chosen spare disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Spare {
    /// The disk's id.
    pub disk: DiskId,
    /// It satisfies all placement rules. Otherwise redundancy is reduced until the shard moves back.
    pub is_clean: bool,
}

impl SpareSelector {
    /// Builds the selector. `down` disks are currently unwritable, and `usable` ones can act as spares.
    pub fn new(profile: Profile, disks: &[Candidate]) -> Self {
        let map = Topology::new(profile, disks);
        let domains = |(at, disk): (usize, &&Candidate)| {
            let is_eligible = disk.usable && !disk.down;
            (
                disk.id,
                Domains { node: map.node_of[at], rack: map.rack_of[at], zone: map.zone_of[at], is_eligible },
            )
        };
        let disks = map.disks.iter().enumerate().map(domains).collect();
        Self { limits: map.limits, parity_count: profile.m.into(), disks }
    }

    /// The next spare for a slot, preferring one that satisfies the rules; `None` if none is left. `held`
    /// lists the disks with other shards of the chunk, and `tried` those that failed. Every coordinator makes
    /// the same choice.
    pub fn next(
        &self,
        pg: PgId,
        slot: u8,
        held: &BTreeSet<DiskId>,
        tried: &BTreeSet<DiskId>,
    ) -> Option<Spare> {
        let held_domains: Vec<Domains> =
            held.iter().filter_map(|disk| self.disks.get(disk)).copied().collect();
        // The limits give way to full disks and to nodes that are down, so an emptier node or zone counts beyond them.
        let crowding = |domains: &Domains| {
            let on_node = held_domains.iter().filter(|held| held.node == domains.node).count();
            let in_zone = held_domains.iter().filter(|held| held.zone == domains.zone).count();
            let in_rack = held_domains.iter().filter(|held| held.rack == domains.rack).count();
            let is_clean =
                on_node < self.limits.node && in_rack < self.limits.rack && in_zone < self.limits.zone;
            (!is_clean, on_node, in_zone >= self.parity_count)
        };
        let order = |disk: DiskId| spread((pg.0.into(), slot.into()), disk.0 as usize);
        let free = self
            .disks
            .iter()
            .filter(|(disk, domains)| domains.is_eligible && !held.contains(disk) && !tried.contains(disk));
        let ((breaks_rule, ..), _, disk) =
            free.map(|(disk, domains)| (crowding(domains), order(*disk), *disk)).min()?;
        Some(Spare { disk, is_clean: !breaks_rule })
    }
}

#[cfg(test)]
mod tests {
    use types::NodeId;

    use super::*;

    /// Two nodes in each of the zones a to d, with one disk each: 1 and 2 in a, and so on.
    fn spare_selector(down: &[u32]) -> SpareSelector {
        let disk = |id: u32| Candidate {
            id: DiskId(id),
            node: NodeId(id.into()),
            zone: char::from(b'a' + (id as u8 - 1) / 2).to_string(),
            rack: String::new(),
            weight: 1,
            usable: true,
            is_full: false,
            down: down.contains(&id),
        };
        SpareSelector::new(Profile { k: 4, m: 2 }, &(1..=8).map(disk).collect::<Vec<_>>())
    }

    fn set(disks: &[u32]) -> BTreeSet<DiskId> {
        disks.iter().copied().map(DiskId).collect()
    }

    /// All spares in their order, as `+` and the disk, or `-` where a rule is broken.
    #[track_caller]
    fn check(down: &[u32], held: &[u32], want: &str) {
        let (spare_selector, mut tried) = (spare_selector(down), BTreeSet::new());
        let mut found = Vec::new();
        while let Some(spare) = spare_selector.next(PgId(3), 1, &set(held), &tried) {
            found.push(format!("{}{}", if spare.is_clean { '+' } else { '-' }, spare.disk));
            tried.insert(spare.disk);
        }
        let mut sorted = found.clone();
        sorted.sort_by_key(|spare| spare.starts_with('-'));
        assert_eq!(found, sorted, "spares that break no rule come first");
        found.sort();
        assert_eq!(found.join(" "), want);
    }

    #[test]
    fn spares_break_no_rule_while_clean_ones_remain() {
        check(&[6], &[1, 2, 3, 4, 5], "+7 +8");
        check(&[5, 6], &[1, 2, 3, 4], "+7 +8");
        // At most two per zone.
        check(&[6], &[1, 3, 4, 5, 7], "+2 +8");
        check(&[6, 7], &[1, 2, 3, 4, 5], "+8");
        check(&[6, 7, 8], &[1, 2, 3, 4, 5], "");
        check(&[], &[1, 2, 3, 4, 5, 6, 7, 8], "");
    }

    #[test]
    fn groups_and_slots_have_spares_of_their_own() {
        let spare_selector = spare_selector(&[]);
        let first = |pg: u16, slot| spare_selector.next(PgId(pg), slot, &set(&[1]), &set(&[])).unwrap().disk;
        let found: BTreeSet<DiskId> = (0..50)
            .flat_map(|pg| (0..6).map(move |slot| (pg, slot)))
            .map(|(pg, slot)| first(pg, slot))
            .collect();
        assert_eq!(found, set(&[2, 3, 4, 5, 6, 7, 8]), "every disk serves as a spare");
    }
}
