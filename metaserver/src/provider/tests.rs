//! Goal: only the identity provider is trusted, and only for fresh sign-ins addressed to us. Method: a
//! provider that misbehaves in one way at a time.

use env::Env;
use env::time::sleep;
use serde_json::{Value, json};
use types::ErrorKind;

use super::testing::{FakeProvider, begin, config_with_user_chosen_names as config};
use super::*;

struct Bench {
    fake: FakeProvider,
    provider: Provider,
}

fn bench(config: ProviderConfig) -> Bench {
    let env = Env::simulated(1);
    let fake = FakeProvider::new(env.clock.clone());
    Bench { provider: Provider::new(config, Arc::new(fake.clone()), env.clock), fake }
}

impl Bench {
    /// Signs in a user for whom the provider returns these claims.
    async fn exchange(&self, claims: Value) -> Result<Person> {
        let (begin, returned) = begin();
        let code = self.fake.authorize(&self.provider.sign_in_url(&begin).await?, claims);
        self.provider.exchange(&Returned { code, ..returned }).await
    }
}

#[track_caller]
fn refused<T: fmt::Debug>(result: Result<T>, kind: ErrorKind, fragment: &str) {
    let error = result.unwrap_err();
    assert!(error.kind() == kind && error.message().contains(fragment), "{error:?}");
}

#[tokio::test(start_paused = true)]
async fn only_current_tokens_for_this_audience_are_accepted() {
    let bench = bench(config());
    let ann = bench.exchange(json!({ "sub": "7", "preferred_username": "ann" })).await.unwrap();
    assert_eq!(ann.login.unwrap().as_str(), "ann");
    for (lie, fragment) in [
        (json!({ "exp": 1 }), "check both clocks"),
        (json!({ "aud": "another" }), "check `client_id`"),
        (json!({ "aud": ["cloudsync", "another"] }), "check `client_id`"),
        (json!({ "nonce": "other" }), "another sign-in attempt"),
        (json!({ "nonce": null }), "another sign-in attempt"),
        (json!({ "iss": "https://evil.example.org" }), "was rejected"),
    ] {
        let mut claims = json!({ "sub": "7", "preferred_username": "ann" });
        lie.as_object().unwrap().iter().for_each(|(name, value)| claims[name] = value.clone());
        refused(bench.exchange(claims).await, ErrorKind::Denied, fragment);
    }
}

#[tokio::test(start_paused = true)]
async fn a_code_requires_its_verifier() {
    let bench = bench(config());
    let (begin, returned) = begin();
    for wrong in [
        Returned { verifier: "w".repeat(43), ..returned.clone() },
        Returned { redirect: "http://127.0.0.1:8/".into(), ..returned.clone() },
    ] {
        let code =
            bench.fake.authorize(&bench.provider.sign_in_url(&begin).await.unwrap(), json!({ "sub": "7" }));
        refused(bench.provider.exchange(&Returned { code, ..wrong }).await, ErrorKind::Denied, "this code");
    }
    refused(
        bench.provider.exchange(&Returned { code: "none".into(), ..returned }).await,
        ErrorKind::Denied,
        "sign in again",
    );
}

#[tokio::test(start_paused = true)]
async fn codes_are_redirected_only_to_loopback() {
    let bench = bench(config());
    for redirect in [
        "https://evil.example.org/",
        "http://127.0.0.1.evil.org/",
        "http://10.0.0.1/",
        "x",
        "http://a@evil.org/",
    ] {
        let begin = BeginSignIn { redirect: redirect.into(), ..begin().0 };
        refused(bench.provider.sign_in_url(&begin).await, ErrorKind::Invalid, "redirect URI");
    }
}

#[tokio::test(start_paused = true)]
async fn keys_are_fetched_again_after_rotation() {
    let bench = bench(config());
    let ann = || json!({ "sub": "7" });
    bench.exchange(ann()).await.unwrap();
    bench.fake.rotate("2", true);
    // Forged signatures must not trigger constant key fetches.
    refused(bench.exchange(ann()).await, ErrorKind::Denied, "was rejected");
    assert_eq!(bench.fake.discovery_count(), 1);
    sleep(PROVIDER_REFRESH_PAUSE).await;
    bench.exchange(ann()).await.unwrap();
    bench.exchange(ann()).await.unwrap();
    assert_eq!(bench.fake.discovery_count(), 2);
    sleep(PROVIDER_REFRESH_PAUSE).await;
    // A different key under a known key id, then under an unknown one.
    for name in ["2", "3"] {
        bench.fake.rotate(name, false);
        refused(bench.exchange(ann()).await, ErrorKind::Denied, "was rejected");
    }
}

#[tokio::test(start_paused = true)]
async fn provider_errors_are_named() {
    let bench = bench(config());
    bench.fake.set_down(true);
    refused(bench.exchange(json!({})).await, ErrorKind::Unavailable, "cannot be reached: it does not answer");
    bench.fake.set_down(false);
    bench.exchange(json!({ "sub": "7" })).await.unwrap();
    let secret = Some("other".to_owned());
    let other_client = super::tests::bench(ProviderConfig { client_secret: secret, ..config() });
    refused(other_client.exchange(json!({ "sub": "7" })).await, ErrorKind::Conflict, "check `client_id`");
    let issuer = "https://id.example.org/realm/".to_owned();
    let elsewhere = super::tests::bench(ProviderConfig { issuer, ..config() });
    refused(elsewhere.exchange(json!({ "sub": "7" })).await, ErrorKind::Conflict, "cannot be used");
}

#[tokio::test(start_paused = true)]
async fn only_an_answer_about_the_user_refuses_them() {
    let bench = bench(config());
    let first = bench.exchange(json!({ "sub": "7" })).await.unwrap().refresh_token.unwrap();
    let next = bench.provider.refresh(first.clone()).await.unwrap().unwrap();
    assert_eq!(next.person.unwrap().subject.id, "7");
    assert!(bench.provider.refresh(first).await.unwrap().is_none(), "it was used");

    let other = super::tests::bench(ProviderConfig { client_secret: Some("other".to_owned()), ..config() });
    refused(other.provider.refresh(next.token.clone()).await, ErrorKind::Conflict, "invalid_client");
    bench.fake.set_down(true);
    refused(bench.provider.refresh(next.token).await, ErrorKind::Unavailable, "cannot be reached");
}

#[tokio::test(start_paused = true)]
async fn a_refresh_token_that_ends_before_its_use_is_not_kept() {
    let bench = bench(config());
    for (seconds, is_kept) in [(1800, false), (0, true), (86_400, true)] {
        bench.fake.set_responses(Value::Null, json!({ "refresh_expires_in": seconds }));
        let ann = bench.exchange(json!({ "sub": "7" })).await.unwrap();
        assert_eq!(ann.refresh_token.is_some(), is_kept, "{seconds}");
    }
}

/// Covers the quirks of real providers' responses.
#[tokio::test(start_paused = true)]
async fn provider_quirks_are_tolerated() {
    let respond_with = |token: Value, user_info: Value, answer: Value| (token, user_info, answer);
    for (name, (token, user_info, answer), groups) in [
        (
            "Keycloak",
            respond_with(
                json!({ "preferred_username": "ann", "groups": ["/design"], "azp": "cloudsync", "acr": "1", "sid": "x" }),
                Value::Null,
                json!({ "expires_in": 60, "refresh_expires_in": 1800, "not-before-policy": 0, "scope": "openid" }),
            ),
            Some(1),
        ),
        (
            "Authelia since 4.39",
            respond_with(
                json!({ "amr": ["pwd"], "at_hash": "x", "azp": "cloudsync" }),
                json!({ "sub": "7", "preferred_username": "ann", "groups": ["design"], "name": "Ann" }),
                json!({ "expires_in": 3599, "scope": "openid profile" }),
            ),
            Some(1),
        ),
        (
            "ZITADEL",
            respond_with(
                json!({ "aud": ["cloudsync", "383168317235462148"], "azp": "cloudsync", "preferred_username": "ann" }),
                json!({ "sub": "7", "preferred_username": "ann", "email_verified": true }),
                json!({ "expires_in": 43199 }),
            ),
            Some(0),
        ),
        (
            "Okta",
            respond_with(
                json!({ "preferred_username": "ann", "ver": 1, "amr": ["pwd"], "idp": "0", "auth_time": 1, "groups": ["Everyone", "design"] }),
                json!({ "sub": "7", "zoneinfo": "America/Los_Angeles", "updated_at": 1 }),
                json!({ "expires_in": 3600 }),
            ),
            Some(2),
        ),
        (
            "Entra ID with many groups",
            respond_with(
                json!({ "preferred_username": "ann", "_claim_names": { "groups": "src1" }, "_claim_sources": { "src1": { "endpoint": "x" } } }),
                json!({ "sub": "7", "picture": "x" }),
                json!({ "expires_in": "3599", "ext_expires_in": "3599" }),
            ),
            None,
        ),
        (
            "Signicat",
            respond_with(
                json!({ "preferred_username": "ann", "amr": "simulator", "acr": 1, "address": "Street 1" }),
                Value::Null,
                json!({ "token_type": 7 }),
            ),
            Some(0),
        ),
    ] {
        let bench = bench(config());
        bench.fake.set_responses(user_info, answer);
        let mut claims = json!({ "sub": "7" });
        token.as_object().unwrap().iter().for_each(|(name, value)| claims[name] = value.clone());
        let ann = bench.exchange(claims).await.unwrap_or_else(|e| panic!("{name}: {e}"));
        assert_eq!(ann.login.unwrap().as_str(), "ann", "{name}");
        assert_eq!(ann.groups.map(|groups| groups.len()), groups, "{name}");
    }
}
