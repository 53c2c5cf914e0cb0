//! The cluster's protection settings, and its record of the archive.

use kv::Read;
use proto::archive::{ArchiveChange, ArchiveLedger};
use proto::protection::ProtectionSettings;
use types::{Error, Result};

use super::row;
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

pub(super) fn protect(draft: &mut Draft<'_>, next: ProtectionSettings) -> Result<(), Failure> {
    let present: ProtectionSettings = load(draft, row::PROTECTION)?.unwrap_or_default();
    if next.version != present.version + 1 {
        return refuse(Error::conflict("the protection settings have just been changed: try again"));
    }
    draft.put(row::PROTECTION, &next);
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
