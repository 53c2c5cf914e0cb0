//! Evaluates cluster health from the root partition's status. Pure.
//!
//! Owns: the definitions of degraded and complete, identifying partition leaders, and the wording of
//! findings.
//! Knows nothing of: how the status was fetched.

mod disks;
mod groups;
mod spread;

use placement::{PgSlot, SlotState};
use proto::backup::BackupStatus;
use proto::cluster::ClusterStatus;
use proto::index::IndexStats;
use proto::map::ClusterMap;
use proto::overload::Slowdown;
use types::limits::CLOCK_SKEW_WARNING_MS;
use types::{DiskId, Epoch, NodeId, counted};

use crate::limits::{BACKUP_FAILURE_COUNT_MAX, BACKUP_OVERDUE_MS_MAX};

pub use disks::{disk_problem, disk_report, disk_trouble, node_disk_problems, storm};
pub use groups::{ReplicaStatus, leader, may_vote, may_vote_on_files, replicas};

/// A cluster's problems and informational notes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Health {
    /// Each makes the cluster degraded.
    pub problems: Vec<String>,
    /// Informational; no action is needed.
    pub notes: Vec<String>,
}

/// Slots of the placement table by state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Slots {
    /// Slots whose disk has all their shards.
    pub serving: u64,
    /// Slots being backfilled.
    pub syncing: u64,
    /// Slots whose disk is down and has no substitute.
    pub offline: u64,
}

impl Health {
    /// Evaluates a cluster's status.
    pub fn of(status: &ClusterStatus) -> Self {
        let map = &status.map;
        let mut health = Self::default();
        health.problems.extend(map.nodes.keys().filter_map(|id| node_problem(status, *id)));
        health.problems.extend(map.nodes.keys().flat_map(|id| meta_problems(status, *id)));
        health.notes.extend(map.nodes.keys().flat_map(|id| meta_notes(status, *id)));
        health.problems.extend(groups::problems(status));
        health.problems.extend(clock_problems(status));
        health.problems.extend(map.nodes.keys().flat_map(|id| node_disk_problems(status, *id)));
        health.problems.extend(map.disks.keys().filter_map(|id| disk_problem(status, *id)));
        health.problems.extend(disks::storm(map));
        match map.has_regions() {
            true => health.judge_regions(map),
            false => health.judge_placement(map),
        }
        health
    }

    /// Adds findings from the chunk index statistics.
    pub fn judge_chunks(&mut self, stats: &IndexStats) {
        let IndexStats { displaced, thin, lost, .. } = *stats;
        if lost > 0 {
            self.problems.push(format!(
                "{} cannot be read: `cloudsync admin lost list` shows the files; upload them again to repair them",
                counted(lost, "chunk")
            ));
        }
        if thin > 0 {
            self.problems.push(format!("{} having lost shards rebuilt", counted(thin, "chunk")));
        }
        if displaced > thin {
            let rest = counted(displaced - thin, "chunk");
            self.notes.push(format!("{rest} with shards on spare disks: these are being moved back"));
        }
    }

    /// Adds findings from the state of the automatic backups.
    pub fn judge_backups(&mut self, backups: &BackupStatus) {
        self.problems.extend(backup_problem(backups));
    }

    /// Adds findings from the state of the archive.
    pub fn judge_archive(&mut self, archive: &proto::archive::ArchiveStatus) {
        self.problems.extend(archive.problems());
        let fetching = |source| format!("some content is only in the archive {source}, and is being fetched");
        self.notes.extend(archive.source.as_ref().map(fetching));
    }

    /// Notes whom overloaded nodes are slowing down.
    pub fn judge_slowdowns(&mut self, reports: &[(NodeId, Vec<Slowdown>)]) {
        for (node, slowdowns) in reports {
            for same in slowdowns.chunk_by(|one, next| one.shortage == next.shortage) {
                let who = Vec::from_iter(same.iter().map(|it| format!("{} ({} refused)", it.who, it.count)));
                let (cause, who) = (same[0].shortage.describe(), who.join(", "));
                self.notes.push(format!("node {node} {cause}, and is slowing down {who}"));
            }
        }
    }

    /// Whether no operator action is needed.
    pub fn is_good(&self) -> bool {
        self.problems.is_empty()
    }

    fn judge_regions(&mut self, map: &ClusterMap) {
        for (id, region) in &map.regions.all {
            let mut own = Self::default();
            match map.store(*id) {
                Ok(store) if store.is_up() => own.judge_placement(&map.within(*id)),
                Ok(_) => own.problems.push(
                    "it is down; `cloudsync admin region stranded` lists the files that need it".to_owned(),
                ),
                Err(_) => own.problems.push("it has no meta node yet".to_owned()),
            }
            let named = |line| format!("region {}: {line}", region.name);
            self.problems.extend(own.problems.into_iter().map(named));
            self.notes.extend(own.notes.into_iter().map(named));
        }
        if !map.is_audited() {
            self.notes.push("the regions have changed: existing content is being copied, and may be in only one until then".to_owned());
        }
        self.problems.extend(missing_chunks(map));
        match map.writable_regions().len() {
            1 => self.notes.push("only one region takes content, so nothing gets a second copy".to_owned()),
            2 => self
                .notes
                .push("only two regions are in use: losing either stops writes; add a third".to_owned()),
            _ => {}
        }
    }

    fn judge_placement(&mut self, map: &ClusterMap) {
        if map.table.is_none() {
            self.problems.push(format!(
                "the cluster has {}, its profile {} needs {}: files cannot be stored until disks are added",
                counted(map.disks.len() as u64, "disk"),
                map.profile,
                map.profile.n()
            ));
        }
        let slots = Slots::of(map);
        if slots.syncing > 0 && is_checking_restore(map) {
            self.problems.push(format!(
                "restored from a backup: {} not compared with the chunk index yet, so files may be missing; start all \
                 nodes, including those that joined after the backup",
                counted(slots.syncing, "slot")
            ));
        } else if slots.syncing > 0 {
            self.problems.push(format!(
                "{} being filled: redundancy is being restored",
                counted(slots.syncing, "slot")
            ));
        }
        if slots.offline > 0 {
            self.problems.push(format!(
                "{} on disks that are down, with no disk to take their place: bring nodes back or add some",
                counted(slots.offline, "slot")
            ));
        }
        spread::judge(map, &mut self.problems, &mut self.notes);
    }
}

/// Why the automatic backups need attention, if they do.
pub fn backup_problem(backups: &BackupStatus) -> Option<String> {
    match &backups.problem {
        Some(problem) if backups.failure_count > BACKUP_FAILURE_COUNT_MAX => {
            Some(format!("automatic backups are failing: {problem}"))
        }
        _ => (backups.overdue_ms > BACKUP_OVERDUE_MS_MAX).then(|| {
            let hours = backups.overdue_ms / 3_600_000;
            format!("the automatic backup has not finished in {hours} h: check its destination, `gc.backups`")
        }),
    }
}

/// Reports the chunks that the last audit of the regions could not find.
pub fn missing_chunks(map: &ClusterMap) -> Option<String> {
    (map.regions.audit.missing > 0).then(|| {
        format!(
            "{} could not be found in any reachable region: `cloudsync admin region stranded` lists the files; upload \
             them again to repair them",
            counted(map.regions.audit.missing, "chunk")
        )
    })
}

impl Slots {
    /// Counts the slots in a map's placement table.
    pub fn of(map: &ClusterMap) -> Self {
        let mut slots = Self::default();
        for slot in map.placement_groups().flatten() {
            match slot.state {
                SlotState::Serving => slots.serving += 1,
                SlotState::Syncing => slots.syncing += 1,
                SlotState::Offline => slots.offline += 1,
            }
        }
        slots
    }

    /// Counts the slots of one disk, whatever their state.
    pub fn on_disk(map: &ClusterMap, disk: DiskId) -> u64 {
        let slots = map.placement_groups().flatten();
        slots.filter(|slot| slot.disk == disk).count() as u64
    }
}

/// Whether some slots are still as a restore has left them.
fn is_checking_restore(map: &ClusterMap) -> bool {
    let start = Epoch(map.epoch.history() * Epoch::HISTORY_SPAN);
    map.epoch.is_restored() && map.placement_groups().flatten().any(|slot| slot.since == start)
}

/// The number of placement groups whose chunks could be lost without the index knowing: too few of their slots are on
/// disks that respond and have been compared with the index.
pub fn unchecked_groups(map: &ClusterMap) -> u64 {
    let is_checked = |slot: &&PgSlot| match slot.state {
        SlotState::Serving => map.is_readable(slot.disk),
        // After a restore, the previous holder may never have been compared.
        _ => !map.epoch.is_restored() && slot.previous.is_some_and(|previous| map.is_readable(previous)),
    };
    let groups = map.placement_groups();
    groups.filter(|slots| slots.iter().filter(is_checked).count() < map.profile.k.into()).count() as u64
}

/// The expected size of a complete cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Complement {
    /// Number of nodes that are up.
    pub nodes: usize,
    /// Number of disks that accept writes.
    pub disks: usize,
    /// Number of voters per partition. With regions, the count follows from their meta nodes instead.
    pub voters: usize,
}

/// Lists what the cluster lacks; empty if it is complete.
pub fn missing(status: &ClusterStatus, want: Complement) -> Vec<String> {
    let map = &status.map;
    let mut missing = Vec::new();
    let mut need = |found: usize, want: usize, what: &str| {
        if found < want {
            missing.push(format!("{found} of {want} {what}"));
        }
    };
    need(map.nodes.values().filter(|node| node.up).count(), want.nodes, "nodes up");
    need(map.disks.keys().filter(|id| map.is_live(**id)).count(), want.disks, "disks writable");
    let slots = Slots::of(map);
    match (map.has_tables(), slots.syncing + slots.offline) {
        (false, _) => missing.push(format!("{} disks, {} needed", map.disks.len(), map.profile.n())),
        (true, 0) => {}
        (true, count) => missing.push(format!("{} to fill", counted(count, "slot"))),
    }
    missing.extend(groups::without_voters(map, want.voters));
    missing.extend(groups::problems(status));
    missing
}

/// Why a node is not healthy; `None` when it is, or is not in the map.
pub fn node_problem(status: &ClusterStatus, id: NodeId) -> Option<String> {
    let node = status.map.nodes.get(&id)?;
    if node.up {
        return None;
    }
    let known = status.nodes.get(&id);
    let silence = match known.and_then(|n| n.silent_ms) {
        _ if known.is_some_and(|n| n.has_other_protocol) => {
            format!("it runs a release with another protocol: install CloudSync {} on it", proto::RELEASE)
        }
        Some(ms) => format!("silent for {} s", ms / 1000),
        None => "not heard from since the leader started listening".to_owned(),
    };
    let disks = disks::node_wait(status, id).map(|waiting| format!("; its disks are {waiting}"));
    let disks = disks.unwrap_or_default();
    Some(format!("node {id} ({}, {}) is down: {silence}{disks}", node.zone, node.native))
}

/// Reports nodes whose clocks deviate from the majority.
fn clock_problems(status: &ClusterStatus) -> Vec<String> {
    let is_up = |id: &NodeId| status.map.nodes.get(id).is_some_and(|node| node.up);
    let reporting = status.nodes.iter().filter(|(id, node)| is_up(id) && node.last.is_some());
    let mut clocks: Vec<(i64, NodeId)> = reporting.map(|(id, node)| (node.ahead_ms, *id)).collect();
    clocks.sort_unstable();
    let Some(&(median, _)) = clocks.get(clocks.len() / 2) else { return Vec::new() };
    let offsets = clocks.into_iter().map(|(ahead_ms, id)| (ahead_ms.saturating_sub(median), id));
    let problem = |(ms, id): (i64, NodeId)| {
        let (seconds, which) = (ms.unsigned_abs() / 1000, if ms < 0 { "behind" } else { "ahead of" });
        format!(
            "the clock of node {id} is {seconds} s {which} the others: set it, or its requests may be rejected"
        )
    };
    offsets.filter(|(ms, _)| ms.unsigned_abs() > CLOCK_SKEW_WARNING_MS.unsigned_abs()).map(problem).collect()
}

/// Metadata problems that a node reports about itself.
pub fn meta_problems(status: &ClusterStatus, id: NodeId) -> Vec<String> {
    let last = status.nodes.get(&id).and_then(|node| node.last.as_ref());
    let Some(last) = last.filter(|_| status.map.nodes.get(&id).is_some_and(|node| node.up)) else {
        return Vec::new();
    };
    let silent = last.partitions.iter().filter(|report| !report.problem.is_empty());
    let silent = silent
        .map(|report| format!("partition {} on node {id} does not serve: {}", report.id, report.problem));
    let store = (!last.store_problem.is_empty())
        .then(|| format!("the metadata store of node {id} {}", last.store_problem));
    store.into_iter().chain(silent).collect()
}

fn meta_notes(status: &ClusterStatus, id: NodeId) -> Vec<String> {
    let last = status.nodes.get(&id).and_then(|node| node.last.as_ref());
    last.iter().flat_map(|last| &last.store_notes).map(|note| format!("node {id}: {note}")).collect()
}

#[cfg(test)]
mod tests;
