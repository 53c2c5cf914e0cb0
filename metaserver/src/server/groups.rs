//! Opens and closes local replicas to match the map. A replica dropped from the map is deleted only once the
//! partition's leader confirms its removal, since the map may be stale.

use std::collections::BTreeSet;
use std::sync::Arc;

use access::acting_node;
use bytes::Bytes;
use futures::future::join_all;
use net::{Caller, Reply, Request};
use proto::growth::FoundPartition;
use proto::map::{ClusterMap, Partition, PartitionKind};
use raft::recover::Assignment;
use tracing::{debug, warn};
use tree::index::IndexMachine;
use tree::namespace::NamespaceMachine;
use tree::root::RootMachine;
use tree::{Machine, Replica};
use types::{Error, ErrorKind, PartitionId, ReplicaId, Result};

use super::core::Metaserver;
use super::feed::Feeds;
use super::index::Indexes;
use crate::limits::VOTERS_CHECK_PERIOD;
use crate::machine::Replicated;

/// Runs this node's replicas.
#[derive(Debug)]
pub(super) struct Replicas {
    server: Arc<Metaserver>,
    feeds: Arc<Feeds>,
    indexes: Arc<Indexes>,
    /// Held while a group opens, which two tasks may want at once.
    opening: tokio::sync::Mutex<()>,
}

impl Replicas {
    pub(super) fn new(server: Arc<Metaserver>, feeds: Arc<Feeds>, indexes: Arc<Indexes>) -> Self {
        Self { server, feeds, indexes, opening: Default::default() }
    }

    /// Handles a message from another node's Raft host.
    pub(super) async fn handle_raft(&self, caller: &Caller, request: Request) -> Result<Reply> {
        let sender = acting_node(&caller.identity)?;
        self.server.require_meta_node(sender)?;
        Ok(Reply { header: Bytes::new(), body: self.server.host.handle(sender, request.body).await? })
    }

    /// Opens all replicas with local data. They may still be members, whatever the map says.
    pub(super) async fn open_copies(&self) -> Result<()> {
        let (map, copies) = (self.server.map(), self.server.host.copies()?);
        for partition in map.partitions.iter().filter(|partition| copies.contains(&partition.id)) {
            self.open_group(partition).await?;
        }
        Ok(())
    }

    /// Opens the partitions in which the map lists this node as a voter.
    pub(super) async fn open_groups(&self) -> Result<()> {
        let map = self.server.map();
        for partition in
            map.partitions.iter().filter(|partition| partition.voters.contains(&self.server.node))
        {
            self.open_group(partition).await?;
            self.initialize_group(&map, partition).await?;
        }
        Ok(())
    }

    /// Starts a partition of a new region's index. Only one store may, or a replaced one would start a second history.
    async fn initialize_group(&self, map: &ClusterMap, partition: &Partition) -> Result<()> {
        let founder = || map.regions.all.get(&map.store_of(partition.id).ok()?.region)?.founder;
        if partition.voters != [self.server.node] || founder() != Some(self.server.host.replica()) {
            return Ok(());
        }
        self.initialize(partition.id, BTreeSet::from([self.server.host.replica()])).await
    }

    /// Starts the new partition of a split, which this node's map may not have yet. All founders start alike, so that
    /// any majority of them is enough.
    pub(super) async fn found_partition(&self, caller: &Caller, request: FoundPartition) -> Result<()> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        let FoundPartition(partition, founders) = request;
        if !founders.contains(&self.server.host.replica()) {
            return Err(Error::conflict(format!("this store is no founder of partition {}", partition.id)));
        }
        self.open_group(&partition).await?;
        self.initialize(partition.id, founders).await
    }

    async fn initialize(&self, partition: PartitionId, founders: BTreeSet<ReplicaId>) -> Result<()> {
        let group = self.server.group(partition)?;
        if !group.voters().is_empty() {
            return Ok(());
        }
        match group.initialize(founders).await {
            Err(e) if e.kind() != ErrorKind::Exists => Err(e),
            _ => Ok(()),
        }
    }

    async fn open_group(&self, partition: &Partition) -> Result<()> {
        let (id, _alone) = (partition.id, self.opening.lock().await);
        if self.server.host.group(id).is_some() {
            return Ok(());
        }
        let machine: Arc<dyn raft::StateMachine> = match partition.kind {
            PartitionKind::Root => Arc::new(Replicated(self.replica(id, RootMachine))),
            PartitionKind::Tree => {
                Arc::new(self.feeds.attach(id, self.replica(id, NamespaceMachine::default())))
            }
            PartitionKind::Index => {
                let replica = self.replica(id, IndexMachine::default());
                self.indexes.add_index(id, replica.clone());
                Arc::new(Replicated(replica))
            }
        };
        let group = self.server.host.open_group(id, machine).await?;
        self.feeds.wake_on_stop(&group);
        Ok(())
    }

    fn replica<M: Machine>(&self, partition: PartitionId, machine: M) -> Arc<Replica<M>> {
        Arc::new(Replica::new(partition, machine))
    }

    /// Opens replicas as the map changes.
    pub(super) async fn keep_groups(self: Arc<Self>) {
        let mut maps = self.server.watch_map();
        while !self.server.is_retired() {
            maps.borrow_and_update();
            if let Err(e) = self.open_groups().await {
                warn!("some partitions are not running on this node, trying again: {e}");
            }
            // Retry failed opens even if the map does not change.
            let _ = env::time::timeout(VOTERS_CHECK_PERIOD, maps.changed()).await;
        }
    }

    /// Completes a recovery from quorum loss, if the operator has requested one on this node.
    pub(super) async fn recover_groups(self: Arc<Self>) {
        let assignment = || {
            let map = self.server.map();
            Assignment {
                stores: map.nodes.keys().filter_map(|node| map.replica(*node)).collect(),
                voters: map
                    .partitions
                    .iter()
                    .map(|partition| (partition.id, partition.voters.clone()))
                    .collect(),
            }
        };
        let retired = async {
            while !self.server.is_retired() {
                env::time::sleep(VOTERS_CHECK_PERIOD).await;
            }
        };
        tokio::select! {
            done = self.server.host.recover(assignment) => done.unwrap_or_else(|e| warn!("the recovery has stopped: {e}")),
            () = retired => {}
        }
    }

    /// Closes replicas that are no longer assigned here.
    pub(super) async fn leave_groups(self: Arc<Self>) {
        while !self.server.is_retired() {
            env::time::sleep(VOTERS_CHECK_PERIOD).await;
            let map = self.server.map();
            let ids = self.server.host.groups().into_iter().map(|group| group.id());
            let left = ids.filter(|id| !map.voters(*id).contains(&self.server.node));
            join_all(left.map(|id| self.leave_group(&map, id))).await;
        }
    }

    async fn leave_group(&self, map: &ClusterMap, id: PartitionId) {
        match self.server.host.close_group(id, &replicas_of(map, id)).await {
            Ok(()) => {
                self.indexes.remove_index(id);
                self.feeds.detach(id);
            }
            Err(e) if matches!(e.kind(), ErrorKind::Conflict | ErrorKind::Unavailable) => {
                debug!(partition = %id, "keeping the replica for now: {e}");
            }
            Err(e) => {
                warn!(partition = %id, "could not delete an unneeded replica, trying again: {e}")
            }
        }
    }
}

/// The replicas that should vote in a partition, omitting nodes without a registered store.
pub(super) fn replicas_of(map: &ClusterMap, partition: PartitionId) -> BTreeSet<ReplicaId> {
    map.voters(partition).iter().filter_map(|node| map.replica(*node)).collect()
}
