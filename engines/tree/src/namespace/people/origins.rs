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

/// Records that the command's device has made a credential. Makers that are gone are left out, which bounds the list.
pub fn note(draft: &mut Draft<'_>, id: DeviceId, is_app: bool) -> Result<(), Halt> {
    let mut row = CredentialRow { is_app, makers: Vec::new() };
    if let Some(maker) = draft.device {
        for earlier in of(draft, maker)?.makers {
            row.makers.extend(load::<DeviceRow>(draft, &key::of_device(earlier))?.map(|_| earlier));
        }
        row.makers.push(maker);
    }
    if draft.at.level >= LEVEL_KEEP && row != CredentialRow::default() {
        draft.put(key::of_credential(id), &row);
    }
    Ok(())
}
