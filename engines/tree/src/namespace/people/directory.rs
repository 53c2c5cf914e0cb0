//! The directory: finds accounts by the words of their names, and by the addresses that they have proved.

use std::collections::BTreeSet;

use kv::{Order, Read};
use proto::accounts::AccountState;
use proto::directory::{PeopleQuery, PersonCard, has_beginnings, words};
use proto::roster::{AccountKind, AccountProfile};
use types::limits::SUGGESTION_COUNT_MAX;
use types::{Login, Result, TenantId};

use super::key;
use super::row::{AccountRow, StandingRow};
use crate::draft::Draft;
use crate::failure::Halt;
use crate::limits::{DIRECTORY_SCAN_COUNT_MAX, PEOPLE_MATCH_COUNT_MAX};
use crate::namespace::read::client_read;
use crate::namespace::row::{Pointer, bad_key};
use crate::row::{first_key, load, scan_page};

fn words_of(login: &Login, account: &AccountRow) -> Vec<String> {
    words(&format!("{} {login}", account.name))
}

/// An account's standing; `None` if it is not in the directory yet.
pub fn standing(state: &dyn Read, login: &Login) -> Result<Option<StandingRow>> {
    client_read(|| Ok(load(state, &key::of_standing(login))?))
}

impl StandingRow {
    /// Whether this is the proved address.
    pub fn has_proved(&self, address: &str) -> bool {
        !address.is_empty() && self.proved.eq_ignore_ascii_case(address)
    }
}

fn entries(login: &Login, (account, standing): (&AccountRow, &StandingRow)) -> BTreeSet<Vec<u8>> {
    let by_word = words_of(login, account).into_iter().map(|word| key::word_prefix(account.tenant, &word));
    let by_address = standing.has_proved(&account.email).then(|| key::address_prefix(&standing.proved));
    by_word.chain(by_address).map(|prefix| key::of_entry(&prefix, Some(login))).collect()
}

/// Stores an account's standing, and moves its entries.
pub(super) fn enter(
    draft: &mut Draft<'_>,
    login: &Login,
    old: Option<(&AccountRow, &StandingRow)>,
    new: (&AccountRow, &StandingRow),
) {
    let (before, after) = (old.map(|old| entries(login, old)).unwrap_or_default(), entries(login, new));
    before.difference(&after).for_each(|key| draft.delete(key));
    after.difference(&before).for_each(|key| draft.put(key, &Pointer));
    if old.is_none_or(|(_, standing)| standing != new.1) {
        draft.put(key::of_standing(login), new.1);
    }
}

/// Removes an account's standing and its entries.
pub(super) fn leave(draft: &mut Draft<'_>, login: &Login, old: (&AccountRow, &StandingRow)) {
    entries(login, old).into_iter().chain([key::of_standing(login)]).for_each(|key| draft.delete(key));
}

fn is_team(state: &dyn Read, login: &Login) -> Result<bool, Halt> {
    Ok(load::<AccountProfile>(state, &key::of_profile(login))?.is_some_and(|it| it.kind == AccountKind::Team))
}

/// Finds people in this partition. A search finds only those who can sign in.
pub fn find_people(
    state: &dyn Read,
    tenant: Option<TenantId>,
    query: &PeopleQuery,
) -> Result<Vec<PersonCard>> {
    let (mut wanted, mut limit) = (Vec::new(), SUGGESTION_COUNT_MAX);
    client_read(|| {
        let logins = match query {
            PeopleQuery::Logins(logins) => {
                limit = logins.len();
                logins.clone()
            }
            PeopleQuery::Address(address) => logins_under(
                state,
                &key::of_entry(&key::address_prefix(&address.to_ascii_lowercase()), None),
            )?,
            PeopleQuery::Words(text) => {
                wanted = words(text);
                match wanted.iter().max_by_key(|word| word.len()).zip(tenant) {
                    Some((longest, tenant)) => logins_under(state, &key::word_prefix(tenant, longest))?,
                    None => Vec::new(),
                }
            }
            // The metaserver turns it into a login, since it is noted in another slot.
            PeopleQuery::UserName(_) => Vec::new(),
        };
        let (mut cards, mut seen) = (Vec::new(), BTreeSet::new());
        for login in logins.into_iter().filter(|login| seen.insert(login.clone())) {
            let Some(account) = load::<AccountRow>(state, &key::of_account(&login))? else { continue };
            let has = words_of(&login, &account);
            if tenant.is_none_or(|tenant| tenant == account.tenant)
                && (account.state == AccountState::Active || matches!(query, PeopleQuery::Logins(_)))
                && has_beginnings(&has, &wanted)
                && (matches!(query, PeopleQuery::Logins(_)) || !is_team(state, &login)?)
            {
                cards.push(card(state, login, account)?);
            }
            if cards.len() == limit {
                break;
            }
        }
        Ok(cards)
    })
}

/// The accounts of any tenant that this text may stand for: by its longest word, or as the beginning of an address.
pub(super) fn candidates(state: &dyn Read, text: &str) -> Result<BTreeSet<Login>, Halt> {
    let word = words(text).into_iter().max_by_key(String::len).unwrap_or_default();
    let mut prefixes = vec![key::address_prefix(&text.trim().to_ascii_lowercase())];
    let (mut start, end) = (key::word_prefix(TenantId(0), ""), key::word_prefix(TenantId(u32::MAX), ""));
    while let Some(found) = first_key(state, &start, &end)? {
        let tenant = &found[..end.len()];
        prefixes.push([tenant, word.as_bytes()].concat());
        start = kv::prefix_end(tenant);
    }
    let mut logins = BTreeSet::new();
    for prefix in prefixes {
        scan_page(
            state,
            (&prefix, &kv::prefix_end(&prefix), Order::Forward),
            PEOPLE_MATCH_COUNT_MAX,
            |key, _| {
                logins.insert(
                    key::last_name(key)
                        .and_then(|name| Login::parse(name).ok())
                        .ok_or_else(bad_key::<Pointer>)?,
                );
                Ok(())
            },
        )?;
    }
    Ok(logins)
}

fn card(state: &dyn Read, login: Login, account: AccountRow) -> Result<PersonCard, Halt> {
    let standing: StandingRow = load(state, &key::of_standing(&login))?.unwrap_or_default();
    let is_email_proved = standing.has_proved(&account.email);
    let StandingRow { invited_by, is_pending, .. } = standing;
    let is_guest = load::<Pointer>(state, &key::of_guest(&login))?.is_some();
    Ok(PersonCard { login, name: account.name, invited_by, is_pending, is_email_proved, is_guest })
}

fn logins_under(state: &dyn Read, prefix: &[u8]) -> Result<Vec<Login>, Halt> {
    let mut logins = Vec::new();
    scan_page(
        state,
        (prefix, &kv::prefix_end(prefix), Order::Forward),
        DIRECTORY_SCAN_COUNT_MAX,
        |key, _| {
            logins.push(
                key::last_name(key)
                    .and_then(|name| Login::parse(name).ok())
                    .ok_or_else(bad_key::<Pointer>)?,
            );
            Ok(())
        },
    )?;
    Ok(logins)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_found_as_people_type_them() {
        for (text, want) in [
            ("Ann Miller-Lee", "ann miller lee"),
            ("ÉMILE Müller", "emile muller"),
            ("E\u{301}mile", "emile"),
            ("ann.lee@example.org", "ann lee example org"),
            ("Иван 山田\u{3000}太郎", "иван 山田 太郎"),
            (" \0,", ""),
        ] {
            assert_eq!(words(text).join(" "), want);
        }
    }
}
