//! The S3 gateway.
//!
//! Owns: translating S3 requests to cluster requests and back. Stateless apart from caches and undelivered events, so
//! any number of gateways behave alike.
//! Knows nothing of: storage layout, the cluster's authorization rules. Each request runs with its signer's
//! permissions.

mod config;
mod limits;
mod s3;
mod session_cache;

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

pub use config::Config;
use front::Front;
use net::{HttpCertificate, HttpServer};
#[cfg(fuzzing)]
pub use s3::fuzz;
pub use s3::policy::find_policy_flaw;
pub use s3::{foreign, narrowing};
use types::Result;

/// Serves HTTP requests until dropped or stopped.
pub struct Gateway {
    server: HttpServer,
    front: Arc<Front<s3::S3Frontend>>,
}

impl fmt::Debug for Gateway {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Gateway").field("server", &self.server).finish_non_exhaustive()
    }
}

impl Gateway {
    /// Listens on `address`, with TLS if there is a certificate. `Unavailable` when the port is taken.
    pub async fn start(
        config: Config,
        address: SocketAddr,
        certificate: Option<&HttpCertificate>,
    ) -> Result<Self> {
        let (proxies, counters) = (config.proxies.clone(), config.counters.clone());
        let front = Arc::new(Front { protocol: s3::S3Frontend::new(config)?, proxies, counters });
        let server = HttpServer::start(address, certificate, front.clone()).await?;
        Ok(Self { server, front })
    }

    /// The listen address.
    pub fn address(&self) -> SocketAddr {
        self.server.address()
    }

    /// Stops accepting requests and briefly drains those in flight.
    pub async fn stop(&self) {
        self.drain().await;
        self.front.protocol.close().await;
    }

    /// The part of [`Gateway::stop`] that waits for clients.
    pub async fn drain(&self) {
        self.server.stop().await;
    }
}
