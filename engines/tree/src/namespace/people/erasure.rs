//! Erases a person: their account, what they own, their access and their comments (I-ERASE).
//!
//! Their login remains, as the author in other people's history and in the audit log.

use bytes::Bytes;
use chunk::manifest::Manifest;
use kv::{Order, Read};
use proto::accounts::{AccountState, login_slot};
use proto::command::LEVEL_KEEP;
use proto::comments::Comment;
use proto::groups::{GroupChange, group_slot};
use proto::people::PeopleChanged;
use proto::protection::{Erasure, ErasureStep};
use proto::revocations::About;
use types::{InodeId, Login, Millis, NamespaceId, Principal, Result, Slot, TenantId};

use super::row::{AccountRow, StandingRow};
use super::{access, device, directory, group, key};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, split_refusal};
use crate::limits::ERASURE_SCAN_COUNT;
use crate::namespace::key::{inode_in, of_namespace, split, start_of, table_range};
use crate::namespace::protection::gate::{self, Clearance, Loss, hindrance};
use crate::namespace::protection::{alarm, legal_hold};
use crate::namespace::read::{client_read, first_in_table};
use crate::namespace::row::{NamespaceRow, Pointer, bad_key};
use crate::namespace::table::{OnErasure, Table};
use crate::namespace::{catalog, comments, drive};
use crate::row::{decode, first_key, load, scan_page};

/// Why a person is erased.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Occasion {
    /// An administrator asks for it.
    Request,
    /// A restore has gone back to before that.
    Restore,
}

impl Occasion {
    fn clear(self, draft: &Draft<'_>, loss: Loss<'_>) -> Result<Clearance, Failure> {
        gate::clear(draft, if self == Self::Restore { Loss::Repeated(&loss) } else { loss })
    }
}

/// Key of the row that marks a person as erased, so that a restore erases them again.
pub fn of_erased(login: &Login) -> Vec<u8> {
    crate::namespace::key::key(login_slot(login), Table::Erased, &[&[0], login.as_str().as_bytes()])
}

/// The slot that a step changes.
pub fn slot_of(login: &Login, step: &ErasureStep) -> Slot {
    match step {
        ErasureStep::Account => login_slot(login),
        ErasureStep::Namespace(id) => id.slot(),
        ErasureStep::Memberships(tenant) => group_slot(*tenant),
        ErasureStep::Comments(file) => file.slot(),
    }
}

/// A page of the steps that erase a person in a partition. `has_slot` tells which slots it serves.
pub fn erasure_steps(
    state: &dyn Read,
    (login, tenant): (&Login, TenantId),
    (from, now): (&[u8], Millis),
    has_slot: impl Fn(Slot) -> bool,
) -> Result<(Vec<ErasureStep>, Erasure)> {
    client_read(|| {
        let (who, mut steps, mut found) =
            (Principal::User(login.clone()).to_string(), Vec::new(), Erasure::default());
        if from.is_empty() {
            let own = [ErasureStep::Account, ErasureStep::Memberships(tenant)];
            steps.extend(own.into_iter().filter(|step| has_slot(slot_of(login, step))));
            if has_slot(login_slot(login)) && legal_hold::is_on_account(state, login)? {
                found.held.push(AccountRow::find(state, login)?.home);
            }
            let (start, end) = key::reach(&who, None);
            scan_page(state, (&start, &end, Order::Forward), usize::MAX, |key, _| {
                let id = key::reached(key).ok_or_else(bad_key::<Pointer>)?;
                if load::<NamespaceRow>(state, &of_namespace(id))?.is_some_and(|row| row.owner == who) {
                    found.namespaces += 1;
                    found.held.extend(hindrance(state, Loss::Everything(id), now)?.map(|_| id));
                }
                steps.push(ErasureStep::Namespace(id));
                Ok(())
            })?;
        }
        found.held.sort();
        found.held.dedup();
        let start = from.to_vec().max(start_of(Slot::default(), Table::Comment));
        let first = first_in_table(state, start, Table::Comment)?;
        let Some((slot, first)) = first.and_then(|first| Some((split(&first)?.0, first))) else {
            return Ok((steps, found));
        };
        let end = table_range(slot, Table::Comment).1;
        scan_page(state, (&first, &end, Order::Forward), ERASURE_SCAN_COUNT, |key, value| {
            if decode::<Comment<Manifest>>(value)?.author == who {
                found.comments += 1;
                steps.extend(inode_in(key, &[Table::Comment]).map(ErasureStep::Comments));
            }
            found.next = Some(Bytes::from([key, &[0]].concat()));
            Ok(())
        })?;
        steps.dedup();
        Ok((steps, found))
    })
}

/// Applies a step.
pub fn apply(
    draft: &mut Draft<'_>,
    login: &Login,
    step: &ErasureStep,
    occasion: Occasion,
) -> Result<PeopleChanged, Failure> {
    let who = Principal::User(login.clone());
    match *step {
        ErasureStep::Account => return erase_account(draft, login, occasion),
        ErasureStep::Namespace(id) => return erase_namespace(draft, who, id, occasion),
        ErasureStep::Memberships(tenant) => {
            for name in group::direct(draft, tenant, &who)? {
                drop(split_refusal(group::change(
                    draft,
                    tenant,
                    &name,
                    GroupChange::Remove(vec![who.clone()]),
                    "",
                ))?);
            }
        }
        ErasureStep::Comments(file) => erase_comments(draft, &who.to_string(), file, occasion)?,
    }
    Ok(PeopleChanged::default())
}

fn erase_account(draft: &mut Draft<'_>, login: &Login, occasion: Occasion) -> Result<PeopleChanged, Failure> {
    let clearance = occasion.clear(draft, Loss::Account(login))?;
    draft.put(of_erased(login), &Pointer);
    let Some(row) = load::<AccountRow>(draft, &key::of_account(login))? else {
        return Ok(PeopleChanged::default());
    };
    let about = device::remove_others(draft, login, None)?;
    if let Some(standing) = load::<StandingRow>(draft, &key::of_standing(login))? {
        directory::leave(draft, login, (&row, &standing));
    }
    draft.delete(key::of_listed(login));
    super::handouts::erase(draft, login)?;
    for table in Table::all().filter(|table| table.life().erasure == OnErasure::WithLogin) {
        clearance.delete(
            draft,
            crate::namespace::key::key(login_slot(login), table, &[login.as_str().as_bytes()]),
        )?;
    }
    let (name, email, password) = (String::new(), String::new(), String::new());
    let state = AccountState::Deleted(Millis(0));
    draft.put(
        key::of_account(login),
        &AccountRow { name, email, password, state, codes: None, signed_in: None, ..row },
    );
    Ok(PeopleChanged { about, ..PeopleChanged::default() })
}

fn erase_namespace(
    draft: &mut Draft<'_>,
    who: Principal,
    id: NamespaceId,
    occasion: Occasion,
) -> Result<PeopleChanged, Failure> {
    let Some(row) = load::<NamespaceRow>(draft, &of_namespace(id))? else {
        return Ok(PeopleChanged::default());
    };
    if row.owner != who.to_string() {
        return Ok(split_refusal(access::change(draft, id, vec![(who, None)], None, ""))?.unwrap_or_default());
    }
    let clearance = occasion.clear(draft, Loss::Everything(id))?;
    for found in alarm::all(draft, id.slot(), &row.owner)? {
        alarm::change(draft, id.slot(), &row.owner, proto::protection::AlarmChange::End(found.device))?;
    }
    catalog::destroy(draft, &clearance, id, row)?;
    // Members must not read it from a replica that lags.
    Ok(PeopleChanged { about: vec![About::SLOT_MOVE], ..PeopleChanged::default() })
}

/// Comments on a held file stay.
fn erase_comments(draft: &mut Draft<'_>, who: &str, file: InodeId, occasion: Occasion) -> Result<(), Halt> {
    let is_old = draft.at.level < LEVEL_KEEP && occasion == Occasion::Request;
    let loss = match is_old {
        true => drive::holder_of(draft, file)
            .map_err(Halt::new)?
            .map_or(Loss::Comment(file, None, who), Loss::Everything),
        false => Loss::Comment(file, legal_hold::held_around(draft, file)?, who),
    };
    let Ok(clearance) = split_refusal(gate::clear(draft, loss))? else { return Ok(()) };
    comments::erase(draft, &clearance, (file, who), !is_old)
}

/// Whether a person was erased.
pub fn is_erased(state: &dyn Read, login: &Login) -> Result<bool> {
    let key = of_erased(login);
    first_key(state, &key, &[&key[..], &[0]].concat()).map(|found| found.is_some()).map_err(Halt::into_error)
}
