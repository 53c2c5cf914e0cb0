//! Takes the steps in a Git repository in their order, and with its index (decision 0072).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicU64;

use futures::future::FutureExt;
use proto::namespace::{Attributes, Expect, Kind, Mode};
use rules::git::{
    self, DeletedBy, GitFiles, GitPath, GitRole, INDEX, IndexBase, OPERATION_IN_PROGRESS, PACKED_REFS, Stage,
};
use rules::limits::GIT_FINISH_TIME;
use types::{ErrorKind, Nanos, Result};

use super::push::commit;
use super::{Engine, Event};
use crate::config::Direction;
use crate::failure::{StepFailure, StepResult};
use crate::git::{GitDir, finish_update, locate_on_disk, run, stays_local};
use crate::item::{Item, ItemId, Location, ROOT, Side, TreeNode};
use crate::limits::HINT_DELAY;
use crate::plan::Step;
use crate::rewrite::Rewrite;
use crate::schedule::WaitReason;
use crate::status::ActivityKind;
use crate::transfer::data_of;
use crate::trees::Trees;

impl Engine {
    /// The repository that an item is in, on this device or in the cluster.
    pub(super) fn git_path(&self, id: ItemId) -> Result<Option<GitPath>> {
        Ok(self.locate_git(&self.shown_path(id)?))
    }

    pub(super) fn locate_git(&self, path: &str) -> Option<GitPath> {
        let is_remote = |other: &str| matches!(self.walk(Side::Remote, other), Ok((_, None)));
        git::locate(path, |other| self.folder.volume.exists(&self.folder.path_of(other)) || is_remote(other))
    }

    /// Leaves alone what the cluster has of the files that stay on each device, except that they go with their directory.
    /// Returns whether the item needs no step for that reason.
    pub(super) fn skips_git_file(&mut self, id: ItemId) -> Result<bool> {
        let Some(item) = self.store.find(id)?.filter(|item| id != ROOT && item.local.is_none()) else {
            return Ok(false);
        };
        let Some(at) = item.remote.as_ref().map(|node| &node.at) else { return Ok(false) };
        let (path, is_deleted) =
            (self.store.path(Side::Remote, id)?, |item: &Item| item.local.is_none() && item.base.is_some());
        if let Some(found) =
            self.locate_git(&path).filter(|found| found.stays_local(item.kind == Kind::Symlink))
        {
            if self.traces_setting(id, &item, &found)? {
                return Ok(true);
            }
            let goes = at.parent != ROOT && is_deleted(&*self.store.item(at.parent)?);
            let base = item.remote.clone().filter(|_| goes);
            if item.base != base {
                self.store.edit(id, |item| (item.base, item.fingerprint) = (base, None))?;
            }
            if !goes {
                return Ok(true);
            }
        }
        if item.kind == Kind::Dir
            && is_deleted(&item)
            && self.locate_git(&format!("{path}/{INDEX}")).is_some()
        {
            for child in self.store.children(Side::Remote, id, usize::MAX)? {
                if self.store.item(child)?.base.is_none() {
                    self.skips_git_file(child)?;
                }
            }
        }
        Ok(false)
    }

    /// Fails while a step has to wait for those of an earlier [`Stage`], or for Git.
    pub(super) fn check_git(&mut self, id: ItemId, item: &Item, step: &Step) -> StepResult {
        let side = match step {
            Step::Reconcile => Side::Local,
            Step::Rewrite(Rewrite::Revive) if item.local.is_none() => {
                return self.git_path(id)?.map_or(Ok(()), |path| self.keep_branches_loose(item, &path));
            }
            _ => match step.side() {
                Some(side) => side,
                None => return Ok(()),
            },
        };
        let Some(path) = self.git_path(id)? else { return Ok(()) };
        let (is_removal, is_link) = (matches!(step, Step::Delete(_)), item.kind == Kind::Symlink);
        if path.stays_local(is_link) && item.local.is_some() && !is_removal {
            // It was scanned while its directory was no repository here.
            let text = "the cluster has a Git repository here, in which this stays on its device";
            return Err(match stays_local(&self.folder, &self.shown_path(id)?, is_link) {
                true => StepFailure::Stale,
                false => StepFailure::Blocked(text.to_owned()),
            });
        }
        let stage = path.role.stage(is_removal);
        if item.kind != Kind::File && stage >= Stage::Removals {
            self.holds.git.forget(id);
            // With `HEAD`, these two make it a repository.
            if matches!(&*path.inner, "objects" | "refs")
                && let (head, None) = self.walk(side, &format!("{}HEAD", path.dir))?
                && self
                    .store
                    .find(head)?
                    .is_some_and(|head| head.base.is_some() && head.on(side.other()).is_none())
            {
                return Err(StepFailure::After(head));
            }
            return Ok(());
        }
        self.holds.git.note(id, &path.dir, side, stage);
        if (path.role, stage) == (GitRole::Head, Stage::Removals) {
            self.holds.git.note_head_removal(id);
        }
        if item.kind != Kind::File || stage == Stage::Objects {
            return Ok(());
        }
        if !self.holds.git.may_go(id) {
            return Err(StepFailure::Held(WaitReason::GitObjects));
        }
        if path.role.is_tip() {
            let files = GitDir::new(&self.folder, &path.dir);
            if files.is_in_operation() {
                return Err(StepFailure::Blocked(OPERATION_IN_PROGRESS.to_owned()));
            }
            if run(git::has_unknown_extension(&files)).map_err(StepFailure::Failed)? {
                return Err(StepFailure::Blocked(git::UNKNOWN_EXTENSION.to_owned()));
            }
            if side == Side::Local {
                self.check_git_is_quiet(&files)?;
            }
            self.keep_branches_loose(item, &path)?;
            self.holds.git.unindexed.extend((side == Side::Remote).then_some(path.dir));
        }
        Ok(())
    }

    /// Fails while a command may be between reading the refs and writing them. `git switch` locks only the index for most of
    /// that time, and not the branch that it goes to.
    fn check_git_is_quiet(&self, files: &GitDir) -> StepResult {
        let (now, quiet) = (Nanos::from(self.env.clock.wall()), GIT_FINISH_TIME + self.folder.tick);
        for checkout in run(git::checkouts(files)).map_err(StepFailure::Failed)? {
            let lock = format!("{checkout}{INDEX}.lock");
            if files.has(&lock) {
                return Err(StepFailure::Blocked(git::lock_refusal(&lock)));
            }
            let index = self.folder.volume.stat(&files.path(&format!("{checkout}{INDEX}")));
            if index.is_ok_and(|index| u128::from(index.modified.0.abs_diff(now.0)) < quiet.as_nanos()) {
                return Err(StepFailure::Later(self.now + quiet));
            }
        }
        Ok(())
    }

    /// Has refs wait for a new object that waits itself. If it waits for its name, the pruned entry there cannot go before
    /// those refs, so the two become one.
    pub(super) fn wait_in_git(&mut self, id: ItemId, item: &Item, other: ItemId) -> Result<()> {
        let Some(at) = item.destination().filter(|_| item.base.is_none()) else { return Ok(()) };
        let Some(path) = self.git_path(id)?.filter(|path| path.role == GitRole::Object) else {
            return Ok(());
        };
        let side = if item.local.is_none() { Side::Local } else { Side::Remote };
        self.holds.git.note(id, &path.dir, side, Stage::Objects);
        let is_pruned = |old: &Item| {
            old.base.is_some()
                && old.on(side.other()).is_none()
                && old.on(side).is_some_and(|node| node.at == *at)
        };
        if self.store.find(other)?.is_some_and(|old| is_pruned(&old)) {
            Rewrite::Revive.apply(&mut self.store, other)?;
        }
        Ok(())
    }

    /// Lets the steps go whose turn has come. Call it when everything has been planned.
    pub(super) fn release_git_files(&mut self) -> Result<()> {
        if self.keep_repositories()? {
            return Ok(());
        }
        let held = self.schedule.held(WaitReason::GitObjects).iter().copied();
        let due = Vec::from_iter(held.filter(|id| self.holds.git.release(*id)));
        let doomed =
            due.iter().copied().filter(|id| self.holds.git.is_at(*id, Side::Local, Stage::ObjectRemovals));
        for (dir, objects) in self.objects_by_repository(doomed, Side::Local)? {
            let paths = BTreeSet::from_iter(objects.keys().cloned());
            // They stay if that cannot be found out.
            for path in run(git::needed_files(&GitDir::new(&self.folder, &dir), &paths)).unwrap_or(paths) {
                Rewrite::Revive.apply(&mut self.store, objects[&path])?;
            }
        }
        self.schedule.wake(&due);
        Ok(())
    }

    /// Downloads the objects again that were removed here, if a ref from another device has turned out to need any.
    pub(super) fn restore_needed_objects(&mut self) -> Result<()> {
        let removed = self.schedule.held(WaitReason::Deletion).iter().copied();
        let removed = removed.filter(|id| self.holds.git.is_at(*id, Side::Remote, Stage::ObjectRemovals));
        for (dir, objects) in self.objects_by_repository(removed, Side::Remote)? {
            let files = GitDir::new(&self.folder, &dir);
            if files.has("HEAD") && !run(git::is_whole(&files)).unwrap_or(false) {
                objects.into_values().try_for_each(|id| self.restore_deleted(id))?;
            }
        }
        Ok(())
    }

    /// Changes a file on disk, or without `is_staged` removes it. If it is a ref, the index follows.
    pub(super) fn with_index(
        &mut self,
        id: ItemId,
        is_staged: bool,
        change: impl FnOnce(&mut Self) -> StepResult,
    ) -> StepResult {
        let is_ref = self.holds.git.has(id) && self.store.item(id)?.kind == Kind::File;
        let path = if is_ref { self.git_path(id)? } else { None };
        let Some(path) = path.filter(|path| path.role.is_tip()) else { return change(self) };
        let content = is_staged.then(|| self.folder.volume.read(&self.folder.staging(id))).transpose()?;
        let files = GitDir::new(&self.folder, &path.dir);
        let prepared = files.prepare_update(&path, content.as_deref());
        let lacks_object = prepared.as_ref().is_err_and(|error| error.kind() == ErrorKind::NotFound);
        let changed = prepared.map_err(StepFailure::Failed).and_then(|()| change(self));
        let finished = changed.and(finish_update(&self.folder).map_err(StepFailure::Failed));
        if lacks_object {
            // It may be among those that were removed here, whose removal waits for this very step.
            let removed = self.holds.git.object_removals(&path.dir);
            for id in Vec::from_iter(removed.into_iter().filter(|id| !self.commits.is_busy(*id))) {
                self.restore_deleted(id)?;
            }
        } else if finished.is_ok() && is_staged {
            run(git::write_format(&files)).map_err(StepFailure::Failed)?;
            if let (index, None) = self.walk(Side::Remote, &format!("{}{INDEX}", path.dir))? {
                self.schedule.wake(&[index]);
            }
        } else if finished.is_ok() && path.role == GitRole::Head {
            self.trash_git_files(&files)?;
        }
        finished
    }

    /// If an item is the cluster's index, that tells a Git directory of any name from a bare one. In a `.git`, the index comes
    /// with the refs, and is missing on purpose after `git clone --no-checkout`.
    pub(super) fn heed_index(&self, id: ItemId) -> StepResult {
        let Some(item) = self.store.find(id)? else { return Ok(()) };
        if let Some(TreeNode { at, .. }) = item.remote.as_ref().filter(|node| node.at.name == INDEX)
            && (at.parent == ROOT || self.store.item(at.parent)?.local.is_some())
            && self.git_path(id)?.is_some_and(|path| !path.has_work_tree())
        {
            self.supply_index(at.parent)?;
        }
        Ok(())
    }

    /// Makes an index for a repository that has one only in the cluster. Git takes a missing one for the deletion of all files.
    fn supply_index(&self, parent: ItemId) -> StepResult {
        let at = Location { parent, name: INDEX.to_owned() };
        let path = format!("{}/{INDEX}", self.store.path(Side::Local, parent)?);
        let found = locate_on_disk(&self.folder, path.trim_start_matches('/'));
        let Some(found) = found.filter(|found| found.inner == INDEX) else { return Ok(()) };
        let files = GitDir::new(&self.folder, &found.dir);
        if files.has(INDEX) || self.store.occupants(Side::Remote, &at, self.folder.rules)?.is_empty() {
            return Ok(());
        }
        let supplied = run(async {
            let Some(bytes) = git::clean_index(&files, git::head(&files, "").await?).await? else {
                return Ok(());
            };
            files.create(INDEX, &bytes).await.map(drop)
        });
        supplied.map_err(StepFailure::Failed)
    }

    /// The number of objects that go if the held removals of whole repositories are approved.
    pub(super) fn doomed_object_count(&self) -> usize {
        let heads = self.holds.git.head_removals().into_iter();
        let held = heads.filter(|(id, ..)| self.schedule.held(WaitReason::Deletion).contains(id));
        held.map(|(_, dir, _)| self.holds.git.object_removal_count(&dir)).sum()
    }

    /// Gives the tip in a ref that has lost to another device's a branch of its own.
    pub(super) fn keep_tip(&mut self, id: ItemId, theirs: &[u8]) -> StepResult {
        let Some(path) = self.git_path(id)?.filter(|path| path.role.is_tip()) else { return Ok(()) };
        let files = GitDir::new(&self.folder, &path.dir);
        let kept = run(git::keep_tip(&files, &path.inner, theirs, &self.config.device));
        if let Some(name) = kept.map_err(StepFailure::Failed)? {
            self.debouncer.add_path(files.path(&name));
            self.note_path(format!("{}{name}", path.dir), ActivityKind::KeptBoth);
        }
        Ok(())
    }

    /// Renames an entry on disk. If it is a branch that gives way to another device's, `HEAD` follows.
    pub(super) fn pull_move(&mut self, id: ItemId, item: &Item, to: Location, is_edit: bool) -> StepResult {
        let from = if is_edit { self.git_path(id)? } else { None };
        let Location { parent, name } = to.clone();
        self.applier().rename(id, item, to, is_edit)?;
        // What was left alone beside it may be in no repository now.
        if let Some(old) = item.local.as_ref().filter(|old| git::is_repository_mark(&old.at.name)) {
            let beside = self.store.subtree(Side::Remote, old.at.parent)?;
            self.schedule.wake(&beside[1..]);
        }
        if name == "HEAD" {
            self.supply_index(parent)?;
        }
        if let Some(from) = from.filter(|path| path.role == GitRole::Ref) {
            let files = GitDir::new(&self.folder, &from.dir);
            let changed = run(git::follow_rename(&files, &from.inner, &name)).map_err(StepFailure::Failed)?;
            changed.iter().for_each(|inner| self.debouncer.add_path(files.path(inner)));
        }
        Ok(self.note_done(id, ActivityKind::Moved)?)
    }

    /// Gives the cluster an index for the refs that were sent, so that a plain copy of a repository works.
    pub(super) fn publish_indexes(&mut self) -> Result<()> {
        for dir in self.holds.git.take_unindexed() {
            let path = format!("{dir}{INDEX}");
            let (Some(found), (parent, None)) = (self.locate_git(&path), self.walk(Side::Remote, &dir)?)
            else {
                continue;
            };
            let files = GitDir::new(&self.folder, &dir);
            let Ok((namespace, target)) = self.locate(&Location { parent, name: INDEX.to_owned() }) else {
                continue;
            };
            if !found.has_work_tree() && !files.has(INDEX) {
                continue;
            }
            let known = match self.walk(Side::Remote, &path)? {
                (id, None) => self.store.item(id)?.remote.as_ref().map(|node| node.data.clone()),
                _ => None,
            };
            let (volume, staging, remote) =
                (self.folder.volume.clone(), self.folder.staging(parent), self.remote.clone());
            let attributes = Attributes::at(self.env.clock.wall().into());
            let stage = env::task::blocking(move || {
                let Some(bytes) = run(git::clean_index(&files, run(git::head(&files, ""))?))? else {
                    return Ok(None);
                };
                let file = volume.create(&staging)?;
                file.write_at(&[&bytes], 0)?;
                Ok(Some((file, bytes.len() as u64)))
            });
            let publish = async move {
                let Some((file, size)) = stage.await? else { return Ok(()) };
                let stored = remote.store(namespace, file, size, None, &AtomicU64::new(0)).await?;
                if known == Some(data_of(&stored)) {
                    return Ok(());
                }
                let ops = vec![commit(target, Expect::Any, stored, attributes)];
                rules::refusal::outcome(remote.write(namespace, Mode::Atomic, ops).await?)
            };
            self.has_leftovers = true;
            self.holds.git.indexing.insert(dir.clone());
            self.jobs.push(publish.map(move |result| Event::Indexed(dir, result)).boxed());
        }
        Ok(())
    }

    /// Cancels the deletion of a whole repository on one side if there is work in it on the other.
    fn keep_repositories(&mut self) -> Result<bool> {
        self.holds.git.half_deleted.clear();
        for (id, dir, side) in self.holds.git.head_removals() {
            let head =
                self.store.find(id)?.filter(|head| head.base.is_some() && head.on(side.other()).is_none());
            let Some(top) = head.as_ref().and_then(|head| head.on(side)).map(|node| node.at.parent) else {
                continue;
            };
            let files = GitDir::new(&self.folder, &dir);
            let by = match side {
                Side::Local => DeletedBy::Another(IndexBase::Head),
                Side::Remote => DeletedBy::ThisDevice,
            };
            let stays =
                self.has_changes_in(top, side)? || run(git::outweighs_deletion(&files, by)).unwrap_or(true);
            if stays && side == Side::Remote && self.now < self.deletions.end() {
                // What is left may be what the deletion has yet to reach, and it would take what came back.
                self.schedule.postpone(id, self.deletions.end());
                self.holds.git.half_deleted.insert(dir);
            } else if stays {
                Rewrite::ReviveTree(side).apply(&mut self.store, top)?;
                self.schedule.wake(&self.store.take_changed());
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether one side has a file in a Git directory that has yet to reach the other.
    pub(super) fn has_changes_in(&self, top: ItemId, side: Side) -> Result<bool> {
        for id in self.store.subtree(side, top)? {
            let item = self.store.item(id)?;
            let is_same =
                |(node, base): (&TreeNode, &TreeNode)| node.at == base.at && node.data.is_same(&base.data);
            if item.kind != Kind::Dir
                && !item.on(side).zip(item.base.as_ref()).is_some_and(is_same)
                && self.git_path(id)?.is_none_or(|path| !path.stays_local(item.kind == Kind::Symlink))
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Before a ref's step, undoes what `git gc` has done here to the files of branches.
    fn keep_branches_loose(&mut self, item: &Item, path: &GitPath) -> StepResult {
        if !path.role.is_tip() || self.config.direction != Direction::Both {
            return Ok(());
        }
        let files = GitDir::new(&self.folder, &path.dir);
        let packed = match self.walk(Side::Local, &format!("{}{PACKED_REFS}", path.dir))? {
            (id, None) => Some(self.store.item(id)?).filter(|packed| packed.local != packed.base),
            _ => None,
        };
        let packed = packed.and_then(|packed| packed.fingerprint);
        let is_removed = item.local.is_none() && item.base.is_some();
        let is_pruned =
            is_removed && run(git::is_only_packed(&files, &path.inner)).map_err(StepFailure::Failed)?;
        if !is_pruned && (packed.is_none() || packed == self.holds.git.loosened) {
            return Ok(());
        }
        let written = run(git::loosen_branches(&files)).map_err(StepFailure::Failed)?;
        self.holds.git.loosened = packed;
        let paths = BTreeSet::from_iter(written.into_iter().chain(is_pruned.then(|| path.inner.clone())));
        paths.iter().for_each(|inner| self.debouncer.add_path(files.path(inner)));
        if paths.is_empty() { Ok(()) } else { Err(StepFailure::Later(self.now + HINT_DELAY)) }
    }

    /// The files among some items that only one side still has, by Git directory and path in it.
    fn objects_by_repository(
        &self,
        ids: impl Iterator<Item = ItemId>,
        side: Side,
    ) -> Result<BTreeMap<String, BTreeMap<String, ItemId>>> {
        let mut found = BTreeMap::<String, BTreeMap<_, _>>::new();
        for id in ids {
            if self
                .store
                .find(id)?
                .is_some_and(|item| item.on(side).is_some() && item.on(side.other()).is_none())
                && let Some(path) = self.git_path(id)?
            {
                found.entry(path.dir).or_default().insert(path.inner, id);
            }
        }
        Ok(found)
    }
}
