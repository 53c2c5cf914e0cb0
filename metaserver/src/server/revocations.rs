//! Propagates permission changes to every serving node before acknowledging them (I-ACL).

use std::collections::BTreeSet;
use std::sync::Arc;

use access::{Action, acting_node, authorize};
use net::Caller;
use proto::command::RootCommand;
use proto::map::ROOT;
use proto::people::PeopleChanged;
use proto::revocations::{About, Announce, Announced, FollowRevocations, Revocation, RevocationPage};
use proto::shares::Told;
use raft::State;
use tree::root;
use types::limits::{REVOCATION_PAGE_COUNT_MAX, REVOCATION_WAIT};
use types::{Error, ErrorKind, PartitionId, Principal, Result, RevocationId, TenantId};

use super::core::Metaserver;
use crate::sessions::Sessions;

/// Publishes the revocations that a change causes.
#[derive(Debug)]
pub(super) struct Revoker {
    server: Arc<Metaserver>,
}

impl Revoker {
    pub(super) fn new(server: Arc<Metaserver>) -> Self {
        Self { server }
    }

    /// Returns once no node acts on the old permissions. A retried change is published again.
    pub(super) async fn publish_revocations(
        &self,
        partition: PartitionId,
        changed: &PeopleChanged,
    ) -> Result<Told> {
        let revocation = |about: &About| Revocation { about: about.clone(), partition, index: changed.index };
        let mut told = Told::default();
        for about in changed.about.chunks(REVOCATION_PAGE_COUNT_MAX) {
            let announce = Announce { revocations: about.iter().map(revocation).collect() };
            let announced = self.server.ask_partition(ROOT, &announce).await.map_err(|e| {
                Error::unavailable(format!(
                    "the change was applied, but some nodes may not know it yet: repeat the command ({})",
                    e.message()
                ))
            })?;
            let Told { nodes, connections } = announced.told;
            told = Told { nodes: nodes.max(told.nodes), connections: connections + told.connections };
        }
        Ok(told)
    }

    /// If there is nothing to revoke, an earlier attempt may have committed without being published.
    /// Publishes it again before returning.
    pub(super) async fn republish_if_not_found(
        &self,
        partition: PartitionId,
        gone: Option<About>,
        changed: Result<PeopleChanged>,
    ) -> Result<PeopleChanged> {
        if let (Err(e), Some(about)) = (&changed, gone)
            && e.kind() == ErrorKind::NotFound
        {
            let index = self.server.group(partition)?.applied();
            self.publish_revocations(
                partition,
                &PeopleChanged { about: vec![about], index, ..Default::default() },
            )
            .await?;
        }
        changed
    }

    /// Returns once no replica of the partition authorizes anyone from a state older than this node's. No session ends.
    pub(super) async fn fence_replicas(&self, partition: PartitionId) -> Result<()> {
        let (about, index) = (vec![About::SLOT_MOVE], self.server.group(partition)?.applied());
        let changed = PeopleChanged { about, index, ..PeopleChanged::default() };
        self.publish_revocations(partition, &changed).await.map(drop)
    }

    /// Revokes the former owner's access and any inherited access on all nodes.
    pub(super) async fn revoke_former_access(
        &self,
        partition: PartitionId,
        tenant: TenantId,
        former_users: &BTreeSet<Principal>,
    ) -> Result<Told> {
        let about: Vec<About> = former_users.iter().filter_map(|who| About::of(tenant, who)).collect();
        let index = self.server.group(partition)?.applied();
        self.publish_revocations(partition, &PeopleChanged { about, index, ..PeopleChanged::default() }).await
    }
}

/// Distributes revocations while this node leads the root partition.
#[derive(Debug)]
pub(super) struct Announcer {
    server: Arc<Metaserver>,
    sessions: Sessions,
}

impl Announcer {
    pub(super) fn new(server: Arc<Metaserver>) -> Self {
        Self { server, sessions: Sessions::default() }
    }

    pub(super) async fn announce(&self, caller: &Caller, request: Announce) -> Result<Announced> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        self.server.require_root_leader()?;
        let term = self.server.root()?.status().term;
        let newest: RevocationId =
            self.server.propose(ROOT, RootCommand::Announce(request.revocations)).await?;
        let told = self.sessions.wait_for(term, newest).await;
        // A new leader has waited too, but only a node that still leads knows every lease holder.
        self.server.root()?.linearize().await?;
        Ok(Announced { told })
    }

    /// Long-polls for revocations and grants the caller a lease to serve users.
    pub(super) async fn follow_revocations(
        &self,
        caller: &Caller,
        request: FollowRevocations,
    ) -> Result<RevocationPage> {
        let FollowRevocations { node, known, closed } = request;
        authorize(&caller.identity, Action::ActFor(node))?;
        self.server.require_root_leader()?;
        let root = self.server.root()?;
        self.sessions.renew(root.status().term, node, known, closed);
        // A lease has to last until the next poll returns, so travel time comes out of the wait.
        let map = self.server.map();
        let round_trip = map.round_trip(map.region_of(node), map.region_of(self.server.node));
        let deadline = env::time::now() + REVOCATION_WAIT.saturating_sub(round_trip).max(REVOCATION_WAIT / 4);
        let mut applied = root.watch_applied();
        loop {
            applied.borrow_and_update();
            let page = self
                .server
                .read_newest(&root, move |state: &State| root::revocations_after(state, known))
                .await?;
            let is_new = page.newest > known || env::time::now() >= deadline || self.server.is_retired();
            if is_new {
                return Ok(page);
            }
            let _ = net::without_permit(env::time::timeout_at(deadline, applied.changed())).await?;
        }
    }
}
