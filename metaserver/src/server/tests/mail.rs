//! An email waits until the mail server has accepted it, and no longer than makes sense.

use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use proto::accounts::CreateAccount;
use proto::inbox::{ChangeInbox, FetchInbox, InboxChange, MailNotice, Notify, OutgoingMail};
use types::{Error, ErrorKind, Result, TenantId};

use super::fixtures::{caller, eventually, node, refused, sleep_ms};
use super::people::{PASSWORD, UserCluster, login};
use super::world::World;
use crate::Post;

/// A mail server that is away until it is told otherwise, and never takes the subject "spam".
#[derive(Debug, Default)]
struct MailServer {
    /// The subjects that it has accepted; `None` while it is away.
    accepted: Mutex<Option<Vec<String>>>,
}

impl MailServer {
    fn come_back(&self) {
        *self.accepted.lock().unwrap() = Some(Vec::new());
    }

    fn accepted(&self) -> Vec<String> {
        self.accepted.lock().unwrap().clone().unwrap_or_default()
    }
}

#[async_trait]
impl Post for MailServer {
    fn web_address(&self) -> &str {
        "https://files.test"
    }

    fn site_name(&self) -> &str {
        "Files"
    }

    async fn send(&self, to: &str, subject: &str, _: String) -> Result<()> {
        assert_eq!(to, "eve@example.org");
        let mut accepted = self.accepted.lock().unwrap();
        let accepted = accepted.as_mut().ok_or_else(|| Error::unavailable("connection refused"))?;
        if subject == "spam" {
            return Err(Error::invalid("550"));
        }
        accepted.push(subject.to_owned());
        Ok(())
    }
}

async fn restart(world: &World) {
    world.server(1).retire();
    world.stop(1).await;
    world.start(1).await;
}

async fn with_mail() -> (UserCluster, Arc<MailServer>) {
    let (mut world, server) = (World::one().await, Arc::new(MailServer::default()));
    world.connected.post = Some(server.clone());
    restart(&world).await;
    let cluster = UserCluster(world);
    let eve = CreateAccount {
        login: login("eve"),
        tenant: TenantId::FIRST,
        name: "Eve".into(),
        email: "eve@example.org".into(),
        password: Some(PASSWORD.to_owned()),
        quota: None,
    };
    cluster.administer(&eve).await.unwrap();
    (cluster, server)
}

async fn notify(cluster: &UserCluster, sentence: &str, is_urgent: bool) -> Result<()> {
    let notice = MailNotice::new(cluster.0.now(), sentence.to_owned(), "/inbox".into());
    cluster
        .ask_any(
            &caller(&node(1)),
            &Notify { login: login("eve"), notice, message: String::new(), is_urgent },
        )
        .await
}

#[tokio::test(start_paused = true)]
async fn an_email_outlasts_an_outage_and_a_restart_unless_it_is_refused_or_expires() {
    let (cluster, server) = with_mail().await;
    let (text, expires) = ("a-token-for-ten-seconds".to_owned(), Some(cluster.0.now().plus(10_000)));
    let reset =
        OutgoingMail { to: None, subject: "reset".into(), text: text.clone(), expires, is_urgent: true };
    notify(&cluster, "alarm", true).await.unwrap();
    cluster.ask_any(&caller(&node(1)), &ChangeInbox(login("eve"), InboxChange::Post(reset))).await.unwrap();
    notify(&cluster, "spam", false).await.unwrap();
    notify(&cluster, "shared", false).await.unwrap();
    assert!(!cluster.0.has_stored(1, text.as_bytes()), "it is encrypted");
    assert!(
        cluster.administer(&FetchInbox(login("eve"))).await.unwrap().outbox.is_empty(),
        "and not handed out"
    );
    sleep_ms(11_000).await;
    restart(&cluster.0).await;
    server.come_back();
    eventually("the last email", async || server.accepted().contains(&"shared".to_owned()).then_some(()))
        .await;
    sleep_ms(10_000).await;
    assert_eq!(server.accepted(), ["alarm", "shared"]);
    let mut dropped = cluster.events().await;
    dropped.retain(|event| event.contains("mail.drop"));
    let want = ["it expired before the mail server took it", "the mail server refused it"];
    assert_eq!(dropped, want.map(|reason| format!("node/1 mail.drop eve {reason}")));
}

#[tokio::test(start_paused = true)]
async fn a_full_outbox_still_takes_an_alarm() {
    let (cluster, server) = with_mail().await;
    for number in 0..100 {
        notify(&cluster, &number.to_string(), false).await.unwrap();
    }
    refused(notify(&cluster, "more", false).await, ErrorKind::Conflict, "too many emails");
    notify(&cluster, "alarm", true).await.unwrap();
    server.come_back();
    eventually("all emails", async || (server.accepted().len() == 101).then_some(())).await;
}
