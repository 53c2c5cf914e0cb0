//! The client for browser push services (RFC 8030).

use std::sync::Arc;
use std::time::Duration;

use env::Env;
use http::uri::Scheme;
use http::{Request, StatusCode, Uri, header};
use net::Web;
use p256::SecretKey;
use proto::push::PushSubscription;
use serde_json::json;
use tokio::sync::{Semaphore, SemaphorePermit};
use types::limits::WEB_REQUEST_COUNT_MAX;
use types::{Error, Result};

use super::crypto;
use crate::limits::{PUSH_TOKEN_LIFETIME, PUSH_TTL, PUSH_URL_SIZE_MAX};

/// Which push services a node may contact, and how.
#[derive(Clone, Debug)]
pub struct PushConfig {
    /// Allowed services, each `host`, `host:port` or `*.domain`. An empty list turns notifications off.
    pub services: Vec<String>,
    /// The HTTPS client.
    pub web: Arc<dyn Web>,
}

/// What a push service did with a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// The service will forward it to the browser.
    Accepted,
    /// The subscription no longer exists.
    Expired,
}

/// Encrypts, signs and sends push messages.
#[derive(Debug)]
pub struct PushSender {
    env: Env,
    config: PushConfig,
    vapid_key: SecretKey,
    connections: Semaphore,
}

impl PushSender {
    /// All nodes of a cluster must use the same `vapid_seed`.
    pub fn new(env: Env, config: PushConfig, vapid_seed: [u8; 32]) -> Self {
        Self {
            env,
            config,
            vapid_key: crypto::secret_key(vapid_seed),
            connections: Semaphore::new(WEB_REQUEST_COUNT_MAX),
        }
    }

    /// Whether the operator allows any push service.
    pub fn is_enabled(&self) -> bool {
        !self.config.services.is_empty()
    }

    /// The public key that browsers subscribe with.
    pub fn server_key(&self) -> Vec<u8> {
        crypto::public_key(&self.vapid_key)
    }

    /// Returns `Invalid` for a subscription that messages cannot or must not be sent to.
    pub fn validate(&self, subscription: &PushSubscription) -> Result<()> {
        let PushSubscription { endpoint, public_key, contact, .. } = subscription;
        if contact.iter().chain([endpoint]).any(|url| url.len() > PUSH_URL_SIZE_MAX) {
            return Err(Error::invalid(format!(
                "a subscription's URLs are limited to {PUSH_URL_SIZE_MAX} bytes"
            )));
        }
        allowed_origin(&self.config.services, endpoint)?;
        crypto::parse_public_key(public_key).map(drop)
    }

    /// Waits until a connection is free. Hold the permit while calling [`Self::send`].
    pub async fn reserve(&self) -> SemaphorePermit<'_> {
        self.connections.acquire().await.expect("the semaphore is never closed")
    }

    /// Makes one delivery attempt. The error is transient if a retry might succeed.
    pub async fn send(&self, to: &PushSubscription, message: &[u8]) -> Result<Delivery> {
        // The configuration may have changed since the browser subscribed.
        let origin = allowed_origin(&self.config.services, &to.endpoint)?;
        let expires = Duration::from_millis(self.env.clock.wall().0) + PUSH_TOKEN_LIFETIME;
        let mut claims = json!({ "aud": origin, "exp": expires.as_secs() });
        if let Some(contact) = contact_for(&origin, to.contact.as_deref()) {
            claims["sub"] = json!(contact);
        }
        let ephemeral = crypto::secret_key(self.env.random.bytes());
        let request = Request::post(&to.endpoint)
            .header(header::AUTHORIZATION, crypto::vapid_header(&self.vapid_key, &claims))
            .header(header::CONTENT_ENCODING, "aes128gcm")
            .header(header::CONTENT_TYPE, "application/octet-stream")
            .header("ttl", PUSH_TTL.as_secs())
            .body(crypto::encrypt(to, &ephemeral, self.env.random.bytes(), message)?)
            .map_err(|e| Error::invalid(format!("cannot build a request to {origin}: {e}")))?;
        match self.config.web.fetch(request).await?.status() {
            status if status.is_success() => Ok(Delivery::Accepted),
            StatusCode::NOT_FOUND | StatusCode::GONE => Ok(Delivery::Expired),
            status if status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS => {
                Err(Error::unavailable(format!("{origin} responded with {status}")))
            }
            status => Err(Error::invalid(format!("{origin} rejected the message with {status}"))),
        }
    }
}

/// Returns the origin of an endpoint, or `Invalid` if it is not at one of the allowed services.
fn allowed_origin(services: &[String], endpoint: &str) -> Result<String> {
    let uri = endpoint.parse::<Uri>().ok().filter(|uri| uri.scheme() == Some(&Scheme::HTTPS));
    let authority = uri.and_then(|uri| Some(uri.authority()?.as_str().to_ascii_lowercase()));
    let Some(authority) = authority.filter(|authority| !authority.contains(['@', '['])) else {
        return Err(Error::invalid("a push endpoint must have the form https://host/path"));
    };
    let host = authority.strip_suffix(":443").unwrap_or(&authority);
    let matches = |service: &String| match service.strip_prefix('*') {
        // In `a:b.domain` the host is `a`.
        Some(domain) => host.strip_suffix(domain).is_some_and(|subdomain| !subdomain.contains(':')),
        None => host == service,
    };
    if !services.iter().any(matches) {
        return Err(Error::invalid(format!(
            "the push service {host} is not allowed: ask an administrator to add it to `web.push_services`"
        )));
    }
    Ok(format!("https://{host}"))
}

/// Apple refuses a message without a contact, or with one on a local host. It then gets a name that is reserved for examples.
fn contact_for<'a>(service: &str, contact: Option<&'a str>) -> Option<&'a str> {
    let is_public = |contact: &&str| {
        let host = contact.trim_start_matches("https://").split(':').next().unwrap_or_default();
        let is_local = |top: &str| {
            ["local", "localhost", "internal", "lan", "arpa"].contains(&top) || top.parse::<u8>().is_ok()
        };
        host.rsplit_once('.').is_some_and(|(_, top)| !is_local(top))
    };
    match service.ends_with(".push.apple.com") {
        true => contact.filter(is_public).or(Some("https://example.org")),
        false => contact,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn apple_gets_no_local_contact() {
        let (apple, public) = ("https://web.push.apple.com", Some("https://files.acme.com:8443"));
        for local in
            ["https://localhost:7490", "https://nas.local", "https://10.0.0.1", "https://[::1]"].map(Some)
        {
            assert_eq!(contact_for(apple, local), Some("https://example.org"));
            assert_eq!(contact_for("https://one.test", local), local);
        }
        assert_eq!(
            [contact_for(apple, public), contact_for(apple, None)],
            [public, Some("https://example.org")]
        );
    }

    #[test]
    fn only_listed_services_are_allowed() {
        let services = ["one.test", "*.many.test", "localhost:8443"].map(String::from);
        for (endpoint, origin) in [
            ("https://one.test/a?b", Some("https://one.test")),
            ("https://ONE.test:443/a", Some("https://one.test")),
            ("https://eu.many.test/a", Some("https://eu.many.test")),
            ("https://localhost:8443/a", Some("https://localhost:8443")),
            ("http://one.test/a", None),
            ("https://one.test:8443/a", None),
            ("https://eu.one.test/a", None),
            ("https://toomany.test/a", None),
            ("https://ann@eu.many.test/a", None),
            ("https://localhost:eu.many.test/a", None),
            ("", None),
        ] {
            assert_eq!(allowed_origin(&services, endpoint).ok().as_deref(), origin, "{endpoint}");
        }
    }
}
