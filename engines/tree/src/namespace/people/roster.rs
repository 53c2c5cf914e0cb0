//! Profiles of accounts and groups, and what a directory may change: only its own, and never by deleting (I-ROSTER).

use kv::{Order, Read};
use proto::accounts::AccountState;
use proto::command::LEVEL_NEWEST;
use proto::directory::{has_beginnings, words};
use proto::groups::{GroupChange, gives_power};
use proto::organisation::ProfileEdit;
use proto::people::{AccountEdit, NewAccount, PeopleChanged};
use proto::revocations::About;
use proto::roster::{
    AccountKind, AccountProfile, DirectoryFeed, DirectorySource, GroupEntry, GroupProfile, PeopleFilter,
    PeopleSelection, PersonEntry, PersonPage, PersonRecord,
};
use types::{Error, Login, Millis, Principal, Result, TenantId};

use super::link::{LinkRow, of_link};
use super::row::{AccountRow, MemberRow, StandingRow};
use super::{account, group, key, provider};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::{ACCOUNT_PAGE_COUNT_MAX, OFFER_COUNT_MAX, PEOPLE_SCAN_COUNT_MAX};
use crate::namespace::read::client_read;
use crate::namespace::row::{Pointer, bad_key};
use crate::row::{load, scan_page};

/// An audit event's action and detail.
pub(super) type Deed = (&'static str, String);

pub(super) fn profile(state: &dyn Read, login: &Login) -> Result<AccountProfile, Halt> {
    Ok(load(state, &key::of_profile(login))?.unwrap_or_default())
}

fn record(state: &dyn Read, login: &Login, row: AccountRow) -> Result<PersonRecord, Halt> {
    let standing: StandingRow = load(state, &key::of_standing(login))?.unwrap_or_default();
    let (has_password, is_proved) = (!row.password.is_empty(), standing.has_proved(&row.email));
    let mut record = PersonRecord::new(account::describe(state, login, row)?, profile(state, login)?);
    (record.has_password, record.is_email_proved) = (has_password, is_proved);
    record.is_guest = account::is_guest(state, login)?;
    (record.invited_by, record.is_pending) = (standing.invited_by, standing.is_pending);
    let link: LinkRow = load(state, &of_link(login))?.unwrap_or_default();
    (record.is_linked, record.is_suspended) = (link.subject.is_some(), link.is_suspended);
    record.returned = types::Millis(load(state, &key::of_returned(login))?.unwrap_or(0));
    Ok(record)
}

/// `NotFound` if there is no such account.
pub fn person(state: &dyn Read, login: &Login) -> Result<PersonRecord> {
    client_read(|| Ok(record(state, login, AccountRow::find(state, login)?)?))
}

/// Accounts of this partition, in the order of their logins.
pub fn list_people(state: &dyn Read, selection: &PeopleSelection) -> Result<PersonPage> {
    client_read(|| {
        let mut page = PersonPage::default();
        match selection {
            PeopleSelection::Logins(logins) => {
                for login in logins {
                    let row = load(state, &key::of_account(login))?;
                    page.0.extend(row.map(|row| record(state, login, row)).transpose()?);
                }
            }
            PeopleSelection::Page(filter) => fill(state, filter, &mut page)?,
        }
        Ok(page)
    })
}

fn fill(state: &dyn Read, filter: &PeopleFilter, page: &mut PersonPage) -> Result<(), Failure> {
    let limit = Some(filter.limit as usize).filter(|limit| (1..ACCOUNT_PAGE_COUNT_MAX).contains(limit));
    let (limit, wanted) = (limit.unwrap_or(ACCOUNT_PAGE_COUNT_MAX), words(&filter.text));
    let (mut logins, mut more) = (Vec::new(), false);
    if wanted.is_empty() {
        let (start, end) = key::listed(filter.after.as_ref());
        let is_plain = filter.kind.is_none_or(|kind| kind == AccountKind::Person) && !filter.only_guests;
        let count = if is_plain { limit * 2 } else { PEOPLE_SCAN_COUNT_MAX };
        more = scan_page(state, (&start, &end, Order::Forward), count, |key, _| {
            logins.push(
                key::last_name(key)
                    .and_then(|name| Login::parse(name).ok())
                    .ok_or_else(bad_key::<Pointer>)?,
            );
            Ok(())
        })?;
    } else {
        let found = super::directory::candidates(state, &filter.text)?;
        logins.extend(found.into_iter().filter(|login| Some(login) > filter.after.as_ref()));
    }
    for login in logins {
        if page.0.len() == limit {
            return Ok(());
        }
        page.1 = Some(login.clone());
        if (filter.only_guests && !account::is_guest(state, &login)?)
            || filter.kind.is_some_and(|kind| profile(state, &login).is_ok_and(|it| it.kind != kind))
        {
            continue;
        }
        let row = AccountRow::find(state, &login)?;
        if wanted.is_empty()
            || has_beginnings(&words(&format!("{} {login} {}", row.name, row.email)), &wanted)
        {
            page.0.push(record(state, &login, row)?);
        }
    }
    page.1 = page.1.take().filter(|_| more);
    Ok(())
}

fn is_same(one: Option<&DirectorySource>, other: Option<&DirectorySource>) -> bool {
    one.map(|it| (it.feed, &it.id)) == other.map(|it| (it.feed, &it.id))
}

/// A directory enables only whom it has disabled itself. Somebody whom SCIM has deleted and creates again stays suspended until
/// their subject signs in, since a provider may give an `externalId` twice.
pub(super) fn provision(
    draft: &mut Draft<'_>,
    tenant: TenantId,
    entry: PersonEntry,
    password: String,
) -> Result<(PeopleChanged, Deed), Failure> {
    let PersonEntry { login, is_new, user_name, name, email, quota, source } = entry;
    let is_created = is_new && !is_same(profile(draft, &login)?.source.as_ref(), Some(&source));
    if is_created {
        let new = NewAccount {
            login: login.clone(),
            tenant,
            name: name.clone(),
            email: email.clone(),
            password: password.clone(),
            quota,
        };
        account::create(draft, new, None)?;
        if source.feed != DirectoryFeed::List {
            draft.put(of_link(&login), &LinkRow { open: Millis(u64::MAX), ..LinkRow::default() });
        }
    }
    let known = record(draft, &login, AccountRow::find(draft, &login)?)?;
    let is_own = is_created || is_same(known.profile.source.as_ref(), Some(&source));
    if known.info.tenant != tenant || !(is_own || known.may_be_adopted(source.feed, &email)) {
        return refuse(Error::exists(format!("the account {login} does not belong to {}", source.feed)));
    }
    let was_gone = known.profile.source.as_ref().is_some_and(|old| old.is_gone);
    let needs_subject = source.feed == DirectoryFeed::Scim && draft.at.level >= LEVEL_NEWEST;
    if needs_subject && is_own && was_gone && !source.is_gone {
        provider::lapse(draft, &login)?;
    }
    let state = match (known.info.state, source.is_active()) {
        (AccountState::Active, false) => Some(AccountState::Disabled),
        // Or a sign-in through the provider would bring them back.
        (AccountState::Disabled, false) if known.is_suspended => Some(AccountState::Disabled),
        (AccountState::Disabled, true) if known.profile.is_disabled_by_source => Some(AccountState::Active),
        _ => None,
    };
    let mut edits = vec![AccountEdit::Describe { name: Some(name), email: Some(email.clone()) }];
    edits.extend(
        (source.feed != DirectoryFeed::List || is_created || known.info.email != email)
            .then_some(AccountEdit::Prove(email)),
    );
    // A repeated command brings the only password that its caller will see.
    let is_repeated = is_new && !is_created && known.info.signed_in.is_none() && !password.is_empty();
    edits.extend(is_repeated.then_some(AccountEdit::SetPassword { hash: password, is_temporary: true }));
    edits.extend(quota.filter(|_| !is_created).map(|quota| AccountEdit::SetQuota(Some(quota))));
    edits.extend((known.is_guest && source.feed != DirectoryFeed::List).then_some(AccountEdit::Promote));
    edits.extend(state.map(AccountEdit::SetState));
    let mut changed = account::edit(draft, &login, edits)?;
    let waits =
        needs_subject && state == Some(AccountState::Active) && provider::suspend_if_lapsed(draft, &login)?;
    if changed.about.is_empty() && (!source.is_active() || known.is_guest) && !is_created {
        changed.about.push(About::Account(login.clone()));
    }
    let mut profile = profile(draft, &login)?;
    profile.is_disabled_by_source |= state == Some(AccountState::Disabled);
    profile.user_name = if user_name == login.as_str() { String::new() } else { user_name };
    let detail = format!("{} {}", source.feed, profile.user_name).trim().to_owned();
    profile.source = Some(source);
    draft.put(key::of_profile(&login), &profile);
    let action = match state {
        _ if is_created => "account.create",
        _ if waits => "account.describe",
        Some(AccountState::Active) => "account.enable",
        Some(_) => "account.disable",
        None => "account.describe",
    };
    Ok((changed, (action, detail)))
}

/// Creates an account without a password. Its creation can be repeated.
pub(super) fn create_owner(draft: &mut Draft<'_>, new: NewAccount, kind: AccountKind) -> Result<(), Failure> {
    let (login, mut profile) = (new.login.clone(), profile(draft, &new.login)?);
    let is_this = |row: AccountRow| {
        (row.name, row.tenant, row.state) == (new.name.clone(), new.tenant, AccountState::Active)
    };
    if profile.kind == kind && load(draft, &key::of_account(&login))?.is_some_and(is_this) {
        return Ok(());
    }
    account::create(draft, new, None)?;
    profile.kind = kind;
    draft.put(key::of_profile(&login), &profile);
    Ok(())
}

/// Returns what to audit, if anything.
pub(super) fn edit_profile(
    draft: &mut Draft<'_>,
    login: &Login,
    edit: ProfileEdit,
) -> Result<Option<Deed>, Failure> {
    let PersonRecord { info, mut profile, .. } = record(draft, login, AccountRow::find(draft, login)?)?;
    let mut deed = None;
    match edit {
        ProfileEdit::Rename(name) => {
            if let Some(source) = profile.source.as_ref().filter(|it| it.feed != DirectoryFeed::List) {
                return refuse(
                    Error::conflict(format!("{login} comes from {}: rename them there", source.feed))
                        .because(types::reason::from_directory()),
                );
            }
            deed = Some(("account.rename", name.clone()));
            profile.user_name = if name == login.as_str() { String::new() } else { name };
        }
        ProfileEdit::Folder(folder) => profile.folder = Some(folder),
        ProfileEdit::Placed(folder) => {
            profile.placed.retain(|other| *other != folder);
            profile.placed.insert(0, folder);
            profile.placed.truncate(OFFER_COUNT_MAX * 2);
        }
        ProfileEdit::DefaultQuota(limit) if profile.follows_default(info.quota) => {
            account::set_quota(draft, login, info.home, limit)?;
            profile.default_quota = limit;
        }
        ProfileEdit::DefaultQuota(_) => {}
    }
    draft.put(key::of_profile(login), &profile);
    Ok(deed)
}

/// A directory never takes over a group, since its members would gain that group's access.
pub(super) fn provision_group(
    draft: &mut Draft<'_>,
    tenant: TenantId,
    entry: GroupEntry,
    by: &str,
) -> Result<(PeopleChanged, Deed), Failure> {
    let GroupEntry { group: name, is_new, profile, add, remove } = entry;
    let (at, source) = (key::of_group_profile(tenant, &name), profile.source.as_ref());
    let old: GroupProfile = load(draft, &at)?.unwrap_or_default();
    let is_own = is_same(old.source.as_ref(), source) && group::find_group(draft, tenant, &name)?.is_some();
    let is_created = is_new && !(is_own && source.is_some());
    if source.is_some() && gives_power(&name) {
        return refuse(Error::exists(format!("the group name {name} is reserved")));
    }
    if is_created {
        group::change(draft, tenant, &name, GroupChange::Create, by)?;
    } else if !is_own {
        return refuse(match old.source {
            Some(source) => {
                Error::conflict(format!("the group {name} comes from {}: change it there", source.feed))
                    .because(types::reason::from_directory())
            }
            None => Error::not_found(format!("there is no such group {name}")),
        });
    }
    let by = source.map_or(by, |source| source.feed.grantor());
    let counts = [('+', &add), ('-', &remove)].into_iter().filter(|(_, members)| !members.is_empty());
    let counts = counts
        .map(|(sign, members)| format!(" {sign} {}", group::detail(&GroupChange::Remove(members.clone()))));
    let detail = profile.label.clone() + &String::from_iter(counts);
    let mut changed = PeopleChanged::default();
    let member =
        |draft: &Draft<'_>, who: &Principal| load::<MemberRow>(draft, &key::of_member(tenant, &name, who));
    for who in remove {
        if member(draft, &who)?.is_none_or(|row| row.by == by) {
            changed
                .about
                .extend(group::change(draft, tenant, &name, GroupChange::Remove(vec![who]), by)?.about);
        }
    }
    for who in add {
        if member(draft, &who)?.is_some() {
            changed.results.push(Ok(()));
            changed.about.extend(About::of(tenant, &who));
            continue;
        }
        let done = group::change(
            draft,
            tenant,
            &name,
            GroupChange::Add { members: vec![who], as_managers: false },
            by,
        )?;
        changed.results.extend(done.results);
        changed.about.extend(done.about);
    }
    draft.put(at, &profile);
    Ok((changed, (if is_created { "group.create" } else { "group.change" }, detail)))
}
