//! The files of one repository, on a disk or in a mount.

use async_trait::async_trait;
use types::{Error, Result};

/// A Git directory. Paths are relative to it, with `/` between names, and never lead out of it.
#[async_trait]
pub trait GitFiles: Send + Sync {
    /// Up to `count` bytes from an offset; `None` if there is no such file.
    async fn read_at(&self, path: &str, offset: u64, count: usize) -> Result<Option<Vec<u8>>>;
    /// The names in a directory, each with whether it is one itself; none if it is missing.
    async fn list(&self, dir: &str) -> Result<Vec<(String, bool)>>;
    /// Creates a file and its directories, as Git takes a lock. False if it exists.
    async fn create(&self, path: &str, bytes: &[u8]) -> Result<bool>;
    /// Replaces or creates a file, atomically and durably.
    async fn write(&self, path: &str, bytes: &[u8]) -> Result<()>;
    /// Removes a file.
    async fn remove(&self, path: &str) -> Result<()>;
}

/// A whole file of at most `size_max` bytes.
pub(super) async fn read(files: &dyn GitFiles, path: &str, size_max: usize) -> Result<Option<Vec<u8>>> {
    match files.read_at(path, 0, size_max + 1).await? {
        Some(bytes) if bytes.len() > size_max => {
            Err(Error::invalid(format!("Git's file {path} is too large to sync safely")))
        }
        found => Ok(found),
    }
}

/// The paths of all files below a directory.
pub(super) async fn list_all(files: &dyn GitFiles, top: &str) -> Result<Vec<String>> {
    let (mut dirs, mut found) = (vec![top.to_owned()], Vec::new());
    while let Some(dir) = dirs.pop() {
        for (name, is_dir) in files.list(&dir).await? {
            (if is_dir { &mut dirs } else { &mut found }).push(format!("{dir}/{name}"));
        }
    }
    Ok(found)
}

/// What precedes `HEAD` and `index` in the path of each working tree's own files.
pub async fn checkouts(files: &dyn GitFiles) -> Result<Vec<String>> {
    let linked = files.list("worktrees").await?.into_iter().map(|(name, _)| format!("worktrees/{name}/"));
    Ok([String::new()].into_iter().chain(linked).collect())
}

/// The error for a file that is not as Git writes it.
pub(super) fn damaged(what: &str) -> Error {
    Error::invalid(format!("{what} of this Git repository is damaged: run `git fsck`"))
}
