//! The certificate of an HTTPS port, which can be replaced while the port is open.

use std::sync::{Arc, RwLock};

use env::Env;
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use tokio_rustls::TlsAcceptor;
use types::{Error, Result};

use crate::tls;

/// A reloadable server certificate.
#[derive(Clone, Debug)]
pub struct HttpCertificate {
    env: Env,
    held: Arc<CurrentKey>,
}

struct CurrentKey(RwLock<Arc<CertifiedKey>>);

impl std::fmt::Debug for CurrentKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("CurrentKey")
    }
}

impl ResolvesServerCert for CurrentKey {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.0.read().expect("lock poisoned").clone())
    }
}

impl HttpCertificate {
    /// Parses a certificate chain and its key (PEM); `Invalid` if they are malformed or do not match.
    pub fn new(env: &Env, chain: &str, key: &str) -> Result<Self> {
        Ok(Self { env: env.clone(), held: Arc::new(CurrentKey(RwLock::new(certified(chain, key)?))) })
    }

    /// Replaces the certificate for new connections.
    pub fn replace(&self, chain: &str, key: &str) -> Result<()> {
        let key = certified(chain, key)?;
        *self.held.0.write().expect("lock poisoned") = key;
        Ok(())
    }

    /// When the certificate in use expires; `None` if its dates cannot be read.
    pub fn expires(&self) -> Option<types::Millis> {
        crate::pki::expiry_of(self.held.0.read().expect("lock poisoned").cert.first()?).ok()
    }

    pub(crate) fn acceptor(&self) -> Result<TlsAcceptor> {
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let clock = Arc::new(tls::Time(self.env.clock.clone()));
        let mut config = ServerConfig::builder_with_details(provider, clock)
            .with_safe_default_protocol_versions()
            .map_err(tls::internal)?
            .with_no_client_auth()
            .with_cert_resolver(self.held.clone());
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        Ok(TlsAcceptor::from(Arc::new(config)))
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
    let provider = rustls::crypto::ring::default_provider();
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
