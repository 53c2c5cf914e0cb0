//! Keeps a branch's losing tip on a branch of its own, also where no two files conflict.
//!
//! `git gc` moves tips into `packed-refs`, where another device's loose tip hides them. The reflog shows the fork in
//! either case.

use std::io;
use std::path::Path;

use types::Result;

use super::Engine;
use crate::git::{branch_of_log, forked_tips, rescue_branch};
use crate::holds::UNITED_LOGS;
use crate::item::{ItemId, Side};
use crate::limits::MERGE_SIZE_MAX;
use crate::trees::Trees;

impl Engine {
    /// Remembers a file that is being merged, if it is a branch's reflog.
    pub(super) fn note_united_log(&mut self, id: ItemId) -> Result<()> {
        if branch_of_log(&self.store.path(Side::Local, id)?).is_some() {
            self.united_logs.insert(id);
            self.store.set_setting(UNITED_LOGS, &self.united_logs)?;
        }
        Ok(())
    }

    /// Examines the united reflogs that have arrived. Call it at rest, when the branches have arrived too.
    pub(super) fn rescue_branches(&mut self) -> Result<()> {
        for id in self.united_logs.clone() {
            match self.store.find(id)? {
                Some(item) if !item.is_synced() => continue,
                Some(_) => {
                    let path = self.store.path(Side::Local, id)?;
                    if let Some((git, branch)) = branch_of_log(&path)
                        && let Err(error) = self.rescue(id, git, branch)
                    {
                        tracing::warn!(%error, path, "cannot save the losing tip of a branch");
                    }
                }
                None => {}
            }
            self.united_logs.remove(&id);
            self.store.set_setting(UNITED_LOGS, &self.united_logs)?;
        }
        Ok(())
    }

    /// Creates a branch for each tip of the fork that no branch has. It is then synced like any new file.
    fn rescue(&mut self, id: ItemId, git: &str, branch: &str) -> io::Result<()> {
        let paths =
            [format!("refs/heads/{branch}"), format!("logs/refs/heads/{branch}"), "packed-refs".into()];
        let [loose, log, packed_refs] = paths.map(|inner| self.folder.path_of(&format!("{git}/{inner}")));
        let volume = self.folder.volume.clone();
        let read = |path: &Path| {
            let is_small = volume.stat(path).is_ok_and(|found| found.size <= 2 * MERGE_SIZE_MAX);
            is_small
                .then(|| volume.read(path).ok())?
                .map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
        };
        let packed = || {
            let suffix = format!(" refs/heads/{branch}");
            read(&packed_refs)?.lines().find_map(|line| line.strip_suffix(&suffix).map(str::to_owned))
        };
        let (Some(dir), Some(current)) = (loose.parent(), read(&loose).or_else(packed)) else {
            return Ok(());
        };
        let log = read(&log).unwrap_or_default();
        for tip in forked_tips(&log).into_iter().filter(|tip| *tip != current.trim()) {
            let (content, name) = (format!("{tip}\n"), branch.rsplit('/').next().unwrap_or(branch));
            let name = rescue_branch(name, &self.config.device, &chunk::chunk_id(content.as_bytes()));
            let target = dir.join(&*self.folder.rules.to_disk(&name));
            if !volume.exists(&target) {
                let staged = self.folder.state("staging").join(format!("{}-tip", id.0));
                let file = volume.create(&staged)?;
                file.write_at(&[content.as_bytes()], 0).and_then(|()| file.sync_data())?;
                drop(file);
                volume.create_dir_all(dir).and_then(|()| volume.rename_new(&staged, &target))?;
                self.debouncer.add_path(target);
            }
        }
        Ok(())
    }
}
