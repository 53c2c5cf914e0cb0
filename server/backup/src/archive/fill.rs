//! Copies the chunks that a base lists and the log does not account for, a stripe of its index at a time.

use futures::stream::{self, StreamExt, TryStreamExt};
use proto::map::PartitionKind;
use proto::upkeep::{ChunkToArchive, IndexStripe, JobKind, LongTask};
use types::{Error, Result, Scope};

use super::inventory::Inventory;
use super::objects::{Archive, is_damage};
use super::scan::chunks_in;
use super::session::Session;
use super::site::ArchiverSite;
use crate::limits::{LISTED_CHUNK_COUNT_MIN, LISTED_NAME_FACTOR, OBJECTS_IN_FLIGHT, PRUNE_BATCH_COUNT_MAX};
use crate::locations::load_record;
use crate::record::rows_file;
use crate::verify::read_file;

impl Session {
    /// False if the cluster no longer has them all.
    pub async fn fill(&self, base: &str) -> Result<bool> {
        self.end_sweep().await;
        let record = load_record(&self.archive.bases(), base).await?;
        let mut files = Vec::new();
        for index in record.partitions.iter().filter(|one| one.kind == PartitionKind::Index) {
            files.extend((0..index.files.len() as u32).map(|number| (index.id, index.level, number)));
        }
        // The next drill finds any further ones again.
        let damaged = Vec::from_iter(
            self.state.borrow().damaged.iter().take(PRUNE_BATCH_COUNT_MAX).map(|name| (name.tag, name.scope)),
        );
        let stride = self.task_count_min().div_ceil(files.len().max(1));
        let task = |number: usize| {
            let (file, first) = (files[number / stride], (number % stride) as u32);
            LongTask::Fill(
                IndexStripe { base: base.to_owned(), file, first, stride: stride as u32 },
                damaged.clone(),
            )
        };
        let outcomes = self.deal((JobKind::Base, "copying the content"), files.len() * stride, task).await?;
        let unread = Vec::from_iter(outcomes.into_iter().flat_map(|outcome| outcome.unread));
        unread.iter().find(|e| !is_damage(e)).cloned().map_or(Ok(unread.is_empty()), Err)
    }
}

/// Fails if the archive does. See [`proto::upkeep::TaskOutcome::unread`] for the cluster's failures.
pub async fn copy_stripe(
    site: &ArchiverSite,
    archive: &Archive,
    IndexStripe { base, file: (partition, level, number), first, stride }: IndexStripe,
    damaged: Vec<(u128, Scope)>,
) -> Result<Vec<Error>> {
    let file = rows_file(partition, number as usize);
    let all = chunks_in(&read_file(&archive.bases(), (&base, &file), PartitionKind::Index, level).await?.1)?;
    let chunks = Vec::from_iter(all.into_iter().skip(first as usize).step_by(stride.max(1) as usize));
    let (inventory, mut orders) = (list_if_cheaper(site, archive, chunks.len()).await?, Vec::new());
    for (chunk, kind) in chunks {
        let name = archive.name_of(chunk);
        let is_damaged = damaged.binary_search(&(name.tag, name.scope)).is_ok();
        if is_damaged || !inventory.as_ref().is_some_and(|inventory| inventory.has(&name)) {
            orders.push(ChunkToArchive { chunk, kind, is_damaged });
        }
    }
    drop(inventory);
    let copy = |order| archive.copy_chunk(&site.cluster, order);
    let (mut copies, mut unread) =
        (stream::iter(orders).map(copy).buffer_unordered(OBJECTS_IN_FLIGHT), Vec::new());
    while let Some(copied) = copies.try_next().await? {
        let is_new = |e: &Error| unread.iter().all(|known| is_damage(known) != is_damage(e));
        let news = copied.err().filter(is_new);
        unread.extend(news);
    }
    Ok(unread)
}

/// The list only saves requests: a node looks for each chunk that it is to copy.
async fn list_if_cheaper(
    site: &ArchiverSite,
    archive: &Archive,
    chunk_count: usize,
) -> Result<Option<Inventory>> {
    if chunk_count < LISTED_CHUNK_COUNT_MIN {
        return Ok(None);
    }
    // A node has two tasks at a time.
    let count_max = (site.scratch.budget.name_count / 2).min(chunk_count as u64 * LISTED_NAME_FACTOR);
    match &archive.tag_ranges(count_max, 1).await?[..] {
        [all] => Inventory::list(archive, all.clone()).await.map(Some),
        _ => Ok(None),
    }
}
