//! The cluster's protection settings, its list of held people, and its record of the archive.

use std::collections::BTreeMap;

use kv::Read;
use proto::archive::{ArchiveChange, ArchiveLedger};
use proto::command::LEVEL_NEWEST;
use proto::holds::{HeldPeople, ObstacleList};
use proto::keys::KeyRing;
use proto::map::{ClusterMap, PartitionKind};
use proto::protection::ProtectionSettings;
use types::{Error, Millis, PartitionId, Result, TenantId};

use super::{keys, row};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::DRILL_COUNT_MAX;
use crate::row::load;

/// The protection settings; nothing is protected until they are first set.
pub fn protection(state: &dyn Read) -> Result<ProtectionSettings> {
    Ok(load(state, row::PROTECTION).map_err(Halt::into_error)?.unwrap_or_default())
}

/// The record of the archive.
pub fn archive_ledger(state: &dyn Read) -> Result<ArchiveLedger> {
    Ok(load(state, row::ARCHIVE).map_err(Halt::into_error)?.unwrap_or_default())
}

/// The held people, as their partitions have reported them.
pub fn relayed_people(state: &dyn Read) -> Result<HeldPeople> {
    Ok(load(state, row::HELD_PEOPLE).map_err(Halt::into_error)?.unwrap_or_default())
}

/// The ring without a tenant's keys. `Conflict` unless the gate of every tree partition has found nothing in the way
/// (I-HOLD).
pub fn destroy_keys(
    ring: &KeyRing,
    tenant: TenantId,
    now: Millis,
    (map, found): (&ClusterMap, &BTreeMap<PartitionId, ObstacleList>),
) -> Result<KeyRing> {
    let mut obstacles = Vec::new();
    for partition in map.of_kind(PartitionKind::Tree) {
        let unasked = || Error::unavailable(format!("partition {partition} has just been added: try again"));
        obstacles.extend(found.get(&partition).ok_or_else(unasked)?.0.iter().map(String::as_str));
    }
    if obstacles.is_empty() {
        return keys::destroy_keys(ring, tenant, now);
    }
    Err(Error::conflict(format!("the keys of tenant {tenant} cannot be destroyed: {}", obstacles.join("; "))))
}

pub(super) fn hold_people(draft: &mut Draft<'_>, next: &HeldPeople) -> Result<(), Failure> {
    if next.version != load::<HeldPeople>(draft, row::HELD_PEOPLE)?.unwrap_or_default().version + 1 {
        return refuse(Error::conflict("another legal hold has just been changed: try again"));
    }
    draft.put(row::HELD_PEOPLE, next);
    Ok(())
}

pub(super) fn protect(draft: &mut Draft<'_>, next: ProtectionSettings) -> Result<(), Failure> {
    let present: ProtectionSettings = load(draft, row::PROTECTION)?.unwrap_or_default();
    if next.version != present.version + 1 {
        return refuse(Error::conflict("the protection settings have just been changed: try again"));
    }
    draft.put(row::PROTECTION, &next);
    Ok(())
}

/// Gives a cluster that has just reached level 17 the default window, unless it has had one. A new cluster reaches that
/// level before it has a map.
pub(super) fn add_window(draft: &mut Draft<'_>) -> Result<(), Halt> {
    if draft.at.level == LEVEL_NEWEST
        && load::<ClusterMap>(draft, row::MAP)?.is_some()
        && let Some(next) = load::<ProtectionSettings>(draft, row::PROTECTION)?.unwrap_or_default().upgraded()
    {
        draft.put(row::PROTECTION, &next);
    }
    Ok(())
}

pub(super) fn change_archive(draft: &mut Draft<'_>, change: ArchiveChange) -> Result<(), Failure> {
    let mut ledger: ArchiveLedger = load(draft, row::ARCHIVE)?.unwrap_or_default();
    match change {
        ArchiveChange::Target(target) => {
            let location =
                |ledger: &ArchiveLedger| ledger.target.as_ref().map(|(place, _)| place.location.clone());
            let before = location(&ledger);
            ledger.target = target;
            // A drill says nothing about another archive, and new credentials also serve a running restore.
            if before.is_none() || location(&ledger) != before {
                ledger.drills.clear();
            }
            if let Some((source, (place, _))) = ledger.source.as_mut().zip(ledger.target.as_ref())
                && source.location == place.location
            {
                *source = place.clone();
            }
        }
        ArchiveChange::EndRehearsal => draft.delete(row::REHEARSAL),
        ArchiveChange::Refilled => ledger.source = None,
        ArchiveChange::Drilled(report) => {
            ledger.drills.retain(|earlier| *earlier != report);
            ledger.drills.push(report);
            ledger.drills.drain(..ledger.drills.len().saturating_sub(DRILL_COUNT_MAX));
        }
    }
    draft.put(row::ARCHIVE, &ledger);
    Ok(())
}
