//! Changes a ref on a disk where Git may be running: under Git's own locks, and with the indexes that depend on it.

use async_trait::async_trait;
use types::Result;

use super::checkout::follow;
use super::files::{GitFiles, checkouts};
use super::objects::ObjectId;
use super::refs::{head, own_note, take_lock};
use super::role::{GitPath, INDEX};

/// Locks a ref and brings the indexes to the commits that its new content, or its removal, leads to. The caller then
/// changes the file. [`finish_update`] must follow in any case, also after a crash.
///
/// The indexes go first, because `git commit` reads its parent before its index, and checks only the parent again.
pub async fn prepare_update(files: &dyn GitFiles, path: &GitPath, content: Option<&[u8]>) -> Result<()> {
    take_lock(files, &format!("{}.lock", path.inner), "").await?;
    let changed = Changed { files, path: &path.inner, content };
    for checkout in checkouts(files).await? {
        let (index, new) = (format!("{checkout}{INDEX}"), head(&changed, &checkout).await?);
        let is_bare =
            checkout.is_empty() && !path.has_work_tree() && files.read_at(&index, 0, 0).await?.is_none();
        if is_bare || head(files, &checkout).await? == new {
            continue;
        }
        take_lock(files, &format!("{checkout}HEAD.lock"), "").await?;
        let commits = [head(files, &checkout).await?, head(&changed, &checkout).await?];
        let lock = format!("{index}.lock");
        take_lock(files, &lock, &commits[1].map_or(NO_COMMIT.to_owned(), |id| id.to_string())).await?;
        match follow(files, &checkout, commits).await {
            Ok(bytes) => files.write(&index, &bytes).await?,
            Err(error) => return files.remove(&lock).await.and(Err(error)),
        }
    }
    Ok(())
}

/// Takes the indexes back if the file at `inner` was not changed after all, and releases the locks.
pub async fn finish_update(files: &dyn GitFiles, inner: &str) -> Result<()> {
    let (mut locks, mut outcome) = (vec![format!("{inner}.lock")], Ok(()));
    for checkout in checkouts(files).await? {
        let lock = format!("{checkout}{INDEX}.lock");
        if let Some(note) = own_note(files, &lock).await? {
            let commits = [ObjectId::parse(&note), head(files, &checkout).await?];
            let take_back = async {
                files.write(&format!("{checkout}{INDEX}"), &follow(files, &checkout, commits).await?).await
            };
            outcome = outcome.and(if commits[0] == commits[1] { Ok(()) } else { take_back.await });
        }
        locks.extend([format!("{checkout}HEAD.lock"), lock]);
    }
    for lock in locks.iter().rev() {
        if own_note(files, lock).await?.is_some() {
            files.remove(lock).await?;
        }
    }
    outcome
}

const NO_COMMIT: &str = "none";

/// A repository as it will be once one file has changed.
struct Changed<'a> {
    files: &'a dyn GitFiles,
    path: &'a str,
    content: Option<&'a [u8]>,
}

#[async_trait]
impl GitFiles for Changed<'_> {
    async fn read_at(&self, path: &str, offset: u64, count: usize) -> Result<Option<Vec<u8>>> {
        if path != self.path {
            return self.files.read_at(path, offset, count).await;
        }
        Ok(self.content.map(|bytes| bytes.iter().skip(offset as usize).take(count).copied().collect()))
    }

    async fn list(&self, dir: &str) -> Result<Vec<(String, bool)>> {
        self.files.list(dir).await
    }

    async fn create(&self, path: &str, bytes: &[u8]) -> Result<bool> {
        self.files.create(path, bytes).await
    }

    async fn write(&self, path: &str, bytes: &[u8]) -> Result<()> {
        self.files.write(path, bytes).await
    }

    async fn remove(&self, path: &str) -> Result<()> {
        self.files.remove(path).await
    }
}
