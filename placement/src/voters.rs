//! Chooses the voters and preferred leader of each metadata partition.
//!
//! Owns: the rules. Voters span as many zones as possible, each node gets a fair share of voter and leader roles, and a
//! live voter moves only if another node has two fewer voter roles.
//! Knows nothing of: replica catch-up, the progress of changes.

pub mod regional;

use std::collections::{BTreeMap, BTreeSet};

use types::NodeId;

/// Voters per partition: enough to survive the loss of one.
const VOTER_COUNT: usize = 3;

/// A node that can hold metadata.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VoterCandidate {
    /// The node's id.
    pub id: NodeId,
    /// Failure domain that the voters of a partition should not share.
    pub zone: String,
    /// Determines whether it can become a voter, and whether it remains one.
    pub presence: Availability,
}

/// A node's availability.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Availability {
    /// The node is participating.
    Up,
    /// Remains a voter, since it may return with data that a majority needs, but joins no new voter sets.
    Down,
    /// The node has been down long enough to be replaced.
    Away,
}

/// A partition's voter set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VoterSet {
    /// The voters, preferred leader first.
    pub voters: Vec<NodeId>,
    /// Must not change, because a change is in progress or impossible.
    pub is_frozen: bool,
    /// Exempt from moves made only for load balancing.
    pub is_heavy: bool,
}

/// The next changes, as indexes into `partitions` with their full voter lists. At most `change_count_max`
/// partitions change voters. A full voter set changes one voter at a time, so that successive majorities
/// overlap. Repeated calls converge on a balanced assignment.
pub fn change_voters(
    partitions: &[VoterSet],
    nodes: &[VoterCandidate],
    change_count_max: usize,
) -> Vec<(usize, Vec<NodeId>)> {
    let mut assignment = VoterAssignment::new(partitions, nodes, change_count_max);
    assignment.repair();
    assignment.spread();
    assignment.balance_votes();
    assignment.balance_leaders();
    assignment.changes(partitions)
}

struct VoterAssignment<'a> {
    partitions: Vec<VoterSet>,
    nodes: BTreeMap<NodeId, &'a VoterCandidate>,
    /// Number of partitions in which each node is a voter.
    votes: BTreeMap<NodeId, usize>,
    /// Number of changes still allowed.
    change_count: usize,
}

impl<'a> VoterAssignment<'a> {
    fn new(partitions: &[VoterSet], nodes: &'a [VoterCandidate], change_count: usize) -> Self {
        let nodes: BTreeMap<NodeId, &VoterCandidate> = nodes.iter().map(|node| (node.id, node)).collect();
        let mut votes: BTreeMap<NodeId, usize> = nodes.keys().map(|id| (*id, 0)).collect();
        for voter in partitions.iter().flat_map(|partition| &partition.voters) {
            *votes.entry(*voter).or_default() += 1;
        }
        Self { partitions: partitions.to_vec(), nodes, votes, change_count }
    }

    /// Adds missing voters, and replaces an absent one as soon as a candidate exists.
    fn repair(&mut self) {
        for at in 0..self.partitions.len() {
            if self.change_count == 0 {
                return;
            }
            let before = &self.partitions[at];
            if before.is_frozen {
                continue;
            }
            let mut voters = before.voters.clone();
            voters.retain(|id| self.nodes.contains_key(id));
            self.fill(&mut voters);
            let away = voters.iter().copied().find(|id| self.presence(*id) == Availability::Away);
            if let Some(away) = away {
                let others = Vec::from_iter(voters.iter().copied().filter(|id| *id != away));
                if let Some(new) = self.candidate(&others) {
                    voters = replaced(&voters, away, new);
                }
            }
            // Two voters tolerate no more failures than one and stop if either is down. Zero is never
            // acceptable.
            let is_worse = voters.is_empty() || voters.len() == 2 && before.voters.len() == 1;
            if !is_worse {
                self.set(at, voters);
            }
        }
    }

    fn fill(&self, voters: &mut Vec<NodeId>) {
        while voters.len() < VOTER_COUNT {
            let Some(new) = self.candidate(voters) else { return };
            voters.push(new);
        }
    }

    /// The best addition to `voters`: from an unused zone, and in few voter sets.
    fn candidate(&self, voters: &[NodeId]) -> Option<NodeId> {
        let zones = self.zones(voters);
        let can_vote =
            |node: &&&VoterCandidate| node.presence == Availability::Up && !voters.contains(&node.id);
        let key =
            |node: &&&VoterCandidate| (zones.contains(node.zone.as_str()), self.votes[&node.id], node.id);
        self.nodes.values().filter(can_vote).min_by_key(key).map(|node| node.id)
    }

    /// Moves voters to zones in which a partition has no voter yet.
    fn spread(&mut self) {
        let zone_count = self.zones(self.nodes.keys()).len();
        for at in 0..self.partitions.len() {
            let voters = &self.partitions[at].voters;
            let found = self.zones(voters).len();
            if self.change_count == 0 || found == voters.len().min(zone_count) || !self.is_movable(at) {
                continue;
            }
            let moves = self
                .moves(voters)
                .filter(|(_, old, new)| self.zones(&replaced(voters, *old, *new)).len() > found);
            if let Some((_, old, new)) = moves.min_by_key(|(gain, ..)| -*gain) {
                self.set(at, replaced(voters, old, new));
            }
        }
    }

    /// Moves voter roles to nodes with at least two fewer, without reducing zone spread.
    fn balance_votes(&mut self) {
        while self.change_count > 0 {
            let mut best: Option<(i64, usize, Vec<NodeId>)> = None;
            let up = self.votes.iter().filter(|(id, _)| self.presence(**id) == Availability::Up);
            let fewest = up.map(|(_, votes)| *votes as i64).min().unwrap_or_default();
            for at in
                (0..self.partitions.len()).filter(|at| self.is_movable(*at) && !self.partitions[*at].is_heavy)
            {
                let voters = &self.partitions[at].voters;
                // Spares a large cluster from trying every node for every partition.
                let to_beat = best.as_ref().map_or(1, |(gain, ..)| *gain);
                if voters.iter().all(|id| self.votes[id] as i64 - fewest <= to_beat) {
                    continue;
                }
                for (gain, old, new) in self.moves(voters) {
                    if gain <= best.as_ref().map_or(1, |(gain, ..)| *gain) {
                        continue;
                    }
                    let after = replaced(voters, old, new);
                    if self.zones(&after).len() >= self.zones(voters).len() {
                        best = Some((gain, at, after));
                    }
                }
            }
            let Some((_, at, after)) = best else { return };
            self.set(at, after);
        }
    }

    /// A voter moves only if all voters are up. Moving a sole voter gains nothing.
    fn is_movable(&self, at: usize) -> bool {
        let partition = &self.partitions[at];
        let is_full_size = partition.voters.len() >= VOTER_COUNT;
        !partition.is_frozen
            && is_full_size
            && partition.voters.iter().all(|id| self.presence(*id) == Availability::Up)
    }

    /// All single-voter replacements, with their difference in vote counts. The preferred leader comes last,
    /// since replacing it causes a brief outage.
    fn moves<'b>(&'b self, voters: &'b [NodeId]) -> impl Iterator<Item = (i64, NodeId, NodeId)> + 'b {
        let can_vote =
            |node: &&&VoterCandidate| node.presence == Availability::Up && !voters.contains(&node.id);
        let newcomers = self.nodes.values().filter(can_vote).map(|node| node.id);
        newcomers.flat_map(move |new| {
            let gain = move |old: &NodeId| self.votes[old] as i64 - self.votes[&new] as i64;
            voters.iter().rev().map(move |old| (gain(old), *old, new))
        })
    }

    /// Moves leadership to live nodes that lead at least two fewer partitions.
    fn balance_leaders(&mut self) {
        let mut leads: BTreeMap<NodeId, i64> = BTreeMap::new();
        for leader in self.partitions.iter().filter_map(|partition| partition.voters.first()) {
            *leads.entry(*leader).or_default() += 1;
        }
        let count = |leads: &BTreeMap<NodeId, i64>, id: NodeId| leads.get(&id).copied().unwrap_or_default();
        loop {
            let mut best = None;
            for (at, partition) in
                self.partitions.iter().enumerate().filter(|(_, partition)| !partition.is_frozen)
            {
                let Some((leader, others)) = partition.voters.split_first() else { continue };
                let must_move = self.presence(*leader) == Availability::Away;
                for other in others.iter().filter(|id| self.presence(**id) == Availability::Up) {
                    let gain = count(&leads, *leader) - count(&leads, *other);
                    let is_better = gain > 1 && !partition.is_heavy || must_move;
                    let key = (must_move, gain);
                    if is_better && best.is_none_or(|(_, _, found)| key > found) {
                        best = Some((at, *other, key));
                    }
                }
            }
            let Some((at, leader, _)) = best else { return };
            let voters = &mut self.partitions[at].voters;
            *leads.entry(voters[0]).or_default() -= 1;
            *leads.entry(leader).or_default() += 1;
            let from = voters.iter().position(|id| *id == leader).expect("the voter is in the set");
            voters.swap(0, from);
        }
    }

    /// Applies a change, if any, and freezes the partition.
    fn set(&mut self, at: usize, voters: Vec<NodeId>) {
        let before = std::mem::replace(&mut self.partitions[at].voters, voters);
        let after = &self.partitions[at].voters;
        if before == *after {
            return;
        }
        for id in &before {
            *self.votes.entry(*id).or_default() -= 1;
        }
        for id in after {
            *self.votes.entry(*id).or_default() += 1;
        }
        self.partitions[at].is_frozen = true;
        self.change_count -= 1;
    }

    /// An unlisted node is permanently gone.
    fn presence(&self, id: NodeId) -> Availability {
        self.nodes.get(&id).map_or(Availability::Away, |node| node.presence)
    }

    fn zones<'b>(&self, voters: impl IntoIterator<Item = &'b NodeId>) -> BTreeSet<&'a str> {
        voters.into_iter().filter_map(|id| self.nodes.get(id)).map(|node| node.zone.as_str()).collect()
    }

    fn changes(self, before: &[VoterSet]) -> Vec<(usize, Vec<NodeId>)> {
        let after = self.partitions.into_iter().map(|partition| partition.voters).enumerate();
        after.filter(|(at, voters)| before[*at].voters != *voters).collect()
    }
}

/// The new voter comes last, since it must catch up before it can lead.
fn replaced(voters: &[NodeId], old: NodeId, new: NodeId) -> Vec<NodeId> {
    voters.iter().copied().filter(|id| *id != old).chain([new]).collect()
}

#[cfg(test)]
mod tests;
