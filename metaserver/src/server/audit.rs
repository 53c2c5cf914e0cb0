//! The audit log: how callers are named in it, and the events that no tree partition records itself.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use access::{Action, acting_node, authorize};
use bytes::Bytes;
use env::time::Instant;
use net::{Caller, Request};
use proto::audit::{Actor, AuditPage, ListAuditEvents, NoteReads, Remember};
use proto::audit_chain::{ChainPage, FetchAuditChain};
use proto::people::PeopleChange;
use raft::State;
use tracing::warn;
use tree::namespace;
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{NamespaceId, PartitionId, Result, Slot};

use super::core::Metaserver;
use super::level::ClusterLevel;
use crate::limits::{AUDIT_LOOK_COUNT_MAX, AUDIT_LOOK_PERIOD};

/// Records and lists audit events.
#[derive(Debug)]
pub(super) struct AuditLog {
    server: Arc<Metaserver>,
    level: Arc<ClusterLevel>,
    /// When each reader last had a look at each target recorded.
    looks: Mutex<BTreeMap<(String, String), Instant>>,
}

impl AuditLog {
    pub(super) fn new(server: Arc<Metaserver>, level: Arc<ClusterLevel>) -> Self {
        Self { server, level, looks: Mutex::default() }
    }

    /// Asynchronously records an audit event for an action outside the tree partitions.
    pub(super) fn note(&self, caller: &Caller, action: &str, target: &str) {
        if !self.level.has_people() {
            return;
        }
        let remember =
            Remember { actor: actor(caller), action: action.to_owned(), target: target.to_owned() };
        let (links, request) = (self.server.links.clone(), Request::of(&remember, Bytes::new()));
        env::task::spawn(async move {
            if let Err(e) = links.ask_slot(Slot::default(), request, LEADER_ATTEMPT_TIMEOUT).await {
                warn!(?remember, "could not write the audit entry: {e}");
            }
        });
    }

    pub(super) async fn remember(&self, caller: &Caller, request: Remember) -> Result<()> {
        authorize(caller.who(), Action::ActAsNode)?;
        let Remember { actor, action, target } = request;
        let partition = self.server.map().tree_partition(Slot::default());
        let note = PeopleChange::Note { action, target, detail: String::new() };
        self.server.change_people(partition, actor, note).await.map(drop)
    }

    /// Whether the caller's reads in a partition are audited. A node's own are not: it indexes and saves for everybody.
    pub(super) fn audits_reads(&self, caller: &Caller, partition: PartitionId) -> Result<bool> {
        let rules = self.server.group(partition)?.read(|state| namespace::partition_rules(state))?;
        Ok(rules.audits_reads && acting_node(&caller.identity).is_err())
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
        let looks = || self.looks.lock().expect("lock poisoned");
        names.retain(|name| looks().get(&key(name)).is_none_or(|at| at.elapsed() >= AUDIT_LOOK_PERIOD));
        self.note_reads(caller, (id, action), |_| {
            names.iter().map(|name| (name.clone(), String::new())).collect()
        })
        .await?;
        let mut looks = looks();
        if looks.len() >= AUDIT_LOOK_COUNT_MAX {
            looks.clear();
        }
        looks.extend(names.iter().map(|name| (key(name), env::time::now())));
        Ok(())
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

    pub(super) async fn list_audit_events(
        &self,
        caller: &Caller,
        request: ListAuditEvents,
    ) -> Result<AuditPage> {
        authorize(caller.who(), Action::AdministerCluster)?;
        let ListAuditEvents { partition, after } = request;
        let group = self.server.tree_group(partition)?;
        self.server.read_newest(&group, move |state: &State| namespace::list_audit_events(state, after)).await
    }
}

/// The caller as recorded in the audit log.
pub(super) fn actor(caller: &Caller) -> Actor {
    Actor { who: caller.identity.to_string(), from: Some(caller.address.ip()) }
}

/// The author to record in audit logs and journals. For a link, this is not its creator.
pub(super) fn author(caller: &Caller) -> String {
    match caller.pass.as_ref().filter(|pass| pass.bounds.opened.is_some()) {
        Some(pass) => format!("link/{}", pass.device),
        None => caller.identity.to_string(),
    }
}

/// What the audit log calls a file: its path, or its id if it has just left the namespace.
pub(super) fn name_of(state: &State, id: NamespaceId, file: types::InodeId) -> String {
    namespace::locate(state, id, file).map_or_else(|_| format!("file {file}"), |(path, _)| path.to_string())
}
