//! A node's platform dependencies beyond `env`: stores, connections and certificates.
//!
//! [`RealPlatform`] uses RocksDB, sockets and real keys. The simulator's platform uses memory, a simulated
//! network and fixed certificates, since key generation cannot be seeded.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use async_trait::async_trait;
use env::Env;
use env::budget::scaled;
use extract::{Extractor, Sandbox};
use front::Assets;
use kv::{Kv, RocksKv};
use net::{
    Authority, Client, ClientConfig, ClientIdentity, Counters, Credentials, Dial, KeyPair, Load, LocalPort,
    Page, PageServer, Server, ServerConfig, Service, Terms, Trust,
};
use proto::seal::ClusterSecret;
use types::limits::NODE_DEVICE_COUNT_MAX;
use types::{ClusterId, Millis, Result, Serial};

use crate::config::NodeConfig;
use crate::limits::{CLIENT_COUNT_MIN, DESCRIPTOR_RESERVE_DIVISOR, RUNNING_COUNT_PER_CORE};
use crate::listeners::{Listeners, View};

/// A node's platform. Certificates and keys are opaque PEM text.
#[async_trait]
pub trait Platform: Send + Sync + Debug + 'static {
    /// Opens a store, creating it when missing.
    fn open_kv(&self, path: &Path) -> Result<Arc<dyn Kv>>;
    /// Reads a store without changing it. A missing one reads as empty. The default suits stores without files.
    fn inspect_kv(&self, path: &Path) -> Result<Arc<dyn kv::Read>> {
        let store: Arc<dyn Kv> = self.open_kv(path)?;
        Ok(store as Arc<dyn kv::Read>)
    }
    /// Sets the process's memory budget. Simulated nodes share a process, and have none.
    fn limit_memory(&self, _mib: u32) {}

    /// Number of processor cores. That of a simulated node does not depend on the machine.
    fn core_count(&self) -> usize {
        8
    }

    /// Attaches a node with this configuration and `credentials` to the network.
    fn appear(&self, config: &NodeConfig, credentials: &str) -> Result<Arc<dyn Presence>>;

    /// Starts the monitoring endpoint, if configured. A platform without sockets has none.
    async fn show(&self, _: &NodeConfig, _: ShowPage) -> Result<Option<PageServer>> {
        Ok(None)
    }

    /// Starts the configured S3 and web front ends. A platform without sockets has none.
    async fn open_listeners(
        &self,
        _config: &NodeConfig,
        _credentials: &str,
        _secret: ClusterSecret,
        _view: View,
    ) -> Result<Option<Listeners>> {
        Ok(None)
    }

    /// The decoders for search and thumbnails. A node without them indexes nothing.
    fn extractor(&self) -> Option<Arc<dyn Extractor>> {
        None
    }

    /// An observer of the entries that this node applies. Only simulations have one.
    fn witness(&self) -> Option<Arc<dyn raft::Witness>> {
        None
    }

    /// An anonymous client that trusts the nodes certified by the CA `authority`.
    fn dial_anonymously(&self, config: &NodeConfig, authority: &str) -> Result<Arc<dyn Dial>>;

    /// Creates a cluster CA and returns its certificate and key.
    fn create_authority(&self, cluster: ClusterId) -> Result<String>;

    /// Generates a key and its certificate, signed by `authority`.
    fn issue(&self, authority: &str, terms: &Terms) -> Result<String>;

    /// Signs a request made with [`Platform::request`].
    fn sign(&self, authority: &str, request: &str, terms: &Terms) -> Result<String>;

    /// Generates a key and its certificate signing request.
    fn request(&self) -> Result<(String, String)>;

    /// Combines a key and its certificate into credentials.
    fn credentials(&self, key: &str, certificate: &str) -> Result<String>;
}

/// A node's network presence: its credentials and revocation list.
#[async_trait]
pub trait Presence: Send + Sync + 'static {
    /// Serves `service` on the node's addresses.
    async fn listen(&self, service: Arc<dyn Service>) -> Result<Box<dyn Listener>>;

    /// Creates a client with its own connections.
    fn dial(&self) -> Result<Arc<dyn Dial>>;

    /// The way from this process to its own listener. A simulated node has none.
    fn local_port(&self) -> LocalPort {
        LocalPort::default()
    }

    /// Details of the current credentials.
    fn credential_status(&self) -> CredentialStatus;

    /// Uses these credentials for new connections. `Invalid` if they belong to another node.
    fn renew(&self, credentials: &str) -> Result<()>;

    /// Rejects these certificates from now on, including on established connections.
    fn refuse(&self, revoked: BTreeSet<Serial>);
}

/// The serial and validity period of credentials.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CredentialStatus {
    /// The certificate's serial number.
    pub serial: Serial,
    /// When they were issued.
    pub issued: Millis,
    /// Expiry time.
    pub expires: Millis,
}

/// Returns the page at a path, if there is one.
pub type ShowPage = Arc<dyn Fn(&str) -> Option<Page> + Send + Sync>;

/// A node's open listeners.
#[async_trait]
pub trait Listener: Send + Sync {
    /// Where clients and nodes connect.
    fn native_address(&self) -> SocketAddr;
    /// The traffic counters.
    fn counters(&self) -> Arc<Counters>;
    /// Closes the listeners once in-flight calls complete.
    async fn shutdown(&self);
}

/// The connections and requests that the memory budget allows.
fn scaled_load() -> Load {
    let mut load = Load::default();
    load.quic_connections = scaled(load.quic_connections).clamp(CLIENT_COUNT_MIN, net::QUIC_CLIENT_COUNT_MAX);
    // Disks, peers and the HTTP ports need descriptors too.
    let descriptors = env::process::raise_descriptor_limit().map_or(usize::MAX, |limit| limit as usize);
    let for_memory = scaled(load.client_connections).clamp(CLIENT_COUNT_MIN, NODE_DEVICE_COUNT_MAX);
    load.client_connections = for_memory.min(descriptors - descriptors / DESCRIPTOR_RESERVE_DIVISOR);
    load.running_requests = RUNNING_COUNT_PER_CORE * env::process::core_count();
    for lane in [net::Lane::Nodes, net::Lane::Clients] {
        let allowance = &mut load.lanes[lane as usize];
        allowance.bytes = scaled(allowance.bytes);
    }
    load
}

/// RocksDB, sockets, and keys from the operating system's randomness.
#[derive(Clone, Debug)]
pub struct RealPlatform {
    env: Env,
    web_app: Assets,
}

impl RealPlatform {
    /// Its web address shows only a placeholder page.
    pub fn new(env: Env) -> Self {
        Self { env, web_app: Assets::PLACEHOLDER }
    }

    /// Serves this application at the web address.
    #[must_use]
    pub fn with_web_app(self, web_app: Assets) -> Self {
        Self { web_app, ..self }
    }
}

#[async_trait]
impl Platform for RealPlatform {
    fn open_kv(&self, path: &Path) -> Result<Arc<dyn Kv>> {
        let kv::Options { write_buffer_size, cache_size } = kv::Options::default();
        let options =
            kv::Options { write_buffer_size: scaled(write_buffer_size), cache_size: scaled(cache_size) };
        Ok(Arc::new(RocksKv::open(path, options)?))
    }

    fn inspect_kv(&self, path: &Path) -> Result<Arc<dyn kv::Read>> {
        RocksKv::inspect(path)
    }

    fn limit_memory(&self, mib: u32) {
        env::budget::set(mib);
        // Transfers look more often, but no other work may escape the budget.
        env::task::spawn(async {
            loop {
                env::budget::watch();
                env::time::sleep(crate::limits::MEMORY_WATCH_PERIOD).await;
            }
        });
    }

    fn core_count(&self) -> usize {
        env::process::core_count()
    }

    fn extractor(&self) -> Option<Arc<dyn Extractor>> {
        Some(Arc::new(Sandbox::default()))
    }

    async fn show(&self, config: &NodeConfig, show: ShowPage) -> Result<Option<PageServer>> {
        match config.admin {
            Some(address) => Ok(Some(PageServer::start(address, Arc::new(move |path, _| show(path))).await?)),
            None => Ok(None),
        }
    }

    async fn open_listeners(
        &self,
        config: &NodeConfig,
        credentials: &str,
        secret: ClusterSecret,
        view: View,
    ) -> Result<Option<Listeners>> {
        Listeners::open(&self.env, config, self.web_app, credentials, secret, view).await.map(Some)
    }

    fn appear(&self, config: &NodeConfig, credentials: &str) -> Result<Arc<dyn Presence>> {
        let client_identity = ClientIdentity::from(&Credentials::from_pem(credentials)?);
        let listen =
            ServerConfig { native: config.native, control: Some(config.control), load: scaled_load() };
        Ok(Arc::new(RealPresence {
            env: self.env.clone(),
            listen,
            client_identity,
            local: LocalPort::default(),
        }))
    }

    fn dial_anonymously(&self, _: &NodeConfig, authority: &str) -> Result<Arc<dyn Dial>> {
        Ok(Arc::new(Client::anonymous(&self.env, &Trust::from_pem(authority)?, ClientConfig::default())?))
    }

    fn create_authority(&self, cluster: ClusterId) -> Result<String> {
        Ok(Authority::create(&self.env, cluster)?.to_pem())
    }

    fn issue(&self, authority: &str, terms: &Terms) -> Result<String> {
        Ok(Authority::from_pem(authority)?.issue_on(terms, &self.env)?.to_pem())
    }

    fn sign(&self, authority: &str, request: &str, terms: &Terms) -> Result<String> {
        Authority::from_pem(authority)?.sign(request, terms, &self.env)
    }

    fn request(&self) -> Result<(String, String)> {
        let key = KeyPair::create()?;
        Ok((key.to_pem(), key.request()?))
    }

    fn credentials(&self, key: &str, certificate: &str) -> Result<String> {
        Ok(Credentials::from_parts(certificate, &KeyPair::from_pem(key)?)?.to_pem())
    }
}

/// Real sockets and their credentials.
struct RealPresence {
    env: Env,
    listen: ServerConfig,
    client_identity: ClientIdentity,
    local: LocalPort,
}

#[async_trait]
impl Presence for RealPresence {
    async fn listen(&self, service: Arc<dyn Service>) -> Result<Box<dyn Listener>> {
        let server = Server::start(&self.env, self.listen.clone(), &self.client_identity, service).await?;
        server.attach(&self.local);
        Ok(Box::new(server))
    }

    fn dial(&self) -> Result<Arc<dyn Dial>> {
        let client = Client::new(&self.env, &self.client_identity, ClientConfig::default())?;
        Ok(Arc::new(client.with_local(self.local_port())))
    }

    fn local_port(&self) -> LocalPort {
        self.local.clone()
    }

    fn credential_status(&self) -> CredentialStatus {
        let own = self.client_identity.credentials().expect("a presence is created with credentials");
        CredentialStatus { serial: own.serial(), issued: own.issued(), expires: own.expires() }
    }

    fn renew(&self, credentials: &str) -> Result<()> {
        self.client_identity.renew(&Credentials::from_pem(credentials)?)
    }

    fn refuse(&self, revoked: BTreeSet<Serial>) {
        self.client_identity.refuse(revoked);
    }
}

#[async_trait]
impl Listener for Server {
    fn native_address(&self) -> SocketAddr {
        Server::native_address(self)
    }

    fn counters(&self) -> Arc<Counters> {
        Server::counters(self)
    }

    async fn shutdown(&self) {
        Server::shutdown(self).await;
    }
}
