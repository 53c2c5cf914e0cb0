//! Holds back the steps that would destroy an only copy, upload what is meant to be ignored, or pull a file from under
//! a program (I-SYNC).

use std::path::Path;

use proto::namespace::Kind;
use rules::ignore::IGNORE_FILE;
use types::Result;

use super::Engine;
use crate::apply::check_unused;
use crate::config::Direction;
use crate::failure::{StepFailure, StepResult};
use crate::git::stays_local;
use crate::item::{Item, ItemId, Location, ROOT, Side};
use crate::leftovers::{Leftover, leftovers, listed};
use crate::limits::HINT_DELAY;
use crate::local::STATE_DIR;
use crate::plan::Step;
use crate::rewrite::Rewrite;
use crate::schedule::WaitReason;
use crate::status::ActivityKind;
use crate::trees::Trees;
use crate::unsent;

impl Engine {
    /// Fails if the step has to wait.
    pub(super) fn check_holds(&mut self, id: ItemId, item: &Item, step: &Step) -> StepResult {
        if step.side() == Some(Side::Local) {
            self.check_alarms(id, item)?;
        }
        self.check_git_departure(id, item, step)?;
        match step {
            Step::Create(Side::Remote) => {
                self.check_rules(id, item)?;
                self.check_closed_copy(id, item)?;
            }
            // It may turn out to be closed.
            Step::Create(Side::Local) if self.journal.is_awaited(id) => {
                return Err(StepFailure::Held(WaitReason::Journal));
            }
            Step::Create(Side::Local) => self.check_arrival(id, item, &item.node(Side::Remote)?.at)?,
            Step::Move { side: Side::Local, to, .. } => self.check_arrival(id, item, to)?,
            Step::Rewrite(Rewrite::Revive) if item.remote.is_none() => self.check_readers(id, false)?,
            Step::Rewrite(Rewrite::ReviveTree(Side::Local)) => self.check_readers(id, true)?,
            Step::Update(Side::Local) | Step::Delete(Side::Local) if item.kind == Kind::File => {
                check_unused(&self.folder, &self.folder.path(&self.store, id)?)?;
            }
            _ => {}
        }
        self.check_git(id, item, step)
    }

    fn check_arrival(&mut self, id: ItemId, item: &Item, at: &Location) -> StepResult {
        if unsent::make_way(&self.folder, at)? {
            self.scanner.trees.insert(ROOT);
        }
        self.check_git_arrival(id, item, at)
    }

    /// Reports an item as waiting, and tries it again when something changes nearby.
    pub(super) fn block(&mut self, id: ItemId, text: String) -> Result<()> {
        let local = self.store.find(id)?.and_then(|item| item.local.clone());
        let dir = match self.git_path(id)? {
            Some(path) => self.folder.path_of(path.dir.trim_end_matches('/')),
            None => self.folder.path(&self.store, local.map_or(ROOT, |node| node.at.parent))?,
        };
        self.holds.blocked.insert(id, dir);
        self.schedule.block(id, self.now, text);
        Ok(())
    }

    /// Tries the blocked items again whose directories are `concerned`.
    pub(super) fn wake_blocked(&mut self, concerned: impl Fn(&Path) -> bool) {
        let mut woken = Vec::new();
        self.holds.blocked.retain(|id, dir| {
            let is_concerned = concerned(dir);
            woken.extend(is_concerned.then_some(*id));
            !is_concerned
        });
        self.schedule.wake_changed(&woken);
    }

    /// Notes the ignore files among items that the cluster has changed.
    pub(super) fn note_rule_files(&mut self, ids: &[ItemId]) -> Result<()> {
        for id in ids {
            if self.store.find(*id)?.is_some_and(|item| is_rule_file(&item, Side::Remote)) {
                self.holds.rule_files.insert(*id);
            }
        }
        Ok(())
    }

    /// Has the directory of a downloaded ignore file scanned before anything more is uploaded.
    pub(super) fn note_new_rules(&mut self, item: &Item) {
        if let Some(node) = item.remote.as_ref().filter(|_| is_rule_file(item, Side::Remote)) {
            self.holds.has_new_rules = true;
            self.scanner.trees.insert(node.at.parent);
        }
    }

    /// A new entry waits for the cluster's ignore files above it.
    fn check_rules(&mut self, id: ItemId, item: &Item) -> StepResult {
        if self.holds.has_new_rules {
            return Err(StepFailure::Later(self.now + HINT_DELAY));
        }
        if self.holds.rule_files.is_empty() || self.config.direction == Direction::Upload {
            return Ok(());
        }
        let above = self.store.lineage(Side::Local, item.node(Side::Local)?.at.parent)?;
        for dir in above.iter().map(|(dir, _)| *dir).chain([ROOT]) {
            let at = Location { parent: dir, name: IGNORE_FILE.to_owned() };
            for (other, rules) in self.store.occupants(Side::Remote, &at, self.folder.rules)? {
                let [base, remote] =
                    [&rules.base, &rules.remote].map(|node| node.as_ref().map(|node| &node.data));
                if base != remote
                    && other != id
                    && rules.kind == Kind::File
                    && !self.store.is_excluded(other)?
                {
                    return Err(StepFailure::After(other));
                }
                self.holds.rule_files.remove(&other);
            }
        }
        Ok(())
    }

    /// Deletes a local entry, unless that would destroy or upload files that exist only here.
    pub(super) fn pull_deletion(&mut self, id: ItemId, item: &Item) -> StepResult {
        let kept = match item.kind {
            Kind::Dir => self.only_copies(id, |_| Ok(false))?,
            Kind::File if is_rule_file(item, Side::Local) => self.protected_by(id, item)?,
            _ => Vec::new(),
        };
        if !kept.is_empty() {
            return self.keep(id, item, &kept);
        }
        if item.kind == Kind::File && !self.is_verified(id)? {
            return Ok(());
        }
        let path = self.store.path(Side::Local, id)?;
        self.with_index(id, false, |engine| engine.applier().delete(id, item))?;
        self.note_path(path, ActivityKind::DeletedHere);
        Ok(())
    }

    /// The first few entries below a directory that are never uploaded and not `exempt`. New entries are not among
    /// them: the next scan takes them in.
    pub(super) fn only_copies(
        &self,
        top: ItemId,
        exempt: impl Fn(&Leftover) -> Result<bool>,
    ) -> Result<Vec<String>> {
        leftovers(&self.folder, &self.store, top, |entry| {
            let at = Location { parent: entry.dir, name: entry.name.clone() };
            let is_skipped = self.scanner.skipped.contains_key(&at) || entry.name == STATE_DIR;
            let path = format!("{}/{}", self.store.path(Side::Local, entry.dir)?, entry.name);
            let is_skipped = is_skipped || stays_local(&self.folder, path.trim_start_matches('/'), false);
            Ok((is_skipped || self.is_ignored(entry, None)?) && !exempt(entry)?)
        })
    }

    /// The entries that would be uploaded without this ignore file.
    fn protected_by(&self, id: ItemId, item: &Item) -> Result<Vec<String>> {
        let at = &item.node(Side::Local)?.at;
        let successors = self.store.occupants(Side::Remote, at, self.folder.rules)?;
        if successors.iter().any(|(other, _)| *other != id) {
            return Ok(Vec::new());
        }
        let dir = self.folder.path(&self.store, at.parent)?;
        self.only_copies(at.parent, |entry| {
            Ok(!self.is_ignored(entry, None)? || self.is_ignored(entry, Some(&dir))?)
        })
    }

    fn is_ignored(&self, entry: &Leftover, without: Option<&Path>) -> Result<bool> {
        let rules = self.scanner.rules_without(&self.folder, &self.store, entry.dir, without)?;
        Ok(!rules.is_ok_and(|(rules, prefix)| {
            crate::git::takes(&self.folder, &rules, &format!("{prefix}{}", entry.name), entry.is_dir)
        }))
    }

    /// Leaves an entry in place. If the cluster has a new directory where a deleted one above it is, the two are joined.
    fn keep(&mut self, id: ItemId, item: &Item, kept: &[String]) -> StepResult {
        for (dir, above) in self.store.lineage(Side::Local, id)? {
            let heirs =
                self.store.occupants(Side::Remote, &above.node(Side::Local)?.at, self.folder.rules)?;
            let has_heir = heirs.iter().any(|(_, heir)| heir.kind == Kind::Dir && heir.local.is_none());
            if has_heir && above.kind == Kind::Dir && above.remote.is_none() && above.base.is_some() {
                self.check_readers(dir, false)?;
                return Ok(Rewrite::Revive.apply(&mut self.store, dir)?);
            }
        }
        let cause = if item.remote.is_some() { "is excluded" } else { "was deleted elsewhere" };
        let verb = if item.kind == Kind::Dir { "holds" } else { "protects" };
        Err(StepFailure::Blocked(format!(
            "it {cause}, but stays because it {verb} files that were never uploaded ({}): move or delete them",
            listed(kept)
        )))
    }
}

fn is_rule_file(item: &Item, side: Side) -> bool {
    item.kind == Kind::File && item.on(side).is_some_and(|node| node.at.name == IGNORE_FILE)
}
