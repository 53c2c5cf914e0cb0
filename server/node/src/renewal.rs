//! A node's certificate renewal and its certificate revocation list.
//!
//! Owns: when to renew, and storing a new certificate before using it.
//! Knows nothing of: signing, TLS.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use client::Cluster;
use env::Env;
use proto::certificates::{RenewCertificate, Revoked};
use tracing::{info, warn};
use types::limits::CLOCK_SKEW_MAX;
use types::{Error, Millis, NodeId, Result};

use crate::home::Home;
use crate::limits::{
    CERTIFICATE_CHECK_PERIOD, CERTIFICATE_JITTER_PART, CERTIFICATE_RENEW_THIRDS, CERTIFICATE_RETRY_PAUSE_MAX,
    CERTIFICATE_RETRY_PAUSE_MIN,
};
use crate::platform::{CredentialStatus, Platform, Presence};

/// File that caches the revocation list across restarts.
pub(crate) const REVOKED: &str = "revoked";

/// `Denied` if the certificate is no longer valid, with advice that a failed handshake could not give.
pub fn check(node: NodeId, status: &CredentialStatus, now: Millis) -> Result<()> {
    if now < status.expires {
        if is_early(status, now) {
            warn!(
                "the certificate of node {node} is not valid yet: this machine's clock is wrong, or was wrong when \
                 it was issued; requesting a new one"
            );
        }
        return Ok(());
    }
    let days = now.since(status.expires) / (24 * 3_600_000);
    Err(Error::denied(format!(
        "the certificate of node {node} expired {days} days ago by this machine's clock: have an administrator \
         create a token with `cloudsync admin token create --renew {node}`, then run `cloudsync renew --config FILE \
         --token TOKEN` here; a node with a replica of the root partition needs no token"
    )))
}

/// Whether the certificate is dated in the future because a clock is wrong. Peers accept it, but it expires
/// too late.
pub fn is_early(status: &CredentialStatus, now: Millis) -> bool {
    u128::from(status.issued.since(now)) > CLOCK_SKEW_MAX.as_millis()
}

/// Time until the next renewal check; `None` if renewal is due. `jitter_seed` staggers nodes that joined together.
fn wait(now: Millis, status: &CredentialStatus, jitter_seed: u64) -> Option<Duration> {
    if !status.serial.is_counted() {
        return None; // Renew an unrecorded certificate at once, since the cluster cannot revoke it.
    }
    let lifetime = status.expires.since(status.issued);
    let jitter = jitter_seed % (lifetime / CERTIFICATE_JITTER_PART).max(1);
    let due = status.issued.plus(lifetime / 3 * CERTIFICATE_RENEW_THIRDS + jitter);
    let left = Duration::from_millis(due.since(now));
    (!left.is_zero()).then(|| left.min(CERTIFICATE_CHECK_PERIOD))
}

/// Backoff after a failed renewal, short enough for many more attempts.
fn pause(now: Millis, status: &CredentialStatus) -> Duration {
    let left = Duration::from_millis(status.expires.since(now));
    (left / 100).clamp(CERTIFICATE_RETRY_PAUSE_MIN, CERTIFICATE_RETRY_PAUSE_MAX)
}

/// Renews a running node's certificate.
pub struct Renewal {
    pub env: Env,
    pub node: NodeId,
    pub platform: Arc<dyn Platform>,
    pub presence: Arc<dyn Presence>,
    pub home: Arc<Home>,
    pub cluster: Arc<Cluster>,
}

impl Renewal {
    /// Runs until it is aborted.
    pub async fn run(self) {
        let jitter_seed = self.env.random.u64();
        // Reuse the request until it succeeds, so that a retry gets the same certificate.
        let mut pending = None;
        let (mut maps, mut history) = (self.cluster.watch_map(), self.cluster.map().epoch.history());
        loop {
            let status = self.presence.credential_status();
            let now = self.env.clock.wall();
            // Use the signer's clock: if ours is behind, every certificate would look future-dated.
            let is_early = |status| is_early(status, self.env.clock.agreed());
            if let Some(time) = wait(now, &status, jitter_seed).filter(|_| !is_early(&status)) {
                // A restored cluster cannot revoke a certificate that is newer than its backup.
                let restored =
                    maps.wait_for(|map| map.epoch.history() != history && map.nodes.contains_key(&self.node));
                if env::time::timeout(time, restored).await.is_err() {
                    continue;
                }
            }
            match self.renew(&mut pending).await {
                Ok(()) => {
                    (pending, history) = (None, self.cluster.map().epoch.history());
                    let new = self.presence.credential_status();
                    info!(serial = %new.serial, "the certificate of this node was renewed");
                    if is_early(&new) {
                        env::time::sleep(CERTIFICATE_CHECK_PERIOD).await;
                    }
                }
                Err(e) => {
                    let hours = status.expires.since(now) / 3_600_000;
                    warn!(
                        "the certificate of this node could not be renewed and expires in {hours} hours: {e}"
                    );
                    env::time::sleep(pause(now, &status)).await;
                }
            }
        }
    }

    /// Obtains a certificate for a new key, stores both, and only then uses them, so that a crash leaves
    /// valid credentials.
    async fn renew(&self, pending: &mut Option<(String, String)>) -> Result<()> {
        let (key, request) = match pending.take() {
            Some(before) => before,
            None => self.platform.request()?,
        };
        *pending = Some((key.clone(), request.clone()));
        let question = RenewCertificate { node: self.node, request, secret: None };
        let certificate = self.cluster.ask_root(&question).await?.certificate;
        let credentials = self.platform.credentials(&key, &certificate)?;
        let (home, stored) = (self.home.clone(), credentials.clone());
        env::task::blocking(move || home.renew(stored)).await?;
        self.presence.renew(&credentials)
    }
}

/// The certificate revocation list. Persisted, so that it applies even before the first heartbeat after a
/// restart.
pub struct RevokedCertificates {
    home: Arc<Home>,
    presence: Arc<dyn Presence>,
    version: AtomicU64,
}

impl RevokedCertificates {
    /// Loads and enforces the persisted list.
    pub fn load(home: &Arc<Home>, presence: &Arc<dyn Presence>) -> Result<Self> {
        let before: Revoked = if home.has(REVOKED) { home.load(REVOKED)? } else { Revoked::default() };
        let revoked_certificates =
            Self { home: home.clone(), presence: presence.clone(), version: AtomicU64::new(0) };
        revoked_certificates.enforce(&before);
        Ok(revoked_certificates)
    }

    /// Version of the list in force.
    pub fn version(&self) -> u64 {
        self.version.load(Ordering::Relaxed)
    }

    /// Installs a list received from the cluster.
    pub async fn hear(&self, list: Revoked) {
        self.enforce(&list);
        let home = self.home.clone();
        if let Err(e) = env::task::blocking(move || home.save(REVOKED, &list)).await {
            warn!("the list of revoked certificates could not be saved: {e}");
        }
    }

    fn enforce(&self, list: &Revoked) {
        self.presence.refuse(list.until.keys().copied().collect());
        self.version.store(list.version, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use types::limits::NODE_CERTIFICATE_VALIDITY;
    use types::{ErrorKind, Serial};

    use super::*;

    const DAY_MS: u64 = 24 * 3_600_000;

    fn status(serial: Serial) -> CredentialStatus {
        let issued = Millis(1000);
        let expires = issued.plus(NODE_CERTIFICATE_VALIDITY.as_millis() as u64);
        CredentialStatus { serial, issued, expires }
    }

    #[test]
    fn renewal_is_due_after_two_thirds_of_the_lifetime_plus_jitter() {
        let counted = status(Serial(7));
        let at =
            |days_x10: u64, jitter_seed| wait(Millis(1000 + days_x10 * DAY_MS / 10), &counted, jitter_seed);
        let hour = Some(CERTIFICATE_CHECK_PERIOD);
        assert_eq!([0, 300, 599].map(|day| at(day, 0)), [hour; 3]);
        assert_eq!(wait(Millis(1000 + 60 * DAY_MS - 5000), &counted, 0), Some(Duration::from_secs(5)));
        assert_eq!([600, 700, 899, 2000].map(|day| at(day, 0)), [None; 4]);
        // The jitter is at most a twentieth of 90 days.
        let latest = DAY_MS * 45 / 10 - 1;
        assert_eq!([600, 644].map(|day| at(day, latest).is_some()), [true; 2]);
        assert!((0..100).map(|n| n * DAY_MS / 10).all(|jitter_seed| at(645, jitter_seed).is_none()));
        assert_eq!(
            wait(Millis(1001), &status(Serial::uncounted(1)), 0),
            None,
            "the cluster does not know it"
        );
    }

    #[test]
    fn credentials_dated_in_the_future_are_valid_and_renewed() {
        let early = CredentialStatus {
            issued: Millis(400 * DAY_MS),
            expires: Millis(490 * DAY_MS),
            serial: Serial(7),
        };
        assert_eq!(check(NodeId(5), &early, Millis(DAY_MS)), Ok(()));
        assert!(is_early(&early, Millis(DAY_MS)));
        let skew = CLOCK_SKEW_MAX.as_millis() as u64;
        assert!(!is_early(&early, Millis(early.issued.0 - skew)), "clocks may be a little apart");
    }

    #[test]
    fn retries_speed_up_near_expiry() {
        let status = status(Serial(7));
        let left = |ms: u64| pause(Millis(status.expires.0 - ms), &status);
        assert_eq!(left(30 * DAY_MS), CERTIFICATE_RETRY_PAUSE_MAX);
        assert_eq!(left(1_000_000), Duration::from_secs(10));
        assert_eq!(left(1), CERTIFICATE_RETRY_PAUSE_MIN);
        assert_eq!(pause(Millis(u64::MAX), &status), CERTIFICATE_RETRY_PAUSE_MIN);
    }

    #[test]
    fn an_expired_node_gets_a_remedy() {
        let status = status(Serial(7));
        assert_eq!(check(NodeId(5), &status, Millis(status.expires.0 - 1)), Ok(()));
        let error = check(NodeId(5), &status, status.expires.plus(3 * DAY_MS)).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Denied);
        for words in
            ["expired 3 days ago", "token create --renew 5`", "`cloudsync renew --config FILE --token TOKEN`"]
        {
            assert!(error.message().contains(words), "{error}");
        }
    }
}
