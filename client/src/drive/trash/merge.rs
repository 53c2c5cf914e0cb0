//! Reads the trash of several volumes as one stream, newest first.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap, VecDeque};

use futures::stream::{self, StreamExt, TryStreamExt};
use proto::drive::{Discarded, ListDiscarded};
use proto::namespace::Contents;
use types::limits::TRASH_PAGE_COUNT_MAX;
use types::{ErrorKind, Millis, NamespaceId, Path, Result, Seq};

use super::row::{Place, TrashRow};
use crate::drive::volumes::add_mounts;
use crate::drive::{Drive, DriveVolume, Volumes};
use crate::limits::DRIVE_READ_COUNT_MAX;

/// A drive whose trash is shown: the caller's, or a received folder.
#[derive(Debug)]
pub struct Source {
    /// Its path in the caller's drive.
    pub top: Path,
    pub volumes: Volumes,
    pub is_received: bool,
}

/// The volumes that an id may name, with the position in them.
pub fn named_by(
    sources: &[Source],
    id: u64,
    top: NamespaceId,
) -> impl Iterator<Item = (&Source, &DriveVolume, Seq)> {
    sources.iter().flat_map(move |source| {
        source.volumes.named_by(id, top).map(move |(volume, seq)| (source, volume, seq))
    })
}

/// The unread part of one volume's trash.
struct Reader<'a> {
    source: &'a Source,
    volume: &'a DriveVolume,
    rows: VecDeque<TrashRow>,
    next: Option<Seq>,
}

pub struct Merge<'a> {
    drive: &'a Drive,
    readers: Vec<Reader<'a>>,
    /// The readers that have rows. A folder is older than the shared folders in it, and comes first at equal times.
    waiting: BinaryHeap<(Millis, Reverse<NamespaceId>, usize)>,
}

impl<'a> Merge<'a> {
    /// Starts at the newest row, or at a time.
    pub async fn open(drive: &'a Drive, sources: &'a [Source], until: Option<Millis>) -> Result<Self> {
        let mut opening = Vec::new();
        for source in sources {
            for volume in source.volumes.iter().filter(|volume| volume.history.has_trash) {
                opening.push(async move {
                    let (rows, next) =
                        drive.read_rows(source, volume, None, until, TRASH_PAGE_COUNT_MAX).await?;
                    Ok::<_, types::Error>(Reader { source, volume, rows: rows.into(), next })
                });
            }
        }
        let readers: Vec<Reader<'a>> =
            stream::iter(opening).buffered(DRIVE_READ_COUNT_MAX).try_collect().await?;
        let mut merge = Self { drive, readers, waiting: BinaryHeap::new() };
        (0..merge.readers.len()).for_each(|index| merge.queue(index));
        Ok(merge)
    }

    fn queue(&mut self, index: usize) {
        let first = self.readers[index].rows.front();
        self.waiting.extend(first.map(|row| (row.removed.time, Reverse(row.volume), index)));
    }

    /// Skips the rows before a place.
    pub async fn skip_to(&mut self, place: &Place) -> Result<()> {
        while let Some(row) = self.waiting.peek().and_then(|(.., index)| self.readers[*index].rows.front())
            && (row.volume, row.removed.seq) != (place.volume, place.seq)
            && !row.follows(place)
        {
            self.next().await?;
        }
        Ok(())
    }

    pub async fn next(&mut self) -> Result<Option<TrashRow>> {
        let Some((.., index)) = self.waiting.pop() else { return Ok(None) };
        let reader = &mut self.readers[index];
        let row = reader.rows.pop_front();
        while reader.rows.is_empty() && reader.next.is_some() {
            let (rows, next) = self
                .drive
                .read_rows(reader.source, reader.volume, reader.next, None, TRASH_PAGE_COUNT_MAX)
                .await?;
            (reader.rows, reader.next) = (rows.into(), next.filter(|next| Some(*next) < reader.next));
        }
        self.queue(index);
        Ok(row)
    }
}

impl Drive {
    /// A drive, followed by the received folders that are mounted in it below a path.
    pub(in crate::drive) async fn with_received(&self, first: Source, under: &Path) -> Result<Vec<Source>> {
        let mut seen = BTreeSet::from_iter(first.volumes.iter().map(|volume| volume.id));
        let mut opening = Vec::new();
        for mount in first.volumes.mounts.iter().filter(|mount| mount.volume.is_none()) {
            let top = first.top.concat(&mount.path)?;
            if top.is_within(under) && seen.insert(mount.target) {
                let drive = self.at(mount.target);
                opening.push(async move { (top, drive.volumes().await) });
            }
        }
        let mut opened: Vec<_> = stream::iter(opening).buffered(DRIVE_READ_COUNT_MAX).collect().await;
        // A folder may be mounted both on its own and inside another.
        opened.sort_by_key(|(_, volumes)| {
            Reverse(volumes.as_ref().map_or(0, |volumes| volumes.iter().count()))
        });
        let (mut sources, mut nested) = (vec![first], BTreeSet::new());
        for (top, volumes) in opened {
            match volumes {
                Ok(volumes) if nested.contains(&volumes.top().id) => {}
                Ok(volumes) => {
                    nested.extend(volumes.iter().map(|volume| volume.id));
                    sources.push(Source { top, volumes, is_received: true });
                }
                Err(e) if matches!(e.kind(), ErrorKind::Denied | ErrorKind::NotFound) => {}
                Err(e) => return Err(e),
            }
        }
        Ok(sources)
    }

    /// A page of a volume's trash, and the cursor of the next.
    pub(in crate::drive) async fn read_rows(
        &self,
        source: &Source,
        volume: &DriveVolume,
        before: Option<Seq>,
        until: Option<Millis>,
        limit: usize,
    ) -> Result<(Vec<TrashRow>, Option<Seq>)> {
        let (namespace, drive) = (self.handle(volume.id), source.volumes.top().id);
        let (entries, next) = if !source.volumes.is_bucket {
            let page = namespace
                .read(|view| ListDiscarded { view, drive, before, until, limit: limit as u32 })
                .await?;
            let parts = |Discarded { removed, dir, volume_path }| (removed, Some(dir), volume_path);
            (Vec::from_iter(page.entries.into_iter().map(parts)), page.next)
        } else {
            let page = namespace.list_trash(&Path::root(), before).await?;
            (page.removed.into_iter().map(|removed| (removed, None, None)).collect(), page.next)
        };
        let mut rows = Vec::new();
        for (mut removed, dir, volume_path) in entries.into_iter().take(limit) {
            let above = source.top.concat(volume_path.as_ref().unwrap_or(&volume.path))?;
            let path = above.concat(&Path::parse(&removed.path)?)?;
            if removed.entry.is_folder() {
                let inside = source
                    .volumes
                    .mounts
                    .iter()
                    .filter(|mount| mount.trashed == Some((volume.id, removed.seq)));
                let (own, below): (Vec<_>, Vec<_>) =
                    inside.partition(|mount| mount.inode == removed.entry.inode);
                let own: Option<Contents> = own.first().and_then(|mount| Some(mount.volume?.contents));
                removed.contents = removed.contents.or(own).map(|own| add_mounts(own, below.into_iter()));
            }
            let id = self.id_of(volume.id, removed.seq);
            rows.push(TrashRow {
                id,
                volume: volume.id,
                path,
                removed,
                is_received: source.is_received,
                parts: Vec::new(),
                dir,
            });
        }
        Ok((rows, next))
    }
}
