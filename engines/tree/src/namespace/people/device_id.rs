//! Devices and links share one id counter per slot, so a revocation is never ambiguous.

use types::{DeviceId, Result, Slot};

use super::key;
use crate::draft::Draft;
use crate::failure::Halt;
use crate::namespace::new::next;

/// Assigns the next id of a slot, to a device or to a link.
pub fn next_device(draft: &mut Draft<'_>, slot: Slot) -> Result<DeviceId, Halt> {
    Ok(DeviceId::new(slot, next(draft, key::of_device_count(slot))?))
}
