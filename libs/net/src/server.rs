//! The server side of a process.
//!
//! Owns: listening, client connections, orderly shutdown.
//! Knows nothing of: the service's behaviour.

mod acceptor;
mod grpc;
mod quic;
mod stop;
mod streams;
mod tcp;

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use env::Env;
use env::task::JoinSet;
use env::time::{self, Duration};
use tokio::net::TcpListener;
use tokio::sync::watch;
use types::Result;

use crate::admission::Load;
use crate::dispatcher::Dispatcher;
use crate::limits::{CONNECTION_RESERVE_COUNT, SHUTDOWN_MS_MAX};
use crate::local::LocalServer;
use crate::{ClientIdentity, Counters, LocalPort, Service, Transport, tls};
use acceptor::Acceptor;
pub(crate) use acceptor::bind_error;
use stop::Stop;

/// Where to listen. Port 0 lets the system choose.
#[derive(Clone, Debug)]
pub struct ServerConfig {
    /// QUIC on this UDP port and TLS on this TCP port.
    pub native: SocketAddr,
    /// The gRPC address, if any. On every port, a caller without a certificate is identified by session token
    /// or is `Anonymous`; the service authorizes it.
    pub control: Option<SocketAddr>,
    /// The limits beyond which a server responds with `Busy`.
    pub load: Load,
}

/// A running server. Dropping it stops it immediately; in-flight calls continue without their callers.
pub struct Server {
    native: SocketAddr,
    control: Option<SocketAddr>,
    counters: Arc<Counters>,
    local: Arc<LocalServer>,
    stop: watch::Sender<bool>,
    acceptors: Mutex<JoinSet<()>>,
}

impl Server {
    /// Serves until [`Server::shutdown`]. `own` is either fixed credentials or an updatable identity.
    /// `Unavailable` if a port is taken; `Invalid` if `own` is not a node's.
    pub async fn start(
        env: &Env,
        config: ServerConfig,
        own: impl Into<ClientIdentity>,
        service: Arc<dyn Service>,
    ) -> Result<Self> {
        let own = own.into();
        let dispatcher = Dispatcher::new(own.trust().cluster(), service, config.load);
        let counters = dispatcher.counters.clone();
        let local = LocalServer::new(env, own.clone(), dispatcher.clone());
        let (stop, stopping) = watch::channel(false);
        let stopping = Stop::new(stopping);
        let mut acceptors = JoinSet::new();

        let native_tls = tls::server(env, &own, tls::ALPN_NATIVE)?;
        let (listener, endpoint) = bind_native(config.native, &native_tls).await?;
        let native = listener.local_addr().map_err(|e| bind_error(config.native, &e))?;
        let tcp_count = config.load.client_connections + CONNECTION_RESERVE_COUNT;
        let acceptor = |listener, tls, transport| {
            Acceptor::new(listener, tls, transport, own.clone(), tcp_count, stopping.clone())
        };
        let paced = acceptor(listener, native_tls, Transport::Tcp).paced_by(dispatcher.clone());
        acceptors.spawn(tcp::serve(paced, dispatcher.clone()));
        let quic_count = config.load.quic_connections + CONNECTION_RESERVE_COUNT;
        acceptors.spawn(quic::serve(endpoint, dispatcher.clone(), own.clone(), quic_count, stopping.clone()));

        let mut control = None;
        if let Some(address) = config.control {
            let listener = TcpListener::bind(address).await.map_err(|e| bind_error(address, &e))?;
            control = Some(listener.local_addr().map_err(|e| bind_error(address, &e))?);
            let control_tls = tls::server(env, &own, tls::ALPN_CONTROL)?;
            acceptors.spawn(grpc::serve(acceptor(listener, control_tls, Transport::Grpc), dispatcher));
        }
        Ok(Self { native, control, counters, local, stop, acceptors: Mutex::new(acceptors) })
    }

    /// Lets the clients that have this port call the server without the network.
    pub fn attach(&self, port: &LocalPort) {
        port.attach(&self.local);
    }

    /// Where QUIC and TLS/TCP listen.
    pub fn native_address(&self) -> SocketAddr {
        self.native
    }

    /// Where gRPC listens; `None` when it does not.
    pub fn control_address(&self) -> Option<SocketAddr> {
        self.control
    }

    /// Traffic counters.
    pub fn counters(&self) -> Arc<Counters> {
        self.counters.clone()
    }

    /// Stops accepting and waits until calls in progress are answered, but not longer than `SHUTDOWN_MS_MAX`. The
    /// ports are free afterwards.
    pub async fn shutdown(&self) {
        self.stop.send_replace(true);
        let mut acceptors = std::mem::take(&mut *self.acceptors.lock().expect("lock poisoned"));
        let all_closed = async {
            self.local.drain().await;
            while acceptors.join_next().await.is_some() {}
        };
        if time::timeout(Duration::from_millis(SHUTDOWN_MS_MAX), all_closed).await.is_err() {
            tracing::warn!(
                "calls in progress did not finish in {SHUTDOWN_MS_MAX} ms; their callers are cut off"
            );
            acceptors.shutdown().await;
        }
    }
}

/// Binds TCP and UDP to the same port number.
async fn bind_native(
    address: SocketAddr,
    tls: &rustls::ServerConfig,
) -> Result<(TcpListener, quinn::Endpoint)> {
    // A port that the system chose for TCP can be taken for UDP.
    let attempts = if address.port() == 0 { 16 } else { 1 };
    let mut attempt = 0;
    loop {
        attempt += 1;
        let listener = TcpListener::bind(address).await.map_err(|e| bind_error(address, &e))?;
        let chosen = listener.local_addr().map_err(|e| bind_error(address, &e))?;
        match quic::bind(chosen, tls) {
            Ok(endpoint) => return Ok((listener, endpoint)),
            Err(e) if attempt == attempts => return Err(e),
            Err(_) => {}
        }
    }
}
