//! Disaster recovery after losing a majority of voters: each group continues its longest surviving log.
//!
//! Only an operator starts it, by declaring nodes lost on a stopped survivor. That node compares the
//! survivors' logs at its next start. Entries held only by the lost voters are lost, even if acknowledged, and
//! all entries of the longest log become committed, even if unacknowledged. The lost stores count as replaced:
//! one that returns is rejected and rebuilt.

mod plan;
pub(crate) mod survivors;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use env::Env;
use env::task::DiskQueue;
use kv::{Durability, Kv};
use openraft::{EntryPayload, Membership};
use tokio::sync::oneshot;
use types::{Error, NodeId, PartitionId, ReplicaId, Result, Stamp, Start, StoreUuid};

use crate::codec;
use crate::config::HostConfig;
use crate::engine::{Entry, plain_ids};
use crate::error::OpenError;
use crate::log::{EntryId, Log, SavedVote};
use crate::reconcile::reconcile;
use crate::shared::open_log;
use crate::state::{State, StateStore};
use crate::{gap, label};
pub use survivors::Assignment;

/// Key of the nodes that were declared lost, until the recovery is complete.
const LOST_KEY: &[u8] = b"r";

/// A replica's surviving data for one group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SurvivingState {
    /// The group's id.
    pub partition: PartitionId,
    /// The voters known to this replica.
    pub voters: Vec<ReplicaId>,
    /// Commands applied here.
    pub applied: u64,
    /// Position of the last entry that is known to be committed.
    pub committed: u64,
    /// Position of the last log entry. Entries after the committed one may or may not have been acknowledged.
    pub last: u64,
}

/// Inspects `groups` in the store of `config`. The node must be stopped.
pub fn survey(
    env: &Env,
    config: &HostConfig,
    kv: &Arc<dyn Kv>,
    groups: &[PartitionId],
) -> Result<Vec<SurvivingState>, OpenError> {
    let log = open_log(env, config, DiskQueue::inline())?;
    groups.iter().map(|group| Ok(surviving_state(&log, kv, *group)?)).collect()
}

/// The start count in a log's label; `None` if there is none.
pub fn starts(env: &Env, log_dir: &Path) -> Result<Option<u64>> {
    Ok(label::of_log(&*env.disk, log_dir)?.map(|start| start.count))
}

/// The state of a group in a store that no process has open.
pub fn state_of(kv: Arc<dyn Kv>, group: PartitionId) -> Result<State> {
    Ok(StateStore::open(kv, group)?.read())
}

/// Declares nodes lost in a store that no process has open, replacing any earlier declaration.
/// [`crate::Host::recover`] acts on it.
pub fn declare_lost(kv: &dyn Kv, nodes: &BTreeSet<NodeId>) -> Result<()> {
    let mut batch = kv::Batch::new();
    batch.put(LOST_KEY, &codec::encode(nodes));
    kv.write(batch, Durability::Synced)
}

fn surviving_state(log: &Log, kv: &Arc<dyn Kv>, partition: PartitionId) -> Result<SurvivingState> {
    let meta = StateStore::open(kv.clone(), partition)?.meta();
    let state = log.state(partition);
    let index = |id: Option<EntryId>| id.map_or(0, |id| id.index);
    let applied = meta.log.as_ref().map(EntryId::from);
    let membership = last_membership(log, partition)?;
    let voters = membership.as_ref().unwrap_or(meta.membership.membership()).voter_ids().map(ReplicaId);
    Ok(SurvivingState {
        partition,
        voters: voters.collect(),
        applied: meta.commands,
        committed: index(log.committed(partition).max(applied)),
        last: index(state.last.max(applied)),
    })
}

/// The latest membership entry still in the log, if any.
fn last_membership(
    log: &Log,
    partition: PartitionId,
) -> Result<Option<Membership<u64, openraft::EmptyNode>>> {
    let mut found = None;
    let mut next = log.state(partition).purged.map_or(0, |id| id.index + 1);
    loop {
        let entries = log.read(partition, next, u64::MAX, READ_SIZE_MAX)?;
        let Some(last) = entries.last() else { return Ok(found) };
        next = last.id.index + 1;
        for entry in entries {
            if let EntryPayload::Membership(membership) = codec::decode_entry(entry)?.payload {
                found = Some(membership);
            }
        }
    }
}

/// Bytes of entries scanned at once.
const READ_SIZE_MAX: u64 = types::limits::MIB as u64;

/// Appends an entry that makes `voters` the only members of a stopped group, in a term above `term` and above any
/// that this log has seen. The receiver yields once it is durable.
pub(crate) fn append_membership(
    log: &Log,
    kv: &Arc<dyn Kv>,
    group: PartitionId,
    replica: ReplicaId,
    voters: &BTreeSet<ReplicaId>,
    term: u64,
) -> Result<oneshot::Receiver<Result<()>>> {
    let applied = StateStore::open(kv.clone(), group)?.meta().log.as_ref().map(EntryId::from);
    if let Some(begin) = reconcile(log, group, applied)? {
        return Err(gap::lost(group, begin));
    }
    let state = log.state(group);
    let last = state.last.or(state.purged);
    let term = 1 + term.max(state.vote.map_or(0, |vote| vote.term)).max(last.map_or(0, |last| last.term));
    let id = EntryId { term, index: last.map_or(0, |last| last.index + 1) };
    let payload = EntryPayload::Membership(Membership::new_with_defaults(vec![plain_ids(voters)], []));
    let entry = codec::encode_entry(&Entry { log_id: id.into(), payload });
    let (done, durable) = oneshot::channel();
    log.save_vote(group, SavedVote { term, node: replica.0, committed: false }, Box::new(|_| ()));
    log.append(group, vec![entry], Box::new(move |result| drop(done.send(result.map_err(Error::from)))))?;
    Ok(durable)
}

/// A stamp that causes all messages from this store to be rejected.
pub(crate) fn replaced(replica: ReplicaId) -> Stamp {
    let start = Start { store: StoreUuid([0xff; 16]), count: u64::MAX, nonce: 0 };
    Stamp { replica, start, mark: u64::MAX }
}
