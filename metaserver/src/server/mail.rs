//! Emails about what enters an inbox, at once or as a daily digest (decision 0081).
//!
//! An announcement is in memory only until its groups are expanded. Each email then waits in `outbox`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use access::{Action, acting_node, authorize};
use env::time::Instant;
use net::Caller;
use proto::accounts::{AccountState, login_slot};
use proto::audit::Actor;
use proto::directory::{Letter, LetterPurpose};
use proto::inbox::{
    ChangeInbox, FetchInbox, InboxChange, InboxState, MailChoice, MailNotice, Notify, OutgoingMail,
    SendWelcome,
};
use proto::organisation::OrganisationChange;
use proto::people::PeopleChange;
use tokio::sync::Semaphore;
use tracing::{debug, warn};
use tree::namespace;
use types::{Error, Login, Millis, Principal, Result, TenantId};

use super::audit::actor;
use super::core::Metaserver;
use super::keys::ClusterKeys;
use super::outbox::Outbox;
use super::{addresses, people};
use crate::limits::{
    DIGEST_CHECK_COUNT, MAIL_MEMORY_COUNT_MAX, MAIL_QUIET_TIME, MAIL_WAITING_COUNT_MAX, NODE_WATCH_PERIOD,
    WELCOME_LETTER_TIME,
};
use crate::links::Post;

/// Something to tell people and groups.
#[derive(Clone, Debug)]
pub(super) struct Announcement {
    pub tenant: TenantId,
    pub to: BTreeSet<Principal>,
    /// The identity that has caused it. It is not told, and its name begins the sentence.
    pub by: Option<String>,
    pub sentence: String,
    pub path: String,
    pub message: String,
    pub is_urgent: bool,
}

/// Keeps the inboxes' settings, and sends their emails.
#[derive(Debug)]
pub(super) struct Postman {
    server: Arc<Metaserver>,
    post: Option<Arc<dyn Post>>,
    day: Duration,
    /// When each person was last told each sentence.
    told: Mutex<BTreeMap<(Login, String, String), Instant>>,
    waiting: Arc<Semaphore>,
    /// Present with `post`.
    pub outbox: Option<Arc<Outbox>>,
}

impl Postman {
    pub(super) fn new(
        server: Arc<Metaserver>,
        keys: Arc<ClusterKeys>,
        post: Option<Arc<dyn Post>>,
        day: Duration,
    ) -> Self {
        let waiting = Arc::new(Semaphore::new(MAIL_WAITING_COUNT_MAX));
        let outbox = post.clone().map(|post| Arc::new(Outbox::new(server.clone(), keys, post)));
        Self { server, post, day, told: Mutex::default(), waiting, outbox }
    }

    pub(super) fn is_configured(&self) -> bool {
        self.post.is_some()
    }

    /// Unlike a notice, a welcome is awaited: without it, its reader cannot sign in.
    pub(super) async fn welcome(&self, caller: &Caller, SendWelcome(login): SendWelcome) -> Result<()> {
        authorize(caller.who(), Action::AdministerCluster)?;
        let (group, name) = (self.server.group(self.server.login_partition(&login))?, login.clone());
        let person = self.server.read_newest(&group, move |state| namespace::person(state, &name)).await?;
        let post = self.post.as_ref().ok_or_else(no_post)?;
        if person.info.state != AccountState::Active {
            return Err(Error::conflict("the account is disabled: enable it first"));
        }
        if !person.is_email_proved {
            return Err(Error::invalid("the account has no confirmed email address")
                .because(types::reason::no_confirmed_address()));
        }
        let (url, site, valid_ms) =
            (post.web_address(), post.site_name(), WELCOME_LETTER_TIME.as_millis() as u64);
        let how = match addresses::issue(&self.server, &login, LetterPurpose::Reset, valid_ms).await? {
            Some(Letter { token, .. }) => {
                format!(
                    "Open this link within 30 days and choose a password:\n\n  {url}/reset#{login}:{token}"
                )
            }
            None => format!("Sign in as you do elsewhere in your organisation:\n\n  {url}"),
        };
        let text = format!(
            "You have an account on {site}, for your files and those of your team.\n\n{how}\n\nYour name there is {}. Your email address works too.\n",
            person.user_name()
        );
        let sent =
            net::without_permit(post.send(&person.info.email, &format!("Welcome to {site}"), text)).await?;
        // The caller must not repeat it by itself: the mail server may have taken it.
        sent.map_err(|e| Error::conflict(e.message()))
    }

    pub(super) async fn fetch(&self, caller: &Caller, FetchInbox(login): FetchInbox) -> Result<InboxState> {
        authorize(caller.who(), Action::ActForAccount(&login))?;
        let mut inbox = self.read(&login).await?.0;
        inbox.outbox.clear();
        Ok(inbox)
    }

    pub(super) async fn change(
        &self,
        caller: &Caller,
        ChangeInbox(login, change): ChangeInbox,
    ) -> Result<()> {
        let is_own = matches!(change, InboxChange::Read(_) | InboxChange::Choose(_));
        authorize(caller.who(), if is_own { Action::ActForAccount(&login) } else { Action::ActAsNode })?;
        if matches!(change, InboxChange::Keep(_)) && self.read(&login).await?.0.mail != MailChoice::Daily {
            return Ok(());
        }
        if change == InboxChange::Choose(MailChoice::Daily) && self.post.is_none() {
            return Err(Error::conflict(
                "this service sends no digests: ask an administrator to set up mail on its meta nodes",
            )
            .because(types::reason::no_digests()));
        }
        match change {
            InboxChange::Post(mail) => self.queue(&login, mail).await,
            InboxChange::Queue(_) | InboxChange::Dequeue(..) => {
                Err(Error::invalid("only an account's leader changes its outbox"))
            }
            change => self.commit(actor(caller), login, change).await,
        }
    }

    async fn queue(&self, login: &Login, mail: OutgoingMail) -> Result<()> {
        self.outbox.as_ref().ok_or_else(no_post)?.queue(login, mail).await
    }

    async fn commit(&self, by: Actor, login: Login, change: InboxChange) -> Result<()> {
        let (partition, change) =
            (self.server.login_partition(&login), OrganisationChange::Inbox(login, change));
        self.server.change_people(partition, by, PeopleChange::Organise(change)).await.map(drop)
    }

    /// An inbox, and its owner's address if that may be written to.
    async fn read(&self, login: &Login) -> Result<(InboxState, Option<String>)> {
        let (group, login) = (self.server.group(self.server.login_partition(login))?, login.clone());
        let read = move |state: &raft::State| {
            let person = namespace::person(state, &login)?;
            let is_reachable = person.is_email_proved && person.info.state == AccountState::Active;
            Ok((namespace::fetch_inbox(state, &login)?, is_reachable.then_some(person.info.email)))
        };
        self.server.read_newest(&group, read).await
    }

    /// Tells each person in the background.
    pub(super) fn announce(&self, what: Announcement) {
        let Some(permit) = self.post.as_ref().and_then(|_| self.waiting.clone().try_acquire_owned().ok())
        else {
            return;
        };
        let server = self.server.clone();
        env::task::spawn(async move {
            if let Err(e) = tell_each(&server, what).await {
                warn!("a notice was not mailed: {e}");
            }
            drop(permit);
        });
    }

    pub(super) async fn notify(&self, caller: &Caller, request: Notify) -> Result<()> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        let Notify { login, notice, message, is_urgent, .. } = request;
        let (Some(post), (inbox, Some(_))) = (&self.post, self.read(&login).await?) else {
            return Ok(());
        };
        if (inbox.mail == MailChoice::Never && !is_urgent) || !self.is_news(&login, &notice) {
            return Ok(());
        }
        let key = (login.clone(), notice.sentence.clone(), notice.path.clone());
        let kept = if inbox.mail == MailChoice::Daily && !is_urgent {
            self.commit(actor(caller), login, InboxChange::Keep(notice)).await
        } else {
            let (MailNotice { sentence, path, .. }, url) = (notice, post.web_address());
            let message = if message.is_empty() { message } else { format!("{message}\n\n") };
            let text = format!("{sentence}.\n\n{message}  {url}{path}\n\n{}", footer(url));
            self.queue(&login, OutgoingMail { to: None, subject: sentence, text, expires: None, is_urgent })
                .await
        };
        if kept.is_err() {
            // So that the caller's next attempt is news again.
            self.told.lock().expect("lock poisoned").remove(&key);
        }
        kept
    }

    fn is_news(&self, login: &Login, notice: &MailNotice) -> bool {
        let mut told = self.told.lock().expect("lock poisoned");
        if told.len() >= MAIL_MEMORY_COUNT_MAX {
            told.clear();
        }
        let key = (login.clone(), notice.sentence.clone(), notice.path.clone());
        let is_news = told.get(&key).is_none_or(|at| at.elapsed() >= MAIL_QUIET_TIME);
        told.extend(is_news.then(|| (key, env::time::now())));
        is_news
    }

    /// Mails the digests of the partitions that this node leads, each a day after its first notice.
    pub(super) async fn send_digests(self: Arc<Self>) {
        let mut last = env::time::now();
        while !self.server.is_retired() {
            env::time::sleep(NODE_WATCH_PERIOD).await;
            if last.elapsed() < self.day / DIGEST_CHECK_COUNT {
                continue;
            }
            last = env::time::now();
            let begun = Millis(self.server.env.clock.wall().0.saturating_sub(self.day.as_millis() as u64));
            for group in self.server.led_trees() {
                let due =
                    self.server.read_newest(&group, move |state| namespace::due_digests(state, begun)).await;
                for login in due.unwrap_or_default() {
                    if let Err(e) = self.send_digest(&login).await {
                        debug!(%login, "a digest will be mailed later: {e}");
                    }
                }
            }
        }
    }

    async fn send_digest(&self, login: &Login) -> Result<()> {
        let (Some(post), (inbox, address)) = (&self.post, self.read(login).await?) else { return Ok(()) };
        let (url, Some(newest)) = (post.web_address(), inbox.digest.iter().map(|it| it.time).max()) else {
            return Ok(());
        };
        let unread = inbox.digest.iter().filter(|notice| notice.time > inbox.read);
        let lines = String::from_iter(
            unread.map(|notice| format!("{}.\n  {url}{}\n\n", notice.sentence, notice.path)),
        );
        if address.is_some() && !lines.is_empty() {
            let (subject, text) = ("News in your inbox".to_owned(), lines + &footer(url));
            self.queue(login, OutgoingMail { to: None, subject, text, expires: None, is_urgent: false })
                .await?;
        }
        let by = Actor { who: format!("node/{}", self.server.node), from: None };
        self.commit(by, login.clone(), InboxChange::Mailed(newest)).await
    }
}

fn no_post() -> Error {
    Error::conflict("this service sends no email: set up [mail] and `web.address` on its meta nodes")
}

fn footer(url: &str) -> String {
    format!("To get fewer emails, or none, open your inbox: {url}/inbox\n")
}

async fn tell_each(server: &Metaserver, what: Announcement) -> Result<()> {
    let Announcement { tenant, to, by, mut sentence, path, message, is_urgent } = what;
    if let Some(by) = &by {
        sentence = format!("{} {sentence}", people::name_of(server, by).await);
    }
    let notice = MailNotice::new(server.env.clock.wall(), sentence, path);
    for login in people::expand_groups(server, tenant, to).await? {
        if server.is_retired() || by == Some(Principal::User(login.clone()).to_string()) {
            continue;
        }
        let (slot, notice, message) = (login_slot(&login), notice.clone(), message.clone());
        let request = Notify { login, notice, message, is_urgent };
        if let Err(e) = server.ask_slot(slot, &request).await {
            warn!(login = %request.login, "a notice was not mailed: {e}");
        }
    }
    Ok(())
}
