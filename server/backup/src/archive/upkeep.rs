//! The archiver's daily round: a new base and a drill, after which it prunes.

use std::convert::Infallible;
use std::time::Duration;

use env::time::Instant;
use proto::upkeep::BackupTarget;
use types::{Error, Result};

use super::segment::ArchiveBase;
use super::session::{Session, SessionState};
use crate::limits::{ARCHIVE_BASE_PAUSE, ARCHIVE_BASE_TRY_COUNT, ARCHIVE_POINT_PERIOD};
use crate::location::BackupLocation;
use crate::make::{Occasion, back_up};

impl Session {
    pub async fn keep_up(&self) -> Infallible {
        self.until(|state| state.stretch.is_some() && !self.terms.awaits_content).await;
        // Since when the archive has been full, by a clock that cannot jump, and the last of those days that was pruned.
        let mut full = None::<(Instant, Option<u64>)>;
        let pause = ARCHIVE_POINT_PERIOD.min(self.site.day);
        let mut drilled_at = None;
        loop {
            if self.is_blocked() || self.problems.lack_room(&["base"]) {
                let (since, done) = full.get_or_insert((env::time::now(), None));
                let days = Some(since.elapsed().as_millis() as u64 / self.site.day_ms());
                if *done != days && self.note_pruning(self.prune(days).await) {
                    *done = days;
                }
            }
            if !self.is_base_due(&self.state.borrow()) || self.is_blocked() {
                full = full.filter(|_| self.is_blocked());
                env::time::sleep(pause).await;
                continue;
            }
            tokio::select! {
                biased;
                is_done = self.make_round(&mut drilled_at) => full = full.filter(|_| !is_done),
                () = self.until_blocked() => {}
            }
        }
    }

    fn is_blocked(&self) -> bool {
        self.problems.lack_room(&["log", "content"])
    }

    /// Returns once the archive is full, when waiting for a new catalog would keep pruning from making room.
    pub async fn until_blocked(&self) {
        while !self.is_blocked() {
            env::time::sleep(ARCHIVE_POINT_PERIOD.min(self.site.day)).await;
        }
    }

    /// False if it has made no base.
    async fn make_round(&self, drilled_at: &mut Option<Instant>) -> bool {
        let (was_suspect, asked_count) = {
            let state = self.state.borrow();
            (state.is_suspect, state.asked_count)
        };
        let added = self.add_base().await;
        self.state.send_modify(|state| state.answered = Some((asked_count, added.clone())));
        if self.problems.note("base", added).is_none() {
            env::time::sleep(ARCHIVE_BASE_PAUSE).await;
            return false;
        }
        // Backups follow every change of the layout too.
        if asked_count > 0 && drilled_at.is_some_and(|at| at.elapsed() < self.site.day / 2) {
            return true;
        }
        // Damage that stays must not cause one base after another.
        if !was_suspect {
            *drilled_at = Some(env::time::now());
            self.drill(false).await;
        }
        self.state.send_modify(|state| state.round_count += 1);
        true
    }

    /// Has a base made that begins after this call. Fails as soon as the archive does.
    pub async fn make_base(&self) -> Result<()> {
        self.state.send_modify(|state| state.asked_count += 1);
        let wanted = self.state.borrow().asked_count;
        loop {
            if let Some((_, outcome)) =
                self.state.borrow().answered.clone().filter(|(count, _)| *count >= wanted)
            {
                return outcome;
            }
            if let Some(why) = self.problems.of("log").or(self.problems.of("content")) {
                return Err(Error::unavailable(why));
            }
            env::time::sleep(ARCHIVE_POINT_PERIOD).await;
        }
    }

    fn is_base_due(&self, state: &SessionState) -> bool {
        let Some(newest) = state.published.bases.last().filter(|_| state.has_base()) else { return true };
        let age = Duration::from_millis(self.now().0.abs_diff(newest.made.0));
        // Once the backups ask for bases, their schedule counts.
        let period = if state.asked_count > 0 { 2 * self.site.day } else { self.site.day };
        let is_asked = state.asked_count > state.answered.as_ref().map_or(0, |(count, _)| *count);
        age >= period || is_asked || state.is_suspect || (newest.is_partial && !self.terms.is_refilling)
    }

    async fn add_base(&self) -> Result<()> {
        self.until_alone().await;
        let _alone = self.basing.lock().await;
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
            back_up(&self.site.cluster, (&bases, Some(target)), Occasion::Base, &self.site.jobs).await?;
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
            if !is_continued && !self.fill(&base.name).await? && !accepts_loss {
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
}
