//! Hands over homes, and makes drives of the nested folders that earlier releases left with another owner.
//!
//! Owns: a drive has one owner (I-DRIVE).
//! Knows nothing of: the successor's mount, which is for `seats`.

use kv::Read;
use proto::namespace::{Change, Record};
use proto::shares::{AccessGrant, AccessRole};
use types::{Login, Millis, NamespaceId, Principal, Result, Seq};

use super::key::{of_namespace, of_record};
use super::new::{next_inode, next_namespace, put_namespace};
use super::people::access::keep_access;
use super::people::key::{of_account, of_quota};
use super::people::row::AccountRow;
use super::protection::legal_hold;
use super::read::{client_read, namespace_row};
use super::row::NamespaceRow;
use super::sharing::key::of_root;
use super::sharing::nesting::enclosing;
use super::sharing::row::RootRow;
use super::sharing::{heritage, trashed};
use super::{catalog, replication, sharing};
use crate::draft::Draft;
use crate::failure::{Failure, Halt};
use crate::row::load;

/// Gives a drive to a successor. Holds on its former owner go on covering it, also later ones.
pub fn hand_over(draft: &mut Draft<'_>, id: NamespaceId, heir: &str) -> Result<(), Failure> {
    let row = namespace_row(draft, id)?;
    let mut attempt = draft.attempt();
    if let Ok(Principal::User(leaver)) = Principal::parse(&row.owner)
        && row.owner != heir
    {
        if row.name == format!("~{leaver}") {
            let home = next_namespace(&mut attempt, id.slot())?;
            rehome(&mut attempt, &leaver, home)?;
        }
        for volume in catalog::owned_volumes(&attempt, id)? {
            heritage::change(&mut attempt, volume, |row| row.leavers.extend([leaver.clone()]))?;
        }
    }
    catalog::give_folder(&mut attempt, id, heir, false)?;
    let changes = attempt.into_changes();
    draft.absorb(changes);
    Ok(())
}

/// Gives a person an empty home with this id. Their former one becomes a folder, which they still own.
pub(super) fn rehome(draft: &mut Draft<'_>, login: &Login, home: NamespaceId) -> Result<(), Failure> {
    let account = AccountRow::find(draft, login)?;
    let (old, root) = (account.home, next_inode(draft, home.slot())?);
    let (name, owner) = (format!("~{login}"), Principal::User(login.clone()).to_string());
    let new = NamespaceRow::new(root, name, owner, account.tenant, draft.at.time);
    put_namespace(draft, home, &new);
    draft.put(of_account(login), &AccountRow { home, ..account });
    if let Some(row) = load::<NamespaceRow>(draft, &of_namespace(old))? {
        draft.put(of_root(row.root), &RootRow { name: format!("Files of {login}"), ..RootRow::of(old) });
        draft.put(of_namespace(old), &NamespaceRow { name: String::new(), ..row });
    }
    // An account from before level 3 has its quota here.
    if let Some(limit) = load::<u64>(draft, &of_quota(old))? {
        draft.delete(of_quota(old));
        draft.put(of_quota(home), &limit);
    }
    replication::inherit(draft, old, home)?;
    legal_hold::move_home(draft, old, home)?;
    let earlier_homes = [heritage::of(draft, old)?.earlier_homes, vec![old]].concat();
    heritage::change(draft, old, |row| row.earlier_homes.clear())?;
    Ok(heritage::change(draft, home, |row| row.earlier_homes = earlier_homes)?)
}

/// Whether a home has never held anything but mounts, so that it has neither files nor a past.
pub fn is_unused(state: &dyn Read, home: NamespaceId) -> Result<bool> {
    client_read(|| {
        let row = namespace_row(state, home)?;
        for seq in 1..=row.seq.0 {
            let Some(record) = load::<Record>(state, &of_record(home, Seq(seq)))? else { return Ok(false) };
            match &record.change {
                Change::Created { entry, .. } if entry.mount().is_some() => {}
                // One that its owner has deleted may have taken a drive to the trash.
                Change::Removed { entry, .. }
                    if entry.mount().is_some() && record.author.starts_with("node/") => {}
                _ => return Ok(false),
            }
        }
        Ok(true)
    })
}

/// Those of some namespaces that are nested in one of another owner.
pub fn list_strays(state: &dyn Read, ids: &[NamespaceId]) -> Result<Vec<NamespaceId>> {
    client_read(|| {
        let mut found = Vec::new();
        for &id in ids {
            if is_stray(state, id, &namespace_row(state, id)?)? {
                found.push(id);
            }
        }
        Ok(found)
    })
}

fn is_stray(state: &dyn Read, id: NamespaceId, row: &NamespaceRow) -> Result<bool, Halt> {
    if !row.name.is_empty() || row.deleted.is_some() || trashed::row_of(state, id)?.is_some() {
        return Ok(false);
    }
    let Some((outer, _)) = enclosing(state, row.root)?.into_iter().next() else { return Ok(false) };
    let outer: Option<NamespaceRow> = load(state, &of_namespace(outer))?;
    Ok(outer.is_some_and(|outer| outer.deleted.is_none() && outer.owner != row.owner))
}

/// Makes a drive of such a folder. Whoever reached it through the folders around it, as a member or their owner, gets a
/// grant instead.
pub fn part(draft: &mut Draft<'_>, id: NamespaceId) -> Result<(), Failure> {
    let row = namespace_row(draft, id)?;
    if !is_stray(draft, id, &row)? {
        return Ok(());
    }
    let (above, mut owners) = (sharing::above(draft, id)?, Vec::new());
    for outer in &above {
        let who = Principal::parse(&namespace_row(draft, *outer)?.owner).ok();
        let (role, by) = (AccessRole::Manager, row.owner.clone());
        owners.extend(who.map(|who| AccessGrant { who, role, by, since: Millis(0), until: None }));
    }
    let mut attempt = draft.attempt();
    keep_access(&mut attempt, id, &above, owners)?;
    catalog::leave_place(&mut attempt, id, row.root)?;
    let changes = attempt.into_changes();
    draft.absorb(changes);
    Ok(())
}
