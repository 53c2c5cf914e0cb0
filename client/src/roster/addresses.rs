//! Warns of addresses that a plan hands out. An address signs in, receives shares and resets a password.

use std::collections::{BTreeMap, BTreeSet};

use proto::accounts::AccountState;
use proto::roster::DirectoryFeed;

use super::entries::KnownRoster;
use super::steps::PersonStep;

/// One line for each step that gives an address twice, or gives one to an account that was made by hand.
pub(super) fn doubtful_addresses(steps: &[PersonStep], known: &KnownRoster) -> Vec<String> {
    let records = BTreeMap::from_iter(known.people.iter().map(|record| (&record.info.login, record)));
    let record_of = |step: &PersonStep| records.get(&step.entry.login).filter(|_| !step.entry.is_new);
    let keeps_address = |step: &PersonStep| {
        record_of(step).is_some_and(|record| record.info.email.eq_ignore_ascii_case(&step.entry.email))
    };
    let giving_up = steps.iter().filter(|step| !step.entry.is_new && (step.disables || !keeps_address(step)));
    let giving_up = BTreeSet::from_iter(giving_up.map(|step| &step.entry.login));
    let staying = known.people.iter().map(|record| &record.info);
    let staying =
        staying.filter(|info| info.state == AccountState::Active && !giving_up.contains(&info.login));
    let mut holders = BTreeMap::from_iter(staying.map(|info| (info.email.to_ascii_lowercase(), &info.login)));
    let mut warnings = Vec::new();
    for step in steps.iter().filter(|step| !step.entry.source.is_disabled && !keeps_address(step)) {
        let (place, login, address) = (&step.place, &step.entry.login, &step.entry.email);
        if address.is_empty() {
            continue;
        }
        if let Some(other) = holders.insert(address.to_ascii_lowercase(), login) {
            warnings.push(format!(
                "{place}: {other} has the address {address} too, so nobody can share with it: give one of them another"
            ));
        }
        let is_listed = step.entry.source.feed == DirectoryFeed::List;
        if is_listed && record_of(step).is_some_and(|record| record.profile.source.is_none()) {
            warnings.push(format!(
                "{place}: the existing account {login} gets the address {address}, whose owner can then take it over: \
                 check that it is the same person"
            ));
        }
    }
    warnings
}
