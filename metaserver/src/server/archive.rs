//! The metaserver's side of the archive: it keeps the settings, runs the archiver on the root leader, and lets it read
//! each partition's log (decision 0054).

use std::sync::Arc;

use access::{Action, acting_node, authorize};
use bytes::Bytes;
use futures::future::try_join_all;
use net::{Caller, Request};
use proto::archive::{
    ArchiveChange, ArchiveLedger, ArchivePlace, ArchiveRetention, ArchiveSet, ArchiveStatus, ArchiveTask,
    CheckArchive, ControlArchive, EndRehearsal, FetchArchived, FetchRestores, ListReferences, LogCursor,
    LogRead, ReadLog, ReferencePage, RestoreList, SetArchive,
};
use proto::command::RootCommand;
use proto::map::{ROOT, Role};
use proto::upkeep::{
    ArchiveChunks, ChunksArchived, DelegateTask, PartWritten, PartitionRefilled, PruneArchive, PruneStepDone,
    RefillPartition, TaskOutcome, WriteBackupPart,
};
use raft::{CommandRun, LogPosition};
use tree::{namespace, root};
use types::limits::GC_ROW_COUNT;
use types::{Error, Result};

use super::audit::AuditLog;
use super::core::Metaserver;
use super::keys::ClusterKeys;
use crate::limits::{ARCHIVE_CHECK_TIMEOUT, NODE_WATCH_PERIOD};
use crate::links::Archives;

/// Serves the requests of [`proto::archive`].
#[derive(Debug)]
pub(super) struct ArchiveKeeper {
    server: Arc<Metaserver>,
    audit_log: Arc<AuditLog>,
    keys: Arc<ClusterKeys>,
    archives: Option<Arc<dyn Archives>>,
}

impl ArchiveKeeper {
    pub(super) fn new(
        server: Arc<Metaserver>,
        audit_log: Arc<AuditLog>,
        keys: Arc<ClusterKeys>,
        archives: Option<Arc<dyn Archives>>,
    ) -> Self {
        Self { server, audit_log, keys, archives }
    }

    /// Runs the archiver while this node leads the root partition, and starts it anew when the settings change.
    pub(super) async fn run(self: Arc<Self>) {
        let Some(archives) = &self.archives else { return };
        while !self.server.is_retired() {
            self.remember_target().await;
            archives.follow(self.ledger_if_leader().ok().filter(|_| self.archives().is_ok()).as_ref());
            env::time::sleep(NODE_WATCH_PERIOD).await;
        }
        archives.follow(None);
    }

    async fn remember_target(&self) {
        let replica = self.server.root().ok().filter(|root| root.applied() > 0);
        let ledger = replica.and_then(|root| root.read(|state| root::archive_ledger(state)).ok());
        if let Some((archives, ledger)) = self.archives.as_ref().zip(ledger) {
            archives.remember(ledger.target.map(|(place, _)| place)).await;
        }
    }

    fn ledger_if_leader(&self) -> Result<ArchiveLedger> {
        self.server.require_root_leader()?;
        self.server.root()?.read(|state| root::archive_ledger(state))
    }

    /// The archive's state; `StaleEpoch` unless this node leads the root partition.
    pub(super) fn status(&self) -> Result<ArchiveStatus> {
        let (ledger, archives) = (self.ledger_if_leader()?, self.archives()?);
        archives.follow(Some(&ledger));
        let ArchiveLedger { target, source, drills } = ledger;
        let passed = drills.iter().rfind(|drill| drill.problem.is_none());
        Ok(ArchiveStatus {
            target: target.map(|(place, retention)| (place.location, retention)),
            source: source.map(|place| place.location),
            drill_age_ms: passed.map(|drill| self.server.env.clock.agreed().since(drill.started)),
            drills,
            progress: archives.progress(),
        })
    }

    pub(super) async fn control_archive(
        &self,
        caller: &Caller,
        request: ControlArchive,
    ) -> Result<ArchiveStatus> {
        // Members of the administrators' group may view the status; the rest needs an administrator's certificate.
        let session = caller.pass.as_deref().filter(|_| request == ControlArchive::Show);
        // A node runs a drill when it doubts its own deletions.
        let is_for_drill = matches!(
            request,
            ControlArchive::Show | ControlArchive::Start(_, ArchiveTask::Drill { is_full: false })
        );
        let is_node = authorize(&caller.identity, Action::ActAsNode).is_ok();
        if !(is_node && is_for_drill) {
            authorize((&caller.identity, session), Action::AdministerCluster)?;
        }
        self.server.root()?.linearize().await?;
        match request {
            ControlArchive::Show if session.is_some() || is_node => {}
            ControlArchive::Show => self.archives()?.note_waiting(),
            ControlArchive::Off => {
                if self.archives()?.is_restore_stuck() {
                    self.change(caller, ("archive.give-up", String::new()), ArchiveChange::Refilled).await?;
                }
                self.change(caller, ("archive.off", String::new()), ArchiveChange::Target(None)).await?;
            }
            ControlArchive::Start(id, task) => {
                self.archives()?.follow(Some(&self.ledger_if_leader()?));
                // A command that waits for its turn asks again and again, and must not fill the audit log.
                if self.archives()?.admit(id)? {
                    let what = match &task {
                        ArchiveTask::Drill { .. } => ("archive.drill", String::new()),
                        ArchiveTask::Recover { namespace, path, .. } => {
                            ("archive.recover", format!("id:{namespace} {path}"))
                        }
                    };
                    self.audit_log.note_ahead(caller, what).await?;
                    self.archives()?.start(id, task)?;
                }
            }
        }
        self.status()
    }

    /// Any meta node may lead later, so each has to reach the archive.
    pub(super) async fn set_archive(&self, caller: &Caller, request: SetArchive) -> Result<ArchiveSet> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        self.server.root()?.linearize().await?;
        if self.server.root()?.read(|state| root::is_rehearsal(state))? {
            return Err(Error::conflict(
                "a rehearsal writes to no archive: see `cloudsync admin archive end-rehearsal`",
            ));
        }
        let (place, retention) =
            match self.archives()?.prepare(&request, self.retention_at(&request.location)?).await? {
                Ok(target) => target,
                Err(dropped) => return Ok(ArchiveSet { dropped }),
            };
        let (map, request) = (self.server.map(), Request::of(&CheckArchive(place.clone()), Bytes::new()));
        let nodes = map.nodes.iter().filter(|(_, node)| node.up && node.roles.contains(&Role::Meta));
        let check = |id| {
            let reply = self.server.links.call_node(id, request.clone(), ARCHIVE_CHECK_TIMEOUT);
            async move {
                reply.await.map_err(|e| Error::invalid(format!("node {id} cannot use it: {}", e.message())))
            }
        };
        try_join_all(Vec::from_iter(nodes.map(|(id, _)| check(*id)))).await?;
        self.change(
            caller,
            ("archive.set", place.location.clone()),
            ArchiveChange::Target(Some((place, retention))),
        )
        .await
        .map(|()| ArchiveSet::default())
    }

    /// The cluster's retention, if it writes to this location.
    fn retention_at(&self, location: &str) -> Result<Option<ArchiveRetention>> {
        Ok(self
            .ledger_if_leader()?
            .target
            .filter(|(place, _)| place.location == location)
            .map(|(_, retention)| retention))
    }

    pub(super) async fn fetch_restores(&self, caller: &Caller, _: FetchRestores) -> Result<RestoreList> {
        authorize(&caller.identity, Action::ViewCluster)?;
        self.server.read_newest(&self.server.root()?, |state| root::restores(state)).await
    }

    pub(super) async fn end_rehearsal(&self, caller: &Caller, _: EndRehearsal) -> Result<()> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        self.change(caller, ("archive.end-rehearsal", String::new()), ArchiveChange::EndRehearsal).await
    }

    async fn change(&self, caller: &Caller, what: (&str, String), change: ArchiveChange) -> Result<()> {
        let () = self.audit_log.commit_root(caller, what, RootCommand::Archive(change)).await?;
        self.remember_target().await;
        Ok(())
    }

    pub(super) async fn check_archive(
        &self,
        caller: &Caller,
        CheckArchive(place): CheckArchive,
    ) -> Result<()> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        self.archives()?.check(&place).await
    }

    pub(super) async fn change_archive(&self, caller: &Caller, change: ArchiveChange) -> Result<()> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        self.server.propose(ROOT, RootCommand::Archive(change)).await
    }

    /// Also serves a chunk whose shards are lost.
    pub(super) async fn fetch_archived(
        &self,
        caller: &Caller,
        request: FetchArchived,
    ) -> Result<((), Bytes)> {
        self.server.require_block_node(acting_node(&caller.identity)?)?;
        let ArchiveLedger { target, source, .. } =
            self.server.root()?.read(|state| root::archive_ledger(state))?;
        let place: Option<ArchivePlace> = source.or(target.map(|(place, _)| place));
        let place = place.ok_or_else(|| Error::not_found("the cluster has no archive"))?;
        Ok(((), self.archives()?.fetch_chunk(&place, request.0).await?))
    }

    pub(super) async fn read_log(
        &self,
        caller: &Caller,
        ReadLog { partition, after }: ReadLog,
    ) -> Result<LogRead> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        let group = self.server.group(partition)?;
        group.linearize().await?;
        let applied = group.applied_position();
        let after = after.map(|LogCursor { term, entry, commands }| LogPosition { term, entry, commands });
        let run = match after {
            Some(after) if after == applied => Some(CommandRun { commands: Vec::new(), end: after }),
            Some(after) => self.server.readers.run(move || group.commands_between(after, applied)).await?,
            None => None,
        };
        let end @ LogPosition { term, entry, commands } = run.as_ref().map_or(applied, |run| run.end);
        Ok(LogRead {
            commands: run.map(|run| run.commands),
            cursor: LogCursor { term, entry, commands },
            more: end != applied,
        })
    }

    pub(super) async fn list_references(
        &self,
        caller: &Caller,
        request: ListReferences,
    ) -> Result<ReferencePage> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        let (group, from) = (self.server.tree_group(request.partition)?, request.from);
        let destroyed = Vec::from_iter(self.keys.unlocked()?.destroyed.iter().map(|(_, tenant)| *tenant));
        self.server
            .read_newest(&group, move |state| {
                namespace::list_slot_references(state, &from, GC_ROW_COUNT, &destroyed)
            })
            .await
    }

    pub(super) async fn write_backup_part(
        &self,
        caller: &Caller,
        request: WriteBackupPart,
    ) -> Result<PartWritten> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        self.archives()?.write_part(request).await
    }

    pub(super) async fn archive_chunks(
        &self,
        caller: &Caller,
        request: ArchiveChunks,
    ) -> Result<ChunksArchived> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        self.archives()?.copy_chunks(request).await
    }

    pub(super) async fn refill_partition(
        &self,
        caller: &Caller,
        request: RefillPartition,
    ) -> Result<PartitionRefilled> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        self.archives()?.refill(request).await
    }

    pub(super) async fn prune_archive(
        &self,
        caller: &Caller,
        request: PruneArchive,
    ) -> Result<PruneStepDone> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        self.archives()?.prune(request).await
    }

    pub(super) async fn delegate_task(
        &self,
        caller: &Caller,
        request: DelegateTask,
    ) -> Result<Option<Result<TaskOutcome>>> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        self.archives()?.take_task(request).await
    }

    fn archives(&self) -> Result<&dyn Archives> {
        // Opening the ring tells which unlock key applies.
        self.keys.unlocked()?;
        self.archives.as_deref().ok_or_else(|| Error::not_found("this node has no access to archives"))
    }
}
