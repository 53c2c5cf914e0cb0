//! Which credential has made each device, token, key and link, and how much it opens (I-SCOPE).

use std::collections::BTreeSet;

use kv::Read;
use proto::command::{LEVEL_KEEP, LEVEL_NEWEST};
use proto::people::PeopleChange;
use types::{DeviceId, Error};

use super::key;
use super::row::{CredentialRow, DeviceRow};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::row::load;

pub fn of(state: &dyn Read, id: DeviceId) -> Result<CredentialRow, Halt> {
    Ok(load(state, &key::of_credential(id))?.unwrap_or_default())
}

/// A credential, after those that made it. Makers that are gone are left out, which bounds the list.
pub fn lineage(state: &dyn Read, id: DeviceId) -> Result<Vec<DeviceId>, Halt> {
    let mut makers = Vec::new();
    for earlier in of(state, id)?.makers {
        makers.extend(load::<DeviceRow>(state, &key::of_device(earlier))?.map(|_| earlier));
    }
    makers.push(id);
    Ok(makers)
}

/// Those of `ids` that `maker` has made, itself or through others. If `asker` is one of them, it is left out with all
/// that it has made.
pub fn made_by(
    state: &dyn Read,
    ids: Vec<DeviceId>,
    maker: DeviceId,
    asker: Option<DeviceId>,
) -> Result<BTreeSet<DeviceId>, Halt> {
    let mut rows = Vec::new();
    for id in ids {
        rows.push((id, of(state, id)?.makers));
    }
    let made = descendants(&rows, maker);
    Ok(match asker.filter(|asker| made.contains(asker)) {
        Some(asker) => {
            let spared = descendants(&rows, asker);
            made.into_iter().filter(|id| *id != asker && !spared.contains(id)).collect()
        }
        None => made,
    })
}

/// A row omits the makers that were gone when it was written, so one pass may not find all.
fn descendants(rows: &[(DeviceId, Vec<DeviceId>)], maker: DeviceId) -> BTreeSet<DeviceId> {
    let mut found = BTreeSet::new();
    loop {
        let count = found.len();
        for (id, makers) in rows {
            if makers.iter().any(|one| *one == maker || found.contains(one)) {
                found.insert(*id);
            }
        }
        if found.len() == count {
            return found;
        }
    }
}

/// Pauses a link; false if it was paused already.
pub fn pause(draft: &mut Draft<'_>, link: DeviceId) -> Result<bool, Halt> {
    let row = of(draft, link)?;
    if row.is_paused {
        return Ok(false);
    }
    draft.put(key::of_credential(link), &CredentialRow { is_paused: true, ..row });
    Ok(true)
}

/// What a change asks for the credential that it makes.
pub fn asked(change: &PeopleChange) -> CredentialRow {
    match change {
        PeopleChange::AddApp(..) => CredentialRow { is_app: true, ..CredentialRow::default() },
        PeopleChange::AddToken { opens_account, .. } => {
            CredentialRow { opens_account: Some(*opens_account), ..CredentialRow::default() }
        }
        _ => CredentialRow::default(),
    }
}

/// Records that the command's device has made a credential. Refuses a device that has been removed meanwhile, since
/// the credential would outlive it.
pub fn note(draft: &mut Draft<'_>, id: DeviceId, asked: CredentialRow) -> Result<(), Failure> {
    // An importer's device may be in another slot, where this partition cannot look.
    if draft.at.level >= LEVEL_NEWEST
        && let Some(maker) = draft.device.filter(|maker| maker.slot() == id.slot())
        && load::<DeviceRow>(draft, &key::of_device(maker))?.is_none()
    {
        return refuse(Error::denied("this device was signed out: sign in again"));
    }
    let makers = draft.device.map_or(Ok(Vec::new()), |maker| lineage(draft, maker))?;
    let row = CredentialRow { makers, ..asked };
    if draft.at.level >= LEVEL_KEEP && row != CredentialRow::default() {
        draft.put(key::of_credential(id), &row);
    }
    Ok(())
}
