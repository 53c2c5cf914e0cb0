//! Clusters of real processes on this machine's loopback: for development, demonstrations, tests and measurements.
//!
//! Owns: the directory of such a cluster, its processes, and when it counts as started.
//! Knows nothing of: node internals, output formatting.

mod layout;
mod network;
mod process;
mod start;
mod wan;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use client::health::leader;
use client::{ADMIN_FILE, Connection, CredentialFile};
use env::process::Signal;
use env::task::boxed;
use env::{Env, File, OpenMode};
use net::ClientConfig;
use proto::cluster::ClusterStatus;
use types::{Error, PartitionId, Result};

use crate::limits::{DEV_NOTICE_TIMEOUT, DEV_REQUEST_TIMEOUT, DEV_START_PERIOD};

use layout::no_cluster;
pub use layout::{DevLayout, DevShape, NodePlan};
pub use start::Started;
pub use wan::Wan;

/// A cluster in one directory.
#[derive(Debug)]
pub struct DevCluster {
    env: Env,
    dir: PathBuf,
    program: PathBuf,
    /// Additional environment variables for the nodes.
    variables: Vec<(&'static str, String)>,
    /// The regions of a new cluster.
    wan: Wan,
    wants_namespaces: bool,
}

impl DevCluster {
    /// The cluster in `dir`, whether it exists yet or not. Its nodes run `program`, a `cloudsync` binary.
    pub fn at(env: &Env, dir: &Path, program: PathBuf) -> Result<Self> {
        let dir = std::path::absolute(dir).map_err(|e| Error::from(e).context(dir.display()))?;
        Ok(Self {
            env: env.clone(),
            dir,
            program,
            variables: Vec::new(),
            wan: Wan::default(),
            wants_namespaces: false,
        })
    }

    /// Sets these environment variables for processes started from now on.
    #[must_use]
    pub fn with_variables(self, variables: Vec<(&'static str, String)>) -> Self {
        Self { variables, ..self }
    }

    /// Gives a new cluster these regions, in network namespaces if that is wanted and possible.
    #[must_use]
    pub fn with_regions(self, wan: Wan, wants_namespaces: bool) -> Self {
        Self { wan, wants_namespaces, ..self }
    }

    /// The `cloudsync` binary next to the running program; `NotFound` when there is none.
    pub fn sibling_program(env: &Env) -> Result<PathBuf> {
        let program = env::process::current_exe()?.with_file_name("cloudsync");
        if !env.disk.exists(&program) {
            let error = format!("{} is missing: build it with `make build`", program.display());
            return Err(Error::not_found(error));
        }
        Ok(program)
    }

    /// The cluster's directory, as an absolute path.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The administrator's credential file, with the addresses of all nodes.
    pub fn credentials(&self) -> PathBuf {
        self.dir.join(ADMIN_FILE)
    }

    /// Its nodes. `NotFound` when there is no cluster in the directory.
    pub fn layout(&self) -> Result<DevLayout> {
        DevLayout::load(&*self.env.disk, &self.dir)
    }

    /// Fetches the cluster status from the root leader.
    #[boxed]
    pub async fn fetch_status(&self) -> Result<ClusterStatus> {
        self.connect().await?.cluster.fetch_status().await
    }

    /// The number of the node that leads a partition. `Unavailable` while there is none.
    #[boxed]
    pub async fn leader(&self, partition: PartitionId) -> Result<u64> {
        let (layout, status) = (self.layout()?, self.fetch_status().await?);
        let native =
            leader(&status, partition).and_then(|id| status.map.nodes.get(&id)).map(|node| node.native);
        let node = layout.nodes.iter().find(|node| Some(node.native) == native);
        node.map(|node| node.number).ok_or_else(|| {
            Error::unavailable(format!("partition {partition} has no leader at the moment: try again"))
        })
    }

    /// Kills the nodes simultaneously with SIGKILL and waits for them to exit. Returns the numbers of those
    /// that were running.
    #[boxed]
    pub async fn kill(&self, numbers: &[u64]) -> Result<Vec<u64>> {
        let _lock = self.lock()?;
        let mut layout = self.layout()?;
        layout.check_numbers(numbers)?;
        let mut killed = Vec::new();
        // Send all signals before waiting, so that the nodes die together.
        for node in layout.nodes.iter().filter(|node| numbers.contains(&node.number)) {
            if let Some(pid) = self.running(node) {
                env::process::signal(pid, Signal::Kill);
                killed.push(node.number);
            }
        }
        for node in layout.nodes.iter_mut().filter(|node| numbers.contains(&node.number)) {
            self.stop(node, Signal::Kill).await?;
        }
        self.save(&layout)?;
        Ok(killed)
    }

    /// Waits until the cluster has marked these nodes down. The wait is short, since that never happens
    /// without a quorum.
    pub async fn wait_until_noticed(&self, numbers: &[u64]) -> Result<()> {
        let layout = self.layout()?;
        let gone = layout.nodes.iter().filter(|node| numbers.contains(&node.number));
        let gone: Vec<SocketAddr> = gone.map(|node| node.native).collect();
        let marked_down = async {
            loop {
                let status = self.fetch_status().await;
                let is_up = |status: &ClusterStatus| {
                    status.map.nodes.values().any(|node| node.up && gone.contains(&node.native))
                };
                if status.is_ok_and(|status| !is_up(&status)) {
                    return;
                }
                env::time::sleep(DEV_START_PERIOD).await;
            }
        };
        let _ = env::time::timeout(DEV_NOTICE_TIMEOUT, marked_down).await;
        Ok(())
    }

    /// Restarts nodes, stopping them first if they are running. `Invalid` for nodes that were never created.
    #[boxed]
    pub async fn restart(&self, numbers: &[u64]) -> Result<()> {
        let _lock = self.lock()?;
        let mut layout = self.layout()?;
        layout.check_numbers(numbers)?;
        let plan = layout.clone();
        for node in layout.nodes.iter_mut().filter(|node| numbers.contains(&node.number)) {
            if !node.joined {
                return Err(Error::invalid(format!(
                    "node {} was never created: run `dev cluster up`",
                    node.number
                )));
            }
            self.stop(node, Signal::Terminate).await?;
            self.start(node, &plan)?;
        }
        self.save(&layout)
    }

    /// Asks all nodes to stop and waits for them; their data stays. Returns how many were running.
    #[boxed]
    pub async fn down(&self) -> Result<usize> {
        let _lock = self.lock()?;
        let mut layout = self.layout()?;
        let running: Vec<u32> = layout.nodes.iter().filter_map(|node| self.running(node)).collect();
        for pid in &running {
            env::process::signal(*pid, Signal::Terminate);
        }
        for node in &mut layout.nodes {
            self.stop(node, Signal::Terminate).await?;
        }
        self.stop_network(&mut layout.wan)?;
        self.save(&layout)?;
        Ok(running.len())
    }

    fn save(&self, layout: &DevLayout) -> Result<()> {
        layout.save(&*self.env.disk, &self.dir)
    }

    /// Connects as the administrator.
    #[boxed]
    pub async fn connect(&self) -> Result<Connection> {
        let file = CredentialFile::load(&*self.env.disk, &self.credentials())?;
        file.connect(&self.env, ClientConfig::default(), DEV_REQUEST_TIMEOUT).await
    }

    /// Locks the cluster's directory. Two programs starting and stopping processes concurrently would lose
    /// track of some.
    fn lock(&self) -> Result<Arc<dyn File>> {
        let path = self.dir.join("lock");
        let open = || -> std::io::Result<_> {
            let file = self.env.disk.open(&path, OpenMode::Create)?;
            Ok(file.try_lock()?.then_some(file))
        };
        let file = open().map_err(|e| no_cluster(e.into(), &self.dir))?;
        file.ok_or_else(|| {
            Error::unavailable(format!(
                "another command is working on the cluster in {}: wait until it is done",
                self.dir.display()
            ))
        })
    }
}
