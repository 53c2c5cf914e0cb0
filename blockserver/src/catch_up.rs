//! Reports a disk that has returned until it has what was written meanwhile (I-HEAL).
//!
//! The spares that stood in for it may share machines with the chunks' other shards, so the next machine must not be
//! taken away yet.

use env::time::{Duration, now};
use types::{DiskId, Result};

use crate::limits::DETOUR_TIME_MAX;
use crate::orphans::EVERYTHING;
use crate::reconcile::Reconciled;
use crate::server::Blockserver;

impl Blockserver {
    /// Lets all disks catch up, because the cluster has not heard from this node for a while.
    pub fn note_silence(&self) {
        self.disks.open().into_keys().for_each(|id| self.disks.set_away(id, now()));
        self.restoring_wanted.notify_one();
    }

    /// Lets a disk catch up if any shard is displaced. A large disk's comparison would find its own too late.
    pub(crate) async fn note_absence(&self, disk: DiskId) -> Result<()> {
        let page = self.links.list_chunks(EVERYTHING, None, true, Default::default()).await?;
        if page.more || page.chunks.iter().any(|known| !known.exceptions.is_empty()) {
            self.disks.set_away(disk, now());
        }
        Ok(())
    }

    /// Restores displaced shards. A disk has caught up after a pass that finds none, or that began when no write could
    /// avoid the disk any more.
    pub(crate) async fn catch_up(&self) -> Result<Reconciled> {
        let (map, started) = (self.current_map(), now());
        let unseen = self.disks.catching_up().into_iter().filter(|id| !map.is_readable(*id));
        unseen.for_each(|id| self.disks.set_away(id, started));
        let sum = self.restore_displaced().await?;
        if sum.failed == 0 {
            let margin = if sum.restored == 0 { Duration::ZERO } else { DETOUR_TIME_MAX };
            self.disks.caught_up(|away| away + margin < started);
        }
        Ok(sum)
    }
}
