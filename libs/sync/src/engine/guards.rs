//! The guard that keeps a mass deletion on one machine from spreading to all others.

use env::mutant::Mutant;
use env::time::Instant;
use proto::namespace::Kind;
use types::Result;

use super::Engine;
use crate::item::{Item, ItemId, Side};
use crate::limits::{MAJORITY_DELETION_COUNT, MASS_DELETION_COUNT};
use crate::rewrite::Rewrite;
use crate::schedule::WaitReason;
use crate::status::GuardAnswer;
use crate::trees::Trees;

impl Engine {
    /// When the held deletions are checked. They can be counted only once everything has been planned.
    pub(super) fn deletions_due(&self) -> Option<Instant> {
        let is_counted = !self.schedule.has_work(true) && self.scanner.trees.is_empty();
        let is_waiting = !self.deletions.is_guarded && !self.schedule.held(WaitReason::Deletion).is_empty();
        (is_counted && is_waiting).then(|| self.deletions.due())
    }

    /// Approves the held deletions once they are due, or raises the guard.
    pub(super) fn release_deletions(&mut self) -> Result<()> {
        if self.schedule.held(WaitReason::Deletion).is_empty() && !self.schedule.has_work(true) {
            self.deletions.reset();
        }
        if self.deletions_due().is_none_or(|due| due > self.now) {
            return Ok(());
        }
        let count = self.vanished_files()?;
        let is_majority = count >= MAJORITY_DELETION_COUNT && self.store.file_count(2 * count)? < 2 * count;
        if (count >= MASS_DELETION_COUNT || is_majority) && !Mutant::MassDeleteUnguarded.is_planted() {
            self.deletions.is_guarded = true;
            self.deletions.uncounted = self.schedule.held(WaitReason::Deletion).len() - count;
            return Ok(());
        }
        self.answer_deletions(GuardAnswer::Delete)
    }

    /// The number of held deletions, without directories and Git's housekeeping.
    fn vanished_files(&self) -> Result<usize> {
        let mut count = 0;
        for id in self.schedule.held(WaitReason::Deletion) {
            let is_file = self.store.find(*id)?.is_some_and(|item| item.kind != Kind::Dir);
            count += usize::from(is_file && !self.is_in_git_directory(*id)?);
        }
        Ok(count)
    }

    /// Whether the item was in a `.git` that still exists. `git gc` packs thousands of files there without being asked.
    fn is_in_git_directory(&self, id: ItemId) -> Result<bool> {
        let is_git = |item: &Item| item.on(Side::Local).is_some_and(|node| node.at.name == ".git");
        Ok(self.store.lineage(Side::Remote, id)?.iter().any(|(_, item)| is_git(item)))
    }

    pub(super) fn answer_mass_deletion(&mut self, answer: GuardAnswer) -> Result<()> {
        if self.deletions.is_guarded { self.answer_deletions(answer) } else { Ok(()) }
    }

    fn answer_deletions(&mut self, answer: GuardAnswer) -> Result<()> {
        for id in self.schedule.held(WaitReason::Deletion) {
            match answer {
                GuardAnswer::Delete => _ = self.deletions.approved.insert(*id),
                GuardAnswer::Restore if self.store.find(*id)?.is_some_and(|item| item.local.is_none()) => {
                    Rewrite::ReviveTree(Side::Remote).apply(&mut self.store, *id)?;
                }
                GuardAnswer::Restore => {}
            }
        }
        self.deletions.reset();
        self.schedule.release(WaitReason::Deletion, usize::MAX);
        Ok(())
    }
}
