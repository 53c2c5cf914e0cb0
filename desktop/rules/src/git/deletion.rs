//! Decides whether a repository that one device has deleted stays, whole, for what another has done in it.
//!
//! It does for a change that the deleting device had not received ([`GitRole::travels`]), and for work that no other device can
//! see. Sync and the mount ask [`outweighs_deletion`], on either side of the deletion.

use types::Result;

use super::checkout::clean_index;
use super::files::{GitFiles, checkouts, list_all, read};
use super::index::GitIndex;
use super::objects::ObjectId;
use super::refs::head;
use super::role::{GitRole, INDEX, OPERATION_MARKS, PACKED_REFS};
use crate::limits::GIT_INDEX_SIZE_MAX;

/// What is removed from the cluster in one atomic request with `HEAD`, entry by entry, before anything else in the repository.
/// So a ref that has come first fails the deletion, and a later one finds no directory.
pub const GOES_WITH_HEAD: [&str; 2] = ["refs", PACKED_REFS];

/// What a repository's index was made for.
#[derive(Clone, Copy, Debug)]
pub enum IndexBase {
    /// The checked-out commit.
    Head,
    /// This commit, from which it has yet to follow.
    Commit(Option<ObjectId>),
    /// It is the cluster's, in which nothing is staged.
    Foreign,
}

/// Which device deletes a repository.
#[derive(Clone, Copy, Debug)]
pub enum DeletedBy {
    /// Its `HEAD` has gone here, and the cluster has not been told.
    ThisDevice,
    /// It is still whole here, with an index that was made for this.
    Another(IndexBase),
}

/// Whether this device's copy of a repository holds work for which its deletion is cancelled. After an error, the deletion
/// must not go ahead.
pub async fn outweighs_deletion(files: &dyn GitFiles, by: DeletedBy) -> Result<bool> {
    match by {
        DeletedBy::ThisDevice => is_revived(files).await,
        DeletedBy::Another(base) => has_own_work(files, base).await,
    }
}

/// Whether something is staged, an operation is unfinished, or a linked worktree exists.
async fn has_own_work(files: &dyn GitFiles, base: IndexBase) -> Result<bool> {
    let is_marked = files.list("").await?.iter().any(|(name, _)| OPERATION_MARKS.contains(&&**name));
    Ok(is_marked || checkouts(files).await?.len() > 1 || is_staged(files, base).await?)
}

/// Whether a change from elsewhere has brought a file back into a repository that was deleted here. Objects do not count: they
/// may be the rest of a slow deletion, and whoever needs them has a ref or [`has_own_work`].
async fn is_revived(files: &dyn GitFiles) -> Result<bool> {
    // A submodule's index is no change, and any other change there keeps the submodule.
    let is_change = |path: &String| GitRole::of(path).travels() && !path.starts_with("modules/");
    Ok(own_files(files, "objects").await?.iter().any(is_change))
}

/// The files and whole directories that stay on this device. They have to go with `HEAD`, after which they might pass for
/// ordinary ones and be sent.
pub async fn local_entries(files: &dyn GitFiles) -> Result<Vec<String>> {
    Ok(own_files(files, "modules").await?.into_iter().filter(|path| !GitRole::of(path).travels()).collect())
}

/// The paths of all files, apart from one directory's. A directory at the top that does not travel stands for its files.
async fn own_files(files: &dyn GitFiles, without: &str) -> Result<Vec<String>> {
    let mut paths = Vec::new();
    for (name, is_dir) in files.list("").await?.into_iter().filter(|(name, _)| name != without) {
        let is_opened = is_dir && GitRole::of(&name).travels();
        paths.extend(if is_opened { list_all(files, &name).await? } else { vec![name] });
    }
    Ok(paths)
}

async fn is_staged(files: &dyn GitFiles, base: IndexBase) -> Result<bool> {
    let commit = match base {
        IndexBase::Head => head(files, "").await?,
        IndexBase::Commit(commit) => commit,
        IndexBase::Foreign => return Ok(false),
    };
    let Some(bytes) = read(files, INDEX, GIT_INDEX_SIZE_MAX).await? else { return Ok(false) };
    let id_size = commit.map_or(20, |id| id.bytes().len());
    let clean = match clean_index(files, commit).await? {
        Some(clean) => GitIndex::parse(&clean, id_size)?,
        None => GitIndex::new(id_size),
    };
    Ok(!GitIndex::parse(&bytes, id_size)?.tracks_same(&clean))
}
