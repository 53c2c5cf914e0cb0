//! The guard that keeps an accident on one machine from spreading to all others: a mass deletion, many files emptied at
//! once, a file that a crash may have emptied, or a link in place of a directory.

use std::collections::BTreeSet;

use env::mutant::Mutant;
use env::time::Instant;
use proto::namespace::Kind;
use rules::deletions::needs_consent;
use types::Result;

use super::Engine;
use crate::git::GitDir;
use crate::item::{Data, Fingerprint, Item, ItemId, Side};
use crate::rewrite::Rewrite;
use crate::schedule::WaitReason;
use crate::status::{Guard, GuardAnswer};
use crate::trees::Trees;

impl Engine {
    /// When the held deletions are checked. They can be counted only once everything has been planned.
    pub(super) fn deletions_due(&self) -> Option<Instant> {
        let is_counted = !self.schedule.has_work(true) && self.scanner.trees.is_empty();
        let is_waiting =
            self.deletions.guard.is_none() && !self.schedule.held(WaitReason::Deletion).is_empty();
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
        self.deletions.guard = self.find_accident()?.filter(|_| !Mutant::MassDeleteUnguarded.is_planted());
        if self.deletions.guard.is_some() { Ok(()) } else { self.answer_deletions(GuardAnswer::Delete) }
    }

    /// The question that the held changes raise. Directories and Git's housekeeping do not count, but whatever a
    /// crash may have emptied does.
    fn find_accident(&mut self) -> Result<Option<Guard>> {
        let (held, mut dirs) = (self.schedule.held(WaitReason::Deletion), BTreeSet::new());
        let (mut count, mut emptied_count, mut has_crashed) = (0, 0, false);
        for id in held {
            let Some(item) = self.store.find(*id)?.filter(|item| item.remote.is_some()) else { continue };
            let is_suspect = self.was_emptied_before_boot(&item);
            has_crashed |= is_suspect;
            if is_suspect
                || item.kind != Kind::Dir
                    && !self.holds.git.is_counted(*id)
                    && !self.is_in_git_directory(*id)?
            {
                dirs.insert(item.node(Side::Remote)?.at.parent);
                (count, emptied_count) = (count + 1, emptied_count + usize::from(item.local.is_some()));
            }
        }
        self.deletions.uncounted = held.len() - count;
        // They leave last, but count with `HEAD`, so that one answer is about the whole repository.
        count += self.doomed_object_count();
        if let Some(id) = self.replaced_by_link(dirs)? {
            return Ok(Some(Guard::ReplacedByLink { path: self.store.path(Side::Remote, id)? }));
        }
        let file_count =
            needs_consent(count, None).is_none().then(|| self.store.file_count(2 * count)).transpose()?;
        let is_mass = needs_consent(count, file_count) == Some(true);
        Ok(match is_mass && 2 * emptied_count <= count {
            true => Some(Guard::MassDeletion { count: count as u64 }),
            false => (is_mass || has_crashed).then_some(Guard::MassEmptying { count: count as u64 }),
        })
    }

    /// Whether a file lost its content before the machine last started. A power cut leaves a file so if its new content
    /// had not reached the disk.
    fn was_emptied_before_boot(&self, item: &Item) -> bool {
        let (now, uptime) = (self.env.clock.wall(), self.env.clock.boot());
        let is_older = |it: Fingerprint| u128::from(now.since(it.changed.millis())) > uptime.as_millis();
        item.local.is_some() && Self::is_emptied(item) && item.fingerprint.is_some_and(is_older)
    }

    /// A vanished directory among these or above them whose name now belongs to a link.
    fn replaced_by_link(&self, dirs: BTreeSet<ItemId>) -> Result<Option<ItemId>> {
        for dir in dirs {
            let lineage = self.store.lineage(Side::Remote, dir)?;
            let Some((id, top)) = lineage.iter().take_while(|(_, item)| item.local.is_none()).last() else {
                continue;
            };
            let occupants =
                self.store.occupants(Side::Local, &top.node(Side::Remote)?.at, self.folder.rules)?;
            if occupants.iter().any(|(_, item)| item.kind == Kind::Symlink) {
                return Ok(Some(*id));
            }
        }
        Ok(None)
    }

    /// The guard as the status shows it. More files may have vanished since it was raised.
    pub(super) fn deletion_guard(&self) -> Option<Guard> {
        let count = self.schedule.held(WaitReason::Deletion).len().saturating_sub(self.deletions.uncounted);
        let count = (count + self.doomed_object_count()) as u64;
        self.deletions.guard.clone().map(|guard| match guard {
            Guard::MassDeletion { .. } => Guard::MassDeletion { count },
            Guard::MassEmptying { .. } => Guard::MassEmptying { count },
            other => other,
        })
    }

    /// Whether the item was in a Git directory that still exists. `git gc` packs thousands of files there without being asked.
    fn is_in_git_directory(&self, id: ItemId) -> Result<bool> {
        Ok(self.git_path(id)?.is_some_and(|path| {
            GitDir::new(&self.folder, &path.dir).has(if path.dir.ends_with(".git/") { "" } else { "HEAD" })
        }))
    }

    pub(super) fn answer_mass_deletion(&mut self, answer: GuardAnswer) -> Result<()> {
        if self.deletions.guard.is_none() {
            return Ok(());
        }
        self.deletions.confirmed = (answer == GuardAnswer::Delete).then_some(self.now);
        self.answer_deletions(answer)
    }

    fn answer_deletions(&mut self, answer: GuardAnswer) -> Result<()> {
        self.restore_needed_objects()?;
        // The link may be down unnoticed. The removal would then arrive later, past the change that forbids it.
        if self.holds.git.reconsider_removals() {
            self.journal.refresh();
        }
        for id in self.schedule.held(WaitReason::Deletion).clone() {
            match (answer, self.store.find(id)?.map(|item| item.local.clone())) {
                (GuardAnswer::Delete, _) => _ = self.deletions.approved.insert(id),
                (GuardAnswer::Restore, Some(None)) => self.restore_deleted(id)?,
                (GuardAnswer::Restore, Some(Some(emptied))) if emptied.data != Data::Unknown => {
                    self.mark_replaceable(id, emptied.data)?;
                }
                (GuardAnswer::Restore, _) => {}
            }
        }
        self.deletions.reset();
        self.schedule.release(WaitReason::Deletion, usize::MAX);
        self.schedule.wake(&self.store.take_changed());
        Ok(())
    }

    /// Downloads a deleted entry again.
    pub(super) fn restore_deleted(&mut self, id: ItemId) -> Result<()> {
        Rewrite::ReviveTree(Side::Remote).apply(&mut self.store, id)
    }
}
