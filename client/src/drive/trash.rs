//! One trash for a whole drive. Each volume keeps its own, and a listing merges them by time.

mod merge;
mod row;
mod trees;

use std::collections::BTreeMap;

use proto::retention::PurgeItem;
use types::{Error, Millis, NamespaceId, Path, Result};

use super::paths::{Drive, above};
use super::volumes::tree_id;
use crate::limits::TRASH_TREE_MS_MAX;
pub(super) use merge::{Merge, Source, named_by};
pub(super) use row::Place;
pub use row::TrashRow;
use trees::Trees;

/// Rows read between two checks of whether a page is complete.
const CHECK_COUNT: usize = 256;

/// A page of the trash.
#[derive(Clone, Debug)]
pub struct TrashPage {
    /// Most recently deleted first.
    pub rows: Vec<TrashRow>,
    /// Whether older rows exist.
    pub more: bool,
}

impl Drive {
    /// Up to `limit` rows that were deleted at or below a path, after the row with the id `before`.
    pub async fn trash(&self, under: &Path, before: Option<u64>, limit: usize) -> Result<TrashPage> {
        let sources = self.trash_sources(under).await?;
        let cursor = match before {
            Some(id) => Some(self.trash_cursor(&sources, id).await?),
            None => None,
        };
        // A row after the cursor may be part of a folder before it.
        let until = cursor.as_ref().map(|place| place.time.plus(TRASH_TREE_MS_MAX));
        let is_wanted = |row: &TrashRow| cursor.as_ref().is_none_or(|cursor| row.follows(cursor));
        self.read_trash(Merge::open(self, &sources, until).await?, under, is_wanted, limit).await
    }

    pub(super) async fn read_trash(
        &self,
        mut merge: Merge<'_>,
        under: &Path,
        is_wanted: impl Fn(&TrashRow) -> bool,
        limit: usize,
    ) -> Result<TrashPage> {
        let mut trees = Trees::default();
        for count in 0.. {
            let Some(row) = merge.next().await? else { break };
            if count % CHECK_COUNT == 0 && trees.len() > limit && trees.are_complete(limit, row.removed.time)
            {
                break;
            }
            trees.note(&row);
            if row.path.is_within(under) {
                trees.add(is_wanted(&row), row);
            }
        }
        let (more, mut rows) = (trees.len() > limit, trees.into_rows());
        rows.truncate(limit);
        for row in rows.iter_mut().filter(|row| !row.parts.is_empty()) {
            row.id = tree_id(row.volume, row.removed.seq);
        }
        Ok(TrashPage { rows, more })
    }

    /// The drives whose trash may hold something from below a path: its own, and the received folders below it.
    pub(super) async fn trash_sources(&self, under: &Path) -> Result<Vec<Source>> {
        let (_, volumes, rest) = self.drive_of(under).await?;
        let first = Source { top: above(under, &rest), volumes, is_received: false };
        self.with_received(first, under).await
    }

    /// The place of the row with an id, which may have left the trash.
    async fn trash_cursor(&self, sources: &[Source], id: u64) -> Result<Place> {
        let changed = || Error::not_found("the trash has changed: list it again");
        let (source, volume, seq) = named_by(sources, id, self.top.id()).next().ok_or_else(changed)?;
        let is_recorded = seq > volume.history.floor && seq <= volume.history.head;
        let record = if is_recorded { self.handle(volume.id).record_at(seq).await? } else { None };
        let time = match record {
            Some(record) => record.time,
            None => {
                let (mut older, _) = self.read_rows(source, volume, Some(seq.next()), None, 1).await?;
                older.pop().map_or(Millis(0), |row| row.removed.time)
            }
        };
        Ok(Place { volume: volume.id, seq, time })
    }

    /// Deletes rows for good, with their parts, and returns a result for each.
    pub async fn purge(&self, rows: &[TrashRow]) -> Result<Vec<Result<()>>> {
        let mut by_volume = BTreeMap::<NamespaceId, (Vec<usize>, Vec<PurgeItem>)>::new();
        for (index, row) in rows.iter().enumerate() {
            for part in row.parts.iter().chain([row]) {
                let (indexes, items) = by_volume.entry(part.volume).or_default();
                indexes.push(index);
                items.push(PurgeItem::Removed(part.removed.seq));
            }
        }
        let mut results = vec![Ok(()); rows.len()];
        for (volume, (indexes, items)) in by_volume {
            let purged = match self.top.cluster().purge(volume, &items).await {
                Err(e) if volume != self.top.id() && !e.is_transient() => vec![Err(e); items.len()],
                purged => purged?,
            };
            for (index, result) in indexes.into_iter().zip(purged).filter(|(_, result)| result.is_err()) {
                results[index] = result;
            }
        }
        Ok(results)
    }
}
