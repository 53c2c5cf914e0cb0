//! What every request has: the cluster, who has signed in, and what is followed.

use std::net::IpAddr;
use std::sync::Arc;

use client::{Cluster, Keeper};
use env::Env;
use net::{HttpCounters, RevocationCache};
use proto::session_token::SessionToken;
use tokio::sync::Semaphore;
use types::limits::LIVE_CLIENT_COUNT_MAX;

use crate::follower::Follower;
use crate::inviters::Inviters;
use crate::mail::Mailer;
use crate::person::{People, Person};
use crate::readers::Readers;
use crate::uploads::Turns;

/// The door for programs that speak S3, beside this one.
#[derive(Clone, Debug)]
pub struct S3Endpoint {
    /// It has the host of this one, unless it has a domain.
    pub port: u16,
    /// It shows a certificate.
    pub is_encrypted: bool,
    /// `None` when it has the host of this one.
    pub domain: Option<String>,
    /// What it says where it is.
    pub region: String,
}

impl S3Endpoint {
    /// What programs are told; `here` is what people type to come to this door.
    pub fn address(&self, here: &str) -> String {
        let host = here.parse::<http::Uri>().ok().and_then(|uri| uri.host().map(str::to_owned));
        let host = self.domain.clone().or(host).unwrap_or_else(|| "localhost".to_owned());
        format!("{}://{host}:{}", if self.is_encrypted { "https" } else { "http" }, self.port)
    }
}

/// What the node that it is part of gives it.
#[derive(Debug)]
pub struct Config {
    /// Clock and randomness of this machine.
    pub env: Env,
    /// The cluster with the rights of the node.
    pub cluster: Arc<Cluster>,
    /// What the node knows of changes of rights.
    pub revocation_cache: RevocationCache,
    /// What is proven at the door with a pass is opened with this.
    pub secret: proto::seal::ClusterSecret,
    /// People can sign in through their organisation.
    pub has_provider: bool,
    /// What people type to come here, such as `https://files.example.org`; `None` when it is where a request says that it went.
    pub address: Option<String>,
    /// Proxies in front of it.
    pub proxies: Vec<IpAddr>,
    /// Whoever has an account can invite others.
    pub can_invite: bool,
    /// Where programs that speak S3 are let in; `None` when nowhere.
    pub s3: Option<S3Endpoint>,
    /// Who sends letters; `None` when nobody does.
    pub mailer: Option<Mailer>,
    /// What it has answered so far.
    pub counters: Arc<HttpCounters>,
}

/// One for all requests.
#[derive(Debug)]
pub struct App {
    pub config: Config,
    pub people: People,
    pub follower: Follower,
    /// Finds uploads that can go on.
    pub keeper: Keeper,
    /// Who adds to one of them here.
    pub turns: Turns,
    /// Who reads something with a link.
    pub readers: Readers,
    /// Who has invited others.
    pub inviters: Inviters,
    /// Places for live connections.
    pub live: Arc<Semaphore>,
}

impl App {
    pub fn new(config: Config) -> Self {
        let people = People::new(config.cluster.clone());
        let follower = Follower::new(config.cluster.clone());
        let keeper = Keeper::new(config.cluster.clone());
        let live = Arc::new(Semaphore::new(LIVE_CLIENT_COUNT_MAX));
        let (turns, readers, inviters) = Default::default();
        Self { config, people, follower, keeper, turns, readers, inviters, live }
    }

    /// What the cluster has found out about somebody when they signed in; `None` when that cannot be read here any more.
    pub fn pass(&self, person: &Person) -> Option<SessionToken> {
        self.config.secret.open_session_token(&person.speaker.pass()).ok()
    }

    /// What the cookie of a session is called. Browsers send those of all ports of a host: two clusters on one machine have
    /// cookies of their own.
    pub fn cookie_name(&self) -> String {
        let cluster = self.config.cluster.map().cluster.to_string();
        format!("cloudsync-{}", cluster.get(..8).unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_door_for_programs_is_beside_the_one_for_people() {
        let door = |domain: Option<&str>, is_encrypted| S3Endpoint {
            port: 7480,
            is_encrypted,
            domain: domain.map(str::to_owned),
            region: "r".into(),
        };
        for (here, domain, is_encrypted, want) in [
            ("http://127.0.0.1:7490", None, false, "http://127.0.0.1:7480"),
            ("https://files.example.org", None, true, "https://files.example.org:7480"),
            ("http://[::1]:7490", None, false, "http://[::1]:7480"),
            ("https://files.example.org", Some("s3.example.org"), true, "https://s3.example.org:7480"),
        ] {
            assert_eq!(door(domain, is_encrypted).address(here), want);
        }
    }
}
