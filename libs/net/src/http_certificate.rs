//! The certificate of an HTTPS port, which can be replaced while the port is open.

use std::sync::{Arc, RwLock};

use async_trait::async_trait;
use env::Env;
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::{Acceptor, ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio_rustls::LazyConfigAcceptor;
use tokio_rustls::server::TlsStream;
use types::{Error, Result};

use crate::tls;

/// The protocol in which a certificate authority asks for the proof of a name (RFC 8737).
const ACME_PROTOCOL: &[u8] = b"acme-tls/1";

/// Knows the challenges of the orders in progress.
#[async_trait]
pub trait AcmeChallenges: std::fmt::Debug + Send + Sync {
    /// The SHA-256 of a name's key authorization.
    async fn digest_for(&self, name: &str) -> Option<[u8; 32]>;
}

/// A reloadable server certificate.
#[derive(Clone, Debug)]
pub struct HttpCertificate {
    env: Env,
    held: Arc<CurrentKey>,
    challenges: Option<Arc<dyn AcmeChallenges>>,
    /// The node has made it, for want of another.
    is_own: bool,
}

#[derive(Default)]
struct CurrentKey(RwLock<Option<Arc<CertifiedKey>>>);

impl std::fmt::Debug for CurrentKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("CurrentKey")
    }
}

impl ResolvesServerCert for CurrentKey {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        self.0.read().expect("lock poisoned").clone()
    }
}

impl HttpCertificate {
    /// Parses a certificate chain and its key (PEM); `Invalid` if they are malformed or do not match.
    pub fn new(env: &Env, chain: &str, key: &str) -> Result<Self> {
        Ok(Self::of(env, certified(chain, key)?))
    }

    /// The same for a [node's own](crate::own_certificate). Its ports also serve plain HTTP where that is sheltered.
    pub fn own(env: &Env, certificate: &str, key: &str) -> Result<Self> {
        Ok(Self { is_own: true, ..Self::new(env, certificate, key)? })
    }

    fn of(env: &Env, key: Arc<CertifiedKey>) -> Self {
        Self {
            env: env.clone(),
            held: Arc::new(CurrentKey(RwLock::new(Some(key)))),
            challenges: None,
            is_own: false,
        }
    }

    /// One that has yet to be ordered. Until it is replaced, its ports answer only the authority.
    pub fn awaited(env: &Env, challenges: Arc<dyn AcmeChallenges>) -> Self {
        Self { env: env.clone(), held: Arc::default(), challenges: Some(challenges), is_own: false }
    }

    /// Replaces the certificate for new connections.
    pub fn replace(&self, chain: &str, key: &str) -> Result<()> {
        let key = certified(chain, key)?;
        *self.held.0.write().expect("lock poisoned") = Some(key);
        Ok(())
    }

    /// When the certificate in use expires: 0 if there is none yet, and `None` if its dates cannot be read.
    pub fn expires(&self) -> Option<types::Millis> {
        match &*self.held.0.read().expect("lock poisoned") {
            Some(key) => crate::pki::expiry_of(key.cert.first()?).ok(),
            None => Some(types::Millis(0)),
        }
    }

    pub(crate) fn acceptor(&self) -> Result<HttpsAcceptor> {
        Ok(HttpsAcceptor { config: self.config(&[b"h2", b"http/1.1"])?, certificate: self.clone() })
    }

    fn config(&self, protocols: &[&[u8]]) -> Result<Arc<ServerConfig>> {
        let provider = Arc::new(crate::tls::cryptography());
        let clock = Arc::new(tls::Time(self.env.clock.clone()));
        let mut config = ServerConfig::builder_with_details(provider, clock)
            .with_safe_default_protocol_versions()
            .map_err(tls::internal)?
            .with_no_client_auth()
            .with_cert_resolver(self.held.clone());
        config.alpn_protocols = protocols.iter().map(|it| it.to_vec()).collect();
        Ok(Arc::new(config))
    }

    /// The self-signed certificate that proves a name, if it is being ordered.
    async fn proof(&self, name: String) -> Option<Arc<ServerConfig>> {
        let digest = self.challenges.as_ref()?.digest_for(&name).await?;
        let (mut terms, key) =
            (rcgen::CertificateParams::new([name]).ok()?, rcgen::KeyPair::generate().ok()?);
        terms.custom_extensions.push(rcgen::CustomExtension::new_acme_identifier(&digest));
        let chain = vec![terms.self_signed(&key).ok()?.der().clone()];
        let key =
            rustls::crypto::ring::sign::any_supported_type(&PrivateKeyDer::Pkcs8(key.serialize_der().into()));
        Self::of(&self.env, Arc::new(CertifiedKey::new(chain, key.ok()?))).config(&[ACME_PROTOCOL]).ok()
    }
}

/// Makes the handshakes of a port.
pub(crate) struct HttpsAcceptor {
    config: Arc<ServerConfig>,
    certificate: HttpCertificate,
}

impl HttpsAcceptor {
    /// Whether the node has made the certificate.
    pub fn is_own(&self) -> bool {
        self.certificate.is_own
    }

    /// `None` after a failure, and after a challenge, which ends with its handshake.
    pub async fn accept<S: AsyncRead + AsyncWrite + Unpin>(&self, socket: S) -> Option<TlsStream<S>> {
        let start = LazyConfigAcceptor::new(Acceptor::default(), socket).await.ok()?;
        let challenged = {
            let hello = start.client_hello();
            let is_challenge = hello.alpn().is_some_and(|protocols| protocols.eq([ACME_PROTOCOL]));
            hello.server_name().filter(|_| is_challenge).map(str::to_owned)
        };
        let Some(name) = challenged else { return start.into_stream(self.config.clone()).await.ok() };
        start.into_stream(self.certificate.proof(name).await?).await.ok()?.shutdown().await.ok()?;
        None
    }
}

fn certified(chain: &str, key: &str) -> Result<Arc<CertifiedKey>> {
    let bad = |what: &str, why: String| Error::invalid(format!("the {what} cannot be read: {why}"));
    let chain: Vec<CertificateDer<'static>> = CertificateDer::pem_slice_iter(chain.as_bytes())
        .collect::<std::result::Result<_, _>>()
        .map_err(|e| bad("certificate", e.to_string()))?;
    if chain.is_empty() {
        return Err(bad("certificate", "there is none in it (PEM)".to_owned()));
    }
    let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(|e| bad("key", e.to_string()))?;
    let provider = crate::tls::cryptography();
    let certified = CertifiedKey::from_der(chain, key, &provider);
    Ok(Arc::new(certified.map_err(|e| bad("certificate and its key", e.to_string()))?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_has_its_key() {
        let env = Env::simulated(1);
        let make = || rcgen::generate_simple_self_signed(["s3.example.org".to_owned()]).unwrap();
        let (one, other) = (make(), make());
        let held = HttpCertificate::new(&env, &one.cert.pem(), &one.signing_key.serialize_pem()).unwrap();
        held.replace(&other.cert.pem(), &other.signing_key.serialize_pem()).unwrap();
        for (chain, key) in
            [("", ""), (&one.cert.pem()[..], ""), (&one.cert.pem(), &other.signing_key.serialize_pem())]
        {
            assert!(held.replace(chain, key).is_err());
        }
    }
}
