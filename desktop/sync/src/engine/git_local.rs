//! Keeps Git's settings and hooks on their device while a directory becomes a repository, or ceases to be one (decision 0072).

use proto::namespace::Kind;
use rules::git::{self, COMMON_DIR};

use super::Engine;
use crate::failure::{StepFailure, StepResult};
use crate::git::{GitDir, is_config, run};
use crate::item::{Item, ItemId, Location, Side};
use crate::plan::Step;
use crate::trees::Trees;

impl Engine {
    /// Fails if Git would obey a file from another device once an item is at `to`: that item, a file in it, or one beside it
    /// that came as an ordinary file.
    pub(super) fn check_git_arrival(&self, id: ItemId, item: &Item, to: &Location) -> StepResult {
        let dir = format!("{}/", self.store.path(Side::Local, to.parent)?).trim_start_matches('/').to_owned();
        let (folder, target) = (&self.folder, format!("{dir}{}", to.name));
        // A link counts although it leads nowhere yet.
        let exists = |path: &str| {
            folder.rules.collide(path, &target) || folder.volume.stat(&folder.path_of(path)).is_ok()
        };
        let is_unsafe = |path: &str, kind: Kind| {
            git::locate(path, exists).is_some_and(|found| found.is_unsafe_to_inherit(kind == Kind::Symlink))
        };
        if is_unsafe(&target, item.kind) {
            return Err(obeyed(&target));
        }
        let moved = (item.kind == Kind::Dir && item.local.is_some()).then(|| (id, format!("{target}/")));
        let completed = git::is_repository_mark(&to.name).then_some((to.parent, dir));
        let mut dirs = Vec::from_iter(moved.into_iter().chain(completed));
        dirs.retain(|(_, prefix)| git::locate(&format!("{prefix}{COMMON_DIR}"), exists).is_some());
        while let Some((parent, prefix)) = dirs.pop() {
            for (child, entry) in self.store.local_entries(parent)? {
                let path = format!("{prefix}{}", entry.node(Side::Local)?.at.name);
                if entry.kind == Kind::Dir {
                    dirs.push((child, format!("{path}/")));
                } else if !entry.is_unsent() && is_unsafe(&path, entry.kind) {
                    return Err(obeyed(&self.store.path(Side::Local, child)?));
                }
            }
        }
        Ok(())
    }

    /// Fails for an entry that [`git::awaits_repository`], if the step would send it, or give it a name under which it is sent.
    pub(super) fn check_git_departure(&self, id: ItemId, item: &Item, step: &Step) -> StepResult {
        let exposes = match step {
            Step::Create(Side::Remote) | Step::Update(Side::Remote) | Step::Reconcile => true,
            Step::Move { side: Side::Local, .. } => item.kind == Kind::Dir || item.local != item.base,
            _ => false,
        };
        let folder = &self.folder;
        let exists = |path: &str| folder.volume.exists(&folder.path_of(path));
        if exposes && git::awaits_repository(&self.shown_path(id)?, exists, |path| is_config(folder, path)) {
            return Err(StepFailure::Blocked(git::REPOSITORY_INCOMPLETE.to_owned()));
        }
        Ok(())
    }

    /// Moves what stays on this device to the trash, once `HEAD` has gone.
    pub(super) fn trash_git_files(&mut self, files: &GitDir) -> StepResult {
        for inner in run(git::local_entries(files)).map_err(StepFailure::Failed)? {
            let (path, now) = (files.path(&inner), self.env.clock.wall());
            let status = self.folder.volume.stat(&path)?;
            let trashed = self.trash.place_unsent(&self.folder, &path, &status, now)?;
            self.folder.volume.rename_new(&path, &trashed)?;
        }
        Ok(())
    }
}

fn obeyed(path: &str) -> StepFailure {
    StepFailure::Blocked(format!(
        "Git would then obey {path}, which other devices can have written: move that elsewhere, or delete it"
    ))
}
