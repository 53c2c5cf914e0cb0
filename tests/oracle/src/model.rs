//! The reference model of writes and reads, derived from the specification rather than the servers. Pure.
//!
//! Owns: which changes are refused, with which kind of error, and which record each of the others leaves.
//! Knows nothing of: skipped positions, clients, timing.

use proto::namespace::{Entry, Kind, Record, Version};
use types::{ErrorKind, InodeId, Name, Path, VersionId};

use crate::entry_change::EntryChange;

use crate::history::Step;
use crate::replay::{Inode, Revision, Tree};

/// The effect of a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Effect {
    /// The affected entry; `None` for a new one.
    pub inode: Option<InodeId>,
    /// The expected journal effect.
    pub change: EntryChange,
}

impl Effect {
    /// Whether the record has this effect.
    pub fn is(&self, record: &Record) -> bool {
        self.change == EntryChange::of(record) && self.inode.is_none_or(|inode| inode == record.inode)
    }
}

/// A write's effect on a tree, or the error that it must produce.
pub fn effect(tree: &Tree, step: &Step) -> Result<Effect, ErrorKind> {
    match step {
        Step::Mkdir(path) => mkdir(tree, path),
        Step::Commit { path, base, content } => {
            let place = tree.place(path)?;
            let there = tree.entry(place.dir, &place.name);
            let there = there.and_then(|id| tree.inode(id).map(|inode| (id, inode)));
            match (there, base) {
                (Some((_, inode)), _) if inode.kind == Kind::Dir => return Err(ErrorKind::Exists),
                (Some(_), None) => return Err(ErrorKind::Exists),
                (Some((id, inode)), Some(base)) if (id, inode.version()) != *base => {
                    return Err(ErrorKind::Conflict);
                }
                (None, Some(_)) => return Err(ErrorKind::Conflict),
                (Some(_), Some(_)) | (None, None) => {}
            }
            let base = base.map(|(_, version)| version);
            versioned(tree, path, Revision { base, size: content.recipe.size, root: content.root })
        }
        Step::Rename(source, target) => rename(tree, source, target),
        Step::Remove(path, is_recursive) => {
            let at = tree.place(path)?;
            let inode = tree.entry(at.dir, &at.name).ok_or(ErrorKind::NotFound)?;
            if !is_recursive && tree.list(inode, None).next().is_some() {
                return Err(ErrorKind::Invalid);
            }
            Ok(Effect { inode: Some(inode), change: EntryChange::Removed { at } })
        }
        Step::Restore(path, version) => {
            let (_, inode) = found(tree, path)?;
            let old = inode.versions.get(version).ok_or(ErrorKind::NotFound)?;
            versioned(tree, path, Revision { base: Some(inode.version()), ..*old })
        }
        Step::Undelete(path) => {
            let at = tree.place(path)?;
            if tree.entry(at.dir, &at.name).is_some() {
                return Err(ErrorKind::Exists);
            }
            let last = tree.trash().iter().rev().find(|(from, _)| from == path);
            let (_, inode) = last.ok_or(ErrorKind::NotFound)?;
            let kind = tree.inode(*inode).ok_or(ErrorKind::NotFound)?.kind;
            Ok(Effect { inode: Some(*inode), change: EntryChange::Added { at, kind } })
        }
        Step::Split(path) => {
            let at = tree.place(path)?;
            let id = tree.entry(at.dir, &at.name).ok_or(ErrorKind::NotFound)?;
            match tree.inode(id).ok_or(ErrorKind::NotFound)?.kind {
                Kind::Dir => Ok(Effect { inode: Some(id), change: EntryChange::Split { at } }),
                _ => Err(ErrorKind::Invalid),
            }
        }
    }
}

fn mkdir(tree: &Tree, path: &Path) -> Result<Effect, ErrorKind> {
    let at = match tree.place(path) {
        // The root always exists.
        Err(ErrorKind::Invalid) if path.is_root() => return Err(ErrorKind::Exists),
        place => place?,
    };
    match tree.entry(at.dir, &at.name).and_then(|id| tree.inode(id)) {
        Some(inode) if inode.kind != Kind::Dir => Err(ErrorKind::Invalid),
        Some(_) => Err(ErrorKind::Exists),
        None => Ok(Effect { inode: None, change: EntryChange::Added { at, kind: Kind::Dir } }),
    }
}

fn rename(tree: &Tree, source: &Path, target: &Path) -> Result<Effect, ErrorKind> {
    if target.is_within(source) {
        return Err(ErrorKind::Invalid);
    }
    let from = tree.place(source)?;
    let inode = tree.entry(from.dir, &from.name).ok_or(ErrorKind::NotFound)?;
    let to = tree.place(target)?;
    if tree.entry(to.dir, &to.name).is_some() {
        return Err(ErrorKind::Exists);
    }
    Ok(Effect { inode: Some(inode), change: EntryChange::Moved { source: from, target: to, replaced: None } })
}

fn versioned(tree: &Tree, path: &Path, revision: Revision) -> Result<Effect, ErrorKind> {
    let at = tree.place(path)?;
    let inode = tree.entry(at.dir, &at.name);
    let Revision { base, size, root } = revision;
    let version = base.map_or(VersionId(1), VersionId::next);
    Ok(Effect { inode, change: EntryChange::Versioned { at, version, base, size, content_root: root } })
}

/// The entry at a path, or `NotFound`.
pub fn found<'a>(tree: &'a Tree, path: &Path) -> Result<(InodeId, &'a Inode), ErrorKind> {
    tree.find(path)?.ok_or(ErrorKind::NotFound)
}

/// The file at a path; `Invalid` if it is a directory.
pub fn file<'a>(tree: &'a Tree, path: &Path) -> Result<&'a Inode, ErrorKind> {
    let (_, inode) = found(tree, path)?;
    if inode.kind == Kind::Dir { Err(ErrorKind::Invalid) } else { Ok(inode) }
}

/// The entries of a directory after a name, in order; `Invalid` when it is a file.
pub fn list<'a>(
    tree: &'a Tree,
    path: &Path,
    after: Option<&Name>,
) -> Result<impl Iterator<Item = (&'a Name, InodeId, &'a Inode)>, ErrorKind> {
    let (id, inode) = found(tree, path)?;
    if inode.kind != Kind::Dir { Err(ErrorKind::Invalid) } else { Ok(tree.list(id, after)) }
}

/// Whether a listing matches this entry.
pub fn is_entry(entry: &Entry, name: &str, id: InodeId, inode: &Inode) -> bool {
    let (size, root) = inode.newest().map_or((0, Default::default()), |newest| (newest.size, newest.root));
    let want = (name, id, inode.kind, size, inode.version(), root);
    (entry.name.as_str(), entry.inode, entry.kind, entry.size, entry.version, entry.content_root) == want
}

/// Whether a response matches this version.
pub fn is_version(version: &Version, id: VersionId, revision: &Revision) -> bool {
    let Revision { base, size, root } = *revision;
    (version.id, version.base, version.size, version.content_root) == (id, base, size, root)
}

/// The error that an atomic batch must produce, if any. A multi-step batch is a swap, in which every step but
/// the last is a move. Leaves the tree unchanged.
pub fn refusal(tree: &mut Tree, steps: &[Step]) -> Option<ErrorKind> {
    let (last, others) = steps.split_last()?;
    let mut moves: Vec<(InodeId, EntryChange)> = Vec::new();
    let mut judge = |tree: &mut Tree| {
        for step in others {
            let Effect { inode, change } = effect(tree, step)?;
            let inode = inode.expect("only existing entries are moved");
            tree.perform(inode, &change).expect("the model keeps the tree valid");
            moves.push((inode, change));
        }
        effect(tree, last)
    };
    let refused = judge(tree).err();
    moves.iter().rev().for_each(|(inode, change)| tree.undo_move(*inode, change));
    refused
}
