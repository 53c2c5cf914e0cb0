//! Accounts, groups and namespace grants.
//!
//! Owns: names are never reused, groups have no cycles, every namespace has an owner, and changes are audited
//! atomically.
//! Knows nothing of: authorization (`access`), password verification.

pub(super) mod access;
mod account;
mod audit;
mod carry;
mod deeds;
mod device;
mod device_id;
mod directory;
pub(super) mod erasure;
mod golden;
mod group;
mod handouts;
mod hook;
mod inbox;
pub(super) mod key;
pub(super) mod known;
mod link;
mod marks;
mod organisation;
mod origins;
mod provider;
mod push;
pub(super) mod quota_lease;
mod roster;
pub(super) mod row;
mod scopes;
mod shared_link;
mod tenant;
#[cfg(test)]
mod tests;

use proto::accounts::login_slot;
use proto::audit::{Actor, AuditEvent};
use proto::command::{LEVEL_KEEP, LEVEL_TEAMS};
use proto::holds::ChangeHold;
use proto::hooks::HookChange;
use proto::known::KnownChange;
use proto::links::LinkEdit;
use proto::people::{CodeUsed, NewDevice};
use proto::people::{NewSharedLink, PeopleChange, PeopleChanged, PeopleCommand};
use proto::protection::{AlarmChange, ErasureStep, LegalHold, SetLegalHold};
use proto::shares::CloseFolder;
use proto::sharing::SharingChange;
use types::{DeviceId, Login, Millis, NamespaceId, Principal, Result};

use super::protection::{alarm, legal_hold};
use super::read::namespace_row;
use super::sharing;
use crate::draft::Draft;
use crate::failure::{Failure, Halt};
pub(super) use access::{copy_access, keep_access, move_reach};
pub use access::{grants, list_access, list_reach, own_quota, quota, remaining_quota};
pub use account::{Account, account, find_tenant, list_accounts};
pub use audit::{
    append_audit_event, count_audit_events, deliver_audit_event, fetch_audit_chain, has_audit_surplus,
    list_audit_events, search_audit, trim_audit,
};
pub use carry::{Erased, Hindsight, Trees, carry, erased};
use deeds::Step;
pub use device::{Device, device, list_devices};
pub(super) use device_id::next_device;
pub use directory::{find_people, standing};
pub use erasure::{erasure_steps, is_erased};
pub use group::{
    are_members, find_groups, is_manager, list_groups, list_members, membership_dates, memberships,
};
pub use handouts::list_handouts;
pub use hook::{DueHook, HookId, due_hooks, list_hooks};
pub use inbox::{due_digests, fetch_inbox, waiting_outboxes};
pub use known::{known_folders, unmigrated_apps, waiting_apps};
pub use link::LinkRow;
pub use marks::marks;
pub use provider::{find_subject, link};
pub use push::{find_subscribers, push_subscription};
pub use quota_lease::{allotted, allotted_to, quota_lease};
pub use roster::{list_people, person};
pub use row::{LinkTermsRow, QuotaLeaseRow, SharedLinkRow, StandingRow};
pub use scopes::{account_scopes, session_scope};
pub use shared_link::{
    collect_links, is_link_paused, link_terms, list_all_links, list_link_uses, list_links, shared_link,
};
pub use tenant::{affiliation, fetch_rules};

/// Applies a command and audits it. Rejected commands are not audited.
pub fn carry_out(draft: &mut Draft<'_>, command: PeopleCommand) -> Result<PeopleChanged, Failure> {
    let PeopleCommand { actor, change } = command;
    let by = actor.who.clone();
    let Some(change) = apply_unaudited(draft, change, &by)? else { return Ok(PeopleChanged::default()) };
    let (mut index, asked) = (draft.at.index, origins::asked(&change));
    let (ended, is_new) = (ending(draft, &change)?, !matches!(change, PeopleChange::ResumeLink(_)));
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
            (account::edit(&mut attempt, &login, edits)?, (action, login.to_string(), String::new()))
        }
        PeopleChange::AddDevice { login, device, code } => add_device(&mut attempt, &login, device, code)?,
        PeopleChange::AddApp(login, device) | PeopleChange::AddToken { login, device, .. } => {
            add_device(&mut attempt, &login, device, None)?
        }
        PeopleChange::ChangeKnown(app, KnownChange::Allow(path)) => {
            (PeopleChanged::default(), known::allow(&mut attempt, &app, path)?)
        }
        PeopleChange::UseDevice(_)
        | PeopleChange::ChangeKnown(..)
        | PeopleChange::UseLink(_)
        | PeopleChange::Allot { .. }
        | PeopleChange::IndexAccount { .. }
        | PeopleChange::ChangeMarks(_)
        | PeopleChange::NoteHandouts(_)
        | PeopleChange::Sharing(
            SharingChange::FoundTeam(_) | SharingChange::Tie { .. } | SharingChange::Name(_),
        )
        | PeopleChange::ChangePush(_) => unreachable!("it was applied above"),
        change @ (PeopleChange::SetLegalHold(_)
        | PeopleChange::ChangeHold(_)
        | PeopleChange::ChangeAlarm { .. }
        | PeopleChange::Erase(..)
        | PeopleChange::NoteReads(..)) => return apply_control(draft, &actor, change),
        PeopleChange::Organise(change) => return organisation::apply(draft, actor, change),
        PeopleChange::Sharing(SharingChange::OpenHistory(namespace, who)) => {
            open_history(&mut attempt, namespace, &who)?
        }
        PeopleChange::CloseFolder(request) => close_folder(&mut attempt, request)?,
        PeopleChange::ChangeHooks { namespace, change } => {
            let action = if matches!(change, HookChange::Remove(_)) { "hook.remove" } else { "hook.create" };
            index = hook::next_id(&attempt, namespace)?;
            hook::change(&mut attempt, namespace, change, &by)?;
            (PeopleChanged::default(), (action.to_owned(), format!("id:{namespace}"), String::new()))
        }
        PeopleChange::AddLink { login, link } => {
            add_link(&mut attempt, &login, link, LinkTermsRow::default())?
        }
        PeopleChange::AddLinkWith { login, link, terms, salt, granted } => {
            add_link(&mut attempt, &login, link, LinkTermsRow { terms, salt: Some(salt), granted })?
        }
        PeopleChange::EditLink { link, edit, salt, granted } => {
            edit_link(&mut attempt, link, edit, (salt, granted))?
        }
        change @ (PeopleChange::ExpireDevice { .. }
        | PeopleChange::RemoveDevice { .. }
        | PeopleChange::EndDevice { .. }
        | PeopleChange::ResumeLink(_)) => change_lifetime(&mut attempt, change)?,
        PeopleChange::ChangeGroup { tenant, group, change } => {
            let event = (change.name().to_owned(), format!("group/{group}"), group::detail(&change));
            (group::change(&mut attempt, tenant, &group, change, &by)?, event)
        }
        PeopleChange::ChangeAccess { namespace, changes, until, partly } => {
            let target = format!("{} (id:{namespace})", audited_name(&attempt, namespace)?);
            let event = ("access.change".to_owned(), target, access::detail(&changes));
            let changed = access::change(&mut attempt, namespace, changes, until, &by)?;
            if !partly && changed.results.iter().any(Result::is_err) {
                return Ok(PeopleChanged { about: Vec::new(), ..changed });
            }
            (changed, event)
        }
        PeopleChange::SetQuota { namespace, limit } => set_quota(&mut attempt, namespace, limit)?,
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
    changed.device.map_or(Ok(()), |id| origins::note(&mut attempt, id, asked))?;
    let made =
        changed.device.filter(|_| is_new).map_or(Ok(None), |id| deeds::of(&attempt, id, Step::Made))?;
    let (action, target, detail) = ended.or(made).unwrap_or(event);
    append_audit_event(&mut attempt, AuditEvent { time: draft.at.time, actor, action, target, detail })?;
    let changes = attempt.into_changes();
    draft.absorb(changes);
    Ok(PeopleChanged { index, ..changed })
}

/// Describes the one credential or link that a change is about to remove.
fn ending(draft: &Draft<'_>, change: &PeopleChange) -> Result<Option<deeds::Deed>, Halt> {
    match change {
        PeopleChange::RemoveDevice { login, device: Some(id) }
        | PeopleChange::EndDevice { login, device: id, .. }
            if id.slot() == login_slot(login) =>
        {
            deeds::of(draft, *id, Step::Ended)
        }
        _ => Ok(None),
    }
}

/// Changes a link, and returns its audit action, target and detail too.
fn edit_link(
    draft: &mut Draft<'_>,
    link: DeviceId,
    edit: LinkEdit,
    more: (u128, Millis),
) -> Result<(PeopleChanged, deeds::Deed), Failure> {
    let changed = shared_link::edit(draft, link, edit, more)?;
    let former = ("link.change".to_owned(), link.to_string(), String::new());
    Ok((changed, deeds::of(draft, link, Step::Changed)?.unwrap_or(former)))
}

/// Applies a change for compliance or protection, which has any number of audit events.
fn apply_control(
    draft: &mut Draft<'_>,
    actor: &Actor,
    change: PeopleChange,
) -> Result<PeopleChanged, Failure> {
    let (mut attempt, mut changed) = (draft.attempt(), PeopleChanged::default());
    let (action, events) = match change {
        PeopleChange::SetLegalHold(SetLegalHold { namespace, reason }) => {
            change_hold(&mut attempt, namespace, (None, reason), actor)?
        }
        PeopleChange::ChangeHold(ChangeHold { namespace, name, reason, .. }) => {
            change_hold(&mut attempt, namespace, (name, reason), actor)?
        }
        PeopleChange::ChangeAlarm { slot, owner, change } => {
            let detail = match &change {
                AlarmChange::Raise(alarm) => {
                    format!("device {} of {}: {} files", alarm.device, alarm.author, alarm.count)
                }
                AlarmChange::Dismiss(device) | AlarmChange::End(device) => format!("device {device}"),
            };
            (alarm::change(&mut attempt, slot, &owner, change)?.to_owned(), vec![(owner, detail)])
        }
        PeopleChange::Erase(login, step) => {
            changed = erasure::apply(&mut attempt, &login, &step, erasure::Occasion::Request)?;
            let detail = match step {
                ErasureStep::Account => Some(String::new()),
                _ if attempt.at.level < LEVEL_KEEP || attempt.change_count() == 0 => None,
                ErasureStep::Namespace(id) => Some(format!("id:{id}")),
                ErasureStep::Memberships(_) => Some("memberships".to_owned()),
                ErasureStep::Comments(file) => Some(format!("comments on file {file}")),
            };
            let event = detail.map(|detail| (login.to_string(), detail));
            ("account.erase".to_owned(), Vec::from_iter(event))
        }
        PeopleChange::NoteReads(action, reads) => (action, reads),
        _ => unreachable!("the caller passes only these"),
    };
    for (target, detail) in events {
        let (time, actor, action) = (attempt.at.time, actor.clone(), action.clone());
        append_audit_event(&mut attempt, AuditEvent { time, actor, action, target, detail })?;
    }
    let changes = attempt.into_changes();
    draft.absorb(changes);
    Ok(PeopleChanged { index: draft.at.index, ..changed })
}

/// Places a hold, or lifts it without a reason. Returns the audit action, and its target and detail.
fn change_hold(
    draft: &mut Draft<'_>,
    id: NamespaceId,
    (name, reason): (Option<String>, Option<String>),
    actor: &Actor,
) -> Result<(String, Vec<(String, String)>), Failure> {
    let target = format!("{} (id:{id})", audited_name(draft, id)?);
    let Some(reason) = reason else {
        return Ok(("hold.lift".to_owned(), vec![(target, legal_hold::lift(draft, id, name)?)]));
    };
    let terms = LegalHold { reason: reason.clone(), by: actor.who.clone(), since: draft.at.time };
    legal_hold::place(draft, id, name.as_deref().unwrap_or(&reason), &terms)?;
    let detail = name.map(|name| format!("{name}: ")).unwrap_or_default() + &reason;
    Ok(("hold.place".to_owned(), vec![(target, detail)]))
}

/// Adds a device, and returns its audit action, target and detail too.
fn add_device(
    draft: &mut Draft<'_>,
    login: &Login,
    device: NewDevice,
    code: Option<CodeUsed>,
) -> Result<(PeopleChanged, (String, String, String)), Failure> {
    let event = ("device.add".to_owned(), login.to_string(), device.name.clone());
    Ok((device::add(draft, login, device, code)?, event))
}

/// Changes how long a credential works, and returns its audit action, target and detail too.
fn change_lifetime(
    draft: &mut Draft<'_>,
    change: PeopleChange,
) -> Result<(PeopleChanged, (String, String, String)), Failure> {
    Ok(match change {
        PeopleChange::ExpireDevice { login, device, expires } => {
            let event = ("device.expire".to_owned(), login.to_string(), device.to_string());
            (device::expire(draft, &login, device, expires)?, event)
        }
        PeopleChange::RemoveDevice { login, device } => {
            let detail = device.map_or("all".to_owned(), |id| id.to_string());
            let event = ("device.remove".to_owned(), login.to_string(), detail);
            (device::remove(draft, &login, device)?, event)
        }
        PeopleChange::EndDevice { login, device, asker } => {
            let event = ("device.remove".to_owned(), login.to_string(), device.to_string());
            (device::end(draft, &login, device, asker)?, event)
        }
        PeopleChange::ResumeLink(link) => {
            (shared_link::resume(draft, link)?, ("link.resume".to_owned(), link.to_string(), String::new()))
        }
        _ => unreachable!("the caller passes only these"),
    })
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

/// Limits a namespace's size, and returns its audit action, target and detail too.
fn set_quota(
    draft: &mut Draft<'_>,
    namespace: NamespaceId,
    limit: Option<u64>,
) -> Result<(PeopleChanged, deeds::Deed), Failure> {
    access::set_quota(draft, namespace, limit)?;
    let detail = limit.map_or("none".to_owned(), |limit| limit.to_string());
    Ok((PeopleChanged::default(), ("quota.set".to_owned(), format!("id:{namespace}"), detail)))
}

/// Closes or opens a folder, and returns its audit action, target and detail too.
fn close_folder(
    draft: &mut Draft<'_>,
    request: CloseFolder,
) -> Result<(PeopleChanged, (String, String, String)), Failure> {
    let action = if request.is_closed { "access.close" } else { "access.open" };
    sharing::close(draft, request)?;
    let target = format!("id:{}", request.namespace);
    Ok((PeopleChanged::default(), (action.to_owned(), target, String::new())))
}

/// Opens a namespace's past to some members, and returns its audit action, target and detail too.
fn open_history(
    draft: &mut Draft<'_>,
    id: NamespaceId,
    who: &[Principal],
) -> Result<(PeopleChanged, (String, String, String)), Failure> {
    access::open_history(draft, id, who)?;
    let target = format!("{} (id:{id})", audited_name(draft, id)?);
    let detail = access::listed(who.iter().map(Principal::to_string));
    Ok((PeopleChanged::default(), ("access.history".to_owned(), target, detail)))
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
        PeopleChange::ChangeKnown(app, change @ (KnownChange::Note(_) | KnownChange::Migrate(_))) => {
            known::change(draft, &app, change)?;
        }
        PeopleChange::NoteHandouts(request) => handouts::note(draft, request)?,
        PeopleChange::ChangeMarks(request) => marks::change(draft, request)?,
        PeopleChange::Sharing(SharingChange::FoundTeam(team)) => sharing::teams::found(draft, team)?,
        PeopleChange::Sharing(SharingChange::Name(name)) => sharing::teams::name(draft, name)?,
        PeopleChange::Sharing(SharingChange::Tie { item, team, people }) => {
            sharing::teams::tie(draft, item, team, &people)
        }
        other => return Ok(Some(other)),
    }
    Ok(None)
}
