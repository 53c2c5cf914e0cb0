//! Keeps a replica that is being filled out of elections (I-LOG).
//!
//! A replica that left a group deletes its log but keeps its id. If it rejoins, it replays old memberships
//! that name it as a voter, perhaps the only one, while it lacks entries that it once acknowledged. It must
//! therefore act as if its log still reached the commit position that the leader first reports: it does not
//! campaign before it gets there, and rejects candidates that have less. Neither could win an honest election,
//! so no election is delayed. The position is saved with the first entries, and so survives a crash.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use env::mutant::Mutant;
use types::{PartitionId, ReplicaId};

use crate::log::{EntryId, GroupState, Log};

/// Compares one replica's log with the position that it must reach.
#[derive(Debug)]
pub struct CatchUp {
    log: Arc<Log>,
    group: PartitionId,
    /// The log may be a prefix of the group's, and no leader has said how much is missing.
    awaits_leader: AtomicBool,
    /// Once true, it stays true.
    is_done: AtomicBool,
}

impl CatchUp {
    /// Examines the log of a replica that has just started, and that may be the only voter in it.
    pub fn new(log: Arc<Log>, group: PartitionId, replica: ReplicaId, is_sole_voter: bool) -> Self {
        let awaits_leader = awaits_leader(&log.state(group), replica, is_sole_voter).into();
        Self { log, group, awaits_leader, is_done: false.into() }
    }

    /// Takes the commit position of a leader's request, before its entries are written. False if they must be
    /// rejected, because that leader does not know the position yet.
    pub fn note_leader(&self, committed: Option<EntryId>) -> bool {
        if self.is_done.load(Relaxed) {
            return true;
        }
        let Some(committed) = committed else { return !self.awaits_leader.load(Relaxed) };
        if self.is_filling() || self.log.state(self.group).last.is_none() {
            self.log.save_committed(self.group, committed);
            self.awaits_leader.store(false, Relaxed);
        }
        true
    }

    /// Whether the log lacks committed entries, or may.
    pub fn is_filling(&self) -> bool {
        if self.is_done.load(Relaxed) {
            return false;
        }
        // In this order: the position is saved before the flag is cleared.
        let awaits_leader = self.awaits_leader.load(Relaxed);
        let state = self.log.state(self.group);
        let is_filling = awaits_leader || state.committed > state.last;
        self.is_done.fetch_or(!is_filling && state.last.is_some(), Relaxed);
        is_filling
    }

    /// Whether this replica may stand for election.
    pub fn may_campaign(&self) -> bool {
        !self.is_filling() || Mutant::EarlyCampaign.is_planted()
    }

    /// Whether this replica may vote for a candidate whose log ends at `last`.
    pub fn may_vote_for(&self, last: Option<EntryId>) -> bool {
        if !self.is_filling() || Mutant::EmptiedVoter.is_planted() {
            return true;
        }
        let awaits_leader = self.awaits_leader.load(Relaxed);
        let state = self.log.state(self.group);
        match awaits_leader {
            true => state
                .vote
                .zip(last)
                .is_some_and(|(vote, last)| state.last.is_some() && last.term >= vote.term),
            false => last >= state.committed,
        }
    }
}

/// Whether a log shows that it was deleted, but not how far it must be refilled.
fn awaits_leader(state: &GroupState, replica: ReplicaId, is_sole_voter: bool) -> bool {
    let Some(vote) = state.vote.filter(|_| state.committed <= state.last) else { return false };
    match state.last {
        None => true,
        // Half filled by a release that saved no position: a sole voter does not follow a later leader.
        Some(last) => is_sole_voter && vote.committed && vote.node != replica.0 && vote.term > last.term,
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use env::Env;
    use env::task::DiskQueue;

    use super::*;
    use crate::log::{LogEntry, SavedVote};

    const GROUP: PartitionId = PartitionId(1);
    const OWN: ReplicaId = ReplicaId(1);

    fn id(term: u64, index: u64) -> Option<EntryId> {
        Some(EntryId { term, index })
    }

    fn append(log: &Log, entries: &[(u64, u64)]) {
        let entry = |&(term, index): &_| LogEntry { id: EntryId { term, index }, body: Bytes::new() };
        log.append(GROUP, entries.iter().map(entry).collect(), Box::new(|done| done.unwrap())).unwrap();
    }

    fn open(env: &Env) -> Arc<Log> {
        Arc::new(Log::open(env, "/log".into(), DiskQueue::inline()).unwrap())
    }

    fn following(env: &Env, term: u64, node: u64) -> Arc<Log> {
        let log = open(env);
        log.save_vote(GROUP, SavedVote { term, node, committed: true }, Box::new(|done| done.unwrap()));
        log
    }

    #[test]
    fn a_deleted_log_is_refilled_to_the_leaders_position_across_a_restart() {
        let env = Env::simulated(1);
        let log = following(&env, 3, 2);
        let emptied = CatchUp::new(log.clone(), GROUP, OWN, false);
        assert!(!emptied.may_campaign() && !emptied.may_vote_for(id(9, 9)));
        assert!(!emptied.note_leader(None) && emptied.note_leader(id(3, 2)));
        append(&log, &[(1, 0), (1, 1)]);
        log.close();

        let log = open(&env);
        let restarted = CatchUp::new(log.clone(), GROUP, OWN, true);
        assert!(!restarted.may_campaign());
        assert!(!restarted.may_vote_for(id(3, 1)) && restarted.may_vote_for(id(3, 2)));
        assert_eq!(log.committed(GROUP), None, "only a leader can say which of these entries are committed");
        append(&log, &[(3, 2)]);
        assert!(restarted.may_campaign());
        assert_eq!(log.committed(GROUP), id(3, 2));
    }

    #[test]
    fn only_a_sole_voter_that_followed_a_later_leader_waits() {
        for (term, leader, is_sole_voter, want) in
            [(3, 2, true, false), (3, 2, false, true), (3, OWN.0, true, true), (1, 2, true, true)]
        {
            let log = following(&Env::simulated(1), term, leader);
            append(&log, &[(1, 0), (1, 1)]);
            let catch_up = CatchUp::new(log, GROUP, OWN, is_sole_voter);
            assert_eq!(catch_up.may_campaign(), want, "term {term}, leader {leader}, {is_sole_voter}");
        }
    }

    #[test]
    fn a_new_replica_takes_part_in_the_first_election() {
        let new = CatchUp::new(open(&Env::simulated(1)), GROUP, OWN, false);
        assert!(new.may_campaign() && new.may_vote_for(id(0, 0)) && new.note_leader(None));
    }
}
