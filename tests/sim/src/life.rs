//! One life of a cluster: founded on one machine, then changed by an operator while clients work and faults strike.
//!
//! A restore or a recovery may lose acknowledged writes by design. So a life has *eras*, each with a namespace
//! of its own. Before a backup, a restore or a recovery, the clients stop and all checkers run. At the end of
//! each era, the earlier ones must be unchanged, except those that a restore has undone.

pub mod operator;

use std::collections::{BTreeMap, BTreeSet};

use env::time::{self, Duration};
use oracle::{CheckResult, Invariant, Mix, Session, SizeWeights, Survey, Workload};
use types::limits::SIM_LOG_TAIL_COUNT;
use types::{NamespaceName, Result};

use crate::clients::{Clients, Work, judge_shards};
use crate::inject;
use crate::limits::{LIFE_PAUSE_MS, LIFE_SERVED_BYTES_MAX, LIFE_WARM_UP};
use crate::plan::Plan;
use crate::plan::life::{Episode, Procedure};
use crate::report::Report;
use crate::trace::Trace;
use crate::world::World;
use operator::Operator;

/// The workloads with accounts and a bucket cost as much as all the rest, so one life in this many has them.
const ACCOUNTS_STEP: u64 = 5;

/// A world for this plan. Most keep their whole logs, so that a refilled replica replays old memberships.
pub fn world(plan: &Plan, trace: &Trace) -> World {
    let log_tail_count = if plan.seed.is_multiple_of(3) { SIM_LOG_TAIL_COUNT } else { u32::MAX.into() };
    World::founded(plan.seed, log_tail_count, trace)
}

/// A life in progress.
struct Life<'a> {
    world: &'a mut World,
    plan: &'a Plan,
    trace: &'a Trace,
    operator: Operator,
    /// The eras that must last, each as it ended.
    past: Vec<(NamespaceName, Survey)>,
    /// How many of them the last backup holds.
    backed_up: usize,
    report: &'a mut Report,
}

/// Lives the plan's steps, adding to `report`.
pub async fn live(world: &mut World, plan: &Plan, trace: &Trace, report: &mut Report) -> Result<()> {
    world.bootstrap().await.map_err(|e| e.context("founding the cluster"))?;
    let operator = Operator::new(world).await?;
    operator.settle(world).await?;
    let mut life = Life { world, plan, trace, operator, past: Vec::new(), backed_up: 0, report };
    let mut eras = Vec::from_iter(plan.life.split_inclusive(|step| step.procedure.ends_era()));
    if plan.life.last().is_none_or(|step| step.procedure.ends_era()) {
        eras.push(&[]);
    }
    let longest = (0..eras.len()).max_by_key(|number| eras[*number].len());
    let longest = longest.filter(|_| plan.seed % ACCOUNTS_STEP == 1);
    for (number, steps) in eras.into_iter().enumerate() {
        life.live_era(number, steps, Some(number) == longest).await?;
    }
    Ok(())
}

impl Life<'_> {
    async fn live_era(&mut self, number: usize, steps: &[Episode], has_accounts: bool) -> Result<()> {
        let namespace = NamespaceName::parse(&format!("era{number}"))?;
        self.operator.admin.create_namespace(&namespace, None).await?;
        let seed = self.plan.seed + ((number as u64) << 32);
        let work = Work { namespace: namespace.clone(), workload: workload(), seed, has_accounts };
        let clients = Clients::start(self.world, self.plan, &self.operator.admin, work).await?;
        time::sleep(LIFE_WARM_UP).await;
        let (last, during): (Vec<&Episode>, Vec<&Episode>) =
            steps.iter().partition(|step| step.procedure.ends_era());
        for step in during {
            self.take(step, clients.slot).await?;
        }
        let slot = clients.slot;
        self.trace.note("clients stop");
        let stopped = clients.stop().await?;
        self.report.count(&stopped.history);
        self.operator.settle(self.world).await?;
        self.operator.make_region_safe(self.world).await?;
        let (verdicts, survey) = stopped.judge(self.world, &self.operator.admin).await?;
        self.report.add(verdicts);
        self.judge_past().await?;
        self.past.extend(survey.map(|survey| (namespace, survey)));
        for step in last {
            match step.procedure {
                Procedure::BackUp => self.backed_up = self.past.len(),
                Procedure::Restore(_) => self.past.truncate(self.backed_up),
                _ => {}
            }
            self.take(step, slot).await?;
        }
        Ok(())
    }

    /// Carries out a procedure under its faults. `slot` is that of the clients.
    async fn take(&mut self, Episode { procedure, faults }: &Episode, slot: types::Slot) -> Result<()> {
        let context = |e: types::Error| e.context(format!("{procedure:?}"));
        self.trace.note(format_args!("the operator begins: {procedure:?}"));
        if !self.operator.begin(self.world, procedure).await.map_err(context)? {
            return Ok(());
        }
        let present = self.world.ids();
        for scheduled in faults.iter().filter(|one| one.fault.targets().iter().all(|id| present.contains(id)))
        {
            time::sleep(Duration::from_millis(scheduled.at_ms)).await;
            let admin = &self.operator.admin;
            inject::strike(self.world, scheduled, admin, admin.map().tree_partition(slot), self.trace)
                .await?;
        }
        self.operator.finish(self.world, procedure).await.map_err(context)?;
        self.trace.note(format_args!("the operator is done: {procedure:?}"));
        *self.report.counts.entry(procedure.name()).or_default() += 1;
        Ok(())
    }

    /// Checks that every version of the earlier eras is still there, with its bytes and all its shards.
    async fn judge_past(&mut self) -> Result<()> {
        let mut verdict = CheckResult::new(Invariant::Ack, "files outlast backups, restores and recoveries");
        let mut chunks = BTreeSet::new();
        for (namespace, then) in &self.past {
            let session = Session::new(self.operator.admin.clone(), namespace).await?;
            let now = oracle::survey(&session, LIFE_SERVED_BYTES_MAX).await?;
            verdict.judge(if now.tree == then.tree {
                Ok(())
            } else {
                Err(format!("the tree of {namespace} has changed"))
            });
            let found =
                BTreeMap::from_iter(now.kept.iter().map(|kept| ((kept.inode, kept.version), &kept.hash)));
            for kept in &then.kept {
                verdict.judge(match found.get(&(kept.inode, kept.version)) {
                    Some(hash) if **hash == kept.hash => Ok(()),
                    other => Err(format!(
                        "version {} of inode {} in {namespace} is {other:?}",
                        kept.version, kept.inode
                    )),
                });
            }
            chunks.extend(now.served.iter().map(|served| served.chunk));
        }
        self.report.add([verdict]);
        self.report.add(judge_shards(self.world, &self.operator.admin, &chunks).await?);
        Ok(())
    }
}

/// A life lasts minutes, so its clients are slower than usual and write few large files.
fn workload() -> Workload {
    let sizes = SizeWeights { inline: 80, replica: 70, stripe: 20, chunks: 2, tree: 0 };
    Workload {
        mix: Mix { sizes, pause_ms: LIFE_PAUSE_MS, ..Mix::default() },
        follower_count: 1,
        ..Workload::default()
    }
}
