//! The web front end: serves the web application and its public JSON API.
//!
//! Owns: translating HTTP and JSON to cluster requests, and browser sessions.
//! Knows nothing of: storage layout, authorization. Each request runs with the signed-in user's permissions.

pub mod extension;

mod admin;
mod app;
mod brand;
mod discovery;
mod files;
mod identity;
mod limits;
mod native;
mod notices;
mod pages;
mod problem;
mod recovery;
mod request;
mod routes;
mod scim;
mod shares;
mod site;
mod together;

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

pub use app::{Config, S3Endpoint};
pub use brand::{Brand, Logo};
use front::Front;
use net::{HttpCertificate, HttpServer};
pub use notices::mail::{MailServer, Mailer};
pub use routes::document;
use types::Result;

/// The web server. Runs until dropped or stopped.
pub struct WebListener {
    server: HttpServer,
}

impl fmt::Debug for WebListener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WebListener").field("server", &self.server).finish()
    }
}

impl WebListener {
    /// Listens on `address`, with TLS if there is a certificate. `Unavailable` when the port is taken.
    pub async fn start(
        config: Config,
        extension: site::SiteExtension,
        address: SocketAddr,
        certificate: Option<&HttpCertificate>,
    ) -> Result<Self> {
        let (proxies, counters) = (config.proxies.clone(), config.counters.clone());
        let front = Arc::new(Front { protocol: site::Site::new(config, extension), proxies, counters });
        Ok(Self { server: HttpServer::start(address, certificate, front).await? })
    }

    /// The listen address.
    pub fn address(&self) -> SocketAddr {
        self.server.address()
    }

    /// Stops accepting requests and briefly drains those in flight.
    pub async fn stop(&self) {
        self.server.stop().await;
    }
}
