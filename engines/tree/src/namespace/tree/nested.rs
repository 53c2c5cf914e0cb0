//! What a change means for the shared folders below its entry: they go to the trash and return with it.

use proto::command::{LEVEL_DRIVES, LEVEL_KEEP, LEVEL_NEWEST};
use proto::namespace::Kind;
use types::{Name, NamespaceId, Path, Seq};

use super::Tree;
use crate::failure::Halt;
use crate::namespace::people::quota_lease;
use crate::namespace::people::row::QuotaLeaseRow;
use crate::namespace::read::below;
use crate::namespace::row::DirentRow;
use crate::namespace::sharing::nesting::{MountBelow, Nested, enclosing, mounts_below, nested_at, origins};
use crate::namespace::sharing::row::TrashedRow;
use crate::namespace::sharing::trashed;
use crate::namespace::withdrawn;

impl Tree<'_, '_> {
    /// The kind that people see: a mount is a folder.
    pub(super) fn visible_kind(&self, row: &DirentRow) -> Kind {
        if self.state.at.level >= LEVEL_DRIVES && row.mount().is_some() { Kind::Dir } else { row.kind }
    }

    /// Whether a directory or mount is known to be empty.
    pub(super) fn is_empty_folder(&self, row: &DirentRow) -> Result<bool, Halt> {
        let Some(target) = row.mount() else { return self.is_empty(row.inode) };
        nested_at(self.state, row.inode, target)?.map_or(Ok(false), |nested| self.is_empty(nested.row.root))
    }

    /// This namespace's path in each enclosing one.
    pub(super) fn paths_above(&self) -> Result<Vec<(NamespaceId, Path)>, Halt> {
        if self.state.at.level < LEVEL_DRIVES {
            return Ok(Vec::new());
        }
        let above = enclosing(self.state, self.row.root)?.into_iter();
        Ok(above.map_while(|(id, names)| Some((id, Path::try_from(names).ok()?))).collect())
    }

    /// False if there is certainly no mount at or below an entry whose totals are flushed.
    pub(super) fn may_hold_mounts(&self, row: &DirentRow) -> Result<bool, Halt> {
        let has_links = || Ok(below(self.state, row.inode)?.contents.totals.files > 0);
        if row.kind == Kind::Dir { has_links() } else { Ok(row.mount().is_some()) }
    }

    /// Takes the mounts at or below an entry that is about to leave the tree.
    pub(super) fn take_mounts(&mut self, path: &Path, row: &DirentRow) -> Result<Vec<MountBelow>, Halt> {
        if self.state.at.level < LEVEL_DRIVES || !self.may_hold_mounts(row)? {
            return Ok(Vec::new());
        }
        let (id, root) = (self.namespace, self.row.root);
        let all = || mounts_below(self.state, (id, root), &Path::root(), &origins(self.state, id, root)?);
        let all = self.mounts.take().map_or_else(all, Ok)?;
        let (taken, rest) = all.into_iter().partition(|mount| mount.names.starts_with(path.names()));
        self.mounts = Some(rest);
        Ok(taken)
    }

    /// Notes that some mounts leave this namespace.
    pub(super) fn vacate(&mut self, mounts: &[MountBelow]) {
        for mount in mounts {
            if let Some(name) = mount.names.last() {
                self.vacate_name(name, mount.nested.as_ref());
            }
        }
    }

    /// Remembers a name that a closed or received folder had in a shared one.
    pub(super) fn vacate_name(&mut self, name: &Name, nested: Option<&Nested>) {
        if self.state.at.level >= LEVEL_KEEP
            && !self.is_home()
            && nested.is_none_or(|nested| nested.is_closed)
        {
            withdrawn::add_closed(self.state, self.namespace, name);
        }
    }

    /// Sends the shared folders at or below an entry to the trash with it, and returns one of them. A folder that
    /// belongs to someone else only loses its mount. Below level 17, so does one that is closed to the author.
    pub(super) fn suspend(&mut self, path: &Path, row: &DirentRow) -> Result<Option<NamespaceId>, Halt> {
        let (holder, removed) = (self.namespace, self.row.seq.next());
        let mut closed = std::collections::BTreeMap::from([(holder, false)]);
        let mut first = None;
        let mounts = self.take_mounts(path, row)?;
        self.vacate(&mounts);
        for mount in mounts {
            let (Some(nested), Some(outer)) = (mount.nested, closed.get(&mount.holder)) else { continue };
            let is_closed = *outer || nested.is_closed;
            let is_spared =
                is_closed && nested.row.owner != self.author && self.state.at.level < LEVEL_NEWEST;
            if nested.row.owner != self.row.owner || is_spared {
                continue;
            }
            let path = Path::try_from(mount.names).unwrap_or_else(|_| path.clone());
            let row = TrashedRow { holder, removed, mount: mount.inode, path, is_closed, is_purged: false };
            trashed::mark(self.state, mount.target, &row);
            self.count_elsewhere(below(self.state, nested.row.root)?.contents.totals.bytes.wrapping_neg());
            closed.insert(mount.target, is_closed);
            first = first.or(Some(mount.target));
        }
        Ok(first)
    }

    /// Brings back the shared folders that were removed with a trash entry.
    pub(super) fn resume(&mut self, holder: NamespaceId, removed: Seq) -> Result<(), Halt> {
        for (id, row, found) in trashed::held_by(self.state, holder, Some(removed))? {
            trashed::unmark(self.state, id, &found);
            let bytes = below(self.state, row.root)?.contents.totals.bytes;
            if row.owner == self.row.owner {
                self.count_elsewhere(bytes);
            } else if let Some((lease, _)) = quota_lease::of_owner(self.state, id.slot(), &row.owner)? {
                let lease = QuotaLeaseRow { used: lease.used.saturating_add(bytes), ..lease };
                quota_lease::set_used(self.state, id.slot(), &row.owner, lease)?;
            }
        }
        Ok(())
    }

    /// Records a wrapping change in the bytes of the owner's other namespaces.
    pub(super) fn count_elsewhere(&mut self, bytes: u64) {
        if let Some(lease) = &mut self.lease {
            lease.elsewhere = lease.elsewhere.wrapping_add(bytes);
        }
    }
}
