//! A drive's changes, newest first, from the journals of all its volumes.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::time::Duration;

use proto::namespace::{Change, Record};
use types::limits::JOURNAL_PAGE_COUNT_MAX;
use types::{Error, Millis, NamespaceId, Path, Result, Seq};

use super::events::without_detours;
use super::paths::above;
use super::{Drive, DriveVolume, Event, join_moves};
use crate::past::last_until;

/// Number of records read for one page, which is therefore quick even if few of them concern the path.
const SCAN_COUNT_MAX: usize = 5 * JOURNAL_PAGE_COUNT_MAX;

/// A change in a drive.
#[derive(Clone, Debug)]
pub struct Activity {
    /// Identifies it in the drive.
    pub id: u64,
    /// Its record, with the drive's paths. A shared folder goes by its present name.
    pub record: Record,
}

/// A page of activity.
#[derive(Clone, Debug)]
pub struct ActivityPage {
    /// Most recent first. There may be none, and still a next page.
    pub activities: Vec<Activity>,
    /// Pass as `before` for the next page.
    pub next: Option<u64>,
}

/// Reads one volume's journal backwards.
struct Reader<'a> {
    volume: &'a DriveVolume,
    /// The newest record that has not been read.
    end: Seq,
    /// Oldest first.
    records: Vec<Record>,
}

impl Drive {
    /// The changes at or below a path that precede the one with the id `before`. A page ends soon after `limit` of them.
    pub async fn activity(&self, under: &Path, before: Option<u64>, limit: usize) -> Result<ActivityPage> {
        let (drive, volumes, rest) = self.drive_of(under).await?;
        let (top, is_plain) = (above(under, &rest), volumes.is_plain());
        let mut cursor = None;
        for (volume, seq) in before.iter().flat_map(|id| volumes.named_by(*id, self.top.id())) {
            let seq = seq.min(volume.history.head.next());
            let record =
                if is_plain || seq == Seq(0) { None } else { drive.handle(volume.id).record_at(seq).await? };
            cursor = cursor.or(Some((volume.id, seq, record.map_or(Millis(u64::MAX), |record| record.time))));
        }
        if before.is_some() && cursor.is_none() {
            return Err(Error::not_found("the list has changed: start again at its beginning"));
        }
        let mut readers = Vec::from_iter(volumes.iter().map(|volume| Reader {
            volume,
            end: volume.history.head,
            records: Vec::new(),
        }));
        // A volume is read only once its newest record could be the next.
        let mut waiting = BinaryHeap::from_iter(
            volumes.iter().enumerate().map(|(at, volume)| (volume.history.changed, Reverse(at))),
        );
        let (mut events, mut count, mut next) = (Vec::<Event>::new(), 0, None);
        while let Some((time, Reverse(at))) = waiting.pop() {
            let reader = &mut readers[at];
            if let Some(last) = events.last()
                && (count >= limit || events.len() >= SCAN_COUNT_MAX)
                && (is_plain || time < last.record.time)
            {
                next = Some(self.id_of(last.volume, last.record.seq));
                break;
            }
            match reader.records.pop() {
                Some(record) => {
                    let record = in_drive(record, &top.concat(&reader.volume.path)?);
                    count += usize::from(concerns(&record, under));
                    events.push(Event { volume: reader.volume.id, record });
                }
                None => drive.read_back(reader, cursor).await?,
            }
            let next_time = reader.records.last().map(|record| record.time);
            waiting.extend(
                next_time
                    .or((reader.end > reader.volume.history.floor).then_some(time))
                    .map(|time| (time, Reverse(at))),
            );
        }
        events.reverse();
        // Sharing a folder also records the creation of its mount.
        let is_mount = |event: &Event| matches!(&event.record.change, Change::Created { entry, .. } if entry.mount().is_some_and(|id| volumes.get(id).is_some()));
        events.retain(|event| !is_mount(event));
        let found = without_detours(join_moves(events))
            .into_iter()
            .rev()
            .filter(|event| concerns(&event.record, under));
        let activities = found
            .map(|Event { volume, record }| Activity { id: self.id_of(volume, record.seq), record })
            .collect();
        Ok(ActivityPage { activities, next })
    }

    /// Reads the previous page of a journal. Pages end between two times, so `cursor` cuts the other volumes by its time.
    async fn read_back(
        &self,
        reader: &mut Reader<'_>,
        cursor: Option<(NamespaceId, Seq, Millis)>,
    ) -> Result<()> {
        let (namespace, history) = (self.handle(reader.volume.id), reader.volume.history);
        if let Some((volume, seq, time)) = cursor.filter(|_| reader.end == history.head) {
            reader.end = match volume == reader.volume.id {
                true => Seq(seq.0.saturating_sub(1)),
                false if history.changed < time => history.head,
                false => last_until(&namespace, Millis(time.0 - 1), (history.floor, history.head)).await?,
            };
        }
        let (start, end) =
            (Seq(reader.end.0.saturating_sub(JOURNAL_PAGE_COUNT_MAX as u64)).max(history.floor), reader.end);
        if start < end {
            reader.records = namespace.pull_journal(start, Duration::ZERO).await?.records;
            reader.records.retain(|record| record.seq <= end);
        }
        reader.end = start.min(end);
        Ok(())
    }
}

/// Puts a volume's path before the paths of its record.
fn in_drive(mut record: Record, volume: &Path) -> Record {
    if !volume.is_root() {
        let prefix = |path: &mut String| *path = format!("{volume}{}", path.trim_end_matches('/'));
        prefix(&mut record.path);
        if let Change::Moved { source_path, .. } = &mut record.change {
            prefix(source_path);
        }
    }
    record
}

/// Whether a record is a change that people make, at or below a path.
fn concerns(record: &Record, under: &Path) -> bool {
    let is_within = |path: &str| Path::parse(path).is_ok_and(|path| path.is_within(under));
    match &record.change {
        Change::Attributed { .. }
        | Change::Base { .. }
        | Change::Object { .. }
        | Change::Conflicted { .. } => false,
        Change::Moved { source_path, .. } => is_within(source_path) || is_within(&record.path),
        _ => is_within(&record.path),
    }
}
