//! The guard that keeps a mass deletion on one machine from spreading to all others.

use std::sync::Arc;

use env::mutant::Mutant;
use env::time::Instant;
use proto::namespace::Kind;
use types::Result;

use super::Engine;
use crate::item::{Item, ItemId, Side};
use crate::limits::{MAJORITY_DELETION_COUNT, MASS_DELETION_COUNT};
use crate::rewrite::Rewrite;
use crate::schedule::Shortage;
use crate::status::GuardAnswer;
use crate::trees::Trees;

impl Engine {
    /// When the held deletions are looked at. They can be counted only once everything has been planned.
    pub(super) fn deletions_due(&self) -> Option<Instant> {
        let is_counted = !self.schedule.has_work(true) && self.scanner.trees.is_empty();
        let is_waiting = !self.deletions.is_guarded && !self.schedule.held(Shortage::Deletion).is_empty();
        (is_counted && is_waiting).then(|| self.deletions.due())
    }

    /// Approves the held deletions once they are due, or raises the guard.
    pub(super) fn release_deletions(&mut self) -> Result<()> {
        if self.schedule.held(Shortage::Deletion).is_empty() && !self.schedule.has_work(true) {
            self.deletions.reset();
        }
        if self.deletions_due().is_none_or(|due| due > self.now) {
            return Ok(());
        }
        let count = self.vanished_files()?;
        let is_majority = count >= MAJORITY_DELETION_COUNT && self.store.file_count(2 * count)? < 2 * count;
        if (count >= MASS_DELETION_COUNT || is_majority) && !Mutant::MassDeleteUnguarded.is_planted() {
            self.deletions.is_guarded = true;
            self.deletions.dir_count = self.schedule.held(Shortage::Deletion).len() - count;
            return Ok(());
        }
        self.answer_deletions(GuardAnswer::Delete)
    }

    /// The number of held deletions, without directories.
    fn vanished_files(&self) -> Result<usize> {
        let is_file = |item: Arc<Item>| item.kind != Kind::Dir;
        let count = |sum, id: &ItemId| Ok(sum + usize::from(self.store.find(*id)?.is_some_and(is_file)));
        self.schedule.held(Shortage::Deletion).iter().try_fold(0, count)
    }

    pub(super) fn answer_mass_deletion(&mut self, answer: GuardAnswer) -> Result<()> {
        if self.deletions.is_guarded { self.answer_deletions(answer) } else { Ok(()) }
    }

    fn answer_deletions(&mut self, answer: GuardAnswer) -> Result<()> {
        for id in self.schedule.held(Shortage::Deletion) {
            match answer {
                GuardAnswer::Delete => _ = self.deletions.approved.insert(*id),
                GuardAnswer::Restore if self.store.find(*id)?.is_some_and(|item| item.local.is_none()) => {
                    Rewrite::ReviveTree(Side::Remote).apply(&mut self.store, *id)?;
                }
                GuardAnswer::Restore => {}
            }
        }
        self.deletions.reset();
        self.schedule.release(Shortage::Deletion, usize::MAX);
        Ok(())
    }
}
