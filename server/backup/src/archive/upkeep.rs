//! The archiver's daily round: a new base, a drill, and pruning.

use std::convert::Infallible;
use std::time::Duration;

use env::time::Instant;
use proto::map::PartitionKind;
use proto::upkeep::BackupTarget;
use types::Result;

use super::garbage::chunks_in;
use super::inventory::Inventory;
use super::objects::is_damage;
use super::segment::ArchiveBase;
use super::session::{Session, SessionState};
use crate::limits::{ARCHIVE_BASE_PAUSE, ARCHIVE_BASE_TRY_COUNT, ARCHIVE_POINT_PERIOD, PRUNE_PAUSE_MIN};
use crate::location::BackupLocation;
use crate::locations::load_record;
use crate::make::{Indexes, back_up};

impl Session {
    pub async fn keep_up(&self) -> Infallible {
        self.until(|state| state.stretch.is_some() && !self.terms.awaits_content).await;
        // Since when the archive has been full, by a clock that cannot jump, and the last of those days that was pruned.
        let mut full = None::<(Instant, Option<u64>)>;
        let is_blocked = || self.problems.lack_room(&["log", "content"]);
        let pause = ARCHIVE_POINT_PERIOD.min(self.site.day);
        let mut prune_at = None::<Instant>;
        loop {
            if !self.problems.is_unreachable("pruning") || self.problems.of("log").is_some() {
                prune_at = None;
            } else if *prune_at.get_or_insert(env::time::now() + PRUNE_PAUSE_MIN) <= env::time::now() {
                let began = env::time::now();
                self.note_pruning(self.prune(None).await);
                prune_at = Some(env::time::now() + PRUNE_PAUSE_MIN.max(began.elapsed()));
            }
            if is_blocked() || self.problems.lack_room(&["base"]) {
                let (since, done) = full.get_or_insert((env::time::now(), None));
                let days = Some(since.elapsed().as_millis() as u64 / self.site.day_ms());
                if *done != days && self.note_pruning(self.prune(days).await) {
                    *done = days;
                }
            }
            if !self.is_base_due(&self.state.borrow()) || is_blocked() {
                full = full.filter(|_| is_blocked());
                env::time::sleep(pause).await;
                continue;
            }
            let blocked = async {
                while !is_blocked() {
                    env::time::sleep(pause).await;
                }
            };
            tokio::select! {
                            biased;
                            is_done = self.make_round() => full = full.filter(|_| !is_done),
                            () = blocked => {}
            }
        }
    }

    /// False if it has made no base.
    async fn make_round(&self) -> bool {
        let was_suspect = self.state.borrow().is_suspect;
        if self.problems.note("base", self.add_base().await).is_none() {
            env::time::sleep(ARCHIVE_BASE_PAUSE).await;
            return false;
        }
        // Damage that stays must not cause one base after another.
        if !was_suspect {
            self.drill(false).await;
        }
        self.note_pruning(self.prune(None).await);
        true
    }

    fn note_pruning(&self, outcome: Result<()>) -> bool {
        self.problems
            .note("pruning", outcome.map_err(|e| e.context("old objects cannot be deleted")))
            .is_some()
    }

    fn is_base_due(&self, state: &SessionState) -> bool {
        let Some(newest) = state.published.bases.last().filter(|_| state.has_base()) else { return true };
        let age = Duration::from_millis(self.now().0.abs_diff(newest.made.0));
        age >= self.site.day || state.is_suspect || (newest.is_partial && !self.terms.is_refilling)
    }

    async fn add_base(&self) -> Result<()> {
        self.archive.change_notes(|notes| notes.retention = Some(self.terms.retention)).await?;
        let note = self.archive.note_numbers().await?.pop();
        self.state.send_modify(|state| state.note = note);
        let mut count = 1;
        while !self.try_base(count >= ARCHIVE_BASE_TRY_COUNT).await? {
            count += 1;
        }
        Ok(())
    }

    /// A base enters the catalog only when all its content is archived. False if some has vanished meanwhile.
    async fn try_base(&self, accepts_loss: bool) -> Result<bool> {
        let (stretch, first, is_continued, hole_count) = {
            let state = self.state.borrow();
            (
                state.stretch.unwrap_or_default(),
                state.next.0,
                state.has_base() && !state.is_suspect,
                state.hole_count,
            )
        };
        let (bases, target) = (self.archive.bases(), BackupTarget::Bases(self.place.clone()));
        // Only the chunks that a base's indexes list are copied for it.
        let info =
            back_up(&self.site.cluster, (&bases, Some(target)), Indexes::Current, &self.site.jobs).await?;
        let made_by = self.now();
        let base = ArchiveBase {
            name: info.name,
            made: info.made,
            stretch,
            first,
            copied: None,
            is_partial: self.terms.is_refilling,
        };
        let is_whole = async {
            if !is_continued && !self.fill(&base).await? && !accepts_loss {
                return Ok(false);
            }
            self.until(|state| state.metadata_time > Some(made_by.min(self.now()))).await;
            let listed = self.state.borrow().listed;
            self.until(|state| state.copied >= listed).await;
            Ok(self.state.borrow().hole_count == hole_count)
        };
        let is_whole = is_whole.await;
        if is_whole != Ok(true) {
            let _ = bases.remove(&base.name).await;
            return is_whole;
        }
        self.state.send_modify(|state| {
            if let Some(kept) = state.lapsed.take() {
                state.catalog.bases.retain(|old| kept.bases.iter().any(|other| other.name == old.name));
                state.catalog.first = first.min(state.copied);
            }
            state.catalog.bases.push(base);
            (state.is_suspect, state.damaged) = Default::default();
        });
        self.until(|state| state.catalog == state.published).await;
        Ok(true)
    }

    /// Copies the chunks of a base that the log does not account for. False if the cluster no longer has them all.
    async fn fill(&self, base: &ArchiveBase) -> Result<bool> {
        let (mut inventory, mut is_whole) = (Inventory::list(&self.archive).await?, true);
        let damaged = self.state.borrow().damaged.clone();
        inventory.0.retain(|name| !damaged.contains(name));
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
                for (_, e) in self.copy_chunks(chunks).await? {
                    is_whole = false;
                    unread = unread.or(Some(e).filter(|e| !is_damage(e)));
                }
            }
        }
        unread.map_or(Ok(is_whole), Err)
    }
}
