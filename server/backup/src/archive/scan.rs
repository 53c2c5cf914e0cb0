//! Reads what needs archived chunks, and sends a mark for each to the node that holds its name.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Mutex;

use bytes::Bytes;
use client::Cluster;
use env::time::Instant;
use futures::future::join_all;
use futures::stream::{self, StreamExt, TryStreamExt};
use net::Request;
use proto::archive::{ArchivePlace, ListReferences, ReferencePage};
use proto::block::ChunkKind;
use proto::map::PartitionKind;
use proto::upkeep::{MarkHolder, MarkSource, PruneArchive, PruneStep, PruneStepDone};
use tree::namespace::References;
use types::{ChunkId, ChunkKey, FeatureLevel, NodeId, PartitionId, Result, Scope};

use super::objects::{Archive, is_damage};
use crate::crew::call_while_up;
use crate::limits::{
    FOLLOWED_COUNT_MAX, MARK_TIMEOUT, OBJECTS_IN_FLIGHT, PENDING_MARK_COUNT_MAX, PRUNE_BATCH_COUNT_MAX,
    PRUNE_STEP_TIME, WORKER_TIMEOUT,
};
use crate::record::rows_file;
use crate::verify::{Rows, read_file};

/// The chunks that rows of an index list.
pub fn chunks_in(pages: &[Rows]) -> Result<Vec<(ChunkKey, ChunkKind)>> {
    pages
        .iter()
        .flatten()
        .filter_map(|(key, value)| tree::index::chunk_in_row(key, value).transpose())
        .collect()
}

/// Has a node take a step that no other can take for it.
pub async fn ask(
    cluster: &Cluster,
    (node, place): (NodeId, &ArchivePlace),
    step: PruneStep,
) -> Result<PruneStepDone> {
    let timeout = if matches!(step, PruneStep::Mark(..)) { MARK_TIMEOUT } else { WORKER_TIMEOUT };
    let request = Request::of(&PruneArchive(place.clone(), step), Bytes::new());
    call_while_up(cluster, node, request, timeout).await?.answer::<PruneArchive>()
}

/// The tokens of some holders, and the lowest manifest nodes whose chunks have been marked at all of them.
pub type Followed = Mutex<(BTreeSet<u64>, BTreeSet<ChunkId>)>;

/// One step of reading a source.
pub struct Scan<'a> {
    earlier: &'a Followed,
    cluster: &'a Cluster,
    archive: &'a Archive,
    place: &'a ArchivePlace,
    holders: Vec<MarkHolder>,
    began: Instant,
    pending: Vec<(u128, Option<Scope>)>,
    /// The lowest manifest nodes that this step has read.
    followed: BTreeSet<ChunkId>,
    missed: BTreeSet<NodeId>,
}

impl<'a> Scan<'a> {
    pub fn new(
        earlier: &'a Followed,
        cluster: &'a Cluster,
        (archive, place): (&'a Archive, &'a ArchivePlace),
        holders: Vec<MarkHolder>,
    ) -> Self {
        let (pending, followed, missed) = Default::default();
        Self { earlier, cluster, archive, place, holders, began: env::time::now(), pending, followed, missed }
    }

    pub async fn read(mut self, source: MarkSource) -> Result<PruneStepDone> {
        let rest = match source {
            MarkSource::Log(numbers) => self.read_log(numbers).await?,
            MarkSource::Rows(partition, from) => self.read_rows(partition, from).await?,
            MarkSource::Base { name, partition, mut files, mut followed_count, is_newest } => {
                while !files.is_empty() && !self.is_late() {
                    let left =
                        self.read_file((&name, files.start), partition, followed_count, is_newest).await?;
                    (files.start, followed_count) =
                        left.map_or((files.start + 1, 0), |count| (files.start, count));
                }
                (!files.is_empty()).then_some(MarkSource::Base {
                    name,
                    partition,
                    files,
                    followed_count,
                    is_newest,
                })
            }
        };
        self.send().await;
        self.remember();
        let next = rest.map(|rest| PruneStep::Scan(Vec::new(), rest));
        Ok(PruneStepDone { next, missed: self.missed.into_iter().collect(), ..PruneStepDone::default() })
    }

    fn is_late(&self) -> bool {
        self.began.elapsed() >= PRUNE_STEP_TIME
    }

    async fn read_log(&mut self, numbers: Range<u64>) -> Result<Option<MarkSource>> {
        let Some(last) = numbers.clone().last() else { return Ok(None) };
        let mut segments = self.archive.segments(numbers.start..=last);
        while let Some((number, segment, _)) = segments.try_next().await? {
            self.mark_chunks(segment.chunks().collect()).await;
            if self.is_late() && number < last {
                return Ok(Some(MarkSource::Log(number + 1..numbers.end)));
            }
        }
        Ok(None)
    }

    async fn read_rows(&mut self, partition: PartitionId, from: Bytes) -> Result<Option<MarkSource>> {
        let ReferencePage { chunks, nodes, next, .. } =
            self.cluster.ask(partition, &ListReferences { partition, from }).await?;
        let mut content = References { chunks, ..References::default() };
        for id in nodes {
            // One that has not been archived has no child that only the archive holds.
            content.nodes.extend((!self.archive.copies_of(&id).await?.is_empty()).then_some(id));
        }
        self.mark_content(content, true).await?;
        Ok(next.map(|from| MarkSource::Rows(partition, from)))
    }

    /// Returns how many of the file's manifest nodes have been followed, unless that is all.
    async fn read_file(
        &mut self,
        (base, number): (&str, u32),
        (partition, kind, level): (PartitionId, PartitionKind, FeatureLevel),
        mut followed_count: u32,
        is_newest: bool,
    ) -> Result<Option<u32>> {
        let file = rows_file(partition, number as usize);
        let (_, pages) = read_file(&self.archive.bases(), (base, &file), kind, level).await?;
        if kind == PartitionKind::Index {
            self.mark_chunks(chunks_in(&pages)?).await;
            return Ok(None);
        }
        let mut content = References::default();
        pages.into_iter().flatten().try_for_each(|(key, value)| content.add_row(&key, &value))?;
        let tops = std::mem::take(&mut content.nodes);
        self.mark_content(content, is_newest).await?;
        for nodes in tops.get(followed_count as usize..).unwrap_or_default().chunks(OBJECTS_IN_FLIGHT) {
            self.mark_content(References { nodes: nodes.to_vec(), ..References::default() }, is_newest)
                .await?;
            followed_count += nodes.len() as u32;
            if self.is_late() {
                break;
            }
        }
        Ok(Some(followed_count).filter(|count| (*count as usize) < tops.len()))
    }

    async fn mark_chunks(&mut self, chunks: Vec<(ChunkKey, ChunkKind)>) {
        let key = &self.archive.key;
        self.pending.extend(chunks.iter().map(|(chunk, _)| (key.tag(&chunk.id), Some(chunk.scope))));
        self.send_if_due().await;
    }

    /// A row does not name its tenant, so this marks every tenant's copy.
    async fn mark_content(&mut self, mut todo: References, is_live: bool) -> Result<()> {
        let archive = self.archive;
        loop {
            let mut nodes = todo.nodes.split_off(todo.nodes.len().saturating_sub(OBJECTS_IN_FLIGHT));
            let ids = todo.chunks.drain(..).chain(nodes.iter().copied());
            self.pending.extend(ids.map(|id| (archive.key.tag(&id), None)));
            self.send_if_due().await;
            if nodes.is_empty() {
                return Ok(());
            }
            nodes.retain(|id| !self.has_followed(id));
            let read = |id| async move { (id, archive.read_unscoped(id).await) };
            let reads: Vec<_> = stream::iter(nodes).map(read).buffered(OBJECTS_IN_FLIGHT).collect().await;
            for (id, read) in reads {
                let node_count = todo.nodes.len();
                match read {
                    // Any chunk may be its child. That stops pruning for as long as the file exists, but not for years.
                    Err(e) if is_damage(&e) && !is_live => continue,
                    read => todo.add_node(&read?)?,
                }
                self.followed.extend((todo.nodes.len() == node_count).then_some(id));
            }
        }
    }

    fn has_followed(&self, id: &ChunkId) -> bool {
        let (tokens, nodes) = &*self.earlier.lock().expect("lock poisoned");
        self.followed.contains(id)
            || (nodes.contains(id) && self.holders.iter().all(|holder| tokens.contains(&holder.token)))
    }

    /// Only once every holder has the marks: the root may never hear of a miss in this step.
    fn remember(&mut self) {
        if self.missed.is_empty() {
            let tokens = BTreeSet::from_iter(self.holders.iter().map(|holder| holder.token));
            let (known, nodes) = &mut *self.earlier.lock().expect("lock poisoned");
            if !tokens.is_subset(known) || nodes.len() > FOLLOWED_COUNT_MAX {
                nodes.clear();
            }
            *known = tokens;
            nodes.extend(std::mem::take(&mut self.followed));
        }
    }

    async fn send_if_due(&mut self) {
        if self.pending.len() >= PENDING_MARK_COUNT_MAX {
            self.send().await;
        }
    }

    async fn send(&mut self) {
        let (mut marks, cluster, place) = (std::mem::take(&mut self.pending), self.cluster, self.place);
        marks.sort_unstable();
        marks.dedup();
        let marks = &marks;
        let send = |MarkHolder { node, token, range }: MarkHolder| async move {
            let first = marks.partition_point(|(tag, _)| range.prefix_of(*tag) < range.prefixes.start);
            let count = marks[first..].partition_point(|(tag, _)| range.contains(*tag));
            for batch in marks[first..first + count].chunks(PRUNE_BATCH_COUNT_MAX) {
                if ask(cluster, (node, place), PruneStep::Mark(token, batch.to_vec())).await.is_err() {
                    return Some(node);
                }
            }
            None
        };
        let holders =
            Vec::from_iter(self.holders.iter().filter(|it| !self.missed.contains(&it.node)).cloned());
        self.missed.extend(join_all(holders.into_iter().map(send)).await.into_iter().flatten());
    }
}
