//! Provider identities: account links and provider-managed group memberships.
//!
//! The account's link is authoritative. The reverse mapping from subject to account lives in another slot and
//! is only a hint, which may be stale.

#[cfg(test)]
mod tests;

use bytes::Bytes;
use kv::Read;
use proto::accounts::AccountState;
use proto::groups::GroupChange;
use proto::people::{AccountEdit, NewAccount, PeopleChanged};
use proto::provider::{ProviderChange, Subject};
use proto::revocations::About;
use proto::roster::GroupProfile;
use types::{Error, GroupName, Login, Millis, Principal, Result, TenantId};

use super::link::{LinkRow, SubjectRow, of_link, of_subject};
use super::row::{AccountRow, MemberRow};
use super::{account, group, key};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::namespace::read::client_read;
use crate::row::load;

/// Loads an account's provider link.
pub fn link(state: &dyn Read, login: &Login) -> Result<LinkRow> {
    client_read(|| Ok(load(state, &of_link(login))?.unwrap_or_default()))
}

/// The account that a subject last signed in to.
pub fn find_subject(state: &dyn Read, subject: &Subject) -> Result<Option<Login>> {
    client_read(|| Ok(load::<SubjectRow>(state, &of_subject(subject))?.map(|row| row.login)))
}

/// A change's result, and its audit action, target and detail; `None` if there is nothing to audit.
type Done = (PeopleChanged, Option<(&'static str, String, String)>);

pub(super) fn change(draft: &mut Draft<'_>, change: ProviderChange, by: &str) -> Result<Done, Failure> {
    let nothing = PeopleChanged::default();
    match change {
        ProviderChange::Expect { login, until } => {
            AccountRow::find(draft, &login)?;
            let row: LinkRow = load(draft, &of_link(&login))?.unwrap_or_default();
            draft.put(of_link(&login), &LinkRow { open: until, ..row });
            Ok((nothing, Some(("account.link", login.to_string(), String::new()))))
        }
        ProviderChange::Link { login, subject } => {
            let row: LinkRow = load(draft, &of_link(&login))?.unwrap_or_default();
            if draft.at.time > row.open {
                return refuse(Error::denied(format!(
                    "the account {login} is not open for linking to a provider"
                )));
            }
            let (linked, is_suspended) = (Some(subject.clone()), row.is_suspended);
            draft.put(of_link(&login), &LinkRow { subject: linked, is_suspended, ..LinkRow::default() });
            Ok((nothing, Some(("account.linked", login.to_string(), subject.id))))
        }
        ProviderChange::Create { login, tenant, name, email, subject } => {
            // An empty hash matches no password.
            let (password, quota) = (String::new(), None);
            let new = NewAccount { login: login.clone(), tenant, name, email, password, quota };
            let created = account::create(draft, new, None)?;
            draft.put(of_link(&login), &LinkRow { subject: Some(subject.clone()), ..LinkRow::default() });
            Ok((created, Some(("account.create", login.to_string(), subject.id))))
        }
        // Not audited, since linking the account already is.
        ProviderChange::Remember { subject, login } => {
            draft.put(of_subject(&subject), &SubjectRow { login });
            Ok((nothing, None))
        }
        ProviderChange::Follow { tenant, login, groups } => {
            let who = Principal::User(login);
            let detail = follow(draft, tenant, &who, groups, by)?;
            // Publish even if nothing changed: an earlier attempt may not have been published.
            let about = About::of(tenant, &who).into_iter().collect();
            let event = (!detail.is_empty()).then(|| ("group.follow", who.to_string(), detail));
            Ok((PeopleChanged { about, ..nothing }, event))
        }
        ProviderChange::Confirm { login, renews, token, groups } => {
            confirm(draft, &login, renews, token, groups)
        }
        ProviderChange::Suspend { login, confirmed } => suspend(draft, &login, confirmed),
    }
}

fn confirm(
    draft: &mut Draft<'_>,
    login: &Login,
    renews: Option<Millis>,
    token: Option<Bytes>,
    groups: u64,
) -> Result<Done, Failure> {
    let mut row: LinkRow = load(draft, &of_link(login))?.unwrap_or_default();
    if row.subject.is_none() || renews.is_some_and(|time| time != row.confirmed) {
        return Ok((PeopleChanged::default(), None));
    }
    let is_back = renews.is_none()
        && row.is_suspended
        && AccountRow::find(draft, login)?.state == AccountState::Disabled;
    if is_back {
        account::edit(draft, login, vec![AccountEdit::SetState(AccountState::Active)])?;
        row.is_suspended = false;
    }
    let confirmed = draft.at.time.max(row.confirmed.plus(1));
    draft.put(of_link(login), &LinkRow { confirmed, token, groups, ..row });
    Ok((PeopleChanged::default(), is_back.then(|| ("account.enable", login.to_string(), String::new()))))
}

/// Stands for a confirmation that no longer counts. Unlike 0, it gives no time to sign in.
const LAPSED: Millis = Millis(1);

/// Has a linked account wait for its subject's next sign-in, whatever a directory says meanwhile.
pub(super) fn lapse(draft: &mut Draft<'_>, login: &Login) -> Result<(), Halt> {
    if let Some(LinkRow { subject: subject @ Some(_), .. }) = load::<LinkRow>(draft, &of_link(login))? {
        draft.put(of_link(login), &LinkRow { subject, confirmed: LAPSED, ..LinkRow::default() });
    }
    Ok(())
}

/// Suspends an account that a directory has just enabled, if it waits for its subject. Returns whether it does.
pub(super) fn suspend_if_lapsed(draft: &mut Draft<'_>, login: &Login) -> Result<bool, Failure> {
    Ok(suspend(draft, login, LAPSED)?.1.is_some())
}

/// The confirmation stays as old as it is, so that somebody whom an administrator enables is checked again.
fn suspend(draft: &mut Draft<'_>, login: &Login, confirmed: Millis) -> Result<Done, Failure> {
    let row: LinkRow = load(draft, &of_link(login))?.unwrap_or_default();
    let is_active = AccountRow::find(draft, login)?.state == AccountState::Active;
    if !is_active || row.subject.is_none() || row.confirmed != confirmed {
        return Ok((PeopleChanged::default(), None));
    }
    let changed = account::edit(draft, login, vec![AccountEdit::SetState(AccountState::Disabled)])?;
    draft.put(of_link(login), &LinkRow { is_suspended: true, ..row });
    Ok((changed, Some(("account.disable", login.to_string(), "until the next single sign-on".to_owned()))))
}

/// Synchronizes only provider-granted memberships, and describes the changes.
fn follow(
    draft: &mut Draft<'_>,
    tenant: TenantId,
    who: &Principal,
    named: Vec<GroupName>,
    by: &str,
) -> Result<String, Failure> {
    let mut changes = Vec::new();
    let member = |draft: &Draft<'_>, group: &GroupName| -> Result<Option<MemberRow>, Halt> {
        load(draft, &key::of_member(tenant, group, who))
    };
    for name in group::direct(draft, tenant, who)? {
        let is_ours = member(draft, &name)?.is_some_and(|row| row.by == by);
        if is_ours && !named.contains(&name) && group::find_group(draft, tenant, &name)?.is_some() {
            group::change(draft, tenant, &name, GroupChange::Remove(vec![who.clone()]), by)?;
            changes.push(format!("-{name}"));
        }
    }
    for name in named {
        // A directory's group may have the name of another one by now.
        let profile = load::<GroupProfile>(draft, &key::of_group_profile(tenant, &name))?;
        let is_fed = profile.is_some_and(|profile| profile.source.is_some());
        if is_fed || member(draft, &name)?.is_some() || group::find_group(draft, tenant, &name)?.is_none() {
            continue;
        }
        let add = GroupChange::Add { members: vec![who.clone()], as_managers: false };
        // A user at the membership limit is not added.
        if group::change(draft, tenant, &name, add, by)?.results.iter().all(Result::is_ok) {
            changes.push(format!("+{name}"));
        }
    }
    Ok(changes.join(" "))
}
