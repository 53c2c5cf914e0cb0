//! Restores from the trash by path.
//!
//! Owns: restoring a file that was removed with an ancestor while leaving the rest in the trash.
//! Knows nothing of: trash retention.

use proto::namespace::{Attributes, Done, Expect, Mode, Op, Removed};
use types::{Error, ErrorKind, Name, Nanos, Path, Result, Seq};

use crate::namespace::Namespace;

impl Namespace {
    /// Restores the entry last removed from a path, directly or with an ancestor. `NotFound` if it is not in
    /// the trash; `Exists` if the path is taken.
    pub async fn bring_back(&self, path: &Path) -> Result<Done> {
        let undelete = Op::Undelete { path: path.clone() };
        let missing = match self.apply(undelete, size_of::<Op>()).await {
            Err(e) if e.kind() == ErrorKind::NotFound => e,
            done => return done,
        };
        for removed in self.find_in_trash(path).await? {
            let dir = Path::parse(&removed.path)?;
            if dir == *path {
                // Its parent directory is gone too; this recreates it.
                let back = Op::RestoreRemoved { removed: removed.seq, target: Some(dir) };
                return self.apply(back, size_of::<Op>()).await;
            }
            let is_occupied = self.stat(&dir).await?.is_some();
            let state = (is_occupied, Nanos::from(self.env().clock.wall()));
            let ops = extraction_ops(path, &dir, removed.seq, state, self.spare_names(&dir)?);
            match self.apply_all(Mode::Atomic, ops).await {
                // The path was not in that trash entry.
                Err(e) if e.kind() == ErrorKind::NotFound => {}
                done => {
                    let last = done?.pop();
                    return last.ok_or_else(|| Error::internal("the batch returned no results"))?;
                }
            }
        }
        Err(missing)
    }

    /// Trash entries for this path or its ancestors, most recent first.
    async fn find_in_trash(&self, path: &Path) -> Result<Vec<Removed>> {
        let top = Path::try_from(path.names().iter().take(1).cloned().collect::<Vec<Name>>())?;
        let (mut found, mut before) = (Vec::new(), None);
        loop {
            let page = self.list_trash(&top, before).await?;
            let is_above =
                |removed: &Removed| Path::parse(&removed.path).is_ok_and(|dir| path.is_within(&dir));
            found.extend(page.removed.into_iter().filter(is_above));
            before = page.next;
            if before.is_none() {
                return Ok(found);
            }
        }
    }

    /// Two unused sibling names of a directory, for temporary use within a batch.
    fn spare_names(&self, dir: &Path) -> Result<[Path; 2]> {
        let (above, _) = dir.split_last().ok_or_else(|| Error::internal("the root was removed"))?;
        let number = self.env().random.u64();
        let name = |what: &str| above.join(Name::parse(&format!(".cloudsync-{what}-{number:016x}"))?);
        Ok([name("held")?, name("back")?])
    }
}

/// Atomically extracts one entry from a trashed directory by restoring the directory and trashing the rest
/// again. `is_occupied` means that another directory now has its path.
fn extraction_ops(
    path: &Path,
    dir: &Path,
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
        let ops = extraction_ops(&path("/d/e/f"), &path("/d"), Seq(7), (is_occupied, Nanos(1)), spare);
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
