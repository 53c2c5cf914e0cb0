//! The rules for adding, evacuating and removing regions. Pure and deterministic (I-DET).

use std::collections::BTreeSet;

use proto::location::is_domain_name;
use proto::map::{ClusterMap, Partition, PartitionKind};
use proto::regions::{CopyAudit, FIRST_REGION, REGION_COUNT_MAX, Region, RegionChange};
use proto::slots::SlotMap;
use types::{Error, NodeId, PartitionId, RegionId, ReplicaId, Result, counted};

/// Applies a change, except for the epoch and the placement tables. Discard the map after an error.
pub fn change_regions(map: &mut ClusterMap, change: &RegionChange) -> Result<()> {
    match change {
        RegionChange::Add { name, first } => add(map, name, first.as_deref())?,
        RegionChange::CreateIndex(id, founder) => create_index(map, *id, *founder)?,
        RegionChange::SetEvacuating(id, is_evacuating) => set_evacuating(map, *id, *is_evacuating)?,
        RegionChange::Remove { region, force } => remove(map, *region, *force)?,
        RegionChange::FinishAudit(revision, audit) => {
            if *revision == map.regions.revision {
                map.regions.audit = audit.clone();
            }
        }
        RegionChange::SetRoundTrips(id, times) => region_mut(map, *id)?.round_trips_ms.extend(times),
        RegionChange::SetHomes(homes) => {
            for (partition, id) in homes {
                map.partition(*partition)?;
                region_mut(map, *id)?;
            }
            map.regions.homes.extend(homes);
        }
    }
    Ok(())
}

/// `Invalid` unless a node may join with this region in its configuration. A typo must not put a distant node
/// into the first region.
pub fn check_region(map: &ClusterMap, name: &str) -> Result<()> {
    if map.regions.find(name).is_some()
        || !map.has_regions() && (name.is_empty() || first_name(map) == Some(name))
    {
        return Ok(());
    }
    Err(Error::invalid(match name {
        "" => "the cluster has regions: set the key `region` to one from `cloudsync admin region list`"
            .to_owned(),
        _ => format!(
            "the cluster has no region {name}: correct the key `region`, or run `cloudsync admin region add {name}`"
        ),
    }))
}

/// The region in the configuration of the oldest node.
fn first_name(map: &ClusterMap) -> Option<&str> {
    map.nodes.values().next().map(|node| node.location().region).filter(|name| !name.is_empty())
}

fn add(map: &mut ClusterMap, name: &str, first: Option<&str>) -> Result<()> {
    if let Some(bad) = [name].into_iter().chain(first).find(|name| !is_domain_name(name)) {
        return Err(Error::invalid(format!(
            "{bad:?} cannot name a region: use 1 to 63 characters from a-z A-Z 0-9 - _ ."
        )));
    }
    if !map.has_regions() {
        let unnamed = || Error::invalid("the existing nodes have no region: name it with --first");
        let name = first_name(map).or(first).ok_or_else(unnamed)?.to_owned();
        let (relaxed_count, index) = (std::mem::take(&mut map.relaxed_count), std::mem::take(&mut map.index));
        let region = Region { name, table: map.table.take(), relaxed_count, index, ..Region::default() };
        map.regions.all.insert(FIRST_REGION, region);
        map.regions.region_count = 1;
        map.regions.partition_count = map.partitions.len() as u32;
        map.regions.audit.regions = map.writable_regions();
    }
    if map.regions.find(name).is_some() {
        return Ok(());
    }
    if let Some((id, _)) = map.nodes.iter().find(|(_, node)| node.location().region == name) {
        return Err(Error::invalid(format!(
            "node {id} joined the first region under the name {name}: remove it first"
        )));
    }
    if map.regions.region_count == REGION_COUNT_MAX {
        return Err(Error::invalid(format!(
            "the cluster has had {REGION_COUNT_MAX} regions, which is the limit"
        )));
    }
    map.regions
        .all
        .insert(RegionId(map.regions.region_count), Region { name: name.to_owned(), ..Region::default() });
    map.regions.region_count += 1;
    Ok(())
}

fn create_index(map: &mut ClusterMap, id: RegionId, founder: ReplicaId) -> Result<()> {
    if map.store(id).is_ok() {
        return Ok(());
    }
    let count = map.stores().next().map_or(1, |store| store.partitions().len() as u32);
    let first = map.regions.partition_count;
    let ids = Vec::from_iter((first..first + count).map(PartitionId));
    let region = region_mut(map, id)?;
    (region.index, region.founder) = (SlotMap::shared_out(&ids), Some(founder));
    map.regions.partition_count += count;
    let partition = |id| Partition { id, kind: PartitionKind::Index, voters: vec![founder.node()] };
    map.partitions.extend(ids.into_iter().map(partition));
    Ok(())
}

fn set_evacuating(map: &mut ClusterMap, id: RegionId, is_evacuating: bool) -> Result<()> {
    if std::mem::replace(&mut region_mut(map, id)?.is_evacuating, is_evacuating) == is_evacuating {
        return Ok(());
    }
    if map.writable_regions().is_empty() {
        return Err(Error::conflict("no other region can take its content: add one first"));
    }
    map.regions.revision += 1;
    map.regions.audit = CopyAudit::default();
    Ok(())
}

fn remove(map: &mut ClusterMap, id: RegionId, force: bool) -> Result<()> {
    let Region { name, is_evacuating, table, .. } = region_mut(map, id)?.clone();
    let refuse = |why: String| Err(Error::conflict(format!("region {name} cannot be removed: {why}")));
    let nodes: BTreeSet<NodeId> = map.within(id).nodes.into_keys().collect();
    let index = map.index_of(id);
    if table.is_some() && !(is_evacuating && map.is_audited()) {
        return refuse(
            "evacuate it, and wait until `cloudsync admin region list` shows it as evacuated".to_owned(),
        );
    }
    if table.is_some() && map.regions.audit.missing > 0 && !force {
        let missing = counted(map.regions.audit.missing, "chunk");
        return refuse(format!(
            "{missing} could not be copied; `cloudsync admin region stranded` lists the files, and --force abandons them"
        ));
    }
    map.partitions.retain(|partition| !index.contains(&partition.id));
    if let Some(partition) =
        map.partitions.iter().find(|partition| partition.voters.iter().any(|voter| nodes.contains(voter)))
    {
        return refuse(format!(
            "it still votes in partition {}; wait, or add meta nodes elsewhere",
            partition.id
        ));
    }
    if let Some(node) = nodes.iter().find(|node| map.nodes[node].up) {
        return refuse(format!("node {node} is up; stop it first"));
    }
    map.nodes.retain(|node, _| !nodes.contains(node));
    map.disks.retain(|_, disk| !nodes.contains(&disk.node));
    map.regions.homes.retain(|_, home| *home != id);
    map.regions.all.remove(&id);
    if table.is_some() {
        map.regions.audit.missing = 0;
    }
    Ok(())
}

fn region_mut(map: &mut ClusterMap, id: RegionId) -> Result<&mut Region> {
    map.regions
        .all
        .get_mut(&id)
        .ok_or_else(|| Error::not_found(format!("there is no region {id} in the cluster")))
}
