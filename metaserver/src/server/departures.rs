//! The source's part in a move that one command cannot make (decision 0091): its leader drives the job.
//!
//! Owns: the order of the steps. Each can be repeated, so a new leader goes on from what the two partitions have stored.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use access::Privilege;
use chunk::manifest::Manifest;
use env::mutant::Mutant;
use env::time::{now, sleep};
use net::Caller;
use proto::comments::{CommentBody, Passage};
use proto::links::LinkScope;
use proto::moves::{
    AdvanceMove, ArrivalStep, CarriedRoute, CarryRoute, MoveCommand, MoveCursor, MoveOrder, MovePage,
    MoveProgress, StartMove,
};
use proto::replication::{ContentPolicy, Copies};
use raft::{Group, State};
use tracing::debug;
use tree::namespace::{self, DepartureRow, DepartureStage, MoveKey, References};
use types::{Error, ErrorKind, GcEpoch, InodeId, Millis, NamespaceId, Result, Scope, TenantId};

use super::arrivals::{self, command};
use super::core::Metaserver;
use super::keys::ClusterKeys;
use super::link_rows::collect_everywhere;
use super::revocations::Revoker;
use super::view::{may, permit};
use super::writes::of_caller;
use super::{guests, lapsed_locks, movers, remount, ties};
use crate::copier::Copier;
use crate::limits::{MOVE_STALL_TIME, NODE_WATCH_PERIOD};

/// Begins and runs departures.
#[derive(Debug)]
pub(super) struct Departures {
    server: Arc<Metaserver>,
    keys: Arc<ClusterKeys>,
    revoker: Arc<Revoker>,
    copier: Copier,
    /// The jobs that have a task here.
    running: Mutex<BTreeSet<MoveKey>>,
}

impl Departures {
    pub(super) fn new(
        server: Arc<Metaserver>,
        keys: Arc<ClusterKeys>,
        revoker: Arc<Revoker>,
        copier: Copier,
    ) -> Self {
        Self { server, keys, revoker, copier, running: Mutex::default() }
    }

    pub(super) async fn start(self: &Arc<Self>, node: &Caller, request: StartMove) -> Result<()> {
        let StartMove(source, number, order) = request;
        let (mover, id) = (movers::unpack(&self.server, node, &order.mover)?, (source, number));
        if self.job(id).await?.is_none() {
            let (caller, now) = (mover.clone(), self.server.env.clock.agreed());
            let judge = move |state: &State| judge(state, &caller, source, order, now);
            let order = self.server.read_newest(&self.group_of(source)?, judge).await?;
            lapsed_locks::end(&self.server, source).await;
            let begin = of_caller(&mover, command(id, MoveCommand::Begin(order)), true, None);
            let () = self.server.propose(self.server.partition_of(source), begin).await?;
        }
        self.attend(id);
        Ok(())
    }

    /// Gives every job a task, also one that another leader began.
    pub(super) async fn run(self: Arc<Self>) {
        while !self.server.is_retired() {
            sleep(NODE_WATCH_PERIOD).await;
            for group in self.server.led_trees() {
                let jobs = group.read(|state| namespace::list_departures(state)).unwrap_or_default();
                jobs.into_iter().for_each(|id| self.attend(id));
            }
            arrivals::drop_idle(&self.server).await;
        }
    }

    fn attend(self: &Arc<Self>, id: MoveKey) {
        if !self.running.lock().expect("lock poisoned").insert(id) {
            return;
        }
        let departures = self.clone();
        env::task::spawn(async move {
            if let Err(e) = Box::pin(departures.finish(id)).await {
                debug!(namespace = %id.0, "a move will be continued: {e}");
            }
            departures.running.lock().expect("lock poisoned").remove(&id);
        });
    }

    async fn finish(&self, id: MoveKey) -> Result<()> {
        while let Some(job) = self.job(id).await? {
            let next = match job.stage {
                DepartureStage::Copying => Box::pin(self.copy(id, Arc::new(job))).await?,
                DepartureStage::Forwarding(..) => MoveCommand::Forward,
                DepartureStage::Sharing(first) => {
                    let left = "it was moved, but not all of its links and members followed";
                    let error = match Box::pin(self.carry_routes(&job, first)).await {
                        Err(e) if e.is_transient() => return Err(e),
                        done => done.err().map(|e| Error::invalid(format!("{left}: {}", e.message()))),
                    };
                    let error = error.map(|e| e.because(types::reason::moved_without_shares()));
                    self.tell(&job, id, ArrivalStep::Close(error)).await?;
                    MoveCommand::End
                }
                DepartureStage::Kept => {
                    let error = Error::invalid(
                        "it was copied, but the original has changed meanwhile, and stays too",
                    );
                    let error = error.because(types::reason::move_interrupted());
                    self.tell(&job, id, ArrivalStep::Close(Some(error))).await?;
                    MoveCommand::End
                }
            };
            self.propose(id, next).await?;
        }
        Ok(())
    }

    /// Sends the rows until the target has decided, and returns what that means for the original.
    async fn copy(&self, id: MoveKey, job: Arc<DepartureRow>) -> Result<MoveCommand> {
        let mut step = Ok(ArrivalStep::Claim(job.cargo.clone()));
        loop {
            let told = match step {
                Ok(step) => self.tell(&job, id, step).await,
                Err(e) => Err(e),
            };
            let progress = match told {
                Err(e) if !e.is_transient() => self.tell(&job, id, ArrivalStep::Abort(e)).await?,
                progress => progress?,
            };
            step = match progress {
                MoveProgress::Gone => return Ok(MoveCommand::End),
                MoveProgress::Landed(first) => return Ok(MoveCommand::Remove(first)),
                MoveProgress::Copying { cursor: MoveCursor::End, first, .. } => {
                    if Mutant::MoveRemovesFirst.is_planted() {
                        self.propose(id, MoveCommand::Remove(first)).await?;
                    }
                    Ok(ArrivalStep::Land(job.cargo.bytes))
                }
                MoveProgress::Copying { cursor, fence, policy, .. } => {
                    Box::pin(self.page(&job, cursor, fence, policy)).await.map(ArrivalStep::Page)
                }
            };
        }
    }

    async fn page(
        &self,
        job: &Arc<DepartureRow>,
        from: MoveCursor,
        fence: GcEpoch,
        policy: ContentPolicy,
    ) -> Result<MovePage> {
        let (tenant, now) = (job.order.tenant, self.server.env.clock.agreed());
        let (own, cursor, keys) = (job.clone(), from.clone(), self.keys.clone());
        let read = move |state: &State| {
            namespace::read_cargo(state, &own, &cursor, (now, &|body| unquote(&keys, tenant, body)))
        };
        let (rows, next) = self.server.read_newest(&self.group_of(job.cargo.source)?, read).await?;
        let content = namespace::cargo_references(&rows)?;
        if content == References::default() {
            return Ok(MovePage { from, next, rows, fence: None });
        }
        // The copier of a namespace that may lag follows new versions, not moves.
        let copies = if policy == ContentPolicy::OneRegion { Copies::One } else { Copies::Two };
        self.pin(content, Scope::of(tenant), copies).await?;
        Ok(MovePage { from, next, rows, fence: Some(fence) })
    }

    /// Pins chunks as their receipts would. A cycle may have marked the target already, and come to the source only after
    /// the original is purged (I-GC).
    async fn pin(&self, content: References, scope: Scope, copies: Copies) -> Result<()> {
        let deadline = now() + MOVE_STALL_TIME;
        while !self.server.is_retired() {
            let cause = match self.copier.ensure(content.clone(), [scope].into(), Some(copies)).await {
                Ok(0) => return Ok(()),
                Ok(_) => "some of its content is lost, or in a region that is down".to_owned(),
                Err(e) => e.message().to_owned(),
            };
            if now() >= deadline {
                let error = Error::conflict(format!("it was not moved: {cause}"));
                return Err(error.because(types::reason::move_interrupted()));
            }
            sleep(NODE_WATCH_PERIOD).await;
        }
        Err(self.server.stopped())
    }

    /// Gives the copy the members and links of the original, as far as the mover may. A refusal stops nothing else, and the
    /// first one is returned.
    async fn carry_routes(&self, job: &DepartureRow, first: InodeId) -> Result<()> {
        let (server, source) = (&*self.server, job.cargo.source);
        let group = self.group_of(source)?;
        if !job.folders.is_empty() {
            self.revoker.fence_replicas(group.id()).await?;
        }
        let drive = server.read_newest(&group, move |state| namespace::link_origins(state, source)).await?;
        let links = collect_everywhere(server, drive.into_iter().map(LinkScope::Namespace).collect()).await?;
        let (copies, folders) = (first..InodeId(first.0 + job.cargo.count), job.folders.clone());
        let read = move |state: &State| {
            let (mut linked, mut shared) = (Vec::new(), Vec::new());
            for link in links {
                let copy =
                    namespace::forward_of(state, link.info.inode)?.filter(|copy| copies.contains(copy));
                linked.extend(copy.map(|copy| (link.info, copy)));
            }
            for id in folders {
                if let Some(copy) =
                    namespace::forward_of_folder(state, id)?.filter(|copy| copies.contains(copy))
                {
                    shared.push((id, copy, namespace::list_access(state, id)?.grants));
                }
            }
            Ok((linked, shared))
        };
        let ((linked, shared), mut refusals) = (server.read_newest(&group, read).await?, Vec::new());
        let mut targets = Vec::new();
        for (id, copy, grants) in shared.into_iter().filter(|_| job.order.may_share) {
            let grants = ties::in_force(server, id, grants).await?;
            if grants.is_empty() && linked.iter().all(|(_, item)| *item != copy) {
                continue;
            }
            match self.carry(job, CarriedRoute::Folder(copy, grants)).await? {
                Ok(new) => {
                    remount::follow_folder(server, job.order.tenant, id, new).await?;
                    targets.push((copy, new));
                }
                Err(e) => refusals.push(e),
            }
        }
        for (link, copy) in linked {
            let folder = targets.iter().find(|(root, _)| *root == copy).map(|(_, new)| *new);
            let Some(holder) = link.is_file.then_some(job.order.target).or(folder) else { continue };
            match self.carry(job, CarriedRoute::Link(link.id, holder, copy)).await? {
                // It has ended, or its maker may not share there, of which the mover was warned.
                Err(e) if !matches!(e.kind(), ErrorKind::Denied | ErrorKind::NotFound) => refusals.push(e),
                _ => {}
            }
        }
        refusals.into_iter().next().map_or(Ok(()), Err)
    }

    /// The inner error is a refusal.
    async fn carry(&self, job: &DepartureRow, route: CarriedRoute) -> Result<Result<NamespaceId>> {
        let slot = match &route {
            CarriedRoute::Folder(copy, _) => copy.slot(),
            CarriedRoute::Link(link, ..) => link.slot(),
        };
        match self.server.ask_slot(slot, &CarryRoute(job.order.mover.clone(), route)).await {
            Err(e) if e.is_transient() => Err(e),
            answer => Ok(answer),
        }
    }

    async fn tell(
        &self,
        job: &DepartureRow,
        (_, number): MoveKey,
        step: ArrivalStep,
    ) -> Result<MoveProgress> {
        self.server.ask_slot(job.order.target.slot(), &AdvanceMove(job.order.target, number, step)).await
    }

    async fn job(&self, id: MoveKey) -> Result<Option<DepartureRow>> {
        self.server
            .read_newest(&self.group_of(id.0)?, move |state| namespace::find_departure(state, id))
            .await
    }

    async fn propose(&self, id: MoveKey, step: MoveCommand) -> Result<()> {
        self.server.propose(self.server.partition_of(id.0), command(id, step)).await
    }

    fn group_of(&self, id: NamespaceId) -> Result<Arc<Group>> {
        self.server.group(self.server.partition_of(id))
    }
}

/// Checks the mover's rights at the source, and whether they may take the members of its shared folders along.
fn judge(state: &State, mover: &Caller, id: NamespaceId, order: MoveOrder, now: Millis) -> Result<MoveOrder> {
    permit(state, mover, id, &namespace::head(state, id)?, Privilege::Edit, now)?.allowed?;
    if guests::link_of(mover).is_some_and(|link| link.is_file) {
        return Err(Error::denied("you may only save new versions of this file"));
    }
    let mut may_share = order.may_share;
    for folder in namespace::carried_folders(state, id, &order.path)? {
        if !namespace::list_access(state, folder.id)?.grants.is_empty() {
            may_share &= may(state, mover, folder.id, Privilege::Manage, now)?;
        }
    }
    Ok(MoveOrder { may_share, ..order })
}

fn unquote(keys: &ClusterKeys, tenant: TenantId, sealed: Manifest) -> Result<Manifest> {
    let mut body: CommentBody = proto::decode(&keys.open_salted(sealed)?)?;
    body.passage = body.passage.map(|_| Passage::default());
    keys.seal_salted(&proto::encode(&body), tenant)
}
