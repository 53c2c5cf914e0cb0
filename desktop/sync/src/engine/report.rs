//! Answers the user: the status, explanations, and exclusions.

use proto::namespace::Kind;
use rules::git::{GitRole, REFTABLE_STAYS};
use rules::ignore::IGNORE_FILE;
use rules::refusal::explain;
use types::{Error, ErrorKind, Result};

use super::{Engine, Request};
use crate::config::Direction;
use crate::database::{live_side_file, side_file};
use crate::item::{ItemId, Location, ROOT, Side};
use crate::leftovers::listed;
use crate::limits::{PROBLEM_COUNT_MAX, SHOWN_TRANSFER_COUNT_MAX};
use crate::local::STATE_DIR;
use crate::open::{FIRST_SYNC, FirstSync};
use crate::plan::{Plan, Step};
use crate::rewrite::Rewrite;
use crate::schedule::WaitReason;
use crate::status::{ActivityKind, Explanation, FolderState, FolderStatus, RecentChange, SyncProblem};
use crate::trees::Trees;
use crate::unsent;

impl Engine {
    pub(super) fn status(&self, is_idle: bool) -> Result<FolderStatus> {
        let error = self.journal.errors().find(|(top, _)| *top == ROOT).map(|(_, error)| error);
        let mounts = self
            .journal
            .errors()
            .filter(|(top, _)| *top != ROOT)
            .map(|(top, error)| (top, "", error.message()));
        let items = self.schedule.problems().map(|(id, message)| (id, "", message));
        let skipped = self.scanner.skipped.iter().map(|(at, message)| (at.parent, &*at.name, &**message));
        let unwatched = self.scanner.unwatched.iter().map(|message| (ROOT, "", &**message));
        let late =
            self.late_writes.iter().filter(|path| self.folder.volume.exists(&self.folder.root.join(path)));
        let text =
            "a program wrote to it after sync had replaced it, so this is the only copy: move or delete it";
        let late = late.map(|path| (ROOT, &**path, text));
        let text =
            "you no longer have access to this folder, so what is in it is not sent: move it elsewhere";
        let closed = self.closed_with_files()?.into_iter().map(|top| (top, "", text));
        let text = "it could not be sent, so this may be the only copy: move out what you want to keep, and delete \
            the rest";
        let aside = self.unsent.iter().map(|path| (ROOT, &**path, text));
        let mut all =
            unwatched.chain(mounts).chain(closed).chain(items).chain(skipped).chain(late).chain(aside);
        let problem = |(id, name, message): (ItemId, &str, &str)| {
            let path = [&*self.shown_path(id)?, name].join("/").trim_matches('/').to_owned();
            Ok(SyncProblem { path, message: message.to_owned() })
        };
        let problems = all.by_ref().take(PROBLEM_COUNT_MAX).map(problem).collect::<Result<Vec<_>>>()?;
        let (guard, alarms) = (self.deletion_guard(), self.alarms());
        let mut transfers: Vec<_> = self.transfers.values().collect();
        transfers.sort_by_key(|transfer| std::cmp::Reverse(transfer.size));
        let scheduled = if self.journal.is_closed(ROOT) { 0 } else { self.schedule.len() };
        let pending = scheduled + self.commits.len() + transfers.len();
        Ok(FolderStatus {
            state: match error {
                Some(error) if error.is_transient() => FolderState::Offline,
                _ if error.is_some()
                    || guard.is_some()
                    || !alarms.is_empty()
                    || (is_idle && !problems.is_empty()) =>
                {
                    FolderState::Attention
                }
                _ if is_idle && pending == 0 => FolderState::Synced,
                _ => FolderState::Syncing,
            },
            pending: pending as u64,
            transfers: transfers
                .into_iter()
                .take(SHOWN_TRANSFER_COUNT_MAX)
                .map(|one| one.at(self.now))
                .collect(),
            held: self.schedule.held(WaitReason::LargeTransfer).len() as u64,
            conflicts: self.conflict_count,
            open_conflicts: self.open_conflicts.values().sum(),
            recent: self.activity.recent(),
            merged: self.merge_count,
            problem_count: (problems.len() + all.count()) as u64,
            problems,
            unsent_count: self.unsent.len() as u64,
            guard,
            alarms,
            locks: self.shown_locks()?,
            error: error.map(explain),
            is_denied: error.is_some_and(|error| error.kind() == ErrorKind::Denied),
            is_over_quota: self.schedule.lacks_room(),
            excluded: self
                .store
                .excluded()
                .iter()
                .map(|id| self.store.path(Side::Remote, *id))
                .collect::<Result<_>>()?,
        })
    }

    /// The closed folders that are on disk: the whole one, or those in a folder that only uploads.
    fn closed_with_files(&self) -> Result<Vec<ItemId>> {
        let mut found = Vec::new();
        for top in self.holds.closed.iter().filter(|_| !self.holds.is_ending) {
            found.extend((!self.store.children(Side::Local, *top, 1)?.is_empty()).then_some(*top));
        }
        Ok(found)
    }

    pub(super) fn answer(&mut self, request: Request) -> Result<()> {
        // The caller may have given up.
        match request {
            Request::Why(path, reply) => _ = reply.send(self.explain(&path)?),
            Request::Exclude(path, is_excluded, reply) => _ = reply.send(self.exclude(&path, is_excluded)?),
        }
        Ok(())
    }

    /// Lists a change that was made on this device.
    pub(super) fn note_done(&mut self, id: ItemId, kind: ActivityKind) -> Result<()> {
        self.shown_path(id).map(|path| self.note_path(path, kind))
    }

    pub(super) fn note_path(&mut self, path: String, kind: ActivityKind) {
        self.activity.add(RecentChange { time: self.env.clock.wall(), path, kind });
    }

    /// Applies the exclusions of a new folder once the cluster's tree is known. False until then.
    pub(super) fn choose_directories(&mut self) -> Result<bool> {
        if self.first_sync != FirstSync::Choosing {
            return Ok(true);
        }
        if !self.config.excluded_at_first.is_empty() && !self.journal.is_idle() {
            return Ok(false);
        }
        for path in self.config.excluded_at_first.clone() {
            if let Err(error) = self.exclude(&path, true)? {
                // Going on would download what the user has tried to leave out.
                return Err(error.context("nothing was synced: add the folder again with another --exclude"));
            }
        }
        self.advance_first_sync(FirstSync::Combining).map(|()| true)
    }

    pub(super) fn advance_first_sync(&mut self, stage: FirstSync) -> Result<()> {
        self.first_sync = stage;
        self.store.set_setting(FIRST_SYNC, &stage)
    }

    fn exclude(&mut self, path: &str, is_excluded: bool) -> Result<Result<()>> {
        let id = match self.walk(Side::Remote, path)? {
            (ROOT, None) => {
                return Ok(Err(Error::invalid("the whole folder cannot be excluded: remove it instead")));
            }
            (id, None) if self.store.item(id)?.kind == Kind::Dir => id,
            _ => return Ok(Err(Error::not_found(format!("{path} is not a directory in the cluster")))),
        };
        let parent = self.store.item(id)?.node(Side::Remote)?.at.parent;
        if !is_excluded && self.store.is_excluded(parent)? {
            return Ok(Err(Error::invalid(format!(
                "{path} is inside an excluded directory: include that one"
            ))));
        }
        if is_excluded && self.config.direction == Direction::Upload {
            return Ok(Err(Error::invalid(format!(
                "this folder only uploads: add {path} to {IGNORE_FILE} instead"
            ))));
        }
        if is_excluded && self.store.item(id)?.local.is_some() {
            let kept = self.only_copies(id, |_| Ok(false))?;
            if !kept.is_empty() {
                let text = format!(
                    "{path} holds files that were never uploaded ({}): move or delete them first",
                    listed(&kept)
                );
                return Ok(Err(Error::conflict(text)));
            }
        }
        let below = self.store.subtree(Side::Remote, id)?;
        // An entry that vanished while it was excluded does not count as deleted.
        for id in &below {
            if self.store.item(*id)?.local.is_none() && self.store.is_excluded(*id)? {
                Rewrite::Revive.apply(&mut self.store, *id)?;
            }
        }
        self.store.edit(id, |item| item.is_excluded = is_excluded)?;
        self.store.touch(below);
        self.schedule.wake_changed(&self.store.take_changed());
        Ok(Ok(()))
    }

    fn explain(&self, path: &str) -> Result<Explanation> {
        match self.locate_git(path).map(|found| found.role) {
            Some(GitRole::Local) => {
                return Ok(Explanation::not_synced("Git keeps this for each device, so it is not synced"));
            }
            Some(GitRole::Unsupported) => return Ok(Explanation::not_synced(REFTABLE_STAYS)),
            _ => {}
        }
        let id = match (self.walk(Side::Local, path)?, self.walk(Side::Remote, path)?) {
            ((id, None), _) | (_, (id, None)) => id,
            ((dir, Some(name)), _) => {
                return self.explain_unknown(Location { parent: dir, name: name.to_owned() });
            }
        };
        if self.journal.is_closed(id) {
            return Ok(Explanation::not_synced(
                "it is closed to you, and is synced once you are given access",
            ));
        }
        let unreadable = self.scanner.skipped.get(&Location { parent: id, name: String::new() });
        let mut problems =
            self.schedule.problems().chain(self.journal.errors().map(|(top, error)| (top, error.message())));
        if let Some(message) = problems
            .find(|(other, _)| *other == id)
            .map(|(_, message)| message)
            .or(unreadable.map(|text| &**text))
        {
            return Ok(Explanation::not_synced(message));
        }
        if id != ROOT && self.store.item(id)?.local.is_some() {
            let side = live_side_file(&*self.folder.volume, &self.folder.path(&self.store, id)?);
            if side.is_some() {
                return Ok(Explanation::not_synced(
                    "the database's latest changes wait until its program has closed it",
                ));
            }
        }
        if id == ROOT || self.store.item(id)?.is_synced() {
            let lock =
                self.lock_around(id)?.map(|lock| format!(", and is {}", lock.text())).unwrap_or_default();
            return Ok(Explanation { is_synced: true, reason: format!("it matches the cluster{lock}") });
        }
        if !self.journal.is_settled() || !self.journal.is_settled_at(&self.store, id)? {
            return Ok(Explanation::not_synced("it is waiting for the cluster's changes"));
        }
        let is_held = |hold| self.schedule.held(hold).contains(&id);
        let reason = match self.plan(id)? {
            _ if is_held(WaitReason::Deletion) && self.deletions.guard.is_some() => {
                "the change looks like an accident and needs your answer"
            }
            _ if is_held(WaitReason::Alarm) => {
                "a device that has raised an alarm changed it: see `cloudsync alarm list`"
            }
            _ if is_held(WaitReason::LargeTransfer) && self.holds_large => "large transfers are on hold",
            Plan::Idle if self.store.is_excluded(id)? => "it is excluded on this device",
            _ if is_held(WaitReason::GitObjects) => "it is waiting for Git's objects",
            Plan::Idle if self.config.direction == Direction::Upload => "this folder only uploads",
            Plan::Wait(other) => {
                return Ok(Explanation::not_synced(format!("it is waiting for {}", self.shown_path(other)?)));
            }
            Plan::Take(_, Step::Create(Side::Remote) | Step::Update(Side::Remote)) => "it is being uploaded",
            Plan::Take(_, Step::Create(Side::Local) | Step::Update(Side::Local)) => "it is being downloaded",
            Plan::Take(_, Step::Reconcile) => {
                "it was edited here and elsewhere, and the edits are being compared"
            }
            Plan::Take(_, Step::Delete(_)) => "it is being deleted",
            Plan::Take(_, Step::Move { .. }) => "it is being moved",
            _ => "it has changed and is next in line",
        };
        Ok(Explanation::not_synced(reason))
    }

    /// Explains an entry that is not in any tree.
    fn explain_unknown(&self, at: Location) -> Result<Explanation> {
        let directory = Location { parent: at.parent, name: String::new() };
        if let Some(message) = self.scanner.skipped.get(&at).or(self.scanner.skipped.get(&directory)) {
            return Ok(Explanation::not_synced(message));
        }
        if let Some(id) = self.journal.first_place(&self.store, &at)? {
            return Ok(Explanation::not_synced(format!(
                "this shared folder is synced as {}",
                self.shown_path(id)?
            )));
        }
        let path = self.folder.path_at(&self.store, &at)?;
        if unsent::is_unsent_dir(&self.folder, &at) {
            return Ok(Explanation::not_synced(
                "it holds work that was set aside: move out what you want to sync",
            ));
        }
        let Ok(status) = self.folder.volume.stat(&path) else {
            return Ok(Explanation::not_synced("it exists neither here nor in the cluster"));
        };
        Ok(Explanation::not_synced(match self.scanner.rules(&self.folder, &self.store, at.parent)? {
            _ if at.name == STATE_DIR => format!("{STATE_DIR} holds the folder's own state"),
            _ if side_file(&*self.folder.volume, &path, &path).is_some() => {
                "the side files of a database are not synced".to_owned()
            }
            Ok((rules, prefix))
                if !crate::git::takes(
                    &self.folder,
                    &rules,
                    &format!("{prefix}{}", at.name),
                    status.kind == env::FileKind::Dir,
                ) =>
            {
                format!("{prefix}{} matches an ignore rule", at.name)
            }
            _ => "it is new and has not been scanned yet".to_owned(),
        }))
    }

    /// Follows a path as far as it exists on one side. Returns the last item and the first missing name.
    pub(super) fn walk<'a>(&self, side: Side, path: &'a str) -> Result<(ItemId, Option<&'a str>)> {
        let mut id = ROOT;
        for name in path.split('/').filter(|name| !matches!(*name, "" | ".")) {
            let at = Location { parent: id, name: name.to_owned() };
            match self.store.occupants(side, &at, self.folder.rules)?.first() {
                Some((child, _)) => id = *child,
                None => return Ok((id, Some(name))),
            }
        }
        Ok((id, None))
    }

    pub(super) fn shown_path(&self, id: ItemId) -> Result<String> {
        match self.store.find(id)? {
            Some(item) => self.store.path(if item.local.is_some() { Side::Local } else { Side::Remote }, id),
            None => Ok(String::new()),
        }
    }
}
