//! Accounts. Each is created with a home, and its name is never reused.

use kv::{Order, Read};
use proto::accounts::{AccountInfo, AccountPage, AccountState, login_slot};
use proto::command::LEVEL_KEEP;
use proto::command::{LEVEL_PROVIDERS, LEVEL_TEAMS};
use proto::people::{AccountEdit, NewAccount, PeopleChanged};
use proto::revocations::About;
use proto::roster::AccountProfile;
use types::{Error, Login, Millis, NamespaceId, Result, TenantId};

use super::access::quota;
use super::row::{AccountRow, QuotaLeaseRow, StandingRow};
use super::{access, device, directory, key, link, quota_lease, shared_link};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::ACCOUNT_PAGE_COUNT_MAX;
use crate::namespace::new::add_namespace;
use crate::namespace::protection::gate::{self, Loss};
use crate::namespace::read::client_read;
use crate::namespace::row::{Pointer, bad_key};
use crate::row::{load, scan_page};

/// An account including its credentials. Never leaves the metadata service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Account {
    /// The non-secret details.
    pub info: AccountInfo,
    /// Hash of the password, in the PHC string format. Empty if there is none.
    pub password: String,
    /// The password was assigned to the user, so another person knows it.
    pub is_temporary: bool,
    /// Two-factor authentication state, if enabled.
    pub codes: Option<proto::people::Codes>,
    /// Failed password attempts since the last success.
    pub failures: u32,
    /// Time of the last failure.
    pub failed: Millis,
}

/// Looks up an account by login; `NotFound` when there is none.
pub fn account(state: &dyn Read, login: &Login) -> Result<Account> {
    client_read(|| {
        let row = AccountRow::find(state, login)?;
        let AccountRow { password, is_temporary, codes, failures, failed, .. } = row.clone();
        Ok(Account { info: describe(state, login, row)?, password, is_temporary, codes, failures, failed })
    })
}

/// The tenant of an account that can be used; `None` when there is none.
pub fn find_tenant(state: &dyn Read, login: &Login) -> Result<Option<TenantId>> {
    client_read(|| {
        let row: Option<AccountRow> = load(state, &key::of_account(login))?;
        Ok(row.filter(|row| !matches!(row.state, AccountState::Deleted(_))).map(|row| row.tenant))
    })
}

/// A page of the partition's accounts.
pub fn list_accounts(state: &dyn Read, after: Option<&Login>) -> Result<AccountPage> {
    client_read(|| {
        let (start, end) = key::listed(after);
        let mut logins = Vec::new();
        let more = scan_page(state, (&start, &end, Order::Forward), ACCOUNT_PAGE_COUNT_MAX, |key, _| {
            let login = key::last_name(key).and_then(|name| Login::parse(name).ok());
            logins.push(login.ok_or_else(bad_key::<Pointer>)?);
            Ok(())
        })?;
        let describe = |login: &Login| -> Result<AccountInfo, Failure> {
            Ok(describe(state, login, AccountRow::find(state, login)?)?)
        };
        let accounts = logins.iter().map(describe).collect::<Result<_, _>>()?;
        Ok(AccountPage { accounts, next: logins.pop().filter(|_| more) })
    })
}

pub(super) fn describe(state: &dyn Read, login: &Login, row: AccountRow) -> Result<AccountInfo, Halt> {
    let AccountRow { tenant, name, email, state: condition, created, home, codes, signed_in, .. } = row;
    Ok(AccountInfo {
        login: login.clone(),
        tenant,
        name,
        email,
        state: condition,
        created,
        home,
        quota: match load::<QuotaLeaseRow>(state, &key::of_quota_lease(login_slot(login), login))? {
            Some(own) => Some(own.limit),
            None => quota(state, home)?,
        },
        has_codes: codes.is_some(),
        recovery_count: codes.map_or(0, |codes| codes.recovery.len() as u32),
        signed_in,
    })
}

pub(super) fn create(
    draft: &mut Draft<'_>,
    new: NewAccount,
    invited_by: Option<Login>,
) -> Result<PeopleChanged, Failure> {
    let NewAccount { login, tenant, name, email, password, quota } = new;
    if load::<AccountRow>(draft, &key::of_account(&login))?.is_some() {
        return refuse(
            Error::exists(format!(
                "the name {login} has already been used, and names are never given twice: choose another"
            ))
            .because(types::reason::login_used_before()),
        );
    }
    let (start, end) = key::accounts_like(&login);
    let mut alike = Vec::new();
    scan_page(draft, (&start, &end, Order::Forward), ACCOUNT_PAGE_COUNT_MAX, |key, _| {
        alike.extend(key::last_name(key).and_then(|name| Login::parse(name).ok()));
        Ok(())
    })?;
    let home =
        add_namespace(draft, login_slot(&login), format!("~{login}"), format!("user/{login}"), tenant)?;
    if invited_by.is_some() && draft.at.level >= LEVEL_KEEP {
        draft.put(key::of_guest(&login), &Pointer);
        set_quota(draft, &login, home, Some(0))?;
    } else if quota.is_some() {
        set_quota(draft, &login, home, quota)?;
    }
    let row = AccountRow {
        tenant,
        name,
        email,
        state: AccountState::Active,
        created: draft.at.time,
        home,
        password,
        is_temporary: true,
        codes: None,
        failures: 0,
        failed: Millis(0),
        signed_in: None,
    };
    draft.put(key::of_account(&login), &row);
    draft.put(key::of_listed(&login), &Pointer);
    if draft.at.level >= LEVEL_TEAMS {
        // An administrator's word counts. A provider's does only for the address that it signs people in by.
        let is_by_provider = row.password.is_empty();
        let is_proved =
            invited_by.is_none() && (!is_by_provider || row.email.eq_ignore_ascii_case(login.as_str()));
        let proved = if is_proved { row.email.to_ascii_lowercase() } else { String::new() };
        let standing = StandingRow { proved, is_pending: invited_by.is_some(), invited_by };
        directory::enter(draft, &login, None, (&row, &standing));
    }
    Ok(PeopleChanged { home: Some(home), alike, ..PeopleChanged::default() })
}

/// Enters an account from before level 11 in the directory, and indexes its links. Returns its standing.
pub(super) fn index(
    draft: &mut Draft<'_>,
    login: &Login,
    is_email_proved: bool,
) -> Result<StandingRow, Failure> {
    if let Some(standing) = load(draft, &key::of_standing(login))? {
        return Ok(standing);
    }
    let row = AccountRow::find(draft, login)?;
    let proved = if is_email_proved { row.email.to_ascii_lowercase() } else { String::new() };
    let standing = StandingRow { proved, ..StandingRow::default() };
    directory::enter(draft, login, None, (&row, &standing));
    shared_link::index_all(draft, login)?;
    Ok(standing)
}

/// Sets the quota across everything the account owns. Below the required feature level it covers only the
/// home.
pub(super) fn set_quota(
    draft: &mut Draft<'_>,
    login: &Login,
    home: NamespaceId,
    limit: Option<u64>,
) -> Result<(), Failure> {
    if draft.at.level < LEVEL_PROVIDERS {
        return super::access::set_quota(draft, home, limit);
    }
    super::access::set_quota(draft, home, None)?;
    Ok(quota_lease::set_limit(draft, login, limit)?)
}

pub(super) fn is_guest(state: &dyn Read, login: &Login) -> Result<bool, Halt> {
    Ok(load::<Pointer>(state, &key::of_guest(login))?.is_some())
}

/// A quota that an administrator has given to the guest stays.
fn promote(draft: &mut Draft<'_>, login: &Login, row: &AccountRow) -> Result<(), Failure> {
    if is_guest(draft, login)? && describe(draft, login, row.clone())?.quota == Some(0) {
        set_quota(draft, login, row.home, None)?;
    }
    draft.delete(key::of_guest(login));
    Ok(())
}

fn change_profile(
    draft: &mut Draft<'_>,
    login: &Login,
    change: impl FnOnce(&mut AccountProfile),
) -> Result<(), Halt> {
    let old: AccountProfile = load(draft, &key::of_profile(login))?.unwrap_or_default();
    let mut new = old.clone();
    change(&mut new);
    if new != old && draft.at.level >= LEVEL_KEEP {
        draft.put(key::of_profile(login), &new);
    }
    Ok(())
}

pub(super) fn edit(
    draft: &mut Draft<'_>,
    login: &Login,
    edits: Vec<AccountEdit>,
) -> Result<PeopleChanged, Failure> {
    let mut row = AccountRow::find(draft, login)?;
    let concerns_directory = |edit: &AccountEdit| {
        matches!(edit, AccountEdit::Describe { .. } | AccountEdit::Prove(_) | AccountEdit::Reclaim)
    };
    let before = match draft.at.level >= LEVEL_TEAMS && edits.iter().any(concerns_directory) {
        true => Some((row.clone(), index(draft, login, false)?)),
        false => None,
    };
    let mut standing = before.as_ref().map(|(_, standing)| standing.clone()).unwrap_or_default();
    let mut changed = PeopleChanged::default();
    for edit in edits {
        match edit {
            AccountEdit::Describe { name, email } => {
                row.name = name.unwrap_or(row.name);
                row.email = email.unwrap_or(row.email);
            }
            AccountEdit::SetPassword { hash, is_temporary } => {
                (row.password, row.is_temporary, row.failures) = (hash, is_temporary, 0);
            }
            AccountEdit::SignOut { keep } => changed.about.extend(device::remove_others(draft, login, keep)?),
            AccountEdit::NoteReset => device::note_reset(draft, login)?,
            AccountEdit::SignOutSinceReset { keep } => {
                changed.about.extend(device::remove_since_reset(draft, login, keep)?);
            }
            AccountEdit::SignOutIfUsed => {
                let is_used = row.signed_in.is_some() || !device::ids(draft, login)?.is_empty();
                changed.about.extend(match is_used {
                    true => device::remove_others(draft, login, None)?,
                    false => vec![About::Account(login.clone())],
                });
            }
            AccountEdit::SetQuota(limit) => {
                set_quota(draft, login, row.home, limit)?;
                change_profile(draft, login, |profile| profile.has_own_quota = true)?;
            }
            AccountEdit::SetState(state) => {
                if let AccountState::Deleted(until) = row.state
                    && until < draft.at.time
                {
                    return refuse(
                        Error::conflict(format!("{login} was permanently deleted: create another account"))
                            .because(types::reason::account_deleted()),
                    );
                }
                if matches!(state, AccountState::Deleted(_)) {
                    gate::clear(draft, Loss::Account(login))?;
                }
                let is_back = row.state != AccountState::Active && state == AccountState::Active;
                row.state = state;
                let was_suspended = link::forget_suspension(draft, login)?;
                if is_back && !was_suspended && draft.at.level >= proto::command::LEVEL_NEWEST {
                    let now = draft.at.time.0;
                    draft.put(key::of_returned(login), &now);
                }
                change_profile(draft, login, |profile| profile.is_disabled_by_source = false)?;
                if state != AccountState::Active {
                    changed.about.push(About::Account(login.clone()));
                }
            }
            AccountEdit::LeaveDirectory => change_profile(draft, login, |profile| {
                (profile.source, profile.is_disabled_by_source) = (None, false);
            })?,
            AccountEdit::LeaveProvider => {
                if link::forget_suspension(draft, login)? && row.state == AccountState::Disabled {
                    row.state = AccountState::Active;
                }
                draft.delete(link::of_link(login));
            }
            AccountEdit::Promote => promote(draft, login, &row)?,
            AccountEdit::SetCodes(codes) => row.codes = codes,
            AccountEdit::UseCode(code) => row.use_code(code)?,
            AccountEdit::CountFailure => {
                (row.failures, row.failed) = (row.failures.saturating_add(1), draft.at.time);
            }
            AccountEdit::Prove(address) => {
                standing.proved = address.to_ascii_lowercase();
                standing.is_pending &= standing.proved != login.as_str();
            }
            AccountEdit::Reclaim => {
                (row.codes, row.email) = (None, login.to_string());
                draft.delete(link::of_link(login));
                changed.about.extend(access::revoke_all(draft, row.home)?);
            }
        }
    }
    if let Some((account, old)) = &before {
        directory::enter(draft, login, Some((account, old)), (&row, &standing));
    }
    draft.put(key::of_account(login), &row);
    changed.about.dedup();
    Ok(changed)
}
