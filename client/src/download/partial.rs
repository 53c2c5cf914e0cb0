//! Temporary download files, written beside their destination under a unique name.
//!
//! Owns: their names, exclusive access, cleanup, and resuming or removing files left by killed processes.
//! Knows nothing of: file contents and their source.

#[cfg(test)]
mod tests;

use std::ffi::{OsStr, OsString};
use std::io;
use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;

use env::{Disk, File, FileKind, Metadata, OpenMode, Random};
use tokio::sync::{Mutex, MutexGuard};
use types::ChunkId;

const PREFIX: &str = ".cloudsync-";
const SUFFIX: &str = ".part";
/// Number of hexadecimal digits in each of the name's two fields: content id and random suffix.
const DIGIT_COUNT: usize = 16;

/// Whether the name belongs to a temporary download file, active or abandoned, rather than a user's file.
pub fn is_partial(name: &OsStr) -> bool {
    let digits = name.to_str().and_then(|name| name.strip_prefix(PREFIX)?.strip_suffix(SUFFIX));
    let is_digit = |byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
    digits.is_some_and(|digits| digits.len() == 2 * DIGIT_COUNT && digits.bytes().all(is_digit))
}

/// Name prefix of temporary files with this content.
fn name_prefix(content: &ChunkId) -> String {
    format!("{PREFIX}{}", &content.to_string()[..DIGIT_COUNT])
}

/// Generates a new temporary file name.
pub(super) fn partial_name(content: &ChunkId, random: &Random) -> String {
    format!("{}{:0DIGIT_COUNT$x}{SUFFIX}", name_prefix(content), random.u64())
}

/// A temporary file exclusive to this process. Deleted on drop unless renamed into place.
#[derive(Debug)]
pub(super) struct Partial {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    file: Arc<dyn File>,
    is_resumed: bool,
    is_placed: bool,
    turn: Mutex<()>,
}

impl Partial {
    fn new(disk: Arc<dyn Disk>, path: PathBuf, file: Arc<dyn File>, is_resumed: bool) -> Self {
        Self { disk, path, file, is_resumed, is_placed: false, turn: Mutex::default() }
    }

    /// An empty file in `dir` for this content.
    pub(super) fn create(
        disk: Arc<dyn Disk>,
        dir: &LocalPath,
        content: &ChunkId,
        random: &Random,
    ) -> io::Result<Self> {
        loop {
            let path = dir.join(partial_name(content, random));
            let file = match disk.open(&path, OpenMode::CreateNew) {
                Err(e) if e.kind() == io::ErrorKind::AlreadyExists => continue,
                file => file?,
            };
            let partial = Self::new(disk.clone(), path, file, false);
            // Until locked, the file looks abandoned and another process may sweep it. Without lock support,
            // nothing sweeps it.
            if partial.file.try_lock().unwrap_or(true) && is_at(&*disk, &partial.path, &*partial.file)? {
                return Ok(partial);
            }
        }
    }

    /// Resumes an abandoned file with this content, if one is among the `names` in `dir`. Its contents are
    /// untrusted.
    pub(super) fn take_over(
        disk: &Arc<dyn Disk>,
        dir: &LocalPath,
        content: &ChunkId,
        names: &[OsString],
    ) -> Option<Self> {
        let name_prefix = name_prefix(content);
        let is_wanted = |name: &&OsString| {
            is_partial(name) && name.as_encoded_bytes().starts_with(name_prefix.as_bytes())
        };
        names.iter().filter(is_wanted).find_map(|name| {
            let path = dir.join(name);
            // Another user's file or a hard link could leak or redirect our writes.
            if !disk.metadata(&path).is_ok_and(|found| found.is_own && found.links == 1 && found.is_file()) {
                return None;
            }
            let file = disk.open(&path, OpenMode::ReadWrite).ok()?;
            let is_free = file.try_lock().unwrap_or(false) && is_at(&**disk, &path, &*file).unwrap_or(false);
            is_free.then(|| Self::new(disk.clone(), path, file, true))
        })
    }

    /// The temporary path.
    pub(super) fn path(&self) -> &LocalPath {
        &self.path
    }

    /// The open file.
    pub(super) fn file(&self) -> &Arc<dyn File> {
        &self.file
    }

    /// The right to write. The kernel allows a file one writer at a time, and lets the others spin.
    pub(super) async fn turn(&self) -> MutexGuard<'_, ()> {
        self.turn.lock().await
    }

    /// Whether the file was resumed and may hold data.
    pub(super) fn is_resumed(&self) -> bool {
        self.is_resumed
    }

    /// Renames the file into place, replacing any existing file.
    pub(super) fn rename_into_place(mut self, target: &LocalPath) -> io::Result<()> {
        self.disk.rename(&self.path, target)?;
        self.is_placed = true;
        Ok(())
    }
}

impl Drop for Partial {
    fn drop(&mut self) {
        if !self.is_placed {
            // On failure, a later sweep removes it.
            let _ = self.disk.remove_file(&self.path);
        }
    }
}

/// Removes the abandoned files among these names in `dir`. Failures are harmless and ignored.
pub(super) fn sweep(disk: &dyn Disk, dir: &LocalPath, names: &[OsString]) {
    for path in names.iter().filter(|name| is_partial(name)).map(|name| dir.join(name)) {
        let Ok(found) = disk.metadata(&path) else { continue };
        // Server-side locks, as on NFS, require the file to be open for writing.
        let writable =
            if found.is_own && found.is_file() { disk.open(&path, OpenMode::ReadWrite).ok() } else { None };
        let opened = writable.map_or_else(|| disk.open(&path, OpenMode::ReadEntry), Ok);
        let (is_abandoned, _locked) = match opened {
            Ok(file) => {
                (file.try_lock().unwrap_or(false) && is_at(disk, &path, &*file).unwrap_or(false), Some(file))
            }
            Err(e) => (found.is_own && cannot_be_locked(&found, &e), None),
        };
        if is_abandoned {
            let _ = disk.remove_file(&path);
        }
    }
}

/// True for a temporary symlink or a file unreadable by its owner; both exist only briefly.
fn cannot_be_locked(found: &Metadata, error: &io::Error) -> bool {
    found.kind == FileKind::Symlink || error.kind() == io::ErrorKind::PermissionDenied
}

/// Whether the path refers to this open file.
fn is_at(disk: &dyn Disk, path: &LocalPath, file: &dyn File) -> io::Result<bool> {
    let identity = |found: Metadata| (found.device, found.stamp.1);
    match disk.metadata(path) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(false),
        found => Ok(identity(found?) == identity(file.metadata()?)),
    }
}
