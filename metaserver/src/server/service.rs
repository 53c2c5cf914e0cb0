//! A running metaserver, as the node sees it: its life cycle, its status, and the requests that it serves.

use std::collections::BTreeMap;
use std::sync::Arc;

use access::AuditDuty;
use async_trait::async_trait;
use env::Env;
use env::task::boxed;
use net::{Caller, Reply, Request, Routes, Service};
use proto::Method;
use proto::cluster::PartitionReport;
use proto::index::IndexStats;
use proto::keys::KeyRing;
use proto::map::ClusterMap;
use raft::{GroupStatus, StoreFailure};
use tokio::sync::watch;
use types::{Error, PartitionId, Result, Stamp};

use super::assembly::Services;
use super::attempts::OpenAttempts;
use super::core::Metaserver;
use super::guests::link_of;
use super::replies::KeptReplies;
use super::routes::routes;
use super::{Config, Protection, duty, handover, link_rows, status};
use crate::limits::AUDIT_WAIT;

/// A running metaserver with all its services.
#[derive(Debug)]
pub struct MetaService {
    pub(super) services: Services,
    routes: Routes<Services>,
    attempts: OpenAttempts,
    replies: KeptReplies,
}

impl MetaService {
    /// Opens this node's replicas and starts their background tasks. `map` publishes the node's cluster map,
    /// which only moves forward.
    #[boxed]
    pub async fn start(
        env: Env,
        mut config: Config,
        map: watch::Sender<Arc<ClusterMap>>,
    ) -> Result<Arc<Self>> {
        let bootstrap = config.bootstrap.take().map(|first| (first, config.first_window));
        let service = Arc::new(Self {
            services: Services::new(env, config, map),
            routes: routes(),
            attempts: OpenAttempts::default(),
            replies: KeptReplies::default(),
        });
        if let Err(e) = service.services.open(bootstrap).await {
            // Release the store so that it can be reopened.
            service.server().host.shutdown().await;
            return Err(e);
        }
        service.services.spawn_tasks();
        Ok(service)
    }

    /// Stops background tasks and releases waiters. The node makes no further decisions about others.
    pub fn retire(&self) {
        self.server().retire();
        self.services.base.feeds.wake_all();
    }

    /// Transfers leadership of all partitions, and leaves to normal elections those that take too long.
    pub async fn hand_over(&self) {
        handover::hand_over(self.server()).await;
    }

    /// Stops the partitions; what they acknowledged is already on disk.
    #[boxed]
    pub async fn shutdown(&self) {
        self.server().host.shutdown().await;
    }

    /// Records the root leader's key ring.
    pub fn observe_ring(&self, ring: KeyRing) {
        self.services.base.keys.observe_ring(ring);
    }

    /// Records that the cluster has rejected this node's metadata store.
    pub fn refuse(&self, why: String) {
        self.server().host.refuse(why);
    }

    /// Watches for a failure that stops the metadata store from participating.
    pub fn failure(&self) -> watch::Receiver<Option<StoreFailure>> {
        self.server().host.failure()
    }

    /// This node's metadata store stamp.
    pub fn stamp(&self) -> Stamp {
        self.server().host.stamp()
    }

    /// Whether the metadata store is so full that it accepts at most commands that free space.
    pub fn is_short_of_space(&self) -> bool {
        self.server().host.is_short_of_space()
    }

    /// What takes much of the metadata store.
    pub fn store_notes(&self) -> Vec<String> {
        [self.services.base.quotas.histories.recent_refusals(), status::audit_notes(self.server())].concat()
    }

    /// Status of the local replicas.
    pub fn partitions(&self) -> BTreeMap<PartitionId, GroupStatus> {
        status::partitions(self.server())
    }

    /// What this node's heartbeats report about its partitions.
    pub fn partition_reports(&self) -> Vec<PartitionReport> {
        status::partition_reports(self.server())
    }

    /// Statistics of the index partitions that this node leads.
    pub fn index_stats(&self) -> BTreeMap<PartitionId, IndexStats> {
        self.services.base.indexes.index_stats()
    }

    /// Number of pending journal long polls.
    pub fn poll_count(&self) -> usize {
        self.services.base.feeds.poll_count()
    }

    /// Total number of long poll wake-ups.
    pub fn poll_woken_count(&self) -> u64 {
        self.services.base.feeds.poll_woken_count()
    }

    /// The state of backups, garbage collection and regions, as far as this node leads them.
    pub fn protection(&self) -> Protection {
        let Services { cluster, data, space, .. } = &self.services;
        Protection {
            backups: space.backup_scheduler.status().ok(),
            archive: space.archive.status().ok(),
            gc: space.collector.figures().ok(),
            regions: cluster.regions.region_figures(),
            copy_lags: data.replicator.lags(),
        }
    }

    fn server(&self) -> &Metaserver {
        &self.services.base.server
    }
}

#[async_trait]
impl Service for MetaService {
    fn note_other_protocol(&self, who: &types::Identity) {
        if let Ok(node) = access::acting_node(who) {
            self.services.cluster.detector.note_other_protocol(node);
        }
    }

    async fn call(&self, caller: &Caller, request: Request, _deadline: env::time::Instant) -> Result<Reply> {
        let method =
            Method::from_number(request.method).ok_or_else(|| Error::unknown_method(request.method))?;
        access::authorize(caller.who(), access::Action::Ask(method))?;
        // A sign-in judges the link itself, and pinned chunks are in no file until a commit.
        if link_of(caller).is_some() && !matches!(method, Method::SignIn | Method::Pin | Method::PinLocal) {
            Box::pin(link_rows::refuse_lapsed(self.server(), caller)).await?;
        }
        let (audit, _) = access::duties_of(method);
        let root = if matches!(audit, AuditDuty::Entries(_)) { self.server().root().ok() } else { None };
        let before = root.as_ref().map(|root| root.applied());
        let serve = |request| duty::under(audit, self.routes.dispatch(&self.services, caller, request));
        // Equal sign-ins are common, and each one counts.
        let reply = match matches!(audit, AuditDuty::Entries(_)) && method != Method::SignIn {
            true => {
                let work = Box::pin(self.replies.once(caller, &request, serve(request.clone())));
                Box::pin(self.attempts.serve(&self.server().host.groups(), caller, &request, work)).await?
            }
            false => serve(request).await?,
        };
        if root.map(|root| root.applied()) != before {
            // So that whoever made a change finds it in the audit log at once, if that is up.
            Box::pin(duty::under(AuditDuty::Relayed, self.services.base.audit_log.deliver_for(AUDIT_WAIT)))
                .await;
        }
        Ok(reply)
    }
}
