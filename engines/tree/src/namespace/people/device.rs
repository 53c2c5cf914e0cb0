//! Devices and API tokens.

use kv::{Order, Read};
use proto::accounts::{AccountState, DeviceInfo, DeviceKind, DeviceList, login_slot};
use proto::people::{CodeUsed, NewDevice, PeopleChanged};
use proto::revocations::About;
use types::limits::DAY_MS;
use types::{DeviceId, Error, Login, Millis, Result};

use super::device_id::next_device;
use super::row::{AccountRow, CredentialRow, DeviceRow};
use super::{key, origins, shared_link};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::DEVICE_COUNT_MAX;
use crate::namespace::read::client_read;
use crate::namespace::row::{Pointer, bad_key};
use crate::row::{load, scan_page};

/// A device including its secret's hash. Never leaves the metadata service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Device {
    /// The owning account.
    pub login: Login,
    /// BLAKE3 of its secret.
    pub hash: [u8; 32],
    /// The non-secret details.
    pub info: DeviceInfo,
}

/// Loads a device; `NotFound` if it is unknown or revoked.
pub fn device(state: &dyn Read, id: DeviceId) -> Result<Device> {
    client_read(|| match load::<DeviceRow>(state, &key::of_device(id))? {
        Some(row) => Ok(Device { login: row.login.clone(), hash: row.hash, info: describe(state, id, row)? }),
        None => refuse(Error::not_found(format!("there is no device {id}"))),
    })
}

/// Lists a user's devices.
pub fn list_devices(state: &dyn Read, login: &Login) -> Result<DeviceList> {
    client_read(|| {
        AccountRow::find(state, login)?;
        let mut devices = Vec::new();
        for id in ids(state, login)? {
            let Some(row) = load::<DeviceRow>(state, &key::of_device(id))? else { continue };
            devices.push(describe(state, id, row)?);
        }
        Ok(DeviceList { devices })
    })
}

pub(super) fn describe(state: &dyn Read, id: DeviceId, row: DeviceRow) -> Result<DeviceInfo, Halt> {
    let DeviceRow { kind, name, bounds, created, used, expires, .. } = row;
    let is_app_password = kind == DeviceKind::Token && origins::of(state, id)?.is_app;
    let kind = if is_app_password { DeviceKind::AppPassword } else { kind };
    Ok(DeviceInfo { id, kind, name, bounds, created, used, expires })
}

pub(super) fn ids(state: &dyn Read, login: &Login) -> Result<Vec<DeviceId>, Halt> {
    let (start, end) = key::devices_of(login);
    let mut ids = Vec::new();
    scan_page(state, (&start, &end, Order::Forward), DEVICE_COUNT_MAX, |key, _| {
        ids.push(key::device_of(key).ok_or_else(bad_key::<Pointer>)?);
        Ok(())
    })?;
    Ok(ids)
}

pub(super) fn add(
    draft: &mut Draft<'_>,
    login: &Login,
    device: NewDevice,
    code: Option<CodeUsed>,
) -> Result<PeopleChanged, Failure> {
    let mut account = AccountRow::find(draft, login)?;
    if account.state != AccountState::Active {
        return refuse(
            Error::denied(format!("the account {login} is disabled: ask an administrator"))
                .because(types::reason::account_disabled()),
        );
    }
    if ids(draft, login)?.len() >= DEVICE_COUNT_MAX {
        return refuse(
            Error::conflict(format!(
                "{login} has {DEVICE_COUNT_MAX} devices and tokens: remove one with `cloudsync device remove`"
            ))
            .because(types::reason::too_many_devices()),
        );
    }
    if let Some(code) = code {
        account.use_code(code)?;
    }
    let id = next_device(draft, login_slot(login))?;
    let NewDevice { kind, name, hash, bounds, expires } = device;
    let now = draft.at.time;
    let row =
        DeviceRow { login: login.clone(), kind, name, hash, bounds, created: now, used: day(now), expires };
    draft.put(key::of_device(id), &row);
    draft.put(key::of_device_of(login, id), &Pointer);
    if kind == DeviceKind::Device {
        (account.failures, account.signed_in) = (0, Some(now));
    }
    draft.put(key::of_account(login), &account);
    Ok(PeopleChanged { device: Some(id), ..PeopleChanged::default() })
}

/// Records only the day of use; a write per use is not worth its cost.
pub(super) fn touch(draft: &mut Draft<'_>, id: DeviceId) -> Result<(), Failure> {
    let Some(row) = load::<DeviceRow>(draft, &key::of_device(id))? else { return Ok(()) };
    let used = day(draft.at.time);
    draft.put(key::of_device(id), &DeviceRow { used, ..row });
    Ok(())
}

fn day(time: Millis) -> Millis {
    Millis(time.0 / DAY_MS * DAY_MS)
}

pub(super) fn remove(
    draft: &mut Draft<'_>,
    login: &Login,
    device: Option<DeviceId>,
) -> Result<PeopleChanged, Failure> {
    let Some(id) = device else {
        let about = remove_others(draft, login, None)?;
        return Ok(PeopleChanged { about, ..PeopleChanged::default() });
    };
    shared_link::keep_arrival(draft, login, id)?;
    let about = match shared_link::remove(draft, login, id)? {
        Some(link) => vec![link],
        None => {
            owned_device(draft, login, id)?;
            vec![forget(draft, login, id)]
        }
    };
    Ok(PeopleChanged { about, ..PeopleChanged::default() })
}

/// Revokes a device with the credentials that it has made, and pauses its links. `NotFound` if nothing was left to do.
pub(super) fn end(
    draft: &mut Draft<'_>,
    login: &Login,
    id: DeviceId,
    asker: Option<DeviceId>,
) -> Result<PeopleChanged, Failure> {
    let (devices, links) = (ids(draft, login)?, shared_link::ids(draft, login)?);
    let made = origins::made_by(draft, [&devices[..], &links[..]].concat(), id, asker)?;
    let mut about = Vec::new();
    for device in devices.into_iter().filter(|device| *device == id || made.contains(device)) {
        about.push(forget(draft, login, device));
    }
    for link in links.into_iter().filter(|link| made.contains(link)) {
        about.extend(origins::pause(draft, link)?.then_some(About::Device(link)));
    }
    // The id may be a link's, or nothing's.
    if about.is_empty() {
        return remove(draft, login, Some(id));
    }
    Ok(PeopleChanged { about, ..PeopleChanged::default() })
}

/// Loads a device; `NotFound` unless it belongs to this user.
pub(super) fn owned_device(draft: &Draft<'_>, login: &Login, id: DeviceId) -> Result<DeviceRow, Failure> {
    match load::<DeviceRow>(draft, &key::of_device(id))? {
        Some(row) if row.login == *login => Ok(row),
        _ => refuse(Error::not_found(format!("{login} has no device {id}: see `cloudsync device list`"))),
    }
}

/// Shortens a device's lifetime; never extends it. Invalidates its session tokens, which might outlive the
/// new expiry.
pub(super) fn expire(
    draft: &mut Draft<'_>,
    login: &Login,
    id: DeviceId,
    expires: Millis,
) -> Result<PeopleChanged, Failure> {
    let row = owned_device(draft, login, id)?;
    let expires = row.expires.map_or(expires, |before| before.min(expires));
    draft.put(key::of_device(id), &DeviceRow { expires: Some(expires), ..row });
    Ok(PeopleChanged { about: vec![About::Device(id)], ..PeopleChanged::default() })
}

/// Revokes all devices, optionally keeping one. Links are revoked only if none is kept, so a password change
/// leaves them working.
pub(super) fn remove_others(
    draft: &mut Draft<'_>,
    login: &Login,
    keep: Option<DeviceId>,
) -> Result<Vec<About>, Halt> {
    let gone: Vec<DeviceId> = ids(draft, login)?.into_iter().filter(|id| Some(*id) != keep).collect();
    let mut about: Vec<About> = gone.into_iter().map(|id| forget(draft, login, id)).collect();
    if keep.is_none() {
        about.extend(shared_link::remove_all(draft, login)?);
    }
    // Publish even if nothing was removed: an earlier attempt may not have reached every node.
    about.push(About::Account(login.clone()));
    Ok(about)
}

/// Notes that all present devices are from before a reset of the password.
pub(super) fn note_reset(draft: &mut Draft<'_>, login: &Login) -> Result<(), Halt> {
    for id in ids(draft, login)? {
        let row = CredentialRow { predates_reset: true, ..origins::of(draft, id)? };
        draft.put(key::of_credential(id), &row);
    }
    Ok(())
}

/// Revokes what a temporary password may have let in, since somebody else knew it.
pub(super) fn remove_since_reset(
    draft: &mut Draft<'_>,
    login: &Login,
    keep: Option<DeviceId>,
) -> Result<Vec<About>, Halt> {
    let mut about = Vec::new();
    for id in ids(draft, login)?.into_iter().filter(|id| Some(*id) != keep) {
        let mut is_older = false;
        for maker in origins::lineage(draft, id)? {
            is_older |= origins::of(draft, maker)?.predates_reset;
        }
        about.extend((!is_older).then(|| forget(draft, login, id)));
    }
    // Publish even if nothing was removed: an earlier attempt may not have reached every node.
    about.push(About::Account(login.clone()));
    Ok(about)
}

fn forget(draft: &mut Draft<'_>, login: &Login, id: DeviceId) -> About {
    draft.delete(key::of_device(id));
    draft.delete(key::of_credential(id));
    draft.delete(key::of_device_of(login, id));
    draft.delete(key::of_subscription(login, id));
    if draft.at.level >= proto::command::LEVEL_NEWEST {
        draft.delete(key::of_known(id));
    }
    About::Device(id)
}
