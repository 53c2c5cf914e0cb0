//! The door for people: the web application, and the API that it speaks, as other programs can.
//!
//! Owns: what of HTTP and JSON becomes a question to the cluster, and who has signed in with a browser.
//! Knows nothing of: how the cluster stores things, who may do what there. Each request is asked with the rights of whoever
//! has signed in.

mod account;
mod accounts;
mod app;
mod archive;
mod changes;
mod content;
mod cookie;
mod devices;
mod entries;
mod follower;
mod groups;
mod history;
mod hooks;
mod input;
mod invitations;
mod inviters;
mod keys;
mod link_key;
mod links;
mod live;
mod mail;
mod origin;
mod overview;
mod pages;
mod past;
mod person;
mod place;
mod problem;
mod provider;
mod push;
mod readers;
mod routes;
mod session;
mod sharing;
mod site;
mod uploads;
mod usage;
mod visitor;
mod whole;

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

pub use app::{Config, S3Endpoint};
pub use mail::{MailServer, Mailer};
use net::{HttpCertificate, HttpServer};
pub use routes::document;
use types::Result;

/// Answers browsers until it is dropped or stopped.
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
        let site = Arc::new(site::Site::new(config));
        Ok(Self { server: HttpServer::start(address, certificate, site).await? })
    }

    /// Where it listens.
    pub fn address(&self) -> SocketAddr {
        self.server.address()
    }

    /// Takes no more requests, and waits a while for those that it has taken.
    pub async fn stop(&self) {
        self.server.stop().await;
    }
}
