//! Which credential has made each device, token, key and link, and how much it opens (I-SCOPE).

use kv::Read;
use proto::command::LEVEL_KEEP;
use proto::people::PeopleChange;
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

/// Records that the command's device has made a credential.
pub fn note(draft: &mut Draft<'_>, id: DeviceId, asked: CredentialRow) -> Result<(), Halt> {
    let makers = draft.device.map_or(Ok(Vec::new()), |maker| lineage(draft, maker))?;
    let row = CredentialRow { makers, ..asked };
    if draft.at.level >= LEVEL_KEEP && row != CredentialRow::default() {
        draft.put(key::of_credential(id), &row);
    }
    Ok(())
}
