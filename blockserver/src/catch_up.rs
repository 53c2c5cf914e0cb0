//! Reports a disk that has returned until it has what was written meanwhile (I-HEAL).
//!
//! The spares that stood in for it may share machines with the chunks' other shards, so the next machine must not be
//! taken away yet.

use env::time::now;
use types::{DiskId, Result};

use crate::disks::Comparison;
use crate::limits::DETOUR_TIME_MAX;
use crate::orphans::EVERYTHING;
use crate::reconcile::Reconciled;
use crate::server::Blockserver;

impl Blockserver {
    /// Lets those of the disks that have just opened catch up, unless no shard is displaced.
    pub(crate) async fn note_absences(&self, disks: impl Iterator<Item = DiskId>) -> Result<()> {
        let opened = Vec::from_iter(disks.filter(|id| self.disks.comparison(*id) == Comparison::Due));
        if !opened.is_empty() {
            let page = self.links.list_chunks(EVERYTHING, None, true, Default::default()).await?;
            if page.more || page.chunks.iter().any(|known| !known.exceptions.is_empty()) {
                opened.into_iter().for_each(|id| self.disks.set_away(id, now()));
            }
        }
        Ok(())
    }

    /// Restores displaced shards. A disk has caught up after a pass that began when no write could avoid it any more.
    pub(crate) async fn catch_up(&self) -> Result<Reconciled> {
        let (map, started) = (self.current_map(), now());
        let unseen = self.disks.catching_up().into_iter().filter(|id| !map.is_readable(*id));
        unseen.for_each(|id| self.disks.set_away(id, started));
        let sum = self.restore_displaced().await?;
        if sum.failed == 0 {
            self.disks.caught_up(|away| away + DETOUR_TIME_MAX <= started);
        }
        Ok(sum)
    }
}
