//! Decides how a group goes on after some nodes were declared lost. Pure.

use std::collections::{BTreeMap, BTreeSet};

use env::mutant::Mutant;
use types::{NodeId, PartitionId, ReplicaId};

use crate::message::{CopyReport, TakeOver};

/// The responses to a survey: each store's copies.
pub type Reports = BTreeMap<ReplicaId, BTreeMap<PartitionId, CopyReport>>;

/// The next step for one group.
#[derive(Debug, PartialEq, Eq)]
pub enum Step {
    /// A majority has responded, so the group elects a leader by itself.
    Intact,
    /// This member is not lost and may have the longest log, but has not responded.
    Await(NodeId),
    /// No survivor has a copy.
    Gone,
    /// This replica has the longest log, and replaces the membership.
    TakeOver(ReplicaId, TakeOver),
}

/// Plans the recovery of `group`, whose voters should be on the `assigned` nodes.
pub fn plan(group: PartitionId, assigned: &[NodeId], reports: &Reports, lost: &BTreeSet<NodeId>) -> Step {
    let copies = || reports.iter().filter_map(|(replica, copies)| Some((*replica, copies.get(&group)?)));
    let longest = match Mutant::ShortSurvivor.is_planted() {
        true => copies().min_by_key(|(replica, copy)| (copy.last, *replica)),
        false => copies().max_by_key(|(replica, copy)| (copy.last, *replica)),
    };
    let is_majority = |voters: &BTreeSet<ReplicaId>| {
        2 * voters.iter().filter(|voter| reports.contains_key(voter)).count() > voters.len()
    };
    if longest.is_some_and(|(_, copy)| !copy.is_filling && copy.voters.iter().all(is_majority)) {
        return Step::Intact;
    }
    let members = longest.iter().flat_map(|(_, copy)| copy.voters.iter().flatten().chain(&copy.learners));
    let is_silent =
        |node: &NodeId| !lost.contains(node) && !reports.keys().any(|store| store.node() == *node);
    if let Some(node) = members.map(|member| member.node()).chain(assigned.iter().copied()).find(is_silent) {
        return Step::Await(node);
    }
    let Some((winner, longest)) = longest else { return Step::Gone };
    let is_voter = |replica: &ReplicaId| longest.voters.iter().any(|voters| voters.contains(replica));
    let voters = copies().map(|(replica, _)| replica).filter(is_voter).chain([winner]).collect();
    let term = copies().map(|(_, copy)| copy.term).max().unwrap_or_default();
    Step::TakeOver(winner, TakeOver { group, replaced: longest.voters.clone(), voters, term })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::EntryId;

    const GROUP: PartitionId = PartitionId(1);

    fn replica(node: u64) -> ReplicaId {
        ReplicaId::new(NodeId(node), 1)
    }

    /// A node, its last entry's term and index, and the voters in its log. No voters means no copy.
    type Survivor<'a> = (u64, (u64, u64), &'a [&'a [u64]]);

    fn reports(survivors: &[Survivor<'_>]) -> Reports {
        let report = |&(node, (term, index), voters): &Survivor<'_>| {
            let voters =
                Vec::from_iter(voters.iter().map(|nodes| nodes.iter().copied().map(replica).collect()));
            let (last, learners) = (EntryId { term, index }.into(), BTreeSet::new());
            let copy = CopyReport { last, term: term + node, voters, learners, is_filling: false };
            (replica(node), BTreeMap::from_iter((!copy.voters.is_empty()).then_some((GROUP, copy))))
        };
        survivors.iter().map(report).collect()
    }

    #[track_caller]
    fn check(reports: &Reports, lost: &[u64], want: &str) {
        let lost = lost.iter().copied().map(NodeId).collect();
        let found = match plan(GROUP, &[NodeId(1), NodeId(3)], reports, &lost) {
            Step::TakeOver(winner, TakeOver { voters, term, .. }) => {
                let voters = Vec::from_iter(voters.iter().map(|voter| voter.node().0));
                format!("{} leads {voters:?} after term {term}", winner.node())
            }
            Step::Await(node) => format!("waits for {node}"),
            step => format!("{step:?}"),
        };
        assert_eq!(found, want);
    }

    #[test]
    fn the_longest_log_wins_and_all_surviving_voters_stay() {
        let five: &[&[u64]] = &[&[1, 2, 3, 4, 5]];
        check(&reports(&[(1, (2, 9), five), (2, (2, 7), five)]), &[3, 4, 5], "1 leads [1, 2] after term 4");
        check(&reports(&[(1, (2, 9), five), (2, (3, 7), five)]), &[3, 4, 5], "2 leads [1, 2] after term 5");
        // A learner is ahead of the only surviving voter.
        let three: &[&[u64]] = &[&[1, 2, 3]];
        check(&reports(&[(1, (2, 5), three), (4, (2, 7), three)]), &[2, 3], "4 leads [1, 4] after term 6");
        // Node 1 never learned that node 4 replaced it.
        check(
            &reports(&[(1, (2, 5), three), (4, (2, 9), &[&[2, 3, 4]])]),
            &[2, 3],
            "4 leads [4] after term 6",
        );
    }

    #[test]
    fn a_group_is_taken_over_only_without_a_majority() {
        let three: &[&[u64]] = &[&[1, 2, 3]];
        check(&reports(&[(1, (2, 5), three), (2, (2, 5), three)]), &[3], "Intact");
        // A node that responds is not lost.
        check(&reports(&[(1, (2, 5), three), (2, (2, 5), three)]), &[2, 3], "Intact");
        // Only the old membership of node 1 has no majority.
        let moved: &[&[u64]] = &[&[3, 4, 5]];
        check(&reports(&[(1, (2, 5), three), (4, (2, 9), moved), (5, (2, 9), moved)]), &[2, 3], "Intact");
        let joint: &[&[u64]] = &[&[1, 2, 3], &[1, 2, 4]];
        check(&reports(&[(1, (2, 5), joint), (4, (2, 5), joint)]), &[2, 3], "4 leads [1, 4] after term 6");
        let mut filling = reports(&[(1, (1, 5), &[&[1]])]);
        filling.values_mut().flat_map(BTreeMap::values_mut).for_each(|copy| copy.is_filling = true);
        check(&filling, &[2, 3], "1 leads [1] after term 2");
    }

    #[test]
    fn every_member_is_heard_or_declared_lost() {
        check(&reports(&[(1, (2, 5), &[&[1, 2, 3]])]), &[3], "waits for 2");
        check(&reports(&[(4, (0, 0), &[])]), &[1, 2], "waits for 3");
        check(&reports(&[(4, (0, 0), &[])]), &[1, 2, 3], "Gone");
    }
}
