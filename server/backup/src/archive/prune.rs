//! Deletes what an archive no longer keeps, which needs no space in it.

use std::convert::Infallible;

use env::time::sleep;
use futures::stream::{self, StreamExt, TryStreamExt};
use types::Result;

use super::notes::Legacy;
use super::recovery::{RecoveryGoal, Search};
use super::retention::pruned;
use super::segment::{Catalog, segment_folder, segment_name};
use super::session::Session;
use super::timeline::Timeline;
use crate::limits::{OBJECTS_IN_FLIGHT, PRUNE_PAUSE_MIN, PRUNE_REST_FACTOR, SEGMENT_FOLDER_COUNT};
use crate::location::BackupLocation;

impl Session {
    /// Prunes after each daily round. With much content that outlasts the next ones, and then it rests.
    pub async fn keep_pruned(&self) -> Infallible {
        let mut round_count = 0;
        loop {
            self.until(|state| state.round_count > round_count).await;
            let (began, count) = (env::time::now(), self.state.borrow().round_count);
            tokio::select! {
                biased;
                pruned = self.prune(None) => {
                    self.note_pruning(pruned);
                }
                () = self.until_blocked() => {}
            }
            if self.problems.is_unreachable("pruning") {
                sleep(PRUNE_PAUSE_MIN.max(began.elapsed())).await;
            } else {
                round_count = count;
                sleep(began.elapsed() * PRUNE_REST_FACTOR).await;
            }
        }
    }

    pub fn note_pruning(&self, outcome: Result<()>) -> bool {
        self.problems
            .note("pruning", outcome.map_err(|e| e.context("old objects cannot be deleted")))
            .is_some()
    }

    /// Takes things out of the catalog first, so that an interruption leaves only garbage. An archive that has been full for
    /// `full_days` has no room for a catalog, so there it lists expired points until their space is free.
    pub async fn prune(&self, full_days: Option<u64>) -> Result<()> {
        let _alone = self.pruning.lock().await;
        let deciding = (self.basing.lock().await, self.reading.lock().await);
        let before = self.state.borrow().catalog.clone();
        // The cluster's own content may be in the archive only.
        let Some(newest) = before.bases.last().filter(|_| !self.terms.is_refilling) else { return Ok(()) };
        let kept = pruned(&before, self.terms.retention, self.site.day_ms(), full_days.unwrap_or(0));
        let first = kept.first.min(newest.first).min(self.state.borrow().copied).max(before.first);
        let is_listed =
            |name: &String| *name == newest.name || kept.bases.iter().any(|base| base.name == *name);
        self.check_writer().await?;
        let noted = self.note_legacy(&before).await;
        if full_days.is_none() {
            noted?;
        }
        self.state.send_modify(|state| {
            state.catalog.bases.retain(|base| is_listed(&base.name));
            state.catalog.first = first;
            if kept.first == u64::MAX {
                state.note_hole(newest.first);
                state.lapsed = Some(kept.clone());
            }
        });
        if full_days.is_none() {
            self.until(|state| state.catalog == state.published).await;
        }
        let bases = self.archive.bases();
        let mut dropped = bases.names().await?;
        dropped.retain(|name| !is_listed(name));
        // After a pause, the list may have a successor's bases.
        self.check_writer().await?;
        self.trim_log(first).await?;
        if !dropped.is_empty() || full_days.is_some() {
            // From here on, whatever a later base needs is kept or copied.
            let sparing = self.begin_sparing();
            drop(deciding);
            if !self.sweep(&kept, sparing).await? {
                return Ok(());
            }
        }
        // Last, since their presence is what makes the next round sweep again.
        for name in dropped {
            bases.remove(&name).await?;
        }
        Ok(())
    }

    /// Saves the keys and erasures of the histories that have ended, before their logs go.
    async fn note_legacy(&self, catalog: &Catalog) -> Result<()> {
        let Some(ended) = catalog.bases.iter().filter_map(|base| base.copied).max() else { return Ok(()) };
        if Some(ended) <= self.archive.notes().await?.legacy.covered {
            return Ok(());
        }
        let (timeline, goal) = (
            Timeline::open(&self.archive).await?,
            RecoveryGoal { accepts_damage: true, ..RecoveryGoal::default() },
        );
        let (scratch, mut legacy) = (&self.site.scratch, Legacy::default());
        for batch in timeline.batches(scratch).await? {
            let (_, mut found) = Search::new(&timeline, scratch, goal, batch)?.ends(usize::MAX, None).await?;
            found.erased.append(&mut legacy.erased);
            legacy = found;
        }
        self.archive.change_notes(|notes| notes.legacy = legacy.clone()).await
    }

    async fn trim_log(&self, first: u64) -> Result<()> {
        let store = &self.archive.store;
        for folder in self
            .archive
            .segment_folders()
            .await?
            .into_iter()
            .filter(|folder| *folder < first / SEGMENT_FOLDER_COUNT)
        {
            store.delete_folder(&segment_folder(folder)).await?;
        }
        let old = self
            .archive
            .segments_in(first / SEGMENT_FOLDER_COUNT)
            .await?
            .into_iter()
            .filter(|number| *number < first);
        let delete = |number| async move { store.delete(&segment_name(number)).await };
        stream::iter(old).map(delete).buffer_unordered(OBJECTS_IN_FLIGHT).try_collect().await
    }
}
