//! Holds deletions back until their burst has settled, and then approves them or leaves them to the user.
//!
//! Owns: the rule that removing a received folder deletes nothing in it. `rm -r` unlinks entry by entry and names the
//! folder last, so nothing in it is deleted while a program that entered at its top is still inside.
//! Emptying a file counts as deleting it.
//! Deletions are judged in groups: one per received folder, and one for the user's own files, whose key is `TOP`.

use std::collections::BTreeMap;
use std::time::Duration;

use proto::namespace::Kind;
use rules::deletions::needs_consent;
use rules::limits::{DELETION_DELAY, DELETION_DELAY_MAX};

use super::Overlay;
use super::local_state::SavedRules;
use super::verdicts::{Burst, HoldReason, Verdicts};
use crate::inode::{Binding, Dentry, Ino, MountInode, TOP};
use crate::limits::{RECEIVED_DELETION_DELAY, RECEIVED_DELETION_MEMORY, REVIEW_PAUSE};

/// What a review is waiting for.
#[derive(Debug, Default)]
pub(crate) struct Review {
    pub wait: Option<Duration>,
    /// Groups, each with the directory whose files must be counted for [`Overlay::counted`].
    pub uncounted: Vec<(Ino, Ino)>,
}

impl Overlay {
    /// Continues after a restart, which may have cut a removal short.
    pub fn resume(&mut self, verdicts: Verdicts) {
        self.verdicts = verdicts;
        self.volumes.clone().into_iter().for_each(|volume| self.leave(volume));
        for group in self.unjudged().into_keys().filter(|group| *group != TOP) {
            self.verdicts.held.entry(group).or_insert(HoldReason::Received);
        }
    }

    pub fn verdicts(&self) -> &Verdicts {
        &self.verdicts
    }

    /// Sets the mounted directory, and whether finished bursts may be held for the user.
    pub fn configure_guard(&mut self, root: Ino, is_on: bool) {
        (self.guard.root, self.guard.is_off) = (Some(root), !is_on);
        self.resume_rules(SavedRules {
            root: Some(root).filter(|root| *root != TOP),
            ..self.local.saved.clone()
        });
        self.verdicts.held.retain(|_, hold| is_on || *hold != HoldReason::Mass);
    }

    pub fn open_dir(&mut self, handle: u64, dir: Ino) {
        let is_walk = |ino: &Ino| self.volume(*ino).is_some() && (*ino == dir || self.is_walked(*ino));
        let volumes: Vec<Ino> = self.ancestors(dir).filter(|ino| *ino != TOP).filter(is_walk).collect();
        if !volumes.is_empty() {
            self.guard.walks.insert(handle, volumes);
        }
    }

    /// Returns whether deletions may have been waiting for this.
    pub fn close_dir(&mut self, handle: u64) -> bool {
        self.guard.walks.remove(&handle).is_some() && !self.guard.bursts.is_empty()
    }

    pub fn counted(&mut self, group: Ino, file_count: u64) {
        self.guard.bursts.entry(group).or_default().file_count = Some(file_count);
        self.guard.next_review = self.now;
    }

    pub fn held_group_count(&self) -> usize {
        self.verdicts.held.len()
    }

    /// Why a deletion waits for the user, if it does.
    pub fn hold(&self, ino: Ino) -> Option<HoldReason> {
        let remote = self.remote(ino).filter(|_| !self.verdicts.held.is_empty() && self.is_unjudged(ino))?;
        self.verdicts.held.get(&self.group_of(remote.volume)).copied()
    }

    /// Sends a held deletion, or brings the entry back.
    pub fn answer(&mut self, ino: Ino, deletes: bool) {
        match self.hold(ino) {
            Some(_) if deletes => {
                self.verdicts.approved.insert(ino);
                self.local.confirmed = Some(self.now);
                if let Some(group) = self.remote(ino).map(|remote| self.group_of(remote.volume)) {
                    self.guard.recent.remove(&group);
                }
            }
            Some(_) if self.inodes[&ino].is_emptied() => self.drop_changes(vec![ino]),
            Some(_) => self.undo(ino),
            None => {}
        }
    }

    /// Judges the bursts that have settled. If `is_last`, no more deletions will follow.
    pub fn review(&mut self, is_last: bool) -> Review {
        if !is_last && self.now < self.guard.next_review {
            return Review { wait: Some(self.guard.next_review - self.now), ..Review::default() };
        }
        self.guard.next_review = self.now + REVIEW_PAUSE;
        self.prune_verdicts();
        let mut review = Review::default();
        for (group, deletions) in self.unjudged() {
            let burst = self.guard.bursts.get(&group).copied().unwrap_or_default();
            let due = match group {
                TOP => (burst.latest + DELETION_DELAY).min(burst.first + DELETION_DELAY_MAX),
                _ => burst.latest + RECEIVED_DELETION_DELAY,
            };
            if self.verdicts.held.contains_key(&group) {
                continue;
            } else if self.is_walked(group) {
                self.verdicts.held.extend(is_last.then_some((group, HoldReason::Received)));
            } else if !is_last && due > self.now {
                review.wait = review.wait.into_iter().chain([due - self.now]).min();
            } else if !self.judge(group, burst, deletions) {
                review.uncounted.push((group, self.folder_of(group)));
            }
        }
        review
    }

    /// Forgets what was decided about changes that are over.
    pub fn prune_verdicts(&mut self) {
        self.prune_rules();
        self.prune_access();
        let (groups, unrestored) = (self.unjudged(), self.unrestored());
        let Self { verdicts, inodes, pending, guard, .. } = self;
        guard.bursts.retain(|group, _| groups.contains_key(group));
        verdicts.held.retain(|group, _| groups.contains_key(group));
        verdicts.approved.retain(|ino| pending.contains(ino));
        verdicts.refused.retain(|ino, _| pending.contains(ino) || unrestored.contains(ino));
        verdicts.nested.retain(|ino| inodes.contains_key(ino));
        verdicts.read_only.retain(|ino| inodes.contains_key(ino));
    }

    /// The received folder that a volume is, or is nested in; `TOP` for the user's own.
    pub fn group_of(&self, volume: Ino) -> Ino {
        self.remote_ancestors(volume).find(|ino| self.is_received(*ino)).unwrap_or(TOP)
    }

    /// Whether an entry was deleted or emptied here, and that may not be sent yet.
    pub(super) fn is_unjudged(&self, ino: Ino) -> bool {
        self.get(ino)
            .is_some_and(|inode| inode.at.is_none() && inode.remote().is_some() || inode.is_emptied())
            && !self.verdicts.approved.contains(&ino)
    }

    /// Notes that a program has removed an entry.
    pub(super) fn observe_deletion(&mut self, ino: Ino) {
        self.verdicts.approved.remove(&ino);
        let Some(group) = self.remote(ino).map(|remote| self.group_of(remote.volume)) else { return };
        let (now, is_walked) = (self.now, self.is_walked(group));
        let burst = self.guard.bursts.entry(group).or_insert(Burst { first: now, ..Burst::default() });
        (burst.latest, burst.is_from_walk) = (now, burst.is_from_walk || is_walked);
        self.leave(ino);
    }

    /// Notes that a file has other content, which may be none.
    pub(super) fn observe_content(&mut self, ino: Ino) {
        if self.get(ino).is_some_and(MountInode::is_emptied) {
            self.observe_deletion(ino);
        }
    }

    /// Forgets the contents of a received folder that has been removed, and with them their deletions.
    fn leave(&mut self, top: Ino) {
        if !self.is_received(top) || self.inodes[&top].at.is_some() {
            return;
        }
        let (mut next, mut below) = (self.stored_children(top), Vec::new());
        while let Some(ino) = next.pop() {
            next.extend(self.stored_children(ino));
            below.push(ino);
        }
        // The folder was shared while a move out of it was pending. Undoing that move brings the folder back.
        if below.iter().any(|ino| self.inodes[ino].at.is_some()) {
            return;
        }
        for ino in below.into_iter().rev() {
            self.edit(ino, |inode| {
                (inode.binding, inode.volume, inode.is_listed) = (Binding::default(), None, true);
            });
            self.settle(ino);
        }
        self.edit(top, |inode| {
            inode.is_listed = false;
            inode.volume.iter_mut().for_each(|volume| volume.position = None);
        });
    }

    /// Approves or holds a settled burst. Returns false if that takes the folder's number of files.
    fn judge(&mut self, group: Ino, burst: Burst, deletions: Vec<Ino>) -> bool {
        let count = deletions.iter().filter(|ino| self.counts(**ino)).count();
        let is_removed = |ino: &&Ino| self.inodes[*ino].at.is_none() && self.counts(**ino);
        let removed_count = deletions.iter().filter(is_removed).count();
        let earlier = if count > 0 { self.recent_count(group) } else { 0 };
        let is_emptied = removed_count > 0 && self.children(group).next().is_none();
        let is_aimed_at_all =
            (burst.is_from_walk && removed_count > 1) || (is_emptied && earlier + removed_count > 1);
        let file_count = burst.file_count.map(|left| earlier + left as usize);
        let hold = match needs_consent(earlier + count, file_count) {
            _ if self.guard.is_off => None,
            _ if group != TOP && is_aimed_at_all => Some(HoldReason::Received),
            Some(is_mass) => is_mass.then_some(HoldReason::Mass),
            None => return false,
        };
        self.guard.bursts.remove(&group);
        if hold.is_none() && group != TOP && count > 0 {
            self.guard.recent.entry(group).or_default().push((self.now, count));
        }
        match hold {
            Some(hold) => drop(self.verdicts.held.insert(group, hold)),
            None => self.verdicts.approved.extend(deletions),
        }
        true
    }

    /// The number of a received folder's files that were lately deleted unasked. Forgets older deletions.
    fn recent_count(&mut self, group: Ino) -> usize {
        let now = self.now;
        self.guard.recent.retain(|_, bursts| {
            bursts.retain(|(time, _)| now < *time + RECEIVED_DELETION_MEMORY);
            !bursts.is_empty()
        });
        self.guard.recent.get(&group).into_iter().flatten().map(|(_, count)| count).sum()
    }

    /// Git deletes thousands of its own files when it packs them.
    fn counts(&self, ino: Ino) -> bool {
        let remains = |dir: Ino| {
            self.get(dir).and_then(|dir| dir.at.as_ref()).is_some_and(|at| at.name == ".git")
                || self.find(&Dentry { dir, name: "HEAD".to_owned() }).is_some()
        };
        self.inodes[&ino].kind() != Kind::Dir
            && !self.inodes[&ino].live.git.is_some_and(|(dir, _)| remains(dir))
    }

    /// The part of a group's folder that is mounted.
    fn folder_of(&self, group: Ino) -> Ino {
        let root = self.guard.root.unwrap_or(TOP);
        if self.remote_ancestors(group).any(|above| above == root) { group } else { root }
    }

    fn unjudged(&self) -> BTreeMap<Ino, Vec<Ino>> {
        let mut groups = BTreeMap::<Ino, Vec<Ino>>::new();
        for &ino in self.pending.iter().filter(|ino| self.is_unjudged(**ino)) {
            let volume = self.remote(ino).expect("a deletion has an entry in the cluster").volume;
            groups.entry(self.group_of(volume)).or_default().push(ino);
        }
        groups
    }

    fn is_received(&self, ino: Ino) -> bool {
        ino != TOP && self.volume(ino).is_some() && !self.verdicts.nested.contains(&ino)
    }

    fn is_walked(&self, volume: Ino) -> bool {
        self.guard.walks.values().any(|volumes| volumes.contains(&volume))
    }
}
