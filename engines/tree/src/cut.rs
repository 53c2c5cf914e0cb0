//! Turns the tree partitions, as they were at one point of the archive, into those of a cluster (I-CUT). Pure.
//!
//! A point may fall inside a slot move, so the custody rows decide which partition has each slot.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use kv::{Changes, Order, Read};
use proto::audit::AuditEvent;
use proto::block::ChunkKind;
use proto::command::{IndexCommand, LEVEL_GROWTH, LEVEL_REGIONS, Logged, NamespaceCommand, Stamped};
use proto::documents::SaveStep;
use proto::growth::SplitCommand;
use proto::slot_moves::SlotStep;
use proto::slots::SlotMap;
use serde::{Deserialize, Serialize};
use types::{ChunkKey, Error, FeatureLevel, Millis, PartitionId, Result, Slot, TenantId};

pub use crate::carried::{AccessDifference, BucketNarrowing};
use crate::draft::{At, Draft};
use crate::failure::Halt;
use crate::moving::Slotted;
use crate::moving::custody::{self, Custody, CustodyRow, table};
use crate::namespace::table::{OnRestore, Table};
pub use crate::namespace::{Erased, Hindsight, Trees, erased};
use crate::namespace::{References, TreeRows, append_audit_event, carry, erase_person_again};
use crate::restore::{Rewrites, rewrites_of};
use crate::row::{PARTITION, scan_page};

/// What some partitions say about the slots that have moved.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Custodies(BTreeMap<Slot, BTreeMap<PartitionId, CustodyRow>>);

impl Custodies {
    /// Reads the custody rows.
    pub fn of(states: &BTreeMap<PartitionId, &dyn Read>) -> Result<Self> {
        let mut found = Self::default();
        for (partition, state) in states {
            for (slot, row) in custody::all(*state).map_err(Halt::into_error)? {
                found.0.entry(slot).or_default().insert(*partition, row);
            }
        }
        Ok(found)
    }

    /// Adds what other partitions say.
    pub fn merge(&mut self, other: Self) {
        other.0.into_iter().for_each(|(slot, rows)| self.0.entry(slot).or_default().extend(rows));
    }

    /// The owner of a slot, if it is among the partitions that were read. Those must include its owner in `earlier`, which is
    /// from any map up to that point.
    pub fn owner(&self, slot: Slot, earlier: &SlotMap) -> Option<PartitionId> {
        let mut rows = self.0.get(&slot).cloned().unwrap_or_default();
        rows.entry(earlier.partition(slot)).or_default();
        let rank = |(partition, row): (PartitionId, CustodyRow)| match row.custody {
            Custody::Importing | Custody::Gone => None,
            Custody::Verified => Some((row.id, 0, partition)),
            Custody::Exporting | Custody::Frozen => Some((row.id, 1, partition)),
            Custody::Serving => Some((row.id, 2, partition)),
        };
        rows.into_iter().filter_map(rank).max().map(|(.., owner)| owner)
    }

    /// The owner of each slot, once all partitions have been read.
    pub fn owners(&self, earlier: &SlotMap) -> Result<SlotMap> {
        let mut owners = earlier.clone();
        for slot in self.0.keys() {
            let none = || Error::corrupt(format!("no partition has all of slot {slot}"));
            owners.assign(*slot, self.owner(*slot, earlier).ok_or_else(none)?);
        }
        Ok(owners)
    }
}

/// Ends any move: drops the rows of slots that a partition does not own, and its record of moves.
pub fn settle(state: &dyn Read, partition: PartitionId, owners: &SlotMap) -> Result<Changes> {
    changing(state, |draft| {
        let moved = custody::all(state)?.into_iter().map(|(slot, _)| slot);
        let strays = BTreeSet::from_iter(moved.filter(|slot| owners.partition(*slot) != partition));
        let mut delete = |prefix: &[u8], is_stray: &dyn Fn(&[u8]) -> bool| {
            scan_page(state, (prefix, &kv::prefix_end(prefix), Order::Forward), usize::MAX, |key, _| {
                is_stray(key).then(|| draft.delete(key)).map_or(Ok(()), Ok)
            })
        };
        for slot in &strays {
            delete(&slot.to_bytes(), &|_| true)?;
        }
        for table in TreeRows::indexes().into_iter().filter(|_| !strays.is_empty()) {
            delete(&whole(table), &|key| TreeRows::slot_of(key).is_some_and(|slot| strays.contains(&slot)))?;
        }
        for table in table::ALL {
            delete(&whole(table), &|_| true)?;
        }
        Ok(())
    })
}

/// The changes that keep later restrictions and holds in force in one partition, and the differences that no row shows.
pub fn carry_forward(
    partition: PartitionId,
    (then, later, hindsight): (&Trees<'_>, &Trees<'_>, &Hindsight),
    now: Millis,
    narrowing: BucketNarrowing,
) -> Result<(Changes, Vec<AccessDifference>)> {
    let mut noted = Vec::new();
    let changes = changing(then.states[&partition], |draft| {
        draft.at.time = now;
        draft.guard();
        carry(draft, (partition, then), (later, hindsight), narrowing).map(|found| noted = found)
    })?;
    Ok((changes, noted))
}

/// The changes that erase these people from one partition; see [`Trees::unerased`].
pub fn erase_again(
    partition: PartitionId,
    trees: &Trees<'_>,
    people: &BTreeMap<Erased, TenantId>,
    now: Millis,
) -> Result<Changes> {
    changing(trees.states[&partition], |draft| {
        draft.at.time = now;
        draft.guard();
        let has_slot = |slot| trees.owners.partition(slot) == partition;
        people
            .iter()
            .try_for_each(|((login, _), tenant)| erase_person_again(draft, login, *tenant, &has_slot))
    })
}

/// The changes that add an event to a partition's audit log, of which they read only the ends.
pub fn audit(state: &dyn Read, level: FeatureLevel, event: AuditEvent) -> Result<Rewrites> {
    let mut draft = Draft::new(state, At { index: 0, time: event.time, level });
    append_audit_event(&mut draft, event).map_err(Halt::into_error)?;
    rewrites_of(&draft)
}

/// The key prefixes that a restore takes from the newest state, in order.
pub fn newest_prefixes() -> Vec<Vec<u8>> {
    Table::all()
        .filter(|table| table.life().restore == OnRestore::Newest)
        .map(Table::tag)
        .map(whole)
        .collect()
}

fn whole(table: u8) -> Vec<u8> {
    [&PARTITION[..], &[table]].concat()
}

fn changing(state: &dyn Read, change: impl FnOnce(&mut Draft<'_>) -> Result<(), Halt>) -> Result<Changes> {
    let mut draft = Draft::new(state, At { index: 0, time: Millis(0), level: crate::level(state)? });
    change(&mut draft).map_err(Halt::into_error)?;
    match draft.breach() {
        Some(breach) => Err(breach),
        None => Ok(draft.into_changes()),
    }
}

/// A logged command; `None` for a change of level, or one that was skipped.
fn command<C: serde::de::DeserializeOwned>(logged: &[u8]) -> Option<C> {
    let Ok(Logged::Command { body, .. }) = Logged::read(logged) else { return None };
    proto::decode::<Stamped<C>>(body).ok().map(|stamped| stamped.command)
}

/// The chunks that a command of an index partition registers.
pub fn registered(logged: &[u8]) -> Vec<(ChunkKey, ChunkKind)> {
    match command(logged) {
        Some(IndexCommand::Register { chunks, .. } | IndexCommand::RegisterSent { chunks, .. }) => {
            chunks.iter().map(|(new, _)| (new.chunk, new.kind)).collect()
        }
        _ => Vec::new(),
    }
}

/// The id of the move whose rows a command of a tree partition erases. The other partition has them all by then.
pub fn erasing_move(logged: &Bytes) -> Option<u64> {
    // Only commands of these levels are worth decoding.
    let Ok(Logged::Command { level: LEVEL_REGIONS | LEVEL_GROWTH, .. }) = Logged::read(logged) else {
        return None;
    };
    match command(logged)? {
        NamespaceCommand::Transfer(step) | NamespaceCommand::Split(SplitCommand::Transfer(step, _))
            if step.step == SlotStep::Erase =>
        {
            Some(step.id)
        }
        _ => None,
    }
}

/// The content that a command of a tree partition adds.
pub fn added_content(logged: &[u8]) -> References {
    let (mut found, mut next) = (References::default(), command(logged));
    while let Some(command) = next.take() {
        let ops = match command {
            NamespaceCommand::OnDevice(_, inner)
            | NamespaceCommand::AsAccessor(_, inner)
            | NamespaceCommand::Audited(_, inner)
            | NamespaceCommand::Import(.., inner) => {
                next = Some(*inner);
                continue;
            }
            NamespaceCommand::Write { write, .. } | NamespaceCommand::Deposit { write, .. } => write.ops,
            NamespaceCommand::WriteTogether { writes, .. } => {
                writes.into_iter().flat_map(|write| write.ops).collect()
            }
            NamespaceCommand::SaveDocument(save) => {
                let SaveStep::Checkpoint(checkpoint) = save.step else { continue };
                checkpoint.snapshot.iter().for_each(|(manifest, _)| found.add(manifest));
                checkpoint.ops
            }
            _ => continue,
        };
        ops.iter().filter_map(|op| op.content()).for_each(|(manifest, _)| found.add(manifest));
    }
    found
}
