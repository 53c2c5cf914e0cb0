//! What a restore keeps of people's credentials, memberships and grants.

use proto::accounts::AccountState;
use proto::command::LEVEL_NEWEST;
use proto::groups::GroupChange;
use proto::hooks::HookChange;
use proto::shares::{AccessRole, LinkTarget};
use types::{DeviceId, Principal};

use super::trees::{Trees, login_in, member_of, put_if_changed};
use crate::draft::Draft;
use crate::failure::{Failure, Halt};
use crate::namespace::key::owner_of;
use crate::namespace::people::row::{
    AccessRow, AccountRow, CredentialRow, DeviceRow, GroupRow, MemberRow, SharedLinkRow, StandingRow,
};
use crate::namespace::people::{self, LinkRow, access, directory, key, origins, shared_link};
use crate::namespace::row::bad_key;
use crate::row::{decode, load};

/// The address counts as a credential, since it can reset the password.
pub fn account(draft: &mut Draft<'_>, later: &Trees<'_>, key: &[u8], value: &[u8]) -> Result<(), Failure> {
    let Some(AccountRow { password, is_temporary, codes, state, email, home, .. }) = later.load(key)? else {
        return Ok(());
    };
    let (row, login) = (decode::<AccountRow>(value)?, login_in(key).ok_or_else(bad_key::<AccountRow>)?);
    // Another history has given the login to somebody else.
    if home != row.home {
        return Ok(());
    }
    let state = if state == AccountState::Active { row.state } else { state };
    let (new, at) =
        (AccountRow { password, is_temporary, codes, state, email, ..row.clone() }, key::of_standing(&login));
    if let Some(old) = load::<StandingRow>(draft, &at)? {
        directory::enter(draft, &login, Some((&row, &old)), (&new, &later.load(&at)?.unwrap_or_default()));
    }
    put_if_changed(draft, key, &row, new);
    Ok(())
}

pub fn provider(draft: &mut Draft<'_>, later: &Trees<'_>, key: &[u8], value: &[u8]) -> Result<(), Failure> {
    put_if_changed::<LinkRow>(draft, key, &decode(value)?, later.load(key)?.unwrap_or_default());
    Ok(())
}

fn device_in(key: &[u8]) -> Result<DeviceId, Halt> {
    Ok(DeviceId(owner_of(key).ok_or_else(bad_key::<DeviceRow>)?.0))
}

pub fn device(draft: &mut Draft<'_>, later: &Trees<'_>, key: &[u8], value: &[u8]) -> Result<(), Failure> {
    let row: DeviceRow = decode(value)?;
    match later.load(key)? {
        Some(DeviceRow { expires, .. }) => {
            put_if_changed(draft, key, &row, DeviceRow { expires, ..row.clone() })
        }
        None => drop(people::device::remove(draft, &row.login, Some(device_in(key)?))?),
    }
    Ok(())
}

pub fn link(draft: &mut Draft<'_>, later: &Trees<'_>, key: &[u8], value: &[u8]) -> Result<(), Failure> {
    let row: SharedLinkRow = decode(value)?;
    let kept = later.load::<SharedLinkRow>(key)?.and_then(|now| {
        Some(SharedLinkRow {
            // The target may have moved into another namespace since.
            target: LinkTarget { role: common_role(row.target.role, now.target.role)?, ..row.target },
            password: now.password.clone().or(row.password.clone()),
            expires: lower(row.expires, now.expires),
            download_limit: lower(row.download_limit, now.download_limit),
            ..now
        })
    });
    let id = device_in(key)?;
    let is_paused = later.load::<CredentialRow>(&key::of_credential(id))?.is_some_and(|now| now.is_paused);
    // An earlier level cannot store a pause.
    match kept.filter(|_| !is_paused || draft.at.level >= LEVEL_NEWEST) {
        Some(kept) => {
            put_if_changed(draft, key, &row, kept);
            if is_paused {
                origins::pause(draft, id)?;
            }
        }
        None => drop(shared_link::remove(draft, &row.login, id)?),
    }
    Ok(())
}

pub fn group(draft: &mut Draft<'_>, later: &Trees<'_>, key: &[u8], value: &[u8]) -> Result<(), Failure> {
    let row: GroupRow = decode(value)?;
    let deleted = row.deleted.or(later.load::<GroupRow>(key)?.and_then(|now| now.deleted));
    put_if_changed(draft, key, &row, GroupRow { deleted, ..row });
    Ok(())
}

pub fn member(draft: &mut Draft<'_>, later: &Trees<'_>, key: &[u8], value: &[u8]) -> Result<(), Failure> {
    let Some(now) = later.load::<MemberRow>(key)? else {
        let (tenant, name, who) = member_of(key).ok_or_else(bad_key::<MemberRow>)?;
        return people::group::change(draft, tenant, &name, GroupChange::Remove(vec![who]), "").map(drop);
    };
    let row: MemberRow = decode(value)?;
    put_if_changed(draft, key, &row, MemberRow { is_manager: row.is_manager && now.is_manager, ..now });
    Ok(())
}

pub fn grant(draft: &mut Draft<'_>, later: &Trees<'_>, key: &[u8], _: &[u8]) -> Result<(), Failure> {
    // An earlier rule may have revoked it.
    let Some(row) = load::<AccessRow>(draft, key)? else { return Ok(()) };
    if let Some(now) = later.load::<AccessRow>(key)?
        && let Some(role) = common_role(row.role, now.role)
    {
        put_if_changed(draft, key, &row, AccessRow { role, until: lower(row.until, now.until), ..now });
        return Ok(());
    }
    let who = key::last_name(key).and_then(|name| Principal::parse(name).ok());
    let (id, who) = owner_of(key).zip(who).ok_or_else(bad_key::<AccessRow>)?;
    Ok(access::withdraw(draft, id, &who)?)
}

pub fn hook(draft: &mut Draft<'_>, later: &Trees<'_>, key: &[u8], _: &[u8]) -> Result<(), Failure> {
    let (id, number) =
        owner_of(key).zip(key::last_number(key)).ok_or_else(bad_key::<people::hook::HookRow>)?;
    match later.get(key)? {
        Some(_) => Ok(()),
        None => people::hook::change(draft, id, HookChange::Remove(number), ""),
    }
}

/// The role that both include. An uploader cannot read, and a viewer or commenter cannot upload.
fn common_role(one: AccessRole, other: AccessRole) -> Option<AccessRole> {
    let are_apart =
        one != other && [one, other].contains(&AccessRole::Uploader) && one.max(other) < AccessRole::Editor;
    (!are_apart).then(|| one.min(other))
}

/// The stricter of two limits.
fn lower<T: Ord>(one: Option<T>, other: Option<T>) -> Option<T> {
    one.into_iter().chain(other).min()
}

#[cfg(test)]
mod tests {
    use super::AccessRole::{Commenter, Editor, Manager, Uploader, Viewer};
    use super::*;

    #[test]
    fn a_changed_role_allows_only_what_both_did() {
        for (one, other, want) in [
            (Viewer, Editor, Some(Viewer)),
            (Uploader, Manager, Some(Uploader)),
            (Uploader, Uploader, Some(Uploader)),
            (Viewer, Uploader, None),
            (Commenter, Uploader, None),
        ] {
            assert_eq!((common_role(one, other), common_role(other, one)), (want, want));
        }
    }
}
