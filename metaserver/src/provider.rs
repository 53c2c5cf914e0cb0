//! The OpenID Connect client: provider discovery and code exchange.
//!
//! Owns: which provider claims are trusted, and when signing keys are refreshed.
//! Knows nothing of: accounts; sockets.

mod claims;
mod config;
mod described;
#[cfg(test)]
pub mod testing;
#[cfg(test)]
mod tests;
mod token;

use std::fmt;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use env::Clock;
use env::time::{Duration, Instant, now};
use net::Web;
use openidconnect::http::{Request, Response, header};
use openidconnect::url::{Url, form_urlencoded};
use proto::provider::{BeginSignIn, Returned};
use serde_json::Value;
use types::{Error, Result};

use crate::limits::{PROVIDER_KNOWN_TIME, PROVIDER_REFRESH_PAUSE, PROVIDER_TEXT_SIZE_MAX};

pub use claims::Person;
pub use config::ProviderConfig;
use described::Described;
use token::TokenError;

/// The cached discovery result, including keys, or its error.
struct Known {
    answer: Result<Arc<Described>>,
    since: Instant,
}

/// A node's client for the identity provider.
pub struct Provider {
    config: ProviderConfig,
    web: Arc<dyn Web>,
    clock: Clock,
    /// Serializes discovery; concurrent callers share the result.
    known: tokio::sync::Mutex<Option<Known>>,
}

impl fmt::Debug for Provider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.config.fmt(f)
    }
}

impl Provider {
    /// Makes no request, so an unavailable provider cannot block startup.
    pub fn new(config: ProviderConfig, web: Arc<dyn Web>, clock: Clock) -> Self {
        Self { config, web, clock, known: Default::default() }
    }

    /// The provider configuration.
    pub fn config(&self) -> &ProviderConfig {
        &self.config
    }

    /// Builds the authorization URL.
    pub async fn sign_in_url(&self, begin: &BeginSignIn) -> Result<String> {
        let BeginSignIn { redirect, state, nonce, challenge } = begin;
        check_texts([redirect, state, nonce, challenge])?;
        self.check_redirect(redirect)?;
        let mut url = self.describe(PROVIDER_KNOWN_TIME).await?.authorization.clone();
        let scopes: Vec<&str> =
            std::iter::once("openid").chain(self.config.scopes.iter().map(|scope| &scope[..])).collect();
        url.query_pairs_mut().extend_pairs([
            ("response_type", "code"),
            ("client_id", &self.config.client_id),
            ("redirect_uri", redirect),
            ("scope", &scopes.join(" ")),
            ("state", state),
            ("nonce", nonce),
            ("code_challenge", challenge),
            ("code_challenge_method", "S256"),
        ]);
        Ok(url.into())
    }

    /// Exchanges an authorization code for the user's identity. `Denied` if the code is invalid.
    pub async fn exchange(&self, returned: &Returned) -> Result<Person> {
        let Returned { code, verifier, nonce, redirect, device: _ } = returned;
        check_texts([code, verifier, nonce, redirect])?;
        self.check_redirect(redirect)?;
        let described = self.describe(PROVIDER_KNOWN_TIME).await?;
        let answer = self.give_code(&described, returned).await?;
        let token = answer["id_token"].as_str().ok_or_else(|| {
            self.refused("it returned no ID token: allow the scope `openid` for this client")
        })?;
        let opened = match token::open(token, &described.keys) {
            // The provider may have rotated its keys.
            Err(TokenError::Signature) => {
                token::open(token, &self.describe(PROVIDER_REFRESH_PAUSE).await?.keys)
            }
            opened => opened,
        };
        let whom = (&self.config.issuer[..], &self.config.client_id[..]);
        let checked =
            opened.and_then(|claims| token::check(&claims, whom, nonce, self.clock.wall()).map(|()| claims));
        let mut claims = checked.map_err(|reason| self.token_error(&reason))?;
        if claims::lack(&claims, &self.config)
            && let (Some(place), Some(pass)) = (&described.user_info, answer["access_token"].as_str())
        {
            match self.ask_about(place, pass, &described).await {
                Ok(more) => claims::add(&mut claims, more),
                // The account cannot be determined without the login claim.
                Err(e) if claims[&self.config.login_claim].is_null() => return Err(e),
                Err(_) => {}
            }
        }
        claims::person(&claims, &self.config)
    }

    /// Builds the token request (RFC 6749, 4.1.3).
    fn offer(&self, described: &Described, returned: &Returned) -> Result<Request<Vec<u8>>> {
        let ProviderConfig { client_id, client_secret, .. } = &self.config;
        let mut form = form_urlencoded::Serializer::new(String::new());
        form.extend_pairs([
            ("grant_type", "authorization_code"),
            ("code", &returned.code),
            ("redirect_uri", &returned.redirect),
            ("code_verifier", &returned.verifier),
        ]);
        let mut request = Request::post(&described.token)
            .header(header::ACCEPT, "application/json")
            .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
        match client_secret {
            Some(secret) if !described.is_secret_in_body => {
                let encoded =
                    |text: &str| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
                let proof = format!("{}:{}", encoded(client_id), encoded(secret));
                request = request.header(header::AUTHORIZATION, format!("Basic {}", STANDARD.encode(proof)));
            }
            secret => {
                form.append_pair("client_id", client_id);
                form.extend_pairs(secret.iter().map(|secret| ("client_secret", secret)));
            }
        }
        let request = request.body(form.finish().into_bytes());
        request.map_err(|e| self.refused(format!("it has no token endpoint ({e})")))
    }

    async fn give_code(&self, described: &Described, returned: &Returned) -> Result<Value> {
        let request = self.offer(described, returned)?;
        let answer = self.web.fetch(request).await.map_err(|e| self.unreachable(&e))?;
        let body: Option<Value> = serde_json::from_slice(answer.body()).ok();
        match body {
            Some(body) if body["error"].is_string() => Err(self.explain(&body)),
            Some(body) if answer.status().is_success() => Ok(body),
            _ => Err(self.refused(format!("its token response is invalid ({})", answer.status()))),
        }
    }

    /// Queries the UserInfo endpoint (OpenID Connect Core, 5.3).
    async fn ask_about(&self, place: &str, pass: &str, described: &Described) -> Result<Value> {
        let request = Request::get(place)
            .header(header::ACCEPT, "application/json")
            .header(header::AUTHORIZATION, format!("Bearer {pass}"))
            .body(Vec::new());
        let request = request.map_err(|e| self.refused(format!("{place:?} is no address ({e})")))?;
        let answer = self.web.fetch(request).await.map_err(|e| self.unreachable(&e))?;
        let body = serde_json::from_slice(answer.body()).ok().or_else(|| {
            // Some providers sign the response.
            token::open(std::str::from_utf8(answer.body()).ok()?.trim(), &described.keys).ok()
        });
        body.filter(|_| answer.status().is_success())
            .ok_or_else(|| self.refused(format!("its UserInfo request failed ({})", answer.status())))
    }

    /// Returns the discovery document, refreshing it if it exceeds the given age.
    async fn describe(&self, age: Duration) -> Result<Arc<Described>> {
        let requested_at = now();
        let mut known = self.known.lock().await;
        let is_new = |known: &&mut Known| {
            known.since > requested_at || known.answer.is_ok() && known.since.elapsed() < age
        };
        if let Some(known) = known.as_mut().filter(is_new) {
            return known.answer.clone();
        }
        let answer = self.discover().await.map(Arc::new);
        known.insert(Known { answer, since: now() }).answer.clone()
    }

    async fn discover(&self) -> Result<Described> {
        let issuer = &self.config.issuer;
        let place = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
        let described = Described::read(&self.fetch(&place).await?, issuer);
        let described =
            described.map_err(|e| self.refused(format!("its discovery document is invalid: {e}")))?;
        let keys = self.fetch(&described.keys_at).await?;
        Ok(described.with_keys(&keys))
    }

    /// Fetches a JSON document from the provider.
    async fn fetch(&self, place: &str) -> Result<Value> {
        let request = Request::get(place).header(header::ACCEPT, "application/json").body(Vec::new());
        let request = request.map_err(|e| self.refused(format!("{place:?} is not a valid URL ({e})")))?;
        let answer: Response<Vec<u8>> = self.web.fetch(request).await.map_err(|e| self.unreachable(&e))?;
        let document = serde_json::from_slice(answer.body()).ok().filter(|_| answer.status().is_success());
        document.ok_or_else(|| self.refused(format!("there is no document at {place} ({})", answer.status())))
    }

    fn explain(&self, body: &Value) -> Error {
        let text = |name: &str| body[name].as_str().unwrap_or_default();
        match text("error") {
            "invalid_grant" => Error::denied(
                "the provider does not know this code, or it has expired: sign in again from the beginning",
            ),
            "invalid_client" | "unauthorized_client" => self.refused(format!(
                "it rejected the client {:?}: check `client_id` and the client secret",
                self.config.client_id
            )),
            error => self.refused(format!("it answers {error}: {}", text("error_description"))),
        }
    }

    fn token_error(&self, reason: &TokenError) -> Error {
        let issuer = &self.config.issuer;
        Error::denied(match reason {
            TokenError::Expired => format!(
                "the ID token from {issuer} has expired: sign in again, and if that does not help check both clocks"
            ),
            TokenError::Nonce => {
                "the ID token belongs to another sign-in attempt: sign in again from the beginning".to_owned()
            }
            TokenError::Audience => format!(
                "{issuer} issued this token for a client other than {:?}: check `client_id`",
                self.config.client_id
            ),
            TokenError::Issuer(other) => {
                format!("the ID token from {issuer} was rejected: its issuer is {other:?}")
            }
            TokenError::Signature => {
                format!("the ID token from {issuer} was rejected: none of the provider's keys signed it")
            }
            TokenError::Form => format!("the ID token from {issuer} was rejected: it is not a signed token"),
        })
    }

    /// Allows redirects only to the user's own machine or the web application, so that a crafted link cannot
    /// steal a code.
    fn check_redirect(&self, text: &str) -> Result<()> {
        let url = Url::parse(text);
        let url = url.map_err(|e| Error::invalid(format!("invalid redirect URI {text:?}: {e}")))?;
        let own = self.config.web_address.as_deref().and_then(|address| Url::parse(address).ok());
        match (url.scheme(), url.host_str()) {
            ("http", Some("127.0.0.1" | "[::1]")) => Ok(()),
            _ if own.is_some_and(|own| own.origin() == url.origin()) => Ok(()),
            _ => Err(Error::invalid(format!(
                "the redirect URI must be on http://127.0.0.1 or at `web.address`, not {text:?}"
            ))),
        }
    }

    fn unreachable(&self, error: &Error) -> Error {
        let text = format!("the provider {} cannot be reached: {}", self.config.issuer, error.message());
        Error::unavailable(text)
    }

    /// An error that asks the operator to check this node's configuration.
    fn refused(&self, what: impl fmt::Display) -> Error {
        Error::conflict(format!("the provider {} cannot be used: {what}", self.config.issuer))
    }
}

fn check_texts<const N: usize>(texts: [&String; N]) -> Result<()> {
    match texts.iter().all(|text| (1..=PROVIDER_TEXT_SIZE_MAX).contains(&text.len())) {
        true => Ok(()),
        false => Err(Error::invalid(format!(
            "each sign-in parameter must have 1 to {PROVIDER_TEXT_SIZE_MAX} bytes"
        ))),
    }
}
