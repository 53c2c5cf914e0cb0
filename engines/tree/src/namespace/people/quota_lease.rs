//! Account-wide quotas, leased across slots (decision 0029).
//!
//! Owns: keeping the sum of all leases within the quota despite lost or duplicated messages.
//! Knows nothing of: lease request routing.

#[cfg(test)]
mod tests;

use kv::{Order, Read};
use proto::accounts::login_slot;
use proto::command::LEVEL_PROVIDERS;
use proto::quotas::{ALLOTMENT_IS_SHORT, QuotaLease, QuotaLeaseStep};
use types::{Error, ErrorCode, Login, NamespaceId, Principal, Result, Slot};

use super::key;
use super::row::QuotaLeaseRow;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse, split_refusal};
use crate::namespace::read::{client_read, namespace_row};
use crate::namespace::row::{NamespaceRow, Pointer, bad_key};
use crate::namespace::sharing::trashed::counted_bytes;
use crate::row::{load, scan_page};

/// Exceeds the total number of slots.
const SLOT_COUNT_MAX: usize = Slot::COUNT as usize + 1;

impl QuotaLeaseRow {
    /// Remaining bytes.
    pub fn remaining_quota(&self) -> u64 {
        self.limit.saturating_sub(self.given).saturating_sub(self.used)
    }

    /// Checks that adding `more` and freeing `less` bytes fits. The refusal is retryable if another slot may
    /// have spare quota.
    pub fn check(&self, is_home: bool, more: u64, less: u64) -> Result<(), Failure> {
        let Self { limit, used, given, .. } = *self;
        if more <= less || used.saturating_sub(less).saturating_add(more) <= limit.saturating_sub(given) {
            return Ok(());
        }
        if !is_home || given > 0 {
            return refuse(Error::conflict(ALLOTMENT_IS_SHORT).with_code(ErrorCode::AllotmentIsShort));
        }
        refuse(used_up(used, limit, more - less))
    }
}

/// The quota-exceeded error.
pub fn used_up(used: u64, limit: u64, missing: u64) -> Error {
    if (used, limit) == (0, 0) {
        return Error::conflict(
            "the quota allows no files here: use a folder that was shared with you, or ask an administrator",
        )
        .with_code(ErrorCode::NoRoom);
    }
    Error::conflict(format!(
        "the quota is used up: {used} of {limit} bytes are taken, and this needs {missing} more; remove something, or ask an \
         administrator for more"
    ))
    .with_code(ErrorCode::NoRoom)
}

/// The account whose quota applies to an owner.
fn account_of(owner: &str) -> Option<Login> {
    match Principal::parse(owner) {
        Ok(Principal::User(login)) => Some(login),
        _ => None,
    }
}

/// An owner's quota lease in a slot, and whether that is the account's own slot. `None` if unlimited.
pub(in crate::namespace) fn of_owner(
    state: &dyn Read,
    slot: Slot,
    owner: &str,
) -> Result<Option<(QuotaLeaseRow, bool)>, Halt> {
    let Some(login) = account_of(owner) else { return Ok(None) };
    let row: Option<QuotaLeaseRow> = load(state, &key::of_quota_lease(slot, &login))?;
    Ok(row.map(|row| (row, login_slot(&login) == slot)))
}

/// Records an owner's current usage in a slot.
pub(in crate::namespace) fn set_used(
    draft: &mut Draft<'_>,
    slot: Slot,
    owner: &str,
    row: QuotaLeaseRow,
) -> Result<(), Halt> {
    let login = account_of(owner).ok_or_else(bad_key::<QuotaLeaseRow>)?;
    draft.put(key::of_quota_lease(slot, &login), &row);
    Ok(())
}

/// Charges bytes in a slot to an owner, refusing if they exceed the quota.
pub(in crate::namespace) fn charge(
    draft: &mut Draft<'_>,
    slot: Slot,
    owner: &str,
    bytes: u64,
) -> Result<(), Failure> {
    let Some(login) = account_of(owner).filter(|_| draft.at.level >= LEVEL_PROVIDERS) else {
        return Ok(());
    };
    match of_owner(draft, slot, owner)? {
        None if login_slot(&login) == slot => Ok(()),
        // Only the account's slot knows whether a quota exists.
        None => refuse(Error::conflict(ALLOTMENT_IS_SHORT).with_code(ErrorCode::AllotmentIsShort)),
        Some((row, is_home)) => {
            row.check(is_home, bytes, 0)?;
            draft.put(key::of_quota_lease(slot, &login), &QuotaLeaseRow { used: row.used + bytes, ..row });
            Ok(())
        }
    }
}

/// Makes a change that is charged to an owner, but that no quota may refuse. Where the owner has no lease yet, they get
/// an empty one, so that their next write asks for more.
pub(super) fn without_limit(
    draft: &mut Draft<'_>,
    slot: Slot,
    owner: &str,
    change: impl FnOnce(&mut Draft<'_>) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let is_foreign = account_of(owner).is_some_and(|login| login_slot(&login) != slot);
    let lease = of_owner(draft, slot, owner)?.map(|(row, _)| row);
    let Some(before) = lease.or_else(|| is_foreign.then(QuotaLeaseRow::default)) else {
        return change(draft);
    };
    set_used(draft, slot, owner, QuotaLeaseRow { limit: u64::MAX, ..before })?;
    let changed = change(draft);
    let used = of_owner(draft, slot, owner)?.map_or(before.used, |(row, _)| row.used);
    set_used(draft, slot, owner, QuotaLeaseRow { used, ..before })?;
    changed
}

/// Credits bytes in a slot back to an owner.
pub(in crate::namespace) fn credit(
    draft: &mut Draft<'_>,
    slot: Slot,
    owner: &str,
    bytes: u64,
) -> Result<(), Halt> {
    match of_owner(draft, slot, owner)? {
        None => Ok(()),
        Some((row, _)) => {
            set_used(draft, slot, owner, QuotaLeaseRow { used: row.used.saturating_sub(bytes), ..row })
        }
    }
}

/// Sets the quota of an account, in its own slot.
pub(super) fn set_limit(draft: &mut Draft<'_>, login: &Login, limit: Option<u64>) -> Result<(), Halt> {
    let (slot, key) = (login_slot(login), key::of_quota_lease(login_slot(login), login));
    let Some(limit) = limit else {
        draft.delete(key);
        return Ok(());
    };
    let row = match load(draft, &key)? {
        Some(row) => row,
        None => QuotaLeaseRow {
            used: used_bytes(draft, slot, login)?,
            given: leased_bytes(draft, login)?,
            ..QuotaLeaseRow::default()
        },
    };
    draft.put(key, &QuotaLeaseRow { limit, ..row });
    Ok(())
}

/// Computes an account's usage in a slot.
fn used_bytes(state: &dyn Read, slot: Slot, login: &Login) -> Result<u64, Halt> {
    owned(state, Some(slot), login)?.iter().map(|(id, row)| counted_bytes(state, *id, row)).sum()
}

/// The sum of an account's usage in all slots of the partition, with or without a quota.
pub fn stored_bytes(state: &dyn Read, login: &Login) -> Result<u64> {
    client_read(|| {
        owned(state, None, login)?.iter().map(|(id, row)| Ok(counted_bytes(state, *id, row)?)).sum()
    })
}

/// The namespaces of a slot that count against an account's quota.
pub fn charged_namespaces(state: &dyn Read, slot: Slot, login: &Login) -> Result<Vec<NamespaceId>> {
    client_read(|| Ok(owned(state, Some(slot), login)?.into_iter().map(|(id, _)| id).collect()))
}

fn owned(
    state: &dyn Read,
    slot: Option<Slot>,
    login: &Login,
) -> Result<Vec<(NamespaceId, NamespaceRow)>, Halt> {
    let owner = Principal::User(login.clone()).to_string();
    let (start, end) = key::reach(&owner, None);
    let mut found: Vec<NamespaceId> = Vec::new();
    scan_page(state, (&start, &end, Order::Forward), usize::MAX, |key, _| {
        found.push(key::reached(key).ok_or_else(bad_key::<Pointer>)?);
        Ok(())
    })?;
    let mut owned = Vec::new();
    for id in found.into_iter().filter(|id| slot.is_none_or(|slot| id.slot() == slot)) {
        // Deleted namespaces do not count.
        if let Ok(row) = split_refusal(namespace_row(state, id))?
            && row.owner == owner
        {
            owned.push((id, row));
        }
    }
    Ok(owned)
}

/// The other slots' leases, as recorded in the account's slot.
fn leases(state: &dyn Read, login: &Login) -> Result<Vec<(Slot, QuotaLease)>, Halt> {
    let (start, end) = key::allotted(login);
    let mut leases = Vec::new();
    scan_page(state, (&start, &end, Order::Forward), SLOT_COUNT_MAX, |key, value| {
        let slot = key::allotted_slot(key).ok_or_else(bad_key::<QuotaLease>)?;
        leases.push((slot, crate::row::decode(value)?));
        Ok(())
    })?;
    Ok(leases)
}

fn leased_bytes(state: &dyn Read, login: &Login) -> Result<u64, Halt> {
    Ok(leases(state, login)?.iter().fold(0, |sum, (_, share)| share.limit.saturating_add(sum)))
}

/// Applies one step of a lease transfer.
pub(super) fn step(
    draft: &mut Draft<'_>,
    login: &Login,
    slot: Slot,
    step: QuotaLeaseStep,
) -> Result<(), Halt> {
    match step {
        QuotaLeaseStep::Give { want } => give(draft, login, slot, want),
        QuotaLeaseStep::Settle(QuotaLease { limit, stamp }) => {
            let share: Option<QuotaLease> = load(draft, &key::of_allotted(login, slot))?;
            match share.filter(|share| share.stamp == stamp && limit < share.limit) {
                Some(share) => record_lease(draft, login, slot, QuotaLease { limit, ..share }),
                None => Ok(()),
            }
        }
        QuotaLeaseStep::Take(QuotaLease { limit, stamp }) => {
            let key = key::of_quota_lease(slot, login);
            let row = match load::<QuotaLeaseRow>(draft, &key)? {
                Some(row) if row.stamp >= stamp => return Ok(()),
                Some(row) => row,
                None => QuotaLeaseRow { used: used_bytes(draft, slot, login)?, ..QuotaLeaseRow::default() },
            };
            draft.put(key, &QuotaLeaseRow { limit, stamp, ..row });
            Ok(())
        }
        QuotaLeaseStep::Return { stamp } => {
            let key = key::of_quota_lease(slot, login);
            let row = match load::<QuotaLeaseRow>(draft, &key)? {
                Some(row) if row.stamp > stamp => return Ok(()),
                Some(row) => row,
                None => QuotaLeaseRow { used: used_bytes(draft, slot, login)?, ..QuotaLeaseRow::default() },
            };
            // A delayed grant with this sequence number now has no effect.
            draft.put(key, &QuotaLeaseRow { limit: row.limit.min(row.used), stamp, ..row });
            Ok(())
        }
    }
}

fn give(draft: &mut Draft<'_>, login: &Login, slot: Slot, want: u64) -> Result<(), Halt> {
    let share: QuotaLease = load(draft, &key::of_allotted(login, slot))?.unwrap_or_default();
    let own: Option<QuotaLeaseRow> = load(draft, &key::of_quota_lease(login_slot(login), login))?;
    let limit = match own {
        None => u64::MAX,
        Some(own) => {
            let more = want.saturating_sub(share.limit).min(own.remaining_quota());
            // Add headroom to avoid a request per file, but leave most for other slots.
            share.limit.saturating_add(more + (own.remaining_quota() - more) / 8)
        }
    };
    record_lease(draft, login, slot, QuotaLease { limit, stamp: share.stamp + 1 })
}

fn record_lease(draft: &mut Draft<'_>, login: &Login, slot: Slot, share: QuotaLease) -> Result<(), Halt> {
    draft.put(key::of_allotted(login, slot), &share);
    let key = key::of_quota_lease(login_slot(login), login);
    if let Some(own) = load::<QuotaLeaseRow>(draft, &key)? {
        let given = leased_bytes(draft, login)?;
        draft.put(key, &QuotaLeaseRow { given, ..own });
    }
    Ok(())
}

/// An account's limit and usage in a slot; `None` if unlimited.
pub fn quota_lease(state: &dyn Read, slot: Slot, login: &Login) -> Result<Option<QuotaLeaseRow>> {
    client_read(|| Ok(load(state, &key::of_quota_lease(slot, login))?))
}

/// The other slots' leases, as recorded in the account's slot.
pub fn allotted(state: &dyn Read, login: &Login) -> Result<Vec<(Slot, QuotaLease)>> {
    client_read(|| Ok(leases(state, login)?))
}

/// One of those leases; empty if the slot has never had one.
pub fn allotted_to(state: &dyn Read, login: &Login, slot: Slot) -> Result<QuotaLease> {
    client_read(|| Ok(load(state, &key::of_allotted(login, slot))?.unwrap_or_default()))
}
