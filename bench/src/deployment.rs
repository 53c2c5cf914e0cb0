//! The system under test: real `cloudsync` processes on loopback.
//!
//! Owns: starting and stopping them, their CPU time, finding and killing the leader.
//! Knows nothing of: the measurements.

use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::path::{Path, PathBuf};
use std::time::Duration;

use client::ADMIN_FILE;
use env::Env;
use env::disk::FAULTS_VARIABLE;
use node::dev::{DevCluster, DevShape};
use types::{Error, NodeId, Profile, Result};

use crate::context::{Bench, log_progress};
use crate::session::Session;

/// How long a cluster may take to start or to restart.
const START_TIMEOUT: Duration = Duration::from_secs(180);
/// Polling interval while waiting for that.
const POLL_PERIOD: Duration = Duration::from_millis(20);
/// The cluster's directory and the embedded cluster's log, relative to the deployment's directory.
const DATA: &str = "data";
const LOG: &str = "log";
/// Listen address for endpoints whose port is discovered afterwards.
const ANY_PORT: &str = "127.0.0.1:0";
/// Attempts to find two consecutive free ports.
const PORT_TRIES: usize = 64;

/// The kind of cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// `cloudsync dev cluster up`: eight processes with a disk each, three zones.
    Cluster,
    /// `cloudsync up`: one process, six disks.
    Embedded,
    /// `cloudsync dev cluster up` with three nodes, all of them meta nodes.
    Meta,
}

impl Kind {
    /// The name used in tables.
    pub fn title(self) -> &'static str {
        match self {
            Kind::Cluster => "8-node cluster, 4+2, 3 zones",
            Kind::Embedded => "embedded, 6 disks, 4+2",
            Kind::Meta => "3 nodes, 2+1, 3 zones",
        }
    }

    fn shape(self) -> DevShape {
        match self {
            Kind::Meta => DevShape { nodes: 3, zones: 3, profile: Profile { k: 2, m: 1 } },
            Kind::Cluster | Kind::Embedded => {
                DevShape { nodes: 8, zones: 3, profile: Profile { k: 4, m: 2 } }
            }
        }
    }
}

/// A running cluster.
pub struct Deployment {
    /// Which kind it is.
    pub kind: Kind,
    env: Env,
    dir: PathBuf,
    processes: Processes,
}

enum Processes {
    Cluster(Box<DevCluster>),
    Embedded(u32),
}

impl Deployment {
    /// Starts a new cluster and waits until it can store files.
    pub async fn start(bench: &Bench, kind: Kind) -> Result<Self> {
        Self::start_with(bench, kind, Vec::new()).await
    }

    /// Starts a cluster whose disks follow the fault rules in a file, while it exists (docs/operations/disks.md).
    pub async fn start_with_faults(bench: &Bench, kind: Kind, rules: &Path) -> Result<Self> {
        let variables = vec![(FAULTS_VARIABLE, rules.display().to_string())];
        Self::start_with(bench, kind, variables).await
    }

    /// Starts a cluster whose nodes have these environment variables.
    pub async fn start_with(
        bench: &Bench,
        kind: Kind,
        variables: Vec<(&'static str, String)>,
    ) -> Result<Self> {
        log_progress(format_args!("starting: {}", kind.title()));
        let program = DevCluster::sibling_program(&bench.env)?;
        let dir = bench.scratch.join(match kind {
            Kind::Cluster => "cluster",
            Kind::Embedded => "embedded",
            Kind::Meta => "meta",
        });
        let env = bench.env.clone();
        // An earlier part may have left its cluster here, with the pids of processes that are still exiting.
        if env.disk.exists(&dir) {
            env.disk.remove_dir_all(&dir)?;
        }
        env.disk.create_dir_all(&dir)?;
        let data = dir.join(DATA);
        let processes = match kind {
            Kind::Cluster | Kind::Meta => {
                Processes::Cluster(Box::new(DevCluster::at(&env, &data, program)?.with_variables(variables)))
            }
            Kind::Embedded => Processes::Embedded(start_embedded(&program, &data, &dir.join(LOG))?),
        };
        let deployment = Self { kind, env, dir, processes };
        match kind {
            Kind::Cluster | Kind::Meta => deployment.bring_up().await?,
            Kind::Embedded => deployment.wait_for_embedded().await?,
        }
        Ok(deployment)
    }

    /// The administrator's credential file.
    pub fn credentials(&self) -> PathBuf {
        self.dir.join(DATA).join(ADMIN_FILE)
    }

    /// Each node's log. Not available for an embedded cluster.
    pub fn logs(&self) -> Result<Vec<String>> {
        let cluster = self.cluster()?;
        Ok(cluster.layout()?.nodes.iter().map(|node| cluster.log(node)).collect())
    }

    /// CPU seconds that all its processes have used so far.
    pub fn cpu_seconds(&self) -> f64 {
        self.pids().into_iter().filter_map(env::process::cpu_seconds_of).sum()
    }

    /// The address that the embedded cluster prints after a prefix such as "S3 on", once it is serving.
    pub async fn printed_address(&self, prefix: &str) -> Result<String> {
        let (prefix, deadline) = (format!("{prefix} http://"), env::time::now() + START_TIMEOUT);
        while env::time::now() < deadline {
            let output = String::from_utf8_lossy(&self.env.disk.read(&self.dir.join(LOG))?).into_owned();
            let rest = output.split_once(&prefix).map(|(_, rest)| rest);
            if let Some(address) = rest.and_then(|rest| rest.split_whitespace().next()) {
                return Ok(address.trim_end_matches('.').to_owned());
            }
            env::time::sleep(POLL_PERIOD).await;
        }
        Err(Error::unavailable(format!("`cloudsync up` did not print {prefix:?}")))
    }

    /// Finds the process that leads a namespace's partition. Not available for an embedded cluster.
    pub async fn leader(&self, session: &Session) -> Result<u32> {
        let cluster = self.cluster()?;
        let partition = session.cluster.map().namespace_partition(session.namespace.id());
        let number = cluster.leader(partition).await?;
        let node = cluster.layout()?.nodes.into_iter().find(|node| node.number == number);
        node.and_then(|node| node.pid)
            .ok_or_else(|| Error::internal(format!("node {number} leads but has no process")))
    }

    /// Starts the nodes that are not running and waits until all slots are filled. Only for the eight-node cluster.
    pub async fn bring_up(&self) -> Result<()> {
        self.cluster()?
            .up(self.kind.shape(), &|waiting| log_progress(format_args!("waiting: {waiting}")))
            .await
            .map(|_| ())
    }

    /// Kills one node with SIGKILL. Not available for an embedded cluster.
    pub async fn kill(&self, node: NodeId) -> Result<()> {
        self.cluster()?.kill(&[node.0]).await.map(drop)
    }

    /// Restarts one node without waiting for it. Not available for an embedded cluster.
    pub async fn restart(&self, node: NodeId) -> Result<()> {
        self.cluster()?.restart(&[node.0]).await
    }

    /// The directory of a node's only disk. Not available for an embedded cluster.
    pub fn disk_dir(&self, node: NodeId) -> Result<PathBuf> {
        let layout = self.cluster()?.layout()?;
        let plan = layout.nodes.iter().find(|plan| plan.number == node.0);
        let plan = plan.ok_or_else(|| Error::internal(format!("there is no node {node}")))?;
        let mut disks = layout.config(plan, &self.dir.join(DATA))?.disks;
        disks.pop().ok_or_else(|| Error::internal(format!("node {node} has no disk")))
    }

    /// The directories of all disks. Not available for an embedded cluster.
    pub fn disk_dirs(&self) -> Result<Vec<PathBuf>> {
        self.numbers()?.into_iter().map(|number| self.disk_dir(NodeId(number))).collect()
    }

    /// Kills all nodes at once with SIGKILL. Not available for an embedded cluster.
    pub async fn kill_nodes(&self) -> Result<()> {
        self.cluster()?.kill(&self.numbers()?).await.map(drop)
    }

    /// Restarts all nodes without waiting for them. Not available for an embedded cluster.
    pub async fn restart_nodes(&self) -> Result<()> {
        self.cluster()?.restart(&self.numbers()?).await
    }

    fn numbers(&self) -> Result<Vec<u64>> {
        Ok(self.cluster()?.layout()?.nodes.iter().map(|node| node.number).collect())
    }

    /// Stops all processes and removes their data.
    pub async fn stop(self) {
        env::process::kill_all(&self.pids());
        if let Err(e) = self.env.disk.remove_dir_all(&self.dir) {
            log_progress(format_args!("cannot remove {}: {e}", self.dir.display()));
        }
    }

    fn cluster(&self) -> Result<&DevCluster> {
        match &self.processes {
            Processes::Cluster(cluster) => Ok(cluster),
            Processes::Embedded(_) => Err(Error::internal("an embedded cluster has one process")),
        }
    }

    async fn wait_for_embedded(&self) -> Result<()> {
        let deadline = env::time::now() + START_TIMEOUT;
        while let Err(e) = Session::open(&self.env, &self.credentials()).await {
            if !self.pids().into_iter().all(env::process::is_running) || env::time::now() >= deadline {
                let output = self.env.disk.read(&self.dir.join(LOG)).unwrap_or_default();
                return Err(e.context(format!(
                    "`cloudsync up` printed: {}",
                    String::from_utf8_lossy(&output).trim()
                )));
            }
            env::time::sleep(POLL_PERIOD).await;
        }
        Ok(())
    }

    /// The pids of its processes, including those that have exited.
    pub fn pids(&self) -> Vec<u32> {
        match &self.processes {
            Processes::Cluster(cluster) => cluster.pids(),
            Processes::Embedded(pid) => vec![*pid],
        }
    }
}

impl Drop for Deployment {
    /// Stops the processes even after an error or Ctrl-C, and waits so that their directory can be removed.
    fn drop(&mut self) {
        env::process::kill_all(&self.pids());
    }
}

fn start_embedded(program: &Path, data: &Path, log: &Path) -> Result<u32> {
    let listen = format!("127.0.0.1:{}", free_port_pair()?);
    let data = data.display().to_string();
    let args =
        ["up", "--data", &data, "--disks", "6", "--listen", &listen, "--web", ANY_PORT, "--s3", ANY_PORT];
    Ok(env::process::start_detached(program, &args.map(str::to_owned), log)?)
}

/// The first of two consecutive ports free for both TCP and UDP.
fn free_port_pair() -> Result<u16> {
    for _ in 0..PORT_TRIES {
        let first = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let port = first.local_addr()?.port();
        let Some(next) = port.checked_add(1) else { continue };
        let second = TcpListener::bind((Ipv4Addr::LOCALHOST, next));
        if second.is_ok() && UdpSocket::bind((Ipv4Addr::LOCALHOST, port)).is_ok() {
            return Ok(port);
        }
    }
    Err(Error::unavailable("no two free ports in a row on loopback"))
}
