//! Accounts, groups and namespace grants.
//!
//! Owns: names are never reused, groups have no cycles, every namespace has an owner, and changes are audited
//! atomically.
//! Knows nothing of: authorization (`access`), password verification.

pub(super) mod access;
mod account;
mod device;
mod device_id;
mod directory;
mod group;
mod hook;
pub(super) mod key;
mod link;
mod marks;
mod provider;
mod push;
pub(super) mod quota_lease;
pub(super) mod row;
mod shared_link;
#[cfg(test)]
mod tests;

use kv::{Order, Read};
use proto::audit::{AuditEvent, AuditPage};
use proto::command::LEVEL_TEAMS;
use proto::hooks::HookChange;
use proto::people::{NewSharedLink, PeopleChange, PeopleChanged, PeopleCommand};
use types::limits::AUDIT_PAGE_COUNT_MAX;
use types::{Login, NamespaceId, Result};

use super::read::{client_read, namespace_row};
use super::sharing;
use crate::draft::Draft;
use crate::failure::{Failure, Halt};
use crate::limits::AUDIT_EVENT_COUNT_MAX;
use crate::row::{load, scan_page};
pub(super) use access::{copy_access, move_reach};
pub use access::{grants, list_access, list_reach, quota, remaining_quota};
pub use account::{Account, account, find_tenant, list_accounts};
pub use device::{Device, device, list_devices};
pub use directory::{find_people, standing};
pub use group::{
    are_members, find_groups, is_manager, list_groups, list_members, membership_dates, memberships,
};
pub use hook::{DueHook, HookId, due_hooks, list_hooks};
pub use link::LinkRow;
pub use marks::marks;
pub use provider::{find_subject, link};
pub use push::{find_subscribers, push_subscription};
pub use quota_lease::{allotted, quota_lease};
use row::AuditRangeRow;
pub use row::{LinkTermsRow, QuotaLeaseRow, SharedLinkRow, StandingRow};
pub use shared_link::{collect_links, link_terms, list_link_uses, list_links, shared_link};

/// Applies a command and audits it. Rejected commands are not audited.
pub fn carry_out(draft: &mut Draft<'_>, command: PeopleCommand) -> Result<PeopleChanged, Failure> {
    let PeopleCommand { actor, change } = command;
    let by = actor.who.clone();
    let Some(change) = apply_unaudited(draft, change, &by)? else { return Ok(PeopleChanged::default()) };
    let mut index = draft.at.index;
    let mut attempt = draft.attempt();
    let (changed, event) = match change {
        PeopleChange::CreateAccount(new) => {
            let event = ("account.create".to_owned(), new.login.to_string(), String::new());
            (account::create(&mut attempt, new, None)?, event)
        }
        PeopleChange::InviteAccount { account, by } => {
            let event = ("account.create".to_owned(), account.login.to_string(), String::new());
            (account::create(&mut attempt, account, Some(by))?, event)
        }
        PeopleChange::EditAccount { login, action, edits } => {
            let changed = account::edit(&mut attempt, &login, edits)?;
            (changed, (action, login.to_string(), String::new()))
        }
        PeopleChange::AddDevice { login, device, code } => {
            let event = ("device.add".to_owned(), login.to_string(), device.name.clone());
            (device::add(&mut attempt, &login, device, code)?, event)
        }
        PeopleChange::UseDevice(_)
        | PeopleChange::UseLink(_)
        | PeopleChange::Allot { .. }
        | PeopleChange::IndexAccount { .. }
        | PeopleChange::ChangeMarks(_)
        | PeopleChange::ChangePush(_) => {
            unreachable!("it was applied above")
        }
        PeopleChange::CloseFolder(request) => {
            let action = if request.is_closed { "access.close" } else { "access.open" };
            sharing::close(&mut attempt, request)?;
            let target = format!("id:{}", request.namespace);
            (PeopleChanged::default(), (action.to_owned(), target, String::new()))
        }
        PeopleChange::ChangeHooks { namespace, change } => {
            let action = if matches!(change, HookChange::Remove(_)) { "hook.remove" } else { "hook.create" };
            index = hook::next_id(&attempt, namespace)?;
            hook::change(&mut attempt, namespace, change, &by)?;
            (PeopleChanged::default(), (action.to_owned(), format!("id:{namespace}"), String::new()))
        }
        PeopleChange::ExpireDevice { login, device, expires } => {
            let event = ("device.expire".to_owned(), login.to_string(), device.to_string());
            (device::expire(&mut attempt, &login, device, expires)?, event)
        }
        PeopleChange::AddLink { login, link } => {
            add_link(&mut attempt, &login, link, LinkTermsRow::default())?
        }
        PeopleChange::AddLinkWith { login, link, terms, salt, granted } => {
            add_link(&mut attempt, &login, link, LinkTermsRow { terms, salt: Some(salt), granted })?
        }
        PeopleChange::EditLink { link, edit, salt, granted } => {
            let event = ("link.change".to_owned(), link.to_string(), String::new());
            (shared_link::edit(&mut attempt, link, edit, (salt, granted))?, event)
        }
        PeopleChange::RemoveDevice { login, device } => {
            let detail = device.map_or("all".to_owned(), |id| id.to_string());
            (
                device::remove(&mut attempt, &login, device)?,
                ("device.remove".to_owned(), login.to_string(), detail),
            )
        }
        PeopleChange::ChangeGroup { tenant, group, change } => {
            let event = (change.name().to_owned(), format!("group/{group}"), group::detail(&change));
            (group::change(&mut attempt, tenant, &group, change, &by)?, event)
        }
        PeopleChange::ChangeAccess { namespace, changes, until, partly } => {
            let name = audited_name(&attempt, namespace)?;
            let event =
                ("access.change".to_owned(), format!("{name} (id:{namespace})"), access::detail(&changes));
            let changed = access::change(&mut attempt, namespace, changes, until, &by)?;
            if !partly && changed.results.iter().any(Result::is_err) {
                return Ok(PeopleChanged { about: Vec::new(), ..changed });
            }
            (changed, event)
        }
        PeopleChange::SetQuota { namespace, limit } => {
            access::set_quota(&mut attempt, namespace, limit)?;
            let detail = limit.map_or("none".to_owned(), |limit| limit.to_string());
            (PeopleChanged::default(), ("quota.set".to_owned(), format!("id:{namespace}"), detail))
        }
        PeopleChange::Note { action, target, detail } => (PeopleChanged::default(), (action, target, detail)),
        PeopleChange::Provider(change) => match provider::change(&mut attempt, change, &by)? {
            (changed, Some((action, target, detail))) => (changed, (action.to_owned(), target, detail)),
            (changed, None) => {
                let changes = attempt.into_changes();
                draft.absorb(changes);
                return Ok(PeopleChanged { index, ..changed });
            }
        },
    };
    let (action, target, detail) = event;
    append_audit_event(&mut attempt, AuditEvent { time: draft.at.time, actor, action, target, detail })?;
    let changes = attempt.into_changes();
    draft.absorb(changes);
    Ok(PeopleChanged { index, ..changed })
}

/// Creates a link, and returns its audit action, target and detail too.
fn add_link(
    draft: &mut Draft<'_>,
    login: &Login,
    link: NewSharedLink,
    more: LinkTermsRow,
) -> Result<(PeopleChanged, (String, String, String)), Failure> {
    let event =
        ("link.create".to_owned(), login.to_string(), format!("id:{} {}", link.target.namespace, link.name));
    Ok((shared_link::add(draft, login, link, more)?, event))
}

/// What the audit log calls a namespace.
fn audited_name(draft: &Draft<'_>, namespace: NamespaceId) -> Result<String, Failure> {
    let row = namespace_row(draft, namespace)?;
    let folder = if draft.at.level >= LEVEL_TEAMS { sharing::name_at(draft, row.root)? } else { None };
    Ok(folder.unwrap_or(row.name))
}

/// Applies changes that are not audited because they are too frequent or internal. Returns any other change.
fn apply_unaudited(
    draft: &mut Draft<'_>,
    change: PeopleChange,
    by: &str,
) -> Result<Option<PeopleChange>, Failure> {
    match change {
        PeopleChange::UseDevice(id) => device::touch(draft, id)?,
        // Links have their own access log.
        PeopleChange::UseLink(used) => shared_link::note_use(draft, used)?,
        PeopleChange::Allot { login, slot, step } => quota_lease::step(draft, &login, slot, step)?,
        PeopleChange::ChangeHooks { namespace, change: change @ HookChange::Delivered(..) } => {
            hook::change(draft, namespace, change, by)?;
        }
        PeopleChange::ChangePush(request) => push::change(draft, request)?,
        PeopleChange::IndexAccount { login, is_email_proved } => {
            drop(account::index(draft, &login, is_email_proved)?)
        }
        PeopleChange::ChangeMarks(request) => marks::change(draft, request)?,
        other => return Ok(Some(other)),
    }
    Ok(None)
}

/// Appends to the audit log, evicting the oldest event when it is full.
fn append_audit_event(draft: &mut Draft<'_>, event: AuditEvent) -> Result<(), Halt> {
    let mut events: AuditRangeRow = load(draft, &key::of_audit_range())?.unwrap_or_default();
    draft.put(key::of_audit_event(events.next), &event);
    events.next += 1;
    if events.next - events.first > AUDIT_EVENT_COUNT_MAX {
        draft.delete(key::of_audit_event(events.first));
        events.first += 1;
    }
    draft.put(key::of_audit_range(), &events);
    Ok(())
}

/// Lists audit events after a position, or the newest page for `u64::MAX`.
pub fn list_audit_events(state: &dyn Read, after: u64) -> Result<AuditPage> {
    client_read(|| {
        let is_newest = after == u64::MAX;
        let (start, end) =
            (key::of_audit_event(if is_newest { 0 } else { after }), key::of_audit_event(u64::MAX));
        let order = if is_newest { Order::Backward } else { Order::Forward };
        let mut events = Vec::new();
        let more = scan_page(state, (&start, &end, order), AUDIT_PAGE_COUNT_MAX, |key, value| {
            let number = key::last_number(key).ok_or_else(super::row::bad_key::<AuditEvent>)?;
            // The cursor that resumes after this event.
            events.push((number + 1, crate::row::decode(value)?));
            Ok(())
        })?;
        if is_newest {
            events.reverse();
        }
        Ok(AuditPage { events, more: more && !is_newest })
    })
}
