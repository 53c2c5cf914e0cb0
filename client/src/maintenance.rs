//! Administrative requests for garbage collection and automatic backups.

use bytes::Bytes;
use futures::future::join_all;
use net::Request;
use proto::backup::{BackupList, BackupStatus, FetchBackupStatus, ListBackups};
use proto::gc::{ControlGc, GcCommand, GcStatus};
use types::limits::BACKUP_STEP_TIMEOUT;
use types::{NodeId, Result};

use crate::Cluster;

impl Cluster {
    /// Returns the state of garbage collection, after executing the command, if any.
    pub async fn control_gc(&self, order: Option<GcCommand>) -> Result<GcStatus> {
        self.ask_root(&ControlGc { order }).await
    }

    /// The state of the automatic backups.
    pub async fn fetch_backup_status(&self) -> Result<BackupStatus> {
        self.ask_root(&FetchBackupStatus {}).await
    }

    /// Lists the automatic backups of every meta node, since any of them may have been the leader.
    pub async fn list_backups(&self) -> Vec<(NodeId, Result<BackupList>)> {
        let map = self.map();
        let ask = async |node: NodeId| {
            let reply =
                self.call_node(node, Request::of(&ListBackups {}, Bytes::new()), BACKUP_STEP_TIMEOUT).await;
            (node, reply.and_then(|reply| reply.answer::<ListBackups>()))
        };
        join_all(map.nodes.keys().copied().filter(|node| map.replica(*node).is_some()).map(ask)).await
    }
}
