//! The audit log: how callers are named in it, and the events that no tree partition records itself.

use std::sync::Arc;

use access::{Action, authorize};
use bytes::Bytes;
use net::{Caller, Request};
use proto::audit::{Actor, AuditPage, ListAuditEvents, Remember};
use proto::people::PeopleChange;
use raft::State;
use tracing::warn;
use tree::namespace;
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{Result, Slot};

use super::core::Metaserver;
use super::level::ClusterLevel;

/// Records and lists audit events.
#[derive(Debug)]
pub(super) struct AuditLog {
    server: Arc<Metaserver>,
    level: Arc<ClusterLevel>,
}

impl AuditLog {
    pub(super) fn new(server: Arc<Metaserver>, level: Arc<ClusterLevel>) -> Self {
        Self { server, level }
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
