//! Which device made each change. One row covers a run of journal records, since the device rarely changes.

use std::collections::BTreeMap;

use kv::{Order, Read};
use proto::namespace::{ListOwnChanges, Record};
use serde::{Deserialize, Serialize};
use types::limits::JOURNAL_PAGE_COUNT_MAX;
use types::{DeviceId, NamespaceId, Seq};

use super::key;
use super::people::key::last_number;
use super::read::{client_read, namespace_row, pull_journal};
use super::row::bad_key;
use crate::draft::Draft;
use crate::failure::Halt;
use crate::namespace::table::Table;
use crate::row::{decode, load, rows, scan_page};

/// The device behind the records from a position on. Position 0 repeats the newest row, so that writers need no scan.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OriginRow(Option<DeviceId>);

rows! { "origins" = OriginRow; }

fn key_of(id: NamespaceId, seq: Seq) -> Vec<u8> {
    key::namespace(id, Table::Origin, &[&seq.0.to_be_bytes()])
}

/// Records that the command's device has made the records from `first` on.
pub fn note(draft: &mut Draft<'_>, id: NamespaceId, first: Seq) -> Result<(), Halt> {
    let row = OriginRow(draft.device);
    if load::<OriginRow>(draft, &key_of(id, Seq(0)))?.unwrap_or_default() != row {
        draft.put(key_of(id, Seq(0)), &row);
        draft.put(key_of(id, first), &row);
    }
    Ok(())
}

/// The keys of the runs that end at or before a journal's new floor.
pub fn ended_by(state: &dyn Read, id: NamespaceId, floor: Seq) -> Result<Vec<Vec<u8>>, Halt> {
    let mut runs = read(state, id, (Seq(1), Seq(floor.0 + 2), Order::Forward), usize::MAX)?;
    runs.pop_last();
    Ok(runs.into_keys().map(|seq| key_of(id, seq)).collect())
}

/// The devices behind a journal's records after some position.
#[derive(Debug)]
pub struct Origins(BTreeMap<Seq, OriginRow>);

impl Origins {
    /// Reads those of the records after a position.
    pub fn after(state: &dyn Read, id: NamespaceId, after: Seq) -> Result<Self, Halt> {
        let mut runs = read(state, id, (Seq(1), after.next(), Order::Backward), 1)?;
        runs.append(&mut read(state, id, (after.next(), Seq(u64::MAX), Order::Forward), usize::MAX)?);
        Ok(Self(runs))
    }

    /// The device behind a record; `None` for a certificate's holder, a node, or before level 13.
    pub fn of(&self, seq: Seq) -> Option<DeviceId> {
        self.0.range(..=seq).next_back()?.1.0
    }
}

/// The device behind one record.
pub fn device_at(state: &dyn Read, id: NamespaceId, seq: Seq) -> Result<Option<DeviceId>, Halt> {
    Ok(Origins(read(state, id, (Seq(1), seq.next(), Order::Backward), 1)?).of(seq))
}

/// A device's records among a journal's latest.
pub fn list_own_changes(
    state: &dyn Read,
    request: ListOwnChanges,
    device: DeviceId,
) -> types::Result<Vec<Record>> {
    let ListOwnChanges { namespace, count } = request;
    let row = client_read(|| namespace_row(state, namespace))?;
    let count = count.min(JOURNAL_PAGE_COUNT_MAX as u32);
    let after = Seq(row.seq.0.saturating_sub(count.into())).max(row.floor);
    let (mut records, origins) = (
        pull_journal(state, namespace, after, count)?.records,
        client_read(|| Ok(Origins::after(state, namespace, after)?))?,
    );
    records.retain(|record| origins.of(record.seq) == Some(device));
    Ok(records)
}

fn read(
    state: &dyn Read,
    id: NamespaceId,
    (start, end, order): (Seq, Seq, Order),
    limit: usize,
) -> Result<BTreeMap<Seq, OriginRow>, Halt> {
    let mut runs = BTreeMap::new();
    scan_page(state, (&key_of(id, start), &key_of(id, end), order), limit, |key, value| {
        runs.insert(Seq(last_number(key).ok_or_else(bad_key::<OriginRow>)?), decode(value)?);
        Ok(())
    })?;
    Ok(runs)
}
