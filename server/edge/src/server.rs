//! Starts and stops an edge.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use client::{Cluster, CredentialFile, Endpoints, KnownNodes};
use env::Env;
use env::task::{self, JoinSet};
use futures::future::join_all;
use net::{
    Client, ClientConfig, HttpCertificate, HttpServer, Load, Page, PageServer, Server, ServerConfig,
    Transport, Upstream,
};
use types::Result;
use types::limits::GATEWAY_DEADLINE;

use crate::cache::Cache;
use crate::native::NativeService;
use crate::proxy::Proxy;
use crate::uplink::Uplink;

/// What an edge serves, and from where.
#[derive(Debug)]
pub struct EdgeConfig {
    /// Issued to `edge/NAME`.
    pub credentials: CredentialFile,
    /// Where the nodes are remembered for the next start.
    pub known_nodes: KnownNodes,
    /// Created if missing.
    pub cache_dir: PathBuf,
    /// Maximum total size of cached chunks, in bytes.
    pub cache_size: u64,
    /// Where native clients connect.
    pub native: Option<SocketAddr>,
    /// Each HTTP listener's name, address and origin.
    pub proxies: Vec<(&'static str, SocketAddr, Upstream)>,
    /// Where `/metrics` and `/readyz` are served.
    pub metrics: Option<SocketAddr>,
}

/// A running edge. Stops when dropped.
#[derive(Default)]
pub struct Edge {
    /// Each listener's name and bound address.
    pub addresses: Vec<(&'static str, SocketAddr)>,
    native: Option<Server>,
    proxies: Vec<HttpServer>,
    pages: Option<PageServer>,
    tasks: JoinSet<()>,
}

impl Edge {
    /// Serves HTTPS if there is a certificate. Fails if the cluster is unreachable or rejects the credentials.
    pub async fn start(env: &Env, config: EdgeConfig, certificate: Option<&HttpCertificate>) -> Result<Self> {
        let (own, disk) = (config.credentials.credentials()?, env.disk.clone());
        access::acting_edge(own.identity())?;
        let cache = task::blocking(move || Cache::open(disk, &config.cache_dir, config.cache_size)).await?;
        let dial = Arc::new(Client::new(env, &own, ClientConfig::default())?);
        let endpoints = Endpoints { addresses: config.credentials.endpoints, transport: Transport::Tcp };
        let cluster = Cluster::connect(env.clone(), dial, endpoints, GATEWAY_DEADLINE).await?;
        config.known_nodes.follow(&cluster);
        let uplink = Uplink::open(cluster, cache).await?;

        let mut edge = Self::default();
        edge.tasks.spawn(uplink.clone().run());
        if let Some(native) = config.native {
            let listen = ServerConfig { native, control: None, load: Load::default() };
            let server =
                Server::start(env, listen, &own, Arc::new(NativeService::new(uplink.clone()))).await?;
            edge.addresses.push(("native", edge.native.insert(server).native_address()));
        }
        for (name, address, upstream) in config.proxies {
            let proxy = Arc::new(Proxy { uplink: uplink.clone(), upstream: Arc::new(upstream) });
            let server = HttpServer::start(address, certificate, proxy).await?;
            edge.addresses.push((name, server.address()));
            edge.proxies.push(server);
        }
        if let Some(address) = config.metrics {
            let server = PageServer::start(address, Arc::new(move |path, _| page(&uplink, path))).await?;
            edge.addresses.push(("metrics", edge.pages.insert(server).address()));
        }
        Ok(edge)
    }

    /// Stops accepting requests and briefly drains those in flight.
    pub async fn stop(self) {
        let proxies = join_all(self.proxies.iter().map(HttpServer::stop));
        futures::join!(proxies, join_all(self.native.iter().map(Server::shutdown)));
    }
}

fn page(uplink: &Uplink, path: &str) -> Option<Page> {
    match (path, uplink.lease()) {
        ("/metrics", _) => Some(Page { is_good: true, text: uplink.cache.metrics_text() }),
        ("/readyz", Ok(_)) => Some(Page { is_good: true, text: "ready\n".to_owned() }),
        ("/readyz", Err(e)) => Some(Page { is_good: false, text: format!("{}\n", e.message()) }),
        _ => None,
    }
}
