//! The web front end: serves the web application, its public JSON API, WebDAV and Nextcloud's apps.
//!
//! Owns: translating HTTP and JSON to cluster requests, and browser sessions.
//! Knows nothing of: storage layout, authorization. Each request runs with the signed-in user's permissions.

mod account;
mod accounts;
mod addresses;
mod app;
mod approvals;
mod archive;
mod brand;
mod changes;
mod comments;
mod conflicts;
mod content;
mod cookie;
mod dav;
mod desktop;
mod devices;
mod documents;
mod entries;
mod followed;
mod follower;
mod groups;
mod history;
mod hooks;
mod input;
mod invitations;
mod items;
mod jobs;
mod keys;
mod limits;
mod link_key;
mod link_page;
mod links;
mod live;
mod locks;
mod mail;
mod mail_limiter;
mod maintenance;
mod marks;
mod mentions;
mod nextcloud;
mod origin;
mod overview;
mod pages;
mod past;
mod people;
mod person;
mod photos;
mod place;
mod previews;
mod problem;
mod provider;
mod push;
mod recent_downloads;
mod rewinds;
mod routes;
mod search;
mod session;
mod shared;
mod sharing;
mod site;
mod sub_path;
mod thumbnails;
mod trash;
mod tunnel;
mod uploads;
mod usage;
mod visitor;
mod whole;

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

pub use app::{Config, S3Endpoint};
pub use brand::{Brand, Logo};
#[cfg(fuzzing)]
pub use dav::fuzz;
use front::Front;
pub use mail::{MailServer, Mailer};
use net::{HttpCertificate, HttpServer};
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
        address: SocketAddr,
        certificate: Option<&HttpCertificate>,
    ) -> Result<Self> {
        let (proxies, counters) = (config.proxies.clone(), config.counters.clone());
        let front = Arc::new(Front { protocol: site::Site::new(config), proxies, counters });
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
