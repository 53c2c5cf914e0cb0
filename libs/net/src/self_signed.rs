//! Whom outbound TLS trusts: the usual chains, and a server whose certificate is itself a trusted one, as in browsers.
//!
//! `openssl req -x509` marks a certificate as an authority, and the usual verifier lets no authority be a server.

use std::sync::Arc;

use env::{Clock, Env};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::time_provider::TimeProvider;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};

use crate::tls;

#[derive(Debug)]
pub(crate) struct SelfSignedVerifier {
    usual: Arc<WebPkiServerVerifier>,
    authorities: Vec<CertificateDer<'static>>,
}

impl SelfSignedVerifier {
    /// Trusts the public web roots, the `given` certificates (PEM) and the `installed` ones.
    pub(crate) fn new(given: Option<&str>, installed: Vec<CertificateDer<'static>>) -> types::Result<Self> {
        let mut roots = public_roots(given)?;
        roots.add_parsable_certificates(installed.iter().cloned());
        let mut authorities = installed;
        authorities.extend(CertificateDer::pem_slice_iter(given.unwrap_or_default().as_bytes()).flatten());
        let provider = Arc::new(tls::cryptography());
        let usual = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider).build();
        Ok(Self { usual: usual.map_err(tls::internal)?, authorities })
    }
}

impl ServerCertVerifier for SelfSignedVerifier {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        match self.usual.verify_server_cert(own, chain, name, ocsp, now) {
            // The library has no variant for an authority that is a server. Both refusals come after the check of the dates.
            Err(Error::InvalidCertificate(CertificateError::Other(_) | CertificateError::UnknownIssuer)) => {
                if !self.authorities.contains(own) {
                    return Err(CertificateError::UnknownIssuer.into());
                }
                verify_server_name(&ParsedCertificate::try_from(own)?, name)?;
                Ok(ServerCertVerified::assertion())
            }
            verdict => verdict,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.usual.verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.usual.verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.usual.supported_verify_schemes()
    }
}

/// The same trust, for a library that does its own handshake and takes no verifier.
pub struct ServerTrust {
    verifier: SelfSignedVerifier,
    clock: Clock,
}

impl ServerTrust {
    /// Trusts the public web roots plus `authorities` (PEM).
    pub fn new(env: &Env, authorities: Option<&str>) -> types::Result<Self> {
        Ok(Self { verifier: SelfSignedVerifier::new(authorities, Vec::new())?, clock: env.clock.clone() })
    }

    /// Checks the chain (DER) that `host` has shown. The handshake must have proved that it has the first one's key.
    pub fn check(&self, host: &str, chain: Vec<Vec<u8>>) -> types::Result<()> {
        let verify = || {
            let name = ServerName::try_from(host).map_err(|e| Error::General(e.to_string()))?;
            let chain = Vec::from_iter(chain.into_iter().map(CertificateDer::from));
            let (own, rest) = chain.split_first().ok_or(Error::NoCertificatesPresented)?;
            let now = tls::Time(self.clock.clone()).current_time().ok_or(Error::FailedToGetCurrentTime)?;
            self.verifier.verify_server_cert(own, rest, &name, &[], now).map(drop)
        };
        verify().map_err(|e: Error| {
            types::Error::unavailable(format!(
                "its certificate could not be verified ({e}); a private CA must be configured"
            ))
        })
    }
}

impl std::fmt::Debug for ServerTrust {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ServerTrust")
    }
}

/// The public web roots plus `authorities` (PEM).
pub(crate) fn public_roots(authorities: Option<&str>) -> types::Result<RootCertStore> {
    let mut roots = RootCertStore { roots: webpki_roots::TLS_SERVER_ROOTS.to_vec() };
    if let Some(text) = authorities {
        let count = roots.len();
        for certificate in CertificateDer::pem_slice_iter(text.as_bytes()) {
            let added = certificate.map_err(|e| e.to_string());
            let added = added.and_then(|one| roots.add(one).map_err(|e| e.to_string()));
            added.map_err(|e| types::Error::invalid(format!("a certificate cannot be read: {e}")))?;
        }
        if roots.len() == count {
            return Err(types::Error::invalid("there is no certificate in it (PEM)"));
        }
    }
    Ok(roots)
}

#[cfg(test)]
mod tests {
    use env::time::Duration;
    use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, date_time_ymd};

    use super::*;

    /// For `dc.example.org`, from 2020 to 2030. An authority signs itself, and a stranger signs any other.
    fn certificate(is_authority: bool) -> rcgen::Certificate {
        let mut terms = CertificateParams::new(["dc.example.org".to_owned()]).unwrap();
        (terms.not_before, terms.not_after) = (date_time_ymd(2020, 1, 1), date_time_ymd(2030, 1, 1));
        terms.distinguished_name.push(DnType::CommonName, "dc");
        let key = KeyPair::generate().unwrap();
        if is_authority {
            terms.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            return terms.self_signed(&key).unwrap();
        }
        let stranger = Issuer::new(CertificateParams::default(), KeyPair::generate().unwrap());
        terms.signed_by(&key, &stranger).unwrap()
    }

    #[test]
    fn a_configured_certificate_is_accepted_for_its_names_and_dates() {
        for is_authority in [true, false] {
            let (own, other) = (certificate(is_authority), certificate(is_authority));
            let verifier = SelfSignedVerifier::new(Some(own.pem().as_str()), Vec::new()).unwrap();
            for (shown, name, year, want) in [
                (&own, "dc.example.org", 2025_u64, true),
                (&other, "dc.example.org", 2025, false),
                (&own, "other.example.org", 2025, false),
                (&own, "dc.example.org", 2015, false),
                (&own, "dc.example.org", 2035, false),
            ] {
                let now = UnixTime::since_unix_epoch(Duration::from_secs((year - 1970) * 365 * 86_400));
                let asked = ServerName::try_from(name).unwrap();
                let verdict = verifier.verify_server_cert(shown.der(), &[], &asked, &[], now);
                assert_eq!(verdict.is_ok(), want, "{is_authority} {name} {year}: {verdict:?}");
            }
        }
    }
}
