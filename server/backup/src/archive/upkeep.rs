//! The archiver's daily round: a new base, a drill, and pruning.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::Duration;

use futures::future::try_join_all;
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::map::PartitionKind;
use types::Result;

use super::garbage::{chunks_in, find_garbage};
use super::inventory::Inventory;
use super::retention::pruned;
use super::segment::{ArchiveBase, Catalog, segment_folder, segment_name};
use super::session::{Session, SessionState};
use crate::limits::{ARCHIVE_BASE_PAUSE, ARCHIVE_POINT_PERIOD, OBJECTS_IN_FLIGHT, SEGMENT_FOLDER_COUNT};
use crate::location::BackupLocation;
use crate::locations::load_record;
use crate::make::{Indexes, back_up};

impl Session {
    pub async fn keep_up(&self) -> Infallible {
        self.until(|state| state.stretch.is_some() && !self.terms.awaits_content).await;
        loop {
            if !self.is_base_due(&self.state.borrow()) {
                env::time::sleep(ARCHIVE_POINT_PERIOD.min(self.site.day)).await;
                continue;
            }
            let was_suspect = self.state.borrow().is_suspect;
            if self.problems.note("base", self.add_base().await).is_none() {
                env::time::sleep(ARCHIVE_BASE_PAUSE).await;
                continue;
            }
            // Damage that stays must not cause one base after another.
            if !was_suspect {
                self.drill(false).await;
            }
            self.problems
                .note("pruning", self.prune().await.map_err(|e| e.context("old objects cannot be deleted")));
        }
    }

    fn is_base_due(&self, state: &SessionState) -> bool {
        let Some(newest) = state.published.bases.last().filter(|_| state.has_base()) else { return true };
        let age = Duration::from_millis(self.now().0.abs_diff(newest.made.0));
        age >= self.site.day || state.is_suspect || (newest.is_partial && !self.terms.is_refilling)
    }

    /// A base enters the catalog only when all its content is archived.
    async fn add_base(&self) -> Result<()> {
        let (stretch, first, is_continued) = {
            let state = self.state.borrow();
            (state.stretch.unwrap_or_default(), state.next.0, state.has_base() && !state.is_suspect)
        };
        let bases = self.archive.bases();
        // Only the chunks that a base's indexes list are copied for it.
        let info = back_up(&self.site.cluster, &bases, Indexes::Current).await?;
        let made_by = self.now();
        let base = ArchiveBase {
            name: info.name,
            made: info.made,
            stretch,
            first,
            copied: None,
            is_partial: self.terms.is_refilling,
        };
        if !is_continued && let Err(e) = self.fill(&base).await {
            let _ = bases.remove(&base.name).await;
            return Err(e);
        }
        self.until(|state| state.metadata_time > Some(made_by.min(self.now()))).await;
        let listed = self.state.borrow().listed;
        self.until(|state| state.copied >= listed).await;
        self.state.send_modify(|state| {
            state.catalog.bases.push(base);
            state.is_suspect = false;
        });
        self.until(|state| state.catalog == state.published).await;
        Ok(())
    }

    /// Copies the chunks of a base that the log does not account for.
    async fn fill(&self, base: &ArchiveBase) -> Result<()> {
        let inventory = Inventory::list(&self.archive).await?;
        let bases = self.archive.bases();
        let mut unread = None;
        for partition in load_record(&bases, &base.name)
            .await?
            .partitions
            .iter()
            .filter(|one| one.kind == PartitionKind::Index)
        {
            let mut reader = partition.reader(&bases, &base.name);
            while let Some(pages) = reader.next().await? {
                let mut chunks = chunks_in(&pages)?;
                chunks.retain(|(chunk, _)| !inventory.has(&self.archive.name_of(*chunk)));
                unread = unread.or(self.copy_chunks(chunks).await?.pop());
            }
        }
        unread.map_or(Ok(()), |(_, e)| Err(e))
    }

    /// Takes things out of the catalog first, so that an interruption leaves only garbage.
    async fn prune(&self) -> Result<()> {
        let _alone = self.reading.lock().await;
        let before = self.state.borrow().published.clone();
        let mut kept = pruned(&before, self.terms.retention, self.site.day.as_millis().max(1) as u64);
        // The cluster's own content may be in the archive only.
        if self.terms.is_refilling {
            return Ok(());
        }
        kept.first = kept.first.min(self.state.borrow().copied).max(before.first);
        self.state.send_modify(|state| state.catalog = kept.clone());
        self.until(|state| state.catalog == state.published).await;
        let bases = self.archive.bases();
        let mut dropped = bases.names().await?;
        dropped.retain(|name| !kept.bases.iter().any(|base| base.name == *name));
        self.trim_log(kept.first).await?;
        if !dropped.is_empty() {
            self.sweep(&kept).await?;
        }
        // Last, since their presence is what makes the next round sweep again.
        for name in dropped {
            bases.remove(&name).await?;
        }
        Ok(())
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

    /// Deletes the chunks that no base and no segment needs.
    async fn sweep(&self, kept: &Catalog) -> Result<()> {
        *self.spared.lock().expect("lock poisoned") = Some(BTreeSet::new());
        let swept = self.sweep_sparing(kept).await;
        *self.spared.lock().expect("lock poisoned") = None;
        swept
    }

    async fn sweep_sparing(&self, kept: &Catalog) -> Result<()> {
        let archive = &self.archive;
        // In this order: a chunk is in the log before it is copied.
        let inventory = Inventory::list(archive).await?;
        let log = kept.first..=self.state.borrow().next.0 - 1;
        let garbage = find_garbage(archive, &kept.bases, inventory, log).await?;
        for batch in garbage.chunks(OBJECTS_IN_FLIGHT) {
            let _no_copy = self.content.write().await;
            let is_spared = |tag| {
                self.spared.lock().expect("lock poisoned").as_ref().is_some_and(|tags| tags.contains(&tag))
            };
            let names =
                Vec::from_iter(batch.iter().filter(|name| !is_spared(name.tag)).map(ToString::to_string));
            try_join_all(names.iter().map(|name| archive.store.delete(name))).await?;
        }
        Ok(())
    }
}
