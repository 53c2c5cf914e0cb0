//! Shared links. Stored apart from devices, because older clients that list devices do not understand links.

use kv::{Order, Read};
use proto::accounts::{AccountState, login_slot};
use proto::links::{LinkAction, LinkInfo, LinkTarget, LinkUse, UseLink};
use proto::people::{NewSharedLink, PeopleChanged};
use proto::revocations::About;
use types::{DeviceId, Error, Login, Result};

use super::device_id::next_device;
use super::key;
use super::row::{AccountRow, SharedLinkRow};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::{LINK_USE_COUNT_MAX, SHARED_LINK_COUNT_MAX};
use crate::namespace::read::client_read;
use crate::namespace::row::{Pointer, bad_key};
use crate::row::{load, scan_page};

/// Loads a link; `NotFound` if it is unknown or revoked.
pub fn shared_link(state: &dyn Read, id: DeviceId) -> Result<SharedLinkRow> {
    client_read(|| match load(state, &key::of_shared_link(id))? {
        Some(row) => Ok(row),
        None => refuse(Error::not_found(format!("there is no link {id}"))),
    })
}

/// Lists a user's links.
pub fn list_links(state: &dyn Read, login: &Login) -> Result<Vec<LinkInfo>> {
    client_read(|| {
        AccountRow::find(state, login)?;
        let mut links = Vec::new();
        for id in ids(state, login)? {
            links.extend(load(state, &key::of_shared_link(id))?.map(|row| describe(id, row)));
        }
        Ok(links)
    })
}

fn describe(id: DeviceId, row: SharedLinkRow) -> LinkInfo {
    let SharedLinkRow { target, password, name, created, expires, download_limit, download_count, .. } = row;
    let LinkTarget { namespace, inode, is_file, role } = target;
    LinkInfo {
        id,
        namespace,
        inode,
        is_file,
        role,
        has_password: password.is_some(),
        name,
        created,
        expires,
        download_limit,
        download_count,
    }
}

fn ids(state: &dyn Read, login: &Login) -> Result<Vec<DeviceId>, Halt> {
    let (start, end) = key::shared_links_of(login);
    let mut ids = Vec::new();
    scan_page(state, (&start, &end, Order::Forward), SHARED_LINK_COUNT_MAX, |key, _| {
        ids.push(key::device_of(key).ok_or_else(bad_key::<Pointer>)?);
        Ok(())
    })?;
    Ok(ids)
}

pub(super) fn add(
    draft: &mut Draft<'_>,
    login: &Login,
    link: NewSharedLink,
) -> Result<PeopleChanged, Failure> {
    if AccountRow::find(draft, login)?.state != AccountState::Active {
        return refuse(Error::denied(format!("the account {login} is disabled: ask an administrator")));
    }
    if ids(draft, login)?.len() >= SHARED_LINK_COUNT_MAX {
        return refuse(Error::conflict(format!(
            "{login} has {SHARED_LINK_COUNT_MAX} links: remove one with `cloudsync link remove`"
        )));
    }
    let id = next_device(draft, login_slot(login))?;
    let NewSharedLink { hash, target, password, name, expires, download_limit } = link;
    let row = SharedLinkRow {
        login: login.clone(),
        hash,
        target,
        password,
        name,
        created: draft.at.time,
        expires,
        download_limit,
        download_count: 0,
    };
    draft.put(key::of_shared_link(id), &row);
    draft.put(key::of_shared_link_of(login, id), &Pointer);
    Ok(PeopleChanged { device: Some(id), ..PeopleChanged::default() })
}

/// Records an access and counts downloads, refusing those over the limit.
pub(super) fn note_use(draft: &mut Draft<'_>, used: UseLink) -> Result<(), Failure> {
    let UseLink { link, action, path, from } = used;
    let Some(mut row) = load::<SharedLinkRow>(draft, &key::of_shared_link(link))? else {
        return refuse(Error::not_found(format!("there is no link {link}")));
    };
    if action == LinkAction::Download {
        if row.download_limit.is_some_and(|limit| row.download_count >= limit) {
            return refuse(Error::denied(
                "this link has reached its download limit: ask the sender for a new one",
            ));
        }
        row.download_count = row.download_count.saturating_add(1);
        draft.put(key::of_shared_link(link), &row);
    }
    let mut uses: Vec<LinkUse> = load(draft, &key::of_link_uses(link))?.unwrap_or_default();
    uses.push(LinkUse { time: draft.at.time, action, path, from });
    let old = uses.len().saturating_sub(LINK_USE_COUNT_MAX);
    uses.drain(..old);
    draft.put(key::of_link_uses(link), &uses);
    Ok(())
}

/// Lists a link's accesses, oldest first.
pub fn list_link_uses(state: &dyn Read, login: &Login, id: DeviceId) -> Result<Vec<LinkUse>> {
    if id.slot() != login_slot(login) || shared_link(state, id)?.login != *login {
        return Err(Error::not_found(format!("{login} has no link {id}: see `cloudsync link list`")));
    }
    client_read(|| Ok(load(state, &key::of_link_uses(id))?.unwrap_or_default()))
}

/// Revokes a link; `None` unless it belongs to this user.
pub(super) fn remove(draft: &mut Draft<'_>, login: &Login, id: DeviceId) -> Result<Option<About>, Halt> {
    let row: Option<SharedLinkRow> = load(draft, &key::of_shared_link(id))?;
    if row.is_none_or(|row| row.login != *login) {
        return Ok(None);
    }
    draft.delete(key::of_shared_link(id));
    draft.delete(key::of_link_uses(id));
    draft.delete(key::of_shared_link_of(login, id));
    Ok(Some(About::Device(id)))
}

pub(super) fn remove_all(draft: &mut Draft<'_>, login: &Login) -> Result<Vec<About>, Halt> {
    let mut about = Vec::new();
    for id in ids(draft, login)? {
        about.extend(remove(draft, login, id)?);
    }
    Ok(about)
}
