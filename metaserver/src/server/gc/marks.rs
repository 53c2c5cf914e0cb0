//! An index partition's role in GC: collect marks, then condemn and sweep unmarked chunks.

use access::acting_node;
use chunk::filter::{BloomFilter, MembershipFilter};
use net::Caller;
use proto::command::IndexCommand;
use proto::gc::{Fate, GcStepDone, GcTally, Judgement, Mark, Marked, Verdict};
use proto::index::ChunkState;
use raft::State;
use tree::index::{self, GcCandidate, list_candidates};
use tree::moving;
use types::limits::{BATCH_OP_COUNT_MAX, GC_FALSE_MARK_RATE, GC_PAUSE};
use types::{ChunkId, Error, GcEpoch, PartitionId, Result, Scope};

use super::GcSteps;
use crate::gc::{MarkSet, SweepPass};
use crate::limits::{GC_MARK_COUNT_MAX, GC_STEP_TIME};

impl GcSteps {
    /// Begins the next epoch, and a new set of marks.
    pub(super) async fn take_marks(&self, partition: PartitionId, cycle: GcEpoch) -> Result<GcStepDone> {
        let index = self.indexes.index(partition)?;
        let mut guard = self.gc.mark_sets.try_lock_state(partition)?;
        let _: GcEpoch = self.server.propose(partition, IndexCommand::Advance(cycle.next())).await?;
        // If this fails, the next cycle makes up for it.
        let indexes = self.indexes.clone();
        env::task::spawn(async move { indexes.forget_senders(partition).await });
        let group = self.server.group(partition)?;
        let survey =
            move |state: &State| Ok((index.machine().stats(state)?.chunks, moving::holdings(state)?));
        let (count, holdings) = self.server.read(&group, survey).await?;
        // More chunks may be registered during marking.
        let capacity = count + count / 8 + GC_MARK_COUNT_MAX as u64;
        let (marks, seed) = (self.server.env.random.u64(), self.server.env.random.bytes());
        let filter = BloomFilter::with_rate(capacity, GC_FALSE_MARK_RATE, &seed)?;
        *guard = Some(MarkSet { cycle, marks, filter, holdings, pass: None });
        Ok(GcStepDone { is_done: true, marks, ..GcStepDone::default() })
    }

    pub(in super::super) async fn mark_chunks(&self, caller: &Caller, request: Mark) -> Result<Marked> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        let Mark { partition, marks, chunks, nodes } = request;
        if chunks.len() + nodes.len() > GC_MARK_COUNT_MAX {
            return Err(Error::invalid(format!("more than {GC_MARK_COUNT_MAX} marks in one request")));
        }
        {
            let mut guard = self.gc.mark_sets.lock_state(partition).await;
            let known = guard.as_mut().filter(|known| known.marks == marks);
            let known = known.ok_or_else(|| self.no_marks(partition))?;
            if chunks.iter().chain(&nodes).any(|id| known.holdings.unserved.contains(&id.slot())) {
                return Err(slots_have_moved());
            }
            chunks.iter().chain(&nodes).for_each(|id| known.filter.insert(id));
        }
        if nodes.is_empty() {
            return Ok(Marked { nodes: Vec::new() });
        }
        let group = self.server.group(partition)?;
        let query = move |state: &State| nodes.iter().map(|id| scope_of(state, *id)).collect();
        Ok(Marked { nodes: self.server.read_newest(&group, query).await? })
    }

    /// Continues the sweep of a partition. A dry run only counts.
    pub(super) async fn judge(
        &self,
        partition: PartitionId,
        cycle: GcEpoch,
        sweep: Judgement,
        is_dry_run: bool,
    ) -> Result<GcStepDone> {
        let (group, index) = (self.server.group(partition)?, self.indexes.index(partition)?);
        let mut guard = self.gc.mark_sets.try_lock_state(partition)?;
        let known = guard.as_mut().filter(|known| known.cycle == cycle && known.marks == sweep.marks);
        let MarkSet { filter, holdings, pass, .. } = known.ok_or_else(|| self.no_marks(partition))?;
        let resumed = pass.take().filter(|pass| pass.sweep == sweep && pass.is_dry_run == is_dry_run);
        let new = SweepPass { sweep, is_dry_run, after: None, is_done: false, tally: GcTally::default() };
        let pass = pass.insert(resumed.unwrap_or(new));
        let until = env::time::now() + GC_STEP_TIME;
        while !pass.is_done && env::time::now() < until {
            let (after, latest) = (pass.after, holdings.latest);
            let list = move |state: &State| match moving::latest_span(state)? == latest {
                true => list_candidates(state, after),
                false => Err(slots_have_moved()),
            };
            let (page, more) = self.server.read_newest(&group, list).await?;
            let judged = |found: &GcCandidate| {
                let fate = found.fate(cycle, filter.may_contain(&found.chunk.id), sweep.condemned_by)?;
                Some((*found, fate))
            };
            let judged: Vec<(GcCandidate, Fate)> = page.iter().filter_map(judged).collect();
            for judged in judged.chunks(BATCH_OP_COUNT_MAX) {
                let counts = match is_dry_run {
                    true => vec![true; judged.len()],
                    false => self.apply_verdicts(partition, cycle, judged).await?,
                };
                let done = judged.iter().zip(counts).filter(|(_, is_done)| *is_done);
                done.for_each(|((found, fate), _)| count(&mut pass.tally, found, *fate, cycle));
            }
            pass.tally.chunks += page.len() as u64;
            pass.after = page.last().map(|last| last.chunk).or(after);
            pass.is_done = !more;
            env::time::sleep(GC_PAUSE).await;
        }
        if pass.is_done && pass.tally.swept.chunks > 0 {
            index.machine().filters().outdate();
        }
        Ok(GcStepDone { is_done: pass.is_done, tally: pass.tally, ..GcStepDone::default() })
    }

    async fn apply_verdicts(
        &self,
        partition: PartitionId,
        cycle: GcEpoch,
        judged: &[(GcCandidate, Fate)],
    ) -> Result<Vec<bool>> {
        let verdict = |(found, fate): &(GcCandidate, Fate)| Verdict {
            chunk: found.chunk,
            generation: found.generation,
            fate: *fate,
        };
        let verdicts = judged.iter().map(verdict).collect();
        let done: Vec<bool> = self.server.propose(partition, IndexCommand::Judge { cycle, verdicts }).await?;
        assert_eq!(done.len(), judged.len(), "an answer for each verdict");
        Ok(done)
    }

    /// Only the leader can say that marks are lost. Any other node sends the caller on, which would otherwise
    /// ask it again in every attempt.
    fn no_marks(&self, partition: PartitionId) -> Error {
        match self.server.require_leader(partition) {
            Ok(()) => Error::conflict("its marks were lost with their node: restarting the cycle"),
            Err(e) => e,
        }
    }
}

fn slots_have_moved() -> Error {
    Error::conflict("slots of the index have moved while they were marked: restarting the cycle")
}

fn count(tally: &mut GcTally, found: &GcCandidate, fate: Fate, cycle: GcEpoch) {
    match fate {
        Fate::Condemned => {
            tally.condemned.add(found.disk);
            tally.abandoned += if found.was_in_use(cycle) { found.content } else { 0 };
        }
        Fate::Spared => tally.spared += 1,
        Fate::Swept => tally.swept.add(found.disk),
    }
}

/// A scope in which the chunk is readable.
fn scope_of(state: &State, id: ChunkId) -> Result<Option<Scope>> {
    let found = index::explain(state, id)?;
    let readable = found.iter().find(|(known, _)| known.state != ChunkState::Lost);
    Ok(readable.map(|(known, _)| known.stored.chunk.scope))
}
