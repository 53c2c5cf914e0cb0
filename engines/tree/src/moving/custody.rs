//! A partition's record of the slots that have moved in or out (I-SLOT).
//!
//! A slot without a record is served. Requests are routed by maps, and a map names only present or former owners.

use std::collections::BTreeSet;

use bytes::Bytes;
use kv::{Order, Overlay, Read};
use proto::slots::SlotSpan;
use serde::{Deserialize, Serialize};
use types::{FeatureLevel, Result, Slot};

use super::slotted::Slotted;
use crate::failure::{Failure, Halt, refuse};
use crate::row::{PARTITION, canonical, damaged, decode, load, rows, scan_page};

/// The partition-wide tables of slot moves. Those of a span's move are keyed by its first slot.
pub mod table {
    pub const CUSTODY: u8 = b'0';
    pub const PROGRESS: u8 = b'1';
    pub const SENT: u8 = b'2';
    pub const DIRTY: u8 = b'3';
    pub const SPAN: u8 = b'^';
    pub const ALL: [u8; 5] = [CUSTODY, PROGRESS, SENT, DIRTY, SPAN];
}

/// Key of the [`SpanRow`].
pub const SPAN: [u8; 3] = [PARTITION[0], PARTITION[1], table::SPAN];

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
    /// What the partition may do with the slot.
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

/// The latest move of several slots here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpanRow {
    pub id: u64,
    pub span: SlotSpan,
}

/// Marks a row that has changed since its export.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DirtyRow;

rows! {
    "moving span" = SpanRow;
    "changed rows" = DirtyRow;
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
    let last = Slot::new(Slot::COUNT - 1).expect("below the count");
    within(state, SlotSpan { first: Slot::default(), last })
}

/// The same for some slots.
pub fn within(state: &dyn Read, span: SlotSpan) -> Result<Vec<(Slot, CustodyRow)>, Halt> {
    let (start, end) =
        (key_of(table::CUSTODY, span.first), kv::prefix_end(&key_of(table::CUSTODY, span.last)));
    let mut found = Vec::new();
    scan_page(state, (&start, &end, Order::Forward), usize::MAX, |key, value| {
        let slot = custody_slot(key).ok_or_else(|| damaged::<CustodyRow>("its key is malformed"))?;
        found.push((slot, decode(value)?));
        Ok(())
    })?;
    Ok(found)
}

/// The slots that move together with one that is in move `id`.
pub fn span_of(state: &dyn Read, slot: Slot, id: u64) -> Result<SlotSpan, Halt> {
    Ok(load::<SpanRow>(state, &SPAN)?.filter(|row| row.id == id).map_or(slot.into(), |row| row.span))
}

/// The latest move of a span here, and how far it is. An index partition serves the same slots while this is unchanged.
pub fn latest_span(state: &dyn Read) -> Result<CustodyRow> {
    let row = load::<SpanRow>(state, &SPAN).map_err(Halt::into_error)?;
    row.map_or(Ok(CustodyRow::default()), |row| custody_of(state, row.span.first)).map_err(Halt::into_error)
}

/// Whether a span is on its way here.
pub fn is_importing(state: &dyn Read) -> Result<bool> {
    Ok(latest_span(state)?.custody == Custody::Importing)
}

/// Which slots an index partition served at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holdings {
    /// See [`latest_span`].
    pub latest: CustodyRow,
    /// The slots that have left, or have not quite arrived.
    pub unserved: BTreeSet<Slot>,
}

/// The present [`Holdings`].
pub fn holdings(state: &dyn Read) -> Result<Holdings> {
    let rows = all(state).map_err(Halt::into_error)?.into_iter();
    let unserved = rows.filter(|(_, row)| !row.custody.is_served()).map(|(slot, _)| slot).collect();
    Ok(Holdings { latest: latest_span(state)?, unserved })
}

/// The slots whose custody these changes affect.
pub fn moved_slots(changes: &Overlay<'_>) -> Vec<Slot> {
    changes.changed_keys().filter_map(custody_slot).collect()
}

/// Refuses unless every slot from `first` to `last` is served.
pub fn must_serve<S: Slotted>(state: &dyn Read, first: Slot, last: Slot) -> Result<(), Failure> {
    let unserved =
        within(state, SlotSpan { first, last })?.into_iter().rfind(|(_, row)| !row.custody.is_served());
    unserved.map_or(Ok(()), |(slot, _)| refuse(S::not_served(slot)))
}

/// The canonical encoding of a row; `None` for other tables.
pub fn canonical_of(key: &[u8], value: &[u8], level: FeatureLevel) -> Option<Result<Vec<u8>, Halt>> {
    Some(match *key.strip_prefix(&PARTITION)?.first()? {
        table::CUSTODY => canonical::<CustodyRow>(value, level),
        table::PROGRESS => canonical::<ProgressRow>(value, level),
        table::SENT => canonical::<SentRow>(value, level),
        table::DIRTY => canonical::<DirtyRow>(value, level),
        table::SPAN => canonical::<SpanRow>(value, level),
        _ => return None,
    })
}
