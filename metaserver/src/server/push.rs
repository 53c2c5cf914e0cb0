//! Web Push: subscription requests, and the task that announces events in the partitions this node leads.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use access::{Action, authorize};
use futures::{StreamExt, stream};
use net::Caller;
use proto::accounts::login_slot;
use proto::comments::{FindReaders, Mention};
use proto::files::FileAccess;
use proto::people::PeopleChange;
use proto::push::{
    ChangePush, FetchPush, FindSubscribers, PushChange, PushStatus, Subscriber, SubscriberList,
};
use raft::State;
use serde_json::{Value, json};
use tokio::sync::Semaphore;
use tracing::{debug, warn};
use tree::namespace;
use types::limits::WEB_REQUEST_COUNT_MAX;
use types::{Error, Login, NamespaceId, PartitionId, Principal, Result, Seq, TenantId};

use super::audit::actor;
use super::core::Metaserver;
use super::feed::Feeds;
use super::people;
use crate::limits::{PUSH_ATTEMPT_DELAYS, PUSH_EVENT_COUNT_MAX, PUSH_LOOKUP_COUNT_MAX, PUSH_PERIOD};
use crate::push::{Audience, Backlog, Delivery, FolderEvent, PushSender, recent_changes};

/// Manages push subscriptions and delivers notifications.
#[derive(Debug)]
pub(super) struct Notifier {
    server: Arc<Metaserver>,
    feeds: Arc<Feeds>,
    sender: PushSender,
    backlog: Arc<Backlog>,
}

impl Notifier {
    pub(super) fn new(
        server: Arc<Metaserver>,
        feeds: Arc<Feeds>,
        sender: PushSender,
        backlog: Arc<Backlog>,
    ) -> Self {
        Self { server, feeds, sender, backlog }
    }

    pub(super) async fn fetch_push(&self, caller: &Caller, request: FetchPush) -> Result<PushStatus> {
        let FetchPush(subscriber) = request;
        authorize_subscriber(caller, &subscriber)?;
        let group = self.server.group(self.server.login_partition(&subscriber.login))?;
        let now = self.server.env.clock.agreed();
        let read = move |state: &State| namespace::push_subscription(state, &subscriber, now);
        let subscription = self.server.read_newest(&group, read).await?;
        Ok(PushStatus {
            server_key: self.sender.is_enabled().then(|| self.sender.server_key()),
            subscription,
        })
    }

    pub(super) async fn change_push(&self, caller: &Caller, request: ChangePush) -> Result<()> {
        authorize_subscriber(caller, &request.subscriber)?;
        if let PushChange::Subscribe(subscription) = &request.change {
            self.sender.validate(subscription)?;
        }
        let partition = self.server.login_partition(&request.subscriber.login);
        self.server.change_people(partition, actor(caller), PeopleChange::ChangePush(request)).await.map(drop)
    }

    pub(super) async fn find_subscribers(
        &self,
        caller: &Caller,
        request: FindSubscribers,
    ) -> Result<SubscriberList> {
        authorize(caller.who(), Action::ActAsNode)?;
        let FindSubscribers { partition, logins } = request;
        if logins.len() > PUSH_LOOKUP_COUNT_MAX {
            return Err(Error::invalid(format!(
                "look up at most {PUSH_LOOKUP_COUNT_MAX} accounts at a time"
            )));
        }
        let read = move |state: &State| namespace::find_subscribers(state, &logins);
        Ok(SubscriberList {
            subscribers: self.server.read_newest(&self.server.tree_group(partition)?, read).await?,
        })
    }

    /// Announces new shares and changes until the node retires.
    pub(super) async fn run_notifications(self: Arc<Self>) {
        let in_flight = Arc::new(Semaphore::new(PUSH_EVENT_COUNT_MAX));
        let mut cursors = BTreeMap::new();
        while !self.server.is_retired() {
            env::time::sleep(PUSH_PERIOD).await;
            let grants = self.backlog.take_grants();
            if !self.sender.is_enabled() {
                continue;
            }
            for (folder, grantees) in grants {
                self.clone().spawn_announcement(&in_flight, folder, FolderEvent::Shared(grantees)).await;
            }
            for (folder, announced) in self.backlog.due(self.changed_folders(&mut cursors), env::time::now())
            {
                match self.take_changes(folder, announced).await {
                    Ok(Some(event)) => self.clone().spawn_announcement(&in_flight, folder, event).await,
                    Ok(None) => {}
                    Err(e) => debug!(%folder, "cannot read the changes to announce: {e}"),
                }
            }
        }
    }

    /// Advances the cursor into each led partition's feed and returns the namespaces that changed.
    fn changed_folders(&self, cursors: &mut BTreeMap<PartitionId, u64>) -> Vec<NamespaceId> {
        let mut changed = Vec::new();
        for group in self.server.led_trees() {
            let Some(feed) = self.feeds.feed(group.id()) else { continue };
            let cursor = cursors.entry(group.id()).or_default();
            let changes = feed.after(*cursor, group.applied());
            *cursor = changes.index;
            // Rows of a slot that is moving in or out are not user changes.
            changed.extend(
                changes.namespaces.into_iter().filter(|id| self.server.partition_of(*id) == group.id()),
            );
        }
        changed
    }

    async fn take_changes(&self, folder: NamespaceId, announced: Option<Seq>) -> Result<Option<FolderEvent>> {
        let (group, now) =
            (self.server.group(self.server.partition_of(folder))?, self.server.env.clock.wall());
        let changes =
            self.server.read(&group, move |state| recent_changes(state, folder, announced, now)).await?;
        let Some((event, head)) = changes else { return Ok(None) };
        Ok(self.backlog.start_quiet_period(folder, head, env::time::now()).then_some(event))
    }

    async fn spawn_announcement(
        self: Arc<Self>,
        in_flight: &Arc<Semaphore>,
        folder: NamespaceId,
        event: FolderEvent,
    ) {
        let permit = in_flight.clone().acquire_owned().await;
        env::task::spawn(async move {
            if let Err(e) = self.announce_event(folder, event).await {
                debug!(%folder, "cannot find the subscribers to notify: {e}");
            }
            drop(permit);
        });
    }

    async fn announce_event(self: Arc<Self>, folder: NamespaceId, event: FolderEvent) -> Result<()> {
        let audience = self.audience(folder).await?;
        let (tenant, event) = (audience.tenant, &event);
        let logins = people::expand_groups(&self.server, tenant, audience.candidates(event)).await?;
        let mut pending =
            net::rerouted(self.server.watch_map(), || self.subscribers_among(logins.clone())).await?;
        // A pending retry must not keep the store of a stopped server open.
        let notifier = Arc::downgrade(&self);
        drop(self);
        for delay in PUSH_ATTEMPT_DELAYS {
            if pending.is_empty() {
                break;
            }
            env::time::sleep(delay).await;
            let Some(notifier) = &notifier.upgrade() else { break };
            let attempts = stream::iter(pending).map(|subscriber| async move {
                let error = notifier.notify(&subscriber, tenant, folder, event).await.err()?;
                warn!(login = %subscriber.login, "cannot deliver a push notification: {error}");
                error.is_transient().then_some(subscriber)
            });
            pending = attempts
                .buffer_unordered(WEB_REQUEST_COUNT_MAX)
                .filter_map(std::future::ready)
                .collect()
                .await;
        }
        Ok(())
    }

    /// Makes one delivery attempt. Session and access are checked after all queueing, so that a revocation also stops
    /// messages that were already waiting (I-ACL).
    async fn notify(
        &self,
        subscriber: &Subscriber,
        tenant: TenantId,
        folder: NamespaceId,
        event: &FolderEvent,
    ) -> Result<()> {
        let _connection = self.sender.reserve().await;
        if self.server.is_retired() {
            return Ok(());
        }
        let login = &subscriber.login;
        let groups = people::groups_of(&self.server, tenant, &Principal::User(login.clone())).await?;
        match self.audience(folder).await?.message(event, login, &groups, self.server.env.clock.agreed()) {
            Some(message) => self.send(subscriber, &message).await,
            None => Ok(()),
        }
    }

    /// Pushes a mention in the background, with one attempt per browser.
    pub(super) fn announce_mention(
        self: &Arc<Self>,
        subscribers: Vec<Subscriber>,
        mention: Mention,
        by: Login,
    ) {
        let notifier = self.clone();
        env::task::spawn(async move {
            for subscriber in subscribers.into_iter().filter(|_| notifier.sender.is_enabled()) {
                if let Err(e) = notifier.notify_mentioned(&subscriber, mention, &by).await {
                    warn!(login = %subscriber.login, "cannot deliver a push notification: {e}");
                }
            }
        });
    }

    /// Tells the owner of the files.
    pub(super) async fn announce_alarm(&self, owner: &str, alarm: &proto::protection::Alarm) -> Result<()> {
        let login = |who: &str| match Principal::parse(who) {
            Ok(Principal::User(login)) if self.sender.is_enabled() => Some(login),
            _ => None,
        };
        let logins = BTreeSet::from_iter(login(owner));
        let message = json!({ "type": "alarm", "count": alarm.count, "by": login(&alarm.author).map(|by| by.to_string()) });
        for subscriber in self.subscribers_among(Vec::from_iter(logins)).await? {
            let _connection = self.sender.reserve().await;
            if let Err(e) = self.send(&subscriber, &message).await {
                warn!(login = %subscriber.login, "cannot deliver a push notification: {e}");
            }
        }
        Ok(())
    }

    async fn notify_mentioned(&self, subscriber: &Subscriber, mention: Mention, by: &Login) -> Result<()> {
        let _connection = self.sender.reserve().await;
        let (item, slot) = (mention.file.inode, mention.file.inode.slot());
        let FileAccess { namespace, entry, .. } = self.server.ask_slot(slot, &mention.file).await?;
        let question = FindReaders { namespace, logins: vec![subscriber.login.clone()], with_members: false };
        if self.server.ask_slot(slot, &question).await?.is_empty() {
            return Ok(());
        }
        let (item, thread, by) = (item.to_string(), mention.thread.to_string(), by.to_string());
        let message =
            json!({ "type": "mentioned", "item": item, "thread": thread, "name": entry.name, "by": by });
        self.send(subscriber, &message).await
    }

    /// Sends a message, unless the browser has been signed out.
    async fn send(&self, subscriber: &Subscriber, message: &Value) -> Result<()> {
        let slot = login_slot(&subscriber.login);
        let status = self.server.ask_slot(slot, &FetchPush(subscriber.clone())).await?;
        let Some(subscription) = status.subscription else { return Ok(()) };
        match self.sender.send(&subscription, message.to_string().as_bytes()).await? {
            Delivery::Accepted => Ok(()),
            Delivery::Expired => {
                let change = PushChange::Expire { endpoint: subscription.endpoint };
                self.server.ask_slot(slot, &ChangePush { subscriber: subscriber.clone(), change }).await
            }
        }
    }

    async fn audience(&self, folder: NamespaceId) -> Result<Audience> {
        super::ties::audience(&self.server, folder).await
    }

    async fn subscribers_among(&self, logins: Vec<Login>) -> Result<Vec<Subscriber>> {
        let mut by_partition = BTreeMap::<_, Vec<_>>::new();
        for login in logins {
            by_partition.entry(self.server.login_partition(&login)).or_default().push(login);
        }
        let mut subscribers = Vec::new();
        for (partition, logins) in by_partition {
            for batch in logins.chunks(PUSH_LOOKUP_COUNT_MAX) {
                let request = FindSubscribers { partition, logins: batch.to_vec() };
                subscribers.extend(self.server.ask_partition(partition, &request).await?.subscribers);
            }
        }
        Ok(subscribers)
    }
}

/// Allows the device itself and nodes. Administrators are excluded: they could redirect someone else's notifications.
fn authorize_subscriber(caller: &Caller, subscriber: &Subscriber) -> Result<()> {
    let is_own = caller.pass.as_ref().is_some_and(|pass| pass.device == subscriber.device);
    authorize(caller.who(), if is_own { Action::ActForAccount(&subscriber.login) } else { Action::ActAsNode })
}
