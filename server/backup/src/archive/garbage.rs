//! Finds and deletes the archived chunks that nothing needs, with all meta nodes (decision 0078).
//!
//! An index says what the disks held, which can be less than files need: a restore may be incomplete, or a region gone.
//! The archive then has the only copy. So a chunk stays if an index or the log lists it, or if any file refers to it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard};

use bytes::Bytes;
use env::mutant::Mutant;
use futures::future::join_all;
use jobs::{Advance, Job};
use proto::map::PartitionKind;
use proto::upkeep::{JobKind, MarkHolder, MarkSource, PruneArchive, PruneStep, PruneStepDone, TagRange};
use types::{Error, NodeId, Result};

use super::scan::ask;
use super::segment::Catalog;
use super::session::Session;
use crate::crew::Crew;
use crate::limits::SEGMENT_FOLDER_COUNT;
use crate::locations::load_record;

/// The search in as many ranges as there are nodes to hold them.
struct Pass<'a> {
    session: &'a Session,
    kept: &'a Catalog,
    job: &'a Job,
    crew: &'a Crew,
    /// Those that have had every mark, and still have unmarked names.
    holders: Mutex<BTreeMap<NodeId, MarkHolder>>,
    /// Those whose range is left for another pass, each with the reason.
    failed: Mutex<Vec<(NodeId, TagRange, Error)>>,
}

/// Notes the chunks that are copied, for as long as it lives.
pub struct Sparing<'a>(&'a Session);

impl Drop for Sparing<'_> {
    fn drop(&mut self) {
        *self.0.spared() = None;
    }
}

impl Session {
    pub fn begin_sparing(&self) -> Sparing<'_> {
        *self.spared() = Some(BTreeSet::new());
        Sparing(self)
    }

    /// Ends a sweep, for a base whose chunks the log does not account for.
    pub async fn end_sweep(&self) {
        let _no_deletion = self.content.read().await;
        *self.spared() = None;
    }

    pub(super) fn spared(&self) -> MutexGuard<'_, Option<BTreeSet<u128>>> {
        self.spared.lock().expect("lock poisoned")
    }

    /// Deletes the chunks that no base and no segment needs. False if it was ended before that.
    pub async fn sweep(&self, kept: &Catalog, _sparing: Sparing<'_>) -> Result<bool> {
        let (site, crew, job) = (&*self.site, &Crew::new(1), &self.site.jobs.begin(JobKind::Pruning));
        // Its own node is the last resort: the others may be down.
        let mut nodes = crew.others(&site.cluster.map(), site.node);
        nodes.insert(0, site.node);
        let mut ranges = self.archive.tag_ranges(site.scratch.budget.name_count, nodes.len()).await?;
        while !ranges.is_empty() && self.spared().is_some() {
            let shares =
                nodes.iter().copied().zip(ranges.split_off(ranges.len().saturating_sub(nodes.len())));
            let pass =
                Pass { session: self, kept, job, crew, holders: Mutex::default(), failed: Mutex::default() };
            pass.run(shares.collect()).await?;
            for (node, range, why) in pass.failed.into_inner().expect("lock poisoned") {
                if node == site.node {
                    return Err(why);
                }
                tracing::info!(%node, "other nodes take over a part of pruning: {why}");
                nodes.retain(|other| *other != node);
                ranges.push(range);
            }
        }
        Ok(self.spared().is_some())
    }
}

impl Pass<'_> {
    async fn run(&self, shares: Vec<(NodeId, TagRange)>) -> Result<()> {
        let list =
            |(node, range): (NodeId, TagRange)| (node, (node, range.clone(), PruneStep::List(None, range)));
        self.job
            .run("listing the content", shares.into_iter().map(list).collect(), |it| self.list(it))
            .await?;
        let all = self.present_holders();
        let swept = self.mark_and_delete().await;
        join_all(all.iter().map(|holder| self.ask(holder.node, PruneStep::Release(holder.token)))).await;
        swept
    }

    async fn list(&self, (node, range, step): Listing) -> Result<Advance<Listing, ()>> {
        match self.ask(node, step).await {
            Ok(PruneStepDone { next: Some(next), .. }) => return Ok(Advance::Next((node, range, next))),
            Ok(PruneStepDone { token, .. }) => {
                self.holders().insert(node, MarkHolder { node, token, range });
            }
            Err(e) => self.failed.lock().expect("lock poisoned").push((node, range, e)),
        }
        Ok(Advance::Done(()))
    }

    /// The cheapest sources come first, and usually leave nothing for the others.
    async fn mark_and_delete(&self) -> Result<()> {
        let (cluster, newest) = (&self.session.site.cluster, self.kept.bases.len().saturating_sub(1));
        let map = cluster.map();
        if self.kept.first == u64::MAX {
            // All of the log has expired.
            let rows =
                map.of_kind(PartitionKind::Tree).map(|id| (id.0.into(), MarkSource::Rows(id, Bytes::new())));
            self.mark("reading the files", rows.collect()).await?;
            if map.tree != cluster.map().tree {
                return Err(Error::unavailable("slots have moved meanwhile"));
            }
        } else {
            self.mark("reading the log", self.log()).await?;
        }
        for (phase, kind, bases) in [
            ("reading the newest index", PartitionKind::Index, newest..usize::MAX),
            ("reading the older indexes", PartitionKind::Index, 0..newest),
            ("reading the files of each day", PartitionKind::Tree, 0..usize::MAX),
        ] {
            if !self.holders().is_empty() {
                self.mark(phase, self.partitions(kind, bases).await?).await?;
            }
        }
        // One after the other, since each batch of deletions holds up the copying of new content.
        let own = self.session.site.node;
        let tasks =
            self.present_holders().into_iter().map(|it| (own, (it.node, PruneStep::Collect(it.token, 0))));
        self.job.run("deleting", tasks.collect(), |it| self.delete(it)).await.map(drop)
    }

    /// To be called after the listing: a chunk is in the log before it is copied.
    fn log(&self) -> Vec<(u64, MarkSource)> {
        let state = self.session.state.borrow();
        let (first, end) = (state.catalog.first, state.next.0);
        let part = |start: u64| {
            (start / SEGMENT_FOLDER_COUNT, MarkSource::Log(start..end.min(start + SEGMENT_FOLDER_COUNT)))
        };
        (first..end).step_by(SEGMENT_FOLDER_COUNT as usize).map(part).collect()
    }

    /// The partitions of one kind in the bases at some positions, the newest first.
    async fn partitions(
        &self,
        kind: PartitionKind,
        positions: std::ops::Range<usize>,
    ) -> Result<Vec<(u64, MarkSource)>> {
        let (all, bases, mut sources) = (&self.kept.bases, self.session.archive.bases(), Vec::new());
        for at in (positions.start..positions.end.min(all.len())).rev() {
            let record = load_record(&bases, &all[at].name).await?;
            for copied in record.partitions.iter().filter(|copied| copied.kind == kind) {
                let source = MarkSource::Base {
                    name: all[at].name.clone(),
                    partition: (copied.id, kind, copied.level),
                    files: 0..copied.files.len() as u32,
                    followed_count: 0,
                    is_newest: at + 1 == all.len(),
                };
                sources.push((copied.id.0.into(), source));
            }
        }
        Ok(sources)
    }

    /// Reads sources, those with the same number on the same node. Then lets the holders go that have no garbage left.
    async fn mark(&self, phase: &'static str, sources: Vec<(u64, MarkSource)>) -> Result<()> {
        let site = &self.session.site;
        let workers = self.crew.others(&site.cluster.map(), site.node);
        let task = |(number, source): (u64, MarkSource)| {
            let node = number.checked_rem(workers.len() as u64).map_or(site.node, |at| workers[at as usize]);
            (node, (node, source))
        };
        self.job.run(phase, sources.into_iter().map(task).collect(), |it| self.scan(it)).await?;
        let look = |MarkHolder { node, token, .. }: MarkHolder| async move {
            match self.ask(node, PruneStep::Collect(token, 0)).await {
                Ok(done) if done.garbage.is_empty() => _ = self.holders().remove(&node),
                Ok(_) => {}
                Err(e) => self.fail(node, e),
            }
        };
        join_all(self.present_holders().into_iter().map(look)).await;
        Ok(())
    }

    async fn scan(&self, (node, source): (NodeId, MarkSource)) -> Result<Advance<(NodeId, MarkSource), ()>> {
        let (Session { site, archive, place, .. }, holders) = (self.session, self.present_holders());
        if holders.is_empty() || self.session.spared().is_none() {
            return Ok(Advance::Done(()));
        }
        let order = PruneArchive(place.clone(), PruneStep::Scan(holders, source));
        let here = site.pruner.take(&site.cluster, archive, order.clone());
        let done = self.crew.take(&site.cluster, Some((node, order)), here).await?;
        for node in done.missed.into_iter().filter(|_| !Mutant::PrunedUnmarked.is_planted()) {
            self.fail(node, Error::unavailable(format!("node {node} has missed some marks")));
        }
        Ok(match done.next {
            Some(PruneStep::Scan(_, rest)) => Advance::Next((node, rest)),
            _ => Advance::Done(()),
        })
    }

    async fn delete(&self, (node, step): (NodeId, PruneStep)) -> Result<Advance<(NodeId, PruneStep), ()>> {
        let Ok(done) = self.ask(node, step).await.map_err(|e| self.fail(node, e)) else {
            return Ok(Advance::Done(()));
        };
        self.session.delete_unless_spared(self.crew, &done.garbage).await?;
        if !done.garbage.is_empty() {
            tracing::info!(count = done.garbage.len(), "pruned chunks that no kept point needs");
        }
        Ok(done.next.map_or(Advance::Done(()), |next| Advance::Next((node, next))))
    }

    async fn ask(&self, node: NodeId, step: PruneStep) -> Result<PruneStepDone> {
        let Session { site, archive, place, .. } = self.session;
        match node == site.node {
            true => site.pruner.take(&site.cluster, archive, PruneArchive(place.clone(), step)).await,
            false => ask(&site.cluster, (node, place), step).await,
        }
    }

    fn fail(&self, node: NodeId, why: Error) {
        let lost = self.holders().remove(&node);
        self.failed.lock().expect("lock poisoned").extend(lost.map(|holder| (node, holder.range, why)));
    }

    fn present_holders(&self) -> Vec<MarkHolder> {
        self.holders().values().cloned().collect()
    }

    fn holders(&self) -> MutexGuard<'_, BTreeMap<NodeId, MarkHolder>> {
        self.holders.lock().expect("lock poisoned")
    }
}

/// A node, its range, and its next step.
type Listing = (NodeId, TagRange, PruneStep);
