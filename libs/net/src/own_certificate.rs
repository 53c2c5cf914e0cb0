//! The certificate that a node makes for its HTTPS ports if it is given none. All certificates and keys are PEM.
//!
//! It signs itself and is no authority, so whoever trusts it trusts this node for these names and nothing else. It has
//! nothing to do with the cluster's authority, so it is no identity there. People pin it, so it lasts as long as that.
//!
//! Knows nothing of: where it is kept, which names a node has.

use std::net::IpAddr;

use env::Env;
use env::time::Duration;
use rcgen::{
    CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair, date_time_ymd,
};
use rustls::client::verify_server_name;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::ParsedCertificate;
use sha2::{Digest, Sha256};
use types::limits::AUTHORITY_VALIDITY;
use types::{Millis, Result};

use crate::limits::OWN_CERTIFICATE_LIFE_MIN;
use crate::pki::expiry_of;
use crate::tls::internal;

/// Whether a certificate can be for this: an IP address, a host name, or `*.` and a domain.
pub fn is_name(text: &str) -> bool {
    sample(text).is_some()
}

/// A new certificate for these names, and its key.
pub fn create(env: &Env, names: &[String]) -> Result<(String, String)> {
    let mut terms = CertificateParams::new(names).map_err(internal)?;
    // No client's clock is that far behind, and Apple's limit of 825 days holds for those that begin after June 2019.
    terms.not_before = date_time_ymd(2019, 1, 1);
    terms.not_after =
        date_time_ymd(1970, 1, 1) + Duration::from_secs(env.clock.wall().0 / 1000) + AUTHORITY_VALIDITY;
    // Clients look a trusted certificate up by its subject, and may trust those of several nodes.
    terms.distinguished_name = DistinguishedName::new();
    terms.distinguished_name.push(DnType::CommonName, format!("CloudSync node {:016x}", env.random.u64()));
    terms.is_ca = IsCa::ExplicitNoCa;
    terms.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    terms.use_authority_key_identifier_extension = true;
    let key = KeyPair::generate().map_err(internal)?;
    Ok((terms.self_signed(&key).map_err(internal)?.pem(), key.serialize_pem()))
}

/// Whether a certificate has all these names, and is far from its end.
pub fn is_fit(certificate: &str, names: &[String], now: Millis) -> bool {
    let Ok(der) = CertificateDer::from_pem_slice(certificate.as_bytes()) else { return false };
    let (Ok(parsed), Ok(expires)) = (ParsedCertificate::try_from(&der), expiry_of(&der)) else {
        return false;
    };
    expires > now.plus(OWN_CERTIFICATE_LIFE_MIN.as_millis() as u64)
        && names
            .iter()
            .all(|name| sample(name).is_some_and(|name| verify_server_name(&parsed, &name).is_ok()))
}

/// Its SHA-256, as browsers and OpenSSL show it.
pub fn fingerprint(certificate: &str) -> Option<String> {
    let der = CertificateDer::from_pem_slice(certificate.as_bytes()).ok()?;
    Some(Vec::from_iter(Sha256::digest(&der[..]).iter().map(|byte| format!("{byte:02X}"))).join(":"))
}

/// What a client may ask for under this name.
fn sample(name: &str) -> Option<ServerName<'static>> {
    match name.strip_prefix("*.") {
        // Clients accept no wildcard right below a top-level name.
        Some(domain) if !domain.contains('.') || domain.parse::<IpAddr>().is_ok() => None,
        Some(domain) => ServerName::try_from(format!("any.{domain}")).ok(),
        None if name.ends_with('.') => None,
        None => ServerName::try_from(name.to_owned()).ok(),
    }
}

#[cfg(test)]
mod tests {
    use rustls::client::danger::ServerCertVerifier;
    use rustls::pki_types::UnixTime;

    use super::*;
    use crate::self_signed::SelfSignedVerifier;

    fn names() -> Vec<String> {
        ["nas", "192.0.2.7", "::1", "*.s3.example.org"].map(String::from).into()
    }

    #[test]
    fn it_is_kept_until_a_name_is_missing_or_its_end_is_near() {
        let env = Env::simulated(1);
        let ((certificate, _), now) = (create(&env, &names()).unwrap(), env.clock.wall());
        assert!(is_fit(&certificate, &names(), now) && is_fit(&certificate, &names()[..1], now));
        assert!(!is_fit(&certificate, &["192.0.2.8".to_owned()], now));
        assert!(!is_fit(&certificate, &names(), now.plus(AUTHORITY_VALIDITY.as_millis() as u64)));
        assert!(!is_fit("damaged", &[], now));
        assert_eq!(fingerprint(&certificate).unwrap().len(), 32 * 3 - 1);
    }

    #[test]
    fn trusting_it_is_trusting_one_node_for_its_names() {
        let env = Env::simulated(1);
        let [own, other] = [(); 2].map(|()| create(&env, &names()).unwrap().0);
        let verifier = SelfSignedVerifier::new(Some(own.as_str()), Vec::new()).unwrap();
        let now = UnixTime::since_unix_epoch(Duration::from_secs(1_600_000_000));
        for (shown, name, want) in [
            (&own, "nas", true),
            (&own, "192.0.2.7", true),
            (&own, "photos.s3.example.org", true),
            (&own, "example.org", false),
            (&other, "nas", false),
        ] {
            let shown = CertificateDer::from_pem_slice(shown.as_bytes()).unwrap();
            let verdict =
                verifier.verify_server_cert(&shown, &[], &ServerName::try_from(name).unwrap(), &[], now);
            assert_eq!(verdict.is_ok(), want, "{name}: {verdict:?}");
        }
        assert!(crate::Trust::from_pem(&own).is_err());
    }

    #[test]
    fn what_no_client_could_ask_for_is_no_name() {
        assert!(names().iter().all(|name| is_name(name)));
        assert!(!["", "a b", "büro", "*.org", "nas.", "nas:7490", "https://nas"].into_iter().any(is_name));
    }
}
