//! Restores from the trash by path.
//!
//! Owns: restoring a file that was removed with an ancestor while leaving the rest in the trash.
//! Knows nothing of: trash retention.

use std::sync::Arc;

use proto::namespace::{Attributes, Done, Entry, Expect, Mode, Op};
use types::{Error, Name, Nanos, Path, Result, Seq};

use crate::drive::Drive;
use crate::namespace::{Namespace, all_or_cause};

/// Name prefix of a directory that makes way for its namesake from the trash.
pub(crate) const HELD: &str = ".cloudsync-held-";
/// Name prefix of an entry on its way out of a directory in the trash.
pub(crate) const BACK: &str = ".cloudsync-back-";

impl Namespace {
    /// Restores the entry last removed from a path, directly or with an ancestor. `NotFound` if it is not in
    /// the trash; `Exists` if the path is taken.
    pub async fn bring_back(&self, path: &Path) -> Result<Done> {
        let done = Drive::of(Arc::new(self.for_namespace(self.id()))).bring_back(path).await?;
        self.catch_up().await;
        Ok(done)
    }

    /// Restores the entry at a path from a known removal: its own, or that of the directory `dir` above it.
    pub async fn bring_back_from(&self, path: &Path, dir: &Path, removed: Seq) -> Result<Done> {
        let ops = match path == dir {
            true => vec![Op::RestoreRemoved { removed, target: None }],
            false => self.extraction(path, (dir, &[]), removed, self.stat(dir).await?.is_some())?,
        };
        outcome(self.apply_all(Mode::Atomic, ops).await?)
    }

    /// An entry of a directory in the trash; `dir` is relative to the entry that was removed.
    pub(crate) async fn find_removed(&self, removed: Seq, dir: &Path, name: &Name) -> Result<Option<Entry>> {
        let mut after = None;
        loop {
            let page = self.list_removed(removed, dir, after).await?;
            let found = page.entries.into_iter().find(|entry| entry.name.as_str() >= name.as_str());
            if found.is_some() || page.next.is_none() {
                return Ok(found.filter(|entry| entry.name == name.as_str()));
            }
            after = page.next;
        }
    }

    /// The changes that take `path` out of the directory that was removed from `dir`. `folders` are that one and those
    /// between the two, whose permissions the new ones get.
    pub(crate) fn extraction(
        &self,
        path: &Path,
        (dir, folders): (&Path, &[Entry]),
        removed: Seq,
        is_occupied: bool,
    ) -> Result<Vec<Op>> {
        let state = (is_occupied, Nanos::from(self.env().clock.wall()));
        Ok(extraction_ops(path, (dir, folders), removed, state, self.spare_names(dir)?))
    }

    /// Two unused sibling names of a directory, for temporary use within a batch.
    fn spare_names(&self, dir: &Path) -> Result<[Path; 2]> {
        let (above, _) = dir.split_last().ok_or_else(|| Error::internal("the root was removed"))?;
        let number = self.env().random.u64();
        let name = |prefix: &str| above.join(Name::parse(&format!("{prefix}{number:016x}"))?);
        Ok([name(HELD)?, name(BACK)?])
    }
}

/// The last result of an atomic batch, or the refusal that stopped it.
pub(crate) fn outcome(results: Vec<Result<Done>>) -> Result<Done> {
    all_or_cause(results)?.pop().ok_or_else(|| Error::internal("the batch returned no results"))
}

/// Atomically extracts one entry from a trashed directory by restoring the directory and trashing the rest
/// again. `is_occupied` means that another directory now has its path.
fn extraction_ops(
    path: &Path,
    (dir, folders): (&Path, &[Entry]),
    removed: Seq,
    (is_occupied, now): (bool, Nanos),
    [held, back]: [Path; 2],
) -> Vec<Op> {
    let rename = |source: &Path, target: &Path| {
        let (source, target) = (source.clone(), target.clone());
        Op::Rename { source, expect: Expect::Any, target, replace: Expect::Absent }
    };
    let mut ops = Vec::new();
    ops.extend(is_occupied.then(|| rename(dir, &held)));
    ops.push(Op::RestoreRemoved { removed, target: Some(dir.clone()) });
    ops.push(rename(path, &back));
    ops.push(Op::Remove { path: dir.clone(), expect: Expect::Any, recursive: true });
    ops.extend(is_occupied.then(|| rename(&held, dir)));
    for (depth, folder) in (dir.names().len()..).zip(folders) {
        if folder.is_dir()
            && folder.attributes.mode.is_some()
            && let Ok(path) = Path::try_from(path.names()[..depth].to_vec())
        {
            let attributes = Attributes { modified: now, ..folder.attributes.clone() };
            ops.push(Op::Mkdir { path, parents: true, attributes });
        }
    }
    let above = path.split_last().map(|(above, _)| above);
    ops.extend(above.map(|path| Op::Mkdir { path, parents: true, attributes: Attributes::at(now) }));
    ops.push(rename(&back, path));
    ops
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(is_occupied: bool, want: &[&str]) {
        let path = |text: &str| Path::parse(text).unwrap();
        let spare = [path("/held"), path("/back")];
        let ops = extraction_ops(&path("/d/e/f"), (&path("/d"), &[]), Seq(7), (is_occupied, Nanos(1)), spare);
        let shown: Vec<String> = ops
            .iter()
            .map(|op| match op {
                Op::Rename { source, target, .. } => format!("{source} -> {target}"),
                Op::RestoreRemoved { removed, target } => {
                    format!("{removed} -> {}", target.as_ref().unwrap())
                }
                Op::Remove { path, .. } => format!("- {path}"),
                Op::Mkdir { path, .. } => format!("+ {path}"),
                other => panic!("{other:?}"),
            })
            .collect();
        assert_eq!(shown, want);
    }

    #[test]
    fn unwanted_entries_return_to_the_trash() {
        check(false, &["7 -> /d", "/d/e/f -> /back", "- /d", "+ /d/e", "/back -> /d/e/f"]);
        let want =
            ["/d -> /held", "7 -> /d", "/d/e/f -> /back", "- /d", "/held -> /d", "+ /d/e", "/back -> /d/e/f"];
        check(true, &want);
    }
}
