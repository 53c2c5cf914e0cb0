//! A process's own credentials and the certificate revocation list, both updatable at runtime.
//!
//! Owns: the credentials in use, which are replaced by newer ones, and the list of certificates that are revoked.
//! Knows nothing of: renewal timing, the source of revocations.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Arc, RwLock};

use bytes::Bytes;
use rustls::SignatureScheme;
use rustls::client::ResolvesClientCert;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use tokio::sync::watch;
use types::{Error, Identity, Result, Serial};

use crate::{Credentials, Trust};

/// The credentials and revocation list shared by a process's server and clients. Clones share state. Updates
/// apply to new connections, and a revocation also closes the affected open ones.
#[derive(Clone)]
pub struct ClientIdentity {
    trust: Trust,
    /// Servers must be edges rather than nodes.
    pub(crate) calls_edges: bool,
    held: Arc<RwLock<Option<Credentials>>>,
    pass: Arc<RwLock<Option<Bytes>>>,
    revoked: watch::Sender<Arc<BTreeSet<Serial>>>,
}

impl From<&Credentials> for ClientIdentity {
    /// Uses these credentials with an empty revocation list.
    fn from(own: &Credentials) -> Self {
        let held = Arc::new(RwLock::new(Some(own.clone())));
        Self {
            trust: own.trust().clone(),
            calls_edges: false,
            held,
            pass: Arc::default(),
            revoked: watch::Sender::default(),
        }
    }
}

impl From<&ClientIdentity> for ClientIdentity {
    fn from(same: &ClientIdentity) -> Self {
        same.clone()
    }
}

impl ClientIdentity {
    /// An identity without credentials.
    pub fn anonymous(trust: &Trust) -> Self {
        let (held, pass, revoked) = Default::default();
        Self { trust: trust.clone(), calls_edges: false, held, pass, revoked }
    }

    /// An identity without credentials that accepts only edges as servers.
    pub fn for_edges(trust: &Trust) -> Self {
        Self { calls_edges: true, ..Self::anonymous(trust) }
    }

    /// The trust anchor for verifying peers.
    pub fn trust(&self) -> &Trust {
        &self.trust
    }

    /// The current credentials, if any.
    pub fn credentials(&self) -> Option<Credentials> {
        self.held.read().expect("lock poisoned").clone()
    }

    /// Presents a session token instead of a certificate on new connections.
    pub fn show_pass(&self, pass: Bytes) {
        *self.pass.write().expect("lock poisoned") = Some(pass);
    }

    /// The current session token.
    pub(crate) fn pass(&self) -> Option<Bytes> {
        self.pass.read().expect("lock poisoned").clone()
    }

    /// Switches to `own`. `Invalid` if it belongs to another identity.
    pub fn renew(&self, own: &Credentials) -> Result<()> {
        let mut held = self.held.write().expect("lock poisoned");
        let same = held.as_ref().is_some_and(|held| held.identity() == own.identity());
        if !same || *own.trust() != self.trust {
            return Err(Error::invalid(format!("{own:?} does not renew {:?}", held.as_ref())));
        }
        *held = Some(own.clone());
        Ok(())
    }

    /// Rejects these certificates on new and existing connections.
    pub fn refuse(&self, revoked: BTreeSet<Serial>) {
        self.revoked.send_replace(Arc::new(revoked));
    }

    pub(crate) fn is_revoked(&self, serial: Serial) -> bool {
        self.revoked.borrow().contains(&serial)
    }

    /// Creates a watcher for the revocation of a peer's certificate.
    pub(crate) fn revocation_watcher(&self, serial: Option<Serial>) -> RevocationWatcher {
        RevocationWatcher { serial, revoked: self.revoked.subscribe() }
    }

    fn certified(&self) -> Option<Arc<CertifiedKey>> {
        self.held.read().expect("lock poisoned").as_ref().map(Credentials::certified)
    }
}

impl fmt::Debug for ClientIdentity {
    /// Omits the key.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let identity = self.credentials().map_or(Identity::Anonymous, |own| own.identity().clone());
        write!(f, "ClientIdentity({identity} of {})", self.trust.cluster())
    }
}

impl ResolvesServerCert for ClientIdentity {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        self.certified()
    }
}

impl ResolvesClientCert for ClientIdentity {
    fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.certified()
    }

    fn has_certs(&self) -> bool {
        self.certified().is_some()
    }
}

/// Signals when a peer's certificate is revoked.
#[derive(Clone)]
pub(crate) struct RevocationWatcher {
    serial: Option<Serial>,
    revoked: watch::Receiver<Arc<BTreeSet<Serial>>>,
}

impl RevocationWatcher {
    /// Waits for the revocation. Never returns for a peer without a certificate.
    pub(crate) async fn wait(mut self) {
        let Some(serial) = self.serial else { return std::future::pending().await };
        if self.revoked.wait_for(|revoked| revoked.contains(&serial)).await.is_err() {
            std::future::pending().await // The server has stopped, so no revocation can arrive.
        }
    }
}
