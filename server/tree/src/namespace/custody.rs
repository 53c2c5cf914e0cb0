//! A partition's record of the slots that have moved in or out, and the slot that each row belongs to (I-SLOT).
//!
//! A slot without a record is served. Requests are routed by maps, and a map names only present or former owners.

use bytes::Bytes;
use kv::{Order, Overlay, Read};
use proto::accounts::login_slot;
use serde::{Deserialize, Serialize};
use types::{Error, FeatureLevel, Login, Slot};

use super::documents::row::unsaved_of;
use super::key::{split, table, table_of};
use super::people::key::{device_of, hook_of, last_name, reached};
use super::row::Pointer;
use crate::failure::{Failure, Halt, refuse};
use crate::row::{PARTITION, canonical, decode, load, rows, scan_page};

/// The partition-wide tables whose rows move with a slot, in key order.
pub const INDEXES: [u8; 7] = [
    table::UNSAVED,
    table::DIRECTORY,
    table::REWINDING,
    table::LINKED,
    table::HOOKED,
    table::LISTED,
    table::REACH,
];

/// What a partition may do with a slot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Custody {
    /// It owns the slot.
    #[default]
    Serving,
    /// It serves the slot and tracks changes to the rows that it has exported.
    Exporting,
    /// It has exported everything and awaits the decision.
    Frozen,
    /// It has some of the rows.
    Importing,
    /// It has all rows and awaits the decision.
    Verified,
    /// Another partition owns the slot. Any remaining rows are being erased.
    Gone,
}

impl Custody {
    /// Whether the slot may be read and written.
    pub fn is_served(self) -> bool {
        matches!(self, Self::Serving | Self::Exporting)
    }
}

/// A slot's custody since its latest move here.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CustodyRow {
    /// That move's id.
    pub id: u64,
    pub custody: Custody,
}

/// Progress of an export, import or erasure.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProgressRow {
    /// Pages exported or imported.
    pub pages: u64,
    /// The first key that the scan has not passed.
    pub cursor: Vec<u8>,
    /// Digest of the current values of the rows scanned or imported.
    pub digest: [u8; 32],
    /// Number of rows that writers have changed, minus those that the export has caught up on.
    pub debt: u64,
}

/// The keys of the latest exported page, in case it has to be sent again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SentRow(pub Vec<Bytes>);

rows! {
    "slot custody" = CustodyRow;
    "slot progress" = ProgressRow;
    "exported keys" = SentRow;
}

/// A slot's key or key prefix in one of the slot-move tables.
pub fn key_of(table: u8, slot: Slot) -> [u8; 5] {
    let [high, low] = slot.to_bytes();
    [PARTITION[0], PARTITION[1], table, high, low]
}

fn custody_slot(key: &[u8]) -> Option<Slot> {
    let slot = key.strip_prefix(&[PARTITION[0], PARTITION[1], table::CUSTODY])?;
    Slot::new(u16::from_be_bytes(slot.try_into().ok()?))
}

/// A slot's custody.
pub fn custody_of(state: &dyn Read, slot: Slot) -> Result<CustodyRow, Halt> {
    Ok(load(state, &key_of(table::CUSTODY, slot))?.unwrap_or_default())
}

/// The custody of every slot that has moved in or out.
pub fn all(state: &dyn Read) -> Result<Vec<(Slot, CustodyRow)>, Halt> {
    let (start, mut found) = ([PARTITION[0], PARTITION[1], table::CUSTODY], Vec::new());
    scan_page(state, (&start, &kv::prefix_end(&start), Order::Forward), usize::MAX, |key, value| {
        found.push((custody_slot(key).ok_or_else(super::row::bad_key::<CustodyRow>)?, decode(value)?));
        Ok(())
    })?;
    Ok(found)
}

/// The slot that a row moves with; `None` for a row that stays with its partition.
pub fn slot_of(key: &[u8]) -> Option<Slot> {
    if let Some((slot, ..)) = split(key) {
        return Some(slot);
    }
    match table_of(key)? {
        table::UNSAVED => Some(unsaved_of(key)?.slot()),
        table::HOOKED | table::REWINDING => Some(hook_of(key)?.0.slot()),
        table::LINKED => Some(device_of(key)?.slot()),
        table::LISTED | table::DIRECTORY => Some(login_slot(&Login::parse(last_name(key)?).ok()?)),
        table::REACH => Some(reached(key)?.slot()),
        _ => None,
    }
}

/// The slots whose custody these changes affect.
pub fn moved_slots(changes: &Overlay<'_>) -> Vec<Slot> {
    changes.changed_keys().filter_map(custody_slot).collect()
}

/// Refuses unless every slot from `first` to `last` is served.
pub fn must_serve(state: &dyn Read, first: Slot, last: Slot) -> Result<(), Failure> {
    let (start, end) = (key_of(table::CUSTODY, first), kv::prefix_end(&key_of(table::CUSTODY, last)));
    let mut unserved = None;
    scan_page(state, (&start, &end, Order::Forward), Slot::COUNT.into(), |key, value| {
        if !decode::<CustodyRow>(value)?.custody.is_served() {
            unserved = custody_slot(key);
        }
        Ok(())
    })?;
    unserved.map_or(Ok(()), |slot| refuse(not_served(slot)))
}

/// The error that makes a caller refresh its map and retry.
pub fn not_served(slot: Slot) -> Error {
    Error::stale_epoch(format!("slot {slot} is moving or has moved to another partition: try again"))
}

/// The canonical encoding of a row; `None` for other tables.
pub fn canonical_of(key: &[u8], value: &[u8], level: FeatureLevel) -> Option<Result<Vec<u8>, Halt>> {
    Some(match table_of(key)? {
        table::CUSTODY => canonical::<CustodyRow>(value, level),
        table::PROGRESS => canonical::<ProgressRow>(value, level),
        table::SENT => canonical::<SentRow>(value, level),
        table::DIRTY => canonical::<Pointer>(value, level),
        _ => return None,
    })
}
