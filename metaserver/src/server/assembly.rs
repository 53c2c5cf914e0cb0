//! Creates a metaserver's services and starts their tasks.
//!
//! Owns: who depends on whom, and the order of start-up. A service gets only services that were created before it.
//! Knows nothing of: requests.

use std::sync::Arc;
use std::time::Duration;

use env::Env;
use env::task::spawn;
use net::Web;
use proto::command::Bootstrap;
use proto::map::ClusterMap;
use tokio::sync::watch;
use types::Result;

use super::accounts::Accounts;
use super::addresses::Addresses;
use super::alarms::Alarms;
use super::approvals::Approvals;
use super::archive::ArchiveKeeper;
use super::audit::AuditLog;
use super::backup::BackupSource;
use super::backup_scheduler::BackupScheduler;
use super::bootstrap::bootstrap;
use super::catalog::Catalog;
use super::change::MapChanges;
use super::cluster::Membership;
use super::comments::Comments;
use super::copies::RegionCopies;
use super::core::{CoreConfig, Metaserver};
use super::detector::FailureDetector;
use super::digest::Digests;
use super::documents::Documents;
use super::entry::Enrollment;
use super::expiry::ObjectExpiry;
use super::feed::Feeds;
use super::gc::{Collector, GcSteps};
use super::groups::Replicas;
use super::growth::Grower;
use super::history::Histories;
use super::holds::keep_held_people;
use super::hooks::Webhooks;
use super::index::Indexes;
use super::indexing::Indexing;
use super::keys::ClusterKeys;
use super::layout::Layouts;
use super::ldap::DirectoryReader;
use super::load::LoadMeter;
use super::mail::Postman;
use super::migrations::migrate;
use super::mover::SlotMover;
use super::namespace::Files;
use super::objects::Buckets;
use super::protection::Protector;
use super::push::Notifier;
use super::quotas::Quotas;
use super::regions::Regions;
use super::replicator::Replicator;
use super::retention::Pruner;
use super::revocations::{Announcer, Revoker};
use super::rewinds::Rewinder;
use super::roster::Provisioning;
use super::shares::Shares;
use super::sharing::ShareLinks;
use super::sign_in::SignIns;
use super::slots::{Balancer, SlotControl};
use super::slowdowns::SlowdownReports;
use super::streaming::Streaming;
use super::teams::Teams;
use super::traffic::Traffic;
use super::upkeep::NodeWatcher;
use super::voters::VoterKeeper;
use super::writes::Writer;
use super::{Config, Signer};
use crate::captures::Captures;
use crate::copier::Copier;
use crate::gc::Gc;
use crate::keychain::{Keychain, UnlockKeys};
use crate::links::{Archives, Backups, Connected};
use crate::passwords::Passwords;
use crate::provider::Provider;
use crate::push::{Backlog, PushSender};

/// All services of a metaserver, by area.
#[derive(Debug)]
pub(super) struct Services {
    pub base: Base,
    pub cluster: Cluster,
    pub data: Data,
    pub people: People,
    pub space: Space,
}

impl Services {
    pub(super) fn new(env: Env, config: Config, map: watch::Sender<Arc<ClusterMap>>) -> Self {
        let provider = config.provider.map(|(settings, web)| Provider::new(settings, web, env.clock.clone()));
        let push_sender = PushSender::new(env.clone(), config.push, config.secret.vapid_seed());
        let Config { host, secret, links, revocation_cache, known_time, core_count, jobs, .. } = config;
        let has_provider = provider.is_some();
        let core =
            CoreConfig { host, secret, links, revocation_cache, known_time, core_count, jobs, has_provider };
        let base = Base::new(Arc::new(Metaserver::new(env, core, map)), config.unlocking);
        let cluster = Cluster::new(&base, config.signer, config.down_out, config.leader_stay);
        let people =
            People::new(&base, (provider, config.connected), push_sender, config.web, config.expiry_day);
        let data = Data::new(&base, &people, config.down_out);
        let gc = Arc::new(Gc::new(config.gc_period, config.gc_grace));
        let space = Space::new(
            &base,
            (&data.load, &cluster.detector),
            gc,
            (config.backups, config.archives),
            config.expiry_day,
            !config.first_window.is_zero(),
        );
        Self { base, cluster, data, people, space }
    }

    /// Opens this node's replicas, and creates the cluster if this is its first node.
    pub(super) async fn open(&self, first: Option<(Bootstrap, Duration)>) -> Result<()> {
        self.base.replicas.open_copies().await?;
        self.base.replicas.open_groups().await?;
        self.base.keys.check_unlocking()?;
        match first {
            Some((first, window)) => bootstrap(&self.base.server, &self.data.catalog, first, window).await,
            None => Ok(()),
        }
    }

    /// The simulator's seeds depend on this order.
    pub(super) fn spawn_tasks(&self) {
        let Self { base, cluster, data, people, space } = self;
        spawn(base.server.clone().follow_map());
        spawn(cluster.node_watcher.clone().watch_nodes());
        spawn(cluster.enrollment.clone().run_expiry());
        spawn(base.replicas.clone().keep_groups());
        spawn(base.replicas.clone().leave_groups());
        spawn(base.replicas.clone().recover_groups());
        spawn(base.indexes.clone().keep_filters());
        spawn(cluster.voter_keeper.clone().keep_voters());
        spawn(cluster.regions.clone().keep_copies());
        spawn(data.replicator.clone().run());
        spawn(space.object_expiry.clone().expire_objects());
        spawn(space.collector.clone().collect_garbage());
        spawn(space.backup_scheduler.clone().run());
        spawn(space.mover.clone().move_slots());
        spawn(space.balancer.clone().balance_slots());
        spawn(space.pruner.clone().retain());
        spawn(people.webhooks.clone().deliver_hooks());
        spawn(people.notifier.clone().run_notifications());
        spawn(data.traffic.clone().run());
        spawn(migrate(base.server.clone()));
        spawn(space.protector.clone().keep_rules());
        spawn(space.archive.clone().run());
        spawn(data.rewinder.clone().run());
        spawn(space.grower.clone().run());
        spawn(base.audit_log.clone().run());
        spawn(keep_held_people(base.server.clone()));
        if let Some(outbox) = &people.postman.outbox {
            spawn(outbox.clone().run());
            spawn(people.postman.clone().send_digests());
        }
        if people.directory_reader.is_configured() {
            spawn(people.directory_reader.clone().run());
        }
        if people.sign_ins.has_provider() {
            spawn(people.sign_ins.clone().recheck_accounts());
        }
    }
}

/// The core, and the services that the other areas share.
#[derive(Debug)]
pub(super) struct Base {
    pub server: Arc<Metaserver>,
    pub audit_log: Arc<AuditLog>,
    pub keys: Arc<ClusterKeys>,
    pub map_changes: Arc<MapChanges>,
    pub feeds: Arc<Feeds>,
    pub streaming: Streaming,
    pub indexes: Arc<Indexes>,
    pub replicas: Arc<Replicas>,
    pub quotas: Arc<Quotas>,
    pub revoker: Arc<Revoker>,
    copier: Copier,
}

impl Base {
    fn new(server: Arc<Metaserver>, unlocking: Arc<UnlockKeys>) -> Self {
        let keychain = Arc::new(Keychain::new(unlocking));
        let copier = Copier {
            node: server.node,
            secret: server.secret.clone(),
            clock: server.env.clock.clone(),
            map: server.watch_map(),
            links: server.links.clone(),
            jobs: Default::default(),
        };
        let audit_log = Arc::new(AuditLog::new(server.clone()));
        let histories = Arc::new(Histories::new(server.clone(), audit_log.clone(), copier.clone()));
        let feeds = Arc::new(Feeds::new(server.clone()));
        let indexes = Arc::new(Indexes::new(server.clone()));
        Self {
            keys: Arc::new(ClusterKeys::new(server.clone(), audit_log.clone(), keychain)),
            map_changes: Arc::new(MapChanges::new(server.clone())),
            replicas: Arc::new(Replicas::new(server.clone(), feeds.clone(), indexes.clone())),
            quotas: Arc::new(Quotas::new(server.clone(), histories)),
            streaming: Streaming::new(server.clone(), audit_log.clone(), feeds.clone()),
            revoker: Arc::new(Revoker::new(server.clone())),
            server,
            audit_log,
            feeds,
            indexes,
            copier,
        }
    }
}

/// Nodes, disks, regions and voters.
#[derive(Debug)]
pub(super) struct Cluster {
    pub detector: Arc<FailureDetector>,
    pub membership: Membership,
    pub layouts: Layouts,
    pub regions: Arc<Regions>,
    pub enrollment: Arc<Enrollment>,
    pub node_watcher: Arc<NodeWatcher>,
    pub voter_keeper: Arc<VoterKeeper>,
    pub digests: Digests,
    pub slowdowns: SlowdownReports,
}

impl Cluster {
    fn new(base: &Base, signer: Signer, down_out: Duration, leader_stay: Duration) -> Self {
        let Base { server, audit_log, keys, map_changes, copier, .. } = base;
        let detector = Arc::new(FailureDetector::new(server.clone(), down_out));
        let regions = Arc::new(Regions::new(server.clone(), map_changes.clone(), copier.clone()));
        Self {
            membership: Membership::new(server.clone(), map_changes.clone(), detector.clone()),
            layouts: Layouts::new(server.clone(), map_changes.clone(), detector.clone()),
            enrollment: Arc::new(Enrollment::new(
                server.clone(),
                audit_log.clone(),
                keys.clone(),
                map_changes.clone(),
                signer,
            )),
            node_watcher: Arc::new(NodeWatcher::new(
                server.clone(),
                map_changes.clone(),
                detector.clone(),
                regions.clone(),
            )),
            voter_keeper: Arc::new(VoterKeeper::new(server.clone(), leader_stay)),
            digests: Digests::new(server.clone()),
            slowdowns: SlowdownReports::new(server.clone()),
            detector,
            regions,
        }
    }
}

/// Namespaces, their files and objects, and the copies of their content.
#[derive(Debug)]
pub(super) struct Data {
    pub catalog: Arc<Catalog>,
    pub load: Arc<LoadMeter>,
    pub copies: Arc<RegionCopies>,
    pub traffic: Arc<Traffic>,
    pub writer: Arc<Writer>,
    pub files: Files,
    pub documents: Documents,
    pub buckets: Buckets,
    pub indexing: Indexing,
    pub replicator: Arc<Replicator>,
    pub alarms: Arc<Alarms>,
    pub rewinder: Arc<Rewinder>,
}

impl Data {
    fn new(base: &Base, people: &People, down_out: Duration) -> Self {
        let Base { server, audit_log, keys, map_changes, feeds, indexes, quotas, revoker, copier, .. } = base;
        let catalog =
            Arc::new(Catalog::new(server.clone(), audit_log.clone(), quotas.clone(), revoker.clone()));
        let load = Arc::new(LoadMeter::new(server.clone()));
        let copies = Arc::new(RegionCopies::new(server.clone(), indexes.clone(), copier.clone()));
        let alarms = Arc::new(Alarms::new(server.clone(), people.notifier.clone(), people.postman.clone()));
        let writer = Arc::new(Writer::new(
            server.clone(),
            keys.clone(),
            quotas.clone(),
            load.clone(),
            copies.clone(),
            (revoker.clone(), alarms.clone()),
        ));
        Self {
            rewinder: Arc::new(Rewinder::new(server.clone(), quotas.clone(), revoker.clone())),
            alarms,
            traffic: Arc::new(Traffic::new(server.clone(), map_changes.clone(), writer.clone(), down_out)),
            writer,
            files: Files::new(server.clone(), audit_log.clone(), keys.clone()),
            documents: Documents::new(server.clone(), keys.clone(), load.clone(), feeds.board.clone()),
            buckets: Buckets::new(server.clone(), audit_log.clone(), keys.clone(), quotas.clone()),
            indexing: Indexing::new(server.clone(), audit_log.clone(), catalog.clone()),
            replicator: Arc::new(Replicator::new(
                server.clone(),
                audit_log.clone(),
                feeds.clone(),
                copier.clone(),
            )),
            catalog,
            load,
            copies,
        }
    }
}

/// Accounts, sharing and notifications.
#[derive(Debug)]
pub(super) struct People {
    pub sign_ins: Arc<SignIns>,
    pub accounts: Accounts,
    pub addresses: Addresses,
    pub approvals: Approvals,
    pub share_links: ShareLinks,
    pub shares: Shares,
    pub announcer: Announcer,
    pub webhooks: Arc<Webhooks>,
    pub notifier: Arc<Notifier>,
    pub comments: Comments,
    pub postman: Arc<Postman>,
    pub teams: Arc<Teams>,
    pub provisioning: Provisioning,
    pub directory_reader: Arc<DirectoryReader>,
}

impl People {
    fn new(
        base: &Base,
        (provider, connected): (Option<Provider>, Connected),
        push_sender: PushSender,
        web: Arc<dyn Web>,
        day: Duration,
    ) -> Self {
        let Base { server, audit_log, keys, feeds, quotas, revoker, .. } = base;
        let passwords = Arc::new(Passwords::default());
        let push_backlog = Arc::new(Backlog::default());
        let postman = Arc::new(Postman::new(server.clone(), keys.clone(), connected.post, day));
        let teams = Arc::new(Teams::new(server.clone(), keys.clone(), revoker.clone()));
        let sign_ins = Arc::new(SignIns::new(
            server.clone(),
            keys.clone(),
            revoker.clone(),
            passwords.clone(),
            (provider, connected.directory.clone()),
            (quotas.clone(), teams.clone()),
        ));
        let notifier =
            Arc::new(Notifier::new(server.clone(), feeds.clone(), push_sender, push_backlog.clone()));
        Self {
            accounts: Accounts::new(
                server.clone(),
                keys.clone(),
                quotas.clone(),
                revoker.clone(),
                passwords.clone(),
                sign_ins.clone(),
                connected.web_address,
            ),
            addresses: Addresses::new(server.clone(), revoker.clone(), passwords.clone()),
            approvals: Approvals::new(server.clone()),
            share_links: ShareLinks::new(server.clone(), revoker.clone(), passwords.clone(), postman.clone()),
            shares: Shares::new(server.clone(), revoker.clone(), push_backlog, postman.clone()),
            announcer: Announcer::new(server.clone()),
            webhooks: Arc::new(Webhooks::new(server.clone(), web)),
            comments: Comments::new(
                server.clone(),
                audit_log.clone(),
                keys.clone(),
                notifier.clone(),
                quotas.histories.clone(),
            ),
            provisioning: Provisioning {
                server: server.clone(),
                keys: keys.clone(),
                quotas: quotas.clone(),
                revoker: revoker.clone(),
                passwords,
            },
            directory_reader: Arc::new(DirectoryReader::new(server.clone(), connected.directory)),
            notifier,
            sign_ins,
            postman,
            teams,
        }
    }
}

/// Backups, retention, garbage collection, slot moves and growth.
#[derive(Debug)]
pub(super) struct Space {
    pub backup_source: BackupSource,
    pub backup_scheduler: Arc<BackupScheduler>,
    pub collector: Arc<Collector>,
    pub gc_steps: GcSteps,
    pub protector: Arc<Protector>,
    pub archive: Arc<ArchiveKeeper>,
    pub pruner: Arc<Pruner>,
    pub object_expiry: Arc<ObjectExpiry>,
    pub mover: Arc<SlotMover>,
    pub slot_control: SlotControl,
    pub balancer: Arc<Balancer>,
    pub grower: Arc<Grower>,
}

impl Space {
    fn new(
        base: &Base,
        (load, detector): (&Arc<LoadMeter>, &Arc<FailureDetector>),
        gc: Arc<Gc>,
        (backups, archives): (Arc<dyn Backups>, Option<Arc<dyn Archives>>),
        expiry_day: Duration,
        wants_window: bool,
    ) -> Self {
        let Base { server, audit_log, keys, map_changes, indexes, quotas, copier, .. } = base;
        let protector = Arc::new(Protector::new(
            server.clone(),
            audit_log.clone(),
            quotas.clone(),
            expiry_day,
            wants_window,
        ));
        let captures = Arc::new(Captures::default());
        let backup_scheduler = Arc::new(BackupScheduler::new(server.clone(), backups.clone()));
        let collector = Arc::new(Collector::new(
            server.clone(),
            audit_log.clone(),
            gc.clone(),
            backup_scheduler.clone(),
            captures.clone(),
        ));
        let mover = Arc::new(SlotMover::new(server.clone()));
        Self {
            backup_source: BackupSource::new(
                server.clone(),
                audit_log.clone(),
                keys.clone(),
                backups,
                captures,
            ),
            gc_steps: GcSteps::new(server.clone(), indexes.clone(), copier.clone(), gc),
            pruner: Arc::new(Pruner::new(server.clone(), audit_log.clone(), protector.clone(), expiry_day)),
            archive: Arc::new(ArchiveKeeper::new(
                server.clone(),
                audit_log.clone(),
                base.keys.clone(),
                archives,
            )),
            protector,
            object_expiry: Arc::new(ObjectExpiry::new(server.clone(), expiry_day)),
            slot_control: SlotControl::new(server.clone(), audit_log.clone(), map_changes.clone()),
            balancer: Arc::new(Balancer::new(server.clone(), load.clone(), mover.clone(), collector.clone())),
            grower: Arc::new(Grower::new(
                server.clone(),
                map_changes.clone(),
                detector.clone(),
                load.clone(),
                mover.clone(),
                collector.clone(),
            )),
            backup_scheduler,
            collector,
            mover,
        }
    }
}
