//! Gives a Git command one view of the refs. If one moved between two of its reads, a switch of branches would take the
//! difference for changes to undo.

use std::time::Duration;

use proto::namespace::Kind;
use rules::git::INDEX;
use rules::limits::GIT_FINISH_TIME;

use super::Overlay;
use crate::fault::{CallError, CallResult};
use crate::inode::{Dentry, Ino, InodeBody};
use crate::limits::{GIT_START_TIME, INDEX_READER_COUNT_MAX};

impl Overlay {
    /// Notes which refs a process has begun with, if the file is one.
    pub fn note_reader(&mut self, ino: Ino, process: u32) {
        let Some((dir, _)) = self.git_place(ino).filter(|(_, path)| path.role.is_tip()) else { return };
        let (now, count, readers) = (self.now, self.tip_change_count(dir), &mut self.local.tip_readers);
        readers.retain(|(.., time)| now < *time + GIT_START_TIME);
        if readers.iter().all(|(reader, ..)| *reader != (dir, process)) {
            readers.push_front(((dir, process), count, now));
            readers.truncate(INDEX_READER_COUNT_MAX);
        }
    }

    /// Whether a process has made the directory of a name. One that cannot be told from others has the number 0.
    pub fn is_maker(&self, at: &Dentry, process: u32) -> bool {
        process != 0 && self.get(at.dir).is_some_and(|dir| dir.live.maker == Some(process))
    }

    /// Whether a name is that of an index which a process has yet to copy. It must not find the one that the mount supplies.
    pub fn awaits_index(&self, at: &Dentry, process: u32) -> bool {
        at.name == INDEX
            && self.is_maker(at, process)
            && !self.inodes[&at.dir].live.has_own_index
            && self.find(at).is_none_or(|ino| self.inodes[&ino].kind() == Kind::File)
            && self.git_place_at(at).is_some_and(|(_, path)| path.inner == INDEX)
    }

    /// Notes that a program has put a file under a name, in case that is an index or its lock.
    pub fn note_index(&mut self, at: &Dentry) {
        if at.name.strip_suffix(".lock").unwrap_or(&at.name) == INDEX {
            self.update_live(at.dir, |live| live.has_own_index = true);
        }
    }

    /// Creates a file for a process, in place of an index that it [awaits](Self::awaits_index).
    pub fn create_for(&mut self, at: &Dentry, body: InodeBody, mode: u16, process: u32) -> CallResult<Ino> {
        if !self.admits(at, process) {
            return Err(CallError(libc::EEXIST));
        }
        let supplied = self.find(at).filter(|_| self.awaits_index(at, process));
        supplied.into_iter().for_each(|old| self.relocate(old, None));
        let ino = self.create(at.clone(), body, Some(mode))?;
        supplied.into_iter().for_each(|old| self.settle(old));
        self.note_index(at);
        Ok(ino)
    }

    /// Whether a process may create a file. It may not lock an index after a ref has moved under it, but may try again.
    fn admits(&mut self, at: &Dentry, process: u32) -> bool {
        let is_lock = at.name.strip_suffix(".lock") == Some(INDEX);
        let Some((dir, _)) = is_lock.then(|| self.git_place_at(at)).flatten() else { return true };
        let (now, count, readers) = (self.now, self.tip_change_count(dir), &mut self.local.tip_readers);
        let stale = readers.iter().position(|(reader, seen, time)| {
            *reader == (dir, process) && *seen != count && now < *time + GIT_START_TIME
        });
        stale.and_then(|index| readers.remove(index)).is_none()
    }

    /// Notes that a command has written an index, and may be about to write refs.
    pub fn index_written(&mut self, dir: Ino) {
        self.local.steady_until.insert(dir, self.now + GIT_FINISH_TIME);
    }

    /// Whether a file is a ref that must not be replaced for the moment. One that was removed elsewhere goes at once,
    /// since it would be sent as new.
    pub(super) fn is_steady(&self, ino: Ino) -> bool {
        self.git_place(ino).is_some_and(|(dir, path)| {
            let is_recent = self.local.steady_until.get(&dir).is_some_and(|end| self.now < *end);
            path.role.is_tip() && self.remote(ino).is_some() && (is_recent || self.is_index_locked(dir))
        })
    }

    /// Whether a command on this computer holds the lock of the index in a Git directory.
    pub(super) fn is_index_locked(&self, dir: Ino) -> bool {
        self.find(&Dentry { dir, name: format!("{INDEX}.lock") })
            .is_some_and(|lock| self.remote(lock).is_none())
    }

    /// How long until some refs may be replaced again.
    pub(super) fn steady_time(&mut self) -> Option<Duration> {
        self.local.steady_until.retain(|_, end| self.now < *end);
        self.local.steady_until.values().min().map(|end| *end - self.now)
    }

    /// Notes that a file is about to be replaced by the cluster's version. An old ref can no longer be opened.
    pub(super) fn note_replacement(&mut self, ino: Ino) {
        if let Some((dir, path)) = self.git_place(ino).filter(|(_, path)| path.role.is_tip()) {
            *self.local.tip_changes.entry(dir).or_default() += 1;
            self.update_live(ino, |live| live.git = Some((dir, path.role)));
        }
    }

    fn tip_change_count(&self, dir: Ino) -> u64 {
        self.local.tip_changes.get(&dir).copied().unwrap_or_default()
    }
}
