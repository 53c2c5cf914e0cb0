//! A disk in memory that behaves as badly as the contract allows, and worse on demand.
//!
//! Owns: the simulated file system and its faults. All randomness comes from one seed, so it is
//! deterministic.
//! Knows nothing of: time. It reports each operation's latency, and the caller waits.

mod content;
mod faults;
mod file;
mod names;
mod state;
mod tree;

#[cfg(test)]
mod tests;

use std::ffi::{OsStr, OsString};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use types::Nanos;

use super::{Disk, File, FileKind, Metadata, OpenMode, Space};
use crate::Random;
use crate::disk::codes;
use file::SimFile;
use state::State;

pub use faults::{DiskCounts, DiskFault, DiskFaults, FaultRule, When};

/// A simulated disk. Clones share the same content. Bytes are durable after [`File::sync_data`] of their file, names
/// after [`Disk::sync_dir`] of their directory, and both only as far as the directories above are durable as well.
#[derive(Clone, Debug)]
pub struct SimDisk {
    state: Arc<Mutex<State>>,
    incarnation: u64,
}

/// A restorable image of a disk's durable state. Clones share it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DiskImage(Arc<[(PathBuf, Option<Vec<u8>>)]>);

impl SimDisk {
    /// An empty, healthy disk of 1 TiB; `seed` determines crashes and faults.
    pub fn new(seed: u64) -> Self {
        let state = State::new(seed);
        Self { incarnation: state.incarnation, state: Arc::new(Mutex::new(state)) }
    }

    /// Simulates power loss. A random subset of unsynced changes survives: writes may be torn by sector, and
    /// a directory operation survives only with those it depends on. Locks are released, and open files fail
    /// with ESTALE.
    pub fn crash(&self) {
        self.lock().crash();
    }

    /// A healthy copy of this disk after a power loss with the given randomness.
    pub fn after_crash(&self, crash_random: &Random) -> Self {
        let state = self.lock().after_crash(crash_random);
        Self { incarnation: state.incarnation, state: Arc::new(Mutex::new(state)) }
    }

    /// Simulates a process restart. Written data stays and locks are released. All earlier handles, including
    /// this one as a [`Disk`], fail with ESTALE, so the old process can change nothing.
    pub fn reopen(&self) -> Self {
        let incarnation = self.lock().start_incarnation();
        Self { state: self.state.clone(), incarnation }
    }

    /// Replaces the fault plan.
    pub fn set_faults(&self, faults: DiskFaults) {
        self.lock().injector.plan = faults;
    }

    /// The current fault plan, with the remaining counts of [`When::Next`].
    pub fn faults(&self) -> DiskFaults {
        self.lock().injector.plan.clone()
    }

    /// Counts of the faults injected so far.
    pub fn counts(&self) -> DiskCounts {
        self.lock().injector.counts
    }

    /// How often files below a folder of the root have been read.
    pub fn read_count(&self, folder: &Path) -> u64 {
        self.lock().read_counts.get(folder).copied().unwrap_or(0)
    }

    /// Bit rot: flips `count` random bits in the durable bytes of all files at or below `prefix`. Returns how many, 0
    /// when there are no bytes.
    pub fn rot(&self, prefix: &Path, count: u64) -> u64 {
        self.lock().rot(prefix, count)
    }

    /// The state after a worst-case power loss.
    pub fn image(&self) -> DiskImage {
        DiskImage(self.lock().tree.image().into())
    }

    /// Replaces the directory `prefix` with an earlier state, like restoring a backup. Its process must not
    /// be running.
    pub fn put_back(&self, image: &DiskImage, prefix: &Path) {
        let mut state = self.lock();
        let below: Vec<_> =
            image.0.iter().filter(|(path, _)| faults::is_below(path, prefix)).cloned().collect();
        state.tree.put_back(prefix, &below).expect("the directory's parent exists both in the image and now");
        state.injector.counts.rollbacks += 1;
    }

    /// Empties the page cache: from now on reads see what a lost write or a failed sync left on the platter.
    pub fn drop_caches(&self) {
        self.lock().tree.drop_caches();
    }

    /// Creates a pipe, socket or device at `path`, replacing any file.
    pub fn put_special(&self, path: &Path, kind: FileKind) {
        let mut state = self.lock();
        let _ = state.tree.remove_file(path); // The file may not exist.
        let inode = state.tree.create_file(path).expect("the parent directory exists");
        state.tree.attributes_mut(inode).special = Some(kind);
    }

    /// Flips one bit of a file, durably.
    pub fn flip_bit(&self, path: &Path, offset: u64, bit: u8) {
        let mut state = self.lock();
        let found = state.tree.find(path).expect("the file exists");
        state.tree.edit(found, |body| body.content.flip_bit(offset, bit));
        state.injector.counts.rotten_bits += 1;
    }

    /// Shorthand for a rule that fails all syncs of this file.
    pub fn fail_syncs(&self, path: &Path) {
        self.lock().always(path, DiskFault::SyncError);
    }

    /// Shorthand for a rule that fails all reads of this file.
    pub fn fail_reads(&self, path: &Path) {
        self.lock().always(path, DiskFault::ReadError);
    }

    /// Limits the disk to `bytes`.
    pub fn set_capacity(&self, bytes: u64) {
        self.lock().injector.plan.capacity = bytes;
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("never poisoned: no panic inside")
    }

    /// Locks for a process's operation, rejecting stale handles. The harness may use any handle.
    fn lock_as_disk(&self) -> io::Result<MutexGuard<'_, State>> {
        let mut state = self.lock();
        if state.incarnation == self.incarnation { Ok(state) } else { Err(state.stale()) }
    }

    /// Locks for a directory operation.
    fn lock_names(&self, path: &Path) -> io::Result<MutexGuard<'_, State>> {
        let mut state = self.lock_as_disk()?;
        state.injector.check(DiskFault::NameError, path)?;
        Ok(state)
    }
}

impl Disk for SimDisk {
    fn delay(&self) -> Option<Duration> {
        self.lock().injector.delay()
    }

    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        let mut state = self.lock_names(path)?;
        let creates = matches!(mode, OpenMode::Create | OpenMode::CreateNew);
        let reads = matches!(mode, OpenMode::Read | OpenMode::ReadEntry);
        let inode = match state.tree.find(path) {
            Ok(_) if mode == OpenMode::CreateNew => return Err(io::ErrorKind::AlreadyExists.into()),
            Err(error) if error.kind() == io::ErrorKind::NotFound && creates => {
                state.tree.create_file(path)?
            }
            found => found?,
        };
        if state.tree.file(inode).is_none() {
            return Err(io::ErrorKind::IsADirectory.into());
        }
        if state.tree.attributes(inode).link.is_some() {
            return Err(io::Error::from_raw_os_error(codes::ELOOP));
        }
        Ok(Arc::new(SimFile::open(&self.state, &mut state, inode, !reads)))
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        let state = self.lock_names(path)?;
        let inode = state.tree.find(path)?;
        Ok(state.describe(inode))
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<OsString>> {
        self.lock_names(path)?.tree.list(path)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.lock_names(path)?.tree.create_dirs(path)
    }

    fn rename(&self, source: &Path, target: &Path) -> io::Result<()> {
        self.lock_names(source)?.tree.rename(source, target)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.lock_names(path)?.tree.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.lock_names(path)?.tree.remove_dirs(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        let mut state = self.lock_as_disk()?;
        state.injector.check(DiskFault::SyncError, path)?;
        state.tree.sync_dir(path)
    }

    fn space(&self, path: &Path) -> io::Result<Space> {
        let state = self.lock_as_disk()?;
        state.tree.find(path)?;
        let total = state.injector.plan.capacity;
        Ok(Space { free: total.saturating_sub(state.tree.used()), total })
    }

    fn remove_dir(&self, path: &Path) -> io::Result<()> {
        self.lock_names(path)?.tree.remove_dir(path)
    }

    fn read_link(&self, path: &Path) -> io::Result<PathBuf> {
        let state = self.lock_names(path)?;
        let inode = state.tree.find(path)?;
        state.tree.attributes(inode).link.ok_or(io::ErrorKind::InvalidInput.into())
    }

    fn symlink(&self, target: &Path, path: &Path) -> io::Result<()> {
        let mut state = self.lock_names(path)?;
        match state.tree.find(path) {
            Ok(_) => return Err(io::ErrorKind::AlreadyExists.into()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
        let inode = state.tree.create_file(path)?;
        state.tree.attributes_mut(inode).link = Some(target.to_owned());
        Ok(())
    }

    fn set_attributes(&self, path: &Path, mode: Option<u16>, modified: Option<Nanos>) -> io::Result<()> {
        let mut state = self.lock_names(path)?;
        let inode = state.tree.find(path)?;
        let changes = state.tree.file(inode).map_or(0, |body| body.content.changes());
        let attributes = state.tree.attributes_mut(inode);
        if attributes.link.is_none() {
            attributes.mode = mode.or(attributes.mode);
        }
        attributes.modified = modified.map(|time| (time, changes)).or(attributes.modified);
        Ok(())
    }

    fn xattrs(&self, path: &Path) -> io::Result<Vec<(OsString, Vec<u8>)>> {
        let state = self.lock_names(path)?;
        let inode = state.tree.find(path)?;
        Ok(state.tree.attributes(inode).xattrs.into_iter().collect())
    }

    fn set_xattr(&self, path: &Path, name: &OsStr, value: &[u8]) -> io::Result<()> {
        let mut state = self.lock_names(path)?;
        let inode = state.tree.find(path)?;
        state.tree.attributes_mut(inode).xattrs.insert(name.to_owned(), value.to_owned());
        Ok(())
    }
}
