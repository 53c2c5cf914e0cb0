//! Previews and starts rewinds, and carries out those of the partitions that this node leads (I-REWIND).

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use access::{Action, Privilege, authorize};
use net::Caller;
use proto::command::NamespaceCommand;
use proto::namespace::{Freshness, View};
use proto::rewind::{
    CountChanges, ListRewinds, PreviewRewind, RewindAction, RewindCommand, RewindItem, RewindJob,
    RewindPreview, RewindRequest, RewindScope, RewindStep, StartRewind,
};
use raft::{Group, State};
use tokio::sync::{Notify, Semaphore};
use tracing::{debug, info};
use tree::namespace::{self, ReachJudge, ReachPurpose, RewindPlan};
use types::{Error, ErrorCode, Millis, NamespaceId, Result};

use super::audit::actor;
use super::core::Metaserver;
use super::quotas::Quotas;
use super::revocations::Revoker;
use super::served::served;
use super::view::{Subject, may};
use super::{lapsed_locks, typing};
use crate::limits::{NODE_WATCH_PERIOD, QUOTA_LEASE_TRY_COUNT_MAX, REWIND_PLAN_COUNT_MAX};

/// Serves and runs rewinds.
#[derive(Debug)]
pub(super) struct Rewinder {
    server: Arc<Metaserver>,
    quotas: Arc<Quotas>,
    revoker: Arc<Revoker>,
    /// The jobs that have a task here.
    running: Mutex<BTreeSet<u64>>,
    planning: Semaphore,
    started: Notify,
}

impl Rewinder {
    pub(super) fn new(server: Arc<Metaserver>, quotas: Arc<Quotas>, revoker: Arc<Revoker>) -> Self {
        let (running, planning) = (Mutex::default(), Semaphore::new(REWIND_PLAN_COUNT_MAX));
        Self { server, quotas, revoker, running, planning, started: Notify::new() }
    }

    pub(super) async fn preview_rewind(
        &self,
        caller: &Caller,
        request: PreviewRewind,
    ) -> Result<RewindPreview> {
        let scope = self.scope(caller, request.0).await?;
        let (top, by, now) = (scope.request.namespace, actor(caller).who, self.server.env.clock.agreed());
        let foresee = move |state: &dyn kv::Read| {
            namespace::plan_rewind(state, &scope, None)?.foresee(state, &scope, (&by, now))
        };
        let preview = self.plan(top, foresee.clone()).await?;
        if preview.tally.of(RewindAction::Skip) == 0 {
            return Ok(preview);
        }
        // The run would get the quota that other slots do not use.
        let read = move |state: &State| namespace::head(state, top);
        let owner = self.server.read_newest(&self.group_of(top)?, read).await?.owner;
        if self.quotas.gather_quota(top.slot(), &owner).await? {
            self.plan(top, foresee).await
        } else {
            Ok(preview)
        }
    }

    pub(super) async fn start_rewind(
        &self,
        caller: &Caller,
        StartRewind(rewind, request): StartRewind,
    ) -> Result<RewindJob> {
        let (id, scope) = (rewind.namespace, self.scope(caller, rewind).await?);
        let job = self.propose(id, RewindCommand::Begin { scope, request, by: actor(caller) }).await?;
        self.started.notify_one();
        Ok(job)
    }

    /// A job names its folder and some entries, which may be in a folder that is closed to the caller, so only its
    /// author sees them.
    pub(super) async fn list_rewinds(
        &self,
        caller: &Caller,
        ListRewinds(id): ListRewinds,
    ) -> Result<Vec<RewindJob>> {
        let view = View { namespace: id, freshness: Freshness::Linearizable };
        let list = move |state: &State, _| namespace::list_rewinds(state, id);
        let mut jobs =
            self.server.ask_namespace(caller, Privilege::See, Subject::History(view), list).await?;
        for job in jobs.iter_mut().filter(|job| job.by != caller.identity.to_string()) {
            (job.scope.request.path, job.skipped) = Default::default();
        }
        Ok(jobs)
    }

    pub(super) async fn count_changes(&self, caller: &Caller, request: CountChanges) -> Result<Vec<u64>> {
        let view = View { namespace: request.namespace, freshness: Freshness::Linearizable };
        let (who, now) = (caller.clone(), self.server.env.clock.agreed());
        let count = move |state: &State, _| {
            namespace::count_changes(state, request, &|id| may(state, &who, id, Privilege::See, now))
        };
        self.server.ask_namespace(caller, Privilege::See, Subject::History(view), count).await
    }

    /// An administrator may rewind anybody's files. That is audited, and shows no content.
    async fn scope(&self, caller: &Caller, request: RewindRequest) -> Result<RewindScope> {
        let (id, now) = (request.namespace, self.server.env.clock.agreed());
        if request.time > now {
            return Err(Error::invalid("that time is in the future: choose an earlier one")
                .because(types::reason::in_future()));
        }
        let (own, is_for_owner) = match self.server.authorize_newest(caller, id, Privilege::Edit).await {
            Ok(_) => (caller.identity.to_string(), false),
            Err(e) if e.is_transient() || authorize(caller.who(), Action::AdministerCluster).is_err() => {
                return Err(e);
            }
            Err(_) => (self.server.administer(caller, id).await?.owner, true),
        };
        lapsed_locks::end(&self.server, id).await;
        typing::flush(&self.server, id).await?;
        let caller = caller.clone();
        let read = move |state: &State| {
            let may = |id, privilege| Ok(is_for_owner || may(state, &caller, id, privilege, now)?);
            let who = super::accessors::of_caller(&caller);
            let since = |id| match is_for_owner || !who.is_person() {
                true => Ok(Millis(0)),
                false => Ok(ReachJudge { state, who: &who, now }
                    .since_in(id, ReachPurpose::History(""))?
                    .unwrap_or(now)),
            };
            let (may_edit, may_recover) = (|id| may(id, Privilege::Edit), |id| may(id, Privilege::Manage));
            namespace::rewind_scope(state, (request, own), &may_edit, &may_recover, &since)
        };
        self.server.read_newest(&self.group_of(id)?, read).await
    }

    /// A large plan takes seconds, so it must not occupy one of the threads that serve reads.
    async fn plan<T: Send + 'static>(
        &self,
        top: NamespaceId,
        work: impl FnOnce(&dyn kv::Read) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let _turn = self.planning.acquire().await;
        let state = served(&self.group_of(top)?.snapshot()?);
        env::task::blocking(move || work(&state)).await
    }

    /// Gives every job that has not ended a task, also one that another leader began.
    pub(super) async fn run(self: Arc<Self>) {
        while !self.server.is_retired() {
            let _ = env::time::timeout(NODE_WATCH_PERIOD, self.started.notified()).await;
            let jobs = |group: &Arc<Group>| {
                group.read(|state| namespace::running_rewinds(state)).unwrap_or_default()
            };
            for (namespace, id) in Vec::from_iter(self.server.led_trees().iter().flat_map(jobs)) {
                if !self.running.lock().expect("lock poisoned").insert(id) {
                    continue;
                }
                let rewinder = self.clone();
                env::task::spawn(async move {
                    if let Err(e) = rewinder.finish(namespace, id).await {
                        debug!(%namespace, id, "a rewind will be continued: {e}");
                    }
                    rewinder.running.lock().expect("lock poisoned").remove(&id);
                });
            }
        }
    }

    async fn finish(&self, namespace: NamespaceId, id: u64) -> Result<()> {
        let left = match self.advance(namespace, id).await {
            Err(e) if e.is_transient() => return Err(e),
            Err(e) => {
                let (action, detail) = (RewindAction::Skip, format!("the rewind stopped: {}", e.message()));
                let mut preview = RewindPreview::default();
                preview.tally.add(action);
                preview.items.push(RewindItem { action, path: String::new(), detail });
                preview
            }
            Ok(left) => left,
        };
        info!(%namespace, id, "a rewind has ended");
        self.propose(namespace, RewindCommand::End(id, left)).await
    }

    /// Applies all steps, and returns what the plan keeps or skips.
    async fn advance(&self, top: NamespaceId, id: u64) -> Result<RewindPreview> {
        let read = move |state: &State| {
            Ok((namespace::list_rewinds(state, top)?, namespace::head(state, top)?.owner))
        };
        let (jobs, owner) = self.server.read_newest(&self.group_of(top)?, read).await?;
        let job = jobs.into_iter().find(|job| job.id == id && job.ended.is_none());
        let Some(job) = job else { return Ok(RewindPreview::default()) };
        let scope = job.scope.clone();
        let mut plan = self.plan(top, move |state| namespace::plan_rewind(state, &scope, Some(id))).await?;
        let (mut left, mut preview) = (plan.steps.len() as u64, std::mem::take(&mut plan.preview));
        preview.tally.0[..RewindAction::Keep as usize].fill(0);
        preview.items.retain(|item| item.action == RewindAction::Skip);
        for steps in plan.batches() {
            left -= steps.len() as u64;
            if self.apply_batch((&job, &owner), steps.to_vec(), left, &mut preview).await? {
                self.revoker.fence_replicas(self.server.partition_of(top)).await?;
            }
        }
        Ok(preview)
    }

    /// Applies the steps that fit the owner's quota, and adds the others to `skipped`. Returns whether a shared folder
    /// went to the trash or moved.
    async fn apply_batch(
        &self,
        (job, owner): (&RewindJob, &str),
        mut steps: Vec<(RewindStep, Option<RewindAction>)>,
        left: u64,
        skipped: &mut RewindPreview,
    ) -> Result<bool> {
        let (top, mut try_count) = (job.scope.request.namespace, 0);
        loop {
            let command = RewindCommand::Advance { id: job.id, steps: steps.clone(), left };
            let command = NamespaceCommand::Rewind(top, Box::new(command));
            match self.quotas.propose_with_quota::<bool>(top.slot(), owner, u64::MAX, command).await {
                Err(e) if e.code() == Some(ErrorCode::NoRoom) && try_count < QUOTA_LEASE_TRY_COUNT_MAX => {
                    try_count += 1
                }
                done => return done,
            }
            let (scope, by, now) = (job.scope.clone(), job.by.clone(), self.server.env.clock.agreed());
            let rest = self
                .plan(top, move |state| RewindPlan::within_lease(state, &scope, (&by, now), steps))
                .await?;
            steps = rest.steps;
            skipped.tally = skipped.tally.plus(rest.preview.tally);
            skipped.items.extend(rest.preview.items);
            skipped.items.truncate(namespace::REWIND_SKIP_COUNT);
        }
    }

    async fn propose<T: serde::de::DeserializeOwned>(
        &self,
        top: NamespaceId,
        command: RewindCommand,
    ) -> Result<T> {
        self.server
            .propose(self.server.partition_of(top), NamespaceCommand::Rewind(top, Box::new(command)))
            .await
    }

    fn group_of(&self, id: NamespaceId) -> Result<Arc<Group>> {
        self.server.group(self.server.partition_of(id))
    }
}
