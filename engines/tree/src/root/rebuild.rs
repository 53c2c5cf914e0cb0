//! Rewrites the root partition for a cluster that is rebuilt from its archive, on machines that hold nothing.
//!
//! The keys, the certificates of people and the settings stay. The nodes, disks and regions do not.

use std::collections::{BTreeMap, BTreeSet};

use kv::Read;
use proto::archive::{ArchiveLedger, ArchivePlace, ArchiveRetention};
use proto::command::{LEVEL_KEEP, NewNode};
use proto::growth::Growth;
use proto::map::{ClusterMap, NodeInfo, Partition, PartitionKind, ROOT};
use proto::slot_moves::SlotLedger;
use proto::slots::SlotMap;
use types::{Epoch, Identity, Millis, NodeId, PartitionId, Profile, Result};

use super::restore::{check_epoch, skip_versions};
use super::{certificates, change, growth, lineage, row};
use crate::draft::{At, Draft};
use crate::failure::Failure;
use crate::limits::{RESTORE_ID_GAP, id_floor};
use crate::restore::{Rewrites, rewrites_of};
use crate::row::load;

/// What the rebuilt cluster begins with.
#[derive(Clone, Debug)]
pub struct NewSite {
    /// Its first nodes, each with the tree partitions that it has loaded. The first has the root, and all other trees.
    pub nodes: Vec<(NewNode, BTreeSet<PartitionId>)>,
    /// See [`super::restored_epoch`].
    pub epoch: Epoch,
    /// Redundancy of every chunk. All content is stored anew, so it may differ from before.
    pub profile: Profile,
    /// Number of placement groups.
    pub pg_count: u16,
    /// The owners of the tree slots.
    pub tree: SlotMap,
    /// The archive that it comes from.
    pub source: ArchivePlace,
    /// How much it keeps if it goes on archiving there; `None` for a rehearsal.
    pub retention: Option<ArchiveRetention>,
    /// The time of the restore.
    pub now: Millis,
}

/// The rebuilt cluster's map, and the changes to the root's rows.
pub fn rebuilt_root(newest: &dyn Read, site: NewSite) -> Result<(ClusterMap, Rewrites)> {
    check_epoch(site.epoch)?;
    let mut draft = Draft::new(newest, At { index: 0, time: site.now, level: crate::level(newest)? });
    let map = rewrite(&mut draft, site).map_err(Failure::into_error)?;
    map.check()?;
    Ok((map, rewrites_of(&draft)?))
}

fn rewrite(draft: &mut Draft<'_>, site: NewSite) -> Result<ClusterMap, Failure> {
    let old = super::registry(draft)?;
    for node in old.map.nodes.keys() {
        certificates::revoke_all_of(draft, &Identity::Node(*node))?;
    }
    let first = old.node_count + RESTORE_ID_GAP + 1;
    let nodes = Vec::from_iter((first..).map(NodeId).take(site.nodes.len()));
    let map = new_map(&old.map, &nodes, &site);
    draft.put(row::MAP, &map);
    draft.put(row::NODE_COUNT, &(first + nodes.len() as u64 - 1));
    draft.put(row::DISK_COUNT, &(old.disk_count + RESTORE_ID_GAP));
    [row::UNCLAIMED, row::LAYOUT, row::GC_LEDGER].into_iter().for_each(|key| draft.delete(key));
    let growth = Growth { splits: growth::adopt_empty(&map), ..Growth::default() };
    if growth != old.growth {
        draft.put(row::GROWTH, &growth);
    }
    let moves: SlotLedger = load(draft, row::SLOT_LEDGER)?.unwrap_or_default();
    draft.put(row::SLOT_LEDGER, &SlotLedger { current: None, failure: None, switched: site.epoch, ..moves });
    let target = site.retention.map(|retention| (site.source.clone(), retention));
    match target {
        Some(_) => draft.delete(row::REHEARSAL),
        None => {
            draft.at.level = draft.at.level.max(LEVEL_KEEP);
            draft.put(row::REHEARSAL, &site.now.0);
        }
    }
    lineage::record_start(draft)?;
    draft.put(row::ARCHIVE, &ArchiveLedger { target, source: Some(site.source), drills: Vec::new() });
    skip_versions(draft, id_floor(site.epoch))?;
    Ok(map)
}

/// The root and the tree partitions keep their ids. The index has those in between, and at least as many as one region had.
fn new_map(old: &ClusterMap, nodes: &[NodeId], site: &NewSite) -> ClusterMap {
    let owners = site.tree.ranges.iter().map(|range| range.partition);
    let trees = BTreeSet::from_iter(old.of_kind(PartitionKind::Tree).chain(owners));
    let index_count = old.stores().next().map_or(1, |store| store.partitions().len());
    let last = trees.last().map_or(0, |id| id.0).max((trees.len() + index_count) as u32);
    let partition = |id| {
        let kind = match id {
            ROOT => PartitionKind::Root,
            id if trees.contains(&id) => PartitionKind::Tree,
            _ => PartitionKind::Index,
        };
        let at = match kind {
            PartitionKind::Index => id.0 as usize % nodes.len(),
            _ => site.nodes.iter().position(|(_, loaded)| loaded.contains(&id)).unwrap_or(0),
        };
        Partition { id, kind, voters: vec![nodes[at]] }
    };
    let partitions = Vec::from_iter((0..=last).map(PartitionId).map(partition));
    let index = partitions.iter().filter(|partition| partition.kind == PartitionKind::Index);
    let index = Vec::from_iter(index.map(|partition| partition.id));
    let info = |(node, _): &(NewNode, _)| NodeInfo { up: true, confirmed: true, ..change::node(node) };
    ClusterMap {
        epoch: site.epoch,
        profile: site.profile,
        pg_count: site.pg_count,
        nodes: nodes.iter().copied().zip(site.nodes.iter().map(info)).collect(),
        disks: BTreeMap::new(),
        table: None,
        relaxed_count: 0,
        regions: Default::default(),
        tree: site.tree.clone(),
        index: SlotMap::shared_out(&index),
        partitions,
        ..*old
    }
}
