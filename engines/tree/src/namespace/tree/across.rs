//! Moves an entry between two namespaces of one owner and slot. Rows do not name their namespace, so only the entry's
//! own change, whatever is below it.

use kv::Read;
use proto::drive::{Leaving, MOVED_IN};
use proto::namespace::{Change, Done, Expect};
use types::limits::MOUNT_DEPTH_MAX;
use types::{Error, NamespaceId, Path, Result};

use super::{Tree, check_expect};
use crate::failure::{Failure, Halt, refuse, split_refusal};
use crate::namespace::people::quota_lease::used_up;
use crate::namespace::protection::{gate, legal_hold};
use crate::namespace::read::{below, client_read, namespace_row, tree_row};
use crate::namespace::replication;
use crate::namespace::row::{DirentRow, Pointer};
use crate::namespace::sharing::key::of_mount;
use crate::namespace::sharing::nesting::{enclosing, is_below, mounts_below, origins};
use crate::namespace::sharing::row::Source;
use crate::namespace::sharing::{past, trashed};

/// Whether entries can move between two namespaces in one command.
pub fn can_move(state: &dyn Read, source: NamespaceId, target: NamespaceId) -> Result<bool> {
    client_read(|| Ok(split_refusal(check(state, source, target))?.is_ok()))
}

fn check(state: &dyn Read, source: NamespaceId, target: NamespaceId) -> Result<(), Failure> {
    let apart = || refuse(Error::conflict("these folders are kept apart: move it again, which copies it"));
    if source == target || source.slot() != target.slot() {
        return apart();
    }
    let (from, to) = (tree_row(state, source)?, tree_row(state, target)?);
    if (&from.owner, from.tenant) != (&to.owner, to.tenant) || !replication::can_move(state, source, target)?
    {
        return apart();
    }
    gate::check_move(state, source, target)
}

impl<'b> Tree<'_, 'b> {
    pub(super) fn move_from(
        &mut self,
        from: NamespaceId,
        source: Leaving,
        target: Path,
        replace: Expect,
    ) -> Result<Done, Failure> {
        check(self.state, from, self.namespace)?;
        let (path, expect) = match source {
            Leaving::Entry(path, expect) => (path, expect),
            Leaving::Removed(seq) => return self.restore_removed(from, seq, Some(target)),
        };
        let mut source = self.open_source(from)?;
        let (at, row) = source.expect_entry(&path, expect)?;
        source.check_free_to_leave(&path, at.dir, &row)?;
        let mounts = source.take_mounts(&path, &row)?;
        let nested = mounts.iter().filter(|mount| mount.nested.is_some());
        self.check_nesting(&row, nested.clone().map(|mount| mount.depth).max().unwrap_or(0), &target)?;
        let to = self.place(&target)?;
        let old = self.dirent(to.dir, &to.name)?;
        check_expect(&target, replace, old.as_ref())?;
        old.iter().try_for_each(|old| self.check_replaced(&target, &row, old))?;
        self.check_unlocked(&target, to.dir)?;
        let inherited = self.locks_to_inherit(old.as_ref())?;
        self.check_path_limits(&row, &target)?;
        let bytes = self.bytes_of(&row)?;
        self.check_own_quota(bytes, old.as_ref().map_or(Ok(0), |old| self.bytes_of(old))?)?;

        let replaced = old.as_ref().map(|_| self.remove(&target, Expect::Any, true)).transpose()?;
        self.sums.flush(self.state)?;
        let mut source = self.open_source(from)?;
        past::settle(source.state, row.inode, at.dir)?;
        let below = source.unlink(&at, &row)?;
        let entry = row.clone().entry(at.name.as_str());
        source.record(row.inode, &path, Change::Removed { dir: at.dir, entry });
        source.vacate(&mounts);
        source.close()?;

        let row = DirentRow { changed: self.time, ..row };
        self.link(&to, &row, below);
        self.count_elsewhere(bytes.wrapping_neg());
        self.adopt(from, &target, &row)?;
        self.move_locks(&row, inherited)?;
        self.keep_tags(&row, old.as_ref())?;
        let entry = row.clone().entry(to.name.as_str());
        self.record(row.inode, &target, Change::Returned { dir: to.dir, entry, removed: MOVED_IN });
        (self.last_dir, self.mounts) = (None, None);
        let namespace = nested.map(|mount| mount.target).next().or(replaced.and_then(|done| done.namespace));
        Ok(Done { namespace, ..self.done(&row, self.row.seq) })
    }

    /// The namespace that an entry leaves. Both have one quota lease, which this tree keeps.
    fn open_source(&mut self, from: NamespaceId) -> Result<Tree<'_, 'b>, Failure> {
        let tokens = self.tokens.clone();
        Ok(Tree { lease: None, tokens, ..Tree::open(self.state, from, self.author, self.clean)? })
    }

    /// Refuses an entry that holds this namespace, or whose shared folders would be nested too deeply here.
    pub(super) fn check_nesting(&self, row: &DirentRow, depth: usize, target: &Path) -> Result<(), Failure> {
        if is_below(self.state, self.row.root, row.inode)? {
            return refuse(
                Error::invalid(format!("a folder cannot be moved into itself ({target})"))
                    .because(types::reason::into_itself()),
            );
        }
        if depth > 0 && enclosing(self.state, self.row.root)?.len() + depth >= MOUNT_DEPTH_MAX {
            return refuse(Error::invalid(format!(
                "{target} would nest {MOUNT_DEPTH_MAX} shared folders or more: choose a destination further up"
            )));
        }
        Ok(())
    }

    /// The owner's usage stays the same, so only this namespace's own quota can be exceeded.
    fn check_own_quota(&self, more: u64, less: u64) -> Result<(), Failure> {
        let held =
            below(self.state, self.row.root)?.contents.totals.bytes.wrapping_add(self.sums.pending_bytes());
        match self.quota.filter(|limit| more > less && held.saturating_add(more - less) > *limit) {
            Some(limit) => refuse(used_up(held, limit, more - less)),
            None => Ok(()),
        }
    }

    /// Makes an entry that has just arrived, and the mounts below it, findable from here. Its shared folders come
    /// under the legal holds of this namespace, and its past stays with those who read where it was.
    pub(super) fn adopt(&mut self, from: NamespaceId, path: &Path, row: &DirentRow) -> Result<(), Failure> {
        self.ensure_root_row()?;
        past::arrive(self.state, row.inode, Source::Folder(from))?;
        if !self.may_hold_mounts(row)? {
            return Ok(());
        }
        let origins = [self.former_origins(from)?, vec![self.namespace]].concat();
        for mount in mounts_below(self.state, (self.namespace, self.row.root), path, &origins)? {
            self.state.put(of_mount(mount.holder, mount.target, mount.inode), &Pointer);
        }
        Ok(legal_hold::spread(self.state, self.namespace)?)
    }

    /// The [`origins`] of a namespace, also beyond the trash that it is in.
    fn former_origins(&self, id: NamespaceId) -> Result<Vec<NamespaceId>, Halt> {
        let (mut found, mut next) = (Vec::new(), Some(id));
        while let Some(id) = next.filter(|id| !found.contains(id))
            && let Ok(row) = split_refusal(namespace_row(self.state, id))?
        {
            found.extend(origins(self.state, id, row.root)?);
            next = trashed::row_of(self.state, id)?.map(|row| row.holder);
        }
        Ok(found)
    }
}
