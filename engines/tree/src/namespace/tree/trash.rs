//! Moves entries to the trash and restores them.

use proto::command::LEVEL_KEEP;
use proto::drive::RESTORED_IN;
use proto::namespace::{Attributes, Change, Done, Expect, Kind, Place};
use types::{Error, NamespaceId, Nanos, Path, Result, Seq};

use super::Tree;
use crate::failure::{Failure, Halt, refuse};
use crate::namespace::objects::file_details::keep_closed;
use crate::namespace::protection::{gate, legal_hold};
use crate::namespace::read::{below, not_a_directory};
use crate::namespace::row::VersionRow;
use crate::namespace::row::{DirentRow, InodeRow, Pointer, RemovedRow, trash_of};
use crate::namespace::sharing::row::TrashedRow;
use crate::namespace::sharing::{control, past, trashed};
use crate::namespace::{conflicts, key};
use crate::row::{damaged, first_key, load};

impl Tree<'_, '_> {
    pub(super) fn remove(&mut self, path: &Path, expect: Expect, recursive: bool) -> Result<Done, Failure> {
        let (at, row) = self.expect_entry(path, expect)?;
        if row.kind == Kind::Dir && !recursive && !self.is_empty(row.inode)? {
            return refuse(Error::invalid(format!("{path} is not empty: remove it recursively (-r)")));
        }
        self.check_free_to_leave(path, at.dir, &row)?;
        self.check_none_closed(path, &row)?;
        self.sums.flush(self.state)?;
        let namespace = self.discard(&at, path, &row)?;
        let entry = row.clone().entry(at.name.as_str());
        self.record(row.inode, path, Change::Removed { dir: at.dir, entry });
        self.last_dir = None;
        Ok(Done { namespace, ..self.done(&row, self.row.seq) })
    }

    /// Moves an entry to the trash, keyed by the next journal position. Returns a shared folder that went with it.
    pub(super) fn discard(
        &mut self,
        at: &Place,
        path: &Path,
        row: &DirentRow,
    ) -> Result<Option<NamespaceId>, Halt> {
        if row.kind != Kind::File {
            self.drop_locks(row)?;
        }
        let dated = past::borrowed(self.state, row, (self.author, self.borrowed_ms))?;
        past::note_deletion(self.state, row, at.dir, dated)?;
        past::settle(self.state, row.inode, at.dir)?;
        let shared = self.suspend(path, row)?;
        let below = self.unlink(at, row)?;
        let (seq, path) = (self.row.seq.next(), path.to_string());
        let name = at.name.as_str().to_owned();
        let inode = InodeRow { parent: trash_of(row.inode), name, kind: row.kind, below };
        self.state.put(key::of_inode(row.inode), &inode);
        conflicts::leave(self.state, row, at)?;
        if row.kind == Kind::File {
            // A program may delete a file in order to save it, so its user's lock returns with it.
            self.move_locks(row, Vec::new())?;
        }
        self.state.put(key::of_removed_path(self.namespace, &path, seq), &Pointer);
        let (author, above) = (self.author.to_owned(), self.paths_above()?);
        let removed = RemovedRow { dir: at.dir, path, dirent: row.clone(), time: self.time, author, above };
        self.state.put(key::of_removed(self.namespace, seq), &removed);
        Ok(shared)
    }

    pub(super) fn undelete(&mut self, path: &Path) -> Result<Done, Failure> {
        let at = self.place(path)?;
        self.check_free(&at, path)?;
        let (start, end) = key::removed_from(self.namespace, &path.to_string());
        let newest = first_key(self.state, &start, &end)?.and_then(|key| key::removed_path_of(&key));
        let removed = newest.map_or(Ok(None), |seq| self.removed(self.namespace, seq))?;
        let Some((seq, removed)) = newest.zip(removed) else {
            return refuse(Error::not_found(format!("the trash has no entry removed from {path}")));
        };
        self.check_stays_closed(self.namespace, &removed)?;
        control::check_removed(self.state, self.namespace, seq)?;
        self.check_path_limits(&removed.dirent, path)?;
        self.check_fits((self.namespace, seq), &removed.dirent)?;
        self.restore_entry((self.namespace, seq), removed, &at, path)
    }

    /// Restores an entry from the trash of `from`.
    pub(super) fn restore_removed(
        &mut self,
        from: NamespaceId,
        seq: Seq,
        target: Option<Path>,
    ) -> Result<Done, Failure> {
        let Some(removed) = self.removed(from, seq)? else {
            return refuse(Error::not_found(format!(
                "the trash has no entry removed at position {seq}: list it again"
            )));
        };
        self.check_stays_closed(from, &removed)?;
        control::check_removed(self.state, from, seq)?;
        let path = match target {
            Some(target) => target,
            None => self.restore_path(&removed)?,
        };
        self.check_path_limits(&removed.dirent, &path)?;
        self.check_fits((from, seq), &removed.dirent)?;
        if from != self.namespace {
            let folders = trashed::held_by(self.state, from, Some(seq))?;
            let depth = |(_, _, inner): &(_, _, TrashedRow)| {
                folders.iter().filter(|(_, _, outer)| inner.path.is_within(&outer.path)).count()
            };
            self.check_nesting(&removed.dirent, folders.iter().map(depth).max().unwrap_or(0), &path)?;
        }
        if let Some((parent, _)) = path.split_last() {
            // Check before creating anything.
            self.check_dirs(&parent)?;
            if self.find(&path)?.is_some() {
                return refuse(exists(&path));
            }
            self.mkdir(&parent, true, Attributes::at(Nanos::from(self.time)))?;
        }
        let at = self.place(&path)?;
        self.restore_entry((from, seq), removed, &at, &path)
    }

    /// The restore path: in the original parent, wherever it is now, if it still exists.
    fn restore_path(&self, removed: &RemovedRow) -> Result<Path, Failure> {
        let old = Path::parse(&removed.path).map_err(|e| damaged::<RemovedRow>(e.message()))?;
        match (self.path_of(removed.dir)?, old.split_last()) {
            (Some(dir), Some((_, name))) => dir.join(name.clone()).map_err(Failure::Refused),
            _ => Ok(old),
        }
    }

    fn restore_entry(
        &mut self,
        (from, seq): (NamespaceId, Seq),
        removed: RemovedRow,
        at: &Place,
        path: &Path,
    ) -> Result<Done, Failure> {
        // It passes if the directory has only just been made.
        self.check_unlocked(path, at.dir)?;
        self.sums.flush(self.state)?;
        self.close_if_succeeded((from, seq), &removed)?;
        let below = self.inode(removed.dirent.inode)?.below;
        past::note_return(self.state, &removed, self.author)?;
        conflicts::take_back(self.state, &removed.dirent, removed.dir)?;
        let flags = removed.dirent.flags & !DirentRow::IS_DISCARDED;
        let row = DirentRow { changed: self.time, flags, ..removed.dirent };
        self.state.delete(key::of_removed_path(from, &removed.path, seq));
        self.link(at, &row, below);
        gate::delete_moved(
            self.state,
            &key::of_removed(from, seq),
            &key::of_dirent(at.dir, at.name.as_str()),
        )?;
        self.resume(from, seq)?;
        self.move_locks(&row, Vec::new())?;
        if from != self.namespace {
            self.adopt(from, path, &row)?;
        } else if self.may_hold_mounts(&row)? {
            // Somebody else's folder was not in the trash, but only its mount.
            legal_hold::spread(self.state, self.namespace)?;
        }
        let removed = if from == self.namespace { seq } else { RESTORED_IN };
        let entry = row.clone().entry(at.name.as_str());
        self.record(row.inode, path, Change::Returned { dir: at.dir, entry, removed });
        self.last_dir = None;
        Ok(self.done(&row, self.row.seq))
    }

    /// A file comes back private to S3 if another has had its key meanwhile.
    fn close_if_succeeded(
        &mut self,
        (from, seq): (NamespaceId, Seq),
        removed: &RemovedRow,
    ) -> Result<(), Halt> {
        let ((start, end), at) = (
            key::removed_from(from, &removed.path),
            key::of_version(removed.dirent.inode, removed.dirent.version),
        );
        if self.state.at.level >= LEVEL_KEEP
            && first_key(self.state, &start, &end)?.and_then(|key| key::removed_path_of(&key)) != Some(seq)
            && let Some(mut version) = load::<VersionRow>(self.state, &at)?
        {
            keep_closed(&mut version, None);
            self.state.put(at, &version);
        }
        Ok(())
    }

    /// The trash does not count against the quota, so a restore must fit.
    fn check_fits(&self, (from, seq): (NamespaceId, Seq), row: &DirentRow) -> Result<(), Failure> {
        let mut bytes = self.bytes_of(row)?;
        for (_, folder, _) in trashed::held_by(self.state, from, Some(seq))? {
            bytes += below(self.state, folder.root)?.contents.totals.bytes;
        }
        self.check_quota(bytes, 0)
    }

    /// The size of a file, or of the files below a directory in its own namespace.
    pub(super) fn bytes_of(&self, row: &DirentRow) -> Result<u64, Halt> {
        Ok(match self.inode(row.inode)?.below {
            Some(below) => below.contents.totals.bytes,
            None if row.kind == Kind::File => row.size,
            None => 0,
        })
    }

    fn removed(&self, from: NamespaceId, seq: Seq) -> Result<Option<RemovedRow>, Halt> {
        self.visible(from, &key::of_removed(from, seq))
    }

    fn check_free(&self, at: &Place, path: &Path) -> Result<(), Failure> {
        match self.dirent(at.dir, &at.name)? {
            Some(_) => refuse(exists(path)),
            None => Ok(()),
        }
    }

    /// Refuses a path that has a non-directory component.
    fn check_dirs(&self, path: &Path) -> Result<(), Failure> {
        match self.find(path)? {
            Some(found) if found.kind != Kind::Dir => Err(not_a_directory(path)),
            _ => Ok(()),
        }
    }
}

fn exists(path: &Path) -> Error {
    Error::exists(format!("{path} exists: move it away before restoring the removed entry"))
        .because(types::reason::place_taken(&path))
}
