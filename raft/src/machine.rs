//! Applies committed entries, and builds and installs snapshots.

use std::collections::BTreeMap;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use futures::future::ready;
use futures::{FutureExt, Stream, StreamExt, TryStreamExt};
use kv::{Overlay, RowCache};
use openraft::storage::{EntryResponder, RaftSnapshotBuilder, RaftStateMachine, Snapshot};
use openraft::{EntryPayload, OptionalSend};
use tokio::sync::watch;
use types::limits::{KIB, MIB};
use types::{Error, PartitionId, ReplicaId, Result};

use crate::engine::{Commands, Entry, LogId, Replies, SnapshotMeta, StoredMembership, TypeConfig};
use crate::limits::APPLY_ENTRY_COUNT_MAX;
use crate::log::LogEntry;
use crate::outgoing::{Outgoing, View};
use crate::snapshot::SnapshotData;
use crate::state::{Meta, State, StateStore};
use crate::{HostConfig, StateMachine, Witness, blocking, codec, error};

/// Maximum total size of the commands applied as one batch.
const BATCH_SIZE_MAX: usize = 4 * MIB;
/// Batches up to this size are applied on the calling thread.
const APPLY_IN_PLACE_SIZE_MAX: usize = 64 * KIB;
/// Bytes of rows cached for applying, per group: the directories of about a thousand concurrent writers.
const CACHE_SIZE_MAX: usize = 512 * KIB;

/// Implements openraft's state machine for one group.
#[derive(Clone)]
pub struct Machine {
    store: Arc<StateStore>,
    /// Valid because nothing else changes the state while this machine applies commands.
    cache: Arc<RowCache>,
    outgoing: Arc<Outgoing>,
    machine: Arc<dyn StateMachine>,
    /// Skipped commands and their reasons.
    skipped: Arc<BTreeMap<u64, String>>,
    applied: watch::Sender<u64>,
    halt: Reason,
    /// End of any gap between the state and the log. Reported to openraft as applied, so that log replication
    /// continues.
    missing_upto: Option<LogId>,
    witness: Option<(Arc<dyn Witness>, ReplicaId, PartitionId)>,
}

/// Why a state machine has stopped its group, once it has.
pub type Reason = Arc<OnceLock<Error>>;

/// openraft, with our machine.
pub type Raft = openraft::Raft<TypeConfig, Machine>;

/// Builds a snapshot, which is just a view of the state at the moment of its creation.
#[derive(Debug)]
pub struct SnapshotBuilder(io::Result<(State, Meta)>);

impl Machine {
    /// Applies commands to `store` using `machine`, except those `skipped`, and publishes the count to
    /// `applied`. Applies nothing while there is a gap up to `missing_upto`.
    pub fn new(
        store: Arc<StateStore>,
        machine: Arc<dyn StateMachine>,
        skipped: BTreeMap<u64, String>,
        applied: watch::Sender<u64>,
        missing_upto: Option<LogId>,
    ) -> Self {
        let (outgoing, halt, skipped) = (Arc::default(), Reason::default(), Arc::new(skipped));
        let cache = Arc::new(RowCache::new(CACHE_SIZE_MAX));
        Self { store, cache, outgoing, machine, skipped, applied, halt, missing_upto, witness: None }
    }

    /// Shows every entry to the witness of `config`, if it has one.
    pub fn with_witness(self, config: &HostConfig, group: PartitionId) -> Self {
        Self { witness: config.witness.clone().map(|witness| (witness, config.replica, group)), ..self }
    }

    /// The cell that receives the halt reason.
    pub fn halt(&self) -> Reason {
        self.halt.clone()
    }

    fn stop(&self, e: Error) -> io::Error {
        tracing::error!("stopping a group: {e}");
        let _ = self.halt.set(e.clone()); // Keep only the first error.
        error::to_io(e)
    }

    /// The snapshot being sent to other nodes.
    pub fn outgoing(&self) -> Arc<Outgoing> {
        self.outgoing.clone()
    }

    /// Notifies the state machine and waiters of a replaced state.
    pub fn announce_restored(&self) -> Result<()> {
        self.cache.clear();
        self.machine.restored(&self.store.read())?;
        self.applied.send_replace(self.store.meta().commands);
        Ok(())
    }

    fn apply_one(&self, changes: &mut Overlay<'_>, index: u64, command: &[u8]) -> Result<Bytes> {
        if let Some(reason) = self.skipped.get(&index) {
            return Ok(self.machine.skipped(index, reason));
        }
        // After a panic, the partial changes are discarded.
        let applied = catch_unwind(AssertUnwindSafe(|| self.machine.apply(changes, index, command)));
        applied.unwrap_or_else(|_| Err(Error::internal(format!("applying command {index} panicked"))))
    }

    /// Applies a batch atomically. An error stops the group.
    fn apply_batch(&self, entries: &[Entry]) -> Result<Vec<Replies>> {
        tracing::trace!(target: "commit", "applying");
        let stored = self.store.read();
        let state = self.cache.over(&stored);
        let mut changes = Overlay::new(&state);
        let mut meta = self.store.meta();
        let mut all = Vec::with_capacity(entries.len());
        for entry in entries {
            if let Some((witness, replica, group)) = &self.witness {
                let LogEntry { id, body } = codec::encode_entry(entry);
                witness.applying(*replica, *group, id.index, (id.term, crc32fast::hash(&body)));
            }
            let mut replies = Replies { first: meta.commands + 1, replies: Vec::new() };
            match &entry.payload {
                EntryPayload::Blank => {}
                EntryPayload::Normal(Commands(commands)) => {
                    for command in commands {
                        meta.commands += 1;
                        replies.replies.push(self.apply_one(&mut changes, meta.commands, command)?);
                    }
                }
                EntryPayload::Membership(membership) => {
                    meta.membership = StoredMembership::new(Some(entry.log_id), membership.clone());
                }
            }
            meta.log = Some(entry.log_id);
            all.push(replies);
        }
        let commands = meta.commands;
        self.store.commit(&changes, meta)?;
        self.cache.update(&changes);
        self.machine.applied(commands, &changes);
        self.applied.send_replace(commands);
        tracing::trace!(target: "commit", "applied");
        Ok(all)
    }
}

fn size(entry: &Entry) -> usize {
    match &entry.payload {
        EntryPayload::Normal(Commands(commands)) => commands.iter().map(Bytes::len).sum(),
        _ => 0,
    }
}

type SnapshotOf = openraft::type_config::alias::SnapshotOf<TypeConfig, SnapshotData>;

fn snapshot(view: View) -> SnapshotOf {
    Snapshot { meta: view.meta.clone(), snapshot: SnapshotData::Built(view) }
}

impl RaftStateMachine<TypeConfig> for Machine {
    type SnapshotData = SnapshotData;
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        if self.missing_upto.is_some() {
            return Ok((self.missing_upto, StoredMembership::default()));
        }
        let meta = self.store.meta();
        Ok((meta.log, meta.membership))
    }

    async fn apply<S>(&mut self, mut stream: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        if self.missing_upto.is_some() {
            // The entries stay in the log and are applied once a state is installed.
            return stream.try_for_each(|_| ready(Ok(()))).await;
        }
        while let Some(first) = stream.next().await {
            let mut bytes = 0;
            let mut entries = Vec::new();
            let mut responders = Vec::new();
            let mut next = Some(first);
            while let Some(item) = next {
                let (entry, responder) = item?;
                bytes += size(&entry);
                entries.push(entry);
                responders.push(responder);
                let full = entries.len() == APPLY_ENTRY_COUNT_MAX || bytes > BATCH_SIZE_MAX;
                next = if full { None } else { stream.next().now_or_never().flatten() };
            }
            let apply = || self.apply_batch(&entries);
            // Waking another thread takes longer than applying a few commands.
            let applied = if bytes <= APPLY_IN_PLACE_SIZE_MAX { apply() } else { blocking::run(apply) };
            let replies = applied.map_err(|e| self.stop(e))?;
            for (responder, replies) in responders.into_iter().zip(replies) {
                if let Some(responder) = responder {
                    responder.send(replies);
                }
            }
        }
        Ok(())
    }

    async fn try_create_snapshot_builder(&mut self, _force: bool) -> Option<SnapshotBuilder> {
        Some(self.get_snapshot_builder().await)
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        SnapshotBuilder(self.store.snapshot().map_err(error::to_io))
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, data: SnapshotData) -> io::Result<()> {
        if self.missing_upto.is_some() {
            return Err(
                self.stop(Error::internal("a group that is fetching its state cannot install a snapshot"))
            );
        }
        let install = || {
            let (staged, commands) = match data {
                SnapshotData::Received { staged, commands } => (staged, commands),
                SnapshotData::Built(view) => {
                    let staged = self.store.stage();
                    staged.copy(&view.state)?;
                    (staged, view.commands)
                }
            };
            let membership = meta.last_membership.clone();
            self.store.adopt(staged, Meta { generation: 0, log: meta.last_log_id, membership, commands })?;
            self.announce_restored()
        };
        blocking::run(install).map_err(|e| self.stop(e))
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<SnapshotOf>> {
        let mut view = self.outgoing.view(&self.store).map_err(error::to_io)?;
        if let Some(begin) = self.missing_upto {
            view.meta = SnapshotMeta { last_log_id: Some(begin), ..SnapshotMeta::default() };
        }
        Ok(view.meta.last_log_id.is_some().then(|| snapshot(view)))
    }
}

impl RaftSnapshotBuilder<TypeConfig> for SnapshotBuilder {
    type SnapshotData = SnapshotData;

    async fn build_snapshot(&mut self) -> io::Result<SnapshotOf> {
        let taken = std::mem::replace(&mut self.0, Err(io::Error::other("a snapshot is built once")));
        Ok(snapshot(View::new(taken?)))
    }
}

#[cfg(test)]
mod tests;
