//! Brings a development cluster up from an empty directory, stopped nodes or an interrupted attempt.

use client::health::missing;
use client::{ADMIN_FILE, Connection, CredentialFile};
use env::task::boxed;
use proto::certificates::{CreateToken, Grant};
use proto::cluster::ClusterStatus;
use proto::map::{ROOT, Role};
use proto::regions::{ChangeRegions, RegionChange};
use types::{Error, ErrorKind, Result};

use super::layout::DevLayout;
use super::process::free_ports;
use super::{DevCluster, DevShape};
use crate::limits::{DEV_REQUEST_TIMEOUT, DEV_START_PERIOD, DEV_START_TIMEOUT, DEV_TOKEN_VALIDITY};
use crate::platform::RealPlatform;
use crate::token::JoinToken;

/// A running cluster.
#[derive(Debug)]
pub struct Started {
    /// A client with the administrator's rights.
    pub connection: Connection,
    /// Number of its nodes.
    pub nodes: usize,
    /// Whether all nodes were already running.
    pub was_up: bool,
}

impl DevCluster {
    /// Whether the directory holds something other than a cluster, which [`DevCluster::up`] would mix its
    /// files with.
    pub fn is_foreign(&self) -> Result<bool> {
        let disk = &*self.env.disk;
        Ok(disk.exists(&self.dir)
            && !DevLayout::exists(disk, &self.dir)
            && !disk.read_dir(&self.dir).map_err(Error::from)?.is_empty())
    }

    /// Creates missing nodes, starts stopped ones and waits until the cluster is complete. Reports each new
    /// wait reason to `report`.
    #[boxed]
    pub async fn up(&self, shape: DevShape, report: &(dyn Fn(&str) + Sync)) -> Result<Started> {
        self.prepare(shape)?;
        let _lock = self.lock()?;
        let mut layout = self.layout()?;
        let was_up = layout.nodes.iter().all(|node| self.running(node).is_some());
        if !was_up {
            self.start_all(&mut layout, report).await?;
        }
        let expected = layout.complement();
        let connection = self.wait_for(&layout, |status| missing(status, expected), report).await?;
        Ok(Started { connection, nodes: layout.nodes.len(), was_up })
    }

    /// Creates the cluster's directory and network, unless they exist. [`DevCluster::up`] must run inside that network.
    pub fn prepare(&self, shape: DevShape) -> Result<()> {
        shape.check()?;
        self.env
            .disk
            .create_dir_durably(&self.dir)
            .map_err(|e| Error::from(e).context(self.dir.display()))?;
        let _lock = self.lock()?;
        self.start_network(&mut self.load_or_plan(shape)?)
    }

    fn load_or_plan(&self, shape: DevShape) -> Result<DevLayout> {
        let disk = &*self.env.disk;
        if DevLayout::exists(disk, &self.dir) {
            return DevLayout::load(disk, &self.dir);
        }
        let count = usize::from(shape.nodes) * self.wan.regions.len().max(1);
        let ports = free_ports(&self.env.random, count * DevLayout::PORT_COUNT)?;
        let layout = DevLayout::plan(shape, self.choose_network(self.wan.clone()), &ports);
        for node in &layout.nodes {
            let config = layout.config(node, &self.dir)?;
            disk.create_dir_durably(&config.data)?;
            config.disks.iter().try_for_each(|dir| disk.create_dir_durably(dir))?;
            disk.write_atomic(&node.config_file(&self.dir), config.to_toml().as_bytes())?;
        }
        self.save(&layout)?;
        Ok(layout)
    }

    /// Each step is idempotent and is recorded once done.
    async fn start_all(&self, layout: &mut DevLayout, report: &(dyn Fn(&str) + Sync)) -> Result<()> {
        if !layout.nodes[0].joined {
            let config = layout.config(&layout.nodes[0], &self.dir)?;
            let admin = config.data.join(ADMIN_FILE);
            ignore_exists(crate::init(&self.env, &RealPlatform::new(self.env.clone()), &config))?;
            let identity = CredentialFile::load(&*self.env.disk, &admin)?.identity;
            let endpoints = layout.nodes.iter().map(|node| node.native).collect();
            CredentialFile { endpoints, identity, token: None }.save(&*self.env.disk, &self.credentials())?;
            layout.nodes[0].joined = true;
            self.save(layout)?;
        }
        // Start existing members first; all may be needed for a quorum.
        self.start_joined(layout)?;
        if layout.nodes.iter().any(|node| !node.joined) {
            self.join_others(layout, report).await?;
            self.start_joined(layout)?;
        }
        Ok(())
    }

    fn start_joined(&self, layout: &mut DevLayout) -> Result<()> {
        let plan = layout.clone();
        for node in layout.nodes.iter_mut().filter(|node| node.joined) {
            self.start(node, &plan)?;
        }
        self.save(layout)
    }

    /// Joins the nodes sequentially, so that each node's number becomes its id.
    async fn join_others(&self, layout: &mut DevLayout, report: &(dyn Fn(&str) + Sync)) -> Result<()> {
        let cluster = self.wait_for(layout, |_| Vec::new(), report).await?.cluster;
        for name in layout.wan.regions.iter().cloned() {
            let add = ChangeRegions { change: RegionChange::Add { name, first: None }, dry_run: false };
            cluster.ask_until(ROOT, &add, DEV_REQUEST_TIMEOUT, env::time::now() + DEV_START_TIMEOUT).await?;
        }
        let credentials = CredentialFile::load(&*self.env.disk, &self.credentials())?;
        let waiting = layout.nodes.iter().filter(|node| !node.joined).count();
        let question = CreateToken {
            grant: Grant::Join(Role::Meta),
            uses: waiting as u32,
            valid_ms: DEV_TOKEN_VALIDITY.as_millis() as u64,
        };
        let (token, _) = JoinToken::create(&cluster, &credentials, &question).await?;
        for index in 0..layout.nodes.len() {
            if !layout.nodes[index].joined {
                let config = layout.config(&layout.nodes[index], &self.dir)?;
                let joined = ignore_exists(
                    crate::join(&self.env, &RealPlatform::new(self.env.clone()), &config, &token)
                        .await
                        .map(|_| ()),
                );
                joined.map_err(|e| e.context(format!("node {}", layout.nodes[index].number)))?;
                layout.nodes[index].joined = true;
                self.save(layout)?;
            }
        }
        Ok(())
    }

    /// Polls until nothing is missing. Fails early if a process has exited.
    async fn wait_for(
        &self,
        layout: &DevLayout,
        missing: impl Fn(&ClusterStatus) -> Vec<String>,
        report: &(dyn Fn(&str) + Sync),
    ) -> Result<Connection> {
        let mut deadline = env::time::now() + DEV_START_TIMEOUT;
        let mut reported = String::new();
        let mut error = None;
        loop {
            self.check_processes(layout)?;
            let waiting = match self.ask().await {
                Ok((connection, status)) => {
                    let missing = missing(&status);
                    if missing.is_empty() {
                        return Ok(connection);
                    }
                    missing.join(", ")
                }
                Err(e) if e.is_transient() => {
                    error = Some(e);
                    "no answer yet".to_owned()
                }
                Err(e) => return Err(e),
            };
            if waiting != reported {
                report(&waiting);
                reported = waiting;
                deadline = env::time::now() + DEV_START_TIMEOUT;
            }
            if env::time::now() >= deadline {
                let error =
                    error.map(|e| format!("; the last error was: {}", e.message())).unwrap_or_default();
                return Err(Error::unavailable(format!(
                    "nothing changed for {} s: {reported}{error}; the logs are in {}/node*/log",
                    DEV_START_TIMEOUT.as_secs(),
                    self.dir.display()
                )));
            }
            env::time::sleep(DEV_START_PERIOD).await;
        }
    }

    fn check_processes(&self, layout: &DevLayout) -> Result<()> {
        match layout.nodes.iter().find(|node| node.joined && self.running(node).is_none()) {
            None => Ok(()),
            Some(node) => Err(Error::unavailable(format!(
                "node {} exited; the last lines of {}:\n{}",
                node.number,
                node.log_file(&self.dir).display(),
                self.log_tail(node).join("\n")
            ))),
        }
    }

    async fn ask(&self) -> Result<(Connection, ClusterStatus)> {
        let connection = self.connect().await?;
        let status = connection.cluster.fetch_status().await?;
        Ok((connection, status))
    }
}

/// A step that an earlier attempt finished counts as done.
fn ignore_exists(done: Result<()>) -> Result<()> {
    match done {
        Err(e) if e.kind() == ErrorKind::Exists => Ok(()),
        done => done,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_completed_step_counts_as_success() {
        assert_eq!(ignore_exists(Err(Error::exists("x"))), Ok(()));
        assert_eq!(ignore_exists(Err(Error::invalid("x"))), Err(Error::invalid("x")));
    }
}
