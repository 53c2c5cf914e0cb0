//! The only door that speaks HTTP: S3 for now, the web API and WebDAV will stand beside it.
//!
//! Owns: what of HTTP becomes a question to the cluster, and what an answer looks like there. Stateless: what a gateway
//! remembers saves time, and any number of them answers the same.
//! Knows nothing of: how the cluster stores things, who may do what there. Each request is asked of the cluster with the
//! rights of whoever signed it.

mod config;
mod people;
mod s3;

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

pub use config::Config;
use net::{HttpCertificate, HttpServer};
#[cfg(fuzzing)]
pub use s3::fuzz;
use types::Result;

/// Answers requests over HTTP until it is dropped or stopped.
pub struct Gateway {
    server: HttpServer,
    frontend: Arc<s3::S3Frontend>,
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
        let frontend = Arc::new(s3::S3Frontend::new(config)?);
        let server = HttpServer::start(address, certificate, frontend.clone()).await?;
        Ok(Self { server, frontend })
    }

    /// Where it listens.
    pub fn address(&self) -> SocketAddr {
        self.server.address()
    }

    /// Takes no more requests, and waits a while for those that it has taken.
    pub async fn stop(&self) {
        self.server.stop().await;
        self.frontend.close().await;
    }
}
