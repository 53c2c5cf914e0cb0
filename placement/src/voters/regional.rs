//! Chooses voters and preferred leaders in a cluster with regions (decision 0043).
//!
//! A partition goes straight to its final voters, which Raft's joint consensus allows. The one exception
//! is that its leader is never dropped while it leads, since clients look for it among the voters.

use std::collections::BTreeMap;

use types::{NodeId, RegionId};

use super::{Availability, VOTER_COUNT, VoterCandidate, VoterSet};

/// Number of voters for a partition that spans three regions or more: enough to lose any one region.
const WIDE_VOTER_COUNT: usize = 5;
/// The maximum number of those voters in one region.
const REGION_VOTER_COUNT: usize = 2;

/// A partition's voters and where they belong.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegionalSet {
    /// Its current voters.
    pub set: VoterSet,
    /// The regions that may vote, the home first and then by distance.
    pub regions: Vec<RegionId>,
    /// The node that leads it now.
    pub leader: Option<NodeId>,
}

/// How many voters each region gets, given how many it can provide. Both are in order of preference.
pub fn voters_per_region(available: &[usize]) -> Vec<usize> {
    let usable = Vec::from_iter((0..available.len()).filter(|at| available[*at] > 0));
    let mut counts = vec![0; available.len()];
    if let [only] = usable[..] {
        // Two voters tolerate no more failures than one.
        counts[only] = if available[only] >= VOTER_COUNT { VOTER_COUNT } else { 1 };
        return counts;
    }
    let total: usize = available.iter().map(|count| REGION_VOTER_COUNT.min(*count)).sum();
    let (mut left, each) = match usable.len() >= VOTER_COUNT && total < WIDE_VOTER_COUNT {
        true => (VOTER_COUNT, 1),
        false => (WIDE_VOTER_COUNT, REGION_VOTER_COUNT),
    };
    for at in usable {
        counts[at] = available[at].min(each).min(left);
        left -= counts[at];
    }
    counts
}

/// Like [`super::change_voters`], for nodes in regions.
pub fn change_regional_voters(
    partitions: &[RegionalSet],
    nodes: &[(RegionId, VoterCandidate)],
    mut change_count_max: usize,
) -> Vec<(usize, Vec<NodeId>)> {
    let unloaded =
        nodes.iter().map(|(region, node)| (node.id, Member { node, region: *region, votes: 0, leads: 0 }));
    let mut members = Members(unloaded.collect());
    partitions.iter().for_each(|partition| members.count(&partition.set.voters, 1));
    let mut changes = Vec::new();
    for (at, partition) in partitions.iter().enumerate().filter(|(_, partition)| !partition.set.is_frozen) {
        let before = &partition.set.voters;
        members.count(before, -1);
        let cost = |after: &[NodeId]| usize::from(after.iter().any(|id| !before.contains(id)));
        let after =
            members.next(partition).filter(|after| after != before && cost(after) <= change_count_max);
        members.count(after.as_ref().unwrap_or(before), 1);
        if let Some(after) = after {
            change_count_max -= cost(&after);
            changes.push((at, after));
        }
    }
    changes
}

/// A node and its load from the partitions other than the one being placed.
struct Member<'a> {
    node: &'a VoterCandidate,
    region: RegionId,
    votes: i64,
    leads: i64,
}

struct Members<'a>(BTreeMap<NodeId, Member<'a>>);

impl Members<'_> {
    fn count(&mut self, voters: &[NodeId], by: i64) {
        for (at, id) in voters.iter().enumerate() {
            if let Some(member) = self.0.get_mut(id) {
                member.votes += by;
                member.leads += if at == 0 { by } else { 0 };
            }
        }
    }

    /// The partition's next voters; `None` if it has to wait.
    fn next(&self, partition: &RegionalSet) -> Option<Vec<NodeId>> {
        let (before, mut after) = (&partition.set.voters, self.target(partition));
        if after.iter().filter(|id| self.is_up(**id)).count() * 2 <= after.len() {
            return None;
        }
        let Some(leader) = partition.leader.filter(|id| before.contains(id) && !after.contains(id)) else {
            return Some(after);
        };
        // The leader stays until a live successor has taken over.
        let successor = after.iter().position(|id| self.is_up(*id))?;
        after[..=successor].rotate_right(1);
        if after.len() == WIDE_VOTER_COUNT {
            // It stands in for a voter of its own region if possible, which keeps the spread.
            let region = |id: &NodeId| self.0.get(id).map(|member| member.region);
            let key = |at: &usize| (region(&after[*at]) == region(&leader), !before.contains(&after[*at]));
            after.remove((1..after.len()).max_by_key(key)?);
        }
        after.push(leader);
        Some(after)
    }

    /// The final voters, by region.
    fn target(&self, partition: &RegionalSet) -> Vec<NodeId> {
        let before = &partition.set.voters;
        let can_vote = |member: &&Member<'_>| match member.node.presence {
            Availability::Up => true,
            Availability::Down => before.contains(&member.node.id),
            Availability::Away => false,
        };
        let of = |region: &RegionId| {
            Vec::from_iter(self.0.values().filter(can_vote).filter(|member| member.region == *region))
        };
        let pools = Vec::from_iter(partition.regions.iter().map(of));
        let counts = voters_per_region(&Vec::from_iter(pools.iter().map(Vec::len)));
        let is_balanced = !partition.set.is_heavy && before.iter().all(|id| self.is_up(*id));
        let mut voters = Vec::new();
        for (pool, count) in pools.into_iter().zip(counts) {
            let mut chosen = choose(pool, count, before, is_balanced);
            chosen.sort_by_key(|member| {
                let leads = if voters.is_empty() && is_balanced { member.leads } else { 0 };
                (leads, rank(before, member.node.id))
            });
            voters.extend(chosen.iter().map(|member| member.node.id));
        }
        // A small set keeps the voters that nothing can replace, since they may return.
        for id in before {
            let is_allowed = self.0.get(id).is_some_and(|member| partition.regions.contains(&member.region));
            if voters.len() < VOTER_COUNT && is_allowed && !voters.contains(id) {
                voters.push(*id);
            }
        }
        voters
    }

    fn is_up(&self, id: NodeId) -> bool {
        self.0.get(&id).is_some_and(|member| member.node.presence == Availability::Up)
    }
}

/// Picks voters of one region: from distinct zones, then the least loaded, then the current ones. The preferred leader is
/// not moved for its load.
fn choose<'a>(
    mut pool: Vec<&'a Member<'a>>,
    count: usize,
    before: &[NodeId],
    is_balanced: bool,
) -> Vec<&'a Member<'a>> {
    for at in 0..count {
        let (chosen, rest) = pool.split_at_mut(at);
        rest.select_nth_unstable_by_key(0, |member| {
            let rank = rank(before, member.node.id);
            let stays = rank == 0 || rank < before.len() && !is_balanced;
            let shares_zone = chosen.iter().any(|other| other.node.zone == member.node.zone);
            (shares_zone, if stays { 0 } else { member.votes }, rank, member.node.id)
        });
    }
    pool.truncate(count);
    pool
}

/// A node's position among the voters; last if it is not a voter.
fn rank(voters: &[NodeId], id: NodeId) -> usize {
    voters.iter().position(|voter| *voter == id).unwrap_or(voters.len())
}

#[cfg(test)]
mod tests;
