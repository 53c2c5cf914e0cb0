//! Locks an entry that is to leave by a job, and removes it once it has landed (decision 0091).

use env::mutant::Mutant;
use proto::moves::{MoveCargo, MoveOrder};
use proto::namespace::{Change, DirRef, Op};
use types::{Error, InodeId, Path};

use super::Tree;
use crate::failure::{Failure, Halt, refuse, split_refusal};
use crate::limits::{DEPARTURE_COUNT_MAX, DEPARTURE_RETRY_MS};
use crate::namespace::documents::list_unsaved;
use crate::namespace::people::access;
use crate::namespace::row::DirentRow;
use crate::namespace::sharing::nesting::{nested_at, position};
use crate::namespace::transit::cargo::{folders_at, measure};
use crate::namespace::transit::row::{DepartureRow, DepartureStage};
use crate::namespace::{conflicts, forwards, locks};

impl Tree<'_, '_> {
    /// Checks that an entry may leave, and locks it.
    pub fn depart(&mut self, order: MoveOrder) -> Result<DepartureRow, Failure> {
        let path = &order.path;
        if self.row.tenant != order.tenant {
            return refuse(Error::invalid(format!(
                "{path} belongs to another tenant: fetch it with `cloudsync get`, and store it with `cloudsync put`"
            )));
        }
        self.tokens.clone_from(&order.tokens);
        let (at, top) = self.expect_entry(path, order.expect)?;
        self.check_free_to_leave(path, at.dir, &top)?;
        let (folders, locked) = (folders_at(self.state, self.namespace, path)?, self.lock_point(&top)?);
        self.check_saved(path, locked)?;
        let mut depth = 0;
        for folder in &folders {
            forwards::check_room(self.state, folder.row.root)?;
            if order.may_share && access::count(self.state, folder.id)? > 0 {
                depth = depth.max(folder.depth as u32);
            }
        }
        if self.moving.len() >= DEPARTURE_COUNT_MAX {
            return refuse(Error::busy("many of this owner's files are being moved", DEPARTURE_RETRY_MS));
        }
        conflicts::take_along(self.state, &top, &at)?;
        if !Mutant::MoveUnlocked.is_planted() {
            locks::set_moving(self.state, locked, true)?;
        }
        let (count, bytes, digest) = measure(self.state, &top, &folders)?;
        let (source, owner, kind) = (self.namespace, self.row.owner.clone(), self.visible_kind(&top));
        Ok(DepartureRow {
            order,
            cargo: MoveCargo { source, owner, top: top.inode, kind, count, bytes, depth },
            folders: folders.iter().map(|folder| folder.id).collect(),
            stage: DepartureStage::Copying,
            accessor: self.state.accessor.as_deref().cloned(),
            device: self.state.device,
            name: at.name.as_str().to_owned(),
            top,
            locked,
            digest,
        })
    }

    /// Refuses an entry whose copy would lack what was typed.
    fn check_saved(&self, path: &Path, top: InodeId) -> Result<(), Failure> {
        for (file, head) in list_unsaved(self.state).map_err(Halt::new)? {
            if file.slot() == top.slot()
                && head.floor < head.head
                && (file == top || locks::folders_above(self.state, file)?.contains(&top))
            {
                let remedy = match head.stall.is_some_and(|stall| stall.is_full) {
                    true => "the edits may be waiting for room, so free some of its owner's quota",
                    false => "move it again when the typing has stopped",
                };
                return refuse(
                    Error::conflict(format!("{path} is being edited, and was not moved: {remedy}"))
                        .because(types::reason::being_edited(path)),
                );
            }
        }
        Ok(())
    }

    /// Puts the original of what has landed in the trash. It refuses one that differs from its copy.
    pub fn remove_departed(&mut self, job: &DepartureRow) -> Result<(), Failure> {
        let changed = || refuse(Error::conflict("it has changed meanwhile"));
        let Some((_, names)) =
            position(self.state, job.top.inode)?.filter(|(root, _)| *root == self.row.root)
        else {
            return changed();
        };
        let path = Path::try_from(names).map_err(Failure::Refused)?;
        let at = self.place(&path)?;
        let folders = folders_at(self.state, self.namespace, &path)?;
        if self.dirent(at.dir, &at.name)?.as_ref() != Some(&job.top)
            || measure(self.state, &job.top, &folders)?.2 != job.digest
        {
            return changed();
        }
        self.discard(&at, &path, &job.top)?;
        let entry = job.top.clone().entry(at.name.as_str());
        self.record(job.top.inode, &path, Change::Removed { dir: at.dir, entry });
        Ok(())
    }

    /// A shared folder is locked at its root, not at its mount.
    fn lock_point(&self, row: &DirentRow) -> Result<InodeId, Halt> {
        let nested = row.mount().map(|id| nested_at(self.state, row.inode, id)).transpose()?.flatten();
        Ok(nested.map_or(row.inode, |nested| nested.row.root))
    }

    /// Refuses a change at or below an entry that is being moved.
    pub(super) fn check_not_moving(&self, path: &Path, inode: InodeId) -> Result<(), Failure> {
        match !self.moving.is_empty() && locks::is_in_transit(self.state, inode)? {
            true => refuse(locks::being_moved(path)),
            false => Ok(()),
        }
    }

    /// Refuses to take an entry out of its directory if it is being moved, or holds something that is.
    pub(super) fn check_none_moving(&self, path: &Path, row: &DirentRow) -> Result<(), Failure> {
        for top in &self.moving {
            let own = self.lock_point(row)?;
            if *top == own || locks::folders_above(self.state, *top)?.contains(&own) {
                return refuse(locks::being_moved(path));
            }
        }
        Ok(())
    }

    /// Keeps the changes that pass people's locks from what is being moved.
    pub(super) fn check_cargo_spared(&self, op: &Op) -> Result<(), Failure> {
        if self.moving.is_empty() {
            return Ok(());
        }
        let path = match op {
            Op::Share { dir: DirRef::Inode(dir) } => self.path_of(*dir)?,
            Op::Share { dir: DirRef::Path(path) }
            | Op::PinVersion { path, .. }
            | Op::RecordConflict { path, .. } => Some(path.clone()),
            Op::ResolveConflict { holder, path, .. } => return self.check_not_moving(path, *holder),
            _ => None,
        };
        let Some(path) = path.filter(|path| !path.is_root()) else { return Ok(()) };
        match split_refusal(self.find(&path))?.ok().flatten().filter(|row| row.mount().is_none()) {
            Some(row) => {
                self.check_not_moving(&path, row.inode).and_then(|()| self.check_none_moving(&path, &row))
            }
            None => Ok(()),
        }
    }
}
