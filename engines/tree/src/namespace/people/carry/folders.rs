//! What a restore keeps of folders that were closed, given away or held.

use kv::Read;
use proto::command::LEVEL_KEEP;
use proto::drive::RESTORE_AUTHOR;
use proto::namespace::{DirRef, Done, Op};
use proto::retention::RetentionChange;
use types::{InodeId, NamespaceId};

use super::trees::{Trees, put_if_changed};
use crate::draft::Draft;
use crate::failure::{Failure, split_refusal};
use crate::namespace::catalog;
use crate::namespace::clean::CleanNamespaces;
use crate::namespace::key::{inode_in, of_namespace, owner_of};
use crate::namespace::names::namespace_at;
use crate::namespace::people::{access, quota_lease};
use crate::namespace::read::namespace_row;
use crate::namespace::retention::{self, RetentionRow};
use crate::namespace::row::{NamespaceRow, bad_key};
use crate::namespace::sharing::key::of_root;
use crate::namespace::sharing::nesting::position;
use crate::namespace::sharing::row::{RootRow, WithdrawnRow};
use crate::namespace::table::Table;
use crate::namespace::tree::Tree;
use crate::row::{decode, load};

/// Cuts a folder off from the members of those around it, if it was later. It may have been a plain folder then.
pub fn close(draft: &mut Draft<'_>, later: &dyn Read, key: &[u8], value: &[u8]) -> Result<(), Failure> {
    let (now, inode) =
        (decode::<RootRow>(value)?, inode_in(key, &[Table::Root]).ok_or_else(bad_key::<RootRow>)?);
    let Some((root, _)) = position(draft, inode)?.filter(|_| now.is_closed || now.mount.is_none()) else {
        return Ok(());
    };
    let Some(around) = namespace_at(draft, root)?.filter(|_| root != inode) else {
        return shut(draft, inode);
    };
    let Ok(Done { namespace: Some(id), .. }) =
        split_refusal(change(draft, around, Op::Share { dir: DirRef::Inode(inode) }))?
    else {
        // A lock or a quota keeps it from standing alone.
        return seal_off(draft, around, root);
    };
    shut(draft, inode)?;
    load::<NamespaceRow>(later, &of_namespace(now.namespace))?
        .map_or(Ok(()), |row| give(draft, id, row.owner))
}

/// Takes a namespace from all its members, where a part of it cannot be.
pub fn seal_off(draft: &mut Draft<'_>, id: NamespaceId, root: InodeId) -> Result<(), Failure> {
    access::revoke_all(draft, id)?;
    shut(draft, root)
}

pub fn shut(draft: &mut Draft<'_>, root: InodeId) -> Result<(), Failure> {
    if let Some(row) = load::<RootRow>(draft, &of_root(root))?.filter(|row| row.mount.is_some()) {
        put_if_changed(draft, &of_root(root), &row, RootRow { is_closed: true, ..row.clone() });
    }
    Ok(())
}

/// Applies one operation.
pub fn change(draft: &mut Draft<'_>, id: NamespaceId, op: Op) -> Result<Done, Failure> {
    let (mut attempt, clean) = (draft.attempt(), CleanNamespaces::default());
    let mut tree = Tree::open(&mut attempt, id, RESTORE_AUTHOR, &clean)?;
    let done = tree.apply(op)?;
    tree.close()?;
    let changes = attempt.into_changes();
    draft.absorb(changes);
    Ok(done)
}

pub fn owner(draft: &mut Draft<'_>, later: &Trees<'_>, key: &[u8], value: &[u8]) -> Result<(), Failure> {
    let (id, then) = (owner_of(key).ok_or_else(bad_key::<NamespaceRow>)?, decode::<NamespaceRow>(value)?);
    later
        .namespace(id)?
        .filter(|now| now.owner != then.owner)
        .map_or(Ok(()), |now| give(draft, id, now.owner))
}

/// Giving a namespace away revokes its former owner's access, so no quota may prevent it.
fn give(draft: &mut Draft<'_>, id: NamespaceId, owner: String) -> Result<(), Failure> {
    quota_lease::without_limit(draft, id.slot(), &owner, |draft| catalog::set_owner(draft, id, owner.clone()))
}

/// Lifts an owner's own hold, if they did later.
pub fn release(draft: &mut Draft<'_>, later: &Trees<'_>, key: &[u8], _: &[u8]) -> Result<(), Failure> {
    let id = owner_of(key).ok_or_else(bad_key::<RetentionRow>)?;
    let is_lifted =
        later.namespace(id)?.is_some() && later.load::<RetentionRow>(key)?.is_none_or(|now| !now.is_held);
    if is_lifted { retention::set(draft, id, RetentionChange::Hold(false)) } else { Ok(()) }
}

/// A folder that was shared later is still part of the namespace around it, which is then held instead.
pub fn hold(draft: &mut Draft<'_>, later: &dyn Read, key: &[u8], value: &[u8]) -> Result<(), Failure> {
    let id = owner_of(key).ok_or_else(bad_key::<RetentionRow>)?;
    if decode::<RetentionRow>(value)?.is_held
        && let Some(row) = load::<NamespaceRow>(later, &of_namespace(id))?
        && let Some((root, _)) = position(draft, row.root)?
        && let Some(holder) = namespace_at(draft, root)?
    {
        retention::set(draft, holder, RetentionChange::Hold(true))?;
    }
    Ok(())
}

/// What an earlier restore keeps out of a folder stays out.
pub fn keep_out(draft: &mut Draft<'_>, key: &[u8], value: &[u8]) -> Result<(), Failure> {
    namespace_row(draft, owner_of(key).ok_or_else(bad_key::<WithdrawnRow>)?)?;
    if draft.at.level >= LEVEL_KEEP {
        draft.put(key, &decode::<WithdrawnRow>(value)?);
    }
    Ok(())
}
