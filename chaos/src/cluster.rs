//! The cluster under test: real processes, managed as by `cloudsync dev cluster`.
//!
//! Owns: its directory, and stopping it when the run ends. Knows nothing of: fault selection.

use std::ops::Deref;
use std::path::Path;

use env::Env;
use env::process::{self, Signal};
use node::dev::{DevCluster, DevShape, NodePlan};
use types::{Error, NodeId, Profile, Result};

/// The cluster under test. Dropping it stops its processes but keeps its files.
pub struct TestCluster(DevCluster);

impl Deref for TestCluster {
    type Target = DevCluster;

    fn deref(&self) -> &DevCluster {
        &self.0
    }
}

impl TestCluster {
    /// Starts a cluster in `dir` and waits until it can store files.
    pub async fn start(env: &Env, dir: &Path, node_count: u16) -> Result<Self> {
        let cluster = DevCluster::at(env, &dir.join("cluster"), DevCluster::sibling_program(env)?)?;
        if env.disk.exists(cluster.dir()) {
            let error =
                format!("{} holds a cluster from an earlier run: choose another directory", dir.display());
            return Err(Error::exists(error));
        }
        let test_cluster = Self(cluster);
        let shape = DevShape { nodes: node_count, zones: 3, profile: Profile { k: 4, m: 2 } };
        test_cluster
            .up(shape, &|waiting| crate::progress::progress(format_args!("waiting: {waiting}")))
            .await?;
        Ok(test_cluster)
    }

    /// Sends a signal to one node; `NotFound` when it is not running.
    pub fn signal(&self, node: NodeId, signal: Signal) -> Result<()> {
        let found = self.layout()?.nodes.into_iter().find(|n| n.number == node.0).and_then(|n| n.pid);
        match found {
            Some(pid) if process::signal(pid, signal) => Ok(()),
            _ => Err(Error::not_found(format!("node {node} is not running"))),
        }
    }

    /// Nodes whose process has exited, with their last log lines.
    pub fn exited(&self) -> Result<Vec<String>> {
        let nodes = self.layout()?.nodes.into_iter();
        let exited = nodes.filter(|node| !node.pid.is_some_and(process::is_running));
        let describe =
            |node: NodePlan| format!("node {} has exited: {}", node.number, self.log_tail(&node).join(" / "));
        Ok(exited.map(describe).collect())
    }

    /// Lines of all logs that report a panic.
    pub fn panics(&self) -> Result<Vec<String>> {
        let nodes = self.layout()?.nodes.into_iter();
        let panics = |node: NodePlan| {
            let log = self.log(&node);
            let lines = log.lines().filter(|line| line.contains("panicked at"));
            lines.map(|line| format!("node {}: {line}", node.number)).collect::<Vec<_>>()
        };
        Ok(nodes.flat_map(panics).collect())
    }
}

impl Drop for TestCluster {
    /// Stops the processes even after an error or Ctrl-C, and waits so that their directory can be removed.
    fn drop(&mut self) {
        self.kill_all();
    }
}
