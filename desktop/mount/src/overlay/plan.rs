//! Derives the requests that bring the cluster up to date. Every change names the state it is based on (I-CAS).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chunk::manifest::Manifest;
use client::premises::Premises;
use proto::namespace::{Attributes, Expect, Kind, NewContent, Op};
use proto::seal::Receipt;
use rules::git::Stage;
use types::{ChunkId, InodeId, Name, NamespaceId, Path};

use super::guard::Review;
use super::{Overlay, entries_in};
use crate::inode::{Dentry, Ino, InodeBody, Intent, MountInode, Prepared, StoredVersion, TOP, Upstream};
use crate::limits::{DEADLOCK_TIME, ROUND_OP_COUNT_MAX, retry_time};
use crate::names::moved_aside;

/// The next thing to do for one entry.
#[derive(Debug)]
pub(crate) enum PushStep {
    /// List this directory.
    List(Ino),
    /// Upload the spooled content and call [`Overlay::prepared`].
    Store(NamespaceId),
    /// Copy the content to the spool.
    Spool,
    /// Merge the two edits or record a conflict, and call [`Overlay::conflict_recorded`].
    Conflict(Box<LostEdit>),
    /// Save the state, send the change, catch up with the journal and call [`Overlay::confirm`].
    Send(Box<(Op, Intent)>),
    /// Find out whether a ref in this Git directory needs its removed objects, and call [`Overlay::judge_objects`].
    CheckObjects(Ino),
    /// Show the cluster's state again, since the change has become impossible. The plan does this itself.
    Undo,
}

/// An edit of a file that was also edited elsewhere.
#[derive(Debug)]
pub(crate) struct LostEdit {
    pub volume: Ino,
    pub theirs: StoredVersion,
    /// The content that the edit is based on.
    pub base: Option<ChunkId>,
    pub path: Path,
    pub content: (Manifest, Vec<Receipt>),
    pub attributes: Attributes,
    pub stamp: u64,
}

/// Steps that do not depend on each other.
#[derive(Debug, Default)]
pub(crate) struct PushRound {
    pub steps: Vec<(Ino, PushStep)>,
    /// What the changes to each volume depend on.
    pub premises: BTreeMap<Ino, Premises>,
    /// By the `HEAD` of a deleted repository, the removals that are sent atomically with its own.
    pub companions: BTreeMap<Ino, Vec<Op>>,
    /// How long until a postponed change is due.
    pub wait: Option<Duration>,
    /// As in [`Review`].
    pub uncounted: Vec<(Ino, Ino)>,
}

impl Overlay {
    /// Plans a round with up to `transfers` uploads, and marks its steps as started. `is_urgent` skips settling
    /// times.
    pub fn plan(&mut self, mut transfers: usize, is_urgent: bool) -> PushRound {
        self.settle_used();
        let (unconfirmed, copied, stages) = (self.unconfirmed(), self.copy_sources(), self.git_stages());
        let Review { wait, uncounted } = self.review(is_urgent);
        let (mut round, mut blocked) = (PushRound { wait, uncounted, ..PushRound::default() }, Vec::new());
        self.steady_time().into_iter().for_each(|wait| round.wait_until(wait));
        for &ino in self.pending.iter().filter(|ino| !self.is_unjudged(**ino)) {
            let MountInode { live, binding, .. } = &self.inodes[&ino];
            let due = if is_urgent { live.retry } else { live.due.max(live.retry) };
            if due > self.now {
                round.wait_until(due - self.now);
                continue;
            }
            let step = self.step(ino, &copied).filter(|_| !live.is_busy && binding.sent.is_none());
            match step.and_then(|step| self.in_turn(ino, step, &stages)) {
                None => blocked.push(ino),
                Some(PushStep::Send(send)) if unconfirmed.contains(&send.1.volume) => {}
                Some(PushStep::Store(_) | PushStep::Spool) if transfers == 0 => {}
                Some(step) => {
                    transfers -= usize::from(matches!(step, PushStep::Store(_) | PushStep::Spool));
                    round.steps.push((ino, step));
                }
            }
            if round.steps.len() == ROUND_OP_COUNT_MAX {
                break;
            }
        }
        if unconfirmed.is_empty() && !round.steps.iter().any(|(_, step)| matches!(step, PushStep::Send(_))) {
            self.break_deadlock(&blocked, &mut round);
        }
        // A rename changes the paths that other changes were planned with.
        let copies = round.steps.iter().any(|(_, step)| matches!(step.op(), Some(Op::Copy { .. })));
        let is_disruptive = |(ino, step): &(Ino, PushStep)| {
            matches!(step.op(), Some(Op::Rename { .. })) && (copies || self.inodes[ino].kind() == Kind::Dir)
        };
        if let Some(index) = round.steps.iter().position(is_disruptive) {
            round.steps = vec![round.steps.swap_remove(index)];
        }
        if let Some(index) = round.steps.iter().position(|(_, step)| matches!(step, PushStep::Undo)) {
            round.steps = vec![round.steps.swap_remove(index)];
        }
        for (ino, step) in &round.steps {
            if let PushStep::Send(send) = step {
                round
                    .premises
                    .entry(send.1.volume)
                    .or_default()
                    .extend(self.premises(*ino, &send.0, &send.1));
                round.companions.extend(self.removals_with(*ino).map(|ops| (*ino, ops)));
            }
            self.begin(*ino, step);
        }
        round
    }

    /// The volumes with changes whose outcome is not known yet.
    pub fn unconfirmed(&self) -> BTreeSet<Ino> {
        self.sent.values().filter_map(|ino| Some(self.inodes[ino].binding.sent.as_ref()?.volume)).collect()
    }

    /// Ends the changes in flight, once the cursor is past the records of those that succeeded.
    pub fn confirm(&mut self, volume: Ino) {
        let is_here = |ino: &Ino| self.inodes[ino].binding.sent.as_ref().is_some_and(|s| s.volume == volume);
        for ino in self.pending.iter().copied().filter(is_here).collect::<Vec<_>>() {
            self.edit(ino, |inode| inode.binding.sent = None);
            self.settle(ino);
        }
    }

    /// Ends an upload. Content that has changed since `stamp` is uploaded again.
    pub fn prepared(&mut self, ino: Ino, stamp: u64, prepared: Prepared) {
        if self.get(ino).is_some_and(|inode| inode.live.stamp == stamp) {
            self.update_live(ino, |live| live.prepared = Some(prepared));
            self.settle(ino);
        }
    }

    /// Shows the other side's version, now that the cluster keeps this one.
    pub fn conflict_recorded(&mut self, ino: Ino, stamp: u64) {
        let is_same = |inode: &MountInode| inode.live.stamp == stamp && inode.live.writers == 0;
        if self.get(ino).is_some_and(|inode| is_same(inode) && inode.is_outdated())
            && self.in_use(ino).is_none()
            && !self.is_steady(ino)
        {
            self.discard(ino);
            self.settle(ino);
        }
    }

    /// Schedules a retry, and returns the number of earlier failures.
    pub fn failed(&mut self, ino: Ino) -> u32 {
        let (now, failures) = (self.now, self.get(ino).map_or(0, |inode| inode.live.failures));
        // The receipts may have caused the failure.
        self.update_live(ino, |live| {
            (live.retry, live.failures, live.prepared) = (now + retry_time(failures), failures + 1, None);
        });
        failures
    }

    /// Reverts a removal, rename or attribute change. Content is never reverted.
    pub fn undo(&mut self, ino: Ino) {
        let Some(remote) = self.remote(ino).cloned() else { return };
        self.edit(ino, |inode| inode.attributes = remote.entry.attributes);
        self.invalidate_attributes(ino);
        self.revive(remote.at.dir);
        let is_cycle = self.ancestors(remote.at.dir).any(|above| above == ino);
        if self.inodes[&ino].at.as_ref() != Some(&remote.at) && !is_cycle {
            self.free_name(&remote.at);
            self.relocate(ino, Some(remote.at));
        }
    }

    /// The version that a file is still to be copied from, if its holder has left the known part of the tree.
    pub fn lost_source(&self, ino: Ino) -> Option<(Ino, StoredVersion)> {
        let inode = self.get(ino).filter(|inode| inode.is_edited())?;
        let (InodeBody::Stored(source), volume) = (&inode.body, self.volume_of(inode.at.as_ref()?.dir)?)
        else {
            return None;
        };
        (!self.by_id.contains_key(&(volume, source.inode))).then_some((volume, *source))
    }

    /// Abandons a file whose content can no longer be read, and shows the cluster's state instead.
    pub fn abandon(&mut self, ino: Ino) {
        if self.lost_source(ino).is_some() {
            self.discard(ino);
            self.settle(ino);
        }
    }

    fn begin(&mut self, ino: Ino, step: &PushStep) {
        match step {
            PushStep::Store(_) | PushStep::Spool => self.update_live(ino, |live| live.is_busy = true),
            PushStep::Send(send) => {
                let git = self.inodes[&ino].live.git.filter(|(_, role)| role.is_tip());
                self.local.unindexed.extend(git.map(|(dir, _)| dir));
                self.edit(ino, |inode| inode.binding.sent = Some(send.1.clone()));
            }
            PushStep::Undo => self.undo(ino),
            PushStep::List(_) | PushStep::Conflict(_) | PushStep::CheckObjects(_) => {}
        }
    }

    /// Holds a change to a file in a Git repository back until those of earlier stages have been sent.
    fn in_turn(&self, ino: Ino, step: PushStep, stages: &BTreeMap<Ino, Stage>) -> Option<PushStep> {
        let (inode, is_change) =
            (&self.inodes[&ino], matches!(step, PushStep::Send(_) | PushStep::Conflict(_)));
        match self.git_stage(ino).filter(|_| is_change && inode.kind() == Kind::File) {
            Some((dir, stage)) if stages[&dir] < stage || self.git_operation(ino).is_some() => None,
            Some(_) if matches!(step, PushStep::Conflict(_)) && self.is_steady(ino) => None,
            Some((dir, stage)) if self.needs_check(dir, stage) && !inode.live.is_unneeded => {
                Some(PushStep::CheckObjects(dir))
            }
            Some((dir, Stage::Removals)) => match self.removed_head(dir) {
                Some(head) if head != ino => None,
                Some(_) if self.has_live_ref(dir) => Some(PushStep::CheckObjects(dir)),
                _ => Some(step),
            },
            _ => Some(step),
        }
    }

    /// The files in the cluster that pending files take their content from.
    pub(super) fn copy_sources(&self) -> BTreeSet<InodeId> {
        let source = |ino| match &self.inodes[ino] {
            inode @ MountInode { body: InodeBody::Stored(stored), at: Some(_), .. } if inode.is_edited() => {
                Some(stored.inode)
            }
            _ => None,
        };
        self.pending.iter().filter_map(source).collect()
    }

    /// `None` while the entry waits for another one or for a program to close it.
    fn step(&self, ino: Ino, copied: &BTreeSet<InodeId>) -> Option<PushStep> {
        let inode = &self.inodes[&ino];
        let mut places = inode.at.iter().chain(inode.remote().map(|remote| &remote.at));
        if let Some(dir) = places.find_map(|at| self.unlisted(at.dir)) {
            return Some(PushStep::List(dir));
        }
        let Some(at) = &inode.at else { return self.removal_step(ino, copied) };
        if inode.awaits_spool() {
            return Some(PushStep::Spool);
        }
        let volume = self.volume_of(at.dir)?;
        if inode.remote().is_none() && self.awaits_rules(at) || self.in_use(ino).is_some() {
            return None;
        }
        let is_open = inode.live.writers > 0;
        let waits = !inode.is_saved() || is_open && (inode.is_uploaded() || inode.is_outdated());
        let lacks_chunks = inode.live.prepared.as_ref().is_none_or(|prepared| prepared.content.is_none());
        if matches!(inode.body, InodeBody::Spooled(_)) && !waits && lacks_chunks {
            return Some(PushStep::Store(self.volume(volume)?.namespace));
        }
        let attributes = inode.attributes.clone();
        let mut intent = Intent { volume, at: at.clone(), root: None, attributes: attributes.clone() };
        let op = match inode.remote() {
            _ if self.crosses_volumes(inode) => return Some(PushStep::Undo),
            Some(remote) if remote.at != *at => self.rename_op(ino, remote, at)?,
            _ if waits || is_open && !inode.is_edited() => return None,
            None if self.stored.contains_key(at) || self.awaits_restore(ino) => return None,
            Some(remote) if !inode.is_edited() => {
                Op::SetAttributes { path: self.path(at)?, expect: expect(remote), attributes }
            }
            Some(remote) if inode.is_outdated() => return self.conflict(inode, remote),
            remote => {
                let (path, expect) = (self.path(at)?, remote.map_or(Expect::Absent, expect));
                intent.root = inode.root();
                let content = match &inode.body {
                    InodeBody::Dir => return send(Op::Mkdir { path, parents: false, attributes }, intent),
                    InodeBody::Stored(source) => return self.copy(source, path, expect, intent),
                    InodeBody::Link(target) => NewContent::Symlink { target: target.clone() },
                    InodeBody::Spooled(_) => {
                        let (manifest, receipts) = inode.live.prepared.clone()?.content?;
                        NewContent::File { manifest, receipts }
                    }
                };
                Op::CommitVersion { path, expect, content, attributes }
            }
        };
        send(op, intent)
    }

    fn removal_step(&self, ino: Ino, copied: &BTreeSet<InodeId>) -> Option<PushStep> {
        let (inode, remote) = (&self.inodes[&ino], self.remote(ino)?);
        // A received folder goes as a whole, which only takes it out of the user's files.
        let recursive = inode.volume.is_some_and(|volume| volume.position.is_none());
        if inode.kind() == Kind::Dir && !inode.is_listed && !recursive {
            return Some(PushStep::List(ino));
        }
        let is_read = inode.live.opens > 0 || copied.contains(&remote.entry.inode);
        if is_read || entries_in(&self.stored, ino).next().is_some() {
            return None;
        }
        let op = Op::Remove { path: self.path(&remote.at)?, expect: expect(remote), recursive };
        send(op, intent_at(remote, remote.at.clone()))
    }

    fn rename_op(&self, ino: Ino, remote: &Upstream, to: &Dentry) -> Option<Op> {
        if self.stored.contains_key(to) || self.remote_ancestors(to.dir).any(|above| above == ino) {
            return None;
        }
        let (source, target) = (self.path(&remote.at)?, self.path(to)?);
        Some(Op::Rename {
            source,
            expect: Expect::Inode(remote.entry.inode),
            target,
            replace: Expect::Absent,
        })
    }

    fn copy(&self, source: &StoredVersion, target: Path, expect: Expect, intent: Intent) -> Option<PushStep> {
        // The source was removed elsewhere, or moved to a directory that is not listed.
        let Some(holder) = self.by_id.get(&(intent.volume, source.inode)) else {
            return Some(PushStep::Spool);
        };
        let (version, source) = (Some(source.version), self.path(&self.remote(*holder)?.at)?);
        send(Op::Copy { source, version, target, expect }, intent)
    }

    fn conflict(&self, inode: &MountInode, remote: &Upstream) -> Option<PushStep> {
        let Some(prepared) = inode.live.prepared.clone() else { return Some(PushStep::Spool) };
        Some(PushStep::Conflict(Box::new(LostEdit {
            volume: remote.volume,
            theirs: self.version_of(remote),
            base: inode.binding.base,
            path: self.path(&remote.at)?,
            content: prepared.content?,
            attributes: inode.attributes.clone(),
            stamp: inode.live.stamp,
        })))
    }

    /// Whether a folder was shared while a move into or out of it was pending.
    fn crosses_volumes(&self, inode: &MountInode) -> bool {
        let pair = inode.at.as_ref().zip(inode.remote());
        pair.is_some_and(|(at, remote)| self.volume_of(at.dir) != Some(remote.volume))
    }

    /// Moves a blocked entry to a temporary name if another one needs its name, as in a swap.
    fn break_deadlock(&self, blocked: &[Ino], round: &mut PushRound) {
        for &ino in blocked {
            let Some(remote) = self.remote(ino) else { continue };
            if self.find(&remote.at).is_none_or(|other| other == ino || !self.pending.contains(&other)) {
                continue;
            }
            let due = self.inodes[&ino].live.due + DEADLOCK_TIME;
            let aside = Dentry { dir: remote.at.dir, name: moved_aside(remote.entry.inode) };
            if due > self.now {
                round.wait_until(due - self.now);
            } else if let Some(op) = self.rename_op(ino, remote, &aside) {
                round.steps.retain(|(other, _)| *other != ino);
                return round.steps.extend(send(op, intent_at(remote, aside)).map(|step| (ino, step)));
            }
        }
    }

    /// The path of a name in the cluster; `None` while its directory is not there.
    pub(super) fn path(&self, at: &Dentry) -> Option<Path> {
        let (mut names, mut dir) = (vec![Name::parse(&at.name).ok()?], at.dir);
        while dir != TOP && self.volume(dir).is_none() {
            let above = &self.remote(dir)?.at;
            names.push(Name::parse(&above.name).ok()?);
            dir = above.dir;
        }
        names.reverse();
        Path::try_from(names).ok()
    }
}

impl PushStep {
    fn op(&self) -> Option<&Op> {
        match self {
            Self::Send(send) => Some(&send.0),
            _ => None,
        }
    }
}

impl PushRound {
    fn wait_until(&mut self, wait: Duration) {
        self.wait = Some(self.wait.map_or(wait, |other| other.min(wait)));
    }
}

fn send(op: Op, intent: Intent) -> Option<PushStep> {
    Some(PushStep::Send(Box::new((op, intent))))
}

fn intent_at(remote: &Upstream, at: Dentry) -> Intent {
    Intent { volume: remote.volume, at, root: None, attributes: remote.entry.attributes.clone() }
}

pub(super) fn expect(remote: &Upstream) -> Expect {
    match &remote.entry {
        entry if entry.is_dir() => Expect::Inode(entry.inode),
        entry => Expect::Version(entry.inode, entry.version),
    }
}
