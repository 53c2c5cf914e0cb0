//! One simulated machine: its disk, stores, clock and process.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use env::disk::{DiskImage, SimDisk};
use env::task::Owner;
use env::{Disk, Env, Random};
use net::testing::Switchboard;
use node::config::{ClusterConfig, NodeConfig};
use node::{Node, Platform};
use proto::map::Role;
use proto::regions::FIRST_REGION;
use tokio::sync::oneshot;
use types::{Error, NodeId, RegionId, Result, limits};

use super::shape::Shape;
use super::share::{Mounted, Share};
use crate::plan::MetadataDamage;
use crate::platform::{SimPlatform, StoreImages};
use crate::witness::AppliedEntries;

/// One machine: its persistent state and any running process.
pub struct SimNode {
    /// The machine's number.
    pub id: NodeId,
    /// The id that the cluster gave it.
    pub member: NodeId,
    pub region: RegionId,
    pub config: NodeConfig,
    pub env: Env,
    pub disk: SimDisk,
    /// What it has mounted for the archive.
    pub share: Option<Share>,
    pub platform: Arc<SimPlatform>,
    process_count: u64,
    /// An earlier image of its data directory.
    pub copy: Option<(DiskImage, StoreImages)>,
    pub process: Option<Process>,
}

/// A running node. The simulator never stops one gracefully.
pub struct Process {
    pub owner: Owner,
}

impl SimNode {
    pub fn new(
        number: u64,
        shape: Shape,
        random: &Random,
        network: &Switchboard,
        applied: &Arc<AppliedEntries>,
    ) -> Self {
        let seed = random.u64();
        let address = |port| SocketAddr::from(([10, 0, 0, number as u8], port));
        let is_meta = number <= shape.meta;
        let config = NodeConfig {
            data: PathBuf::from("/data"),
            zone: format!("zone{}", (number - 1) % 3 + 1),
            roles: if is_meta { vec![Role::Meta, Role::Block] } else { vec![Role::Block] },
            native: address(7400),
            control: address(7401),
            disks: vec![PathBuf::from("/disk1")],
            meta_down_out: limits::SIM_META_DOWN_OUT,
            meta_expiry_day: limits::EXPIRY_DAY_DEFAULT,
            gc_period: limits::SIM_GC_PERIOD,
            gc_grace: limits::SIM_GC_PERIOD,
            log_tail_count: limits::SIM_LOG_TAIL_COUNT,
            // The index has threads of its own, so only the search tests run it.
            search: node::config::SearchConfig { enabled: false, ..Default::default() },
            cluster: ClusterConfig {
                profile: shape.profile,
                pg_count: shape.pg_count,
                protection_window: std::time::Duration::ZERO,
                ..ClusterConfig::default()
            },
            ..NodeConfig::default()
        };
        let disk = SimDisk::new(seed);
        let env = Env { disk: Arc::new(disk.clone()), ..Env::simulated(seed + 1) };
        let platform = Arc::new(SimPlatform::new(
            network.clone(),
            Random::seeded(seed + 2),
            env.clock.clone(),
            applied.clone(),
        ));
        let (id, region) = (NodeId(number), FIRST_REGION);
        Self {
            id,
            member: id,
            region,
            config,
            env,
            disk,
            share: None,
            platform,
            process_count: 0,
            copy: None,
            process: None,
        }
    }

    /// Runs a step of the node's set-up as a process of its own.
    pub async fn run_setup_step<T: Send + 'static, F>(
        &mut self,
        step: impl FnOnce(Env, Arc<dyn Platform>, NodeConfig) -> F + Send + 'static,
    ) -> Result<T>
    where
        F: Future<Output = Result<T>> + Send + 'static,
    {
        let owner = self.new_owner();
        let (env, platform, config) = (self.env.clone(), self.platform.clone(), self.config.clone());
        let done = owner.spawn(async move { step(env, platform, config).await });
        let done = done.await.map_err(|e| Error::internal(e.to_string()))?;
        owner.kill();
        done
    }

    /// Creates a new process owner and invalidates the previous process's disk handles.
    fn new_owner(&mut self) -> Owner {
        self.process_count += 1;
        self.disk = self.disk.reopen();
        self.env.disk = match &self.share {
            Some(share) => Arc::new(Mounted(self.disk.clone(), share.clone())),
            None => Arc::new(self.disk.clone()),
        };
        Owner::new(format!("node{}.{}", self.id, self.process_count), Random::seeded(self.env.random.u64()))
    }

    /// Starts the process. Returns once it serves, or with the error that prevented it.
    pub async fn start(&mut self) -> Result<()> {
        assert!(self.process.is_none(), "node {} is already running", self.id);
        let owner = self.new_owner();
        let (env, platform, config) = (self.env.clone(), self.platform.clone(), self.config.clone());
        let (started, start) = oneshot::channel();
        owner.spawn(async move {
            let started_node = Node::start(env, platform, config).await;
            let (node, outcome) = match started_node {
                Ok(node) => (Some(node), Ok(())),
                Err(e) => (None, Err(e)),
            };
            let _ = started.send(outcome); // The world may have ended.
            if node.is_some() {
                std::future::pending::<()>().await; // Until the power fails.
            }
        });
        self.process = Some(Process { owner });
        let outcome = start.await.unwrap_or_else(|_| Err(Error::unavailable("killed while it started")));
        if outcome.is_err() {
            self.process = None;
        }
        outcome
    }

    pub fn damage_metadata(&mut self, damage: MetadataDamage) {
        let (data, meta) = (self.config.data.clone(), self.config.data.join("meta"));
        let disk = self.disk.reopen();
        let remove = |path: &Path| {
            disk.remove_dir_all(path).and_then(|()| disk.sync_dir(&data)).expect("a healthy disk removes it");
        };
        let roll_back = |path: &Path| {
            let (files, stores) = self.copy.as_ref().expect("it was copied before");
            disk.put_back(files, path);
            self.platform.put_back(stores, path);
        };
        match damage {
            MetadataDamage::Lost => {
                remove(&meta);
                self.platform.lose(&meta);
            }
            MetadataDamage::LogLost => {
                let stores = disk.read_dir(&meta).expect("a meta node has this directory");
                stores.iter().for_each(|store| remove(&meta.join(store)));
            }
            MetadataDamage::StatesLost => self.platform.lose(&meta),
            MetadataDamage::RolledBack => roll_back(&meta),
            MetadataDamage::NodeRolledBack => roll_back(&data),
            MetadataDamage::StatesRot(count) => self.platform.rot(&meta, count),
            MetadataDamage::LogRot(count) => drop(disk.rot(&meta, count)),
        }
    }

    pub fn crash(&mut self, network: &Switchboard) {
        // Crash the disk and stores first, so that destructors cannot write.
        self.disk.crash();
        self.platform.crash();
        [self.config.native, self.config.control].iter().for_each(|address| network.detach(*address));
        if let Some(process) = self.process.take() {
            process.owner.kill();
        }
    }
}
