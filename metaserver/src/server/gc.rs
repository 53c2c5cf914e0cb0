//! Garbage collection: the leader of the root partition drives a cycle step by step, and each partition does
//! its part (I-GC, decision 0034).
//!
//! Owns: when a cycle runs, and its outcome. All steps are idempotent, so an interrupted cycle restarts in the same epoch;
//! only completion advances it. Knows nothing of: rows.

mod cycle;
mod marks;
mod scan;

use std::sync::Arc;

use access::{Action, acting_node, authorize};
use net::Caller;
use proto::command::RootCommand;
use proto::gc::{
    ChunkExplained, Collect, ControlGc, ExplainChunk, GcChange, GcCommand, GcCycle, GcLedger, GcStatus,
    GcStep, GcStepDone, GcTally,
};
use proto::map::ROOT;
use raft::State;
use tracing::{info, warn};
use tree::{index, root};
use types::{GcEpoch, Result};

use self::cycle::Cycle;
use super::GcFigures;
use super::audit::AuditLog;
use super::backup_scheduler::BackupScheduler;
use super::core::Metaserver;
use super::index::Indexes;
use crate::captures::Captures;
use crate::clock_trust::age_ms;
use crate::copier::Copier;
use crate::gc::schedule::{self, Plan, Times, excess, may_sweep, plan};
use crate::gc::{DryRun, Gc, Progress};
use crate::limits::{GC_RETRY_PERIOD, NODE_WATCH_PERIOD};

/// Drives garbage collection cycles while this node leads the root partition.
#[derive(Debug)]
pub(super) struct Collector {
    server: Arc<Metaserver>,
    audit_log: Arc<AuditLog>,
    gc: Arc<Gc>,
    backups: Arc<BackupScheduler>,
    captures: Arc<Captures>,
}

impl Collector {
    pub(super) fn new(
        server: Arc<Metaserver>,
        audit_log: Arc<AuditLog>,
        gc: Arc<Gc>,
        backups: Arc<BackupScheduler>,
        captures: Arc<Captures>,
    ) -> Self {
        Self { server, audit_log, gc, backups, captures }
    }

    /// Runs cycles while this node leads the root partition.
    pub(super) async fn collect_garbage(self: Arc<Self>) {
        while !self.server.is_retired() {
            env::time::sleep(NODE_WATCH_PERIOD).await;
            self.gc.mark_sets.forget_idle();
            self.gc.scans.forget_idle();
            self.captures.forget_idle();
            if self.server.require_root_leader().is_err() {
                *self.gc.progress() = Progress::default();
                continue;
            }
            if let Err(e) = self.collect_once().await {
                let mut progress = self.gc.progress();
                if progress.problem.as_deref() != Some(e.message()) {
                    warn!(step = progress.step, "the garbage collection cycle will be retried: {e}");
                }
                progress.forget_failures();
                progress.problem = Some(e.message().to_owned());
                progress.retry_at = Some(env::time::now() + GC_RETRY_PERIOD);
            }
            self.gc.progress().step = "";
        }
    }

    /// Whether this node is driving a cycle.
    pub(super) fn is_running(&self) -> bool {
        !self.gc.progress().step.is_empty()
    }

    /// The state for monitoring; `StaleEpoch` unless this node leads the root partition.
    pub(super) fn figures(&self) -> Result<GcFigures> {
        self.server.require_root_leader()?;
        let ledger = self.server.root()?.read(|state| root::gc_ledger(state))?;
        let (now, times) = (self.server.env.clock.agreed(), self.gc_times());
        Ok(GcFigures {
            age_ms: ledger.cycles.last().and_then(|done| age_ms(done.ended, now)),
            overdue_ms: now.since(schedule::due(&ledger, now, &times)),
            is_paused: ledger.is_paused,
            is_failing: self.gc.progress().problem.is_some(),
            excess: ledger.excess,
        })
    }

    /// Runs a cycle if one is due.
    async fn collect_once(&self) -> Result<()> {
        // Marking reads manifest nodes, and the index lacks those that are still only in the archive.
        if self.server.root()?.read(|state| root::archive_ledger(state))?.source.is_some() {
            return Ok(());
        }
        let ledger = self.server.root()?.read(|state| root::gc_ledger(state))?;
        let (is_backing_off, is_dry_run) = {
            let progress = self.gc.progress();
            (
                progress.retry_at.is_some_and(|until| env::time::now() < until),
                progress.dry_run == Some(DryRun::Wanted),
            )
        };
        let cycle = self.server.map().gc_epoch;
        let plan = plan(&ledger, cycle, self.server.env.clock.agreed(), &self.gc_times());
        match plan {
            _ if is_dry_run => {
                let ended = match Cycle::new(&self.server, &self.gc, cycle).weigh(GcEpoch(0)).await {
                    Ok(weighed) => DryRun::Done(weighed.tally),
                    Err(e) => DryRun::Failed(e.message().to_owned()),
                };
                self.gc.progress().dry_run = Some(ended);
                Ok(())
            }
            Some(plan) if !is_backing_off => self.run_cycle(cycle, &ledger, plan).await,
            _ => Ok(()),
        }
    }

    fn gc_times(&self) -> Times {
        let since = self.server.env.clock.agreed().0.saturating_sub(self.server.now_ms());
        Times {
            since: types::Millis(since),
            period_ms: self.gc.period.as_millis() as u64,
            grace_ms: self.gc.grace.as_millis() as u64,
            is_filling_up: self.server.map().disks.values().any(|disk| disk.state.is_nearly_full()),
        }
    }

    async fn run_cycle(&self, epoch: GcEpoch, ledger: &GcLedger, plan: Plan) -> Result<()> {
        if may_sweep(ledger, &plan) {
            self.gc.progress().step = "backing up the metadata";
            let made = self.backups.make().await;
            made.map_err(|e| e.context("nothing is deleted without a backup (--force overrides this)"))?;
        }
        let cycle = Cycle::new(&self.server, &self.gc, epoch);
        let weighed = cycle.weigh(plan.condemned_by).await?;
        let excess = excess(ledger, &weighed.tally, weighed.released);
        if excess > 0 && !plan.force {
            warn!(cycle = %epoch, excess, "garbage collection stopped: it found more garbage than expected");
            return self.server.propose(ROOT, RootCommand::Collect(GcChange::Stop(excess))).await;
        }
        let tally = GcTally { marked: weighed.tally.marked, ..cycle.sweep(plan.condemned_by).await? };
        let done = GcCycle { cycle: epoch, ended: self.server.env.clock.agreed(), tally };
        let end = GcChange::End { cycle: done, released: weighed.released };
        let () = self.server.propose(ROOT, RootCommand::Collect(end)).await?;
        let (condemned, swept) = (tally.condemned.chunks, tally.swept.chunks);
        info!(cycle = %epoch, marked = tally.marked, condemned, swept, "a garbage collection cycle has finished");
        self.gc.progress().forget_failures();
        Ok(())
    }

    pub(super) async fn control_gc(&self, caller: &Caller, request: ControlGc) -> Result<GcStatus> {
        // Members of the administrators' group may view the status; commands need an administrator's
        // certificate.
        let session = caller.pass.as_deref().filter(|_| request.order.is_none());
        authorize((&caller.identity, session), Action::AdministerCluster)?;
        self.server.require_root_leader()?;
        let change = match request.order {
            None => None,
            Some(GcCommand::Start(haste)) => Some(("gc.start", GcChange::Want(haste))),
            Some(GcCommand::Pause) => Some(("gc.pause", GcChange::Pause(true))),
            Some(GcCommand::Resume) => Some(("gc.resume", GcChange::Pause(false))),
            Some(GcCommand::Try) => {
                self.gc.progress().dry_run = Some(DryRun::Wanted);
                None
            }
        };
        if let Some((action, change)) = change {
            let () = self
                .audit_log
                .commit_root(caller, (action, String::new()), RootCommand::Collect(change))
                .await?;
            self.gc.progress().retry_at = None;
            if matches!(request.order, Some(GcCommand::Start(_))) {
                self.gc.progress().forget_failures();
            }
        }
        let ledger = self.server.read_newest(&self.server.root()?, |state| root::gc_ledger(state)).await?;
        let cycle = self.server.map().gc_epoch;
        let next_s = schedule::next_s(&ledger, self.server.env.clock.agreed(), &self.gc_times());
        let progress = self.gc.progress();
        let (trial, problem) = match &progress.dry_run {
            None => (None, progress.problem.clone()),
            // Whoever waits for it would take any problem for its own.
            Some(DryRun::Wanted) => (None, None),
            Some(DryRun::Done(tally)) => (Some(*tally), progress.problem.clone()),
            Some(DryRun::Failed(problem)) => (None, Some(problem.clone())),
        };
        Ok(GcStatus { cycle, ledger, step: progress.step.to_owned(), problem, trial, next_s })
    }
}

/// Runs the steps of a cycle in the partitions that this node leads.
#[derive(Debug)]
pub(super) struct GcSteps {
    server: Arc<Metaserver>,
    indexes: Arc<Indexes>,
    copier: Copier,
    gc: Arc<Gc>,
}

impl GcSteps {
    pub(super) fn new(server: Arc<Metaserver>, indexes: Arc<Indexes>, copier: Copier, gc: Arc<Gc>) -> Self {
        Self { server, indexes, copier, gc }
    }

    /// Runs one step of a cycle in a partition that this node leads.
    pub(super) async fn collect(&self, caller: &Caller, request: Collect) -> Result<GcStepDone> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        let Collect { partition, cycle, step } = request;
        match step {
            GcStep::TakeMarks => self.take_marks(partition, cycle).await,
            GcStep::Fence => self.fence_receipts(partition, cycle).await,
            GcStep::Mark(marks) => self.mark_references(partition, cycle, marks).await,
            GcStep::Weigh(sweep) => self.judge(partition, cycle, sweep, true).await,
            GcStep::Sweep(sweep) => self.judge(partition, cycle, sweep, false).await,
        }
    }

    pub(super) async fn explain_chunk(
        &self,
        caller: &Caller,
        request: ExplainChunk,
    ) -> Result<ChunkExplained> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        let ExplainChunk { partition, id } = request;
        let group = self.server.group(partition)?;
        self.indexes.index(partition)?;
        let explain = move |state: &State| index::explain(state, id);
        Ok(ChunkExplained { found: self.server.read_newest(&group, explain).await? })
    }
}
