//! Browser sign-in through the cluster's identity provider.
//!
//! Owns: matching a callback to its authorization request.
//! Knows nothing of: the provider (only the cluster talks to it), launching a browser.

use std::net::SocketAddr;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use env::Random;
use net::{Dial, Transport};
use proto::accounts::Proof;
use proto::provider::{BeginSignIn, Returned};
use serde::{Deserialize, Serialize};
use types::limits::EXCHANGE_TIMEOUT;
use types::{Error, Result};

use crate::sign_in::ask_in_turn;

/// A browser sign-in in progress.
#[derive(Clone, Serialize, Deserialize)]
pub struct BrowserSignIn {
    redirect: String,
    state: String,
    nonce: String,
    /// The PKCE verifier. Kept secret until the code arrives, so an intercepted code is useless.
    verifier: String,
}

impl BrowserSignIn {
    /// Starts a sign-in that returns to `redirect`, a local address.
    pub fn new(random: &Random, redirect: String) -> Self {
        let text = || URL_SAFE_NO_PAD.encode(random.bytes::<32>());
        Self { redirect, state: text(), nonce: text(), verifier: text() }
    }

    /// The authorization URL to open in the browser.
    pub async fn url(
        &self,
        dial: &dyn Dial,
        endpoints: &[SocketAddr],
        transport: Transport,
    ) -> Result<String> {
        let digest = ring::digest::digest(&ring::digest::SHA256, self.verifier.as_bytes());
        let begin = BeginSignIn {
            redirect: self.redirect.clone(),
            state: self.state.clone(),
            nonce: self.nonce.clone(),
            challenge: URL_SAFE_NO_PAD.encode(digest),
        };
        Ok(ask_in_turn(dial, endpoints, transport, &begin, EXCHANGE_TIMEOUT).await?.url)
    }

    /// Extracts the sign-in proof from the callback URL or its query string. Returns `None` if the callback
    /// belongs to another request, and an inner error if the provider refused.
    pub fn read(&self, address: &str, device: &str) -> Option<Result<Proof>> {
        let query = address.trim().split_once('?').map_or(address.trim(), |(_, query)| query);
        let query = query.split('#').next().unwrap_or_default();
        let value = |name: &str| {
            let mut pairs = form_urlencoded::parse(query.as_bytes());
            pairs.find(|(found, _)| found == name).map(|(_, value)| value.into_owned())
        };
        if value("state")? != self.state {
            return None;
        }
        let Some(code) = value("code") else {
            let why =
                value("error_description").or(value("error")).unwrap_or_else(|| "without a reason".into());
            let why: String = why.chars().filter(|c| !c.is_control()).take(200).collect();
            return Some(Err(Error::denied(format!("the provider refused the sign-in: {why}"))));
        };
        let Self { redirect, nonce, verifier, .. } = self.clone();
        Some(Ok(Proof::Returned(Returned { code, verifier, nonce, redirect, device: device.to_owned() })))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sign_in() -> BrowserSignIn {
        BrowserSignIn {
            state: "s".into(),
            ..BrowserSignIn::new(&Random::seeded(1), "http://127.0.0.1/".into())
        }
    }

    /// Returns the authorization code or an error.
    fn read(address: &str) -> Option<String> {
        Some(match sign_in().read(address, "d")? {
            Ok(Proof::Returned(returned)) => returned.code,
            Ok(other) => panic!("{other:?}"),
            Err(e) => e.message().to_owned(),
        })
    }

    #[test]
    fn the_redirect_must_match_the_request() {
        for (address, want) in [
            ("http://127.0.0.1:1/?code=a%2Fb&state=s", Some("a/b")),
            (" http://127.0.0.1:1/?session=x&state=s&code=a#top\n", Some("a")),
            ("state=s&code=a", Some("a")),
            ("?code=a&state=other", None),
            ("?code=a", None),
            ("", None),
            ("?state=s&error=access_denied", Some("the provider refused the sign-in: access_denied")),
            (
                "?state=s&error=x&error_description=Not+you%0a",
                Some("the provider refused the sign-in: Not you"),
            ),
            ("?state=s", Some("the provider refused the sign-in: without a reason")),
        ] {
            assert_eq!(read(address).as_deref(), want, "{address}");
        }
    }

    #[test]
    fn authorization_requests_are_unique() {
        let random = Random::seeded(1);
        let [a, b] = [(); 2].map(|()| BrowserSignIn::new(&random, String::new()));
        let texts = [&a.state, &a.nonce, &a.verifier, &b.state, &b.nonce, &b.verifier];
        assert!(texts.iter().all(|text| text.len() == 43), "RFC 7636 wants 43 characters at least");
        assert_eq!(std::collections::BTreeSet::from(texts).len(), 6);
    }
}
