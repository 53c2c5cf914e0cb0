//! Keeps each email with its reader's account until the mail server has accepted it (decision 0081).
//!
//! The account's leader sends it, and takes it out afterwards. So a crash in between sends it twice, but loses none.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use env::time::Instant;
use futures::future::join_all;
use proto::accounts::AccountState;
use proto::audit::Actor;
use proto::inbox::{InboxChange, MailFate, OutgoingMail, QueuedMail};
use proto::organisation::OrganisationChange;
use proto::people::PeopleChange;
use proto::roster::PersonRecord;
use raft::State;
use tracing::{debug, warn};
use tree::namespace;
use types::{Error, ErrorKind, Identity, Login, Result};

use super::core::Metaserver;
use super::keys::ClusterKeys;
use crate::limits::{
    MAIL_IN_FLIGHT_MAX, MAIL_RETRY_RANGE, MAIL_SIZE_MAX, MAIL_WAIT_MS_MAX, NODE_WATCH_PERIOD,
};
use crate::links::Post;

/// When an account's emails are offered next.
#[derive(Clone, Copy, Debug)]
struct Turn {
    due: Instant,
    /// The pause before it; zero unless the last attempt has failed.
    pause: Duration,
}

/// Queues and sends the emails of the accounts that this node leads.
#[derive(Debug)]
pub(super) struct Outbox {
    server: Arc<Metaserver>,
    keys: Arc<ClusterKeys>,
    post: Arc<dyn Post>,
    turns: Mutex<BTreeMap<Login, Turn>>,
}

impl Outbox {
    pub(super) fn new(server: Arc<Metaserver>, keys: Arc<ClusterKeys>, post: Arc<dyn Post>) -> Self {
        Self { server, keys, post, turns: Mutex::default() }
    }

    /// Returns once the email is durable.
    pub(super) async fn queue(&self, login: &Login, mail: OutgoingMail) -> Result<()> {
        if mail.subject.len() + mail.text.len() > MAIL_SIZE_MAX {
            return Err(Error::invalid(format!("an email must have at most {MAIL_SIZE_MAX} bytes")));
        }
        let (tenant, env) = (self.read(login).await?.0.info.tenant, &self.server.env);
        let latest = env.clock.agreed().plus(MAIL_WAIT_MS_MAX);
        let queued = QueuedMail {
            id: env.random.u64(),
            expires: mail.expires.map_or(latest, |expires| expires.min(latest)),
            is_urgent: mail.is_urgent,
            sealed: self.keys.seal_salted(&proto::encode(&mail), tenant)?,
        };
        let done = self.commit(login, InboxChange::Queue(queued)).await;
        // Also after an error, since the command may have been applied all the same.
        self.wake([login.clone()]);
        done
    }

    pub(super) async fn run(self: Arc<Self>) {
        let mut searched = None;
        while !self.server.is_retired() {
            env::time::sleep(NODE_WATCH_PERIOD).await;
            // An earlier leader may have left emails, and a slot may have brought some.
            let terms =
                Vec::from_iter(self.server.led_trees().iter().map(|group| (group.id(), group.status().term)));
            let present = Some((self.server.map().epoch, terms));
            if searched != present && self.search().await.is_ok() {
                searched = present;
            }
            let due = self.take_due();
            for batch in due.chunks(MAIL_IN_FLIGHT_MAX) {
                join_all(Vec::from_iter(batch.iter().map(|(login, turn)| self.take_turn(login, turn.pause))))
                    .await;
            }
        }
    }

    async fn search(&self) -> Result<()> {
        for group in self.server.led_trees() {
            self.wake(self.server.read_newest(&group, |state| namespace::waiting_outboxes(state)).await?);
        }
        Ok(())
    }

    fn wake(&self, logins: impl IntoIterator<Item = Login>) {
        let turn = Turn { due: env::time::now(), pause: Duration::ZERO };
        self.turns().extend(logins.into_iter().map(|login| (login, turn)));
    }

    fn take_due(&self) -> Vec<(Login, Turn)> {
        let (now, mut turns) = (env::time::now(), self.turns());
        turns.extract_if(.., |_, turn| turn.due <= now).collect()
    }

    async fn take_turn(&self, login: &Login, pause: Duration) {
        if self.server.is_retired() || self.server.require_leader(self.server.login_partition(login)).is_err()
        {
            return;
        }
        let Err(e) = self.send_all(login).await else { return };
        if pause.is_zero() {
            warn!(%login, "an email waits, and will be offered again: {e}");
        } else {
            debug!(%login, "an email still waits: {e}");
        }
        let pause = (2 * pause).clamp(*MAIL_RETRY_RANGE.start(), *MAIL_RETRY_RANGE.end());
        self.turns().entry(login.clone()).or_insert(Turn { due: env::time::now() + pause, pause });
    }

    /// Sends in order. After a failure it only looks for emails that have expired.
    async fn send_all(&self, login: &Login) -> Result<()> {
        let ((person, outbox), mut outcome) = (self.read(login).await?, Ok(()));
        for QueuedMail { id, expires, sealed, .. } in outbox {
            let fate = match outcome {
                _ if self.server.env.clock.agreed() >= expires => Ok(MailFate::Expired),
                Ok(()) => self.send(&person, sealed).await,
                Err(_) => continue,
            };
            match fate {
                Ok(fate) => {
                    if fate != MailFate::Accepted {
                        warn!(%login, ?fate, "an email was given up");
                    }
                    self.commit(login, InboxChange::Dequeue(id, fate)).await?;
                }
                Err(e) => outcome = Err(e),
            }
        }
        outcome
    }

    async fn send(&self, person: &PersonRecord, sealed: chunk::manifest::Manifest) -> Result<MailFate> {
        let OutgoingMail { to, subject, text, .. } = proto::decode(&self.keys.open_salted(sealed)?)?;
        let confirmed = person.is_email_proved.then(|| person.info.email.clone());
        let Some(address) = to.or(confirmed).filter(|_| person.info.state == AccountState::Active) else {
            return Ok(MailFate::Unreachable);
        };
        match self.post.send(&address, &subject, text).await {
            Err(e) if e.kind() == ErrorKind::Invalid => {
                warn!(login = %person.info.login, "{e}");
                Ok(MailFate::Refused)
            }
            sent => sent.map(|()| MailFate::Accepted),
        }
    }

    async fn read(&self, login: &Login) -> Result<(PersonRecord, Vec<QueuedMail>)> {
        let (group, login) = (self.server.group(self.server.login_partition(login))?, login.clone());
        let read = move |state: &State| {
            Ok((namespace::person(state, &login)?, namespace::fetch_inbox(state, &login)?.outbox))
        };
        self.server.read_newest(&group, read).await
    }

    async fn commit(&self, login: &Login, change: InboxChange) -> Result<()> {
        let actor = Actor { who: Identity::Node(self.server.node).to_string(), from: None };
        let change = PeopleChange::Organise(OrganisationChange::Inbox(login.clone(), change));
        self.server.change_people(self.server.login_partition(login), actor, change).await.map(drop)
    }

    fn turns(&self) -> MutexGuard<'_, BTreeMap<Login, Turn>> {
        self.turns.lock().expect("lock poisoned")
    }
}
