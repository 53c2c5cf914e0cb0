//! A repository in a synced folder, for [`rules::git`]. Blocking.

use std::io;
use std::path::PathBuf;

use async_trait::async_trait;
use client::IgnoreFiles;
use env::{FileKind, OpenMode};
use futures::FutureExt;
use rules::git::{self, GitFiles, GitPath, OPERATION_MARKS};
use rules::limits::GIT_CONFIG_HEAD_SIZE;
use types::{Error, Result};

use crate::local::LocalFolder;

/// Names the ref whose update holds Git's locks: the Git directory, a zero and the path in it.
const UPDATE_NOTE: &str = "git-update";

/// One Git directory. Its calls never wait, so [`run`] completes them.
#[derive(Debug)]
pub struct GitDir {
    folder: LocalFolder,
    /// See [`GitPath::dir`].
    dir: String,
}

/// The result of a rule that was given a [`GitDir`].
pub fn run<T>(rule: impl Future<Output = Result<T>>) -> Result<T> {
    rule.now_or_never().expect("a disk's calls block instead of waiting")
}

/// The repository that a path is in, by what is on disk.
pub fn locate_on_disk(folder: &LocalFolder, path: &str) -> Option<GitPath> {
    git::locate(path, |other| folder.volume.exists(&folder.path_of(other)))
}

/// Whether the file at a path [`git::is_configuration`].
pub fn is_config(folder: &LocalFolder, path: &str) -> bool {
    let head = run(GitDir::new(folder, "").read_at(path, 0, GIT_CONFIG_HEAD_SIZE));
    head.ok().flatten().is_some_and(|head| git::is_configuration(&head))
}

/// Whether an entry is one of those that Git keeps for this device alone.
pub fn stays_local(folder: &LocalFolder, path: &str, is_link: bool) -> bool {
    locate_on_disk(folder, path).is_some_and(|found| found.stays_local(is_link))
}

/// See [`rules::ignore::takes`].
pub fn takes(folder: &LocalFolder, rules: &IgnoreFiles, path: &str, is_dir: bool) -> bool {
    rules::ignore::takes(rules, path, is_dir, || Some(locate_on_disk(folder, path)?.role))
}

/// Releases the locks of an update that has ended, in whatever way.
pub fn finish_update(folder: &LocalFolder) -> Result<()> {
    let path = folder.state(UPDATE_NOTE);
    let Ok(note) = folder.volume.read(&path) else { return Ok(()) };
    let finished = match String::from_utf8_lossy(&note).split_once('\0') {
        Some((dir, inner)) => run(git::finish_update(&GitDir::new(folder, dir), inner)),
        None => Ok(()),
    };
    folder.volume.remove_file(&path).map_err(failure).and(finished)
}

impl GitDir {
    /// The directory at a path from the folder's top.
    pub fn new(folder: &LocalFolder, dir: &str) -> Self {
        Self { folder: folder.clone(), dir: dir.to_owned() }
    }

    /// Whether it has an entry.
    pub fn has(&self, inner: &str) -> bool {
        self.folder.volume.exists(&self.path(inner))
    }

    /// Whether a rebase or the like is unfinished.
    pub fn is_in_operation(&self) -> bool {
        OPERATION_MARKS.iter().any(|mark| self.has(mark))
    }

    /// The path on disk of one of its entries.
    pub fn path(&self, inner: &str) -> PathBuf {
        self.folder.path_of(format!("{}{inner}", self.dir).trim_end_matches('/'))
    }

    /// See [`git::prepare_update`]. [`finish_update`] must follow.
    pub fn prepare_update(&self, path: &GitPath, content: Option<&[u8]>) -> Result<()> {
        let note = self.folder.volume.create(&self.folder.state(UPDATE_NOTE));
        note.and_then(|note| note.write_at(&[path.dir.as_bytes(), b"\0", path.inner.as_bytes()], 0))
            .map_err(failure)?;
        run(git::prepare_update(self, path, content))
    }

    /// Writes a file in staging, and makes the directories for it. It follows no link, which may have come from anybody.
    fn stage(&self, inner: &str, bytes: &[u8], is_durable: bool) -> io::Result<PathBuf> {
        let (volume, staged) = (&self.folder.volume, self.folder.state("staging").join("git"));
        for dir in inner.match_indices('/').map(|(end, _)| self.path(&inner[..end])) {
            match volume.stat(&dir) {
                Ok(found) if found.kind == FileKind::Dir => {}
                _ => volume.create_dir(&dir)?,
            }
        }
        let file = volume.create(&staged)?;
        file.set_len(0).and_then(|()| file.write_at(&[bytes], 0))?;
        if is_durable { file.sync_data().map(|()| staged) } else { Ok(staged) }
    }
}

#[async_trait]
impl GitFiles for GitDir {
    async fn read_at(&self, path: &str, offset: u64, count: usize) -> Result<Option<Vec<u8>>> {
        let (volume, path) = (&self.folder.volume, self.path(path));
        let read = || {
            if volume.stat(&path)?.kind != FileKind::File {
                return Err(io::ErrorKind::NotFound.into());
            }
            let file = volume.open(&path, OpenMode::ReadEntry)?;
            let mut bytes = vec![0; file.len()?.saturating_sub(offset).min(count as u64) as usize];
            file.read_exact_at(&mut bytes, offset).map(|()| bytes)
        };
        unless_missing(read())
    }

    async fn list(&self, dir: &str) -> Result<Vec<(String, bool)>> {
        let entries =
            unless_missing(self.folder.volume.list(&self.path(dir)))?.unwrap_or_default().into_iter();
        let name = |listed: std::ffi::OsString| self.folder.rules.to_cluster(&listed.to_string_lossy());
        Ok(entries.map(|(listed, status)| (name(listed), status.kind == FileKind::Dir)).collect())
    }

    async fn create(&self, path: &str, bytes: &[u8]) -> Result<bool> {
        let staged = self.stage(path, bytes, false).map_err(failure)?;
        match self.folder.volume.rename_new(&staged, &self.path(path)) {
            Err(e) if e.kind() == io::ErrorKind::AlreadyExists => Ok(false),
            created => created.map(|()| true).map_err(failure),
        }
    }

    async fn write(&self, path: &str, bytes: &[u8]) -> Result<()> {
        let (volume, target) = (&self.folder.volume, self.path(path));
        let write = || {
            volume.rename(&self.stage(path, bytes, true)?, &target)?;
            volume.sync_dir(target.parent().expect("it is in a Git directory"))
        };
        write().map_err(failure)
    }

    async fn remove(&self, path: &str) -> Result<()> {
        unless_missing(self.folder.volume.remove_file(&self.path(path))).map(drop)
    }
}

fn unless_missing<T>(result: io::Result<T>) -> Result<Option<T>> {
    match result {
        Err(e) if matches!(e.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => Ok(None),
        result => result.map(Some).map_err(failure),
    }
}

/// Not one of the kinds that the rules take for a fact about the repository, or that would pass for a network problem.
fn failure(error: io::Error) -> Error {
    Error::conflict(error.to_string())
}
