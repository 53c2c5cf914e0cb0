//! Brings an index from one commit to another, as `git read-tree -m` does. The working tree travels by itself.

use std::collections::BTreeSet;

use types::{Error, ErrorKind, Result};

use super::files::{GitFiles, damaged, read};
use super::index::{GitIndex, Tracked};
use super::objects::{GITLINK_MODE, ObjectId, Objects, TREE_MODE, linked, tree_entries};
use super::role::INDEX;
use crate::limits::{GIT_ENTRY_COUNT_MAX, GIT_INDEX_SIZE_MAX};

/// A path, with what two commits have there.
type Difference = (Vec<u8>, [Option<Tracked>; 2]);

/// The content of a checkout's index after its commit has changed. What the user has staged stays staged. If the index
/// or the old commit is missing, it has just the new commit.
pub async fn follow(
    files: &dyn GitFiles,
    checkout: &str,
    [old, new]: [Option<ObjectId>; 2],
) -> Result<Vec<u8>> {
    let id_size = old.or(new).map_or(20, |id| id.bytes().len());
    let mut objects = Objects::open(files, id_size).await?;
    let (to, from) = (tree_of(&mut objects, new).await?, tree_of(&mut objects, old).await);
    let (mut index, from) =
        match (read(files, &format!("{checkout}{INDEX}"), GIT_INDEX_SIZE_MAX).await?, from) {
            (_, Err(error)) if error.kind() != ErrorKind::NotFound => return Err(error),
            (Some(bytes), Ok(from)) => (GitIndex::parse(&bytes, id_size)?, from),
            _ => (GitIndex::new(id_size), None),
        };
    apply(&mut index, differences(&mut objects, [from, to], id_size).await?);
    Ok(index.to_bytes())
}

/// The index of a fresh checkout of a commit, if there is one. It is the same on every device.
pub async fn clean_index(files: &dyn GitFiles, commit: Option<ObjectId>) -> Result<Option<Vec<u8>>> {
    let Some(commit) = commit else { return Ok(None) };
    let id_size = commit.bytes().len();
    let (mut objects, mut index) = (Objects::open(files, id_size).await?, GitIndex::new(id_size));
    let tree = tree_of(&mut objects, Some(commit)).await?;
    apply(&mut index, differences(&mut objects, [None, tree], id_size).await?);
    Ok(Some(index.to_bytes()))
}

fn apply(index: &mut GitIndex, mut changes: Vec<Difference>) {
    changes.sort_by_key(|(_, [_, new])| new.is_some());
    changes.into_iter().for_each(|(path, [old, new])| index.follow(&path, old, new));
}

async fn tree_of(objects: &mut Objects<'_>, commit: Option<ObjectId>) -> Result<Option<ObjectId>> {
    let Some(commit) = commit else { return Ok(None) };
    linked(&objects.read(commit).await?.1, "tree ").pop().map(Some).ok_or_else(|| damaged("a commit"))
}

async fn differences(
    objects: &mut Objects<'_>,
    trees: [Option<ObjectId>; 2],
    id_size: usize,
) -> Result<Vec<Difference>> {
    let (mut next, mut found, mut size) = (vec![(Vec::new(), trees)], Vec::new(), 0);
    while let Some((dir, trees)) = next.pop() {
        let mut sides = [Default::default(), Default::default()];
        for (side, tree) in sides.iter_mut().zip(trees) {
            if let Some(tree) = tree {
                *side =
                    tree_entries(&objects.read(tree).await?.1, id_size).ok_or_else(|| damaged("a tree"))?;
            }
        }
        for name in BTreeSet::from_iter(sides.iter().flat_map(std::collections::BTreeMap::keys)) {
            let pair = sides.each_ref().map(|side| side.get(name).copied());
            if pair[0] == pair[1] {
                continue;
            }
            // Git would refuse to check these out.
            if matches!(&name[..], b"" | b"." | b"..")
                || name.eq_ignore_ascii_case(b".git")
                || name.contains(&b'/')
            {
                return Err(damaged("a tree"));
            }
            let path = [&dir[..], name].concat();
            size += path.len() + GIT_INDEX_SIZE_MAX / GIT_ENTRY_COUNT_MAX;
            if size > 2 * GIT_INDEX_SIZE_MAX {
                return Err(Error::invalid("this Git repository has too many files to sync safely"));
            }
            let dirs = pair.map(|entry| entry.filter(|(mode, _)| *mode == TREE_MODE).map(|(_, id)| id));
            next.extend((dirs != [None; 2]).then(|| ([&path[..], b"/"].concat(), dirs)));
            let files = pair.map(|entry| {
                entry.filter(|(mode, _)| *mode != TREE_MODE).map(|(mode, id)| (usual(mode), id))
            });
            found.extend((files != [None; 2]).then_some((path, files)));
        }
    }
    Ok(found)
}

/// Old trees have modes that an index does not.
fn usual(mode: u32) -> u32 {
    match mode {
        GITLINK_MODE | 0o120000 => mode,
        _ if mode & 0o100 == 0 => 0o100644,
        _ => 0o100755,
    }
}
