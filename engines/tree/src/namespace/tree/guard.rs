//! Takes and ends locks, and keeps every other change from passing one (I-LOCK).

use proto::audit::{Actor, AuditEvent};
use proto::locks::{FileLock, LOCK_OWNER_SIZE_MAX, LockKind, LockOp, LockTerms, LockToken, first_obstacle};
use proto::namespace::{Done, Kind};
use types::{Error, InodeId, Path, Seq};

use super::{Tree, missing};
use crate::failure::{Failure, Halt, refuse};
use crate::limits::{LOCK_SWEEP_COUNT, LOCKED_COUNT_MAX, SHARED_LOCK_COUNT_MAX};
use crate::namespace::locks::{self, CoveringLock};
use crate::namespace::people::append_audit_event;
use crate::namespace::row::DirentRow;
use crate::namespace::sharing::nesting::nested_at;

impl Tree<'_, '_> {
    pub(super) fn change_locks(&mut self, path: &Path, op: LockOp) -> Result<Done, Failure> {
        let row = self.find(path)?.ok_or_else(|| missing(path))?;
        if row.kind == Kind::Symlink {
            return refuse(Error::invalid(format!("{path} is a link, which cannot be locked")));
        }
        match op {
            LockOp::Take(terms, time_ms) => self.take_lock(path, &row, terms, time_ms)?,
            LockOp::Refresh(token, time_ms) => self.extend_lock(path, row.inode, token, time_ms)?,
            LockOp::Release(token) => self.extend_lock(path, row.inode, token, 0)?,
            LockOp::Break => self.break_locks(path, row.inode)?,
        }
        Ok(self.done(&row, Seq(0)))
    }

    fn take_lock(
        &mut self,
        path: &Path,
        row: &DirentRow,
        terms: LockTerms,
        time_ms: u64,
    ) -> Result<(), Failure> {
        if terms.owner.len() > LOCK_OWNER_SIZE_MAX {
            return refuse(Error::invalid(format!(
                "a lock's owner must be at most {LOCK_OWNER_SIZE_MAX} bytes"
            )));
        }
        let (holder, expires) =
            (self.author.to_owned(), self.time.plus(time_ms.min(terms.kind.time_ms_max())));
        let new = FileLock { terms, holder, taken: self.time, expires };
        let covering = locks::covering(self.state, row.inode, self.time)?;
        if let Some(found) = covering.iter().find(|found| excludes(&found.lock, &new)) {
            return Err(locked(path, "is", &found.lock));
        }
        for below in if new.terms.is_deep { locks::locked_below(self.state, row.inode)? } else { Vec::new() }
        {
            if let Some(lock) =
                locks::on(self.state, below, self.time)?.iter().find(|lock| excludes(lock, &new))
            {
                return Err(locked(path, "holds something that is", lock));
            }
        }
        let mut own = locks::on(self.state, row.inode, self.time)?;
        let is_manual = |lock: &FileLock| lock.terms.kind == LockKind::Manual;
        own.retain(|old| old.holder != new.holder || !(is_manual(old) && is_manual(&new)));
        if own.len() >= SHARED_LOCK_COUNT_MAX {
            return Err(locked(path, "is", &own[0]));
        }
        self.make_room_for_lock(row.inode)?;
        own.push(new);
        self.has_locks = true;
        Ok(locks::store(self.state, row.inode, own)?)
    }

    /// Forgets some of the drive's expired locks, or all of them if it is full.
    fn make_room_for_lock(&mut self, inode: InodeId) -> Result<(), Failure> {
        let top = locks::folders_above(self.state, inode)?.pop().unwrap_or(inode);
        let mut locked = locks::locked_below(self.state, top)?;
        let (count, next) = (locked.len(), locked.partition_point(|other| *other < inode));
        locked.rotate_left(next);
        let mut expired = Vec::new();
        for other in locked.into_iter().take(if count < LOCKED_COUNT_MAX { LOCK_SWEEP_COUNT } else { count })
        {
            expired.extend(locks::on(self.state, other, self.time)?.is_empty().then_some(other));
        }
        if count - expired.len() >= LOCKED_COUNT_MAX {
            return refuse(Error::invalid(format!(
                "{LOCKED_COUNT_MAX} of this owner's files are locked, which is the limit: unlock some"
            )));
        }
        Ok(expired.into_iter().try_for_each(|other| locks::store(self.state, other, Vec::new()))?)
    }

    /// Lets one of the author's locks last for a time from now.
    fn extend_lock(
        &mut self,
        path: &Path,
        inode: InodeId,
        token: LockToken,
        time_ms: u64,
    ) -> Result<(), Failure> {
        let covering = locks::covering(self.state, inode, self.time)?;
        let Some(CoveringLock { inode, lock, .. }) =
            covering.into_iter().find(|found| found.lock.terms.token == token)
        else {
            return refuse(Error::not_found(format!("this lock on {path} has ended")));
        };
        if lock.holder != self.author {
            return Err(locked(path, "is", &lock));
        }
        let mut all = locks::on(self.state, inode, self.time)?;
        all.retain(|other| *other != lock);
        let expires = self.time.plus(time_ms.min(lock.terms.kind.time_ms_max()));
        all.extend(Some(FileLock { expires, ..lock }).filter(|lock| lock.is_live(self.time)));
        Ok(locks::store(self.state, inode, all)?)
    }

    fn break_locks(&mut self, path: &Path, inode: InodeId) -> Result<(), Halt> {
        for lock in locks::on(self.state, inode, self.time)? {
            let actor = Actor { who: self.author.to_owned(), from: None };
            let (action, target) = ("lock.break".to_owned(), format!("id:{} {path}", self.namespace));
            append_audit_event(
                self.state,
                AuditEvent { time: self.time, actor, action, target, detail: lock.holder },
            )?;
        }
        locks::store(self.state, inode, Vec::new())
    }

    /// Refuses a change to a file, or to a directory's list of entries, that a lock forbids.
    pub(super) fn check_unlocked(&self, path: &Path, inode: InodeId) -> Result<(), Failure> {
        if !self.has_locks {
            return Ok(());
        }
        let covering = locks::covering(self.state, inode, self.time)?;
        let obstacle = first_obstacle(covering.iter().map(|found| &found.lock), self.author, &self.tokens);
        obstacle.map_or(Ok(()), |lock| Err(locked(path, "is", lock)))
    }

    /// Refuses to take an entry out of its directory if either is locked, or anything in the entry, or if it is closed to
    /// the author.
    pub(super) fn check_free_to_leave(
        &self,
        path: &Path,
        dir: InodeId,
        row: &DirentRow,
    ) -> Result<(), Failure> {
        self.check_not_closed(path, row)?;
        self.check_unlocked(path, dir)?;
        for inode in self.locked_within(row)? {
            let all = locks::on(self.state, inode, self.time)?;
            if let Some(lock) = first_obstacle(all.iter(), self.author, &self.tokens) {
                return Err(locked(
                    path,
                    if inode == row.inode { "is" } else { "holds something that is" },
                    lock,
                ));
            }
        }
        Ok(())
    }

    /// Ends the locks in an entry that leaves the tree.
    pub(super) fn drop_locks(&mut self, row: &DirentRow) -> Result<(), Halt> {
        self.locked_within(row)?.into_iter().try_for_each(|inode| locks::store(self.state, inode, Vec::new()))
    }

    /// Lets people's locks follow an entry that has moved. A program's lock is on a path (RFC 4918, section 7.6), so
    /// it ends, and the entry gets those of the file that it has replaced.
    pub(super) fn move_locks(&mut self, row: &DirentRow, inherited: Vec<FileLock>) -> Result<(), Halt> {
        for inode in self.locked_within(row)? {
            let mut kept = locks::on(self.state, inode, self.time)?;
            kept.retain(|lock| lock.terms.kind == LockKind::Manual);
            locks::store(self.state, inode, kept)?;
        }
        if inherited.is_empty() { Ok(()) } else { locks::store(self.state, row.inode, inherited) }
    }

    /// The locks of a file that is about to be replaced.
    pub(super) fn locks_to_inherit(&self, old: Option<&DirentRow>) -> Result<Vec<FileLock>, Halt> {
        let file = old.filter(|old| self.has_locks && old.kind == Kind::File);
        file.map_or(Ok(Vec::new()), |file| locks::on(self.state, file.inode, self.time))
    }

    /// An entry, and what has locks below it. A shared folder's are on its root, not on its mount.
    fn locked_within(&self, row: &DirentRow) -> Result<Vec<InodeId>, Halt> {
        if !self.has_locks {
            return Ok(Vec::new());
        }
        let nested =
            row.mount().map(|target| nested_at(self.state, row.inode, target)).transpose()?.flatten();
        let top = nested.map_or(row.inode, |nested| nested.row.root);
        let below = if row.kind == Kind::File { Vec::new() } else { locks::locked_below(self.state, top)? };
        Ok([vec![top], below].concat())
    }
}

/// Whether two locks cannot cover the same entry. People's own locks do not keep out their programs, nor the reverse.
fn excludes(old: &FileLock, new: &FileLock) -> bool {
    let is_own = old.holder == new.holder && [old.terms.kind, new.terms.kind].contains(&LockKind::Manual);
    (old.terms.is_exclusive || new.terms.is_exclusive) && !is_own
}

fn locked(path: &Path, relation: &str, lock: &FileLock) -> Failure {
    Failure::Refused(lock.refusal(path, relation))
}
