//! Previews a change of profile. Pure.

use std::collections::BTreeMap;

use kv::Read;
use placement::Table;
use proto::command::MapChange;
use proto::growth::GrowthChange;
use proto::map::ClusterMap;
use types::{Error, NodeId, Profile, Result, counted};

use super::change::Registry;
use super::plan::{Terms, recompute_table};
use crate::failure::Failure;

/// Refuses a profile for which a region has too few disks, or, without `force`, with which fewer of its nodes or zones
/// may fail than now, or a node's failure would begin to stop writes.
pub fn check_profile(state: &dyn Read, profile: Profile, force: bool) -> Result<()> {
    let mut registry = super::registry(state).map_err(Failure::into_error)?;
    let (former, change) = (registry.map.profile, MapChange::Grow(GrowthChange::Profile(profile)));
    registry.change(&change)?;
    let Registry { map, layout, .. } = registry;
    for store in map.stores().filter(|_| profile != former) {
        let Some(before) = store.table else { continue };
        let place = match map.has_regions() {
            true => format!("region {}", map.regions.name(store.region)),
            false => "the cluster".to_owned(),
        };
        let terms = Terms { excluded: &layout.applied, former: Some(former) };
        let after = recompute_table(map.within(store.region), &change, terms).ok_or_else(|| {
            Error::conflict(format!(
                "{profile} needs {} disks with room, and {place} has fewer: add disks",
                profile.n()
            ))
        })?;
        // A write needs one shard more than a read.
        let (left, needed) = (map.within(store.region).disks_without_a_node(), profile.write_quorum());
        if !force && left < needed && left > former.k.into() {
            return Err(Error::conflict(format!(
                "{profile} needs {needed} disks for writing, and {place} has {left} while its largest node is down: add \
                 disks or nodes (--force overrides this)"
            )));
        }
        let domains: [(&str, &dyn Fn(NodeId) -> String); 2] =
            [("node", &|node| node.to_string()), ("zone", &|node| map.location(node).zone.to_owned())];
        for (name, domain_of) in domains.into_iter().filter(|_| !force) {
            let now = tolerance(&map, (before, former), domain_of);
            let then = tolerance(&map, (&after.table, profile), domain_of);
            if then < now {
                return Err(Error::conflict(format!(
                    "{place} survives the loss of {} with {former}, but only of {then} with {profile}: add {name}s \
                     (--force overrides this)",
                    counted(now, name)
                )));
            }
        }
    }
    Ok(())
}

/// How many failure domains may fail without losing a stripe.
fn tolerance(
    map: &ClusterMap,
    (table, profile): (&Table, Profile),
    domain_of: &dyn Fn(NodeId) -> String,
) -> u64 {
    let of_group = |slots: &Vec<placement::PgSlot>| {
        let mut shares = BTreeMap::<String, u8>::new();
        for disk in slots.iter().filter_map(|slot| map.disks.get(&slot.disk)) {
            *shares.entry(domain_of(disk.node)).or_default() += 1;
        }
        let (mut shares, mut left) = (Vec::from_iter(shares.into_values()), Some(profile.m));
        shares.sort();
        let fits = |share: &&u8| {
            left = left.and_then(|left| left.checked_sub(**share));
            left.is_some()
        };
        shares.iter().rev().take_while(fits).count() as u64
    };
    table.pgs.iter().map(of_group).min().unwrap_or_default()
}
