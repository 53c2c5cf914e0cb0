//! The restores that the cluster descends from. Pure.

use kv::Read;
use proto::archive::RestoreList;
use proto::command::LEVEL_KEEP;
use proto::map::ClusterMap;
use types::Result;

use super::row::{self, HistoriesRow};
use crate::draft::Draft;
use crate::failure::Halt;
use crate::row::load;

/// Records that the map's history begins now, if it is a restored one that has no record yet.
pub(super) fn record_start(draft: &mut Draft<'_>) -> Result<(), Halt> {
    let history = load::<ClusterMap>(draft, row::MAP)?.map_or(0, |map| map.epoch.history());
    let mut known: HistoriesRow = load(draft, row::HISTORIES)?.unwrap_or_default();
    if draft.at.level >= LEVEL_KEEP && history != known.0.last().map_or(0, |(last, _)| *last) {
        known.0.push((history, draft.at.time));
        draft.put(row::HISTORIES, &known);
    }
    Ok(())
}

/// What the cluster knows of its own restores.
pub fn restores(state: &dyn Read) -> Result<RestoreList> {
    let known: HistoriesRow = load(state, row::HISTORIES).map_err(Halt::into_error)?.unwrap_or_default();
    let mut list = RestoreList::default();
    (list.histories, list.is_rehearsal) = (known.0, is_rehearsal(state)?);
    Ok(list)
}

/// Whether the cluster was restored for a trial, and so must change nothing outside itself.
pub fn is_rehearsal(state: &dyn Read) -> Result<bool> {
    Ok(state.get(row::REHEARSAL)?.is_some())
}
