//! The OpenID Connect client: provider discovery, code exchange, and asking about a user again.
//!
//! Owns: which provider claims are trusted, and when signing keys are refreshed.
//! Knows nothing of: accounts; sockets.

mod claims;
mod config;
mod discovery;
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
use proto::provider::{BeginSignIn, RefreshToken, Returned};
use serde_json::Value;
use types::{Error, Result};

use crate::limits::{
    PROVIDER_CACHE_TIME, PROVIDER_REFRESH_PAUSE, PROVIDER_TEXT_SIZE_MAX, REFRESH_TOKEN_SIZE_MAX,
};

pub use claims::Person;
pub use config::ProviderConfig;
use discovery::{Discovery, OFFLINE_SCOPE};
use token::TokenError;

/// It refuses [`OFFLINE_SCOPE`], and has parameters instead.
const GOOGLE: &str = "https://accounts.google.com";
/// The errors of a refresh that concern the user rather than this client. The second is Entra ID's.
const USER_REFUSALS: [&str; 3] = ["invalid_grant", "interaction_required", "access_denied"];

/// What the provider says of a user whom it still knows.
#[derive(Debug)]
pub struct Renewal {
    /// The token for the next time.
    pub token: RefreshToken,
    /// `None` without a usable ID token, which is optional here.
    pub person: Option<Person>,
}

/// The cached discovery result, including keys, or its error.
struct CachedDiscovery {
    answer: Result<Arc<Discovery>>,
    since: Instant,
}

/// A node's client for the identity provider.
pub struct Provider {
    config: ProviderConfig,
    web: Arc<dyn Web>,
    clock: Clock,
    /// Serializes discovery; concurrent callers share the result.
    cached: tokio::sync::Mutex<Option<CachedDiscovery>>,
}

impl fmt::Debug for Provider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.config.fmt(f)
    }
}

impl Provider {
    /// Makes no request, so an unavailable provider cannot block startup.
    pub fn new(config: ProviderConfig, web: Arc<dyn Web>, clock: Clock) -> Self {
        Self { config, web, clock, cached: Default::default() }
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
        let discovery = self.describe(PROVIDER_CACHE_TIME).await?;
        let mut url = discovery.authorization.clone();
        let mut scopes: Vec<&str> =
            std::iter::once("openid").chain(self.config.scopes.iter().map(|scope| &scope[..])).collect();
        if self.is_offline(&discovery) {
            if self.config.issuer == GOOGLE {
                // Without a consent, only a user's very first sign-in gets a token.
                url.query_pairs_mut().extend_pairs([("access_type", "offline"), ("prompt", "consent")]);
            } else if !scopes.contains(&OFFLINE_SCOPE) {
                scopes.push(OFFLINE_SCOPE);
            }
        }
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

    fn is_offline(&self, discovery: &Discovery) -> bool {
        let is_offered = discovery.has_offline_scope || self.config.issuer == GOOGLE;
        (self.config.is_offline && is_offered)
            || self.config.scopes.iter().any(|scope| scope == OFFLINE_SCOPE)
    }

    /// Fails unless the provider has answered lately.
    pub async fn reach(&self) -> Result<()> {
        self.describe(PROVIDER_REFRESH_PAUSE).await.map(drop)
    }

    /// Asks about a user again (RFC 6749, 6). `None` if the provider refuses them; an error says nothing about the user.
    pub async fn refresh(&self, token: RefreshToken) -> Result<Option<Renewal>> {
        let discovery = self.describe(PROVIDER_CACHE_TIME).await?;
        let grant = [("grant_type", "refresh_token"), ("refresh_token", token.0.as_str())];
        let answer = self.ask_for_tokens(&discovery, &grant).await?;
        let body: Value = serde_json::from_slice(answer.body()).unwrap_or_default();
        let error = body["error"].as_str().unwrap_or_default();
        if answer.status().is_client_error() && USER_REFUSALS.contains(&error) {
            return Ok(None);
        }
        if !answer.status().is_success() || !body["access_token"].is_string() {
            return Err(self.config_error(format!("it refreshes no token ({} {error})", answer.status())));
        }
        let person = self.identify(&discovery, &body, None).await.ok();
        Ok(Some(Renewal { token: refresh_token_in(&body).unwrap_or(token), person }))
    }

    /// Exchanges an authorization code for the user's identity. `Denied` if the code is invalid.
    pub async fn exchange(&self, returned: &Returned) -> Result<Person> {
        let Returned { code, verifier, nonce, redirect, device: _ } = returned;
        check_texts([code, verifier, nonce, redirect])?;
        self.check_redirect(redirect)?;
        let discovery = self.describe(PROVIDER_CACHE_TIME).await?;
        let answer = self.redeem_code(&discovery, returned).await?;
        let person = self.identify(&discovery, &answer, Some(nonce.as_str())).await?;
        // A token that ends with the user's session, or before it is used, would suspend somebody who has not left.
        let needed = 1..2 * self.config.period.as_secs();
        let is_brief = answer["refresh_expires_in"].as_u64().is_some_and(|seconds| needed.contains(&seconds));
        let refresh_token = refresh_token_in(&answer).filter(|_| self.is_offline(&discovery) && !is_brief);
        Ok(Person { refresh_token, ..person })
    }

    /// The user whom a token response describes.
    async fn identify(&self, discovery: &Discovery, answer: &Value, nonce: Option<&str>) -> Result<Person> {
        let token = answer["id_token"].as_str().ok_or_else(|| {
            self.config_error("it returned no ID token: allow the scope `openid` for this client")
        })?;
        let opened = match token::open(token, &discovery.keys) {
            // The provider may have rotated its keys.
            Err(TokenError::Signature) => {
                token::open(token, &self.describe(PROVIDER_REFRESH_PAUSE).await?.keys)
            }
            opened => opened,
        };
        let expected = (&self.config.issuer[..], &self.config.client_id[..]);
        let checked = opened
            .and_then(|claims| token::check(&claims, expected, nonce, self.clock.wall()).map(|()| claims));
        let mut claims = checked.map_err(|reason| self.token_error(&reason))?;
        if claims::are_incomplete(&claims, &self.config)
            && let (Some(endpoint), Some(access_token)) =
                (&discovery.user_info, answer["access_token"].as_str())
        {
            match self.fetch_user_info(endpoint, access_token, discovery).await {
                Ok(more) => claims::add(&mut claims, more),
                // The account cannot be determined without the login claim.
                Err(e) if claims[&self.config.login_claim].is_null() => return Err(e),
                // A missing list of groups is an empty one only if the provider has said all that it knows.
                Err(_) if claims[&self.config.groups_claim].is_null() => {
                    return Ok(Person { groups: None, ..claims::person(&claims, &self.config)? });
                }
                Err(_) => {}
            }
        }
        claims::person(&claims, &self.config)
    }

    /// Builds a token request (RFC 6749, 4.1.3 and 6).
    fn token_request(
        &self,
        discovery: &Discovery,
        grant: &[(&str, &str)],
        client_secret: Option<&String>,
    ) -> Result<Request<Vec<u8>>> {
        let client_id = &self.config.client_id;
        let mut form = form_urlencoded::Serializer::new(String::new());
        for (name, value) in grant {
            form.append_pair(name, value);
        }
        let mut request = Request::post(&discovery.token)
            .header(header::ACCEPT, "application/json")
            .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
        match client_secret {
            Some(secret) if !discovery.is_secret_in_body => {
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
        request.map_err(|e| self.config_error(format!("it has no token endpoint ({e})")))
    }

    async fn ask_for_tokens(
        &self,
        discovery: &Discovery,
        grant: &[(&str, &str)],
    ) -> Result<Response<Vec<u8>>> {
        let request = self.token_request(discovery, grant, self.config.client_secret.as_ref())?;
        let answer = self.web.fetch(request).await.map_err(|e| self.unreachable(&e))?;
        // Entra ID wants the secret for the web app's redirect URI, and rejects it for the command line's.
        if answer.status().is_success() || !String::from_utf8_lossy(answer.body()).contains("AADSTS700025") {
            return Ok(answer);
        }
        let request = self.token_request(discovery, grant, None)?;
        self.web.fetch(request).await.map_err(|e| self.unreachable(&e))
    }

    async fn redeem_code(&self, discovery: &Discovery, returned: &Returned) -> Result<Value> {
        let grant = [
            ("grant_type", "authorization_code"),
            ("code", returned.code.as_str()),
            ("redirect_uri", returned.redirect.as_str()),
            ("code_verifier", returned.verifier.as_str()),
        ];
        let answer = self.ask_for_tokens(discovery, &grant).await?;
        let body: Option<Value> = serde_json::from_slice(answer.body()).ok();
        match body {
            Some(body) if body["error"].is_string() => Err(self.explain(&body)),
            Some(body) if answer.status().is_success() => Ok(body),
            _ => Err(self.config_error(format!("its token response is invalid ({})", answer.status()))),
        }
    }

    /// Queries the UserInfo endpoint (OpenID Connect Core, 5.3).
    async fn fetch_user_info(
        &self,
        endpoint: &str,
        access_token: &str,
        discovery: &Discovery,
    ) -> Result<Value> {
        let request = Request::get(endpoint)
            .header(header::ACCEPT, "application/json")
            .header(header::AUTHORIZATION, format!("Bearer {access_token}"))
            .body(Vec::new());
        let request =
            request.map_err(|e| self.config_error(format!("{endpoint:?} is not a valid URL ({e})")))?;
        let answer = self.web.fetch(request).await.map_err(|e| self.unreachable(&e))?;
        let body = serde_json::from_slice(answer.body()).ok().or_else(|| {
            // Some providers sign the response.
            token::open(std::str::from_utf8(answer.body()).ok()?.trim(), &discovery.keys).ok()
        });
        body.filter(|_| answer.status().is_success())
            .ok_or_else(|| self.config_error(format!("its UserInfo request failed ({})", answer.status())))
    }

    /// Returns the discovery document, refreshing it if it exceeds the given age.
    async fn describe(&self, age: Duration) -> Result<Arc<Discovery>> {
        let requested_at = now();
        let mut cached = self.cached.lock().await;
        let is_fresh = |cached: &&mut CachedDiscovery| {
            cached.since > requested_at || cached.answer.is_ok() && cached.since.elapsed() < age
        };
        if let Some(cached) = cached.as_mut().filter(is_fresh) {
            return cached.answer.clone();
        }
        let answer = self.discover().await.map(Arc::new);
        cached.insert(CachedDiscovery { answer, since: now() }).answer.clone()
    }

    async fn discover(&self) -> Result<Discovery> {
        let issuer = &self.config.issuer;
        let endpoint = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
        let discovery = Discovery::read(&self.fetch(&endpoint).await?, issuer);
        let discovery =
            discovery.map_err(|e| self.config_error(format!("its discovery document is invalid: {e}")))?;
        let keys = self.fetch(&discovery.keys_url).await?;
        Ok(discovery.with_keys(&keys))
    }

    /// Fetches a JSON document from the provider.
    async fn fetch(&self, endpoint: &str) -> Result<Value> {
        let request = Request::get(endpoint).header(header::ACCEPT, "application/json").body(Vec::new());
        let request =
            request.map_err(|e| self.config_error(format!("{endpoint:?} is not a valid URL ({e})")))?;
        let answer: Response<Vec<u8>> = self.web.fetch(request).await.map_err(|e| self.unreachable(&e))?;
        let document = serde_json::from_slice(answer.body()).ok().filter(|_| answer.status().is_success());
        document.ok_or_else(|| {
            self.config_error(format!("there is no document at {endpoint} ({})", answer.status()))
        })
    }

    fn explain(&self, body: &Value) -> Error {
        let text = |name: &str| body[name].as_str().unwrap_or_default();
        match text("error") {
            "invalid_grant" => Error::denied(
                "the provider does not know this code, or it has expired: sign in again from the beginning",
            ),
            "invalid_client" | "unauthorized_client" => self.config_error(format!(
                "it rejected the client {:?}: check `client_id` and the client secret{}",
                self.config.client_id,
                body["error_description"].as_str().map(|why| format!(" ({why})")).unwrap_or_default()
            )),
            error => self.config_error(format!("it responded with {error}: {}", text("error_description"))),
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
                "single sign-on does not work at this address: open the web app at `web.address`, or ask an \
                 administrator to set that in the nodes' configuration. The redirect URI must be there or on \
                 http://127.0.0.1, not {text:?}"
            ))),
        }
    }

    fn unreachable(&self, error: &Error) -> Error {
        let text = format!("the provider {} cannot be reached: {}", self.config.issuer, error.message());
        Error::unavailable(text)
    }

    /// An error that asks the operator to check this node's configuration.
    fn config_error(&self, what: impl fmt::Display) -> Error {
        Error::conflict(format!("the provider {} cannot be used: {what}", self.config.issuer))
    }
}

fn refresh_token_in(answer: &Value) -> Option<RefreshToken> {
    let token = answer["refresh_token"].as_str();
    let token = token.filter(|token| (1..=REFRESH_TOKEN_SIZE_MAX).contains(&token.len()));
    token.map(|token| RefreshToken(token.to_owned()))
}

fn check_texts<const N: usize>(texts: [&String; N]) -> Result<()> {
    match texts.iter().all(|text| (1..=PROVIDER_TEXT_SIZE_MAX).contains(&text.len())) {
        true => Ok(()),
        false => Err(Error::invalid(format!(
            "each sign-in parameter must have 1 to {PROVIDER_TEXT_SIZE_MAX} bytes"
        ))),
    }
}
