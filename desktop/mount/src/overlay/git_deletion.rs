//! Notes the repositories that another device has deleted although there is work in them here, until they are restored.

use std::collections::BTreeSet;
use std::iter::successors;

use rules::git::Stage;
use types::Seq;

use super::Overlay;
use super::local_state::DeletedRepository;
use crate::inode::{Dentry, Ino};

impl Overlay {
    /// Notes that a program has changed a repository. That counts as work until it is examined.
    pub(super) fn note_own_work(&mut self, dir: Ino) {
        self.local.saved.own_work.insert(dir);
        self.local.unexamined.insert(dir);
    }

    /// Takes a Git directory for which [`Self::examined`] is due. Unless that `is_urgent`, a running command may finish first.
    pub fn take_unexamined(&mut self, is_urgent: bool) -> Option<Ino> {
        let is_due =
            |dir: &Ino| is_urgent || self.local.steady_until.get(dir).is_none_or(|end| *end <= self.now);
        // One that has just been restored looks empty until it is joined with the cluster's.
        let dir =
            self.local.unexamined.iter().copied().filter(|dir| self.remote(*dir).is_some()).find(is_due)?;
        self.local.unexamined.take(&dir)
    }

    pub fn examined(&mut self, dir: Ino, has_own_work: bool) {
        if !has_own_work && !self.local.unexamined.contains(&dir) && !self.is_index_locked(dir) {
            self.local.saved.own_work.remove(&dir);
        }
    }

    /// The Git directories in a volume that have such work, or unsent changes other than removals. A submodule's count for
    /// the repository around it.
    pub(super) fn repositories_with_work(&self, volume: Ino) -> BTreeSet<Ino> {
        let unsent = self.git_stages().into_iter().filter(|(_, stage)| *stage < Stage::Removals);
        let all = unsent.map(|(dir, _)| dir).chain(self.local.saved.own_work.iter().copied());
        let outermost = |dir| successors(Some(dir), |dir| Some(self.git_place(*dir)?.0)).last();
        all.filter_map(outermost).filter(|dir| self.volume_of(*dir) == Some(volume)).collect()
    }

    /// Notes it if another device's removal of an entry deletes one of those. `first` is the first removal that came with it.
    pub(super) fn note_deletion(&mut self, repositories: &BTreeSet<Ino>, ino: Ino, [first, seq]: [Seq; 2]) {
        for dir in repositories.iter().copied() {
            let is_above = self.ancestors(dir).any(|above| above == ino);
            if !is_above && self.find(&Dentry { dir, name: "HEAD".to_owned() }) != Some(ino) {
                continue;
            }
            let first = self.local.saved.removals.get(&dir).map_or(first, |earlier| first.min(*earlier));
            // One that the cluster does not have is simply sent, or has been noted.
            let Some(path) = self.git_target(dir, "HEAD").and_then(|(_, head)| Some(head.split_last()?.0))
            else {
                continue;
            };
            let removed = self.remote(ino).filter(|_| is_above).and_then(|remote| self.path(&remote.at));
            let deleted = self.local.saved.deleted.entry(dir).or_insert(DeletedRepository {
                path,
                first,
                removal: None,
            });
            deleted.removal = removed.map(|path| (path, seq));
        }
    }

    pub fn deleted_repository(&self) -> Option<(Ino, DeletedRepository)> {
        self.local.saved.deleted.first_key_value().map(|(dir, deleted)| (*dir, deleted.clone()))
    }

    /// Ends the note of a deleted repository, unless its directory was removed meanwhile.
    pub fn repository_restored(&mut self, dir: Ino, restored: &DeletedRepository) {
        self.local.saved.deleted.retain(|other, deleted| *other != dir || deleted != restored);
        self.local.unexamined.extend(&self.local.saved.own_work);
    }

    /// Whether a directory is above or in a deleted repository. What it holds stays, and it is not created anew.
    pub(super) fn awaits_restore(&self, ino: Ino) -> bool {
        let is_below = |low: Ino, high: Ino| self.ancestors(low).any(|above| above == high);
        self.local.saved.deleted.keys().any(|dir| is_below(ino, *dir) || is_below(*dir, ino))
    }
}
