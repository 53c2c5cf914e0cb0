//! Finds out whether objects may go. `git gc` drops what its own device does not need, and knows of no other.

use std::collections::BTreeSet;

use types::{Error, ErrorKind, Result};

use super::files::{GitFiles, checkouts, damaged, list_all, read};
use super::index::GitIndex;
use super::objects::{
    ALTERNATES, GITLINK_MODE, ObjectId, ObjectKind, Objects, TREE_MODE, linked, tree_entries,
};
use super::refs::{head, packed_refs};
use super::role::INDEX;
use crate::limits::{GIT_ENTRY_COUNT_MAX, GIT_INDEX_SIZE_MAX, GIT_OBJECT_SIZE_MAX};

/// Whether the refs and indexes have all their objects. If not, the removals of objects here are undone instead of sent.
/// A repository that borrows objects, or is too large to examine, counts as whole.
pub async fn is_whole(files: &dyn GitFiles) -> Result<bool> {
    let is_partial = files.list("objects/pack").await?.iter().any(|(name, _)| name.ends_with(".promisor"));
    let borrows = is_partial || files.read_at(ALTERNATES, 0, 0).await?.is_some();
    let tips = tips(files).await?;
    let Some(id_size) = tips.first().map(|id| id.bytes().len()).filter(|_| !borrows) else { return Ok(true) };
    let mut objects = Objects::open(files, id_size).await?;
    let reached = match reachable(files, &mut objects, tips).await {
        Err(error) if error.kind() == ErrorKind::Invalid => return Ok(true),
        reached => reached?,
    };
    for id in reached.into_iter().chain(staged(files, id_size).await?) {
        if objects.holders(id).await?.is_empty() {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Those of some files below `objects` that must stay although another device has removed them, because they hold the
/// only copy of something that a ref, a reflog or an index here leads to.
pub async fn needed_files(files: &dyn GitFiles, doomed: &BTreeSet<String>) -> Result<BTreeSet<String>> {
    let holder_of = |path: &String| path.split_once('.').map_or(path.clone(), |(stem, _)| stem.to_owned());
    let (holders, mut roots) = (BTreeSet::from_iter(doomed.iter().map(holder_of)), tips(files).await?);
    for path in list_all(files, "logs").await? {
        let log = read(files, &path, GIT_OBJECT_SIZE_MAX).await?.unwrap_or_default();
        let fields =
            log.split(|byte| *byte == b'\n').flat_map(|line| line.split(|byte| *byte == b' ').take(2));
        roots.extend(fields.filter_map(ObjectId::parse));
    }
    // Both a loose object's path and a pack's name have the digits of one hash.
    let id_size =
        if doomed.iter().any(|path| holder_of(path).len() >= "objects//".len() + 64) { 32 } else { 20 };
    let (mut objects, mut lost) = (Objects::open(files, id_size).await?, Vec::new());
    for holder in &holders {
        for id in objects.held_by(holder).await? {
            if objects.holders(id).await?.iter().all(|other| holders.contains(other)) {
                lost.push((id, holder));
            }
        }
    }
    if !lost.is_empty() {
        let staged = staged(files, id_size).await?;
        match reachable(files, &mut objects, roots).await {
            Ok(reached) => lost.retain(|(id, _)| reached.contains(id) || staged.contains(id)),
            Err(error) if error.kind() == ErrorKind::Invalid => {}
            Err(error) => return Err(error),
        }
    }
    let needed = BTreeSet::from_iter(lost.into_iter().map(|(_, holder)| holder));
    Ok(doomed.iter().filter(|path| needed.contains(&holder_of(path))).cloned().collect())
}

/// The files in the indexes.
async fn staged(files: &dyn GitFiles, id_size: usize) -> Result<BTreeSet<ObjectId>> {
    let mut staged = BTreeSet::new();
    for checkout in checkouts(files).await? {
        // Without `HEAD`, the whole repository is being removed.
        let has_head = files.read_at(&format!("{checkout}HEAD"), 0, 0).await?.is_some();
        let index =
            read(files, &format!("{checkout}{INDEX}"), GIT_INDEX_SIZE_MAX).await?.filter(|_| has_head);
        let index = index.and_then(|bytes| GitIndex::parse(&bytes, id_size).ok());
        staged.extend(
            index
                .iter()
                .flat_map(GitIndex::tracked)
                .filter(|(mode, _)| *mode != GITLINK_MODE)
                .map(|(_, id)| id),
        );
    }
    Ok(staged)
}

/// What the refs and the `HEAD`s name.
async fn tips(files: &dyn GitFiles) -> Result<Vec<ObjectId>> {
    let mut refs = packed_refs(files).await?;
    for path in list_all(files, "refs").await?.into_iter().filter(|path| !path.ends_with(".lock")) {
        let content = read(files, &path, GIT_OBJECT_SIZE_MAX).await?.unwrap_or_default();
        refs.extend(ObjectId::parse(content.trim_ascii()).map(|id| (path, id)));
    }
    let mut tips = Vec::from_iter(refs.into_values());
    for checkout in checkouts(files).await? {
        tips.extend(head(files, &checkout).await?);
    }
    Ok(tips)
}

/// All that some objects lead to, including what is missing. `Invalid` if that cannot be told.
async fn reachable(
    files: &dyn GitFiles,
    objects: &mut Objects<'_>,
    roots: Vec<ObjectId>,
) -> Result<BTreeSet<ObjectId>> {
    let shallow = read(files, "shallow", GIT_OBJECT_SIZE_MAX).await?.unwrap_or_default();
    let shallow = BTreeSet::from_iter(shallow.split(|byte| *byte == b'\n').filter_map(ObjectId::parse));
    let mut seen = BTreeSet::from_iter(roots);
    let mut next = Vec::from_iter(seen.iter().copied());
    while let Some(id) = next.pop() {
        if seen.len() > GIT_ENTRY_COUNT_MAX {
            return Err(Error::invalid("the repository has too many objects"));
        }
        let object = match objects.read(id).await {
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            object => object?,
        };
        let further = match object.0 {
            ObjectKind::Commit if shallow.contains(&id) => linked(&object.1, "tree "),
            ObjectKind::Commit => [linked(&object.1, "parent "), linked(&object.1, "tree ")].concat(),
            ObjectKind::Tag => linked(&object.1, "object "),
            ObjectKind::Blob => Vec::new(),
            ObjectKind::Tree => {
                let entries = tree_entries(&object.1, id.bytes().len()).ok_or_else(|| damaged("a tree"))?;
                let own = entries.into_values().filter(|(mode, _)| *mode != GITLINK_MODE);
                let (trees, blobs): (Vec<_>, Vec<_>) = own.partition(|(mode, _)| *mode == TREE_MODE);
                seen.extend(blobs.into_iter().map(|(_, id)| id));
                trees.into_iter().map(|(_, id)| id).collect()
            }
        };
        next.extend(further.into_iter().filter(|id| seen.insert(*id)));
    }
    Ok(seen)
}
