//! Partition health: leaders, replica lag and problems, as reported in heartbeats.

use std::collections::{BTreeMap, BTreeSet};

use proto::cluster::{ClusterStatus, PartitionReport};
use proto::map::{ClusterMap, Partition, PartitionKind, Role};
use types::{FeatureLevel, NodeId, PartitionId, ReplicaId};

use crate::limits::REPLICA_BEHIND_MS_MAX;

/// A partition's leader according to heartbeats: the live claimant with the highest term. A partitioned node
/// may still claim leadership.
pub fn leader(status: &ClusterStatus, partition: PartitionId) -> Option<NodeId> {
    let heartbeats = status.nodes.iter().filter_map(|(id, node)| Some((*id, node.last.as_ref()?)));
    let up = heartbeats.filter(|(id, _)| status.map.nodes.get(id).is_some_and(|node| node.up));
    let reports = up.flat_map(|(id, heartbeat)| heartbeat.partitions.iter().map(move |report| (id, report)));
    let leading = reports.filter(|(_, report)| report.id == partition && report.leading);
    leading.max_by_key(|(_, report)| report.term).map(|(id, _)| id)
}

/// Whether some partition may still need this node's vote. The map changes first, so it alone does not tell.
pub fn may_vote(status: &ClusterStatus, node: NodeId) -> bool {
    status.map.partitions.iter().any(|partition| may_vote_in(status, node, partition))
}

/// Like [`may_vote`], but ignores the chunk indexes, which stay in their regions.
pub fn may_vote_on_files(status: &ClusterStatus, node: NodeId) -> bool {
    let mut shared = status.map.partitions.iter().filter(|partition| partition.kind != PartitionKind::Index);
    shared.any(|partition| may_vote_in(status, node, partition))
}

fn may_vote_in(status: &ClusterStatus, node: NodeId, partition: &Partition) -> bool {
    let is_voter = |report: &PartitionReport| report.voters.iter().any(|voter| voter.node() == node);
    let led = leader(status, partition.id).and_then(|leader| report(status, leader, partition.id));
    // Without a leader, the node's own replica is the best evidence.
    partition.voters.contains(&node)
        || led.or_else(|| report(status, node, partition.id)).is_some_and(is_voter)
}

/// Status of one replica of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaStatus {
    /// The hosting node.
    pub node: NodeId,
    /// Number of commands it has applied.
    pub applied: u64,
    /// Number of commands it is behind the leader, as of the last heartbeats.
    pub lag: u64,
    /// Its Raft term.
    pub term: u64,
    /// Whether the map lists it as a voter.
    pub votes: bool,
    /// The feature level that it has reached.
    pub level: FeatureLevel,
    /// Number of restarts since its process started.
    pub restarts: u64,
    /// Why it does not serve, or empty.
    pub problem: String,
}

/// A partition's replicas, as reported by their nodes.
pub fn replicas(status: &ClusterStatus, partition: PartitionId) -> Vec<ReplicaStatus> {
    let heartbeats = status.nodes.iter().filter_map(|(id, node)| Some((*id, node.last.as_ref()?)));
    let reports: Vec<_> = heartbeats
        .flat_map(|(id, last)| last.partitions.iter().map(move |report| (id, report)))
        .filter(|(_, report)| report.id == partition)
        .collect();
    let leader = leader(status, partition);
    let newest = reports.iter().find(|(id, _)| Some(*id) == leader).map_or(0, |(_, report)| report.applied);
    let replica = |(node, report): &(NodeId, &PartitionReport)| ReplicaStatus {
        node: *node,
        applied: report.applied,
        lag: newest.saturating_sub(report.applied),
        term: report.term,
        votes: status.map.voters(partition).contains(node),
        level: report.level,
        restarts: report.restarts,
        problem: report.problem.clone(),
    };
    reports.iter().map(replica).collect()
}

/// One line per kind of problem, with all partitions that have it.
pub fn problems(status: &ClusterStatus) -> Vec<String> {
    lines(&status.map, |partition| problems_of(status, partition.id))
}

/// Reports partitions with too few live voters, one line per live count.
pub fn without_voters(map: &ClusterMap, want: usize) -> Vec<String> {
    let is_up = |id: &&NodeId| map.nodes.get(id).is_some_and(|node| node.up);
    lines(map, |partition| {
        let want = if map.has_regions() { regional_voter_count(map, partition) } else { want };
        let found = partition.voters.iter().filter(is_up).count();
        (found < want).then(|| format!("{found} of {want} voters up")).into_iter().collect()
    })
}

/// The voters that a partition should have, given the live meta nodes of its regions.
fn regional_voter_count(map: &ClusterMap, partition: &Partition) -> usize {
    let live = || map.nodes.iter().filter(|(_, node)| node.up && node.roles.contains(&Role::Meta));
    let available = |region| live().filter(|(id, _)| map.region_of(**id) == region).count();
    placement::voters_per_region(&Vec::from_iter(map.voting_regions(partition).into_iter().map(available)))
        .into_iter()
        .sum()
}

fn lines(map: &ClusterMap, problems_of: impl Fn(&Partition) -> Vec<String>) -> Vec<String> {
    let mut found: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for partition in &map.partitions {
        for problem in problems_of(partition) {
            found.entry(problem).or_default().push(partition.id.to_string());
        }
    }
    let line = |(problem, partitions): (String, Vec<String>)| match partitions.len() {
        1 => format!("partition {}: {problem}", partitions[0]),
        _ => format!("partitions {}: {problem}", partitions.join(", ")),
    };
    found.into_iter().map(line).collect()
}

fn problems_of(status: &ClusterStatus, partition: PartitionId) -> Vec<String> {
    let leader_report = leader(status, partition).and_then(|node| report(status, node, partition));
    let Some(leader_report) = leader_report else {
        return vec!["there is no leader: writes wait until one is elected".to_owned()];
    };
    let wanted = wanted(&status.map, partition);
    let mut problems = Vec::new();
    if leader_report.voters != wanted {
        let catching_up: BTreeSet<ReplicaId> =
            wanted.intersection(&leader_report.learners).copied().collect();
        let catching_up = match catching_up.is_empty() {
            true => String::new(),
            false => format!("; {} is being filled", names(&catching_up)),
        };
        problems.push(format!(
            "the voters are {}, not {}{catching_up}",
            names(&leader_report.voters),
            names(&wanted)
        ));
    }
    // Down nodes are already known to be unresponsive.
    let is_up = |voter: &&ReplicaId| status.map.nodes.get(&voter.node()).is_some_and(|node| node.up);
    problems.extend(
        leader_report
            .voters
            .iter()
            .filter(is_up)
            .filter_map(|voter| voter_problem(status, *voter, partition)),
    );
    problems
}

fn voter_problem(status: &ClusterStatus, voter: ReplicaId, partition: PartitionId) -> Option<String> {
    let node = voter.node();
    if report(status, node, partition).is_none() {
        return Some(format!("voter {node} is not participating"));
    }
    let behind_ms = status.nodes.get(&node)?.behind_ms.get(&partition)?;
    (*behind_ms > REPLICA_BEHIND_MS_MAX).then(|| format!("voter {node} is behind and not catching up"))
}

/// A node's report on its replica.
fn report(status: &ClusterStatus, node: NodeId, partition: PartitionId) -> Option<&PartitionReport> {
    let last = status.nodes.get(&node)?.last.as_ref()?;
    last.partitions.iter().find(|report| report.id == partition)
}

/// The replicas that should vote in a partition. Store numbers start at 1, so a node without a registered
/// store votes nowhere.
fn wanted(map: &ClusterMap, partition: PartitionId) -> BTreeSet<ReplicaId> {
    map.voters(partition).iter().map(|node| map.replica(*node).unwrap_or(ReplicaId::new(*node, 0))).collect()
}

/// Formats replicas as nodes, adding the store number unless it is the first.
fn names(replicas: &BTreeSet<ReplicaId>) -> String {
    let name = |replica: &ReplicaId| match replica.store() {
        1 => replica.node().to_string(),
        0 => format!("{} (without a store)", replica.node()),
        store => format!("{} (store {store})", replica.node()),
    };
    replicas.iter().map(name).collect::<Vec<_>>().join(", ")
}
