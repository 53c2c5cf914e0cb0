//! What the slot of a tenant's groups also keeps: its rules, the guard against a mass removal, and the offers of folders.

use std::collections::BTreeSet;

use kv::{Order, Read};
use proto::organisation::{Affiliation, OfferFolder, OrganisationRules, RemovalCount};
use proto::people::PeopleChanged;
use proto::revocations::About;
use types::limits::REMOVAL_COUNT_DEFAULT;
use types::{Error, Millis, Principal, Result, TenantId};

use super::row::TenantRow;
use super::{group, key};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::{OFFER_COUNT_MAX, REMOVAL_PERIOD_MS};
use crate::namespace::read::client_read;
use crate::namespace::row::{Pointer, bad_key};
use crate::row::{decode, first_key, load, scan_page};

fn row(state: &dyn Read, tenant: TenantId) -> Result<TenantRow, Halt> {
    Ok(load(state, &key::of_tenant_row(tenant))?.unwrap_or_default())
}

/// A tenant's rules, which allow everything until some are set.
pub fn fetch_rules(state: &dyn Read, tenant: TenantId) -> Result<(OrganisationRules, RemovalCount)> {
    client_read(|| Ok(row(state, tenant).map(|row| (row.rules, row.removals))?))
}

/// A principal's groups, with all else that a sign-in needs from this slot.
pub fn affiliation(state: &dyn Read, tenant: TenantId, who: &Principal) -> Result<Affiliation> {
    let groups = Vec::from_iter(group::memberships(state, tenant, who)?.into_iter().map(|found| found.group));
    let dates = if groups.is_empty() { Vec::new() } else { group::membership_dates(state, tenant, who)? };
    let dates = std::collections::BTreeMap::from_iter(dates);
    let joined =
        groups.iter().map(|group| dates.get(group).copied().unwrap_or(types::Millis(u64::MAX))).collect();
    client_read(|| {
        let (all, mut offers) = (key::offers(tenant, None), BTreeSet::new());
        if first_key(state, &all, &kv::prefix_end(&all))?.is_some() {
            for who in groups.iter().cloned().map(Principal::Group).chain([who.clone()]) {
                let start = key::offers(tenant, Some(&who));
                scan_page(
                    state,
                    (&start, &kv::prefix_end(&start), Order::Forward),
                    OFFER_COUNT_MAX,
                    |key, _| {
                        offers.insert(key::reached(key).ok_or_else(bad_key::<Pointer>)?);
                        Ok(())
                    },
                )?;
            }
        }
        let offers = offers.into_iter().take(OFFER_COUNT_MAX).collect();
        Ok(Affiliation { groups, joined, rules: row(state, tenant)?.rules, offers })
    })
}

/// A repeated command publishes its revocations again, in case the first attempt did not.
pub(super) fn set_rules(
    draft: &mut Draft<'_>,
    tenant: TenantId,
    mut rules: OrganisationRules,
) -> Result<PeopleChanged, Failure> {
    let old = row(draft, tenant)?;
    let base = std::mem::replace(&mut rules.changed, old.rules.changed);
    if rules == old.rules {
        let about = proto::organisation::concerned(&rules, &OrganisationRules::default(), tenant);
        return Ok(PeopleChanged { about, ..PeopleChanged::default() });
    }
    if base != old.rules.changed {
        return refuse(
            Error::conflict("somebody has changed the rules meanwhile: look at them again")
                .because(types::reason::rules_changed()),
        );
    }
    rules.changed = draft.at.time.max(base.plus(1));
    let about = proto::organisation::concerned(&rules, &old.rules, tenant);
    draft.put(key::of_tenant_row(tenant), &TenantRow { rules, ..old });
    Ok(PeopleChanged { about, ..PeopleChanged::default() })
}

/// For an account list, whose administrator sees the refusal. One change that is too large is refused by itself. Many
/// small ones pause all further ones.
pub(super) fn count_removals(
    draft: &mut Draft<'_>,
    tenant: TenantId,
    count: u32,
) -> Result<Result<()>, Halt> {
    let (mut row, now) = (row(draft, tenant)?, draft.at.time);
    let (limit, removals) = (row.rules.removal_count_max.unwrap_or(REMOVAL_COUNT_DEFAULT), &mut row.removals);
    if now <= removals.allowed_until {
        return Ok(Ok(()));
    }
    let too_many = Err(Error::conflict(format!(
        "this looks like a mass removal, so nothing was changed: the limit is {limit} people an hour, and half of the \
         people or memberships at once. If it is meant, run `cloudsync admin directory allow-removals`"
    )).because(types::reason::mass_removal()));
    if removals.is_paused || count > limit {
        return Ok(too_many);
    }
    if now.since(removals.since) > REMOVAL_PERIOD_MS {
        (removals.since, removals.count) = (now, 0);
    }
    removals.count = removals.count.saturating_add(count);
    removals.is_paused = removals.count > limit;
    let verdict = if removals.is_paused { too_many } else { Ok(()) };
    draft.put(key::of_tenant_row(tenant), &row);
    Ok(verdict)
}

/// A directory is never refused, since its leavers would keep their access. Returns whether this raises the alarm.
pub(super) fn note_removals(
    draft: &mut Draft<'_>,
    tenant: TenantId,
    count: u32,
    is_mass: bool,
) -> Result<bool, Halt> {
    let (mut row, now) = (row(draft, tenant)?, draft.at.time);
    let (limit, removals) = (row.rules.removal_count_max.unwrap_or(REMOVAL_COUNT_DEFAULT), &mut row.removals);
    if now <= removals.allowed_until {
        return Ok(false);
    }
    if !removals.is_paused && now.since(removals.since) > REMOVAL_PERIOD_MS {
        (removals.since, removals.count) = (now, 0);
    }
    removals.count = removals.count.saturating_add(count);
    let is_raised = !removals.is_paused && (is_mass || removals.count > limit);
    removals.is_paused |= is_raised;
    draft.put(key::of_tenant_row(tenant), &row);
    Ok(is_raised)
}

pub(super) fn allow_removals(draft: &mut Draft<'_>, tenant: TenantId) -> Result<(), Halt> {
    let mut removals = RemovalCount::default();
    removals.allowed_until = draft.at.time.plus(REMOVAL_PERIOD_MS);
    draft.put(key::of_tenant_row(tenant), &TenantRow { removals, ..row(draft, tenant)? });
    Ok(())
}

/// Those who are offered the folder sign in again, which puts it in their homes.
pub(super) fn offer(draft: &mut Draft<'_>, request: OfferFolder) -> PeopleChanged {
    let (OfferFolder { tenant, folder, changes, .. }, mut about) = (request, Vec::new());
    for (who, is_offered) in changes {
        let key = [&key::offers(tenant, Some(&who))[..], &folder.0.to_be_bytes()].concat();
        match is_offered {
            true => draft.put(key, &Pointer),
            false => draft.delete(key),
        }
        about.extend(About::of(tenant, &who).filter(|_| is_offered));
    }
    PeopleChanged { about, ..PeopleChanged::default() }
}

/// A restore keeps the rules of both times.
pub(super) fn carry(draft: &mut Draft<'_>, key: &[u8], later: &[u8]) -> Result<(), Halt> {
    let (then, later) = (load::<TenantRow>(draft, key)?.unwrap_or_default(), decode::<TenantRow>(later)?);
    let mut removals = later.removals;
    removals.allowed_until = Millis(0);
    let both = TenantRow { rules: then.rules.and(&later.rules), removals };
    if both != then {
        draft.put(key, &both);
    }
    Ok(())
}
