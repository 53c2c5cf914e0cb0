//! The local interface to one replicated state machine.

mod answers;
mod history;
mod report;
mod timers;

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use env::mutant::Mutant;
use env::task::{JoinHandle, boxed};
use env::time::{Instant, sleep, timeout};
use openraft::async_runtime::WatchReceiver;
use openraft::{ChangeMembers, EmptyNode, LinearizerOption, ServerState};
use tokio::sync::{Mutex, watch};
use types::{Error, ErrorKind, PartitionId, ReplicaId, Result};

use crate::catch_up::CatchUp;
use crate::damage::Damage;
use crate::election::ElectionTimer;
use crate::engine::{TypeConfig, plain_ids};
use crate::gap::Gap;
use crate::lease::Lease;
use crate::limits::{MEMBERSHIP_CHANGE_PAUSE, MEMBERSHIP_CHANGE_TIMEOUT, PROPOSE_TIMEOUT};
use crate::log::{Headroom, Log};
use crate::machine::{Raft, Reason};
use crate::outgoing::Outgoing;
use crate::proposer::{Proposer, Release};
use crate::snapshot::Receiver;
use crate::state::{State, StateStore};
use crate::{Applied, GroupStatus, Role, StateMachine, error, skip};
pub use history::{CommandRun, LogPosition};

/// A node within this many entries counts as caught up: it closes the gap faster than a membership change
/// completes.
const LAG_COUNT_MAX: u64 = 100;

/// Pauses a group's commands until dropped.
#[derive(Debug)]
pub struct HeldGroup {
    release: Release,
    /// Commands applied when the pause began.
    commands: u64,
}

/// One node's replica of a state machine.
pub struct Group {
    pub(crate) id: PartitionId,
    pub(crate) replica: ReplicaId,
    pub(crate) raft: Raft,
    /// Says which commands may use the reserve of a full disk.
    pub(crate) rules: Arc<dyn StateMachine>,
    pub(crate) store: Arc<StateStore>,
    pub(crate) damage: Damage,
    pub(crate) outgoing: Arc<Outgoing>,
    pub(crate) log: Arc<Log>,
    pub(crate) applied: watch::Receiver<u64>,
    pub(crate) proposer: Proposer,
    pub(crate) proposing: JoinHandle<()>,
    pub(crate) receiver: Arc<Mutex<Receiver>>,
    /// Serializes membership changes.
    pub(crate) changing: Mutex<()>,
    pub(crate) lease: Lease,
    /// Before this time votes are refused: this node may have promised a lease before it was restarted.
    pub(crate) votes_from: Instant,
    /// Replaces openraft's election timer on a host with WAN timing.
    pub(crate) election: Option<ElectionTimer>,
    /// Why the state machine has stopped the group, if it has.
    pub(crate) halt: Reason,
    /// The gap, if the state ends before the log begins.
    pub(crate) gap: Option<Gap>,
    pub(crate) catch_up: CatchUp,
    /// The last leader's log contradicted an entry that is applied here.
    pub(crate) is_forked: AtomicBool,
}

impl Group {
    /// The partition that this group replicates.
    pub fn id(&self) -> PartitionId {
        self.id
    }

    /// Initializes a new group on one of its nodes. `Exists` if it already has a log.
    #[boxed]
    pub async fn initialize(&self, voters: BTreeSet<ReplicaId>) -> Result<()> {
        assert!(voters.contains(&self.replica), "a group is initialized on one of its voters");
        self.raft.initialize(plain_ids(&voters)).await.map_err(|e| error::initialize(self.id, e))
    }

    /// Replicates a command and returns the result of applying it. Errors: `StaleEpoch` on a non-leader (the
    /// message names the leader), `Busy` if the queue or the log's disk is full, `Invalid` for a command over
    /// `COMMAND_SIZE_MAX`, `Unavailable` if the outcome is unknown.
    #[boxed]
    pub async fn propose(&self, command: Bytes) -> Result<Applied> {
        // A non-leader redirects to the leader instead.
        if self.is_leader() {
            self.check_space_for(&command)?;
        }
        tracing::trace!(target: "commit", "queued");
        let answer = self.proposer.propose(command)?;
        match timeout(PROPOSE_TIMEOUT, answer).await {
            Ok(Ok(answer)) => answer,
            Ok(Err(_)) => {
                Err(self.unavailable("stopped while the command was waiting; its outcome is unknown"))
            }
            Err(_) => {
                Err(self.unavailable("has no majority at the moment; the command may still be applied later"))
            }
        }
    }

    /// Returns when the state on this node contains everything that was acknowledged before the call, with the index it
    /// has reached. Only the leader can tell: `StaleEpoch` elsewhere; `Unavailable` without a majority.
    #[boxed]
    pub async fn linearize(&self) -> Result<u64> {
        if Mutant::StaleRead.is_planted() && self.is_leader() {
            return Ok(self.applied());
        }
        match timeout(PROPOSE_TIMEOUT, self.lead_and_apply()).await {
            Ok(ready) => ready.map(|()| self.applied()),
            Err(_) => Err(self.unavailable("is too far behind its log to serve reads")),
        }
    }

    /// Confirms that this node leads, and waits until it has applied everything known to be committed at that
    /// point. A valid lease needs no message; otherwise a round of heartbeats asks the majority.
    async fn lead_and_apply(&self) -> Result<()> {
        let ask = async |lease| {
            let option = LinearizerOption::new(Some(lease), true);
            self.raft.get_read_linearizer(option).await.map_err(|e| error::read(self.id, e))
        };
        let suspends = self.lease.suspend_count();
        let mut linearizer = None;
        if self.still_leader() {
            linearizer = Some(ask(self.lease.duration()).await?);
            // openraft's clock is the monotonic one: it cannot see that the machine was suspended meanwhile.
            if !self.still_leader() || self.lease.suspend_count() != suspends {
                linearizer = None;
            }
        }
        let linearizer = match linearizer {
            Some(linearizer) => linearizer,
            None => ask(Duration::ZERO).await?,
        };
        linearizer.await_ready(&self.raft).await.map_err(|e| error::fatal(self.id, &e))?;
        Ok(())
    }

    /// True while no other node can have become leader: a majority has answered within the lease. Check again
    /// after a read whose result must still be current when it is sent.
    pub fn still_leader(&self) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let acked = metrics.last_quorum_acked.map(|at| at.into_inner().into());
        let is_alone = || metrics.membership_config.membership().voter_ids().eq([self.replica.0]);
        metrics.state == ServerState::Leader && (self.lease.is_valid(acked) || is_alone())
    }

    /// Returns when the commands up to `index` are applied here; `Busy` after `limit`, `Unavailable` when stopped.
    #[boxed]
    pub async fn wait_applied(&self, index: u64, limit: Duration) -> Result<()> {
        let mut applied = self.applied.clone();
        match timeout(limit, applied.wait_for(|applied| *applied >= index)).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) => Err(self.unavailable("was stopped")),
            Err(_) => Err(Error::busy(format!("partition {} on this node is behind", self.id), 50)),
        }
    }

    /// Index of the last command applied here.
    pub fn applied(&self) -> u64 {
        *self.applied.borrow()
    }

    /// Subscribes to the index of the last command applied here.
    pub fn watch_applied(&self) -> watch::Receiver<u64> {
        self.applied.clone()
    }

    /// The leader this node knows, if any.
    pub fn leader(&self) -> Option<ReplicaId> {
        self.raft.metrics().borrow_watched().current_leader.map(ReplicaId)
    }

    /// True when this node believes it is the leader; another may have been elected already.
    pub fn is_leader(&self) -> bool {
        self.raft.is_leader()
    }

    /// The voters known to this node.
    pub fn voters(&self) -> BTreeSet<ReplicaId> {
        self.raft.voter_ids().map(ReplicaId).collect()
    }

    /// Whether a change of voters is half done, so that decisions need a majority of both the old and the new
    /// voters.
    pub fn is_joint(&self) -> bool {
        self.raft.metrics().borrow_watched().membership_config.membership().get_joint_config().len() > 1
    }

    /// The group's status, for operators.
    pub fn status(&self) -> GroupStatus {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let membership = metrics.membership_config.membership();
        let role = match metrics.state {
            _ if metrics.running_state.is_err() => Role::Stopped,
            ServerState::Leader => Role::Leader,
            ServerState::Follower => Role::Follower,
            ServerState::Candidate => Role::Candidate,
            ServerState::Learner => Role::Learner,
            ServerState::Shutdown => Role::Stopped,
        };
        GroupStatus {
            role,
            leader: metrics.current_leader.map(ReplicaId),
            term: metrics.current_term,
            log_last: metrics.last_log_index.unwrap_or(0),
            log_applied: match self.gap {
                None => metrics.last_applied.map_or(0, |id| id.index()),
                Some(_) => self.store.meta().log.map_or(0, |id| id.index()),
            },
            applied: self.applied(),
            is_short_of_space: self.log.headroom() < Headroom::Everything,
            voters: membership.voter_ids().map(ReplicaId).collect(),
            learners: membership.non_write_voter_ids().map(ReplicaId).collect(),
            problem: self.halted().or_else(|| Some(self.gap.as_ref()?.problem())).or_else(|| self.fork()),
            restarts: 0,
        }
    }

    /// Adds a learner, unless the node is already a member, and waits until it has caught up.
    #[boxed]
    pub async fn add_learner(&self, node: ReplicaId) -> Result<()> {
        let _one = self.changing.lock().await;
        self.change("adding a node", self.add_learner_locked(node)).await
    }

    /// Sets the voters to `voters` through a joint configuration. New ones become learners first, and old
    /// ones leave.
    #[boxed]
    pub async fn set_voters(&self, voters: BTreeSet<ReplicaId>) -> Result<()> {
        let _one = self.changing.lock().await;
        let change = async {
            // Only new voters are awaited: one that stays may be down, and waiting would block its replacement.
            for node in voters.difference(&self.voters()) {
                self.add_learner_locked(*node).await?;
            }
            self.change_members(ChangeMembers::ReplaceAllVoters(plain_ids(&voters))).await
        };
        self.change("changing the voters", change).await
    }

    /// Removes a learner.
    #[boxed]
    pub async fn remove_learner(&self, node: ReplicaId) -> Result<()> {
        let _one = self.changing.lock().await;
        let change = self.change_members(ChangeMembers::RemoveNodes(BTreeSet::from([node.0])));
        self.change("removing a node", change).await
    }

    /// Whether a replica is or is becoming a member. Leader only; fails like [`Group::linearize`].
    pub(crate) async fn has_member(&self, replica: ReplicaId) -> Result<bool> {
        self.linearize().await?;
        let has = move |state: &openraft::RaftState<TypeConfig>| {
            let members = &state.membership_state;
            [members.committed(), members.effective()].iter().any(|m| m.get_node(&replica.0).is_some())
        };
        self.raft.with_raft_state(has).await.map_err(|e| error::fatal(self.id, &e))
    }

    /// True on the leader when a voter has nearly all of the log.
    pub fn is_caught_up(&self, voter: ReplicaId) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let matched = metrics.replication.as_ref().and_then(|replication| replication.get(&voter.0).cloned());
        matched.flatten().is_some_and(|id| id.index() + LAG_COUNT_MAX >= metrics.last_log_index.unwrap_or(0))
    }

    /// Asks `target`, a voter, to take over; returns immediately.
    #[boxed]
    pub async fn transfer_leader(&self, target: ReplicaId) -> Result<()> {
        self.raft.trigger().transfer_leader(target.0).await.map_err(|e| error::fatal(self.id, &e))
    }

    /// Runs `read` on the live local state. Corruption is reported as `Unavailable`, since another replica
    /// can serve the read.
    pub fn read<T>(&self, read: impl FnOnce(&State) -> Result<T>) -> Result<T> {
        let result = read(&self.store.read());
        self.store.check_present()?;
        self.check_damage(result)
    }

    /// About how many bytes the local state takes on disk.
    pub fn approximate_size(&self) -> Result<u64> {
        self.store.approximate_size()
    }

    /// A snapshot for incremental reading. It keeps deleted rows on disk while open.
    pub fn snapshot(&self) -> Result<State> {
        self.check_damage(self.store.snapshot().map(|(state, _)| state))
    }

    /// Runs a read on a snapshot, passing the index of its last command.
    pub fn read_snapshot<T>(&self, read: impl FnOnce(&State, u64) -> Result<T>) -> Result<T> {
        self.check_damage(self.store.snapshot().and_then(|(state, meta)| read(&state, meta.commands)))
    }

    /// Pauses commands until the guard is dropped, for at most `COMMAND_PAUSE_MAX`. Fails like
    /// [`Group::linearize`].
    #[boxed]
    pub async fn hold(&self) -> Result<HeldGroup> {
        self.linearize().await?;
        let release = self.proposer.hold().await?;
        self.linearize().await?;
        Ok(HeldGroup { release, commands: self.store.meta().commands })
    }

    /// Snapshots the paused state, returns it with its command count, and resumes. `Conflict` if commands
    /// have already resumed, here or under another leader.
    #[boxed]
    pub async fn capture(&self, held: HeldGroup) -> Result<(State, u64)> {
        // Confirms that no other node has led, so the state was the same when the last partition was paused.
        self.linearize().await?;
        let (state, meta) = self.check_damage(self.store.snapshot())?;
        if !held.release.is_active() || meta.commands != held.commands {
            return Err(Error::conflict(format!(
                "partition {} has changed meanwhile: hold it again",
                self.id
            )));
        }
        Ok((state, meta.commands))
    }

    fn check_damage<T>(&self, read: Result<T>) -> Result<T> {
        match self.damage.note(read) {
            Err(e) if e.kind() == ErrorKind::Corrupt => Err(Error::unavailable(format!(
                "the state of partition {} on node {} is damaged and will be replaced: ask another node",
                self.id,
                self.replica.node()
            ))),
            result => result,
        }
    }

    /// The commands that are skipped on this node, each with the operator's reason.
    pub fn skipped(&self) -> Result<BTreeMap<u64, String>> {
        skip::load(self.store.kv(), self.id)
    }

    /// Why the state machine has stopped the group; `None` when it has not.
    pub(crate) fn halted(&self) -> Option<Error> {
        self.halt.get().cloned()
    }

    /// Explains that this replica and its leader have different histories, if they do.
    pub(crate) fn fork(&self) -> Option<Error> {
        self.is_forked.load(Ordering::Relaxed).then(|| {
            Error::unavailable(format!(
                "partition {} has one history on node {} and another on its leader, and both are kept: see which \
                 has your files, then run `cloudsync admin meta forget` on the nodes with the other",
                self.id,
                self.replica.node()
            ))
        })
    }

    async fn add_learner_locked(&self, node: ReplicaId) -> Result<()> {
        let known = self.raft.metrics().borrow_watched().membership_config.get_node(&node.0).is_some();
        if !known {
            self.change_members(ChangeMembers::AddNodes(BTreeMap::from([(node.0, EmptyNode::default())])))
                .await?;
        }
        self.wait_caught_up(node).await
    }

    /// Changes membership after waiting for any change in progress, from an earlier leader or from
    /// initialization, and for this leader's first entry to commit.
    async fn change_members(&self, changes: ChangeMembers<u64, EmptyNode>) -> Result<()> {
        loop {
            let changed = self.raft.change_membership(changes.clone(), false).await;
            match changed.map_err(|e| error::write(self.id, e)) {
                Err(e) if e.kind() == ErrorKind::Busy => sleep(MEMBERSHIP_CHANGE_PAUSE).await,
                changed => return changed.map(|_| ()),
            }
        }
    }

    /// Waits until `node` has caught up. Promoting it earlier would delay every command.
    async fn wait_caught_up(&self, node: ReplicaId) -> Result<()> {
        let caught_up = |metrics: &openraft::RaftMetrics<TypeConfig>| {
            // No replication metrics means that leadership was lost, which the next step reports.
            let Some(replication) = &metrics.replication else { return true };
            let matched = replication.get(&node.0).and_then(|id| id.as_ref()).map(|id| id.index());
            node == self.replica
                || matched.is_some_and(|at| at + LAG_COUNT_MAX >= metrics.last_log_index.unwrap_or(0))
        };
        let waited = self.raft.wait(None).metrics(caught_up, "caught up").await;
        waited.map(|_| ()).map_err(|_| self.unavailable("was stopped"))
    }

    async fn change(&self, what: &str, change: impl Future<Output = Result<()>>) -> Result<()> {
        match timeout(MEMBERSHIP_CHANGE_TIMEOUT, change).await {
            Ok(result) => result,
            Err(_) => Err(self.unavailable(&format!("has not finished {what}: are all its nodes up?"))),
        }
    }

    pub(crate) fn unavailable(&self, what: &str) -> Error {
        Error::unavailable(format!("partition {} {what}: try again", self.id))
    }

    /// `Busy` if the log's disk is too full for a command.
    fn check_space_for(&self, command: &[u8]) -> Result<()> {
        let space = self.log.space();
        // What is queued has yet to reach both the log and the state.
        let free = space.free.saturating_sub(2 * self.proposer.queued_size());
        if Headroom::of(free, space.total) < Headroom::Everything && self.rules.adds_data(command) {
            return Err(self.disk_full());
        }
        self.check_headroom(Headroom::Freeing)
    }

    /// `Busy` if the log's disk lacks the required headroom.
    fn check_headroom(&self, required: Headroom) -> Result<()> {
        if self.log.headroom() >= required { Ok(()) } else { Err(self.disk_full()) }
    }

    fn disk_full(&self) -> Error {
        let node = self.replica.node();
        Error::log_full(format!("the metadata disk of node {node} is full: free space or add a node"))
    }

    /// Stops participating in the group.
    pub(crate) async fn stop(&self) {
        self.proposing.abort();
        if let Err(e) = self.raft.shutdown().await {
            tracing::error!(partition = %self.id, error = %e, "a group did not stop cleanly");
        }
    }
}

impl std::fmt::Debug for Group {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Group({} of replica {})", self.id, self.replica)
    }
}
