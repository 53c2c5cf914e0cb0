//! Enforces retention for old versions, the trash, journals and the audit log. Each partition's leader purges expired data
//! in small batches. Also handles requests for policies and holds.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use access::{Action, Privilege, authorize};
use net::Caller;
use proto::archive::ControlArchive;
use proto::audit_chain::{AUDIT_KEEP_TIME, AUDIT_YOUNG_COUNT_MAX};
use proto::command::{NamespaceCommand, RootCommand};
use proto::map::ROOT;
use proto::retention::{
    FetchClusterRetention, FetchRetention, ListPins, PinList, PreviewMark, PreviewRetention, Purge, Purged,
    Retention, RetentionCommand, RetentionFound, RetentionPreview, SetClusterRetention, SetRetention,
};
use raft::{Group, State};
use tracing::{debug, info, warn};
use tree::namespace::{self, RetentionScanParams};
use tree::root;
use types::limits::PURGE_COUNT_MAX;
use types::{Millis, NamespaceId, Result, Seq};

use super::audit::AuditLog;
use super::core::Metaserver;
use super::protection::Protector;
use crate::limits::{ERASE_ROW_COUNT, EXPIRY_PAUSE, EXPIRY_SCAN_COUNT, NODE_WATCH_PERIOD};

/// Manages retention policies and removes versions and trash that have outlived them.
#[derive(Debug)]
pub(super) struct Pruner {
    server: Arc<Metaserver>,
    audit_log: Arc<AuditLog>,
    protector: Arc<Protector>,
    expiry_day: Duration,
    /// Set while rows of purged data may remain.
    has_purged: AtomicBool,
}

impl Pruner {
    pub(super) fn new(
        server: Arc<Metaserver>,
        audit_log: Arc<AuditLog>,
        protector: Arc<Protector>,
        expiry_day: Duration,
    ) -> Self {
        Self { server, audit_log, protector, expiry_day, has_purged: AtomicBool::new(true) }
    }

    /// Erases the rows of namespaces that were just destroyed, and then what they had hidden.
    pub(super) fn erase_soon(&self) {
        self.has_purged.store(true, Ordering::Relaxed);
        self.protector.wants_release.store(true, Ordering::Relaxed);
    }

    /// Purges expired data several times a day, while the clock is trusted.
    pub(super) async fn retain(self: Arc<Self>) {
        let period = self.expiry_day / EXPIRY_SCAN_COUNT;
        let (mut clock_trust, mut last_check) =
            (self.server.clock_trust(self.expiry_day), self.server.env.clock.boot());
        while !self.server.is_retired() {
            // Sleep in short steps, so that a retired server releases its store promptly.
            env::time::sleep(NODE_WATCH_PERIOD).await;
            let wants_release = self.protector.wants_release.swap(false, Ordering::Relaxed);
            if self.has_purged.swap(false, Ordering::Relaxed) || wants_release {
                self.erase_purged(wants_release).await;
            }
            if let Err(e) = self.shed_audit().await {
                debug!("the audit log will be shortened later: {e}");
            }
            let now = self.server.clocks();
            if now.0.saturating_sub(last_check) < period {
                continue;
            }
            last_check = now.0;
            if !clock_trust.sample(now, period) {
                info!(
                    "the clock jumped, or this node was off for a long time: purging of old versions and the trash is suspended"
                );
                continue;
            }
            for group in self.server.led_trees() {
                if let Err(e) = self.retain_in(&group).await {
                    warn!(partition = %group.id(), "could not finish applying retention, trying again: {e}");
                }
            }
        }
    }

    async fn retain_in(&self, group: &Arc<Group>) -> Result<()> {
        let terms = self.terms().await?;
        self.thin_versions(group, terms).await?;
        self.clear_namespaces(group, terms).await?;
        self.protector.release(group, Some(terms.now)).await?;
        self.erase_in(group).await?;
        self.trim_audit(group, terms.now).await
    }

    /// Drops the old audit events that the archive keeps. Without one, they stay.
    async fn trim_audit(&self, group: &Group, now: Millis) -> Result<()> {
        let has_surplus = |until| group.read(|state| namespace::has_audit_surplus(state, until));
        let old = Millis(now.0.saturating_sub(AUDIT_KEEP_TIME.as_millis() as u64));
        if !has_surplus(old)? {
            return Ok(());
        }
        let archive = self.server.ask_partition(ROOT, &ControlArchive::Show).await?;
        let Some(until) = archive.audit_kept_until().map(|until| until.min(old)) else { return Ok(()) };
        while has_surplus(until)? {
            let () = self.server.propose(group.id(), NamespaceCommand::TrimAudit(until)).await?;
            env::time::sleep(EXPIRY_PAUSE).await;
        }
        Ok(())
    }

    /// Drops the oldest events of an enormous audit log, archived or not, rather than let it stop all writes.
    async fn shed_audit(&self) -> Result<()> {
        if self.server.host.scarce_room().is_none() {
            return Ok(());
        }
        for group in self.server.led_trees() {
            let count = || group.read(|state| namespace::count_audit_events(state));
            let before = count()?;
            while count()? > AUDIT_YOUNG_COUNT_MAX && !self.server.is_retired() {
                let () =
                    self.server.propose(group.id(), NamespaceCommand::TrimAudit(Millis(u64::MAX))).await?;
            }
            if before > AUDIT_YOUNG_COUNT_MAX {
                warn!(partition = %group.id(), before, "the metadata disk is nearly full, so the oldest audit entries were dropped");
            }
        }
        Ok(())
    }

    /// Erases purged rows promptly, since a user may be waiting for the space.
    async fn erase_purged(&self, wants_release: bool) {
        for group in self.server.led_trees() {
            let erase = async {
                if wants_release {
                    self.erase_in(&group).await?;
                    self.protector.release(&group, None).await?;
                }
                self.erase_in(&group).await
            };
            if let Err(e) = erase.await {
                warn!(partition = %group.id(), "erasing purged rows will be retried: {e}");
            }
        }
    }

    /// Erases purged rows in small batches.
    async fn erase_in(&self, group: &Arc<Group>) -> Result<()> {
        while let Some(slot) = self.server.read(group, |state| namespace::next_slot_to_erase(state)).await? {
            let command = RetentionCommand::Erase { slot, count: ERASE_ROW_COUNT };
            let _: Purged = self.server.propose(group.id(), NamespaceCommand::Retention(command)).await?;
            env::time::sleep(EXPIRY_PAUSE).await;
        }
        Ok(())
    }

    /// The parameters of a retention scan.
    async fn terms(&self) -> Result<RetentionScanParams> {
        let cluster = self.server.ask_partition(ROOT, &FetchClusterRetention {}).await?;
        let (now, day_ms) = (self.server.env.clock.agreed(), self.expiry_day.as_millis() as u64);
        let window_ms = self.protector.settings().await?.window_at(now);
        Ok(RetentionScanParams { cluster, only: None, instead: None, now, day_ms, window_ms })
    }

    async fn thin_versions(&self, group: &Arc<Group>, terms: RetentionScanParams) -> Result<()> {
        let mut after = None;
        loop {
            let began = env::time::now();
            let aged =
                self.server.read(group, move |state| namespace::old_versions(state, &terms, after)).await?;
            if aged.next.is_some() {
                jobs::rest(began).await;
            }
            for same_namespace in aged.items.chunk_by(|(a, _), (b, _)| a == b) {
                for part in same_namespace.chunks(PURGE_COUNT_MAX) {
                    let items = part.iter().map(|(_, item)| *item).collect();
                    self.purge_permanently(group, RetentionCommand::Purge { namespace: part[0].0, items })
                        .await?;
                }
            }
            if aged.next.is_none() {
                return Ok(());
            }
            after = aged.next;
        }
    }

    /// Expires trash entries, journal records and deleted namespaces.
    async fn clear_namespaces(&self, group: &Arc<Group>, terms: RetentionScanParams) -> Result<()> {
        let (mut after, mut before) = (None, Vec::new());
        loop {
            let began = env::time::now();
            let (commands, next) =
                self.server.read(group, move |state| namespace::overdue(state, &terms, after)).await?;
            // Repeat while there is more, unless the commands were rejected.
            if commands.is_empty() || commands == before {
                if next.is_none() {
                    return Ok(());
                }
                after = next;
                jobs::rest(began).await;
                continue;
            }
            for command in &commands {
                self.purge_permanently(group, command.clone()).await?;
            }
            before = commands;
        }
    }

    /// Concurrently changed items are rejected and revisited in the next scan.
    async fn purge_permanently(&self, group: &Group, command: RetentionCommand) -> Result<()> {
        match self.server.propose::<_, Purged>(group.id(), NamespaceCommand::Retention(command)).await {
            Err(e) if e.is_transient() => return Err(e),
            Err(e) => debug!(partition = %group.id(), "a purge was rejected: {e}"),
            Ok(_) => {}
        }
        // Leave the disk to other work.
        env::time::sleep(EXPIRY_PAUSE).await;
        Ok(())
    }

    pub(super) async fn fetch_retention(
        &self,
        caller: &Caller,
        request: FetchRetention,
    ) -> Result<RetentionFound> {
        let namespace = request.namespace;
        self.server.authorize_newest(caller, namespace, Privilege::See).await?;
        let group = self.server.group(self.server.partition_of(namespace))?;
        let read = move |state: &State| namespace::retention(state, namespace);
        let (own, is_held) = self.server.read_newest(&group, read).await?;
        Ok(RetentionFound { own, is_held, cluster: self.terms().await?.cluster })
    }

    pub(super) async fn set_retention(&self, caller: &Caller, request: SetRetention) -> Result<()> {
        let SetRetention { namespace, change } = request;
        let command = RetentionCommand::Set { namespace, change };
        self.change_retention(caller, namespace, command, "retention.set").await.map(drop)
    }

    pub(super) async fn purge(&self, caller: &Caller, request: Purge) -> Result<Purged> {
        let Purge { namespace, items } = request;
        let command = RetentionCommand::Purge { namespace, items };
        let purged = self.change_retention(caller, namespace, command, "retention.purge").await?;
        self.has_purged.store(true, Ordering::Relaxed);
        Ok(purged)
    }

    async fn change_retention(
        &self,
        caller: &Caller,
        namespace: NamespaceId,
        command: RetentionCommand,
        action: &str,
    ) -> Result<Purged> {
        self.server.authorize_newest(caller, namespace, Privilege::Manage).await?;
        let command = super::accessors::limit(
            super::accessors::of_caller(caller),
            NamespaceCommand::Retention(command),
        );
        self.audit_log.commit(caller, (action, format!("id:{namespace}")), namespace.slot(), command).await
    }

    pub(super) async fn fetch_cluster_retention(
        &self,
        caller: &Caller,
        _: FetchClusterRetention,
    ) -> Result<Retention> {
        authorize(caller.who(), Action::ViewCluster)?;
        self.server.read_newest(&self.server.root()?, |state: &State| root::retention(state)).await
    }

    pub(super) async fn set_cluster_retention(
        &self,
        caller: &Caller,
        request: SetClusterRetention,
    ) -> Result<()> {
        authorize(caller.who(), Action::AdministerCluster)?;
        let command = RootCommand::SetRetention(request.retention);
        self.audit_log.commit_root(caller, ("retention.set", "cluster".to_owned()), command).await
    }

    /// Previews one page of what a policy would purge now.
    pub(super) async fn preview_retention(
        &self,
        caller: &Caller,
        request: PreviewRetention,
    ) -> Result<RetentionPreview> {
        let PreviewRetention { namespace, retention, after } = request;
        self.server.authorize_newest(caller, namespace, Privilege::Manage).await?;
        retention.map_or(Ok(()), |retention| retention.check())?;
        let group = self.server.group(self.server.partition_of(namespace))?;
        let terms = RetentionScanParams { only: Some(namespace), instead: retention, ..self.terms().await? };
        self.server.read(&group, move |state| preview(state, &terms, namespace, after)).await
    }

    pub(super) async fn list_pins(&self, caller: &Caller, request: ListPins) -> Result<PinList> {
        let ListPins { view, path } = request;
        let list = move |state: &State, _| namespace::list_pins(state, view.namespace, &path);
        self.server.ask_namespace(caller, Privilege::See, view, list).await
    }
}

fn preview(
    state: &State,
    terms: &RetentionScanParams,
    namespace: NamespaceId,
    after: Option<PreviewMark>,
) -> Result<RetentionPreview> {
    let file = match after {
        None => None,
        Some(PreviewMark::Files(Some(file))) => Some(file),
        Some(PreviewMark::Files(None)) => return preview_trash(state, terms, namespace, None),
        Some(PreviewMark::Trash(seq)) => return preview_trash(state, terms, namespace, Some(seq)),
    };
    let aged = namespace::old_versions(state, terms, file)?;
    let next = Some(PreviewMark::Files(aged.next));
    let (versions, files, bytes) = (aged.items.len() as u64, aged.file_count, aged.bytes);
    Ok(RetentionPreview { versions, files, bytes, removed: 0, next })
}

fn preview_trash(
    state: &State,
    terms: &RetentionScanParams,
    namespace: NamespaceId,
    after: Option<Seq>,
) -> Result<RetentionPreview> {
    let old = namespace::expired_trash(state, terms, namespace, after)?;
    let next = old.last().map(|seq| PreviewMark::Trash(*seq));
    Ok(RetentionPreview { removed: old.len() as u64, next, ..RetentionPreview::default() })
}
