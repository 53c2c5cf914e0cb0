//! The client side of a process.
//!
//! Owns: connections to servers, opened when needed, shared by all calls, replaced when they break.
//! Knows nothing of: request contents, routing, retries.

mod attempt;
mod bulk;
mod dialer;
mod distance;
mod grpc;
mod link;
mod liveness;
mod pool;
mod quic;
mod roaming;
mod tcp;
mod unreachable_watcher;
mod usage;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use env::Env;
use env::time::{self, Duration};
use proto::Method;
use tokio_rustls::TlsConnector;
use types::{Error, NodeId, Result};

use crate::frame::check_size;
use crate::limits::{
    SHARED_REQUEST_COUNT, SHARED_WAIT_BODY_SIZE_MAX, SHARED_WAIT_CHUNK_COUNT, SHARED_WAIT_REQUEST_COUNT,
};
use crate::quic::{End, transport_config};
use crate::{ClientIdentity, Counters, Dial, LocalPort, Reply, Request, Target, Transport, Trust, tls};
use bulk::Bulk;
use dialer::Dialer;
pub use distance::DELAYS_VARIABLE;
use pool::Pool;
pub use roaming::{NetworkPath, Roaming};

/// How a client uses connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClientConfig {
    /// TLS/TCP connections per target. Each keeps one core busy at full speed.
    pub tcp_connections: usize,
    /// QUIC connections per target. Each keeps one core busy at full speed.
    pub quic_connections: usize,
}

impl Default for ClientConfig {
    fn default() -> Self {
        Self { tcp_connections: 2, quic_connections: 2 }
    }
}

/// Calls servers. Cheap to share as `Arc<dyn Dial>`.
pub struct Client {
    config: ClientConfig,
    dialer: Arc<Dialer>,
    pools: Mutex<BTreeMap<Target, Arc<Pool>>>,
    bulk: Mutex<BTreeMap<Target, Arc<Bulk>>>,
}

impl Client {
    /// Creates an authenticated client from fixed credentials, or from an identity that is read whenever a
    /// connection opens.
    pub fn new(env: &Env, own: impl Into<ClientIdentity>, config: ClientConfig) -> Result<Self> {
        Self::build(env, &own.into(), config)
    }

    /// A client without a certificate, which can do little but sign in.
    pub fn anonymous(env: &Env, trust: &Trust, config: ClientConfig) -> Result<Self> {
        Self::build(env, &ClientIdentity::anonymous(trust), config)
    }

    fn build(env: &Env, own: &ClientIdentity, config: ClientConfig) -> Result<Self> {
        if config.tcp_connections == 0 || config.quic_connections == 0 {
            return Err(Error::invalid("a client needs at least one connection per target"));
        }
        let native = tls::client(env, own, tls::ALPN_NATIVE)?;
        let control = tls::client(env, own, tls::ALPN_CONTROL)?;
        let dialer = Dialer {
            own: own.clone(),
            quic: quic::config(&native)?,
            native: TlsConnector::from(Arc::new(native)),
            control: TlsConnector::from(Arc::new(control)),
            counters: Arc::default(),
            roaming: None,
            local: None,
        };
        Ok(Self::with_dialer(config, dialer))
    }

    fn with_dialer(config: ClientConfig, dialer: Dialer) -> Self {
        Self { config, dialer: Arc::new(dialer), pools: Mutex::default(), bulk: Mutex::default() }
    }

    /// Suits the client to a user's device. A QUIC target is then reached by the best path that works, idle connections
    /// are silent, and timeouts leave out the time that a slow link takes.
    #[must_use]
    pub fn roaming(self, roaming: Roaming) -> Self {
        let mut dialer = Dialer { roaming: Some(roaming), ..Dialer::clone(&self.dialer) };
        dialer.quic.transport_config(transport_config(End::Roaming, 0));
        Self::with_dialer(self.config, dialer)
    }

    /// Calls the node that this process is through `port`.
    #[must_use]
    pub fn with_local(self, port: LocalPort) -> Self {
        let dialer = Dialer { local: Some(port), ..Dialer::clone(&self.dialer) };
        Self::with_dialer(self.config, dialer)
    }

    /// A client without credentials that reaches the cluster in the same way.
    pub fn to_anonymous(&self, env: &Env, config: ClientConfig) -> Result<Self> {
        let client = Self::anonymous(env, self.dialer.own.trust(), config)?;
        Ok(self.dialer.roaming.iter().fold(client, |client, roaming| client.roaming(roaming.clone())))
    }

    /// Traffic counters.
    pub fn counters(&self) -> Arc<Counters> {
        self.dialer.counters.clone()
    }

    /// The network path of a roaming client's newest connection.
    pub fn path(&self) -> Option<NetworkPath> {
        self.dialer.roaming.as_ref()?.path()
    }

    /// The connection on which a device waits at a node, if that saves a request a handshake.
    fn waiting_pool(&self, target: &Target, request: &Request) -> Option<Arc<Pool>> {
        let is_small = request.body.len() <= SHARED_WAIT_BODY_SIZE_MAX;
        if self.dialer.roaming.is_none() || target.transport != Transport::Quic || !is_small {
            return None;
        }
        let count = if Method::carries_chunk(request.method) {
            SHARED_WAIT_CHUNK_COUNT
        } else {
            SHARED_WAIT_REQUEST_COUNT
        };
        let pools = self.pools.lock().expect("lock poisoned");
        let waiting = pools.get(&Target { transport: Transport::Tcp, ..*target })?;
        (waiting.has_room(count) && !pools.get(target).is_some_and(|own| own.is_open()))
            .then(|| waiting.clone())
    }

    /// The connections for a device's chunks, if a request holds one and they are open.
    fn bulk(&self, target: &Target, request: &Request) -> Option<Arc<Bulk>> {
        let is_from_device = self.dialer.roaming.is_some() && target.transport == Transport::Quic;
        if !is_from_device || !Method::carries_chunk(request.method) {
            return None;
        }
        let new = || Arc::new(Bulk::new(*target, self.config.tcp_connections, self.dialer.clone()));
        let bulk = self.bulk.lock().expect("lock poisoned").entry(*target).or_insert_with(new).clone();
        bulk.is_ready(|| self.pool(target).is_local_bulk()).then_some(bulk)
    }

    fn pool(&self, target: &Target) -> Arc<Pool> {
        let mut pools = self.pools.lock().expect("lock poisoned");
        if let Some(pool) = pools.get(target) {
            return pool.clone();
        }
        let connections = match target.transport {
            Transport::Quic => (self.config.quic_connections, SHARED_REQUEST_COUNT),
            Transport::Tcp if self.dialer.roaming.is_some() => (1, 1),
            Transport::Tcp => (self.config.tcp_connections, 1),
            Transport::Grpc => (1, 1),
        };
        let pool = Arc::new(Pool::new(*target, connections, self.dialer.clone()));
        pools.insert(*target, pool.clone());
        pool
    }
}

#[async_trait]
impl Dial for Client {
    async fn call(&self, target: &Target, request: Request, timeout: Duration) -> Result<Reply> {
        let tally = self.dialer.counters.tally(target.transport);
        tally.count_request();
        let deadline = time::now() + timeout;
        distance::delay(target.address).await;
        let result = match check_size(request.header.len(), request.body.len()) {
            Ok(()) => match self.bulk(target, &request) {
                Some(bulk) => Box::pin(bulk.call(request, deadline)).await,
                None => {
                    let pool = self.waiting_pool(target, &request).unwrap_or_else(|| self.pool(target));
                    pool.call(request, deadline).await
                }
            },
            Err(e) => Err(e),
        };
        distance::delay(target.address).await;
        if result.is_err() {
            tally.count_error();
        }
        result
    }

    fn open_target(&self) -> Option<Target> {
        let pools = self.pools.lock().expect("lock poisoned");
        pools.iter().find(|(_, pool)| pool.is_in_use()).map(|(target, _)| *target)
    }

    fn own_node(&self) -> Option<NodeId> {
        self.dialer.local.as_ref()?.node()
    }

    fn stall_count(&self) -> usize {
        self.dialer.roaming.as_ref().map_or(0, Roaming::stall_count)
    }
}
