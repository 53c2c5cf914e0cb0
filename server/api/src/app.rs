//! State shared by all requests: the cluster, sessions and change subscriptions.

use std::net::SocketAddr;
use std::sync::Arc;

use client::{Cluster, Keeper};
use collab::Rooms;
use env::Env;
use front::ConcurrencyLimiter;
use net::{HttpCounters, RevocationCache, socket_count};
use proto::session_token::SessionToken;
use tokio::sync::{Mutex, Semaphore};

use crate::brand::Brand;
use crate::files::uploads::UploadLocks;
use crate::limits::{
    INVITATION_COUNT_MAX, LETTER_COUNT_MAX, LIVE_CLIENT_COUNT_MAX, MENTION_MAIL_COUNT_MAX, TUNNEL_COUNT_MAX,
};
use crate::notices::mail::Mailer;
use crate::notices::mail_limiter::MailLimiter;
use crate::request::person::{Person, SessionCache};
use crate::shares::recent_downloads::RecentDownloads;

/// The S3 endpoint on the same node.
#[derive(Clone, Debug)]
pub struct S3Endpoint {
    /// Its port. The host is the web endpoint's, unless a domain is set.
    pub port: u16,
    /// Whether it uses TLS.
    pub is_encrypted: bool,
    /// `None` if it shares the web endpoint's host.
    pub domain: Option<String>,
    /// Its region name.
    pub region: String,
}

impl S3Endpoint {
    /// The URL for S3 clients; `public_url` is the web endpoint's public URL.
    pub fn address(&self, public_url: &str) -> String {
        let host = public_url.parse::<http::Uri>().ok().and_then(|uri| uri.host().map(str::to_owned));
        let host = self.domain.clone().or(host).unwrap_or_else(|| "localhost".to_owned());
        format!("{}://{host}:{}", if self.is_encrypted { "https" } else { "http" }, self.port)
    }
}

/// Configuration supplied by the hosting node.
#[derive(Debug)]
pub struct Config {
    /// The machine's clock and source of randomness.
    pub env: Env,
    /// A cluster view with the node's own permissions.
    pub cluster: Arc<Cluster>,
    /// Serves read plans to edges in place of downloads.
    pub edges: Arc<edge::EdgeOrigin>,
    /// Tells when a namespace has changed.
    pub follower: follow::Follower,
    /// The node's revocation cache.
    pub revocation_cache: RevocationCache,
    /// The secret that verifies session tokens.
    pub secret: proto::seal::ClusterSecret,
    /// Whether single sign-on is available.
    pub has_provider: bool,
    /// The public URL, such as `https://files.example.org`; `None` to derive it from each request.
    pub address: Option<String>,
    /// Trusted reverse proxies.
    pub proxies: Vec<net::Subnet>,
    /// Allows any user to invite others.
    pub can_invite: bool,
    /// The origins whose pages may use WebDAV.
    pub dav_origins: Vec<String>,
    /// Lets users find each other by the beginnings of their names.
    pub can_browse_people: bool,
    /// The web app.
    pub assets: front::Assets,
    /// The organisation's name and logo.
    pub brand: Brand,
    /// The hosting node's address in the cluster map.
    pub node_address: SocketAddr,
    /// The certificate of the cluster's authority, as PEM.
    pub authority: String,
    /// Lets native clients reach the nodes through this port.
    pub has_tunnel: bool,
    /// The directory with the desktop client's packages.
    pub desktop_dir: Option<std::path::PathBuf>,
    /// The S3 endpoint, if enabled.
    pub s3: Option<S3Endpoint>,
    /// The mailer, if configured.
    pub mailer: Option<Mailer>,
    /// Response counters.
    pub counters: Arc<HttpCounters>,
}

/// The application state shared by all requests.
#[derive(Debug)]
pub struct App {
    /// What the hosting node supplies.
    pub config: Config,
    /// The people whose tokens were checked recently.
    pub sessions: SessionCache,
    /// Bounds the requests in progress.
    pub limiter: ConcurrencyLimiter,
    /// Looks up resumable uploads.
    pub keeper: Keeper,
    /// Serializes appends to each upload on this node.
    pub upload_locks: UploadLocks,
    /// Held while an account list is applied. Two at once would each create the people that both find missing.
    pub importing: Mutex<()>,
    /// Recent downloads through shared links.
    pub recent_downloads: RecentDownloads,
    /// Limits invitations, by inviter.
    pub invitations: MailLimiter,
    /// Limits password resets and confirmations, by addressee.
    pub letters: MailLimiter,
    /// Limits emails about mentions, by their author.
    pub mentions: MailLimiter,
    /// The documents that are being edited through this node.
    pub rooms: Rooms,
    /// Limits the number of live connections.
    pub live: Arc<Semaphore>,
    /// Limits the number of tunnels.
    pub tunnels: Arc<Semaphore>,
    /// Lets a crowd of them open in turn.
    pub new_tunnels: net::Pacer,
}

impl App {
    pub(crate) fn new(config: Config) -> Self {
        let sessions = SessionCache::new(config.cluster.clone());
        let keeper = Keeper::new(config.cluster.clone());
        let live = Arc::new(Semaphore::new(socket_count(LIVE_CLIENT_COUNT_MAX)));
        let limiter = ConcurrencyLimiter::new(config.counters.clone());
        let (upload_locks, recent_downloads) = Default::default();
        let (invitations, letters) =
            (MailLimiter::new(INVITATION_COUNT_MAX), MailLimiter::new(LETTER_COUNT_MAX));
        Self {
            mentions: MailLimiter::new(MENTION_MAIL_COUNT_MAX),
            rooms: Rooms::new(config.cluster.clone()),
            config,
            sessions,
            limiter,
            keeper,
            upload_locks,
            importing: Mutex::new(()),
            recent_downloads,
            invitations,
            letters,
            live,
            new_tunnels: net::Pacer::default(),
            tunnels: Arc::new(Semaphore::new(socket_count(TUNNEL_COUNT_MAX))),
        }
    }

    /// The mailer and the public URL. Emails name only a configured URL, since a request's host is untrusted.
    pub fn mail(&self) -> Option<(&Mailer, &str)> {
        Some((self.config.mailer.as_ref()?, self.config.address.as_deref()?.trim_end_matches('/')))
    }

    /// A user's session claims; `None` if the token can no longer be verified here.
    pub fn session_claims(&self, person: &Person) -> Option<SessionToken> {
        self.config.secret.open_session_token(&person.user_session.pass()).ok()
    }

    /// The session cookie's name. Unique per cluster, since browsers share cookies across the ports of a
    /// host.
    pub fn cookie_name(&self) -> String {
        let cluster = self.config.cluster.map().cluster.to_string();
        format!("cloudsync-{}", cluster.get(..8).unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_s3_url_follows_the_web_url() {
        let endpoint = |domain: Option<&str>, is_encrypted| S3Endpoint {
            port: 7480,
            is_encrypted,
            domain: domain.map(str::to_owned),
            region: "r".into(),
        };
        for (public_url, domain, is_encrypted, want) in [
            ("http://127.0.0.1:7490", None, false, "http://127.0.0.1:7480"),
            ("https://files.example.org", None, true, "https://files.example.org:7480"),
            ("http://[::1]:7490", None, false, "http://[::1]:7480"),
            ("https://files.example.org", Some("s3.example.org"), true, "https://s3.example.org:7480"),
        ] {
            assert_eq!(endpoint(domain, is_encrypted).address(public_url), want);
        }
    }
}
