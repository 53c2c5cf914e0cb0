//! Sends local changes to the cluster. Every operation names the entry and version that it expects (I-CAS).

use chunk::manifest::content_root;
use client::StoredFile;
use env::mutant::Mutant;
use futures::future::FutureExt;
use proto::namespace::{Attributes, Done, Expect, Kind, NewContent, Op};
use proto::seen::Seen;
use rules::refusal::{Refusal, ends_access, outcome};
use types::{Error, ErrorKind, InodeId, Millis, NamespaceId, Nanos, Path, Result, Seq};

use super::{Engine, Event};
use crate::commit::{BatchPurpose, ItemForwards};
use crate::failure::{StepFailure, StepResult};
use crate::item::{Data, Item, ItemId, Location, ROOT, Sent, Side, TreeNode};
use crate::limits::COMMIT_OP_COUNT_MAX;
use crate::rewrite::Rewrite;
use crate::schedule::WaitReason;
use crate::status::ActivityKind;
use crate::transfer::data_of;
use crate::trees::Trees;

impl Engine {
    /// Creates the item in the cluster, or gives it a new version.
    pub(super) fn push_content(&mut self, id: ItemId, item: &Item) -> StepResult {
        let local = item.node(Side::Local)?;
        let (namespace, path) = self.target(&item.remote.as_ref().unwrap_or(local).at)?;
        // The name's previous holder may still be on its way into the remote tree.
        if self.journal.creating.get(&local.at).is_some_and(|other| self.commits.is_busy(*other)) {
            return Err(StepFailure::Held(WaitReason::Commit));
        }
        if Self::is_emptied(item) && !self.deletions.approved.contains(&id) {
            if local.data == Data::Unknown {
                return self.read(id, item);
            }
            self.deletions.observe(self.now);
            return Err(StepFailure::Held(WaitReason::Deletion));
        }
        let (expect, attributes) = (expect(item), self.attributes(id, item)?);
        let is_executable = attributes.executable;
        let (data, op) = match &local.data {
            Data::Dir => (Data::Dir, Op::Mkdir { path, parents: false, attributes }),
            Data::Link(target) => {
                let content = NewContent::Symlink { target: target.clone() };
                (local.data.clone(), Op::CommitVersion { path, expect, content, attributes })
            }
            Data::File(_) | Data::Unknown => {
                let Some(stored) = self.uploaded(id, item, namespace)? else { return Ok(()) };
                self.store.set_outline(id, &content_root(&stored.manifest), &stored.outline)?;
                (data_of(&stored), commit(path, expect, stored, attributes))
            }
        };
        let sent = match item.remote {
            Some(_) => Sent::Update(data, item.changed_mode()),
            None => Sent::Create(TreeNode { at: local.at.clone(), data, is_executable }),
        };
        self.push(namespace, id, Some(sent), op, item.remote.is_none().then_some(&local.at))
    }

    pub(super) fn is_emptied(item: &Item) -> bool {
        let had_content = item.remote.is_some() && item.entry.as_ref().is_some_and(|entry| entry.size > 0);
        item.kind == Kind::File && had_content && item.fingerprint.is_some_and(|now| now.size == 0)
    }

    pub(super) fn push_time(&mut self, id: ItemId, item: &Item, modified: Nanos) -> StepResult {
        let (namespace, path) = self.target(&item.node(Side::Remote)?.at)?;
        let attributes = Attributes { modified, ..item.remote_entry()?.attributes.clone() };
        self.push(namespace, id, None, Op::SetAttributes { path, expect: expect(item), attributes }, None)
    }

    pub(super) fn push_mode(&mut self, id: ItemId, item: &Item) -> StepResult {
        let (namespace, path) = self.target(&item.node(Side::Remote)?.at)?;
        let Attributes { mode, executable, .. } = self.attributes(id, item)?;
        let attributes = Attributes { mode, executable, ..item.remote_entry()?.attributes.clone() };
        let sent = Sent::Update(item.node(Side::Remote)?.data.clone(), item.changed_mode());
        self.push(
            namespace,
            id,
            Some(sent),
            Op::SetAttributes { path, expect: expect(item), attributes },
            None,
        )
    }

    pub(super) fn push_move(&mut self, id: ItemId, item: &Item, to: Location, is_edit: bool) -> StepResult {
        let ((namespace, source), (_, target)) =
            (self.target(&item.node(Side::Remote)?.at)?, self.locate(&to)?);
        let op = Op::Rename {
            source,
            expect: Expect::Inode(item.remote_entry()?.inode),
            target,
            replace: Expect::Absent,
        };
        self.push(namespace, id, (!is_edit).then(|| Sent::Move(to.clone())), op, Some(&to))?;
        Ok(self.note_arrival(id, &to, ActivityKind::Moved)?)
    }

    /// Never recursive, so that it cannot delete an edit that this device has not seen.
    pub(super) fn push_deletion(&mut self, id: ItemId, item: &Item) -> StepResult {
        if !self.deletions.approved.contains(&id) {
            return Err(StepFailure::Held(WaitReason::Deletion));
        }
        if self.push_git_deletion(id, item)? {
            return Ok(());
        }
        let (namespace, path) = self.target(&item.node(Side::Remote)?.at)?;
        let forwards = self.forwards(id, item)?;
        // If the file is put back from now on, it is a new one, which this deletion does not concern.
        self.store.edit(id, |item| item.fingerprint = None)?;
        self.push(namespace, id, None, Op::Remove { path, expect: expect(item), recursive: false }, None)?;
        self.commits.add_forwards(id, forwards);
        Ok(())
    }

    /// The copies of what goes with an item. A shared folder goes as a whole, so it waits for all of them.
    fn forwards(&self, top: ItemId, item: &Item) -> StepResult<ItemForwards> {
        let mut all = ItemForwards::new();
        for id in item.successor.map_or(Ok(Vec::new()), |_| self.store.subtree(Side::Remote, top))? {
            let old = self.store.item(id)?;
            let Some(successor) = old.successor else { continue };
            let Some(copy) = self.store.find(successor)? else { continue };
            let new = copy.entry.as_ref().ok_or(StepFailure::After(successor))?.inode;
            let own = (self.locate(&old.node(Side::Remote)?.at)?.0, old.remote_entry()?.inode);
            for (namespace, inode) in
                old.mount().zip(self.journal.inode_of(&self.store, id)?).into_iter().chain([own])
            {
                all.entry(namespace).or_default().push((inode, new));
            }
        }
        Ok(all)
    }

    /// `arrives` is the location that gets a new entry, if one does.
    fn push(
        &mut self,
        namespace: NamespaceId,
        id: ItemId,
        sent: Option<Sent>,
        op: Op,
        arrives: Option<&Location>,
    ) -> StepResult {
        if let Op::Mkdir { path, .. } | Op::Rename { target: path, .. } = &op
            && self.commits.is_using(namespace, path)
        {
            return Err(StepFailure::Held(WaitReason::Commit));
        }
        let parent = arrives.map(|at| self.parent_of(at)).transpose()?.flatten();
        let kind = match op {
            Op::Remove { .. } => ActivityKind::DeletedInCluster,
            Op::Rename { .. } => ActivityKind::Moved,
            _ => ActivityKind::Uploaded,
        };
        self.set_sent(id, sent)?;
        self.commits.add(namespace, id, BatchPurpose::Changes, vec![op], parent);
        Ok(self.note_sending(id, kind)?)
    }

    /// The path and inode of a location's directory. `None` for the root of a namespace, which cannot be exchanged.
    pub(super) fn parent_of(&self, at: &Location) -> StepResult<Option<(Path, InodeId)>> {
        let path = self.locate(at)?.1.split_last().map(|(dir, _)| dir).filter(|dir| !dir.is_root());
        Ok(path.zip(self.journal.inode_of(&self.store, at.parent)?))
    }

    pub(super) fn note_sending(&mut self, id: ItemId, kind: ActivityKind) -> Result<()> {
        let path = self.shown_path(id)?;
        self.activity.expect(id, path, kind);
        Ok(())
    }

    /// Like [`Engine::note_sending`], under a name that the item does not have on this device.
    pub(super) fn note_arrival(&mut self, id: ItemId, at: &Location, kind: ActivityKind) -> Result<()> {
        let path = format!("{}/{}", self.store.path(Side::Remote, at.parent)?, at.name);
        self.activity.expect(id, path.trim_start_matches('/').to_owned(), kind);
        Ok(())
    }

    pub(super) fn locate(&self, at: &Location) -> StepResult<(NamespaceId, Path)> {
        self.journal.locate(&self.store, at)?.map_err(StepFailure::Failed)
    }

    /// Like [`Engine::locate`], once a request can take another operation.
    pub(super) fn target(&self, at: &Location) -> StepResult<(NamespaceId, Path)> {
        let (namespace, path) = self.locate(at)?;
        if self.commits.has_capacity(namespace) {
            Ok((namespace, path))
        } else {
            Err(StepFailure::Held(WaitReason::Commit))
        }
    }

    /// The attributes to send. The executable bit is the cluster's unless it was changed here.
    pub(super) fn attributes(&self, id: ItemId, item: &Item) -> StepResult<Attributes> {
        let local = item.node(Side::Local)?;
        let status = self.folder.volume.stat(&self.folder.path(&self.store, id)?)?;
        let executable = item.changed_mode().unwrap_or(item.remote.as_ref().unwrap_or(local).is_executable);
        let is_current = item.kind != Kind::File || executable == (status.mode & 0o100 != 0);
        let mode = (self.folder.has_modes && is_current && item.kind != Kind::Symlink)
            .then_some(status.mode & 0o777 | self.notices.locked.get(&id).copied().unwrap_or(0));
        Ok(Attributes { mode, executable, ..Attributes::at(status.modified) })
    }

    pub(super) fn send_commits(&mut self) {
        for (number, request) in self.commits.take_unsent() {
            // Without a confirmation, only an access that has always been there will do.
            let seen = self.journal.pairing(request.namespace).seen.unwrap_or(Seen(Millis(0)));
            let remote = self.remote.clone();
            self.jobs
                .push(async move { Event::Committed(number, request.send(&*remote, seen).await) }.boxed());
        }
    }

    pub(super) fn committed(&mut self, number: u64, results: Result<Vec<Result<Done>>>) -> Result<()> {
        let is_crossing =
            self.commits.batch(number).is_some_and(|batch| batch.purpose == BatchPurpose::Crossing);
        let results = match results {
            Ok(results) => results,
            Err(error) if ends_access(&error) => {
                for id in self.finish_commit(number) {
                    self.set_sent(id, None)?;
                    self.failed(id, id, StepFailure::Failed(error.clone()))?;
                }
                return Ok(());
            }
            // The caller may not change both namespaces, or they are too far apart for one command.
            Err(error) if is_crossing && matches!(error.kind(), ErrorKind::Denied | ErrorKind::Invalid) => {
                vec![Err(error)]
            }
            Err(error) => {
                // It may have been applied, so `sent` stays and the journal decides.
                if !matches!(error.kind(), ErrorKind::Denied | ErrorKind::Invalid | ErrorKind::Conflict) {
                    self.journal.refresh();
                }
                return self.finish_commit(number).into_iter().try_for_each(|id| self.refused(id, &error));
            }
        };
        let Some(batch) = self.commits.batch(number) else { return Ok(()) };
        batch.seq = Some(results.iter().flatten().map(|done| done.seq).max().unwrap_or(Seq(0)));
        let (purpose, items) = (batch.purpose.clone(), batch.items.clone());
        let outcomes: Vec<Result<()>> = match purpose {
            BatchPurpose::Changes => results.into_iter().map(|result| result.map(drop)).collect(),
            _ => vec![outcome(results)],
        };
        for (id, outcome) in items.into_iter().zip(outcomes) {
            if let Err(error) = outcome {
                self.set_sent(id, None)?;
                if is_crossing {
                    self.uncrossable.insert(id);
                } else {
                    self.refused(id, &error)?;
                }
                continue;
            }
            self.schedule.succeed(id);
            self.activity.confirm(id, self.env.clock.wall());
            match &purpose {
                BatchPurpose::Changes | BatchPurpose::Crossing | BatchPurpose::Repository => {}
                BatchPurpose::Merge => self.merge_count += 1,
                BatchPurpose::Conflict(mine) => {
                    self.conflict_count += 1;
                    if self.store.find(id)?.is_some() {
                        self.mark_replaceable(id, mine.clone())?;
                    }
                }
            }
        }
        Ok(())
    }

    /// Ends the requests whose records have arrived.
    pub(super) fn finish_commits(&mut self) {
        for number in self.commits.landed(|namespace, seq| self.journal.has_reached(namespace, seq)) {
            self.finish_commit(number);
        }
    }

    /// Schedules a retry. A deletion or a move that is not allowed is undone, as in a read-only shared folder or under a lock.
    fn refused(&mut self, id: ItemId, error: &Error) -> Result<()> {
        if let Some(at) = self.store.find(id)?.and_then(|item| Some(item.local.as_ref()?.at.clone()))
            && let Some(folder) = self.journal.first_place(&self.store, &at)?
        {
            let text = format!(
                "the cluster has the shared folder {} under this name too: rename yours",
                self.shown_path(folder)?
            );
            self.schedule.fail(id, self.now, &error.clone().reworded(text));
            return Ok(());
        }
        let refusal = Refusal::of(error);
        // A device that was signed out is denied too, but then nothing is planned again: it cannot read the journal.
        if refusal == Refusal::Denied && !self.denied.remove(&id) {
            self.denied.insert(id);
            self.journal.refresh();
            return Ok(());
        }
        let Some(item) = self.store.find(id)?.filter(|_| refusal.undoes()) else {
            self.schedule.fail(id, self.now, error);
            return Ok(());
        };
        let local = match (&item.local, &item.remote, &item.base) {
            (None, _, Some(_)) => return self.restore_deleted(id),
            (Some(local), Some(remote), Some(base)) if local.at != base.at && remote.at == base.at => {
                return Rewrite::Yield.apply(&mut self.store, id);
            }
            _ if refusal == Refusal::Locked => {
                let text = self.lock_around(id)?.filter(|lock| lock.keeps_out).map(|lock| lock.refusal());
                self.schedule.fail(
                    id,
                    self.now,
                    &text.map_or(error.clone(), |text| error.clone().reworded(text)),
                );
                return Ok(());
            }
            (Some(local), remote, _) if remote.as_ref().is_none_or(|remote| remote.at == local.at) => local,
            _ => {
                let text = "this disk cannot tell its name from another one, and you may not rename it: ask the owner to";
                self.schedule.fail(id, self.now, &error.clone().reworded(text.to_owned()));
                return Ok(());
            }
        };
        let folder = match self.store.enclosing_mount(local.at.parent)? {
            ROOT => "this folder".to_owned(),
            mount => self.store.path(Side::Remote, mount)?,
        };
        let text = format!(
            "you may not change {folder}, so your change is only on this device: move the file elsewhere to keep \
            it, or ask the owner for edit rights"
        );
        self.schedule.fail(id, self.now, &error.clone().reworded(text));
        Ok(())
    }

    fn finish_commit(&mut self, number: u64) -> Vec<ItemId> {
        let items = self.commits.finish(number);
        for id in &items {
            self.deletions.approved.remove(id);
            self.activity.abandon(*id);
        }
        self.schedule.wake(&items);
        let count = if self.commits.len() == 0 { usize::MAX } else { COMMIT_OP_COUNT_MAX };
        self.schedule.release(WaitReason::Commit, count);
        items
    }
}

pub(super) fn expect(item: &Item) -> Expect {
    match item.entry.as_ref().filter(|_| item.remote.is_some()) {
        _ if Mutant::BlindCommit.is_planted() => Expect::Any,
        None => Expect::Absent,
        Some(entry) if item.kind == Kind::Dir => Expect::Inode(entry.inode),
        Some(entry) => Expect::Version(entry.inode, entry.version),
    }
}

pub(super) fn commit(path: Path, expect: Expect, stored: StoredFile, attributes: Attributes) -> Op {
    let content = NewContent::File { manifest: stored.manifest, receipts: stored.receipts };
    Op::CommitVersion { path, expect, content, attributes }
}
