//! Notes the repositories that another device has deleted although there is work in them here, until they are restored.
//! Puts a condition on a deletion that is sent from here.

use std::collections::BTreeSet;
use std::iter::successors;
use std::time::Duration;

use proto::namespace::{Kind, Op};
use rules::git::{GOES_WITH_HEAD, Stage};
use types::Seq;
use types::limits::BATCH_OP_COUNT_MAX;

use super::Overlay;
use super::local_state::DeletedRepository;
use super::plan::expect;
use crate::inode::{Dentry, Ino};
use crate::limits::RETRY_TIME_MIN;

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

    /// The `HEAD` of a Git directory, if it was removed here and the cluster still has it.
    pub(super) fn removed_head(&self, dir: Ino) -> Option<Ino> {
        let at = Dentry { dir, name: "HEAD".to_owned() };
        self.stored
            .get(&at)
            .copied()
            .filter(|head| self.inodes[head].at.is_none() && self.find(&at).is_none())
    }

    /// The cluster's entries of what [`GOES_WITH_HEAD`], each before its directory.
    fn stored_refs(&self, dir: Ino) -> Vec<Ino> {
        let stored = |name: &str| self.stored.get(&Dentry { dir, name: name.to_owned() }).copied();
        let (mut next, mut all) = (Vec::from_iter(GOES_WITH_HEAD.into_iter().filter_map(stored)), Vec::new());
        while let Some(ino) = next.pop() {
            next.extend(self.stored_children(ino));
            all.push(ino);
        }
        all.reverse();
        all
    }

    /// Whether a repository has a ref that was not removed with its `HEAD`, which may have come after that was judged.
    pub(super) fn has_live_ref(&self, dir: Ino) -> bool {
        self.stored_refs(dir).into_iter().any(|ino| {
            let inode = &self.inodes[&ino];
            inode.kind() == Kind::File
                && inode.at.as_ref() == inode.remote().map(|remote| &remote.at)
                && self.git_place(ino).is_some_and(|(own, path)| own == dir && path.role.is_tip())
        })
    }

    /// The removals that go in one atomic request with an entry's. `None` unless that is a removed `HEAD`.
    pub(super) fn removals_with(&self, ino: Ino) -> Option<Vec<Op>> {
        let (dir, _) = self.git_stage(ino).filter(|(_, stage)| *stage == Stage::Removals)?;
        self.removed_head(dir).filter(|head| *head == ino)?;
        let (refs, copied) = (self.stored_refs(dir), self.copy_sources());
        let removal = |other: &Ino| {
            let (inode, remote) = (&self.inodes[other], self.remote(*other)?);
            let is_gone =
                inode.at.is_none() && !self.is_unjudged(*other) && !copied.contains(&remote.entry.inode);
            let is_known = inode.volume.is_none() && (inode.kind() != Kind::Dir || inode.is_listed);
            let path =
                self.path(&remote.at).filter(|_| is_gone && is_known && refs.len() < BATCH_OP_COUNT_MAX)?;
            Some(Op::Remove { path, expect: expect(remote), recursive: false })
        };
        refs.iter().map(removal).collect()
    }

    pub fn deleted_repository(&self) -> Option<(Ino, DeletedRepository)> {
        let due = self.local.saved.deleted.iter().find(|(dir, _)| self.is_restore_due(**dir));
        due.map(|(dir, deleted)| (*dir, deleted.clone()))
    }

    /// The Git directories that lack something which the cluster has refused to restore.
    pub(super) fn unrestored(&self) -> BTreeSet<Ino> {
        let noted = self.local.saved.deleted.keys().chain(self.local.saved.removals.keys()).copied();
        noted.filter(|dir| self.verdicts.refused.contains_key(dir) && self.get(*dir).is_some()).collect()
    }

    pub(super) fn is_restore_due(&self, dir: Ino) -> bool {
        !self.verdicts.refused.contains_key(&dir)
            || self.get(dir).is_none_or(|inode| inode.live.retry <= self.now)
    }

    /// How long it is until a refused restore is tried again.
    pub fn restore_pause(&self) -> Option<Duration> {
        let retry = self.unrestored().iter().map(|dir| self.inodes[dir].live.retry).min()?;
        Some(retry.saturating_sub(self.now).max(RETRY_TIME_MIN))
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
