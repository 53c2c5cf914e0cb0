//! Which credential has made each device, token, key and link, and which are app passwords (I-SCOPE).

use kv::Read;
use proto::command::LEVEL_KEEP;
use types::DeviceId;

use super::key;
use super::row::{CredentialRow, DeviceRow};
use crate::draft::Draft;
use crate::failure::Halt;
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

/// Records that the command's device has made a credential.
pub fn note(draft: &mut Draft<'_>, id: DeviceId, is_app: bool) -> Result<(), Halt> {
    let makers = draft.device.map_or(Ok(Vec::new()), |maker| lineage(draft, maker))?;
    let row = CredentialRow { is_app, makers };
    if draft.at.level >= LEVEL_KEEP && row != CredentialRow::default() {
        draft.put(key::of_credential(id), &row);
    }
    Ok(())
}
