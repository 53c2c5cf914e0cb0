//! Users: sign-in, and access to owned and shared data.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use net::{Caller, Request, RevocationCache, Service};
use proto::Call;
use proto::accounts::{
    AccountChange, ChangeAccount, CreateAccount, CreateDevice, DeviceToken, FetchAccount, Proof,
    RemoveDevice, SignIn, SignedIn,
};
use proto::audit::SearchAudit;
use proto::catalog::{CreateNamespace, SetOwner};
use proto::groups::{ChangeGroup, GroupChange};
use proto::map::{PartitionKind, ROOT};
use proto::namespace::{Expect, Freshness, Mode, Op, Stat, View, WriteNamespace};
use proto::quotas::FetchQuota;
use proto::revocations::FollowRevocations;
use proto::session_token::DeviceBounds;
use proto::shares::{AccessRole, ChangeAccess, ExplainAccess, ListReach, SetQuota};
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{
    ErrorKind, GroupName, Identity, Login, NamespaceId, NodeId, Principal, RequestId, Result, TenantId,
};

use super::fixtures::{SECRET, admin, caller, mkdir, p, refused, save};
use super::world::World;
use crate::limits::{GUESS_COUNT_MAX, PASSWORD_FAILURE_COUNT_FREE};

pub const PASSWORD: &str = "correct horse";

/// Follows revocations so that the node may serve users. The real implementation is in `node`.
pub async fn follow(links: Arc<dyn crate::Links>, id: u64, revocation_cache: RevocationCache) {
    loop {
        revocation_cache.wanted().await;
        let started = revocation_cache.begin();
        let question = FollowRevocations {
            node: NodeId(id),
            known: revocation_cache.known(),
            closed: revocation_cache.take_closed(),
        };
        let answer = links.ask(ROOT, Request::of(&question, Bytes::new()), LEADER_ATTEMPT_TIMEOUT / 3).await;
        match answer.and_then(|reply| reply.answer::<FollowRevocations>()) {
            Ok(page) => revocation_cache.learn(&page, started),
            Err(_) => env::time::sleep(Duration::from_millis(50)).await,
        }
    }
}

pub fn login(name: &str) -> Login {
    Login::parse(name).unwrap()
}

/// A signed-in user.
pub struct Guest {
    pub signed: SignedIn,
}

impl Guest {
    pub fn caller(&self) -> Caller {
        let pass = Arc::new(SECRET.open_session_token(&self.signed.pass).unwrap());
        Caller { pass: Some(pass.clone()), ..caller(&pass.identity()) }
    }
}

/// A cluster in which people can sign in.
pub struct UserCluster(pub World);

impl UserCluster {
    pub async fn one() -> Self {
        Self(World::one().await)
    }

    pub async fn three() -> Self {
        Self(World::three().await)
    }

    /// Sends a request to the responsible partition's leader, as an administrator.
    pub async fn administer<Q: Call>(&self, question: &Q) -> Result<Q::Answer> {
        self.ask_any(&caller(&admin()), question).await
    }

    pub async fn ask_any<Q: Call>(&self, who: &Caller, question: &Q) -> Result<Q::Answer> {
        let mut last = Err(types::Error::unavailable("no node is reachable"));
        for _ in 0..100 {
            for id in self.0.net.serving() {
                last = self.ask(id, who, question).await;
                match &last {
                    Err(e) if e.kind() == ErrorKind::StaleEpoch => {}
                    _ => return last,
                }
            }
            env::time::sleep(Duration::from_millis(20)).await;
        }
        last
    }

    /// Sends a request to one node, authenticating as a real node does.
    pub async fn ask<Q: Call>(&self, id: u64, who: &Caller, question: &Q) -> Result<Q::Answer> {
        if let Some(pass) = &who.pass {
            let revocation_cache = self.0.revocation_cache(id);
            revocation_cache.freshen(Duration::ZERO).await?;
            revocation_cache.check(pass)?;
        }
        let request = Request::of(question, Bytes::new());
        self.0.server(id).call(who, request, env::time::now()).await?.answer::<Q>()
    }

    pub async fn create(&self, name: &str) -> NamespaceId {
        let new = CreateAccount {
            login: login(name),
            tenant: TenantId::FIRST,
            name: name.to_uppercase(),
            email: String::new(),
            password: Some(PASSWORD.to_owned()),
            quota: None,
        };
        self.administer(&new).await.unwrap().home
    }

    pub async fn authenticate(&self, proof: Proof) -> Result<SignedIn> {
        self.ask_any(&caller(&Identity::Anonymous), &SignIn { proof, from: None }).await
    }

    pub async fn sign_in(&self, name: &str) -> Guest {
        Guest { signed: self.authenticate(password(name, PASSWORD)).await.unwrap() }
    }

    pub async fn sign_in_again(&self, guest: &Guest) -> Guest {
        let signed = self.authenticate(Proof::Token(guest.signed.token.unwrap())).await.unwrap();
        Guest { signed: SignedIn { token: guest.signed.token, ..signed } }
    }

    /// The audit log: actor, action, target and details.
    pub async fn events(&self) -> Vec<String> {
        let mut events = Vec::new();
        for partition in self.0.map(1).of_kind(PartitionKind::Tree).collect::<Vec<_>>() {
            let all =
                SearchAudit { partition, before: u64::MAX, filter: Default::default(), limit: u32::MAX };
            events.extend(self.administer(&all).await.unwrap().0.into_iter().rev().map(|(_, event)| {
                format!("{} {} {} {}", event.actor.who, event.action, event.target, event.detail)
            }));
        }
        events
    }

    pub async fn share(
        &self,
        who: &Caller,
        namespace: NamespaceId,
        changes: &[(&str, Option<AccessRole>)],
    ) -> Vec<Result<()>> {
        let changes = changes.iter().map(|(who, role)| (Principal::parse(who).unwrap(), *role)).collect();
        let change =
            ChangeAccess { namespace, changes, valid_ms: None, partly: false, message: String::new() };
        self.ask_any(who, &change).await.unwrap().results
    }
}

pub fn password(name: &str, password: &str) -> Proof {
    Proof::Password {
        login: login(name),
        password: password.to_owned(),
        code: None,
        device: "laptop".to_owned(),
    }
}

pub fn stat_root(namespace: NamespaceId) -> Stat {
    Stat { view: View { namespace, freshness: Freshness::Linearizable }, path: p("/") }
}

fn write(namespace: NamespaceId, ops: Vec<Op>) -> WriteNamespace {
    let bytes = blake3::hash(format!("{ops:?}").as_bytes());
    WriteNamespace {
        namespace,
        request: RequestId(*bytes.as_bytes().first_chunk().unwrap()),
        mode: Mode::Atomic,
        ops,
    }
}

#[tokio::test(start_paused = true)]
async fn people_sign_in_and_use_their_home() {
    let cluster = UserCluster::one().await;
    let (home, other) = (cluster.create("ann").await, cluster.create("bob").await);
    let ann = cluster.sign_in("ann").await;
    assert_eq!((ann.signed.home, ann.signed.is_temporary), (home, true));
    cluster.ask(1, &ann.caller(), &write(home, vec![mkdir("/a")])).await.unwrap();
    cluster.ask(1, &ann.caller(), &stat_root(home)).await.unwrap();
    refused(cluster.ask(1, &ann.caller(), &stat_root(other)).await, ErrorKind::Denied, "ask its owner");
    refused(
        cluster.ask(1, &ann.caller(), &write(other, vec![mkdir("/a")])).await,
        ErrorKind::Denied,
        "ask its owner",
    );
    // Tokens authenticate too, and administrators cannot read users' files.
    let again = cluster.sign_in_again(&ann).await;
    cluster.ask(1, &again.caller(), &stat_root(home)).await.unwrap();
    refused(cluster.administer(&write(home, vec![mkdir("/b")])).await, ErrorKind::Denied, "may not");
    let again = CreateAccount {
        login: login("ann"),
        tenant: TenantId::FIRST,
        name: String::new(),
        email: String::new(),
        password: None,
        quota: None,
    };
    refused(cluster.administer(&again).await.map(drop), ErrorKind::Exists, "never given twice");
}

#[tokio::test(start_paused = true)]
async fn a_failed_sign_in_reveals_nothing_and_is_delayed() {
    let cluster = UserCluster::one().await;
    cluster.create("ann").await;
    let unknown = cluster.authenticate(password("eve", PASSWORD)).await.unwrap_err();
    let wrong = cluster.authenticate(password("ann", "wrong horse")).await.unwrap_err();
    assert_eq!((wrong.kind(), &wrong), (ErrorKind::Denied, &unknown));
    for _ in 0..PASSWORD_FAILURE_COUNT_FREE {
        let _ = cluster.authenticate(password("ann", "wrong horse")).await;
    }
    refused(
        cluster.authenticate(password("ann", PASSWORD)).await.map(drop),
        ErrorKind::Busy,
        "too many wrong passwords",
    );
    env::time::sleep(Duration::from_secs(3)).await;
    // The backoff does not reveal whether an account exists either.
    for _ in 0..PASSWORD_FAILURE_COUNT_FREE {
        let _ = cluster.authenticate(password("eve", PASSWORD)).await;
    }
    let unknown = cluster.authenticate(password("eve", PASSWORD)).await.map(drop);
    refused(unknown, ErrorKind::Busy, "too many wrong passwords");
    let ann = cluster.sign_in("ann").await;
    let token = ann.signed.token.unwrap();
    let forged = DeviceToken { secret: [0; 32], ..token };
    refused(cluster.authenticate(Proof::Token(forged)).await.map(drop), ErrorKind::Denied, "sign in again");
}

/// Many users can share an address, and a gateway signs in for all its clients.
#[tokio::test(start_paused = true)]
async fn old_tokens_cause_no_lockout() {
    let cluster = UserCluster::one().await;
    cluster.create("ann").await;
    let token = cluster.sign_in("ann").await.signed.token.unwrap();
    let old = DeviceToken { secret: [0; 32], ..token };
    for _ in 0..=GUESS_COUNT_MAX {
        refused(cluster.authenticate(Proof::Token(old)).await.map(drop), ErrorKind::Denied, "sign in again");
    }
    cluster.sign_in("ann").await;
    for number in 0..=GUESS_COUNT_MAX {
        let _ = cluster.authenticate(password(&format!("eve{number}"), PASSWORD)).await;
    }
    refused(
        cluster.authenticate(password("ann", PASSWORD)).await.map(drop),
        ErrorKind::Busy,
        "from this address",
    );
    cluster.authenticate(Proof::Token(token)).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn groups_give_access_and_take_it_away() {
    let cluster = UserCluster::one().await;
    let (home, _) = (cluster.create("ann").await, cluster.create("bob").await);
    let group = |name: &str| GroupName::parse(name).unwrap();
    let change = async |name: &str, change| {
        cluster.administer(&ChangeGroup { tenant: TenantId::FIRST, group: group(name), change }).await
    };
    let add =
        |who: &str| GroupChange::Add { members: vec![Principal::parse(who).unwrap()], as_managers: false };
    change("design", GroupChange::Create).await.unwrap();
    change("staff", GroupChange::Create).await.unwrap();
    assert_eq!(change("design", add("bob")).await.unwrap().results, [Ok(())]);
    assert_eq!(change("staff", add("group/design")).await.unwrap().results, [Ok(())]);
    let looped = change("design", add("group/staff")).await.unwrap().results;
    refused(looped[0].clone(), ErrorKind::Invalid, "a group cannot contain itself");
    refused(
        change("design", add("eve")).await.unwrap().results[0].clone(),
        ErrorKind::NotFound,
        "no account eve",
    );

    let ann = cluster.sign_in("ann").await;
    cluster.share(&ann.caller(), home, &[("group/staff", Some(AccessRole::Editor))]).await;
    let bob = cluster.sign_in("bob").await;
    cluster.ask(1, &bob.caller(), &write(home, vec![mkdir("/a")])).await.unwrap();
    let who = Principal::parse("bob").unwrap();
    let reasons = cluster
        .ask(1, &bob.caller(), &ExplainAccess { namespace: home, who: who.clone() })
        .await
        .unwrap()
        .reasons;
    assert_eq!(reasons[0].through, [group("design"), group("staff")]);
    let partition = cluster.0.map(1).namespace_partition(home);
    let reach = cluster.ask(1, &bob.caller(), &ListReach { partition, who, after: None }).await.unwrap();
    assert!(reach.namespaces.iter().any(|found| found.id == home));

    change("design", GroupChange::Delete).await.unwrap();
    refused(cluster.ask(1, &bob.caller(), &stat_root(home)).await, ErrorKind::Denied, "sign in again");
    refused(
        cluster.ask(1, &cluster.sign_in_again(&bob).await.caller(), &stat_root(home)).await,
        ErrorKind::Denied,
        "ask its owner",
    );
}

#[tokio::test(start_paused = true)]
async fn unknown_names_in_a_list_are_reported() {
    let cluster = UserCluster::one().await;
    let (home, _) = (cluster.create("ann").await, cluster.create("bob").await);
    let ann = cluster.sign_in("ann").await;
    let viewer = Some(AccessRole::Viewer);
    let results =
        cluster.share(&ann.caller(), home, &[("bob", viewer), ("eve", viewer), ("group/x", viewer)]).await;
    assert!(results[0].is_ok());
    refused(results[1].clone(), ErrorKind::NotFound, "no account eve");
    refused(results[2].clone(), ErrorKind::NotFound, "no group x");
    let bob = cluster.sign_in("bob").await;
    refused(cluster.ask(1, &bob.caller(), &stat_root(home)).await, ErrorKind::Denied, "ask its owner");
    let owner = cluster.share(&ann.caller(), home, &[("ann", None)]).await;
    refused(owner[0].clone(), ErrorKind::Conflict, "transfer ownership first");
}

#[tokio::test(start_paused = true)]
async fn a_namespace_is_given_only_to_an_existing_user() {
    let cluster = UserCluster::one().await;
    let (home, _) = (cluster.create("ann").await, cluster.create("bob").await);
    let ann = cluster.sign_in("ann").await;
    let transfer = async |owner: &str| {
        cluster.ask_any(&ann.caller(), &SetOwner { namespace: home, owner: owner.to_owned() }).await
    };
    refused(transfer("user/eve").await, ErrorKind::NotFound, "no account eve");
    refused(transfer("group/x").await, ErrorKind::Invalid, "is not a user");
    transfer("user/bob").await.unwrap();
    refused(
        cluster.ask(1, &cluster.sign_in_again(&ann).await.caller(), &stat_root(home)).await,
        ErrorKind::Denied,
        "ask its owner",
    );
    cluster.ask(1, &cluster.sign_in("bob").await.caller(), &stat_root(home)).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn disabling_or_removing_ends_access_at_once() {
    let cluster = UserCluster::one().await;
    let home = cluster.create("ann").await;
    let ann = cluster.sign_in("ann").await;
    let name = login("ann");
    let new = CreateDevice {
        name: "backup".into(),
        bounds: DeviceBounds { role: Some(AccessRole::Viewer), namespaces: vec![home], opened: None },
        valid_ms: None,
    };
    let token = cluster.ask_any(&ann.caller(), &new).await.unwrap().token;
    let backup = Guest { signed: cluster.authenticate(Proof::Token(token)).await.unwrap() };
    cluster.ask(1, &backup.caller(), &stat_root(home)).await.unwrap();
    refused(
        cluster.ask(1, &backup.caller(), &write(home, vec![mkdir("/a")])).await,
        ErrorKind::Denied,
        "may not add",
    );
    refused(
        cluster.ask(1, &backup.caller(), &FetchAccount { login: name.clone() }).await,
        ErrorKind::Denied,
        "limited token",
    );

    cluster
        .ask_any(
            &ann.caller(),
            &RemoveDevice { login: name.clone(), device: Some(token.id), keeps_made: false },
        )
        .await
        .unwrap();
    refused(cluster.ask(1, &backup.caller(), &stat_root(home)).await, ErrorKind::Denied, "sign in again");
    refused(cluster.authenticate(Proof::Token(token)).await.map(drop), ErrorKind::Denied, "sign in again");
    cluster.ask(1, &ann.caller(), &stat_root(home)).await.unwrap();

    cluster.administer(&ChangeAccount { login: name.clone(), change: AccountChange::Disable }).await.unwrap();
    refused(cluster.ask(1, &ann.caller(), &stat_root(home)).await, ErrorKind::Denied, "sign in again");
    refused(cluster.authenticate(password("ann", PASSWORD)).await.map(drop), ErrorKind::Denied, "disabled");
    cluster.administer(&ChangeAccount { login: name, change: AccountChange::Enable }).await.unwrap();
    cluster.ask(1, &cluster.sign_in_again(&ann).await.caller(), &stat_root(home)).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_namespace_cannot_exceed_its_quota() {
    let cluster = UserCluster::one().await;
    let home = cluster.create("ann").await;
    let ann = cluster.sign_in("ann").await;
    cluster.administer(&SetQuota { namespace: home, limit: Some(10) }).await.unwrap();
    let store = async |path: &str, content: &str| {
        let written = cluster
            .ask(1, &ann.caller(), &write(home, vec![save(path, Expect::Any, content)]))
            .await
            .unwrap();
        written.results[0].clone().map(drop)
    };
    store("/a", "123456").await.unwrap();
    refused(store("/b", "12345").await, ErrorKind::Conflict, "quota");
    store("/a", "1234567890").await.unwrap();
    refused(store("/a", "12345678901").await, ErrorKind::Conflict, "quota");
    store("/a", "1").await.unwrap();
    store("/b", "54321").await.unwrap();
}

/// The quota covers all of an account's namespaces, and unused quota moves between them.
#[tokio::test(start_paused = true)]
async fn an_account_holds_no_more_than_its_quota_in_all_its_namespaces() {
    for cluster in [UserCluster::one().await, UserCluster::three().await] {
        let home = cluster.create("ann").await;
        cluster.create("bob").await;
        let ann = cluster.sign_in("ann").await;
        let quota = async |name: &str, limit: u64| {
            let change = ChangeAccount { login: login(name), change: AccountChange::SetQuota(Some(limit)) };
            cluster.administer(&change).await.unwrap();
        };
        quota("ann", 100).await;
        quota("bob", 50).await;
        let name = types::NamespaceName::parse("design").unwrap();
        let new = CreateNamespace { name, owner: Some("user/ann".into()) };
        let design = cluster.administer(&new).await.unwrap().namespace;
        assert_ne!(design.slot(), home.slot());
        let store = async |who: &Guest, namespace, path: &str, size: usize| {
            let change = write(namespace, vec![save(path, Expect::Any, &"x".repeat(size))]);
            cluster.ask_any(&who.caller(), &change).await?.results.remove(0).map(drop)
        };
        store(&ann, home, "/a", 60).await.unwrap();
        store(&ann, design, "/a", 30).await.unwrap();
        refused(store(&ann, design, "/b", 11).await, ErrorKind::Conflict, "quota of ann");
        store(&ann, design, "/b", 10).await.unwrap();
        refused(store(&ann, home, "/b", 1).await, ErrorKind::Conflict, "quota of ann");
        store(&ann, home, "/a", 20).await.unwrap();
        store(&ann, design, "/a", 70).await.unwrap();
        store(&ann, design, "/a", 0).await.unwrap();
        store(&ann, home, "/b", 70).await.unwrap();
        refused(store(&ann, design, "/c", 1).await, ErrorKind::Conflict, "quota of ann");

        // A transferred namespace must fit the recipient's quota and stops counting against the previous
        // owner's.
        store(&ann, home, "/b", 0).await.unwrap();
        store(&ann, design, "/c", 50).await.unwrap();
        let transfer = async |owner: &str| {
            cluster.administer(&SetOwner { namespace: design, owner: owner.to_owned() }).await
        };
        refused(transfer("user/bob").await, ErrorKind::Conflict, "quota of bob");
        quota("bob", 60).await;
        transfer("user/bob").await.unwrap();
        let ann = cluster.sign_in_again(&ann).await;
        store(&ann, home, "/b", 80).await.unwrap();
        refused(store(&ann, home, "/c", 1).await, ErrorKind::Conflict, "quota");
        refused(transfer("user/ann").await, ErrorKind::Conflict, "quota of ann");
        // A quota below current usage deletes nothing but blocks growth.
        quota("ann", 10).await;
        refused(store(&ann, home, "/c", 1).await, ErrorKind::Conflict, "quota");
        store(&ann, home, "/b", 0).await.unwrap();
    }
}

/// Clients can skip uploads that will not fit. The test above covers enforcement.
#[tokio::test(start_paused = true)]
async fn free_space_is_known_before_anything_is_sent() {
    for cluster in [UserCluster::one().await, UserCluster::three().await] {
        let home = cluster.create("ann").await;
        let ann = cluster.sign_in("ann").await;
        let remaining = async |namespace, wanted| {
            cluster.ask_any(&ann.caller(), &FetchQuota { namespace, wanted }).await.unwrap().bytes
        };
        assert_eq!(remaining(home, 1).await, None);
        let change = ChangeAccount { login: login("ann"), change: AccountChange::SetQuota(Some(100)) };
        cluster.administer(&change).await.unwrap();
        let name = types::NamespaceName::parse("design").unwrap();
        let new = CreateNamespace { name, owner: Some("user/ann".into()) };
        let design = cluster.administer(&new).await.unwrap().namespace;
        let change = write(home, vec![save("/a", Expect::Any, &"x".repeat(60))]);
        cluster.ask_any(&ann.caller(), &change).await.unwrap();
        // One namespace's unused quota lease is available to the other.
        for namespace in [design, home, design] {
            assert_eq!(remaining(namespace, 1000).await, Some(40));
            for shown in [home, design] {
                assert_eq!(remaining(shown, 0).await, Some(40), "a lease is not use");
            }
        }
        cluster.administer(&SetQuota { namespace: home, limit: Some(65) }).await.unwrap();
        assert_eq!(remaining(home, 1000).await, Some(5), "the smaller of two quotas");
    }
}

#[tokio::test(start_paused = true)]
async fn actions_are_audited() {
    let cluster = UserCluster::one().await;
    cluster.create("ann").await;
    cluster.sign_in("ann").await;
    let events = cluster.events().await;
    assert!(events.contains(&"admin/admin account.create ann ".to_owned()), "{events:?}");
    assert!(events.contains(&"user/ann device.add ann laptop".to_owned()), "{events:?}");
}
