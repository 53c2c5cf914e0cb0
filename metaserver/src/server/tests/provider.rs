//! Single sign-on: account and group mapping, and rejected users.
//!
//! Method: full clusters with a fake identity provider. Token validation is tested in `provider::tests`.

use std::sync::Arc;
use std::time::Duration;

use proto::accounts::{AccountChange, ChangeAccount, Proof, SignedIn};
use proto::groups::{ChangeGroup, GroupChange, ListMembers};
use proto::provider::{BeginSignIn, Claim, FindSubject, Returned, Subject, Vouched};
use serde_json::{Value, json};
use types::{ErrorKind, GroupName, Identity, Principal, Result, TenantId};

use super::fixtures::{admin, caller, node, refused};
use super::people::{Guest, PASSWORD, UserCluster, login, password, stat_root};
use super::world::World;
use crate::ProviderConfig;
use crate::limits::GUESS_COUNT_MAX;
use crate::provider::testing::{FakeProvider, begin, config};

struct Bench {
    cluster: UserCluster,
    fake: FakeProvider,
}

impl Bench {
    async fn with(config: ProviderConfig) -> Self {
        Self::of(World::one().await, config).await
    }

    async fn of(mut world: World, config: ProviderConfig) -> Self {
        let fake = FakeProvider::new(world.env.clock.clone());
        world.provider = Some((config, Arc::new(fake.clone())));
        for id in world.net.serving() {
            world.stop(id).await;
            world.start(id).await;
        }
        for partition in world.map(1).partitions.clone() {
            world.leader(partition.id).await;
        }
        Self { cluster: UserCluster(world), fake }
    }

    /// Signs in a user for whom the provider returns these claims.
    async fn sign_in(&self, claims: Value) -> Result<SignedIn> {
        let (begin, returned) = begin();
        let url = self.cluster.ask_any(&caller(&Identity::Anonymous), &begin).await?.url;
        let code = self.fake.authorize(&url, claims);
        self.cluster.authenticate(Proof::Returned(Returned { code, ..returned })).await
    }

    async fn change(&self, name: &str, change: AccountChange) {
        self.cluster.administer(&ChangeAccount { login: login(name), change }).await.unwrap();
    }

    async fn group(&self, name: &str, change: GroupChange) {
        let group = GroupName::parse(name).unwrap();
        let question = ChangeGroup { tenant: TenantId::FIRST, group, change };
        let results = self.cluster.administer(&question).await.unwrap().results;
        assert!(results.iter().all(Result::is_ok), "{results:?}");
    }

    /// A group's members, and who added each.
    async fn members(&self, name: &str) -> Vec<(String, String)> {
        let group = GroupName::parse(name).unwrap();
        let question = ListMembers { tenant: TenantId::FIRST, group, after: None };
        let members = self.cluster.administer(&question).await.unwrap().members;
        members.into_iter().map(|member| (member.who.to_string(), member.by)).collect()
    }
}

fn person(id: &str, name: &str) -> Value {
    json!({ "sub": id, "preferred_username": name })
}

#[tokio::test(start_paused = true)]
async fn the_first_sign_in_creates_a_permanent_account() {
    let bench = Bench::with(config()).await;
    let first = bench.sign_in(person("7", "Ann")).await.unwrap();
    assert_eq!((first.login.as_str(), first.is_temporary), ("ann", false));
    let guest = Guest { signed: first.clone() };
    bench.cluster.ask(1, &guest.caller(), &stat_root(first.home)).await.unwrap();
    bench.cluster.sign_in_again(&guest).await;
    // Her identity survives a rename, and another user cannot claim it by taking her name.
    let again = bench.sign_in(person("7", "ann-lee")).await.unwrap();
    assert_eq!((again.login, again.home), (first.login, first.home));
    let other = bench.sign_in(person("8", "ann")).await;
    refused(other.map(drop), ErrorKind::Denied, "admin user link ann");
    // She has no password, and the error does not reveal that.
    refused(
        bench.cluster.authenticate(password("ann", "")).await.map(drop),
        ErrorKind::Denied,
        "wrong name or password",
    );
    let guest = bench.cluster.sign_in_again(&guest).await;
    let (old, new) = (String::new(), PASSWORD.to_owned());
    let change = ChangeAccount { login: login("ann"), change: AccountChange::ChangePassword { old, new } };
    refused(
        bench.cluster.ask_any(&guest.caller(), &change).await.map(drop),
        ErrorKind::Conflict,
        "comes from the identity provider",
    );
}

#[tokio::test(start_paused = true)]
async fn an_existing_account_must_be_linked_first() {
    let bench = Bench::with(config()).await;
    let home = bench.cluster.create("ann").await;
    refused(bench.sign_in(person("7", "ann")).await.map(drop), ErrorKind::Denied, "admin user link ann");
    // Linked by the user herself, or by an administrator.
    let ann = bench.cluster.sign_in("ann").await;
    let link = ChangeAccount { login: login("ann"), change: AccountChange::Link };
    bench.cluster.ask_any(&ann.caller(), &link).await.unwrap();
    assert_eq!(bench.sign_in(person("7", "ann")).await.unwrap().home, home);
    // Linking works once: the next identity with that name is a different user.
    refused(bench.sign_in(person("8", "ann")).await.map(drop), ErrorKind::Denied, "admin user link ann");
    // From now on the provider alone decides.
    refused(
        bench.cluster.authenticate(password("ann", PASSWORD)).await.map(drop),
        ErrorKind::Denied,
        "wrong name or password",
    );
    let reset = ChangeAccount { login: login("ann"), change: AccountChange::Reset };
    refused(bench.cluster.administer(&reset).await.map(drop), ErrorKind::Conflict, "the identity provider");
    // Relinking moves the account to the other identity. The first gets a new account under its current name.
    bench.change("ann", AccountChange::Link).await;
    assert_eq!(bench.sign_in(person("8", "ann")).await.unwrap().home, home);
    assert_eq!(bench.sign_in(person("7", "bob")).await.unwrap().login, login("bob"));
}

#[tokio::test(start_paused = true)]
async fn disabled_or_unknown_users_cannot_sign_in() {
    let bench = Bench::with(ProviderConfig { create: false, ..config() }).await;
    refused(bench.sign_in(person("7", "ann")).await.map(drop), ErrorKind::Denied, "you have no account here");
    refused(bench.sign_in(person("7", "a b")).await.map(drop), ErrorKind::Invalid, "`preferred_username`");
    bench.cluster.create("ann").await;
    bench.change("ann", AccountChange::Link).await;
    bench.sign_in(person("7", "ann")).await.unwrap();
    for change in [AccountChange::Disable, AccountChange::Delete] {
        bench.change("ann", change).await;
        refused(bench.sign_in(person("7", "ann")).await.map(drop), ErrorKind::Denied, "is disabled");
    }
    bench.change("ann", AccountChange::Enable).await;
    bench.sign_in(person("7", "ann")).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn groups_are_those_that_the_provider_names() {
    let bench = Bench::of(World::three().await, config()).await;
    for name in ["design", "staff", "board"] {
        bench.group(name, GroupChange::Create).await;
    }
    let of = |groups: &[&str]| json!({ "sub": "7", "preferred_username": "ann", "groups": groups });
    let first = Guest { signed: bench.sign_in(of(&["design", "staff", "unknown"])).await.unwrap() };
    let groups = |guest: &Guest| guest.caller().pass.unwrap().groups.clone();
    assert_eq!(groups(&first), ["design", "staff"].map(|name| GroupName::parse(name).unwrap()));
    let by_provider = || ("user/ann".to_owned(), format!("provider/{}", config().issuer));
    assert_eq!(bench.members("design").await, [by_provider()]);
    let members = || vec![Principal::User(login("ann"))];
    for name in ["board", "staff"] {
        bench.group(name, GroupChange::Add { members: members(), as_managers: false }).await;
    }
    // The provider's own grants are revoked on every node before the response. Other grants remain.
    let first = bench.cluster.sign_in_again(&first).await;
    let second = Guest { signed: bench.sign_in(of(&["board"])).await.unwrap() };
    assert_eq!(groups(&second), ["board", "staff"].map(|name| GroupName::parse(name).unwrap()));
    assert_eq!(bench.members("design").await, []);
    for id in [1, 2, 3] {
        refused(
            bench.cluster.ask(id, &first.caller(), &stat_root(first.signed.home)).await,
            ErrorKind::Denied,
            "sign in again",
        );
    }
    bench.sign_in(person("7", "ann")).await.unwrap();
    assert_eq!(bench.members("board").await, [("user/ann".to_owned(), "admin/admin".to_owned())]);
}

#[tokio::test(start_paused = true)]
async fn whoever_the_provider_refuses_is_suspended_until_they_sign_in() {
    let period = Duration::from_secs(8);
    let bench = Bench::with(ProviderConfig { period, ..config() }).await;
    bench.group("design", GroupChange::Create).await;
    let ann = Guest { signed: bench.sign_in(person("7", "ann")).await.unwrap() };
    bench.fake.set_claim("groups", &json!(["design"]));
    env::time::sleep(period * 4).await;
    bench.cluster.sign_in_again(&ann).await;
    assert_eq!(bench.members("design").await.len(), 1, "her groups follow, and each token leads to the next");

    bench.fake.set_down(true);
    bench.fake.dismiss_all();
    env::time::sleep(period * 2).await;
    bench.cluster.sign_in_again(&ann).await;
    bench.fake.set_down(false);
    env::time::sleep(period * 2).await;
    let device = Proof::Token(ann.signed.token.unwrap());
    refused(bench.cluster.authenticate(device).await.map(drop), ErrorKind::Denied, "is suspended");

    bench.sign_in(person("7", "ann")).await.unwrap();
    bench.cluster.sign_in_again(&ann).await;
}

/// I-AUTH: only nodes may assert a provider-verified identity.
#[tokio::test(start_paused = true)]
async fn users_cannot_vouch_for_themselves() {
    let bench = Bench::with(config()).await;
    bench.sign_in(person("7", "ann")).await.unwrap();
    let subject = Subject { issuer: config().issuer, id: "7".into() };
    let vouched = Vouched {
        subject: subject.clone(),
        login: login("ann"),
        claim: Claim::Known,
        groups: None,
        device: "d".into(),
        refresh_token: None,
    };
    let ann = bench
        .cluster
        .sign_in_again(&Guest { signed: bench.sign_in(person("7", "ann")).await.unwrap() })
        .await;
    for who in [caller(&Identity::Anonymous), caller(&admin()), ann.caller()] {
        let proof = Proof::Vouched(vouched.clone());
        let answer = bench.cluster.ask(1, &who, &proto::accounts::SignIn { proof, from: None }).await;
        refused(answer, ErrorKind::Denied, "");
        let find = FindSubject { subject: subject.clone(), login: None };
        refused(bench.cluster.ask(1, &who, &find).await, ErrorKind::Denied, "");
    }
    let find = FindSubject { subject, login: None };
    assert_eq!(bench.cluster.ask_any(&caller(&node(1)), &find).await.unwrap().login, Some(login("ann")));
}

#[tokio::test(start_paused = true)]
async fn failed_provider_sign_ins_are_throttled() {
    let bench = Bench::with(config()).await;
    let (begin, returned) = begin();
    let wrong = || Proof::Returned(Returned { code: "guess".into(), ..returned.clone() });
    for _ in 0..GUESS_COUNT_MAX {
        refused(
            bench.cluster.authenticate(wrong()).await,
            ErrorKind::Denied,
            "sign in again from the beginning",
        );
    }
    refused(bench.cluster.authenticate(wrong()).await, ErrorKind::Busy, "too many");
    refused(bench.cluster.ask_any(&caller(&Identity::Anonymous), &begin).await, ErrorKind::Busy, "too many");
}

#[tokio::test(start_paused = true)]
async fn an_unavailable_provider_is_reported() {
    let bench = Bench::with(config()).await;
    bench.fake.set_down(true);
    refused(bench.sign_in(person("7", "ann")).await.map(drop), ErrorKind::Unavailable, "cannot be reached");
    bench.fake.set_down(false);
    bench.sign_in(person("7", "ann")).await.unwrap();
    let cluster = UserCluster::one().await;
    let begin: BeginSignIn = begin().0;
    refused(
        cluster.ask_any(&caller(&Identity::Anonymous), &begin).await,
        ErrorKind::Unavailable,
        "[sign_in]",
    );
}

#[tokio::test(start_paused = true)]
async fn sign_in_outcomes_are_audited() {
    let bench = Bench::with(config()).await;
    bench.group("design", GroupChange::Create).await;
    bench.cluster.create("bob").await;
    bench.sign_in(json!({ "sub": "7", "preferred_username": "ann", "groups": "design" })).await.unwrap();
    bench.sign_in(person("8", "bob")).await.unwrap_err();
    bench.change("bob", AccountChange::Link).await;
    bench.sign_in(person("8", "bob")).await.unwrap();
    let events = bench.cluster.events().await;
    for want in [
        "provider account.create ann 7",
        "provider group.follow user/ann +design",
        "user/ann device.add ann laptop",
        "provider sign-in.refused bob 8",
        "admin/admin account.link bob ",
        "provider account.linked bob 8",
    ] {
        let want = want.replace("provider ", &format!("provider/{} ", config().issuer));
        assert!(events.contains(&want), "{want}: {events:#?}");
    }
}
