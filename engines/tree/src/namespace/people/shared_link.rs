//! Shared links. They are stored apart from devices.

use kv::{Order, Read};
use proto::accounts::{AccountState, login_slot};
use proto::command::{LEVEL_NEWEST, LEVEL_TEAMS};
use proto::links::{LinkAction, LinkEdit, LinkInfo, LinkScope, LinkTarget, LinkUse, UseLink};
use proto::marks::{Arrival, Marks};
use proto::people::{NewSharedLink, PeopleChanged};
use proto::revocations::About;
use proto::shares::AccessRole;
use types::{DeviceId, Error, Login, Millis, Result, Slot};

use super::device_id::next_device;
use super::row::{AccountRow, LinkTermsRow, SharedLinkRow};
use super::{key, origins};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::{
    COLLECTED_LINK_COUNT_MAX, ENDED_REQUEST_COUNT_MAX, LINK_PAGE_COUNT_MAX, LINK_USE_COUNT_MAX,
    SHARED_LINK_COUNT_MAX,
};
use crate::namespace::key::{owner_of, start_of};
use crate::namespace::read::{client_read, first_in_table};
use crate::namespace::row::{Pointer, bad_key};
use crate::namespace::table::Table;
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

/// A link's terms; `None` if it has not been indexed yet.
pub fn link_terms(state: &dyn Read, id: DeviceId) -> Result<Option<LinkTermsRow>> {
    client_read(|| Ok(load(state, &key::of_link_terms(id))?))
}

/// Whether a link waits for its creator to resume it.
pub fn is_link_paused(state: &dyn Read, id: DeviceId) -> Result<bool> {
    client_read(|| Ok(origins::of(state, id)?.is_paused))
}

/// This partition's links in any of the scopes, each with its creator and terms.
pub fn collect_links(
    state: &dyn Read,
    scopes: &[LinkScope],
) -> Result<Vec<(LinkInfo, Login, Option<LinkTermsRow>)>> {
    client_read(|| {
        let mut ids = Vec::new();
        for scope in scopes {
            if let LinkScope::Id(id) = scope {
                ids.push(*id);
            } else {
                ids.extend(ids_in(state, scope, COLLECTED_LINK_COUNT_MAX)?);
            }
        }
        let mut links = Vec::new();
        for id in ids.into_iter().take(COLLECTED_LINK_COUNT_MAX) {
            let Some(row) = load::<SharedLinkRow>(state, &key::of_shared_link(id))? else { continue };
            let login = row.login.clone();
            links.push((describe(id, row), login, load(state, &key::of_link_terms(id))?));
        }
        Ok(links)
    })
}

/// The ids of a page of this partition's links.
pub fn list_all_links(state: &dyn Read, after: Option<DeviceId>) -> Result<Vec<DeviceId>> {
    client_read(|| {
        let (mut ids, table) = (Vec::new(), Table::SharedLink);
        let mut start = after
            .map_or(start_of(Slot::default(), table), |id| [&key::of_shared_link(id)[..], &[0]].concat());
        while ids.len() < LINK_PAGE_COUNT_MAX
            && let Some(found) = first_in_table(state, start, table)?
        {
            ids.push(DeviceId(owner_of(&found).ok_or_else(bad_key::<SharedLinkRow>)?.0));
            start = [&found[..], &[0]].concat();
        }
        Ok(ids)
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

pub(super) fn ids(state: &dyn Read, login: &Login) -> Result<Vec<DeviceId>, Halt> {
    ids_in(state, &LinkScope::Creator(login.clone()), SHARED_LINK_COUNT_MAX)
}

fn ids_in(state: &dyn Read, scope: &LinkScope, limit: usize) -> Result<Vec<DeviceId>, Halt> {
    let (start, mut ids) = (key::linked(scope), Vec::new());
    scan_page(state, (&start, &kv::prefix_end(&start), Order::Forward), limit, |key, _| {
        ids.push(key::device_of(key).ok_or_else(bad_key::<Pointer>)?);
        Ok(())
    })?;
    Ok(ids)
}

fn index_keys(id: DeviceId, target: LinkTarget, more: &LinkTermsRow) -> Vec<Vec<u8>> {
    let scopes = [LinkScope::Namespace(target.namespace), LinkScope::Item(target.namespace, target.inode)];
    let scopes = scopes.into_iter().chain(more.terms.recipient.clone().map(LinkScope::Recipient));
    scopes.map(|scope| [&key::linked(&scope)[..], &id.0.to_be_bytes()].concat()).collect()
}

fn index(draft: &mut Draft<'_>, id: DeviceId, target: LinkTarget, more: &LinkTermsRow) {
    draft.put(key::of_link_terms(id), more);
    index_keys(id, target, more).iter().for_each(|key| draft.put(key, &Pointer));
}

/// Takes a link out of the index and returns its terms.
fn unindex(draft: &mut Draft<'_>, id: DeviceId, target: LinkTarget) -> Result<Option<LinkTermsRow>, Halt> {
    let more: Option<LinkTermsRow> = load(draft, &key::of_link_terms(id))?;
    if let Some(more) = &more {
        draft.delete(key::of_link_terms(id));
        index_keys(id, target, more).iter().for_each(|key| draft.delete(key));
    }
    Ok(more)
}

/// Indexes a user's links from before level 11. Those that work now keep working.
pub(super) fn index_all(draft: &mut Draft<'_>, login: &Login) -> Result<(), Halt> {
    for id in ids(draft, login)? {
        if let Some(row) = load::<SharedLinkRow>(draft, &key::of_shared_link(id))?
            && load::<LinkTermsRow>(draft, &key::of_link_terms(id))?.is_none()
        {
            index(draft, id, row.target, &LinkTermsRow { granted: draft.at.time, ..LinkTermsRow::default() });
        }
    }
    Ok(())
}

/// Changes a link. Its sessions must sign in again.
pub(super) fn edit(
    draft: &mut Draft<'_>,
    id: DeviceId,
    edit: LinkEdit,
    (salt, granted): (u128, Millis),
) -> Result<PeopleChanged, Failure> {
    let Some(mut row) = load::<SharedLinkRow>(draft, &key::of_shared_link(id))? else {
        return refuse(Error::not_found(format!("there is no link {id}")));
    };
    // All who have sent files hold its address, and were told that nobody else sees them.
    if draft.at.level >= LEVEL_NEWEST
        && row.target.role == AccessRole::Uploader
        && edit.role.is_some_and(|role| role != AccessRole::Uploader)
    {
        return refuse(Error::invalid("a file request cannot show its folder: create another link for that"));
    }
    let new = LinkTermsRow { granted: draft.at.time, ..LinkTermsRow::default() };
    let mut more = unindex(draft, id, row.target)?.unwrap_or(new);
    let LinkEdit { role, password, expires, download_limit, message, target } = edit;
    row.target.role = role.unwrap_or(row.target.role);
    row.password = password.unwrap_or(row.password);
    row.expires = expires.unwrap_or(row.expires);
    row.download_limit = download_limit.unwrap_or(row.download_limit);
    more.terms.message = message.unwrap_or(more.terms.message);
    more.salt = more.salt.or(Some(salt));
    if let Some(target) = target {
        (row.target.namespace, row.target.inode) = target;
        more.granted = granted.max(draft.at.time);
    }
    draft.put(key::of_shared_link(id), &row);
    index(draft, id, row.target, &more);
    Ok(PeopleChanged { about: vec![About::Device(id)], ..PeopleChanged::default() })
}

pub(super) fn add(
    draft: &mut Draft<'_>,
    login: &Login,
    link: NewSharedLink,
    more: LinkTermsRow,
) -> Result<PeopleChanged, Failure> {
    if AccountRow::find(draft, login)?.state != AccountState::Active {
        return refuse(
            Error::denied(format!("the account {login} is disabled: ask an administrator"))
                .because(types::reason::account_disabled()),
        );
    }
    if ids(draft, login)?.len() >= SHARED_LINK_COUNT_MAX {
        return refuse(
            Error::conflict(format!(
                "{login} has {SHARED_LINK_COUNT_MAX} links: remove one with `cloudsync link remove`"
            ))
            .because(types::reason::too_many_links()),
        );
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
    if draft.at.level >= LEVEL_TEAMS {
        index(draft, id, target, &LinkTermsRow { granted: more.granted.max(draft.at.time), ..more });
    }
    Ok(PeopleChanged { device: Some(id), ..PeopleChanged::default() })
}

/// Forgets a link's pause and its makers. The caller records the new ones, as for a link that was just made.
pub(super) fn resume(draft: &mut Draft<'_>, id: DeviceId) -> Result<PeopleChanged, Failure> {
    if load::<SharedLinkRow>(draft, &key::of_shared_link(id))?.is_none() {
        return refuse(Error::not_found(format!("there is no link {id}")));
    }
    draft.delete(key::of_credential(id));
    Ok(PeopleChanged { device: Some(id), ..PeopleChanged::default() })
}

/// Records an access and counts downloads, refusing those over the limit.
pub(super) fn note_use(draft: &mut Draft<'_>, used: UseLink) -> Result<(), Failure> {
    let UseLink { link, action, path, from } = used;
    let Some(mut row) = load::<SharedLinkRow>(draft, &key::of_shared_link(link))? else {
        return refuse(Error::not_found(format!("there is no link {link}")));
    };
    if action == LinkAction::Download {
        proto::links::check_download_limit(row.download_limit, row.download_count).or_else(refuse)?;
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

/// Notes what a user's file request has brought, for their inbox. Call it before the request is removed.
pub(super) fn keep_arrival(draft: &mut Draft<'_>, login: &Login, id: DeviceId) -> Result<(), Halt> {
    if draft.at.level < LEVEL_NEWEST {
        return Ok(());
    }
    let row: Option<SharedLinkRow> = load(draft, &key::of_shared_link(id))?;
    let Some(row) = row.filter(|row| row.login == *login && row.target.role == AccessRole::Uploader) else {
        return Ok(());
    };
    let uses: Vec<LinkUse> = load(draft, &key::of_link_uses(id))?.unwrap_or_default();
    let Some(arrival) = Arrival::of(row.name, row.target.inode, uses) else { return Ok(()) };
    let mut marks: Marks = load(draft, &key::of_marks(login))?.unwrap_or_default();
    marks.arrivals.insert(0, arrival);
    marks.arrivals.truncate(ENDED_REQUEST_COUNT_MAX);
    draft.put(key::of_marks(login), &marks);
    Ok(())
}

/// Revokes a link; `None` unless it belongs to this user.
pub(super) fn remove(draft: &mut Draft<'_>, login: &Login, id: DeviceId) -> Result<Option<About>, Halt> {
    let row: Option<SharedLinkRow> = load(draft, &key::of_shared_link(id))?;
    let Some(row) = row.filter(|row| row.login == *login) else { return Ok(None) };
    unindex(draft, id, row.target)?;
    draft.delete(key::of_shared_link(id));
    draft.delete(key::of_link_uses(id));
    draft.delete(key::of_credential(id));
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
