//! Rows of moves. Format: `docs/internals/formats/metadata-rows.md`.

use kv::{Order, Read};
use proto::moves::{MoveCargo, MoveCursor, MoveOrder};
use proto::namespace::{Done, WriteNamespace};
use proto::sharing::Accessor;
use serde::{Deserialize, Serialize};
use types::{DeviceId, FeatureLevel, InodeId, Millis, NamespaceId, RequestId, Result};

use crate::failure::Halt;
use crate::namespace::key;
use crate::namespace::people::key::hook_of;
use crate::namespace::row::{DirentRow, bad_key};
use crate::namespace::table::Table;
use crate::row::{PARTITION, Row, canonical, decode, load, rows, scan_page};

/// An arrival or a departure: its namespace, and the number that both have.
pub type MoveKey = (NamespaceId, u64);

/// A write that waits for an entry from elsewhere.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArrivalRow {
    pub author: String,
    pub write: WriteNamespace,
    pub accessor: Option<Accessor>,
    pub device: Option<DeviceId>,
    /// The directory that the write named.
    pub dir: InodeId,
    /// The time of the last step.
    pub touched: Millis,
    pub staging: Option<StagedCargo>,
    pub landed: Option<Done>,
}

/// The rows that have come so far.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StagedCargo {
    pub cargo: MoveCargo,
    /// The directory that holds them, and that nothing leads to. The entries have the ids that follow its own.
    pub dir: InodeId,
    pub cursor: MoveCursor,
    /// The number of entries.
    pub count: u64,
    /// The last entry, after the directories above it.
    pub way: Vec<InodeId>,
    /// No version, comment or conflict among them is dated later.
    pub latest: Millis,
}

impl StagedCargo {
    /// The id of the entry at a position in depth-first order.
    pub fn id(&self, position: u64) -> InodeId {
        InodeId(self.dir.0 + 1 + position)
    }
}

/// An entry that is locked because it is leaving.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DepartureRow {
    /// What was asked for.
    pub order: MoveOrder,
    /// What the target is told.
    pub cargo: MoveCargo,
    /// The shared folders at and below the entry, outer ones first.
    pub folders: Vec<NamespaceId>,
    /// How far it has come.
    pub stage: DepartureStage,
    pub(in crate::namespace) accessor: Option<Accessor>,
    pub(in crate::namespace) device: Option<DeviceId>,
    pub(in crate::namespace) name: String,
    pub(in crate::namespace) top: DirentRow,
    /// What the lock is on: the entry, or its shared folder's root.
    pub(in crate::namespace) locked: InodeId,
    /// The sum of the digests below it.
    pub(in crate::namespace) digest: u128,
}

/// The stages of a departure. An id is that of the top's copy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DepartureStage {
    /// The original is in place.
    Copying,
    /// It is in the trash. This many entries have their forwards, and the next one has these names.
    Forwarding(InodeId, u64, Vec<String>),
    /// Members and links are left to do.
    Sharing(InodeId),
    /// Something that no lock stops has changed it, so it stays beside its copy.
    Kept,
}

/// Where an entry has come from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerRow {
    /// Its latest ids, oldest first.
    pub ids: Vec<InodeId>,
    /// The last mover's identity in text form.
    pub by: String,
    /// When it was copied.
    pub time: Millis,
    /// It has only those versions, quotes and conflicts that the mover could read.
    pub is_veiled: bool,
}

rows! {
    "arrivals" = ArrivalRow;
    "departures" = DepartureRow;
    "former ids" = FormerRow;
}

pub fn of_arrival(id: MoveKey) -> Vec<u8> {
    key_in(Table::Arrival, id)
}

pub fn of_departure(id: MoveKey) -> Vec<u8> {
    key_in(Table::Departure, id)
}

pub fn of_former(item: InodeId) -> Vec<u8> {
    key::inode(item, Table::Former, &[])
}

fn key_in(table: Table, (namespace, number): MoveKey) -> Vec<u8> {
    [&PARTITION[..], &[table.tag()], &namespace.0.to_be_bytes(), &number.to_be_bytes()].concat()
}

/// The canonical encoding of a row of these tables; `None` for any other.
pub fn canonical_of(key: &[u8], value: &[u8], level: FeatureLevel) -> Option<Result<Vec<u8>, Halt>> {
    Some(match key::table_of(key)? {
        Table::Arrival => canonical::<ArrivalRow>(value, level),
        Table::Departure => canonical::<DepartureRow>(value, level),
        Table::Former => canonical::<FormerRow>(value, level),
        _ => return None,
    })
}

/// The number of the move that an author's write asks for. A retry has the same.
pub fn move_number(target: NamespaceId, request: RequestId, author: &str) -> u64 {
    let hash = blake3::hash(&key::of_request(target, request, author));
    hash.as_bytes().iter().take(8).fold(0, |number, byte| number << 8 | u64::from(*byte))
}

/// Whether a write still waits for its answer.
pub fn has_arrival(state: &dyn Read, id: MoveKey) -> Result<bool> {
    Ok(state.get(&of_arrival(id))?.is_some())
}

/// A departure; `None` once it has ended.
pub fn find_departure(state: &dyn Read, id: MoveKey) -> Result<Option<DepartureRow>> {
    load(state, &of_departure(id)).map_err(Halt::into_error)
}

/// The partition's departures.
pub fn list_departures(state: &dyn Read) -> Result<Vec<MoveKey>> {
    select(state, Table::Departure, |_: &DepartureRow| true)
}

/// The partition's arrivals that have not landed, and have had no step since a time.
pub fn idle_arrivals(state: &dyn Read, since: Millis) -> Result<Vec<MoveKey>> {
    select(state, Table::Arrival, |row: &ArrivalRow| row.landed.is_none() && row.touched < since)
}

/// The arrivals that have brought any of these entries since a time, and whose sources have yet to finish.
pub fn unfinished_arrivals(state: &dyn Read, items: &[InodeId], since: Millis) -> Result<Vec<MoveKey>> {
    let has_any = |staged: &StagedCargo| {
        items.iter().any(|item| (staged.id(0)..staged.id(staged.cargo.count)).contains(item))
    };
    select(state, Table::Arrival, |row: &ArrivalRow| {
        row.touched >= since && row.staging.as_ref().is_some_and(has_any)
    })
}

/// An entry's ids before its latest moves, oldest first.
pub fn former_ids(state: &dyn Read, item: InodeId) -> Result<Vec<InodeId>> {
    let row = load::<FormerRow>(state, &of_former(item)).map_err(Halt::into_error)?;
    Ok(row.map(|row| row.ids).unwrap_or_default())
}

fn select<T: Row>(state: &dyn Read, table: Table, is_wanted: impl Fn(&T) -> bool) -> Result<Vec<MoveKey>> {
    let (start, mut found) = ([PARTITION[0], PARTITION[1], table.tag()], Vec::new());
    let read =
        scan_page(state, (&start, &kv::prefix_end(&start), Order::Forward), usize::MAX, |key, value| {
            if is_wanted(&decode::<T>(value)?) {
                found.push(hook_of(key).ok_or_else(bad_key::<T>)?);
            }
            Ok(())
        });
    read.map(|_| found).map_err(Halt::into_error)
}
