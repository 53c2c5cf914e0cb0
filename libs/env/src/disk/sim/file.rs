//! An open file on a simulated disk: the operations, each with the faults that can hit it.

use std::io;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard};

use super::faults::{DiskFault, io_error};
use super::names::InodeNumber;
use super::state::State;
use crate::disk::codes;
use crate::disk::{File, Metadata};

/// A file handle, valid until the next crash or restart.
#[derive(Debug)]
pub struct SimFile {
    state: Arc<Mutex<State>>,
    inode: InodeNumber,
    epoch: u64,
    is_writable: bool,
    holds_lock: AtomicBool,
}

impl SimFile {
    /// Opens an already resolved file.
    pub fn open(
        shared: &Arc<Mutex<State>>,
        state: &mut State,
        inode: InodeNumber,
        is_writable: bool,
    ) -> Self {
        state.tree.open(inode);
        let (state, epoch) = (shared.clone(), state.epoch);
        Self { state, inode, epoch, is_writable, holds_lock: AtomicBool::new(false) }
    }

    fn lock(&self) -> io::Result<MutexGuard<'_, State>> {
        let mut state = self.state.lock().expect("never poisoned: no panic inside");
        if state.epoch == self.epoch { Ok(state) } else { Err(state.stale()) }
    }

    /// For operations that change the file.
    fn lock_to_write(&self) -> io::Result<MutexGuard<'_, State>> {
        let mut state = self.lock()?;
        if !self.is_writable {
            return Err(io::Error::from_raw_os_error(codes::EBADF));
        }
        let path = state.path(self.inode);
        state.injector.check(DiskFault::WriteError, &path)?;
        Ok(state)
    }

    fn misdirect(&self, state: &mut State, bytes: &[u8], offset: u64) {
        let end = offset + bytes.len() as u64;
        if let Some((other, at)) =
            state.misdirected_target(self.inode, offset, |content| content.durable_len())
        {
            state.tree.edit(other, |body| body.content.overwrite(at, bytes));
        }
        state.tree.edit(self.inode, |body| body.content.write_elsewhere(end));
    }
}

fn no_space() -> io::Error {
    io::Error::from_raw_os_error(codes::ENOSPC)
}

impl File for SimFile {
    fn read_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<usize> {
        let mut state = self.lock()?;
        let path = state.tree.path(self.inode);
        state.injector.check(DiskFault::ReadError, &path)?;
        *state.read_counts.entry(path.iter().take(2).collect()).or_default() += 1;
        let mut count = bytes.len();
        if count > 1 && state.injector.strikes(DiskFault::ShortRead, &path) {
            count = 1 + state.injector.random.below(count as u64 - 1) as usize;
        }
        let body = state.tree.file(self.inode).expect("an open file exists");
        let count = body.content.read(&mut bytes[..count], offset);
        if count > 0
            && state.injector.strikes(DiskFault::MisdirectedRead, &path)
            && let Some((other, at)) = state.misdirected_target(self.inode, offset, |content| content.len())
        {
            let body = state.tree.file(other).expect("was just found");
            body.content.read(&mut bytes[..count], at);
        }
        Ok(count)
    }

    fn write_at(&self, parts: &[&[u8]], offset: u64) -> io::Result<()> {
        let mut state = self.lock_to_write()?;
        let path = state.path(self.inode);
        let mut bytes = parts.concat();
        if bytes.is_empty() {
            return Ok(());
        }
        let mut result = Ok(());
        if state.injector.strikes(DiskFault::ShortWrite, &path) {
            bytes.truncate(state.injector.random.below(bytes.len() as u64) as usize);
            result = Err(io_error());
        }
        if let Err(end) = state.check_space(self.inode, offset.saturating_add(bytes.len() as u64)) {
            bytes.truncate(usize::try_from(end.saturating_sub(offset)).unwrap_or(usize::MAX));
            result = Err(no_space());
        }
        if bytes.is_empty() {
            return result;
        }
        if state.injector.strikes(DiskFault::LostWrite, &path) {
            state.tree.edit(self.inode, |body| body.content.write_lost(offset, bytes));
        } else if state.injector.strikes(DiskFault::MisdirectedWrite, &path) {
            self.misdirect(&mut state, &bytes, offset);
        } else {
            state.tree.edit(self.inode, |body| body.content.write(offset, bytes));
        }
        result
    }

    fn sync_data(&self) -> io::Result<()> {
        let mut state = self.lock()?;
        let path = state.path(self.inode);
        let random = state.injector.random.clone();
        let result = state.injector.check(DiskFault::SyncError, &path);
        state.tree.edit(self.inode, |body| match result {
            Ok(()) => body.content.sync(),
            Err(_) => body.content.sync_failed(&random),
        });
        result
    }

    fn len(&self) -> io::Result<u64> {
        let state = self.lock()?;
        Ok(state.tree.file(self.inode).expect("an open file exists").content.len())
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        let mut state = self.lock_to_write()?;
        // Holes count as used space here, so that a wrong length cannot exhaust memory.
        state.check_space(self.inode, len).map_err(|_| no_space())?;
        state.tree.edit(self.inode, |body| body.content.set_len(len));
        Ok(())
    }

    fn allocate(&self, len: u64) -> io::Result<()> {
        let mut state = self.lock_to_write()?;
        state.check_space(self.inode, len).map_err(|_| no_space())?;
        state.tree.edit(self.inode, |body| body.content.reserve(len));
        Ok(())
    }

    fn uncache(&self, range: Range<u64>) {
        if let Ok(mut state) = self.lock() {
            state.tree.edit(self.inode, |body| body.content.uncache(range));
        }
    }

    fn try_lock(&self) -> io::Result<bool> {
        let was_locked = self.lock()?.tree.edit(self.inode, |body| std::mem::replace(&mut body.locked, true));
        self.holds_lock.fetch_or(!was_locked, Relaxed);
        Ok(!was_locked)
    }

    fn metadata(&self) -> io::Result<Metadata> {
        Ok(self.lock()?.describe(self.inode))
    }

    /// Runs of zeros of a page or more are holes here.
    fn next_data(&self, offset: u64) -> io::Result<Option<Range<u64>>> {
        let state = self.lock()?;
        Ok(state.tree.file(self.inode).expect("an open file exists").content.next_data(offset))
    }
}

impl Drop for SimFile {
    fn drop(&mut self) {
        // Bypass `lock`, which would count this drop as a stale access.
        let Ok(mut state) = self.state.lock() else { return };
        if state.epoch == self.epoch {
            if self.holds_lock.load(Relaxed) {
                state.tree.edit(self.inode, |body| body.locked = false);
            }
            state.tree.close(self.inode);
        }
    }
}
