//! Opens and closes local replicas to match the map. A replica dropped from the map is deleted only once the
//! partition's leader confirms its removal, since the map may be stale.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::future::join_all;
use proto::map::{ClusterMap, Partition, PartitionKind};
use raft::recover::Assignment;
use tokio::sync::watch;
use tracing::{debug, warn};
use tree::index::IndexMachine;
use tree::namespace::NamespaceMachine;
use tree::root::RootMachine;
use tree::{Machine, Replica};
use types::{ErrorKind, PartitionId, ReplicaId, Result};

use super::Metaserver;
use crate::feed::Feed;
use crate::limits::VOTERS_CHECK_PERIOD;
use crate::machine::{NotifyingMachine, Replicated};
use crate::polls::Polls;

impl Metaserver {
    /// Opens all replicas with local data. They may still be members, whatever the map says.
    pub(super) async fn open_copies(&self) -> Result<()> {
        let (map, copies) = (self.map.borrow().clone(), self.host.copies()?);
        for partition in map.partitions.iter().filter(|partition| copies.contains(&partition.id)) {
            self.open_group(partition).await?;
        }
        Ok(())
    }

    /// Opens the partitions in which the map lists this node as a voter.
    pub(super) async fn open_groups(&self) -> Result<()> {
        let map = self.map.borrow().clone();
        for partition in map.partitions.iter().filter(|partition| partition.voters.contains(&self.node)) {
            self.open_group(partition).await?;
            self.initialize_group(&map, partition).await?;
        }
        Ok(())
    }

    /// Starts a partition of a new region's index. Only one store may, or a replaced one would start a second history.
    async fn initialize_group(&self, map: &ClusterMap, partition: &Partition) -> Result<()> {
        let founder = || map.regions.all.get(&map.store_of(partition.id).ok()?.region)?.founder;
        if partition.voters != [self.node] || founder() != Some(self.host.replica()) {
            return Ok(());
        }
        let group = self.group(partition.id)?;
        if !group.voters().is_empty() {
            return Ok(());
        }
        match group.initialize(BTreeSet::from([self.host.replica()])).await {
            Err(e) if e.kind() != ErrorKind::Exists => Err(e),
            _ => Ok(()),
        }
    }

    async fn open_group(&self, partition: &Partition) -> Result<()> {
        let id = partition.id;
        if self.host.group(id).is_some() {
            return Ok(());
        }
        let machine: Arc<dyn raft::StateMachine> = match partition.kind {
            PartitionKind::Root => Arc::new(Replicated(self.replica(id, RootMachine))),
            PartitionKind::Tree => {
                let machine = self.replica(id, NamespaceMachine::default());
                let feed = Feed::default();
                self.feeds().insert(id, feed.clone());
                Arc::new(NotifyingMachine::new(machine, self.polls.clone(), feed))
            }
            PartitionKind::Index => {
                let replica = self.replica(id, IndexMachine::default());
                self.indexes().insert(id, replica.clone());
                Arc::new(Replicated(replica))
            }
        };
        let group = self.host.open_group(id, machine).await?;
        env::task::spawn(wake_on_stop(group.watch_applied(), self.polls.clone()));
        Ok(())
    }

    fn replica<M: Machine>(&self, partition: PartitionId, machine: M) -> Arc<Replica<M>> {
        Arc::new(Replica::new(partition, machine).with_max_level(self.level))
    }

    /// Opens replicas as the map changes.
    pub(super) async fn keep_groups(self: Arc<Self>) {
        let mut maps = self.map.subscribe();
        while !self.is_retired() {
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
            let map = self.map.borrow();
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
            while !self.is_retired() {
                env::time::sleep(VOTERS_CHECK_PERIOD).await;
            }
        };
        tokio::select! {
            done = self.host.recover(assignment) => done.unwrap_or_else(|e| warn!("the recovery has stopped: {e}")),
            () = retired => {}
        }
    }

    /// Closes replicas that are no longer assigned here.
    pub(super) async fn leave_groups(self: Arc<Self>) {
        while !self.is_retired() {
            env::time::sleep(VOTERS_CHECK_PERIOD).await;
            let map = self.map.borrow().clone();
            let ids = self.host.groups().into_iter().map(|group| group.id());
            let left = ids.filter(|id| !map.voters(*id).contains(&self.node));
            join_all(left.map(|id| self.leave_group(&map, id))).await;
        }
    }

    async fn leave_group(&self, map: &ClusterMap, id: PartitionId) {
        match self.host.close_group(id, &replicas_of(map, id)).await {
            Ok(()) => {
                self.indexes().remove(&id);
                self.feeds().remove(&id);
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

/// Wakes all waiters when a partition stops, so that they see the error.
async fn wake_on_stop(mut applied: watch::Receiver<u64>, polls: Polls) {
    while applied.changed().await.is_ok() {}
    polls.wake_all();
}
