//! A simulated [`Volume`], on which a user can act, or the machine can die, between any two calls.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::fmt;
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use env::volume::{FileStatus, Guarantees, Hint, HintSink, Volume, Watcher};
use env::{Disk, File, FileKind, Metadata, OpenMode, Space};
use types::Nanos;

use super::files::{Files, Personality};
use crate::local::STATE_DIR;

/// Runs before each call by the engine.
pub(super) type Intruder = Box<dyn FnMut(&mut Files) + Send>;

pub(super) struct Machine {
    pub files: Files,
    pub intruder: Option<Intruder>,
    /// Number of calls that will still succeed. All later calls fail.
    pub calls_left: Option<u64>,
    pub call_count: u64,
    /// The user's entries that the engine has created, renamed or removed.
    pub changed: Vec<PathBuf>,
    /// The inodes that cannot be read.
    pub locked: BTreeSet<u64>,
    /// The directories at which another file system is mounted.
    pub mount_points: BTreeSet<u64>,
    /// Every exchange fails.
    pub refuses_exchange: bool,
    /// A faulty driver: every rename replaces its target.
    pub overwrites: bool,
    /// Writes fail while this is 0.
    pub free: u64,
}

#[derive(Clone)]
pub(super) struct SimVolume(Arc<Mutex<Machine>>);

#[derive(Debug)]
struct SimFile(SimVolume, u64);

impl fmt::Debug for SimVolume {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SimVolume")
    }
}

impl SimVolume {
    pub(super) fn new(files: Files) -> Self {
        let (changed, locked, mount_points) = Default::default();
        let machine = Machine {
            files,
            intruder: None,
            calls_left: None,
            call_count: 0,
            changed,
            locked,
            mount_points,
            refuses_exchange: false,
            overwrites: false,
            free: 1 << 40,
        };
        Self(Arc::new(Mutex::new(machine)))
    }

    pub(super) fn machine(&self) -> MutexGuard<'_, Machine> {
        self.0.lock().expect("lock poisoned")
    }

    fn call<T>(&self, call: impl FnOnce(&mut Files) -> io::Result<T>) -> io::Result<T> {
        let machine = &mut *self.machine();
        if let Some(left) = &mut machine.calls_left {
            *left = left.checked_sub(1).ok_or_else(|| io::Error::other("the machine has died"))?;
        }
        machine.call_count += 1;
        machine.intruder.iter_mut().for_each(|intruder| intruder(&mut machine.files));
        call(&mut machine.files)
    }

    fn change<T>(&self, paths: &[&Path], call: impl FnOnce(&mut Files) -> io::Result<T>) -> io::Result<T> {
        let done = self.call(call)?;
        let users = paths.iter().filter(|path| path.iter().all(|name| name != OsStr::new(STATE_DIR)));
        self.machine().changed.extend(users.map(|path| path.to_path_buf()));
        Ok(done)
    }

    fn readable(&self, path: &Path) -> io::Result<u64> {
        let inode = self.call(|files| files.lookup(path))?;
        if self.machine().locked.contains(&inode) {
            Err(ErrorKind::PermissionDenied.into())
        } else {
            Ok(inode)
        }
    }
}

impl Disk for SimVolume {
    fn open(&self, path: &Path, _: OpenMode) -> io::Result<Arc<dyn File>> {
        Ok(Arc::new(SimFile(self.clone(), self.readable(path)?)))
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        let FileStatus { id, kind, size, modified, changed, mode } = self.stat(path)?;
        Ok(Metadata {
            kind,
            size,
            modified,
            changed,
            mode: Some(mode),
            stamp: (modified.0 as u64, id.inode),
            device: 1 + u64::from(self.machine().mount_points.contains(&id.inode)),
            links: 1,
            is_own: true,
        })
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<OsString>> {
        Ok(self.list(path)?.into_iter().map(|(name, _)| name).collect())
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        let missing: Vec<_> = path.ancestors().take_while(|dir| !self.exists(dir)).collect();
        missing.into_iter().rev().try_for_each(|dir| self.create_dir(dir))
    }

    fn rename(&self, source: &Path, target: &Path) -> io::Result<()> {
        self.change(&[source, target], |files| {
            files.check_movable(source).and_then(|()| files.rename(source, target, true))
        })
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.change(&[path], |files| files.check_movable(path).and_then(|()| files.remove(path)))
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.remove_file(path)
    }

    fn remove_dir(&self, path: &Path) -> io::Result<()> {
        self.change(&[path], |files| match files.inodes[&files.lookup(path)?].status.kind {
            FileKind::Dir if files.walk(path).is_empty() => files.remove(path),
            _ => Err(ErrorKind::DirectoryNotEmpty.into()),
        })
    }

    /// Like a journaling file system, this makes all earlier renames durable, but no file's content.
    fn sync_dir(&self, _: &Path) -> io::Result<()> {
        self.call(|files| Ok(files.synced_entries.take())).map(drop)
    }

    fn sync_all(&self, path: &Path) -> io::Result<bool> {
        self.sync_dir(path)?;
        self.machine().files.inodes.values_mut().for_each(|inode| inode.is_durable = true);
        Ok(true)
    }

    fn space(&self, _: &Path) -> io::Result<Space> {
        Ok(Space { free: self.machine().free, total: 1 << 40 })
    }

    fn read_link(&self, path: &Path) -> io::Result<PathBuf> {
        self.call(|files| {
            Ok(String::from_utf8_lossy(&files.inodes[&files.lookup(path)?].bytes).into_owned().into())
        })
    }

    fn symlink(&self, target: &Path, path: &Path) -> io::Result<()> {
        self.change(&[path], |files| {
            files.create(path, FileKind::Symlink, target.as_os_str().as_encoded_bytes().into())
        })
        .map(drop)
    }

    fn set_attributes(&self, path: &Path, mode: Option<u16>, modified: Option<Nanos>) -> io::Result<()> {
        self.change(&[path], |files| {
            let (inode, modified) = (files.lookup(path)?, modified.map(|time| files.round(time)));
            let mode = mode.filter(|_| files.personality != Personality::Fat);
            let status = &mut files.inode(inode).status;
            (status.mode, status.modified) =
                (mode.unwrap_or(status.mode), modified.unwrap_or(status.modified));
            files.touch(inode, false);
            files.hint(path, Hint::Changed);
            Ok(())
        })
    }
}

impl Volume for SimVolume {
    fn stat(&self, path: &Path) -> io::Result<FileStatus> {
        self.call(|files| Ok(files.inodes[&files.lookup(path)?].status))
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<(OsString, FileStatus)>> {
        let dir = self.readable(dir)?;
        self.call(|files| {
            Ok(files.children(dir).map(|(name, inode)| (name.into(), files.inodes[inode].status)).collect())
        })
    }

    fn create(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        let inode = self.change(&[path], |files| {
            files.lookup(path).or_else(|_| files.create(path, FileKind::File, Vec::new()))
        })?;
        Ok(Arc::new(SimFile(self.clone(), inode)))
    }

    fn create_dir(&self, path: &Path) -> io::Result<()> {
        self.change(&[path], |files| files.create(path, FileKind::Dir, Vec::new())).map(drop)
    }

    fn rename_new(&self, source: &Path, target: &Path) -> io::Result<()> {
        let overwrites = self.machine().overwrites;
        self.change(&[source, target], |files| {
            files.check_movable(source).and_then(|()| files.rename(source, target, overwrites))
        })
    }

    fn exchange(&self, a: &Path, b: &Path) -> io::Result<()> {
        if self.machine().refuses_exchange {
            return Err(ErrorKind::PermissionDenied.into());
        }
        if self.has_windows_names() {
            return Err(ErrorKind::Unsupported.into());
        }
        self.change(&[a, b], |files| files.exchange(a, b))
    }

    fn watcher(&self, sink: HintSink) -> io::Result<Box<dyn Watcher>> {
        let files = &mut self.machine().files;
        files.sink = Some(sink);
        files.watched.clear();
        Ok(Box::new(self.clone()))
    }

    fn has_writer(&self, path: &Path) -> bool {
        self.call(|files| Ok(files.writers.contains(&files.lookup(path)?))).unwrap_or(false)
    }

    fn guarantees(&self, path: &Path) -> io::Result<Guarantees> {
        self.call(|files| {
            files.lookup(path)?;
            let keeps_ids = files.personality != Personality::Fat && !files.is_remote;
            Ok(Guarantees { keeps_ids, reports_changes: !files.is_remote })
        })
    }

    fn has_windows_names(&self) -> bool {
        self.machine().files.personality == Personality::Ntfs
    }
}

impl Watcher for SimVolume {
    fn watch(&mut self, dir: &Path) -> io::Result<()> {
        self.call(|files| files.lookup(dir).map(|inode| _ = files.watched.insert(inode)))
    }
}

impl SimFile {
    fn write(&self, write: impl FnOnce(&mut Vec<u8>)) -> io::Result<()> {
        if self.0.machine().free == 0 {
            return Err(ErrorKind::StorageFull.into());
        }
        self.0.call(|files| {
            write(&mut files.inode(self.1).bytes);
            files.inode(self.1).is_durable = false;
            files.touch(self.1, true);
            Ok(())
        })
    }
}

impl File for SimFile {
    /// Returns at most half of the file, so that a writer can come between two reads.
    fn read_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<usize> {
        self.0.call(|files| {
            let content = &files.inodes[&self.1].bytes;
            let rest = content.get(offset as usize..).unwrap_or_default();
            let count = rest.len().min(bytes.len()).min(content.len().div_ceil(2));
            bytes[..count].copy_from_slice(&rest[..count]);
            Ok(count)
        })
    }

    fn write_at(&self, parts: &[&[u8]], offset: u64) -> io::Result<()> {
        let (new, start) = (parts.concat(), offset as usize);
        self.write(|bytes| {
            bytes.resize(bytes.len().max(start + new.len()), 0);
            bytes[start..][..new.len()].copy_from_slice(&new);
        })
    }

    fn sync_data(&self) -> io::Result<()> {
        self.0.call(|files| {
            files.inode(self.1).is_durable = true;
            Ok(())
        })
    }

    fn len(&self) -> io::Result<u64> {
        self.0.call(|files| Ok(files.inodes[&self.1].status.size))
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.write(|bytes| bytes.resize(len as usize, 0))
    }

    fn allocate(&self, _: u64) -> io::Result<()> {
        Ok(())
    }

    fn uncache(&self, _: Range<u64>) {}

    fn try_lock(&self) -> io::Result<bool> {
        Ok(true)
    }
}
