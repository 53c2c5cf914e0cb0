//! A tree partition's role in GC: fence off old receipts, then mark all references in a later snapshot.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use chunk::manifest::{ManifestNode, parse_node};
use env::mutant::Mutant;
use futures::future::try_join_all;
use futures::stream::{self, StreamExt, TryStreamExt};
use net::Request;
use proto::command::NamespaceCommand;
use proto::gc::{GcStepDone, GcTally, Mark, MarksId};
use proto::replication::LocateChunks;
use proto::store::ChunkStore;
use tree::namespace::{self, References};
use types::limits::{GC_PAUSE, GC_ROW_COUNT};
use types::{ChunkId, ChunkKey, Error, GcEpoch, PartitionId, Result, Scope};

use super::GcSteps;
use crate::gc::Scan;
use crate::limits::{
    GC_GATHERED_COUNT, GC_MARK_COUNT_MAX, GC_MARKS_IN_FLIGHT, GC_NODE_COUNT_MAX, GC_NODES_IN_FLIGHT,
    GC_STEP_TIME, GC_STEP_TIMEOUT,
};

impl GcSteps {
    pub(super) async fn fence_receipts(&self, partition: PartitionId, cycle: GcEpoch) -> Result<GcStepDone> {
        let _: GcEpoch = self.server.propose(partition, NamespaceCommand::Fence(cycle)).await?;
        Ok(GcStepDone { is_done: true, ..GcStepDone::default() })
    }

    /// Continues marking a partition's references.
    pub(super) async fn mark_references(
        &self,
        partition: PartitionId,
        cycle: GcEpoch,
        marks: BTreeMap<PartitionId, MarksId>,
    ) -> Result<GcStepDone> {
        let mut guard = self.gc.scans.try_lock_state(partition)?;
        // It goes on without the indexes that sit out. Any other set of marks lacks what it has marked so far.
        let has_marked = |scan: &Scan| marks.iter().all(|(index, id)| scan.marks.get(index) == Some(id));
        let scan = match guard.take().filter(|scan| scan.cycle == cycle && has_marked(scan)) {
            Some(scan) => guard.insert(Scan { marks, ..scan }),
            None => guard.insert(self.begin_scan(partition, cycle, marks).await?),
        };
        let until = env::time::now() + GC_STEP_TIME;
        while !scan.is_done() && env::time::now() < until {
            self.mark_more(scan).await?;
            env::time::sleep(GC_PAUSE).await;
        }
        let released = self.server.group(partition)?.read(|state| namespace::released(state))?;
        let tally = GcTally { marked: scan.marked, ..GcTally::default() };
        Ok(GcStepDone { is_done: scan.is_done(), released, tally, ..GcStepDone::default() })
    }

    async fn begin_scan(
        &self,
        partition: PartitionId,
        cycle: GcEpoch,
        marks: BTreeMap<PartitionId, MarksId>,
    ) -> Result<Scan> {
        let group = self.server.group(partition)?;
        // A commit that is not in the snapshot comes after the fence, so it has touched its chunks in this
        // cycle.
        if self.server.read_newest(&group, |state| namespace::gc_fence(state)).await? < cycle {
            return Err(Error::conflict("it still accepts receipts from before this cycle: fence it first"));
        }
        let state = Some(Arc::new(group.snapshot()?));
        let (next, nodes, seen) = (Vec::new(), Vec::new(), BTreeSet::new());
        Ok(Scan { cycle, marks, state, next, found: References::default(), nodes, seen, marked: 0 })
    }

    /// Marks what has gathered, or else reads manifest nodes before further rows, which keeps the backlog small. A failure
    /// leaves the scan as it was.
    async fn mark_more(&self, scan: &mut Scan) -> Result<()> {
        let References { chunks, nodes, .. } = &scan.found;
        if chunks.len() >= GC_GATHERED_COUNT || nodes.len() >= GC_MARK_COUNT_MAX || scan.is_read() {
            return self.mark(scan).await;
        }
        let found = match scan.state.clone().filter(|_| scan.nodes.is_empty()) {
            Some(state) => {
                let from = scan.next.clone();
                let list = move || namespace::list_references(&*state, &from, GC_ROW_COUNT);
                let mut found = self.server.readers.run(list).await?;
                match found.next.take() {
                    Some(next) => scan.next = next,
                    None => scan.state = None,
                }
                found
            }
            None => {
                let rest = scan.nodes.len().saturating_sub(GC_NODES_IN_FLIGHT);
                let found = self.expand_nodes(&scan.nodes[rest..]).await?;
                scan.nodes.truncate(rest);
                found
            }
        };
        scan.found.chunks.extend(found.chunks);
        scan.found.nodes.extend(found.nodes);
        Ok(())
    }

    /// Reads the references in manifest nodes.
    async fn expand_nodes(&self, nodes: &[ChunkKey]) -> Result<References> {
        let read: Vec<_> = nodes.iter().map(|node| self.read_manifest(*node)).collect();
        let mut read = stream::iter(read).buffered(GC_NODES_IN_FLIGHT);
        let mut found = References::default();
        while let Some(node) = read.try_next().await? {
            let children = node.entries.iter().map(|entry| entry.id);
            if node.level == 0 { found.chunks.extend(children) } else { found.nodes.extend(children) }
        }
        Ok(found)
    }

    async fn read_manifest(&self, node: ChunkKey) -> Result<ManifestNode> {
        let bytes = self.copier.read_node(node).await;
        parse_node(&bytes.map_err(|e| e.context(format!("a file needs chunk {node} to be read")))?)
    }

    /// Marks what has gathered in the index of every region that takes part, and queues its manifest nodes.
    async fn mark(&self, scan: &mut Scan) -> Result<()> {
        let map = self.server.map();
        let chunks = BTreeSet::from_iter(scan.found.chunks.iter().copied());
        let nodes =
            BTreeSet::from_iter(scan.found.nodes.iter().copied().filter(|id| !scan.seen.contains(id)));
        let count = (chunks.len() + nodes.len()) as u64;
        let mut by_partition: BTreeMap<PartitionId, (Vec<ChunkId>, Vec<ChunkId>)> = BTreeMap::new();
        let takes_part =
            |store: &ChunkStore<'_>| store.partitions().iter().any(|id| scan.marks.contains_key(id));
        let (stores, skipped): (Vec<_>, Vec<_>) = map.stores().partition(takes_part);
        for store in
            stores.into_iter().take(if Mutant::MarksInOneRegion.is_planted() { 1 } else { usize::MAX })
        {
            chunks.iter().for_each(|id| by_partition.entry(store.partition(id)).or_default().0.push(*id));
            nodes.iter().for_each(|id| by_partition.entry(store.partition(id)).or_default().1.push(*id));
        }
        let sent = by_partition
            .into_iter()
            .map(|(partition, found)| self.mark_in(partition, scan.marks.get(&partition).copied(), found));
        let scopes = BTreeMap::from_iter(try_join_all(sent).await?.concat());
        let mut children = Vec::new();
        for id in nodes {
            // Its children may be in any region, so none can be swept. After a transient error the caller would go on to
            // other voters, and report their silence.
            let lost = || match skipped.first().map(|store| map.regions.name(store.region)) {
                Some(region) => Error::conflict(format!(
                    "region {region} is down, and no other has chunk {id} of a large file: bring it back, or see \
                     `cloudsync admin region stranded`"
                )),
                None => Error::conflict(format!(
                    "a file needs chunk {id}, which is lost: bring back its disks, or remove the file that \
                     `cloudsync admin verify` names"
                )),
            };
            children.push(id.within(*scopes.get(&id).ok_or_else(lost)?));
        }
        if scan.seen.len() > GC_NODE_COUNT_MAX {
            scan.seen.clear(); // At worst, some nodes are read again.
        }
        scan.seen.extend(children.iter().map(|node| node.id));
        scan.nodes.extend(children);
        (scan.found, scan.marked) = (References::default(), scan.marked + count);
        Ok(())
    }

    /// Marks chunks and manifest nodes in one index, and returns a scope of each of those nodes that it has. An index that
    /// sits out is only asked for them.
    async fn mark_in(
        &self,
        partition: PartitionId,
        marks: Option<MarksId>,
        (chunks, nodes): (Vec<ChunkId>, Vec<ChunkId>),
    ) -> Result<Vec<(ChunkId, Scope)>> {
        let mut scopes = Vec::new();
        if let Some(marks) = marks {
            let batches = chunks.chunks(GC_MARK_COUNT_MAX);
            let sent = Vec::from_iter(batches.map(|batch| self.send_marks(partition, marks, batch, &[])));
            stream::iter(sent).buffer_unordered(GC_MARKS_IN_FLIGHT).try_collect::<Vec<_>>().await?;
        }
        for nodes in nodes.chunks(GC_MARK_COUNT_MAX) {
            match marks {
                Some(marks) => scopes.extend(self.send_marks(partition, marks, &[], nodes).await?),
                None => {
                    let question = LocateChunks { partition, chunks: nodes.to_vec() };
                    let located = self.server.ask_partition(partition, &question).await?.0;
                    scopes.extend(located.into_iter().map(|scopes| scopes.into_iter().next()));
                }
            }
        }
        Ok(nodes.into_iter().zip(scopes).filter_map(|(id, scope)| Some((id, scope?))).collect())
    }

    async fn send_marks(
        &self,
        partition: PartitionId,
        marks: MarksId,
        chunks: &[ChunkId],
        nodes: &[ChunkId],
    ) -> Result<Vec<Option<Scope>>> {
        let question = Mark { partition, marks, chunks: chunks.to_vec(), nodes: nodes.to_vec() };
        let reply =
            self.server.links.ask(partition, Request::of(&question, Bytes::new()), GC_STEP_TIMEOUT).await?;
        let found = reply.answer::<Mark>()?.nodes;
        if found.len() != nodes.len() {
            return Err(Error::internal(format!(
                "got {} results for {} manifest nodes",
                found.len(),
                nodes.len()
            )));
        }
        Ok(found)
    }
}
