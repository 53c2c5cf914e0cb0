//! Assembles a metaserver from its components and routes each request to one of them.

use std::ops::Deref;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use env::Env;
use env::task::boxed;
use futures::FutureExt;
use net::{Caller, Reply, Request, Routes, Service};
use proto::Method;
use proto::map::ClusterMap;
use proto::replication::PinLocal;
use tokio::sync::watch;
use types::{FeatureLevel, Result};

use super::accounts::Accounts;
use super::backup::BackupSource;
use super::backup_scheduler::BackupScheduler;
use super::digest::Digests;
use super::entry::Enrollment;
use super::expiry::ObjectExpiry;
use super::gc::Collector;
use super::hooks::Webhooks;
use super::indexing::Indexing;
use super::push::Notifier;
use super::replicator::Replicator;
use super::retention::Pruner;
use super::revocations::Announcer;
use super::shares::Shares;
use super::sharing::ShareLinks;
use super::sign_in::SignIns;
use super::traffic::Traffic;
use super::{Config, Metaserver, Protection};
use crate::captures::Captures;
use crate::copier::Copier;
use crate::gc::Gc;
use crate::keychain::Keychain;
use crate::passwords::Passwords;
use crate::polls::Polls;
use crate::provider::Provider;
use crate::push::{Backlog, PushSender};
use crate::readers::Readers;

/// A running metaserver with all its components. Dereferences to the [`Metaserver`] core for status and shutdown.
///
/// Components depend on the core and on their constructor arguments. The core depends on none of them.
#[derive(Debug)]
pub struct MetaService {
    server: Arc<Metaserver>,
    routes: Routes<MetaService>,
    sign_ins: Arc<SignIns>,
    accounts: Accounts,
    share_links: ShareLinks,
    shares: Shares,
    collector: Arc<Collector>,
    backup_source: BackupSource,
    backup_scheduler: Arc<BackupScheduler>,
    webhooks: Arc<Webhooks>,
    notifier: Arc<Notifier>,
    announcer: Announcer,
    digests: Digests,
    traffic: Arc<Traffic>,
    pruner: Arc<Pruner>,
    object_expiry: Arc<ObjectExpiry>,
    enrollment: Enrollment,
    replicator: Arc<Replicator>,
    indexing: Indexing,
}

impl MetaService {
    /// Opens this node's replicas and starts their background tasks. `map` publishes the node's cluster map,
    /// which only moves forward.
    #[boxed]
    pub async fn start(env: Env, config: Config, map: watch::Sender<Arc<ClusterMap>>) -> Result<Arc<Self>> {
        let provider = config.provider.map(|(settings, web)| Provider::new(settings, web, env.clock.clone()));
        let push_sender = PushSender::new(env.clone(), config.push, config.secret.vapid_seed());
        let node = config.host.replica().node();
        let copier = Copier {
            node,
            secret: config.secret.clone(),
            clock: env.clock.clone(),
            map: map.subscribe(),
            links: config.links.clone(),
            jobs: Default::default(),
        };
        let server = Arc::new(Metaserver {
            env,
            node,
            copier,
            secret: config.secret,
            keychain: Keychain::new(config.unlocking),
            host: config.host,
            level: config.level,
            cluster_level: Mutex::new(FeatureLevel::FIRST),
            indexes: Mutex::default(),
            feeds: Mutex::default(),
            map,
            readers: Readers::default(),
            polls: Polls::default(),
            meter: Mutex::default(),
            revocation_cache: config.revocation_cache,
            links: config.links,
            liveness: Mutex::new(None),
            changing: Default::default(),
            lease_transfer: tokio::sync::Mutex::default(),
            down_out_ms: config.down_out.as_millis() as u64,
            known_time: config.known_time,
            leader_stay: config.leader_stay,
            retired: AtomicBool::new(false),
            started: env::time::now(),
        });
        if let Err(e) = server.open(config.bootstrap).await {
            // Release the store so that it can be reopened.
            server.host.shutdown().await;
            return Err(e);
        }

        let passwords = Arc::new(Passwords::default());
        let captures = Arc::new(Captures::default());
        let push_backlog = Arc::new(Backlog::default());
        let gc = Gc::new(config.gc_period, config.gc_grace);
        let sign_ins = Arc::new(SignIns::new(server.clone(), passwords.clone(), provider));
        let backup_scheduler = Arc::new(BackupScheduler::new(server.clone(), config.backups.clone()));
        let service = Self {
            routes: routes(),
            accounts: Accounts::new(server.clone(), passwords.clone(), sign_ins.clone()),
            share_links: ShareLinks::new(server.clone(), passwords),
            shares: Shares::new(server.clone(), push_backlog.clone()),
            collector: Arc::new(Collector::new(
                server.clone(),
                gc,
                backup_scheduler.clone(),
                captures.clone(),
            )),
            backup_source: BackupSource::new(server.clone(), config.backups, captures),
            webhooks: Arc::new(Webhooks::new(server.clone(), config.web)),
            notifier: Arc::new(Notifier::new(server.clone(), push_sender, push_backlog)),
            traffic: Arc::new(Traffic::new(server.clone())),
            announcer: Announcer::new(server.clone()),
            digests: Digests::new(server.clone()),
            replicator: Arc::new(Replicator::new(server.clone())),
            pruner: Arc::new(Pruner::new(server.clone(), config.expiry_day)),
            object_expiry: Arc::new(ObjectExpiry::new(server.clone(), config.expiry_day)),
            enrollment: Enrollment::new(server.clone(), config.signer),
            indexing: Indexing::new(server.clone()),
            backup_scheduler,
            sign_ins,
            server,
        };
        service.spawn_tasks();
        Ok(Arc::new(service))
    }

    /// The state of backups, garbage collection and regions, as far as this node leads them.
    pub fn protection(&self) -> Protection {
        Protection {
            backups: self.backup_scheduler.status().ok(),
            gc: self.collector.figures().ok(),
            regions: self.server.region_figures(),
            copy_lags: self.replicator.lags(),
        }
    }

    fn spawn_tasks(&self) {
        self.server.clone().start_upkeep();
        env::task::spawn(self.server.clone().keep_copies());
        env::task::spawn(self.replicator.clone().run());
        env::task::spawn(self.object_expiry.clone().expire_objects());
        env::task::spawn(self.collector.clone().collect_garbage());
        env::task::spawn(self.backup_scheduler.clone().run());
        env::task::spawn(self.server.clone().move_slots());
        env::task::spawn(self.server.clone().balance_slots(self.collector.clone()));
        env::task::spawn(self.pruner.clone().retain());
        env::task::spawn(self.webhooks.clone().deliver_hooks());
        env::task::spawn(self.notifier.clone().run_notifications());
        env::task::spawn(self.traffic.clone().run());
    }
}

impl Deref for MetaService {
    type Target = Metaserver;

    fn deref(&self) -> &Metaserver {
        &self.server
    }
}

/// All methods that a metaserver serves.
pub(super) fn routes() -> Routes<MetaService> {
    sharing_routes(space_routes(region_routes(indexing_routes())))
        .on_request(Method::Raft, |s, caller, request| s.server.handle_raft(caller, request).boxed())
        .on(|s, _, request| s.enrollment.join(request).boxed())
        .on(|s, caller, request| s.server.heartbeat(caller, request).boxed())
        .on(|s, caller, request| s.server.fetch_status(caller, request).boxed())
        .on(|s, caller, request| s.enrollment.create_token(caller, request).boxed())
        .on(|s, caller, request| s.enrollment.list_tokens(caller, request).boxed())
        .on(|s, caller, request| s.enrollment.revoke_token(caller, request).boxed())
        .on(|s, caller, request| s.enrollment.renew_certificate(caller, request).boxed())
        .on(|s, caller, request| s.enrollment.issue_certificate(caller, request).boxed())
        .on(|s, caller, request| s.enrollment.list_certificates(caller, request).boxed())
        .on(|s, caller, request| s.enrollment.revoke_certificates(caller, request).boxed())
        .on(|s, caller, request| s.server.create_namespace(caller, request).boxed())
        .on(|s, caller, request| s.server.find_namespace(caller, request).boxed())
        .on(|s, caller, request| s.server.register_disks(caller, request).boxed())
        .on(|s, caller, request| s.server.finish_sync(caller, request).boxed())
        .on(|s, caller, request| s.server.renew_tickets(caller, request).boxed())
        .on(|s, caller, request| s.server.list_chunks(caller, request).boxed())
        .on(|s, caller, request| s.server.look_up_chunks(caller, request).boxed())
        .on(|s, caller, request| s.server.amend(caller, request).boxed())
        .on(|s, caller, request| s.server.confirm_join(caller, request).boxed())
        .on(|s, caller, request| s.server.register_store(caller, request).boxed())
        .on(|s, caller, request| s.server.remove_node(caller, request).boxed())
        .on(|s, caller, request| s.server.remove_disk(caller, request).boxed())
        .on(|s, caller, request| s.server.list_lost(caller, request).boxed())
        .on(|s, caller, request| s.server.list_stored(caller, request).boxed())
        .on(|s, caller, request| s.server.readmit(caller, request).boxed())
        .on(|s, caller, request| s.digests.fetch_digest(caller, request).boxed())
        .on_with_body(|s, caller, request, origin| s.traffic.write_from(caller, request, origin).boxed())
        .on(|s, caller, request| s.server.stat(caller, request).boxed())
        .on(|s, caller, request| s.server.list_dir(caller, request).boxed())
        .on(|s, caller, request| s.server.open_version(caller, request).boxed())
        .on(|s, caller, request| s.server.list_versions(caller, request).boxed())
        .on(|s, caller, request| s.server.pull_journal(caller, request).boxed())
        .on(|s, caller, request| s.server.fetch_namespace(caller, request).boxed())
        .on(|s, caller, request| s.server.list_trash(caller, request).boxed())
        .on(|s, caller, request| s.server.list_removed(caller, request).boxed())
        .on(|s, caller, request| s.server.set_owner(caller, request).boxed())
        .on(|s, caller, request| s.server.delete_namespace(caller, request).boxed())
        .on(|s, caller, request| s.server.list_namespaces(caller, request).boxed())
        .on(|s, caller, request| s.server.pin(caller, request).boxed())
        .on(|s, caller, request| s.server.register(caller, request).boxed())
        .on(|s, caller, request| s.server.fetch_index_stats(caller, request).boxed())
        .on(|s, caller, request| s.server.fetch_keys(caller, request).boxed())
        .on(|s, caller, request| s.server.list_keys(caller, request).boxed())
        .on(|s, caller, request| s.server.rotate_keys(caller, request).boxed())
        .on(|s, caller, request| s.server.destroy_keys(caller, request).boxed())
        .on(|s, caller, request| s.server.create_tenant(caller, request).boxed())
        .on(|s, caller, request| s.server.inspect_version(caller, request).boxed())
        .on(|s, caller, request| s.announcer.follow_revocations(caller, request).boxed())
        .on(|s, caller, request| s.announcer.announce(caller, request).boxed())
        .on(|s, caller, request| s.sign_ins.sign_in(caller, request).boxed())
        .on(|s, caller, request| s.accounts.create_account(caller, request).boxed())
        .on(|s, caller, request| s.accounts.fetch_account(caller, request).boxed())
        .on(|s, caller, request| s.accounts.list_accounts(caller, request).boxed())
        .on(|s, caller, request| s.accounts.find_accounts(caller, request).boxed())
        .on(|s, caller, request| s.accounts.change_account(caller, request).boxed())
        .on(|s, caller, request| s.accounts.prepare_codes(caller, request).boxed())
        .on(|s, caller, request| s.accounts.create_device(caller, request).boxed())
        .on(|s, caller, request| s.accounts.list_devices(caller, request).boxed())
        .on(|s, caller, request| s.accounts.remove_device(caller, request).boxed())
        .on(|s, caller, request| s.shares.change_group(caller, request).boxed())
        .on(|s, caller, request| s.shares.list_groups(caller, request).boxed())
        .on(|s, caller, request| s.shares.list_members(caller, request).boxed())
        .on(|s, caller, request| s.shares.find_memberships(caller, request).boxed())
        .on(|s, caller, request| s.shares.find_groups(caller, request).boxed())
        .on(|s, caller, request| s.shares.change_access(caller, request).boxed())
        .on(|s, caller, request| s.shares.list_access(caller, request).boxed())
        .on(|s, caller, request| s.shares.explain_access(caller, request).boxed())
        .on(|s, caller, request| s.shares.list_reach(caller, request).boxed())
        .on(|s, caller, request| s.shares.set_quota(caller, request).boxed())
        .on(|s, caller, request| s.shares.list_audit_events(caller, request).boxed())
        .on(|s, caller, request| s.shares.break_glass(caller, request).boxed())
        .on(|s, caller, request| s.shares.remember(caller, request).boxed())
        .on(|s, caller, request| s.server.share_quota(caller, request).boxed())
        .on(|s, caller, request| s.server.return_quota(caller, request).boxed())
        .on(|s, caller, request| s.sign_ins.begin_sign_in(caller, request).boxed())
        .on(|s, caller, request| s.sign_ins.find_subject(caller, request).boxed())
        .on(|s, caller, request| s.sign_ins.follow_provider(caller, request).boxed())
        .on(|s, caller, request| s.server.create_bucket(caller, request).boxed())
        .on(|s, caller, request| s.server.fetch_bucket(caller, request).boxed())
        .on(|s, caller, request| s.server.change_bucket(caller, request).boxed())
        .on(|s, caller, request| s.server.open_object(caller, request).boxed())
        .on(|s, caller, request| s.server.list_objects(caller, request).boxed())
        .on(|s, caller, request| s.server.list_checksums(caller, request).boxed())
        .on(|s, caller, request| s.server.list_uploads(caller, request).boxed())
        .on(|s, caller, request| s.server.list_parts(caller, request).boxed())
        .on(|s, caller, request| s.server.refer(caller, request).boxed())
        .on(|s, caller, request| s.accounts.create_key(caller, request).boxed())
        .on(|s, caller, request| s.accounts.invite(caller, request).boxed())
        .on(|s, caller, request| s.accounts.expire_device(caller, request).boxed())
}

/// Routes for shared folders, links and access by file id.
fn sharing_routes(routes: Routes<MetaService>) -> Routes<MetaService> {
    routes
        .on(|s, caller, request| s.server.stat_file(caller, request).boxed())
        .on(|s, caller, request| s.server.open_file(caller, request).boxed())
        .on(|s, caller, request| s.server.open_files(caller, request).boxed())
        .on(|s, caller, request| s.server.list_file_versions(caller, request).boxed())
        .on(|s, caller, request| s.server.list_mounts(caller, request).boxed())
        .on(|s, caller, request| s.server.list_shared(caller, request).boxed())
        .on(|s, caller, request| s.share_links.create_link(caller, request).boxed())
        .on(|s, caller, request| s.share_links.list_links(caller, request).boxed())
        .on(|s, caller, request| s.share_links.use_link(caller, request).boxed())
        .on(|s, caller, request| s.share_links.list_link_uses(caller, request).boxed())
        .on(|s, caller, request| s.server.follow_partition(caller, request).boxed())
        .on(|s, caller, request| s.webhooks.create_hook(caller, request).boxed())
        .on(|s, caller, request| s.webhooks.list_hooks(caller, request).boxed())
        .on(|s, caller, request| s.webhooks.remove_hook(caller, request).boxed())
        .on(|s, caller, request| s.shares.close_folder(caller, request).boxed())
        .on(|s, caller, request| s.notifier.fetch_push(caller, request).boxed())
        .on(|s, caller, request| s.notifier.change_push(caller, request).boxed())
        .on(|s, caller, request| s.notifier.find_subscribers(caller, request).boxed())
}

/// Routes for regions and the layout.
fn region_routes(routes: Routes<MetaService>) -> Routes<MetaService> {
    routes
        .on(|s, caller, PinLocal(request)| s.server.pin_local(caller, request).boxed())
        .on(|s, caller, request| s.server.change_regions(caller, request).boxed())
        .on(|s, caller, request| s.traffic.report_traffic(caller, request).boxed())
        .on(|s, caller, request| s.server.control_layout(caller, request).boxed())
        .on(|s, caller, request| s.server.control_slots(caller, request).boxed())
        .on(|s, caller, request| s.server.transfer_slot(caller, request).boxed())
        .on(|s, caller, request| s.server.fetch_slot_load(caller, request).boxed())
        .on(|s, caller, request| s.server.fetch_slot_epoch(caller, request).boxed())
        .on(|s, caller, request| s.server.locate_chunks(caller, request).boxed())
        .on(|s, caller, request| s.server.pin_copies(caller, request).boxed())
        .on(|s, caller, request| s.server.fetch_content_policy(caller, request).boxed())
        .on(|s, caller, request| s.server.audit_copies(caller, request).boxed())
        .on(|s, caller, request| s.replicator.set_content_policy(caller, request).boxed())
        .on(|s, caller, request| s.replicator.list_lag(caller, request).boxed())
        .on(|s, caller, request| s.replicator.list_stranded(caller, request).boxed())
}

/// Routes for the nodes that index files.
fn indexing_routes() -> Routes<MetaService> {
    Routes::<MetaService>::new()
        .on(|s, caller, request| s.indexing.renew_worker_lease(caller, request).boxed())
        .on(|s, caller, request| s.indexing.list_heads(caller, request).boxed())
        .on(|s, caller, request| s.indexing.open_checkpoints(caller, request).boxed())
        .on(|s, caller, request| s.indexing.check_namespaces(caller, request).boxed())
        .on(|s, caller, request| s.indexing.check_files(caller, request).boxed())
}

/// Routes for retention, garbage collection and backups.
fn space_routes(routes: Routes<MetaService>) -> Routes<MetaService> {
    routes
        .on(|s, caller, request| s.server.fetch_quota(caller, request).boxed())
        .on(|s, caller, request| s.collector.control_gc(caller, request).boxed())
        .on(|s, caller, request| s.collector.collect(caller, request).boxed())
        .on(|s, caller, request| s.collector.mark_chunks(caller, request).boxed())
        .on(|s, caller, request| s.collector.explain_chunk(caller, request).boxed())
        .on(|s, caller, request| s.pruner.fetch_retention(caller, request).boxed())
        .on(|s, caller, request| s.pruner.set_retention(caller, request).boxed())
        .on(|s, caller, request| s.pruner.fetch_cluster_retention(caller, request).boxed())
        .on(|s, caller, request| s.pruner.set_cluster_retention(caller, request).boxed())
        .on(|s, caller, request| s.pruner.preview_retention(caller, request).boxed())
        .on(|s, caller, request| s.pruner.purge(caller, request).boxed())
        .on(|s, caller, request| s.pruner.list_pins(caller, request).boxed())
        .on(|s, caller, request| s.server.list_manifests(caller, request).boxed())
        .on(|s, caller, request| s.server.fetch_filter(caller, request).boxed())
        .on(|s, caller, request| s.backup_source.back_up(caller, request).boxed())
        .on(|s, caller, request| s.backup_source.list_backups(caller, request).boxed())
        .on(|s, caller, request| s.backup_scheduler.fetch_backup_status(caller, request).boxed())
}

#[async_trait]
impl Service for MetaService {
    async fn call(&self, caller: &Caller, request: Request, _deadline: env::time::Instant) -> Result<Reply> {
        if let Some(method) = Method::from_number(request.method) {
            access::authorize(caller.who(), access::Action::Ask(method))?;
        }
        self.routes.dispatch(self, caller, request).await
    }
}
