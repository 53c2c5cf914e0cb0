//! Reads again what a disk could not read when it built its index (I-DISK).
//!
//! Owns: when such a gap may be given up. Nobody knows which shards it holds, so that is only once none is missing.

use std::sync::Weak;

use placement::SlotState;
use segments::DiskStore;
use tracing::debug;
use types::{DiskId, Result};

use crate::disks::Comparison;
use crate::limits::AUDIT_PAUSE;
use crate::orphans::EVERYTHING;
use crate::server::Blockserver;

/// Ends when the server is dropped.
pub(crate) async fn run(this: Weak<Blockserver>) {
    loop {
        env::time::sleep(AUDIT_PAUSE).await;
        let Some(server) = this.upgrade() else { return };
        let server = &*server;
        let passes = server.disks.open().into_iter().map(|(id, disk)| async move {
            if let Err(e) = server.settle_gaps(id, &disk).await {
                debug!(disk = %id, "cannot read the disk's gaps at the moment: {e}");
            }
        });
        futures::future::join_all(passes).await;
    }
}

impl Blockserver {
    async fn settle_gaps(&self, id: DiskId, disk: &DiskStore) -> Result<()> {
        let Some(gaps) = disk.reread_gaps().await? else { return Ok(()) };
        let is_compared = disk.doubt().await?.is_none() && self.disks.comparison(id) == Comparison::Done;
        // The map comes first: a slot that it calls filled has already reported its losses.
        let map = self.current_map();
        let is_filled = map.placement_groups().flatten().all(|slot| slot.state == SlotState::Serving);
        if !is_compared || !is_filled || self.cluster_map().may_have_unregistered_chunks() {
            return Ok(());
        }
        let degraded = self.links.list_chunks(EVERYTHING, None, true, Default::default()).await?;
        if degraded.chunks.is_empty() && !degraded.more {
            disk.give_up_gaps(gaps).await?;
        }
        Ok(())
    }
}
