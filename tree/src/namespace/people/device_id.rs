//! Devices and links share one id counter per slot, so a revocation is never ambiguous.

use types::{DeviceId, Result, Slot};

use super::key;
use crate::draft::Draft;
use crate::failure::Halt;
use crate::row::load;

/// Assigns the next id of a slot, to a device or to a link.
pub(super) fn next_device(draft: &mut Draft<'_>, slot: Slot) -> Result<DeviceId, Halt> {
    let key = key::of_device_count(slot);
    let count: u64 = load(draft, &key)?.unwrap_or(0) + 1;
    draft.put(key, &count);
    Ok(DeviceId::new(slot, count))
}
