//! Compares whole disks with the index, to find shards that have vanished without an error (I-HEAL).
//!
//! A disk is compared whenever it opens, since an earlier image of it looks just as sound. So is one that has rebuilt its
//! own index, or on which the audit misses a shard.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use env::mutant::Mutant;
use placement::PgSlot;
use proto::index::{Holder, KnownChunk};
use proto::map::ClusterMap;
use segments::DiskStore;
use tokio::sync::Notify;
use tracing::{debug, warn};
use types::{ChunkId, DiskId, PgId, Result};

use crate::disks::Comparison;
use crate::limits::{AUDIT_PAUSE, COMPARISON_REPORT_TIME, HEAL_PERIOD};
use crate::reconcile::{Reconciled, has_vanished, held_by};
use crate::server::Blockserver;

/// Ends when the server is dropped.
pub(crate) async fn run(this: Weak<Blockserver>, wanted: Arc<Notify>) {
    let mut pause = AUDIT_PAUSE;
    while let Some(server) = this.upgrade().filter(|_| !Mutant::Unreconciled.is_planted()) {
        pause = match server.compare_doubtful().await {
            true => AUDIT_PAUSE,
            false if pause == AUDIT_PAUSE => HEAL_PERIOD / 4,
            false => (pause * 2).min(AUDIT_PAUSE / 2),
        };
        drop(server);
        let _ = env::time::timeout(pause, wanted.notified()).await;
    }
}

impl Blockserver {
    /// Returns false if a disk is still in doubt.
    async fn compare_doubtful(&self) -> bool {
        let (mut disks, mut doubts) = (BTreeMap::new(), BTreeMap::new());
        for (id, disk) in self.disks.open() {
            // Skip a disk whose index is still being rebuilt.
            let Ok(doubt) = disk.doubt().await else { continue };
            if doubt.is_some() || self.disks.comparison(id) != Comparison::Done {
                doubts.insert(id, doubt);
                disks.insert(id, disk);
            }
        }
        if let Err(e) = self.compare(&mut disks).await {
            debug!("the disks could not be compared with the index, trying again: {e}");
            return false;
        }
        for (id, disk) in disks {
            self.disks.set_comparison(id, &disk, Comparison::Done);
            if let Some(doubt) = doubts.remove(&id).flatten()
                && let Err(e) = disk.trust(doubt).await
            {
                debug!(disk = %id, "the disk will be compared again: {e}");
            }
        }
        self.disks.open().into_keys().all(|id| self.disks.comparison(id) == Comparison::Done)
    }

    /// Restores what the disks lack in one pass over the index. Those that are complete afterwards remain in `disks`.
    async fn compare(&self, disks: &mut BTreeMap<DiskId, Arc<DiskStore>>) -> Result<()> {
        if disks.is_empty() {
            return Ok(());
        }
        // The node's own map may come from the same image.
        self.links.refresh_map().await;
        let started = env::time::now();
        let mut sums: BTreeMap<DiskId, Reconciled> = BTreeMap::new();
        for range in ranges(&self.current_map(), |slot| disks.contains_key(&slot.disk)) {
            let (mut after, mut has_more) = (None, true);
            while has_more && !disks.is_empty() {
                let page = self.links.list_chunks(range, after, false, Default::default()).await?;
                (after, has_more) = (page.chunks.last().map(|known| known.stored.chunk), page.more);
                for (id, disk) in disks.clone() {
                    match self.restore_vanished(id, &disk, &page.chunks).await {
                        Ok(sum) => sums.entry(id).or_default().add(sum),
                        Err(e) => {
                            debug!(disk = %id, "the disk could not be compared with the index: {e}");
                            disks.remove(&id);
                            continue;
                        }
                    }
                    if started.elapsed() > COMPARISON_REPORT_TIME
                        && self.disks.comparison(id) == Comparison::Due
                    {
                        self.note_absence(id).await?;
                        self.disks.set_comparison(id, &disk, Comparison::Uneventful);
                    }
                }
            }
        }
        for (id, Reconciled { restored, failed, lost }) in sums {
            if restored + lost > 0 {
                warn!(disk = %id, restored, failed, lost, "a disk was missing shards");
            }
            if failed > 0 {
                disks.remove(&id);
            }
        }
        Ok(())
    }

    async fn restore_vanished(
        &self,
        id: DiskId,
        disk: &Arc<DiskStore>,
        page: &[KnownChunk],
    ) -> Result<Reconciled> {
        let map = self.current_map();
        let held = held_by(disk, page).await?;
        let is_reported = matches!(self.disks.comparison(id), Comparison::Due | Comparison::Incomplete);
        let mut parts = Vec::new();
        for known in page {
            for (number, slot) in (0..).zip(map.slots(map.pg(&known.stored.chunk.id))?) {
                if is_reported && slot.disk == id && known.holder(number) != Holder::Home {
                    self.disks.set_away(id, env::time::now());
                }
                if slot.disk == id && has_vanished(&map, known, (number, slot), &held) {
                    parts.push((known.clone(), number, id));
                }
            }
        }
        if !parts.is_empty() {
            self.disks.set_comparison(id, disk, Comparison::Incomplete);
        }
        Ok(self.ensure_shards(&map, parts).await)
    }
}

/// The chunk ids of the groups that have a wanted slot. Adjacent groups share a range.
fn ranges(map: &ClusterMap, is_wanted: impl Fn(&PgSlot) -> bool) -> Vec<(ChunkId, ChunkId)> {
    let groups = (0..=u16::MAX).zip(map.table.iter().flat_map(|table| &table.pgs));
    let wanted = Vec::from_iter(groups.filter(|(_, slots)| slots.iter().any(&is_wanted)).map(|(pg, _)| pg));
    let ids = |pg: u16| PgId(pg).range(map.pg_count);
    wanted.chunk_by(|a, b| a + 1 == *b).map(|run| (ids(run[0]).0, ids(run[run.len() - 1]).1)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adjacent_groups_are_listed_together() {
        let pgs = [1, 1, 2, 1].map(|disk| vec![PgSlot::serving(DiskId(disk))]).into();
        let table = Some(placement::Table { pgs });
        let map = ClusterMap { pg_count: 4, table, ..crate::tests::first_map() };
        let of = |disk| {
            let found = ranges(&map, |slot| slot.disk == DiskId(disk));
            Vec::from_iter(found.into_iter().map(|(first, last)| (first.0[0], last.0[0])))
        };
        assert_eq!(of(1), [(0x00, 0x7f), (0xc0, 0xff)]);
        assert_eq!(of(2), [(0x80, 0xbf)]);
        assert_eq!(of(3), []);
    }
}
