//! Alarms about a device, kept beside the files that it changed.

use kv::{Order, Read};
use proto::protection::{Alarm, AlarmChange};
use types::{DeviceId, Error, Millis, NamespaceId, Result, Slot};

use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::ALARM_COUNT_MAX;
use crate::namespace::key;
use crate::namespace::read::{client_read, each_in_table, namespace_row};
use crate::namespace::row::bad_key;
use crate::namespace::table::Table;
use crate::row::{decode, first_key, load, scan_page};

fn prefix(slot: Slot, owner: &str) -> Vec<u8> {
    key::key(slot, Table::Alarm, &[owner.as_bytes(), &[0]])
}

fn key_of(slot: Slot, owner: &str, device: DeviceId) -> Vec<u8> {
    [&prefix(slot, owner)[..], &device.0.to_be_bytes()].concat()
}

/// Whether there is an alarm about an owner's files in a slot.
pub fn has_any(state: &dyn Read, slot: Slot, owner: &str) -> Result<bool, Halt> {
    let start = prefix(slot, owner);
    Ok(first_key(state, &start, &kv::prefix_end(&start))?.is_some())
}

/// All alarms about an owner's files in a slot.
pub fn all(state: &dyn Read, slot: Slot, owner: &str) -> Result<Vec<Alarm>, Halt> {
    let (start, mut alarms) = (prefix(slot, owner), Vec::new());
    scan_page(state, (&start, &kv::prefix_end(&start), Order::Forward), ALARM_COUNT_MAX, |_, value| {
        alarms.push(decode(value)?);
        Ok(())
    })?;
    Ok(alarms)
}

/// The alarms about an owner's files in a slot.
pub fn alarms_about(state: &dyn Read, slot: Slot, owner: &str) -> Result<Vec<Alarm>> {
    all(state, slot, owner).map_err(Halt::into_error)
}

/// The alarms about the files that a namespace's owner has in its slot.
pub fn list_alarms(state: &dyn Read, id: NamespaceId) -> Result<Vec<Alarm>> {
    client_read(|| Ok(all(state, id.slot(), &namespace_row(state, id)?.owner)?))
}

/// The slot, owner and device of each alarm whose time of raising `is_over`.
pub fn expired_alarms(
    state: &dyn Read,
    is_over: impl Fn(Millis) -> bool,
) -> Result<Vec<(Slot, String, DeviceId)>> {
    let mut found = Vec::new();
    let read = each_in_table(state, Table::Alarm, |key, value| {
        let (slot, _, rest) = key::split(key).ok_or_else(bad_key::<Alarm>)?;
        let owner = String::from_utf8_lossy(rest.split(|byte| *byte == 0).next().unwrap_or_default());
        let alarm: Alarm = decode(value)?;
        found.extend(is_over(alarm.raised).then(|| (slot, owner.into_owned(), alarm.device)));
        Ok(())
    });
    read.map(|()| found).map_err(Halt::into_error)
}

/// Applies a change, and returns its action in the audit log.
pub fn change(
    draft: &mut Draft<'_>,
    slot: Slot,
    owner: &str,
    change: AlarmChange,
) -> Result<&'static str, Failure> {
    match change {
        AlarmChange::Raise(alarm) => {
            let key = key_of(slot, owner, alarm.device);
            let is_known = match load::<Alarm>(draft, &key)? {
                Some(open) => !open.is_dismissed,
                None => all(draft, slot, owner)?.len() >= ALARM_COUNT_MAX,
            };
            if is_known {
                return refuse(Error::exists("the alarm has been raised already"));
            }
            draft.put(key, &alarm);
            Ok("alarm.raise")
        }
        AlarmChange::Dismiss(device) => {
            let key = key_of(slot, owner, device);
            let Some(alarm) = load::<Alarm>(draft, &key)? else {
                return refuse(Error::not_found(format!("there is no alarm about device {device}")));
            };
            draft.put(key, &Alarm { is_dismissed: true, ..alarm });
            Ok("alarm.dismiss")
        }
        AlarmChange::End(device) => {
            draft.delete(key_of(slot, owner, device));
            Ok("alarm.end")
        }
    }
}

/// Whether there is an alarm about the files of the namespace's owner.
pub fn is_alarmed(state: &dyn Read, id: NamespaceId) -> Result<bool, Halt> {
    let row: Option<crate::namespace::row::NamespaceRow> = load(state, &key::of_namespace(id))?;
    row.map_or(Ok(false), |row| has_any(state, id.slot(), &row.owner))
}
