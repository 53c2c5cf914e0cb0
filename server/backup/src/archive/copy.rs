//! Copies the chunks that the log lists into the archive, segment by segment.

use std::collections::{BTreeMap, VecDeque};
use std::convert::Infallible;
use std::sync::Mutex;

use client::Cluster;
use futures::future::try_join_all;
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::block::ChunkKind;
use proto::upkeep::{ArchiveChunks, ChunkToArchive, ChunksArchived};
use types::{ChunkKey, Error, NodeId, Result};

use super::chunks::read_stored;
use super::objects::{Archive, is_damage};
use super::session::Session;
use crate::limits::{
    ARCHIVE_BATCH_COUNT_MAX, ARCHIVE_RETRY_PAUSE, OBJECTS_IN_FLIGHT, STRAGGLER_COUNT_MAX, STRAGGLER_PERIOD,
};

/// A chunk, and why the cluster could not read it.
type Unread = ((ChunkKey, ChunkKind), Error);

/// A position in the log.
struct Copier<'a> {
    session: &'a Session,
    next: u64,
    /// Chunks of earlier segments that are still to copy, with the numbers of those.
    stragglers: VecDeque<(u64, Unread)>,
    retry_at: env::time::Instant,
}

impl Session {
    pub async fn copy(&self) -> Infallible {
        let next = self.state.borrow().copied;
        let mut copier =
            Copier { session: self, next, stragglers: VecDeque::new(), retry_at: env::time::now() };
        loop {
            if self.problems.note("content", copier.step().await).is_none() {
                env::time::sleep(ARCHIVE_RETRY_PAUSE).await;
            }
            let why = copier.stragglers.front().filter(|_| copier.stragglers.len() >= STRAGGLER_COUNT_MAX);
            self.problems.note("stragglers", why.map_or(Ok(()), |(_, (_, e))| Err(e.clone())));
        }
    }

    /// Has all meta nodes copy the chunks that the archive lacks. Returns those that the cluster cannot read now or has lost.
    async fn copy_chunks(&self, chunks: Vec<(ChunkKey, ChunkKind)>) -> Result<Vec<Unread>> {
        let orders = self.spare(&chunks).await;
        let cluster = &self.site.cluster;
        let mut workers = Vec::from_iter(self.crew.workers(&cluster.map()).into_iter().map(Some));
        // Even small batches then reach every node in turn.
        let first = cluster.env.random.u64().checked_rem(workers.len() as u64).unwrap_or(0);
        workers.rotate_left(first as usize);
        if workers.is_empty() {
            workers.push(None);
        }
        // Equal batches, so that all nodes end together.
        let share = orders.len().div_ceil(workers.len()).max(OBJECTS_IN_FLIGHT);
        let count = share.div_ceil(share.div_ceil(ARCHIVE_BATCH_COUNT_MAX));
        let batches = &Mutex::new(orders.chunks(count));
        let next = || batches.lock().expect("lock poisoned").next();
        let work = |worker: Option<NodeId>| async move {
            let mut unread = Vec::new();
            while let Some(batch) = next() {
                let order = |node| (node, ArchiveChunks(self.place.clone(), batch.to_vec()));
                let outcomes =
                    self.crew.take(cluster, worker.map(order), self.archive.fill(cluster, batch)).await?;
                if outcomes.len() != batch.len() {
                    return Err(Error::unavailable(
                        "a node has not accounted for all chunks that it was to archive",
                    ));
                }
                let failed = batch
                    .iter()
                    .zip(outcomes)
                    .filter_map(|(it, done)| Some(((it.chunk, it.kind), done.err()?)));
                unread.extend(failed);
            }
            Ok(unread)
        };
        Ok(try_join_all(workers.into_iter().map(work)).await?.concat())
    }

    /// Keeps a sweep from deleting these chunks once a node has found them in the archive.
    async fn spare(&self, chunks: &[(ChunkKey, ChunkKind)]) -> Vec<ChunkToArchive> {
        let names = Vec::from_iter(chunks.iter().map(|(chunk, _)| self.archive.name_of(*chunk)));
        if !chunks.is_empty() {
            self.until_alone().await;
        }
        let _no_deletion = self.content.read().await;
        if let Some(tags) = &mut *self.spared.lock().expect("lock poisoned") {
            tags.extend(names.iter().map(|name| name.tag));
        }
        let state = self.state.borrow();
        let order =
            |(&(chunk, kind), name)| ChunkToArchive { chunk, kind, is_damaged: state.damaged.contains(name) };
        chunks.iter().zip(&names).map(order).collect()
    }
}

impl Archive {
    /// Copies those of the chunks that it lacks. Fails if the archive does; the cluster's failures are in the answer.
    pub async fn fill(&self, cluster: &Cluster, chunks: &[ChunkToArchive]) -> Result<ChunksArchived> {
        let copy =
            |at: usize| async move { Ok::<_, Error>((at, self.copy_chunk(cluster, chunks[at]).await?)) };
        let copies = stream::iter(0..chunks.len()).map(copy);
        let outcomes: BTreeMap<usize, _> = copies.buffer_unordered(OBJECTS_IN_FLIGHT).try_collect().await?;
        Ok(outcomes.into_values().collect())
    }

    pub(super) async fn copy_chunk(&self, cluster: &Cluster, order: ChunkToArchive) -> Result<Result<()>> {
        let ChunkToArchive { chunk, kind, is_damaged } = order;
        if !is_damaged && self.has_chunk(chunk).await? {
            return Ok(Ok(()));
        }
        match read_stored(cluster, chunk, kind).await {
            Ok(Some(bytes)) => self.write_chunk(chunk, bytes).await.map(Ok),
            Ok(None) => Ok(Err(Error::not_found(format!("chunk {chunk} was collected or lost")))),
            Err(e) => Ok(Err(e)),
        }
    }
}

impl Copier<'_> {
    /// Copies the chunks of the next segment, or tries some stragglers again.
    async fn step(&mut self) -> Result<()> {
        let (session, next) = (self.session, self.next);
        let has_room = self.stragglers.len() < STRAGGLER_COUNT_MAX;
        let is_due = tokio::select! {
            biased;
            () = env::time::sleep_until(self.retry_at), if !self.stragglers.is_empty() => true,
            () = session.until(|state| state.next.0 > next), if has_room => false,
        };
        let mut point = None;
        if is_due {
            self.retry().await?;
        } else if session.state.borrow().listed > next {
            let segment = match session.archive.read_segment(next).await {
                // The next drill reports it, and the next base makes up for it.
                Err(e) if is_damage(&e) => Default::default(),
                read => read?.0,
            };
            let unread = self.copy(segment.chunks().collect(), next).await?;
            self.stragglers.extend(unread.into_iter().map(|unread| (next, unread)));
            point = segment.last_point();
        }
        self.next += u64::from(!is_due);
        let copied = self.stragglers.iter().map(|(number, _)| *number).min().unwrap_or(self.next);
        session.note_lags();
        session.state.send_modify(|state| {
            state.copied = state.copied.max(copied);
            state.content_time =
                point.filter(|_| copied == self.next).map(|point| point.from).or(state.content_time);
        });
        Ok(())
    }

    /// Copies chunks of this segment or later ones. Garbage collection does not wait for the archive, so some may be gone.
    async fn copy(&self, chunks: Vec<(ChunkKey, ChunkKind)>, segment: u64) -> Result<Vec<Unread>> {
        let (gone, unread): (Vec<_>, _) =
            self.session.copy_chunks(chunks).await?.into_iter().partition(|(_, e)| is_damage(e));
        if let Some((_, why)) = gone.first() {
            tracing::warn!(
                "the seconds until the next full copy cannot be restored: {why} before it was archived"
            );
            self.session.state.send_modify(|state| state.note_hole(segment));
        }
        Ok(unread)
    }

    /// Goes on at once for as long as that helps.
    async fn retry(&mut self) -> Result<()> {
        let count = self.stragglers.len().min(OBJECTS_IN_FLIGHT);
        let chunks = Vec::from_iter(self.stragglers.iter().take(count).map(|(_, (chunk, _))| *chunk));
        let first = self.stragglers.iter().take(count).map(|(number, _)| *number).min().unwrap_or(self.next);
        let unread = self.copy(chunks, first).await?;
        let tried = Vec::from_iter(self.stragglers.drain(..count));
        self.stragglers
            .extend(tried.into_iter().filter(|(_, (chunk, _))| unread.iter().any(|(left, _)| left == chunk)));
        if unread.len() == count {
            self.retry_at = env::time::now() + STRAGGLER_PERIOD;
        }
        Ok(())
    }
}
