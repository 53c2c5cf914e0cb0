//! Asks a restored cluster to take in the disks that were added after its backup.
//!
//! Owns: asking once per map, and remembering the answer.
//! Knows nothing of: which disks the cluster takes.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use proto::restore::{Claim, Readmit};
use tracing::warn;
use types::{DiskId, DiskUuid, Result};

use super::keeper::DiskKeeper;

type Claims = BTreeMap<PathBuf, (DiskId, DiskUuid)>;

impl DiskKeeper {
    /// Claims disks in the background, once the node itself is in the map.
    pub(super) fn begin_claim(self: &Arc<Self>, claims: Claims) {
        let is_member = || self.context.cluster.map().nodes.contains_key(&self.context.membership.node);
        if claims.is_empty() || !is_member() || self.is_claiming.swap(true, Ordering::Relaxed) {
            return;
        }
        let keeper = self.clone();
        env::task::spawn(async move {
            let claimed = keeper.claim(claims).await;
            keeper.is_claiming.store(false, Ordering::Relaxed);
            match claimed {
                Ok(()) => keeper.wanted.notify_one(),
                Err(e) => warn!("the restored cluster has not taken in this node's disks, trying again: {e}"),
            }
        });
    }

    async fn claim(&self, claims: Claims) -> Result<()> {
        let (node, cluster) = (self.context.membership.node, &self.context.cluster);
        let mut disks = Vec::new();
        for (path, (id, uuid)) in claims {
            let space = self.context.env.disk.submit(move |disk| Ok(disk.space(&path)?)).await?;
            disks.push((id, uuid, space.total));
        }
        let map = cluster.ask_root(&Readmit { node, claim: Claim::Disks(disks.clone()) }).await?;
        let mut state = self.state();
        for (id, uuid, _) in disks {
            match map.disks.get(&id).is_some_and(|disk| (disk.uuid, disk.node) == (uuid, node)) {
                true => state.declined.remove(&uuid),
                false => state.declined.insert(uuid, map.epoch),
            };
        }
        cluster.offer_map(map);
        Ok(())
    }
}
