//! The network of a development cluster with regions: a namespace for each and a router that delays and drops packets, or
//! else delays in the transport. The machine's own network is not changed.

use std::ffi::OsString;
use std::sync::Arc;
use std::time::Duration;

use env::network::Tun;
use env::process::{self, Signal};
use env::time::Instant;
use net::DELAYS_VARIABLE;
use tokio::sync::{mpsc, watch};
use types::{Error, Result};

use super::DevCluster;
use super::layout::DevLayout;
use super::wan::{Wan, WanLink};
use crate::limits::{DEV_LINK_PACKET_COUNT_MAX, DEV_START_PERIOD};

/// Larger than the MTU of a TUN device.
const PACKET_SIZE_MAX: usize = 2048;

impl DevCluster {
    /// Gives the regions network namespaces if this machine allows it.
    pub(super) fn choose_network(&self, mut wan: Wan) -> Wan {
        if self.wants_namespaces && !wan.regions.is_empty() {
            wan.namespaces = Some(format!("cloudsync-{:08x}", self.env.random.u64() as u32));
            if wan.namespace(0).is_some_and(|first| first.create(wan.address(0)).is_err()) {
                wan.namespaces = None;
            }
        }
        wan
    }

    /// Creates the namespaces and starts the router, unless they already exist.
    pub(super) fn start_network(&self, layout: &mut DevLayout) -> Result<()> {
        let wan = &mut layout.wan;
        if wan.namespaces.is_none() || self.router(wan).is_some() {
            return Ok(());
        }
        create_namespaces(wan)?;
        let args = ["dev", "cluster", "route", "--dir", &self.dir.to_string_lossy()].map(str::to_owned);
        let variables = [(process::THREADS_VARIABLE, "1".to_owned())];
        let pid =
            process::start_detached_with(&self.program, &args, &variables, &self.dir.join("router.log"))?;
        self.wait_for_exec(pid);
        wan.router = Some(pid);
        self.save(layout)
    }

    pub(super) fn stop_network(&self, wan: &mut Wan) -> Result<()> {
        if let Some(pid) = self.router(wan) {
            process::signal(pid, Signal::Kill);
        }
        wan.router = None;
        Ok((0..wan.regions.len())
            .filter_map(|region| wan.namespace(region))
            .try_for_each(|namespace| namespace.remove())?)
    }

    fn router(&self, wan: &Wan) -> Option<u32> {
        wan.router
            .filter(|pid| self.has_argument(*pid, "route".as_ref()) && self.has_argument(*pid, &self.dir))
    }

    /// Replaces this process with a command that runs in a region. Returns only on failure.
    pub fn exec(&self, region: &str, command: Vec<OsString>) -> Result<()> {
        let layout = self.layout()?;
        let region = layout.wan.find(region)?;
        let prefix = layout.wan.namespace(region).into_iter().flat_map(|namespace| namespace.prefix());
        let command = Vec::from_iter(prefix.map(OsString::from).chain(command));
        let mut variables = vec![(DELAYS_VARIABLE, layout.delays_from(region))];
        if std::env::var_os("CLOUDSYNC_CREDENTIALS").is_none() {
            variables.push(("CLOUDSYNC_CREDENTIALS", self.credentials().display().to_string()));
        }
        Err(Error::from(process::replace(&command, &variables)).context(command[0].display()))
    }

    /// Runs this process's command again inside the cluster's network, unless it can reach the nodes from here.
    pub fn enter(&self) -> Result<()> {
        let wan = self.layout()?.wan;
        if std::env::var_os(DELAYS_VARIABLE).is_some() || wan.namespaces.is_none() {
            return Ok(());
        }
        if self.router(&wan).is_none() {
            return Err(Error::unavailable("the cluster's network is down: run `cloudsync dev cluster up`"));
        }
        self.exec(
            &wan.regions[0],
            [self.program.clone().into()].into_iter().chain(std::env::args_os().skip(1)).collect(),
        )
    }

    /// Sets the delay and packet loss from one region to another. Without a delay, restores the default.
    pub fn set_link(&self, from: &str, to: &str, delay_ms: Option<u16>, loss_percent: u8) -> Result<()> {
        let _lock = self.lock()?;
        let mut layout = self.layout()?;
        let (from, to) = (layout.wan.find(from)?, layout.wan.find(to)?);
        if layout.wan.namespaces.is_none() || from == to {
            return Err(Error::invalid("only links between two network namespaces can be changed"));
        }
        let delay_ms = delay_ms.unwrap_or(WanLink::between(from, to).delay_ms);
        layout.wan.links[from][to] = WanLink { delay_ms, loss_percent };
        self.save(&layout)
    }

    /// Carries packets between the namespaces for as long as the cluster's directory exists.
    pub async fn route(&self) -> Result<()> {
        let wan = self.layout()?.wan;
        create_namespaces(&wan)?;
        let namespaces = (0..wan.regions.len()).filter_map(|region| wan.namespace(region));
        let devices =
            namespaces.map(|namespace| Ok(Arc::new(namespace.attach()?))).collect::<Result<Vec<_>>>()?;
        let wan = watch::Sender::new(wan);
        for from in 0..devices.len() {
            env::task::spawn(forward(self.env.clone(), from, devices.clone(), wan.subscribe()));
        }
        loop {
            env::time::sleep(DEV_START_PERIOD).await;
            wan.send_replace(self.layout()?.wan);
        }
    }
}

fn create_namespaces(wan: &Wan) -> Result<()> {
    for region in 0..wan.regions.len() {
        let created = wan.namespace(region).map(|namespace| namespace.create(wan.address(region)));
        created.transpose().map_err(|e| Error::from(e).context("creating a network namespace"))?;
    }
    Ok(())
}

/// Forwards the packets that leave one region.
async fn forward(env: env::Env, from: usize, devices: Vec<Arc<Tun>>, wan: watch::Receiver<Wan>) {
    let queues = Vec::from_iter(devices.iter().cloned().map(|device| {
        let (queue, mut packets) = mpsc::channel::<(Instant, Vec<u8>)>(DEV_LINK_PACKET_COUNT_MAX);
        env::task::spawn(async move {
            while let Some((due, packet)) = packets.recv().await {
                env::time::sleep_until(due).await;
                device.send(&packet);
            }
        });
        queue
    }));
    let mut packet = vec![0; PACKET_SIZE_MAX];
    while let Ok(size) = devices[from].receive(&mut packet).await {
        let wan = wan.borrow();
        let Some(to) = wan.destination(&packet[..size]) else { continue };
        let WanLink { delay_ms, loss_percent } = wan.links[from][to];
        if env.random.below(100) < loss_percent.into() {
            continue;
        }
        if delay_ms == 0 {
            // A timer would round it up to a millisecond.
            devices[to].send(&packet[..size]);
        } else {
            let _ = queues[to].try_send((
                env::time::now() + Duration::from_millis(delay_ms.into()),
                packet[..size].to_vec(),
            ));
        }
    }
}
