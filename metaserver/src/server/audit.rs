//! The audit log: how callers are named in it, and how a change gets its entry (I-AUDIT).

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use access::{Action, acting_node, authorize};
use env::time::Instant;
use net::Caller;
use proto::audit::{Actor, AuditMatches, DeliverAudit, NoteReads, Remember, SearchAudit};
use proto::audit_chain::{ChainPage, FetchAuditChain};
use proto::command::{NamespaceCommand, RootCommand};
use proto::map::ROOT;
use proto::objects::{BucketChange, Versioning};
use proto::people::PeopleChange;
use raft::State;
use serde::de::DeserializeOwned;
use tracing::debug;
use tree::{namespace, root};
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{NamespaceId, PartitionId, Result, Slot};

use super::core::Metaserver;
use crate::limits::{AUDIT_LOOK_COUNT_MAX, AUDIT_LOOK_PERIOD, NODE_WATCH_PERIOD};

/// The entry that a command of the root is committed with, if any.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct RootEntry(Option<Box<Remember>>);

impl RootEntry {
    pub(super) fn of(caller: &Caller, what: (&str, String)) -> Self {
        Self(Some(entry(caller, what)))
    }

    pub(super) fn with(self, command: RootCommand) -> RootCommand {
        match self.0 {
            Some(entry) => RootCommand::Audited(entry, Some(Box::new(command))),
            None => command,
        }
    }
}

/// Records and lists audit events.
#[derive(Debug)]
pub(super) struct AuditLog {
    server: Arc<Metaserver>,
    /// When each reader last had a look at each target recorded.
    looks: Mutex<BTreeMap<(String, String), Instant>>,
    /// Held while the root's events go to the log, so that they keep their order.
    delivering: tokio::sync::Mutex<()>,
}

impl AuditLog {
    pub(super) fn new(server: Arc<Metaserver>) -> Self {
        Self { server, looks: Mutex::default(), delivering: tokio::sync::Mutex::default() }
    }

    /// Joins a command to its entry.
    pub(super) fn audited(
        caller: &Caller,
        what: (&str, String),
        command: NamespaceCommand,
    ) -> NamespaceCommand {
        NamespaceCommand::Audited(entry(caller, what), Box::new(command))
    }

    /// Commits a command for a slot with its entry.
    pub(super) async fn commit<T: DeserializeOwned>(
        &self,
        caller: &Caller,
        what: (&str, String),
        slot: Slot,
        command: NamespaceCommand,
    ) -> Result<T> {
        let command = Self::audited(caller, what, command);
        let partition = self.server.map().tree_partition(slot);
        self.server.propose(partition, command).await
    }

    /// Commits changes to a bucket, with an entry that names them. The values of settings are left out.
    pub(super) async fn change_bucket(
        &self,
        caller: &Caller,
        id: NamespaceId,
        changes: Vec<BucketChange>,
    ) -> Result<()> {
        let describe = |change: &BucketChange| match change {
            BucketChange::Versioning(Versioning::On) => "versioning on".to_owned(),
            BucketChange::Versioning(Versioning::Suspended) => "versioning suspended".to_owned(),
            BucketChange::Versioning(Versioning::Never) => "versioning off".to_owned(),
            BucketChange::Lockable => "Object Lock on".to_owned(),
            BucketChange::Set(name, Some(_)) => format!("{name} set"),
            BucketChange::Set(name, None) => format!("{name} removed"),
        };
        let partition = self.server.partition_of(id);
        let label = self.server.group(partition)?.read(|state| namespace::label_of_namespace(state, id))?;
        let target = format!("id:{id} {label}: {}", Vec::from_iter(changes.iter().map(describe)).join(", "));
        let command = NamespaceCommand::ChangeBucket { namespace: id, changes };
        self.commit(caller, ("bucket.change", target), id.slot(), command).await
    }

    /// Commits a command of the root with its entry.
    pub(super) async fn commit_root<T: DeserializeOwned>(
        &self,
        caller: &Caller,
        what: (&str, String),
        command: RootCommand,
    ) -> Result<T> {
        self.server.propose(ROOT, RootEntry::of(caller, what).with(command)).await
    }

    /// Commits the entry of something that the root's leader is about to do without a command.
    pub(super) async fn note_ahead(&self, caller: &Caller, what: (&str, String)) -> Result<()> {
        self.server.propose(ROOT, RootCommand::Audited(entry(caller, what), None)).await
    }

    /// Brings the root's events to the audit log, while this node leads the root partition.
    pub(super) async fn run(self: Arc<Self>) {
        while !self.server.is_retired() {
            self.deliver_for(LEADER_ATTEMPT_TIMEOUT * 2).await;
            env::time::sleep(NODE_WATCH_PERIOD).await;
        }
    }

    /// Delivers as many as the time allows. Each stays queued until the log has it.
    pub(super) async fn deliver_for(&self, time: Duration) {
        if self.server.host.group(ROOT).is_some_and(|root| root.is_leader())
            && let Ok(Err(e)) = env::time::timeout(time, self.deliver()).await
        {
            debug!("audit events will be delivered later: {e}");
        }
    }

    async fn deliver(&self) -> Result<()> {
        let (_one, group) = (self.delivering.lock().await, self.server.root()?);
        while let Some((number, event)) = group.read(|state| root::next_audit_event(state))? {
            self.server.ask_slot(Slot::default(), &DeliverAudit(number, event)).await?;
            let () = self.server.propose(ROOT, RootCommand::AuditDelivered(number)).await?;
        }
        Ok(())
    }

    pub(super) async fn deliver_audit(
        &self,
        caller: &Caller,
        DeliverAudit(number, event): DeliverAudit,
    ) -> Result<()> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        let partition = self.server.map().tree_partition(Slot::default());
        self.server.propose(partition, NamespaceCommand::DeliverAudit(number, Box::new(event))).await
    }

    /// Whether the caller's reads in a partition are audited. Those of a node that acts for nobody are not: it
    /// indexes and saves for everybody.
    pub(super) fn audits_reads(&self, caller: &Caller, partition: PartitionId) -> Result<bool> {
        let rules = self.server.group(partition)?.read(|state| namespace::partition_rules(state))?;
        Ok(rules.audits_reads && (caller.acts_for.is_some() || acting_node(&caller.identity).is_err()))
    }

    /// Commits an event for each name and detail that `reads` returns, if reads are audited. No content may be returned
    /// unless this succeeds (I-AUDIT).
    pub(super) async fn note_reads(
        &self,
        caller: &Caller,
        (id, action): (NamespaceId, &str),
        reads: impl FnOnce(&State) -> Vec<(String, String)>,
    ) -> Result<()> {
        let partition = self.server.partition_of(id);
        if !self.audits_reads(caller, partition)? {
            return Ok(());
        }
        let reads = self.server.group(partition)?.read(|state| Ok(reads(state)))?;
        let device = caller.pass.as_ref().map(|pass| format!(" device {}", pass.device)).unwrap_or_default();
        let describe = |(name, detail): (String, String)| {
            (format!("id:{id} {name}"), format!("{detail}{device}").trim().to_owned())
        };
        let (actor, reads) =
            (Actor { who: author(caller), ..actor(caller) }, Vec::from_iter(reads.into_iter().map(describe)));
        if reads.is_empty() {
            return Ok(());
        }
        let noted = self
            .server
            .ask_partition(partition, &NoteReads { partition, actor, action: action.to_owned(), reads })
            .await;
        noted.map_err(|e| e.context("reads are audited, and this one could not be recorded"))
    }

    /// Like [`AuditLog::note_reads`], for previews and checks, which pages repeat all the time.
    pub(super) async fn note_looks(
        &self,
        caller: &Caller,
        (id, action): (NamespaceId, &str),
        mut names: Vec<String>,
    ) -> Result<()> {
        if !self.audits_reads(caller, self.server.partition_of(id))? {
            return Ok(());
        }
        let key = |name: &String| (author(caller), format!("{action} {id} {name}"));
        names.retain(|name| !self.has_noted(&key(name)));
        self.note_reads(caller, (id, action), |_| {
            names.iter().map(|name| (name.clone(), String::new())).collect()
        })
        .await?;
        self.remember(names.iter().map(key));
        Ok(())
    }

    /// Commits an event before anybody but a node gets a partition's rows, which include the hashes of passwords.
    pub(super) async fn note_backup(
        &self,
        caller: &Caller,
        (backup, copied): (u64, PartitionId),
    ) -> Result<()> {
        let key = (author(caller), format!("backup {backup} {copied}"));
        if acting_node(&caller.identity).is_ok() || self.has_noted(&key) {
            return Ok(());
        }
        let (partition, actor) = (self.server.map().tree_partition(Slot::default()), actor(caller));
        let (action, reads) =
            ("backup.read".to_owned(), vec![(format!("partition {copied}"), String::new())]);
        let noted =
            self.server.ask_partition(partition, &NoteReads { partition, actor, action, reads }).await;
        noted.map_err(|e| e.context("a backup is audited, and this one could not be recorded"))?;
        self.remember([key]);
        Ok(())
    }

    fn has_noted(&self, look: &(String, String)) -> bool {
        self.looks.lock().expect("lock poisoned").get(look).is_some_and(|at| at.elapsed() < AUDIT_LOOK_PERIOD)
    }

    fn remember(&self, noted: impl IntoIterator<Item = (String, String)>) {
        let mut looks = self.looks.lock().expect("lock poisoned");
        if looks.len() >= AUDIT_LOOK_COUNT_MAX {
            looks.clear();
        }
        looks.extend(noted.into_iter().map(|look| (look, env::time::now())));
    }

    pub(super) async fn record_reads(&self, caller: &Caller, request: NoteReads) -> Result<()> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        let NoteReads { partition, actor, action, reads } = request;
        self.server.tree_group(partition)?;
        self.server.change_people(partition, actor, PeopleChange::NoteReads(action, reads)).await.map(drop)
    }

    pub(super) async fn fetch_audit_chain(
        &self,
        caller: &Caller,
        request: FetchAuditChain,
    ) -> Result<ChainPage> {
        authorize(caller.who(), Action::AdministerCluster)?;
        let group = self.server.tree_group(request.partition)?;
        self.server.read_newest(&group, move |state| namespace::fetch_audit_chain(state, request.from)).await
    }

    pub(super) async fn search(&self, caller: &Caller, request: SearchAudit) -> Result<AuditMatches> {
        authorize(caller.who(), Action::AdministerCluster)?;
        let group = self.server.tree_group(request.partition)?;
        self.server.read_newest(&group, move |state| namespace::search_audit(state, &request)).await
    }
}

fn entry(caller: &Caller, (action, target): (&str, String)) -> Box<Remember> {
    Box::new(Remember { actor: actor(caller), action: action.to_owned(), target })
}

/// The caller as recorded in the audit log.
pub(super) fn actor(caller: &Caller) -> Actor {
    if let Some(admitted) = &caller.acts_for {
        return Actor::clone(admitted);
    }
    let has_recipient = caller.pass.as_ref().is_some_and(|pass| pass.recipient.is_some());
    Actor {
        who: if has_recipient { author(caller) } else { caller.identity.to_string() },
        from: Some(caller.address.ip()),
    }
}

/// The author to record in audit logs and journals. For a link, this is not its creator.
pub(super) fn author(caller: &Caller) -> String {
    if let Some(admitted) = &caller.acts_for {
        return admitted.who.clone();
    }
    match caller.pass.as_ref().filter(|pass| pass.bounds.opened.is_some()) {
        Some(pass) => {
            pass.recipient.as_ref().map_or(format!("link/{}", pass.device), |login| format!("user/{login}"))
        }
        None => caller.identity.to_string(),
    }
}

/// What the audit log calls a file: its path, or its id if it has just left the namespace.
pub(super) fn name_of(state: &State, id: NamespaceId, file: types::InodeId) -> String {
    namespace::locate(state, id, file).map_or_else(|_| format!("file {file}"), |(path, _)| path.to_string())
}
