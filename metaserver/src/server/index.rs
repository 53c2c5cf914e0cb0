//! Requests to the chunk index.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use access::{Action, acting_node, authorize};
use net::Caller;
use proto::block::Layout;
use proto::command::IndexCommand;
use proto::disks::{ListLost, LostPage};
use proto::index::{
    Amend, Amended, ChunkList, ChunkState, Exception, FetchFilter, FetchIndexStats, FilterStats, IndexStats,
    ListChunks, Locator, LookUp, LookedUp, Pin, PinArrived, Pinned, Recode, Register, Registered,
    Registration, SentChunk,
};
use proto::map::ClusterMap;
use proto::map::PartitionKind;
use proto::replication::Coverage;
use proto::seal::Receipt;
use raft::State;
use tracing::debug;
use tree::Replica;
use tree::index::{self, IndexMachine, IndexRows, PinGround, Pinning, Touch, Touched, list_chunks};
use tree::moving::{self, Slotted};
use types::limits::{BATCH_OP_COUNT_MAX, GC_PAUSE, PIN_COUNT_MAX};
use types::{
    ChunkId, ChunkKey, Epoch, Error, GcEpoch, Generation, PartitionId, Possession, RegionId, Result, SecretId,
};

use super::core::Metaserver;
use super::restore;
use crate::limits::FILTER_CHECK_PERIOD;

type IndexReplica = Arc<Replica<IndexMachine>>;

/// Serves the local replicas of index partitions.
#[derive(Debug)]
pub(super) struct Indexes {
    server: Arc<Metaserver>,
    replicas: Mutex<BTreeMap<PartitionId, IndexReplica>>,
}

impl Indexes {
    pub(super) fn new(server: Arc<Metaserver>) -> Self {
        Self { server, replicas: Mutex::default() }
    }

    pub(super) fn add_index(&self, partition: PartitionId, replica: IndexReplica) {
        self.lock_replicas().insert(partition, replica);
    }

    pub(super) fn remove_index(&self, partition: PartitionId) {
        self.lock_replicas().remove(&partition);
    }

    /// A local index replica; `StaleEpoch` if it is not here, and `Invalid` for any other partition.
    pub(super) fn index(&self, partition: PartitionId) -> Result<IndexReplica> {
        let index = self.lock_replicas().get(&partition).cloned();
        index.ok_or_else(|| match self.server.kind_of(partition) {
            Ok(PartitionKind::Index) => self.server.stopped(),
            _ => Error::invalid(format!("partition {partition} is not an index partition")),
        })
    }

    /// Brings the index of a region that is new, or was down for some cycles, into the cluster's GC epoch.
    pub(super) async fn catch_up(&self, partition: PartitionId) -> Result<()> {
        let (map, group) = (self.server.map(), self.server.group(partition)?);
        if map.has_regions() && group.read(|state| index::touch_epoch(state))? < map.gc_epoch {
            let _: GcEpoch = self.server.propose(partition, IndexCommand::Advance(map.gc_epoch)).await?;
        }
        Ok(())
    }

    /// Tells a caller other than a node only of the chunks that it has sent itself.
    pub(super) async fn pin_local(&self, caller: &Caller, request: Pin) -> Result<Pinned> {
        let Pin { partition, scope, chunks } = request;
        authorize(caller.who(), Action::StoreChunks(scope))?;
        let may_read = authorize(caller.who(), Action::ReadAnyChunk).is_ok();
        let sender = access::sender(caller.who());
        let marked = |(id, proof): (ChunkId, Possession)| {
            let chunk = id.within(scope);
            (chunk, proof, sender.as_ref().map(|sender| self.server.secret.sent_mark(sender, &chunk)))
        };
        check_count(chunks.len(), PIN_COUNT_MAX)?;
        let ground = if may_read { PinGround::Given } else { PinGround::Mark };
        self.pin(partition, chunks.into_iter().map(marked).collect(), ground).await
    }

    pub(super) async fn pin_arrived(&self, caller: &Caller, request: PinArrived) -> Result<Pinned> {
        self.server.require_block_node(acting_node(&caller.identity)?)?;
        check_count(request.chunks.len(), PIN_COUNT_MAX)?;
        self.pin(request.partition, request.chunks.into(), PinGround::Given).await
    }

    /// Answers most pins from the leader's state; only chunks and marks from before this GC epoch go through the log.
    pub(super) async fn pin(
        &self,
        partition: PartitionId,
        chunks: Arc<[SentChunk]>,
        ground: PinGround,
    ) -> Result<Pinned> {
        let (group, rows) = (self.server.group(partition)?, self.index(partition)?);
        // The filter would answer for the chunks that have left, without a look at their slots.
        let map = self.server.map();
        let store = map.store_of(partition)?;
        if let Some((chunk, ..)) = chunks.iter().find(|(chunk, ..)| store.partition(&chunk.id) != partition) {
            return Err(IndexRows::not_served(chunk.id.slot()));
        }
        self.catch_up(partition).await?;
        let wanted = chunks.clone();
        let look_up = move |state: &State| rows.machine().look_up_sent(state, &wanted, ground);
        let found = self.server.read_newest(&group, look_up).await?;
        assert_eq!(found.len(), chunks.len(), "the index returns a result for every chunk");
        let stale = chunks.iter().zip(&found).filter(|(_, pinning)| **pinning == Pinning::Stale);
        let stale: Vec<SentChunk> = stale.map(|(chunk, _)| *chunk).collect();
        let count = stale.len();
        let touched: Vec<Touched> = if stale.is_empty() {
            Vec::new()
        } else {
            self.server.propose(partition, IndexCommand::PinSent(stale)).await?
        };
        assert_eq!(touched.len(), count, "a receipt goes to the chunk it was asked for (I-GC)");
        let mut touched = touched.into_iter();
        let secret = restore::receipt_id(&self.server);
        let seal = |((chunk, ..), pinning): (&SentChunk, Pinning)| {
            let touch = match pinning {
                Pinning::Absent => None,
                Pinning::Touched(touch) => Some(touch),
                Pinning::Stale => touched.next().expect("counted above"),
            };
            touch.map(|touch| self.receipt(chunk, touch, store.region, secret))
        };
        Ok(Pinned { receipts: chunks.iter().zip(found).map(seal).collect() })
    }

    /// Deletes the expired marks of senders, which only take space.
    pub(super) async fn forget_senders(&self, partition: PartitionId) -> Result<()> {
        let (group, mut after) = (self.server.group(partition)?, None);
        loop {
            let list = move |state: &State| index::list_expired_marks(state, after);
            let (expired, next) = self.server.read(&group, list).await?;
            if !expired.is_empty() {
                let () = self.server.propose(partition, IndexCommand::ForgetSent(expired)).await?;
            }
            if next.is_none() {
                return Ok(());
            }
            after = next;
            env::time::sleep(GC_PAUSE).await;
        }
    }

    pub(super) async fn register(&self, caller: &Caller, request: Register) -> Result<Registered> {
        self.server.require_block_node(acting_node(&caller.identity)?)?;
        check_count(request.chunks.len(), BATCH_OP_COUNT_MAX)?;
        // A partition of another kind would read the command as one of its own.
        self.server.group(request.partition)?;
        self.index(request.partition)?;
        let map = self.server.map();
        let region = map.store_of(request.partition)?.region;
        self.catch_up(request.partition).await?;
        // A stripe of a former profile might arrive after its group was recoded.
        let suitable = || request.chunks.iter().filter(|new| new.stored.suits(map.profile));
        let placed = suitable().map(|new| Ok((new.stored, exceptions(&map, region, new)?)));
        let chunks = placed.collect::<Result<Vec<_>>>()?;
        let marks = suitable().map(|new| new.mark).collect();
        let command = IndexCommand::RegisterSent { epoch: map.epoch, chunks, marks };
        let touched: Vec<Touched> = self.server.propose(request.partition, command).await?;
        assert_eq!(
            touched.len(),
            suitable().count(),
            "a receipt goes to the chunk that was registered (I-GC)"
        );
        let secret = restore::receipt_id(&self.server);
        let mut touched = touched.into_iter();
        let seal = |new: &Registration| {
            let touch = if new.stored.suits(map.profile) { touched.next()? } else { None };
            touch.map(|touch| self.receipt(&new.stored.chunk, touch, region, secret))
        };
        Ok(Registered { receipts: request.chunks.iter().map(seal).collect() })
    }

    pub(super) async fn recode(&self, caller: &Caller, request: Recode) -> Result<bool> {
        self.server.require_block_node(acting_node(&caller.identity)?)?;
        let Recode { partition, from, to } = request;
        self.server.group(partition)?;
        self.index(partition)?;
        let map = self.server.map();
        if !to.stored.suits(map.profile) {
            return Ok(false);
        }
        let to = (to.stored, exceptions(&map, map.store_of(partition)?.region, &to)?);
        self.server.propose(partition, IndexCommand::Recode { epoch: map.epoch, from, to }).await
    }

    /// Lists the chunks that disks should hold. A fence makes the list authoritative: a node that has them
    /// all may report its disk complete.
    pub(super) async fn list_chunks(&self, caller: &Caller, request: ListChunks) -> Result<ChunkList> {
        self.server.require_block_node(acting_node(&caller.identity)?)?;
        let ListChunks { partition, first, last, after, flagged, fence } = request;
        let group = self.server.group(partition)?;
        self.index(partition)?;
        if self.server.map().epoch < fence {
            return Err(Error::stale_epoch(format!("this node has no map of epoch {fence} yet: ask again")));
        }
        let is_fenced = fence == Epoch::default()
            || self.server.read_newest(&group, |state| index::fence(state)).await? >= fence;
        if !is_fenced {
            let () = self.server.propose(partition, IndexCommand::Fence(fence)).await?;
        }
        let list = move |state: &State| {
            index::must_serve(state, (first, last))?;
            index::list_known(state, (first, last), after, flagged)
        };
        let (chunks, more) = self.server.read_newest(&group, list).await?;
        Ok(ChunkList { chunks, more })
    }

    pub(super) async fn look_up_chunks(&self, caller: &Caller, request: LookUp) -> Result<LookedUp> {
        self.server.require_block_node(acting_node(&caller.identity)?)?;
        let LookUp { partition, chunks } = request;
        check_count(chunks.len(), BATCH_OP_COUNT_MAX)?;
        let group = self.server.group(partition)?;
        self.index(partition)?;
        let look_up = move |state: &State| index::look_up_entries(state, &chunks);
        Ok(LookedUp { chunks: self.server.read_newest(&group, look_up).await? })
    }

    pub(super) async fn amend(&self, caller: &Caller, request: Amend) -> Result<Amended> {
        self.server.require_block_node(acting_node(&caller.identity)?)?;
        let Amend { partition, amendments } = request;
        check_count(amendments.len(), BATCH_OP_COUNT_MAX)?;
        self.server.group(partition)?;
        self.index(partition)?;
        Ok(Amended { done: self.server.propose(partition, IndexCommand::Amend(amendments)).await? })
    }

    pub(super) async fn list_lost(&self, caller: &Caller, request: ListLost) -> Result<LostPage> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        let ListLost { partition, after } = request;
        let group = self.server.group(partition)?;
        self.index(partition)?;
        let range = (ChunkId([0; 32]), ChunkId([0xff; 32]));
        let list = move |state: &State| index::list_known(state, range, after, true);
        let (flagged, more) = self.server.read_newest(&group, list).await?;
        let next = flagged.last().filter(|_| more).map(|last| last.stored.chunk);
        let lost = flagged.iter().filter(|known| known.state == ChunkState::Lost);
        Ok(LostPage { chunks: lost.map(|known| known.stored.chunk).collect(), next })
    }

    fn receipt(&self, chunk: &ChunkKey, touch: Touch, region: RegionId, secret: SecretId) -> Receipt {
        let mut receipt = self.server.secret.receipt(chunk, Generation(0), touch.epoch, touch.size);
        receipt.secret = secret;
        self.server.secret.cover(chunk, receipt, Coverage::of(region))
    }

    /// Background task that rebuilds missing or full Bloom filters, a page at a time between client requests.
    pub(super) async fn keep_filters(self: Arc<Self>) {
        while !self.server.is_retired() {
            for (partition, index) in self.all() {
                if !index.machine().filters().is_wanted() {
                    continue;
                }
                if let Err(e) = self.make_filter(partition, &index).await {
                    debug!(%partition, "could not build the Bloom filter, trying again: {e}");
                }
            }
            env::time::sleep(FILTER_CHECK_PERIOD).await;
        }
    }

    async fn make_filter(&self, partition: PartitionId, index: &IndexReplica) -> Result<()> {
        let group = self.server.group(partition)?;
        // Until the totals arrive with the last rows, any filter would be too small.
        if group.read(|state| moving::is_importing(state))? {
            return Ok(());
        }
        let (filters, counting) = (index.machine().filters(), index.clone());
        let count = self.server.read(&group, move |state| counting.machine().stats(state)).await?.chunks;
        let round = filters.begin(count);
        let made = async {
            let mut after = None;
            loop {
                // The filter also needs the chunks of slots that are not served yet.
                let group = group.clone();
                let list = move || group.read_snapshot(|state, _| list_chunks(state, after));
                let (chunks, next) = self.server.readers.run(list).await?;
                if !filters.feed(round, &chunks) {
                    return Ok(()); // The state was replaced, so start over.
                }
                let Some(next) = next else { return Ok(()) };
                after = Some(next);
            }
        }
        .await;
        match made {
            Ok(()) => filters.finish(round),
            Err(_) => filters.abandon(round),
        }
        made
    }

    pub(super) async fn fetch_index_stats(
        &self,
        caller: &Caller,
        request: FetchIndexStats,
    ) -> Result<IndexStats> {
        authorize(&caller.identity, Action::ViewCluster)?;
        let (group, index) = (self.server.group(request.partition)?, self.index(request.partition)?);
        let stats = self.server.read_newest(&group, move |state| index.machine().stats(state)).await?;
        Ok(match authorize(caller.who(), Action::ViewTotals) {
            Ok(()) => stats,
            Err(_) => IndexStats {
                epoch: stats.epoch,
                lost: stats.lost,
                is_withheld: true,
                ..IndexStats::default()
            },
        })
    }

    pub(super) async fn fetch_filter(&self, caller: &Caller, request: FetchFilter) -> Result<FilterStats> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        let index = self.index(request.partition)?;
        self.server.group(request.partition)?.linearize().await?;
        Ok(index.machine().filters().stats())
    }

    /// Statistics of the index partitions that this node leads.
    pub(super) fn index_stats(&self) -> BTreeMap<PartitionId, IndexStats> {
        let stats = |(id, index): (PartitionId, IndexReplica)| {
            let group = self.server.host.group(id).filter(|group| group.is_leader())?;
            Some((id, group.read(|state| index.machine().stats(state)).ok()?))
        };
        self.all().into_iter().filter_map(stats).collect()
    }

    fn all(&self) -> Vec<(PartitionId, IndexReplica)> {
        self.lock_replicas().iter().map(|(id, index)| (*id, index.clone())).collect()
    }

    fn lock_replicas(&self) -> MutexGuard<'_, BTreeMap<PartitionId, IndexReplica>> {
        self.replicas.lock().expect("lock poisoned")
    }
}

/// The shards that are not on their slot's disk. `Invalid` if too few exist to read the chunk.
fn exceptions(map: &ClusterMap, region: RegionId, new: &Registration) -> Result<Vec<Exception>> {
    let slots = map.store(region)?.slots(map.pg(&new.stored.chunk.id))?;
    let (count, need) = match new.stored.locator {
        Locator::Slots(Layout::Shard { k, m }) => (k + m, k),
        Locator::Slots(Layout::Replica) => (map.profile.replicas() as u8, 1),
    };
    if usize::from(count) > slots.len() || new.parts.len() < need.into() {
        return Err(Error::invalid(format!(
            "{} parts of a chunk with {count}, of which {need} are needed, in {} slots",
            new.parts.len(),
            slots.len()
        )));
    }
    let holder = |slot: u8| new.parts.iter().find(|(part, _)| *part == slot).map(|(_, disk)| *disk);
    let parts = (0..count).map(|slot| Exception { slot, disk: holder(slot) });
    Ok(parts.filter(|part| part.disk != Some(slots[usize::from(part.slot)].disk)).collect())
}

pub(super) fn check_count(count: usize, max: usize) -> Result<()> {
    if count > max {
        return Err(Error::invalid(format!(
            "{count} chunks in one request, at most {max} are allowed: send it in parts"
        )));
    }
    Ok(())
}
