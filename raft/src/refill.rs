//! Builds a new store from external state, such as a backup, with this replica as the only voter.
//!
//! Offline. Former members are not handled here: their stores must be discarded before their nodes start.

use std::sync::Arc;

use bytes::Bytes;
use env::Env;
use env::task::DiskQueue;
use kv::{Batch, Durability, Kv};
use types::{Error, PartitionId, ReplicaId, Result};

use crate::config::HostConfig;
use crate::error::OpenError;
use crate::log::{EntryId, Log};
use crate::recover::{self, append_membership};
use crate::roster;
use crate::shared::open_log;
use crate::state::{Meta, Staged, State, StateStore};

/// The initial log position of an imported group.
const BEGIN: EntryId = EntryId { term: 1, index: 1 };

/// A store that is being filled.
#[derive(Debug)]
pub struct NewStore {
    log: Log,
    kv: Arc<dyn Kv>,
    replica: ReplicaId,
}

/// The state of a group that is being filled. Dropping it without [`NewCopy::finish`] discards its rows.
#[derive(Debug)]
pub struct NewCopy<'a> {
    store: &'a NewStore,
    group: PartitionId,
    state: StateStore,
    staged: Staged,
}

impl NewStore {
    /// Opens an empty store that no other process has open.
    pub fn open(env: &Env, config: &HostConfig, kv: Arc<dyn Kv>) -> Result<Self, OpenError> {
        let log = open_log(env, config, DiskQueue::inline())?;
        Ok(Self { log, kv, replica: config.replica })
    }

    /// Starts importing a group.
    pub fn begin(&self, group: PartitionId) -> Result<NewCopy<'_>> {
        let state = StateStore::open(self.kv.clone(), group)?;
        let staged = state.stage();
        Ok(NewCopy { store: self, group, state, staged })
    }

    /// Makes the store durable. The given stores, and older ones of their nodes, are rejected from now on.
    pub fn finish(self, replaced: &[ReplicaId]) -> Result<()> {
        self.log.close();
        let mut batch = Batch::new();
        replaced.iter().for_each(|replica| roster::write(&mut batch, &recover::replaced(*replica)));
        self.kv.write(batch, Durability::Synced)?;
        self.kv.flush()
    }
}

impl NewCopy<'_> {
    /// Adds rows, which come in key order.
    pub fn write(&self, rows: &[(Bytes, Bytes)]) -> Result<()> {
        let rows: Vec<(&[u8], &[u8])> = rows.iter().map(|(key, value)| (&key[..], &value[..])).collect();
        self.staged.write(&rows)
    }

    /// Installs the rows as the group's state, with the given command count.
    pub fn finish(self, commands: u64) -> Result<State> {
        let meta = Meta { log: Some(BEGIN.into()), commands, ..Meta::default() };
        self.state.adopt(self.staged, meta)?;
        let NewStore { log, kv, replica } = self.store;
        let mut durable = append_membership(log, kv, self.group, *replica, &[*replica].into(), 0)?;
        // This log's queue runs jobs synchronously.
        durable.try_recv().map_err(|_| Error::internal("the raft log is closed"))??;
        Ok(self.state.read())
    }
}
