//! A fake provider for tests. It follows the protocol, signs with its own key, and misbehaves on request.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use async_trait::async_trait;
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use env::Clock;
use net::Web;
use openidconnect::http::{Request, Response};
use openidconnect::url::{Url, form_urlencoded};
use proto::provider::{BeginSignIn, Returned};
use ring::digest::{SHA256, digest};
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair};
use serde_json::{Value, json};
use types::{Error, Result, TenantId};

use super::config::ProviderConfig;

const ISSUER: &str = "https://id.example.org/realm";
const SECRET: &str = "s3cret";

/// Configuration with administrator-assigned login names.
pub fn config() -> ProviderConfig {
    ProviderConfig { login_claim: "uid".to_owned(), ..config_with_user_chosen_names() }
}

/// Configuration with user-chosen login names.
pub fn config_with_user_chosen_names() -> ProviderConfig {
    ProviderConfig {
        issuer: ISSUER.to_owned(),
        client_id: "cloudsync".to_owned(),
        client_secret: Some(SECRET.to_owned()),
        login_claim: "preferred_username".to_owned(),
        groups_claim: "groups".to_owned(),
        scopes: vec!["profile".to_owned()],
        is_offline: true,
        period: std::time::Duration::from_secs(3600),
        create: true,
        tenant: TenantId::FIRST,
        web_address: None,
    }
}

/// A CLI's sign-in request and the matching callback data.
pub fn begin() -> (BeginSignIn, Returned) {
    let (redirect, nonce, verifier) = ("http://127.0.0.1:7/", "n0nce", "v".repeat(43));
    let challenge = URL_SAFE_NO_PAD.encode(digest(&SHA256, verifier.as_bytes()));
    let begin =
        BeginSignIn { redirect: redirect.into(), state: "st4te".into(), nonce: nonce.into(), challenge };
    let (code, device) = (String::new(), "laptop".to_owned());
    (begin, Returned { code, verifier, nonce: nonce.into(), redirect: redirect.into(), device })
}

/// An authorization granted to a user.
struct Grant {
    params: BTreeMap<String, String>,
    claims: Value,
}

struct State {
    /// The signing key and its id.
    key: (String, EcdsaKeyPair),
    /// The published keys.
    keys: Vec<Value>,
    grants: BTreeMap<String, Grant>,
    /// The refresh tokens, each of which works once, with their claims.
    refreshable: BTreeMap<String, Value>,
    /// Number of token responses.
    issued_count: usize,
    is_down: bool,
    /// The UserInfo response; null for none.
    user_info: Value,
    /// Extra fields in the token response.
    extra_fields: Value,
    /// Number of discovery requests.
    discovery_count: usize,
}

/// The fake provider. Clones share state.
#[derive(Clone)]
pub struct FakeProvider {
    state: Arc<Mutex<State>>,
    clock: Clock,
}

impl std::fmt::Debug for FakeProvider {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("FakeProvider")
    }
}

fn new_key(name: &str) -> ((String, EcdsaKeyPair), Value) {
    let random = SystemRandom::new();
    let pkcs8 = EcdsaKeyPair::generate_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &random).unwrap();
    let key = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, pkcs8.as_ref(), &random).unwrap();
    let point = key.public_key().as_ref();
    let [x, y] = [&point[1..33], &point[33..]].map(|half| URL_SAFE_NO_PAD.encode(half));
    let public =
        json!({ "kty": "EC", "crv": "P-256", "use": "sig", "alg": "ES256", "kid": name, "x": x, "y": y });
    ((name.to_owned(), key), public)
}

impl FakeProvider {
    pub fn new(clock: Clock) -> Self {
        let (key, public) = new_key("1");
        let state = State {
            key,
            keys: vec![public],
            grants: BTreeMap::new(),
            refreshable: BTreeMap::new(),
            issued_count: 0,
            is_down: false,
            user_info: Value::Null,
            extra_fields: json!({}),
            discovery_count: 0,
        };
        Self { state: Arc::new(Mutex::new(state)), clock }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    /// Switches to a new signing key, optionally publishing it.
    pub fn rotate(&self, name: &str, published: bool) {
        let (key, public) = new_key(name);
        let mut state = self.lock();
        state.key = key;
        if published {
            state.keys = vec![public];
        }
    }

    pub fn set_down(&self, is_down: bool) {
        self.lock().is_down = is_down;
    }

    /// Changes a claim of everybody who has signed in.
    pub fn set_claim(&self, name: &str, value: &Value) {
        self.lock().refreshable.values_mut().for_each(|claims| claims[name] = value.clone());
    }

    /// Refuses all refresh tokens so far.
    pub fn dismiss_all(&self) {
        self.lock().refreshable.clear();
    }

    /// Sets the UserInfo response and the extra token response fields.
    pub fn set_responses(&self, user_info: Value, extra_fields: Value) {
        let mut state = self.lock();
        (state.user_info, state.extra_fields) = (user_info, extra_fields);
    }

    /// Number of discovery requests.
    pub fn discovery_count(&self) -> usize {
        self.lock().discovery_count
    }

    /// Simulates a sign-in at an authorization URL and returns the code. `uid` is the user's own name.
    pub fn authorize(&self, url: &str, mut claims: Value) -> String {
        if let Some(name) = claims.get("preferred_username").cloned() {
            claims["uid"] = name;
        }
        let url = Url::parse(url).unwrap();
        assert_eq!((url.host_str(), url.path()), (Some("id.example.org"), "/realm/authorize"));
        let params: BTreeMap<String, String> = url.query_pairs().into_owned().collect();
        assert_eq!((params["client_id"].as_str(), params["response_type"].as_str()), ("cloudsync", "code"));
        assert_eq!(
            (params["scope"].as_str(), params["code_challenge_method"].as_str()),
            ("openid profile offline_access", "S256")
        );
        let mut state = self.lock();
        let code = format!("code-{}", state.grants.len());
        state.grants.insert(code.clone(), Grant { params, claims });
        code
    }

    fn token(&self, request: &Request<Vec<u8>>) -> (u16, Value) {
        let params: BTreeMap<String, String> = form_urlencoded::parse(request.body()).into_owned().collect();
        let basic = format!("Basic {}", STANDARD.encode(format!("cloudsync:{SECRET}")));
        if request.headers().get("authorization").is_none_or(|shown| shown != basic.as_str()) {
            return (401, json!({ "error": "invalid_client" }));
        }
        if let Some(token) = params.get("refresh_token") {
            let claims = self.lock().refreshable.remove(token);
            return match claims {
                Some(claims) => (200, self.issue(&claims, None)),
                None => (400, json!({ "error": "invalid_grant" })),
            };
        }
        let challenge = URL_SAFE_NO_PAD.encode(digest(&SHA256, params["code_verifier"].as_bytes()));
        let grant = self.lock().grants.remove(&params["code"]);
        let is_good = |grant: &Grant| {
            grant.params["code_challenge"] == challenge
                && grant.params["redirect_uri"] == params["redirect_uri"]
        };
        let Some(grant) = grant.filter(is_good) else { return (400, json!({ "error": "invalid_grant" })) };
        (200, self.issue(&grant.claims, grant.params.get("nonce")))
    }

    fn issue(&self, granted: &Value, nonce: Option<&String>) -> Value {
        let now = self.clock.wall().0 / 1000;
        let mut claims = json!({
            "iss": ISSUER, "aud": "cloudsync", "iat": now, "exp": now + 300, "nonce": nonce,
        });
        for (name, value) in granted.as_object().unwrap() {
            claims[name] = value.clone();
        }
        let mut answer =
            json!({ "access_token": "a", "token_type": "Bearer", "id_token": self.sign(&claims) });
        let mut state = self.lock();
        state.issued_count += 1;
        let token = format!("refresh-{}", state.issued_count);
        answer["refresh_token"] = json!(token);
        state.refreshable.insert(token, granted.clone());
        for (name, value) in state.extra_fields.as_object().unwrap() {
            answer[name] = value.clone();
        }
        answer
    }

    fn sign(&self, claims: &Value) -> String {
        let state = self.lock();
        let (name, key) = &state.key;
        let head = json!({ "alg": "ES256", "kid": name });
        let [head, body] = [&head, claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string()));
        let signed = format!("{head}.{body}");
        let signature = key.sign(&SystemRandom::new(), signed.as_bytes()).unwrap();
        format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))
    }
}

#[async_trait]
impl Web for FakeProvider {
    async fn fetch(&self, request: Request<Vec<u8>>) -> Result<Response<Vec<u8>>> {
        if self.lock().is_down {
            return Err(Error::unavailable("it does not answer"));
        }
        let (status, answer) = match request.uri().path() {
            "/realm/.well-known/openid-configuration" => {
                self.lock().discovery_count += 1;
                let mut about = json!({
                    "issuer": ISSUER,
                    "authorization_endpoint": format!("{ISSUER}/authorize"),
                    "token_endpoint": format!("{ISSUER}/token"),
                    "jwks_uri": format!("{ISSUER}/keys"),
                    "scopes_supported": ["openid", "profile", "offline_access"],
                    "response_types_supported": ["code"],
                    "subject_types_supported": ["public"],
                    "id_token_signing_alg_values_supported": ["ES256"],
                });
                if !self.lock().user_info.is_null() {
                    about["userinfo_endpoint"] = json!(format!("{ISSUER}/userinfo"));
                }
                (200, about)
            }
            "/realm/keys" => (200, json!({ "keys": self.lock().keys })),
            "/realm/token" => self.token(&request),
            "/realm/userinfo" if request.headers()["authorization"] == "Bearer a" => {
                (200, self.lock().user_info.clone())
            }
            other => panic!("{other}"),
        };
        let response = Response::builder().status(status).header("content-type", "application/json");
        Ok(response.body(answer.to_string().into_bytes()).unwrap())
    }
}
