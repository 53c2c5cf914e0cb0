//! Webhooks: every change is delivered at least once, signed, and only to authorized recipients.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU16, Ordering};

use async_trait::async_trait;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::{Request, Response};
use net::Web;
use proto::accounts::{AccountChange, ChangeAccount};
use proto::hooks::{CreateHook, ListHooks, RemoveHook};
use proto::shares::AccessRole;
use proto::waiting::{FeedCursor, WatchPartition};
use ring::hmac;
use types::{ErrorKind, Result, Seq};

use super::fixtures::{mkdir, node, refused};
use super::people::{UserCluster, login};
use super::world::World;

/// A fake webhook receiver that accepts deliveries or returns a set status.
#[derive(Debug, Default)]
pub struct WebhookReceiver {
    pub taken: Mutex<Vec<Request<Vec<u8>>>>,
    /// The status to return; 0 accepts deliveries.
    pub refusal: AtomicU16,
}

#[async_trait]
impl Web for WebhookReceiver {
    async fn fetch(&self, request: Request<Vec<u8>>) -> Result<Response<Vec<u8>>> {
        let refusal = self.refusal.load(Ordering::Relaxed);
        if refusal == 0 {
            self.taken.lock().unwrap().push(request);
        }
        let status = if refusal == 0 { 204 } else { refusal };
        Ok(Response::builder().status(status).body(Vec::new()).unwrap())
    }
}

impl WebhookReceiver {
    fn count(&self) -> usize {
        self.taken.lock().unwrap().len()
    }
}

#[tokio::test(start_paused = true)]
async fn a_web_server_is_notified_of_changes() {
    let cluster = UserCluster(World::one().await);
    let home = cluster.create("ann").await;
    cluster.create("bob").await;
    let (ann, bob) = (cluster.sign_in("ann").await, cluster.sign_in("bob").await);
    let create = |url: &str| CreateHook { namespace: home, url: url.to_owned() };
    let url = "https://example.org/hook?a=b";
    refused(cluster.ask_any(&bob.caller(), &create(url)).await.map(drop), ErrorKind::Denied, "ask its owner");
    let plain = cluster.ask_any(&ann.caller(), &create("http://example.org")).await;
    refused(plain.map(drop), ErrorKind::Invalid, "https://");
    let hook = cluster.ask_any(&ann.caller(), &create(url)).await.unwrap();

    let webhook_receiver = cluster.0.webhook_receiver.clone();
    webhook_receiver.refusal.store(503, Ordering::Relaxed);
    cluster.change(&ann, home, 1, mkdir("/a")).await;
    let list = async || cluster.ask_any(&ann.caller(), &ListHooks { namespace: home }).await.unwrap().hooks;
    while list().await[0].problem.is_empty() {
        env::time::sleep(crate::limits::HOOK_PERIOD).await;
    }
    assert!(list().await[0].problem.contains("503"));
    webhook_receiver.refusal.store(0, Ordering::Relaxed);
    let seq = cluster.change(&ann, home, 2, mkdir("/b")).await.seq;
    while list().await[0].delivered < seq {
        env::time::sleep(crate::limits::HOOK_PERIOD).await;
    }
    let delivery = webhook_receiver.taken.lock().unwrap().pop().unwrap();
    assert_eq!(webhook_receiver.count(), 0, "two changes are one delivery");
    assert_eq!(delivery.uri(), url);
    assert!(delivery.extensions().get::<net::PublicOnly>().is_some(), "it stays out of private networks");
    assert_eq!(list().await[0].url, url);
    let header = |name: &str| delivery.headers()[name].to_str().unwrap().to_owned();
    let body = String::from_utf8(delivery.body().clone()).unwrap();
    assert_eq!(body, format!(r#"{{"data":{{"ns":"{home}","seq":{seq}}},"type":"namespace.changed"}}"#));
    let signed = format!("{}.{}.{body}", header("webhook-id"), header("webhook-timestamp"));
    let signature = STANDARD.decode(header("webhook-signature").strip_prefix("v1,").unwrap()).unwrap();
    let key = hmac::Key::new(hmac::HMAC_SHA256, &hook.secret);
    assert!(hmac::verify(&key, signed.as_bytes(), &signature).is_ok());

    cluster.ask_any(&ann.caller(), &RemoveHook { namespace: home, id: hook.id }).await.unwrap();
    assert!(list().await.is_empty());
    cluster.change(&ann, home, 3, mkdir("/c")).await;
    env::time::sleep(crate::limits::HOOK_PERIOD * 5).await;
    assert_eq!(webhook_receiver.count(), 0);
}

/// I-READERS: also if nothing changes while its maker is away.
#[tokio::test(start_paused = true)]
async fn a_webhook_ends_for_good_with_its_makers_right() {
    for is_revoked in [true, false] {
        let cluster = UserCluster(World::one().await);
        let home = cluster.create("ann").await;
        cluster.create("bob").await;
        let ann = cluster.sign_in("ann").await;
        let give = async |role| drop(cluster.share(&ann.caller(), home, &[("user/bob", role)]).await);
        let list =
            async || cluster.ask_any(&ann.caller(), &ListHooks { namespace: home }).await.unwrap().hooks;
        give(Some(AccessRole::Manager)).await;
        let create = CreateHook { namespace: home, url: "https://example.org/hook".to_owned() };
        cluster.ask_any(&cluster.sign_in("bob").await.caller(), &create).await.unwrap();
        assert_eq!(list().await.len(), 1);
        env::time::sleep(crate::limits::HOOK_PERIOD).await;
        if is_revoked {
            give(None).await;
            give(Some(AccessRole::Manager)).await;
        } else {
            for change in [AccountChange::Disable, AccountChange::Enable] {
                cluster.administer(&ChangeAccount { login: login("bob"), change }).await.unwrap();
            }
        }
        assert!(list().await.is_empty());
        cluster.change(&ann, home, 1, mkdir("/a")).await;
        env::time::sleep(crate::limits::HOOK_PERIOD * 5).await;
        assert_eq!(cluster.0.webhook_receiver.count(), 0);
    }
}

/// One request covers all namespaces of a partition.
#[tokio::test(start_paused = true)]
async fn a_node_follows_a_whole_partition() {
    let cluster = UserCluster(World::one().await);
    let home = cluster.create("ann").await;
    let ann = cluster.sign_in("ann").await;
    let partition = cluster.0.map(1).namespace_partition(home);
    let follow = async |after| {
        let question = WatchPartition { partition, after, wait_ms: 1000 };
        cluster.0.ask(1, &node(1), &question).await.unwrap()
    };
    let first = follow(Some(FeedCursor::default())).await;
    assert!(!first.has_gap, "this copy was there from the beginning");
    let before = follow(Some(first.cursor)).await;
    assert!(!before.has_gap && before.heads.iter().all(|(_, seq)| *seq < Seq(99)));
    let (change, told) =
        tokio::join!(cluster.change(&ann, home, 1, mkdir("/a")), async { follow(Some(before.cursor)).await });
    assert_eq!(told.heads, [(home, change.seq)]);
    let question = WatchPartition { partition, after: None, wait_ms: 0 };
    refused(cluster.ask_any(&ann.caller(), &question).await.map(drop), ErrorKind::Denied, "act as a node");
}
