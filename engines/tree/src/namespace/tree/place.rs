//! Resolves paths to entries and inodes to paths.

use std::ops::ControlFlow;

use kv::Read;
use proto::namespace::{Expect, Kind, Op, Place};
use types::limits::{PATH_DEPTH_MAX, PATH_SIZE_MAX};
use types::{Error, InodeId, Name, Path, Result};

use super::{Tree, check_expect, missing};
use crate::failure::{Failure, Halt, refuse, split_refusal};
use crate::limits::REACH_ENTRY_COUNT_MAX;
use crate::namespace::key;
use crate::namespace::read::{entry_of_root, not_a_directory, resolve_below};
use crate::namespace::row::{DirentRow, InodeRow, Reach, bad_key, trash_of};
use crate::row::{damaged, decode, first_key, load};

/// Minimum number of new files in one directory for which a single scan is cheaper than a lookup per name.
const SURVEY_COUNT_MIN: usize = 32;

impl Tree<'_, '_> {
    /// Looks up, with one scan, the names of the files that a batch creates in the directory of its last new file.
    pub fn survey(&mut self, ops: &[Op]) -> Result<(), Halt> {
        let created = ops.iter().filter_map(|op| match op {
            Op::CommitVersion { path, expect: Expect::Absent, .. } => Some(path),
            _ => None,
        });
        let last = created.clone().next_back().filter(|_| ops.len() >= SURVEY_COUNT_MIN);
        let Some((parent, _)) = last.and_then(Path::split_last) else { return Ok(()) };
        let splits = created.filter_map(|path| path.names().split_last());
        let names: Vec<&Name> =
            splits.filter(|(_, dir)| *dir == parent.names()).map(|(name, _)| name).collect();
        if names.len() >= SURVEY_COUNT_MIN
            && let Some(ends) = names.iter().min().zip(names.iter().max())
            && let Ok(Some(dir)) = split_refusal(self.find(&parent))?
        {
            let key = |name: &Name| key::of_dirent(dir.inode, name.as_str());
            self.state.survey(&key(ends.0), &key(ends.1), names.len()).map_err(Halt::new)?;
        }
        Ok(())
    }

    /// Resolves a path to its parent and name. Only the parent must exist.
    pub(super) fn place(&mut self, path: &Path) -> Result<Place, Failure> {
        if let (Some((last, dir)), Some((name, parent))) = (&self.last_dir, path.names().split_last())
            && last.names() == parent
        {
            return Ok(Place { dir: *dir, name: name.clone() });
        }
        let Some((parent, name)) = path.split_last() else {
            return refuse(Error::invalid("/ itself cannot be changed"));
        };
        let name = name.clone();
        let found = self.find(&parent)?.ok_or_else(|| {
            Failure::Refused(
                Error::not_found(format!("the directory {parent} does not exist"))
                    .because(types::reason::missing(&parent)),
            )
        })?;
        if found.kind != Kind::Dir {
            return Err(not_a_directory(path));
        }
        self.last_dir = Some((parent, found.inode));
        Ok(Place { dir: found.inode, name })
    }

    /// The entry at a path; `Invalid` if the path passes through a non-directory.
    pub(super) fn find(&self, path: &Path) -> Result<Option<DirentRow>, Failure> {
        resolve_below(self.state, entry_of_root(self.row.root), path)
    }

    /// The entry at a path, if it is what the change expects.
    pub(super) fn expect_entry(
        &mut self,
        path: &Path,
        expect: Expect,
    ) -> Result<(Place, DirentRow), Failure> {
        let at = self.place(path)?;
        let row = self.dirent(at.dir, &at.name)?;
        check_expect(path, expect, row.as_ref())?;
        Ok((at, row.ok_or_else(|| missing(path))?))
    }

    pub(super) fn dirent(&self, dir: InodeId, name: &Name) -> Result<Option<DirentRow>, Halt> {
        load(self.state, &key::of_dirent(dir, name.as_str()))
    }

    pub(super) fn inode(&self, inode: InodeId) -> Result<InodeRow, Halt> {
        load(self.state, &key::of_inode(inode))?
            .ok_or_else(|| damaged::<InodeRow>("it is missing for an existing entry"))
    }

    pub(super) fn is_empty(&self, dir: InodeId) -> Result<bool, Halt> {
        let (start, end) = key::dirents(dir, None);
        Ok(first_key(self.state, &start, &end)?.is_none())
    }

    /// The path of a directory of this namespace; `None` for one in the trash or in another namespace.
    pub(super) fn path_of(&self, dir: InodeId) -> Result<Option<Path>, Halt> {
        let mut names = Vec::new();
        let mut at = dir;
        while at != self.row.root {
            if at == trash_of(at) || at.slot() != self.row.root.slot() {
                return Ok(None);
            }
            let row: Option<InodeRow> = load(self.state, &key::of_inode(at))?;
            match row {
                Some(row) if row.parent != at => {
                    names.push(row.name);
                    at = row.parent;
                }
                // Purged, or the root of another namespace.
                _ => return Ok(None),
            }
        }
        names.reverse();
        let names: Result<Vec<Name>> = names.iter().map(|name| Name::parse(name)).collect();
        Ok(names.and_then(Path::try_from).ok())
    }

    /// Refuses a move that would make paths below `target` too long.
    pub(super) fn check_path_limits(&self, row: &DirentRow, target: &Path) -> Result<(), Failure> {
        if row.kind != Kind::Dir {
            return Ok(());
        }
        let fits = |reach: Reach| {
            let size = target.to_string().len() + reach.size as usize;
            size <= PATH_SIZE_MAX && target.names().len() + reach.depth as usize <= PATH_DEPTH_MAX
        };
        // Unflushed entries come from this batch, and their paths were validated.
        let bound = self.inode(row.inode)?.below.unwrap_or_default().reach.max(self.sums.reach_of(row.inode));
        if fits(bound) {
            return Ok(());
        }
        let mut budget = REACH_ENTRY_COUNT_MAX;
        match self.exact_reach(row.inode, &mut budget)? {
            Some(reach) if fits(reach) => Ok(()),
            _ => refuse(
                Error::invalid(format!(
                    "paths below {target} would exceed {PATH_SIZE_MAX} bytes or {PATH_DEPTH_MAX} components: \
                 choose a shorter destination"
                ))
                .because(types::reason::name_too_long()),
            ),
        }
    }

    /// Computes a directory's exact extent; `None` if the scan would take too long.
    fn exact_reach(&self, top: InodeId, budget: &mut usize) -> Result<Option<Reach>, Halt> {
        let mut reach = Reach::default();
        let mut dirs = vec![(top, Reach::default())];
        while let Some((dir, above)) = dirs.pop() {
            let (start, end) = key::dirents(dir, None);
            let mut outcome = Ok(());
            let scanned = self.state.scan(&start, &end, kv::Order::Forward, &mut |key, value| {
                outcome = (|| {
                    let row: DirentRow = decode(value)?;
                    let here = above.above(key::dirent_name(key).ok_or_else(bad_key::<DirentRow>)?);
                    reach = reach.max(here);
                    if row.kind == Kind::Dir {
                        dirs.push((row.inode, here));
                    }
                    Ok(())
                })();
                *budget = budget.saturating_sub(1);
                if *budget > 0 && outcome.is_ok() {
                    ControlFlow::Continue(())
                } else {
                    ControlFlow::Break(())
                }
            });
            scanned.map_err(Halt::new)?;
            outcome?;
            if *budget == 0 {
                return Ok(None);
            }
        }
        Ok(Some(reach))
    }
}
