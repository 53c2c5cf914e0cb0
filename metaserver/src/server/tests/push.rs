//! Web Push across nodes, on a virtual clock. Encryption and the HTTP API are covered by `tests/e2e/test_notifications.py`.

use std::sync::Mutex;

use async_trait::async_trait;
use expect_test::expect;
use http::{Request, Response};
use net::Web;
use proto::push::{ChangePush, FetchPush, PushChange, PushSubscription, Subscriber};
use proto::shares::AccessRole;
use types::limits::PUSH_SUBSCRIPTION_COUNT_MAX;
use types::{ErrorKind, Result};

use super::fixtures::{SECRET, mkdir, refused};
use super::people::{Guest, UserCluster};
use super::world::World;

/// Records the path of every request. Responds with the queued statuses first, then with 201.
#[derive(Debug, Default)]
pub struct PushService {
    paths: tokio::sync::watch::Sender<Vec<String>>,
    statuses: Mutex<Vec<u16>>,
}

#[async_trait]
impl Web for PushService {
    async fn fetch(&self, request: Request<Vec<u8>>) -> Result<Response<Vec<u8>>> {
        self.paths.send_modify(|paths| paths.push(request.uri().path().to_owned()));
        let status = self.statuses.lock().unwrap().pop().unwrap_or(201);
        Ok(Response::builder().status(status).body(Vec::new()).unwrap())
    }
}

impl PushService {
    async fn wait_for(&self, count: usize) -> Vec<String> {
        self.paths.subscribe().wait_for(|paths| paths.len() >= count).await.unwrap().clone()
    }
}

fn subscriber(guest: &Guest) -> Subscriber {
    Subscriber { login: guest.signed.login.clone(), device: guest.caller().pass.unwrap().device }
}

async fn subscribe(cluster: &UserCluster, guest: &Guest) -> Result<()> {
    // Any point on the curve will do as the browser's key.
    let public_key =
        cluster.ask_any(&guest.caller(), &FetchPush(subscriber(guest))).await?.server_key.unwrap();
    let endpoint = format!("https://push.test/{}", guest.signed.login);
    let change =
        PushChange::Subscribe(PushSubscription { endpoint, public_key, auth_secret: [7; 16], contact: None });
    cluster.ask_any(&guest.caller(), &ChangePush { subscriber: subscriber(guest), change }).await
}

#[tokio::test(start_paused = true)]
async fn failed_deliveries_are_retried_unless_access_was_revoked() {
    let cluster = UserCluster(World::three().await);
    let (home, service) = (cluster.create("ann").await, &cluster.0.push_service);
    let ann = cluster.sign_in("ann").await;
    for name in ["bob", "carl"] {
        cluster.create(name).await;
        subscribe(&cluster, &cluster.sign_in(name).await).await.unwrap();
    }
    service.statuses.lock().unwrap().extend([429, 503]);
    cluster.set_role(&ann, home, "bob", Some(AccessRole::Viewer)).await;
    service.wait_for(1).await;
    cluster.set_role(&ann, home, "bob", None).await;
    cluster.set_role(&ann, home, "carl", Some(AccessRole::Viewer)).await;
    assert_eq!(service.wait_for(3).await, ["/bob", "/carl", "/carl"]);
}

#[tokio::test(start_paused = true)]
async fn changes_are_coalesced_and_not_sent_to_their_author() {
    let cluster = UserCluster(World::one().await);
    let (home, service) = (cluster.create("ann").await, &cluster.0.push_service);
    cluster.create("bob").await;
    let (ann, bob) = (cluster.sign_in("ann").await, cluster.sign_in("bob").await);
    subscribe(&cluster, &ann).await.unwrap();
    subscribe(&cluster, &bob).await.unwrap();
    cluster.set_role(&ann, home, "bob", Some(AccessRole::Editor)).await;
    service.wait_for(1).await;
    cluster.change(&ann, home, 1, mkdir("/a")).await;
    service.wait_for(2).await;
    cluster.change(&bob, home, 2, mkdir("/b")).await;
    cluster.change(&bob, home, 3, mkdir("/c")).await;
    assert_eq!(service.wait_for(3).await, ["/bob", "/bob", "/ann"]);
}

#[tokio::test(start_paused = true)]
async fn subscriptions_are_bounded_and_survive_a_stale_expiry() {
    let cluster = UserCluster(World::one().await);
    cluster.create("ann").await;
    let first = cluster.sign_in("ann").await;
    subscribe(&cluster, &first).await.unwrap();
    for _ in 1..PUSH_SUBSCRIPTION_COUNT_MAX {
        subscribe(&cluster, &cluster.sign_in("ann").await).await.unwrap();
    }
    let last = cluster.sign_in("ann").await;
    refused(subscribe(&cluster, &last).await, ErrorKind::Conflict, "sign out of one");
    subscribe(&cluster, &first).await.expect("replacing a subscription needs no extra slot");

    let change = PushChange::Expire { endpoint: "https://push.test/replaced".into() };
    cluster.ask_any(&first.caller(), &ChangePush { subscriber: subscriber(&first), change }).await.unwrap();
    assert!(
        cluster
            .ask_any(&first.caller(), &FetchPush(subscriber(&first)))
            .await
            .unwrap()
            .subscription
            .is_some()
    );

    let Subscriber { login, device } = subscriber(&first);
    cluster
        .administer(&proto::accounts::RemoveDevice { login, device: Some(device), keeps_made: false })
        .await
        .unwrap();
    subscribe(&cluster, &last).await.expect("signing out frees a slot");
}

#[test]
fn the_vapid_seed_is_frozen() {
    expect!["fbadf5d2878d984e4836022be3b41f499e10d70b7a97560fbedb20a4c1f4888d"]
        .assert_eq(&blake3::Hash::from(SECRET.vapid_seed()).to_hex());
}
