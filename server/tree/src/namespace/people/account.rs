//! Accounts. Each is created with a home, and its name is never reused.

use kv::{Order, Read};
use proto::accounts::{AccountInfo, AccountPage, AccountState, login_slot};
use proto::command::LEVEL_PROVIDERS;
use proto::people::{AccountEdit, NewAccount, PeopleChanged};
use proto::revocations::About;
use types::{Error, Login, Millis, NamespaceId, Result, TenantId};

use super::access::quota;
use super::row::{AccountRow, QuotaLeaseRow};
use super::{device, key, quota_lease};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::ACCOUNT_PAGE_COUNT_MAX;
use crate::namespace::new::add_namespace;
use crate::namespace::read::client_read;
use crate::namespace::row::{Pointer, bad_key};
use crate::row::{load, scan_page};

/// An account including its credentials. Never leaves the metadata service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Account {
    /// The non-secret details.
    pub info: AccountInfo,
    /// Hash of the password, in the PHC string format.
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

fn describe(state: &dyn Read, login: &Login, row: AccountRow) -> Result<AccountInfo, Halt> {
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

pub(super) fn create(draft: &mut Draft<'_>, new: NewAccount) -> Result<PeopleChanged, Failure> {
    let NewAccount { login, tenant, name, email, password, quota } = new;
    if load::<AccountRow>(draft, &key::of_account(&login))?.is_some() {
        return refuse(Error::exists(format!(
            "the name {login} has already been used, and names are never given twice: choose another"
        )));
    }
    let (start, end) = key::accounts_like(&login);
    let mut alike = Vec::new();
    scan_page(draft, (&start, &end, Order::Forward), ACCOUNT_PAGE_COUNT_MAX, |key, _| {
        alike.extend(key::last_name(key).and_then(|name| Login::parse(name).ok()));
        Ok(())
    })?;
    let home =
        add_namespace(draft, login_slot(&login), format!("~{login}"), format!("user/{login}"), tenant)?;
    if quota.is_some() {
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
    Ok(PeopleChanged { home: Some(home), alike, ..PeopleChanged::default() })
}

/// Sets the quota across everything the account owns. Below the required feature level it covers only the
/// home.
fn set_quota(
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

pub(super) fn edit(
    draft: &mut Draft<'_>,
    login: &Login,
    edits: Vec<AccountEdit>,
) -> Result<PeopleChanged, Failure> {
    let mut row = AccountRow::find(draft, login)?;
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
            AccountEdit::SetQuota(limit) => set_quota(draft, login, row.home, limit)?,
            AccountEdit::SetState(state) => {
                if let AccountState::Deleted(until) = row.state
                    && until < draft.at.time
                {
                    return refuse(Error::conflict(format!(
                        "{login} was permanently deleted: create another account"
                    )));
                }
                row.state = state;
                if state != AccountState::Active {
                    changed.about.push(About::Account(login.clone()));
                }
            }
            AccountEdit::SetCodes(codes) => row.codes = codes,
            AccountEdit::UseCode(code) => row.use_code(code)?,
            AccountEdit::CountFailure => {
                (row.failures, row.failed) = (row.failures.saturating_add(1), draft.at.time);
            }
        }
    }
    draft.put(key::of_account(login), &row);
    changed.about.dedup();
    Ok(changed)
}
