//! One cycle of garbage collection, as the root leader drives it (I-GC).
//!
//! Owns: the order of the steps, and which index partitions take part. One is swept only if a single set of its marks has
//! been in every step of every tree's marking.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use env::mutant::Mutant;
use futures::future::join_all;
use jobs::{Advance, Job};
use net::Request;
use proto::gc::{Collect, GcStep, GcStepDone, GcTally, Judgement, Mark, MarksId};
use proto::map::{ClusterMap, PartitionKind};
use proto::store::ChunkStore;
use proto::upkeep::JobKind;
use tracing::warn;
use tree::root;
use types::{Error, ErrorKind, GcEpoch, PartitionId, Result};

use crate::gc::Gc;
use crate::limits::{GC_ABSENT_DIVISOR, GC_KEEPALIVE_PERIOD, GC_STEP_TIMEOUT};
use crate::server::core::Metaserver;

pub(super) struct Cycle<'a> {
    server: &'a Metaserver,
    gc: &'a Gc,
    epoch: GcEpoch,
    job: Job,
    /// The map at its beginning.
    map: Arc<ClusterMap>,
    /// The index partitions of the regions that are up.
    indexes: Vec<PartitionId>,
    /// How many of those may sit out before it is better to begin again.
    absent_count_max: usize,
    /// The marks of those that still take part. It only shrinks.
    marks: Mutex<BTreeMap<PartitionId, MarksId>>,
}

/// What a cycle has found, before anything is condemned.
pub(super) struct Weighed {
    /// Total bytes ever released by the tree partitions.
    pub released: u64,
    pub tally: GcTally,
}

impl<'a> Cycle<'a> {
    pub(super) fn new(server: &'a Metaserver, gc: &'a Gc, epoch: GcEpoch) -> Self {
        let map = server.map();
        let is_down =
            |id: &PartitionId| map.has_regions() && map.store_of(*id).is_ok_and(|store| !store.has_quorum());
        let indexes = Vec::from_iter(map.of_kind(PartitionKind::Index).filter(|id| !is_down(id)));
        let absent_count_max = indexes.len() / GC_ABSENT_DIVISOR;
        let job = server.jobs.begin(JobKind::Collection);
        Self { server, gc, epoch, job, map, indexes, absent_count_max, marks: Mutex::default() }
    }

    /// Runs the steps that change only epochs: marks referenced chunks and counts the rest.
    pub(super) async fn weigh(&self, condemned_by: GcEpoch) -> Result<Weighed> {
        let trees = Vec::from_iter(self.map.of_kind(PartitionKind::Tree));
        // Safety depends on this order; `engines/tree/tests/collection.rs` explores the alternatives.
        let taken = self.run("beginning", &self.indexes, |_| Some(GcStep::TakeMarks)).await?;
        *self.marks() = taken.into_iter().map(|(partition, done)| (partition, done.marks)).collect();
        let all = self.marks().clone();
        self.run("fencing old receipts", &trees, |_| Some(GcStep::Fence)).await?;
        let mark = |_| Some(GcStep::Mark(self.marks().clone()));
        let marked = self.run("marking what is in use", &trees, mark).await?;
        if Mutant::SweptUnmarked.is_planted() {
            *self.marks() = all;
        }
        // A slot that moved may be in neither snapshot. Comparing maps would miss one that also moved back.
        let moves = self.server.read_newest(&self.server.root()?, |state| root::slot_ledger(state)).await?;
        if moves.switched > self.map.epoch && !Mutant::MarksAcrossMove.is_planted()
            || !self
                .server
                .map()
                .stores()
                .map(|store| store.index)
                .eq(self.map.stores().map(|store| store.index))
        {
            return Err(Error::stale_epoch("slots have moved to other partitions while they were marked"));
        }
        let weighed = self.judge("weighing what is not", condemned_by, GcStep::Weigh).await?;
        let tally = GcTally {
            marked: marked.values().map(|done| done.tally.marked).sum(),
            abandoned: self.abandoned(&weighed, |_| true),
            ..sum(&weighed)
        };
        Ok(Weighed { released: marked.values().map(|done| done.released).sum(), tally })
    }

    /// Condemns and sweeps what was weighed.
    pub(super) async fn sweep(&self, condemned_by: GcEpoch) -> Result<GcTally> {
        let swept = self.judge("condemning and sweeping", condemned_by, GcStep::Sweep).await?;
        // An index that returns condemns the same content in its region, so the released bytes must cover it then.
        let absent = self.map.of_kind(PartitionKind::Index).filter(|id| !swept.contains_key(id));
        let missed = Vec::from_iter(absent.flat_map(|id| self.map.slots_of(id)));
        let is_missed = |(first, last)| missed.iter().any(|other| other.0 <= last && first <= other.1);
        let abandoned = self.abandoned(&swept, |id| !self.map.slots_of(id).into_iter().any(is_missed));
        Ok(GcTally { abandoned, ..sum(&swept) })
    }

    /// Content is released once, but each region may condemn a copy of it.
    fn abandoned(
        &self,
        done: &BTreeMap<PartitionId, GcStepDone>,
        counts: impl Fn(PartitionId) -> bool,
    ) -> u64 {
        let of_store = |store: ChunkStore<'_>| {
            let counted = store.partitions().into_iter().filter(|id| counts(*id));
            counted.filter_map(|id| done.get(&id)).map(|done| done.tally.abandoned).sum()
        };
        self.map.stores().map(of_store).max().unwrap_or_default()
    }

    async fn judge(
        &self,
        phase: &'static str,
        condemned_by: GcEpoch,
        step: fn(Judgement) -> GcStep,
    ) -> Result<BTreeMap<PartitionId, GcStepDone>> {
        let judgement = |id| Some(step(Judgement { marks: *self.marks().get(&id)?, condemned_by }));
        self.run(phase, &self.indexes, judgement).await
    }

    /// Runs a step to completion in each partition that has one.
    async fn run(
        &self,
        phase: &'static str,
        partitions: &[PartitionId],
        step: impl Fn(PartitionId) -> Option<GcStep>,
    ) -> Result<BTreeMap<PartitionId, GcStepDone>> {
        self.gc.progress().step = phase;
        let task = |id: &PartitionId| Ok((self.map.partition(*id)?.preferred_leader(), *id));
        let tasks = partitions.iter().map(task).collect::<Result<_>>()?;
        let keep_marks = async {
            loop {
                env::time::sleep(GC_KEEPALIVE_PERIOD).await;
                self.check_marks().await?;
            }
        };
        let done = tokio::select! {
            biased;
            done = self.job.run(phase, tasks, |partition| self.advance(partition, step(partition))) => done,
            failed = keep_marks => failed,
        };
        Ok(done?.into_iter().flatten().collect())
    }

    async fn advance(
        &self,
        partition: PartitionId,
        step: Option<GcStep>,
    ) -> Result<Advance<PartitionId, Option<(PartitionId, GcStepDone)>>> {
        self.server.require_root_leader().map_err(|e| Error::conflict(e.message()))?;
        let Some(step) = step else { return Ok(Advance::Done(None)) };
        let count = self.marks().len();
        let request = Request::of(&Collect { partition, cycle: self.epoch, step }, Bytes::new());
        let answer = self.server.links.ask(partition, request, GC_STEP_TIMEOUT).await;
        match answer.and_then(|reply| reply.answer::<Collect>()) {
            Ok(done) if done.is_done => Ok(Advance::Done(Some((partition, done)))),
            Ok(_) => Ok(Advance::Next(partition)),
            Err(e) => {
                let may_go_on = e.kind() == ErrorKind::Conflict && self.absent_count_max > 0;
                match may_go_on && self.check_marks().await.is_ok() && self.marks().len() < count {
                    true => Ok(Advance::Next(partition)),
                    false => Err(e.context(format!("partition {partition}"))),
                }
            }
        }
    }

    /// Keeps the sets of marks from being dropped as idle. An index that has lost its set sits out.
    async fn check_marks(&self) -> Result<()> {
        let ask = |(partition, marks)| async move {
            let request =
                Request::of(&Mark { partition, marks, chunks: Vec::new(), nodes: Vec::new() }, Bytes::new());
            let error = self.server.links.ask(partition, request, GC_STEP_TIMEOUT).await.err()?;
            (error.kind() == ErrorKind::Conflict)
                .then(|| (partition, error.context(format!("partition {partition}"))))
        };
        let asked = Vec::from_iter(self.marks().clone().into_iter().map(ask));
        for (partition, error) in join_all(asked).await.into_iter().flatten() {
            let mut marks = self.marks();
            if marks.contains_key(&partition) && self.indexes.len() - marks.len() >= self.absent_count_max {
                return Err(error);
            }
            if marks.remove(&partition).is_some() {
                warn!(%partition, "an index has lost its marks, and keeps its garbage until the next cycle");
            }
        }
        Ok(())
    }

    fn marks(&self) -> MutexGuard<'_, BTreeMap<PartitionId, MarksId>> {
        self.marks.lock().expect("lock poisoned")
    }
}

fn sum(done: &BTreeMap<PartitionId, GcStepDone>) -> GcTally {
    let mut sum = GcTally::default();
    done.values().for_each(|done| sum += done.tally);
    sum
}
