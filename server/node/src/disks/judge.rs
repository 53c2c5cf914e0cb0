//! Decides what to do with a node's disks: observations and records in, actions and reports out.
//!
//! Owns: mapping directories to disks, what may be formatted, what counts as missing, and the messages
//! (I-DISK).
//! Knows nothing of: directory probing, disk opening. Pure and deterministic.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use proto::map::{ClusterMap, DiskState};
use segments::DiskIdentity;
use types::{ClusterId, DiskId, DiskUuid, Epoch, NodeId};

use super::record::Record;

/// Status of a healthy disk that is not serving yet.
pub const OPENING: &str = "is being opened";

/// The result of probing a directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding {
    /// There is no such directory.
    Absent,
    /// The directory is empty.
    Empty,
    /// A disk, identified by its superblocks.
    Disk(DiskIdentity),
    /// Unusable, for this reason.
    Unusable(String),
    /// Unknown, because the probe hangs.
    Silent,
}

/// The node's current use of a directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Use {
    /// A disk there is being opened.
    Opening,
    /// This disk is open.
    Open(DiskUuid),
    /// Opening failed, with the reason.
    Failed(String),
}

/// All inputs of the decision.
#[derive(Clone, Copy, Debug)]
pub struct Facts<'a> {
    /// The cluster that owns the disks.
    pub cluster: ClusterId,
    /// The node that owns the disks.
    pub node: NodeId,
    /// The persisted disk record.
    pub record: &'a Record,
    /// Probe results by directory; omits those not yet probed.
    pub findings: &'a BTreeMap<PathBuf, Finding>,
    /// The current use of each directory.
    pub uses: &'a BTreeMap<PathBuf, Use>,
    /// Where each directory is, after resolving symlinks and `..`. Omits those not yet probed.
    pub places: &'a BTreeMap<PathBuf, PathBuf>,
    /// Disks that a restored cluster has declined to take in, and the epoch at which it did.
    pub declined: &'a BTreeMap<DiskUuid, Epoch>,
    /// The newest map that the node has.
    pub map: &'a ClusterMap,
}

/// A disk that is not open.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Away {
    /// Missing or failed.
    pub state: DiskState,
    /// The cause and the remedy.
    pub why: String,
    /// Its current or last known path.
    pub path: PathBuf,
}

/// The actions to take and the problems to report.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Judgement {
    /// Directories with a disk to open.
    pub open: BTreeMap<PathBuf, DiskUuid>,
    /// Directories to format.
    pub format: BTreeSet<PathBuf>,
    /// Directories whose disk is to be transferred from another node.
    pub take: BTreeMap<PathBuf, DiskIdentity>,
    /// Directories with a disk that a restored cluster lacks and is to be asked about.
    pub claim: BTreeMap<PathBuf, (DiskId, DiskUuid)>,
    /// Directories whose disk is open and must be closed.
    pub close: BTreeSet<PathBuf>,
    /// Disks that are not open.
    pub away: BTreeMap<DiskId, Away>,
    /// Disks that the cluster has removed, or given to another node.
    pub forget: BTreeSet<DiskUuid>,
    /// Other problems.
    pub problems: Vec<String>,
}

/// Evaluates all directories and known disks.
pub fn judge(facts: &Facts<'_>) -> Judgement {
    let findings = facts.without_aliases();
    let facts = Facts { findings: &findings, ..*facts };
    let mut judgement = Judgement::default();
    let found = facts.found(&mut judgement);
    facts.judge_uses(&mut judgement);
    facts.judge_directories(&found, &mut judgement);
    facts.judge_disks(&found, &mut judgement);
    facts.judge_unrecorded(&mut judgement);
    if found.is_empty() && judgement.format.is_empty() && judgement.take.is_empty() && facts.is_fully_probed()
    {
        let why = "no disk was found: mount one, or add another with `cloudsync admin disk adopt`";
        judgement.problems.push(why.to_owned());
    }
    judgement
}

impl Facts<'_> {
    /// The findings under one spelling of each directory: the one in use, or else the one on record.
    fn without_aliases(&self) -> BTreeMap<PathBuf, Finding> {
        let rank = |path: &PathBuf| {
            let is_known = self.record.disks.values().any(|disk| disk.path == *path);
            (!self.uses.contains_key(path), !is_known, !self.record.seen.contains_key(path), path.clone())
        };
        let is_alias = |path: &PathBuf| {
            let mut others = self.places.iter().filter(|(_, place)| *place == self.place(path));
            others.any(|(other, _)| rank(other) < rank(path))
        };
        let findings = self.findings.iter().filter(|(path, _)| !is_alias(path));
        findings.map(|(path, finding)| (path.clone(), finding.clone())).collect()
    }

    fn place<'p>(&'p self, path: &'p Path) -> &'p Path {
        self.places.get(path).map_or(path, PathBuf::as_path)
    }

    fn is_fully_probed(&self) -> bool {
        !self.findings.values().any(|finding| *finding == Finding::Silent)
            && self.record.disks.values().all(|disk| self.findings.contains_key(&disk.path))
    }

    /// The directory of each present disk. If two hold the same disk, uses the previously known one or
    /// neither.
    fn found(&self, judgement: &mut Judgement) -> BTreeMap<DiskUuid, &Path> {
        let mut claims: BTreeMap<DiskUuid, Vec<&Path>> = BTreeMap::new();
        for (path, finding) in self.findings {
            if let Finding::Disk(identity) = finding
                && identity.cluster == self.cluster
                && identity.node == self.node
            {
                claims.entry(identity.uuid).or_default().push(path);
            }
        }
        let mut found = BTreeMap::new();
        for (uuid, paths) in claims {
            let is_open = |path: &&&Path| self.uses.get(**path) == Some(&Use::Open(uuid));
            let is_known =
                |path: &&&Path| self.record.disks.get(&uuid).is_some_and(|disk| disk.path == ***path);
            let first = paths.iter().find(is_open).or_else(|| paths.iter().find(is_known));
            let first = first.or(paths.first().filter(|_| paths.len() == 1)).copied();
            found.extend(first.map(|first| (uuid, first)));
            for copy in paths.iter().filter(|path| Some(**path) != first) {
                let other = first.or(paths.iter().copied().find(|path| path != copy));
                let other = other.expect("a copy implies a second path").display();
                let copy = copy.display();
                judgement.problems.push(format!(
                    "{copy} is a copy of the disk in {other}, or a second mount of it: unmount one of them, or take \
                     it out of `disks`"
                ));
            }
        }
        found
    }

    /// Checks that each open disk is still in its directory.
    fn judge_uses(&self, judgement: &mut Judgement) {
        for (path, used) in self.uses {
            let Use::Open(uuid) = used else { continue };
            let is_there = match self.findings.get(path) {
                // It may have been forgotten while it was being opened.
                Some(Finding::Disk(identity)) => {
                    identity.uuid == *uuid && identity.node == self.node && !self.was_removed(identity)
                }
                Some(Finding::Absent | Finding::Empty) => false,
                Some(Finding::Unusable(why)) => {
                    let problem = format!("the disk in {} will not open again: {why}", path.display());
                    judgement.problems.push(problem);
                    true
                }
                Some(Finding::Silent) | None => true,
            };
            if !is_there || self.is_gone(*uuid) {
                judgement.close.insert(path.clone());
            }
        }
    }

    fn judge_directories(&self, found: &BTreeMap<DiskUuid, &Path>, judgement: &mut Judgement) {
        for (path, finding) in self.findings {
            let used = self.uses.get(path);
            if matches!(used, Some(Use::Opening)) {
                continue;
            }
            let problem = match finding {
                Finding::Disk(identity) => self.judge_identity(path, identity, found, judgement),
                Finding::Absent | Finding::Empty => {
                    self.judge_empty_directory(path, finding, found, judgement)
                }
                Finding::Unusable(why) if self.last_in(path, found).is_none() && used.is_none() => {
                    Some(why.clone())
                }
                Finding::Unusable(_) | Finding::Silent => None,
            };
            judgement.problems.extend(problem.map(|problem| format!("{}: {problem}", path.display())));
        }
    }

    fn judge_identity(
        &self,
        path: &Path,
        identity: &DiskIdentity,
        found: &BTreeMap<DiskUuid, &Path>,
        judgement: &mut Judgement,
    ) -> Option<String> {
        let DiskIdentity { cluster, uuid, node, .. } = identity;
        if *cluster != self.cluster {
            return Some(format!("belongs to cluster {cluster}, not {}: use another disk", self.cluster));
        }
        let failure = match self.uses.get(path) {
            Some(Use::Failed(why)) => Some(why.clone()),
            _ => None,
        };
        if *node != self.node {
            if self.record.adopted.get(path) == Some(uuid) {
                judgement.take.insert(path.to_owned(), *identity);
                return failure;
            }
            return Some(format!(
                "belongs to node {node}, not {}: put it back, or when that node is gone `cloudsync admin disk adopt` it",
                self.node
            ));
        }
        if found.get(uuid) != Some(&path) || matches!(self.uses.get(path), Some(Use::Open(_))) {
            return None;
        }
        if self.is_gone(*uuid) || self.was_removed(identity) {
            return Some(self.judge_removed(path, identity, judgement));
        }
        match failure {
            None => drop(judgement.open.insert(path.to_owned(), *uuid)),
            // A disk with an id reports its own problem.
            Some(why) if self.id(*uuid).is_none() => return Some(why),
            Some(_) => {}
        }
        None
    }

    /// Formats a directory without a disk, unless it has held one before.
    fn judge_empty_directory(
        &self,
        path: &Path,
        finding: &Finding,
        found: &BTreeMap<DiskUuid, &Path>,
        judgement: &mut Judgement,
    ) -> Option<String> {
        let last = self.record.seen.get(path).filter(|_| !self.record.cleared.contains(path));
        let Some(last) = last else {
            if let Some(outer) = self.outer(path) {
                return Some(format!(
                    "is inside {}, which is another disk, so both would fail together: use a separate directory",
                    outer.display()
                ));
            }
            match self.uses.get(path) {
                None => drop(judgement.format.insert(path.to_owned())),
                Some(Use::Failed(why)) => return Some(why.clone()),
                Some(_) => {}
            }
            return None;
        };
        let is_accounted_for = found.contains_key(last) || self.is_owned(*last);
        if is_accounted_for || *finding == Finding::Absent {
            return None;
        }
        Some(
            "is empty, but previously held a disk: `cloudsync admin disk adopt` formats it as a new one"
                .to_owned(),
        )
    }

    /// The disk directory that contains this one, if any.
    fn outer(&self, path: &Path) -> Option<&Path> {
        let contains = |other: &Path| other != path && self.place(path).starts_with(self.place(other));
        let others = self.findings.iter().filter(|(other, _)| contains(other));
        let is_disk = |(other, finding): &(&PathBuf, &Finding)| {
            matches!(finding, Finding::Disk(_) | Finding::Empty) || self.record.seen.contains_key(*other)
        };
        others.filter(is_disk).map(|(other, _)| other.as_path()).next()
    }

    /// Reports every known disk that was not found as missing.
    fn judge_disks(&self, found: &BTreeMap<DiskUuid, &Path>, judgement: &mut Judgement) {
        for (uuid, known) in &self.record.disks {
            let is_open = self
                .uses
                .iter()
                .any(|(path, used)| *used == Use::Open(*uuid) && !judgement.close.contains(path));
            if is_open {
                continue;
            }
            if self.is_gone(*uuid) {
                judgement.forget.insert(*uuid);
                continue;
            }
            let Some(id) = self.id(*uuid) else { continue };
            let path = found.get(uuid).copied().unwrap_or(&known.path);
            let (state, why) = match (found.contains_key(uuid), self.uses.get(path)) {
                (true, Some(Use::Failed(why))) => (DiskState::Failed, why.clone()),
                (true, _) | (_, Some(Use::Opening)) => (DiskState::Missing, OPENING.to_owned()),
                (false, _) => self.absence(id, path),
            };
            judgement.away.insert(id, Away { state, why, path: path.to_owned() });
        }
    }

    /// Reports disks as missing that only the map gives to this node, as after a restore into an empty data directory.
    fn judge_unrecorded(&self, judgement: &mut Judgement) {
        let is_found = |uuid| {
            self.findings.values().any(|found| matches!(found, Finding::Disk(disk) if disk.uuid == uuid))
        };
        for (id, disk) in self.map.disks.iter().filter(|(_, disk)| disk.node == self.node) {
            if !self.record.disks.contains_key(&disk.uuid) && !is_found(disk.uuid) && self.is_idle() {
                let why = format!(
                    "is in none of the node's directories: add it with `cloudsync admin disk adopt`, or if it is \
                     permanently lost run `cloudsync admin disk remove-lost {id}`"
                );
                judgement.away.insert(*id, Away { state: DiskState::Missing, why, path: PathBuf::new() });
            }
        }
    }

    /// Whether all directories have been probed, and none is being opened.
    fn is_idle(&self) -> bool {
        self.is_fully_probed() && !self.uses.values().any(|used| *used == Use::Opening)
    }

    /// Why a disk is not at its last known path.
    fn absence(&self, id: DiskId, path: &Path) -> (DiskState, String) {
        let advice =
            format!("mount it, or if it is permanently lost run `cloudsync admin disk remove-lost {id}`");
        let copies = self.findings.values().filter(|finding| match finding {
            Finding::Disk(identity) => self.id(identity.uuid) == Some(id) && identity.node == self.node,
            _ => false,
        });
        if copies.count() > 1 {
            return (
                DiskState::Missing,
                "several directories contain this disk: keep only one of them".to_owned(),
            );
        }
        match self.findings.get(path) {
            None => (DiskState::Missing, "has not been found yet".to_owned()),
            Some(Finding::Absent) => (DiskState::Missing, format!("its directory is not there: {advice}")),
            Some(Finding::Empty) => (DiskState::Missing, format!("its directory is empty: {advice}")),
            Some(Finding::Disk(_)) => (DiskState::Missing, format!("another disk is in its place: {advice}")),
            Some(Finding::Unusable(why)) => (DiskState::Failed, why.clone()),
            Some(Finding::Silent) => (DiskState::Failed, "does not answer".to_owned()),
        }
    }

    /// The disk that was last seen in a directory, unless it is elsewhere.
    fn last_in(&self, path: &Path, found: &BTreeMap<DiskUuid, &Path>) -> Option<DiskUuid> {
        let mut last = self.record.disks.iter().filter(|(uuid, known)| {
            known.path == path && !found.contains_key(uuid) && self.id(**uuid).is_some()
        });
        last.next().map(|(uuid, _)| *uuid)
    }

    /// The id that a disk has, or had.
    fn id(&self, uuid: DiskUuid) -> Option<DiskId> {
        let known = self.record.disks.get(&uuid).and_then(|known| known.id);
        let in_map = || self.map.disks.iter().find(|(_, disk)| disk.uuid == uuid && disk.node == self.node);
        known.map(|(id, _)| id).or_else(|| in_map().map(|(id, _)| *id))
    }

    fn is_owned(&self, uuid: DiskUuid) -> bool {
        self.record.disks.contains_key(&uuid) && !self.is_gone(uuid)
    }

    /// Whether the cluster has removed the disk or reassigned it to another node.
    fn is_gone(&self, uuid: DiskUuid) -> bool {
        let known = self.record.disks.get(&uuid).and_then(|known| known.id);
        known.is_some_and(|(id, since)| {
            self.map.epoch >= since
                && self.map.disks.get(&id).is_none_or(|disk| (disk.uuid, disk.node) != (uuid, self.node))
        })
    }

    /// Whether only its superblock still claims that the disk is ours.
    fn was_removed(&self, identity: &DiskIdentity) -> bool {
        let is_known = self.record.disks.get(&identity.uuid).is_some_and(|known| known.id.is_some());
        let is_in_map = |id| {
            self.map.disks.get(&id).is_some_and(|disk| (disk.uuid, disk.node) == (identity.uuid, self.node))
        };
        !is_known && identity.disk.is_some_and(|id| !is_in_map(id))
    }

    /// Explains a disk that the map lacks. After a restore, only the cluster can tell whether it was removed.
    fn judge_removed(&self, path: &Path, identity: &DiskIdentity, judgement: &mut Judgement) -> String {
        let (id, declined) = (identity.disk.unwrap_or_default(), self.declined.get(&identity.uuid));
        let is_restored = self.map.epoch.is_restored();
        if is_restored && declined.is_none_or(|epoch| *epoch < self.map.epoch) {
            judgement.claim.insert(path.to_owned(), (id, identity.uuid));
        }
        let keep = "keep it until `cloudsync admin verify` finds every file readable";
        match self.map.disks.get(&id) {
            _ if is_restored && declined.is_none() => {
                format!("disk {id} is not in the restored backup: asking the cluster to take it in")
            }
            Some(disk) if disk.uuid == identity.uuid => {
                format!("is a copy of disk {id}, which is node {}'s now: {keep}", disk.node)
            }
            Some(_) => format!("was disk {id} before a restore, but another disk has that id now: {keep}"),
            None => format!("disk {id} was removed from the cluster: {keep}"),
        }
    }
}
