//! The end of an archive's log and its catalog, which together say what can be restored.

use types::{Epoch, Error, Millis, Result};

use super::objects::{Archive, is_damage};
use super::scratch::ScratchSpace;
use super::segment::{ArchiveBase, Catalog, LogSegment, SegmentHash};
use super::selection::{Selection, tree_sizes};
use crate::limits::SEGMENT_SKIP_COUNT_MAX;
use crate::locations::load_record;

/// An archive at the time when it was opened.
#[derive(Clone, Debug)]
pub struct Timeline {
    pub(super) archive: Archive,
    /// The newest readable segment, with its number and hash.
    pub(super) head: (u64, LogSegment, SegmentHash),
    /// The number of the newest segment, readable or not.
    pub(super) last: u64,
    pub(super) catalog: Catalog,
    /// The damage that was stepped over.
    pub(super) damage: Vec<Error>,
}

/// A time that can be restored, or every second from one time to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ArchiveSpan {
    /// The first point.
    pub from: Millis,
    /// The last one.
    pub until: Millis,
}

impl Timeline {
    /// Finds the newest readable segment and catalog. `NotFound` if nothing can be restored yet.
    pub async fn open(archive: &Archive) -> Result<Self> {
        let found = Self::find(archive).await?;
        match found {
            Some(timeline) if !timeline.catalog.bases.is_empty() => Ok(timeline),
            _ => Err(found.and_then(|found| found.damage.into_iter().next()).unwrap_or_else(|| {
                Error::not_found(
                    "the archive has nothing to restore: its first copy of the cluster was not finished",
                )
            })),
        }
    }

    /// `None` if the log is empty.
    pub(super) async fn find(archive: &Archive) -> Result<Option<Self>> {
        let Some(last) = archive.last_segment().await? else { return Ok(None) };
        Self::ending_at(archive, last).await.map(Some)
    }

    /// The archive as it was when a segment was its newest.
    pub(super) async fn ending_at(archive: &Archive, last: u64) -> Result<Self> {
        let (mut number, mut head, mut damage) = (last, None, Vec::new());
        loop {
            match archive.read_segment(number).await {
                Ok((segment, hash)) => {
                    let (catalog, at) = (segment.catalog.clone(), segment.catalog_at);
                    let head = head.get_or_insert((number, segment, hash)).clone();
                    if let Some(catalog) = catalog {
                        return Ok(Self { archive: archive.clone(), head, last, catalog, damage });
                    }
                    number = at.min(number.saturating_sub(1));
                }
                Err(e) if is_damage(&e) && number > 0 && damage.len() < SEGMENT_SKIP_COUNT_MAX => {
                    damage.push(e);
                    number -= 1;
                }
                Err(e) => return Err(damage.into_iter().next().filter(|_| is_damage(&e)).unwrap_or(e)),
            }
        }
    }

    /// An epoch of the last cluster that wrote here, which may have left nothing to restore.
    pub fn newest_epoch(&self) -> Epoch {
        Epoch(self.head.1.history.saturating_mul(Epoch::HISTORY_SPAN))
    }

    /// The partitions in batches that fit the scratch space. Without a readable base to go by, there is one.
    pub(super) async fn batches(&self, scratch: &ScratchSpace) -> Result<Vec<Selection>> {
        let bases = self.archive.bases();
        for base in self.catalog.bases.iter().rev() {
            match load_record(&bases, &base.name).await {
                Err(e) if is_damage(&e) => {}
                record => return Ok(Selection::batches(&tree_sizes(&record?), scratch.batch_size().await?)),
            }
        }
        Ok(vec![Selection::all()])
    }

    /// Whether the same cluster has archived further changes since.
    pub async fn is_outdated(&self) -> Result<bool> {
        let (now, then) = (&Self::open(&self.archive).await?.head.1, &self.head.1);
        let counts = |head: &LogSegment| Vec::from_iter(head.cursors.values().map(|cursor| cursor.commands));
        Ok(now.history == then.history && counts(now) != counts(then))
    }

    /// Whether the log after a base is still kept.
    pub(super) fn has_log(&self, base: &ArchiveBase) -> bool {
        base.first >= self.catalog.first
    }

    /// What can be restored, oldest first.
    pub async fn spans(&self) -> Result<Vec<ArchiveSpan>> {
        let mut spans = Vec::new();
        for bases in self
            .catalog
            .bases
            .chunk_by(|a, b| (a.stretch, a.copied) == (b.stretch, b.copied) && self.has_log(a))
        {
            let (first, last) = (&bases[0], &bases[bases.len() - 1]);
            let end = if self.has_log(last) { self.end_of(last).await? } else { None };
            spans.push(ArchiveSpan { from: first.made, until: end.unwrap_or_default().max(last.made) });
        }
        Ok(spans)
    }

    /// The time of about the last point in a base's stretch that has its content, by bisection.
    async fn end_of(&self, base: &ArchiveBase) -> Result<Option<Millis>> {
        let copied = base.copied.unwrap_or(self.head.1.copied);
        let (mut low, mut high, mut end) = (base.first, copied.min(self.head.0) + 1, None);
        while low < high {
            let middle = low.midpoint(high);
            let (segment, _) = self.archive.read_segment(middle).await?;
            if segment.last_stretch() == base.stretch
                && (middle < copied || segment.chunks().next().is_none())
            {
                (low, end) = (middle + 1, segment.last_point().map(|point| point.from).or(end));
            } else {
                high = middle;
            }
        }
        Ok(end)
    }
}
