//! Copies the content of home-first namespaces to a second region, following their journals (I-REGION).
//!
//! Owns: the cursors. One advances only past content that is in two regions, so the journal after it names everything that
//! the loss of a region can cost.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use access::{Action, authorize};
use env::mutant::Mutant;
use env::time::Instant;
use futures::stream::{self, StreamExt, TryStreamExt};
use net::Caller;
use proto::command::NamespaceCommand;
use proto::map::PartitionKind;
use proto::replication::{
    ContentCursor, ContentPolicy, Copies, Lag, ListLag, ListStranded, ReplicationChange, SetContentPolicy,
    StrandedPage,
};
use raft::{Group, State};
use tracing::debug;
use tree::namespace::{self, ContentPage, References};
use types::{Error, Millis, NamespaceId, PartitionId, Result};

use super::audit::AuditLog;
use super::core::Metaserver;
use super::feed::Feeds;
use crate::copier::Copier;
use crate::limits::{
    AUDIT_SETTLE_TIME, COPIES_IN_FLIGHT, COPY_NAMESPACE_COUNT_MAX, COPY_PERIOD, COPY_RETRY_PAUSE,
};

/// Follows the namespaces in the partitions that this node leads.
#[derive(Debug)]
pub(super) struct Replicator {
    server: Arc<Metaserver>,
    audit_log: Arc<AuditLog>,
    feeds: Arc<Feeds>,
    copier: Copier,
    backlog: Mutex<Backlog>,
}

#[derive(Debug, Default)]
struct Backlog {
    /// Namespaces that may have content to copy.
    due: BTreeSet<NamespaceId>,
    running: BTreeSet<NamespaceId>,
    /// The namespace started last; the next turn begins after it.
    turn: NamespaceId,
    /// Progress beyond a stored cursor that waits for an unreachable region.
    ahead: BTreeMap<NamespaceId, ContentCursor>,
    /// Namespaces that became region-safe, and the time after which no write under their previous policy can commit.
    settling: BTreeMap<NamespaceId, Instant>,
    /// Namespaces with content to copy, and since when it has waited.
    behind: BTreeMap<NamespaceId, Millis>,
}

impl Backlog {
    fn start_next(&mut self) -> Option<NamespaceId> {
        let mut in_turn = self.due.range(self.turn.next()..).chain(&self.due);
        let id = *in_turn
            .find(|id| !self.running.contains(id))
            .filter(|_| self.running.len() < COPY_NAMESPACE_COUNT_MAX)?;
        self.due.remove(&id);
        self.running.insert(id);
        self.turn = id;
        Some(id)
    }

    /// Records whether a namespace has content to copy.
    fn note_lag(&mut self, id: NamespaceId, lag: Option<&Lag>, now: Millis) {
        let is_behind = |lag: &&Lag| {
            lag.replication.policy != ContentPolicy::OneRegion && lag.replication.cursor != Some(lag.head)
        };
        let known = self.behind.remove(&id);
        // A date in the future comes from a wrong clock.
        let since = |lag: &Lag| lag.since.filter(|since| *since <= now).or(known).unwrap_or(now);
        self.behind.extend(lag.filter(is_behind).map(|lag| (id, since(lag))));
    }

    /// When a namespace's lag may end; `None` unless it is region-safe and still lags.
    fn settle_time(&mut self, id: NamespaceId, lag: Option<&Lag>) -> Option<Instant> {
        if lag.is_some_and(|lag| lag.replication.policy == ContentPolicy::RegionSafe) {
            return Some(*self.settling.entry(id).or_insert_with(|| env::time::now() + AUDIT_SETTLE_TIME));
        }
        self.settling.remove(&id);
        None
    }
}

impl Replicator {
    pub(super) fn new(
        server: Arc<Metaserver>,
        audit_log: Arc<AuditLog>,
        feeds: Arc<Feeds>,
        copier: Copier,
    ) -> Self {
        Self { server, audit_log, feeds, copier, backlog: Mutex::default() }
    }

    pub(super) async fn run(self: Arc<Self>) {
        let (mut seen, mut slots) = (BTreeMap::<PartitionId, u64>::new(), None);
        while !self.server.is_retired() {
            env::time::sleep(COPY_PERIOD).await;
            let map = self.server.map();
            if map.copies_max() == Copies::One {
                self.backlog().behind.clear();
                continue;
            }
            // Slots that have moved here are not in the feed.
            let has_moved = slots.replace(map.tree.clone()).as_ref() != Some(&map.tree);
            let before = std::mem::take(&mut seen);
            for group in self.server.led_trees() {
                match self
                    .queue_changed(&group, before.get(&group.id()).copied().filter(|_| !has_moved))
                    .await
                {
                    Ok(index) => seen.extend([(group.id(), index)]),
                    Err(e) => debug!(partition = %group.id(), "cannot look for content to copy: {e}"),
                }
            }
            let mut backlog = self.backlog();
            backlog.behind.retain(|id, _| self.is_led(*id));
            if self.are_all_up() {
                let waiting = std::mem::take(&mut backlog.ahead);
                backlog.due.extend(waiting.into_keys());
            }
            let Backlog { due, settling, .. } = &mut *backlog;
            due.extend(settling.iter().filter(|(_, time)| **time <= env::time::now()).map(|(id, _)| *id));
            while let Some(id) = backlog.start_next() {
                env::task::spawn(self.clone().work(id));
            }
        }
    }

    /// How long content has waited for its second copy, in each lagging namespace that this node leads.
    pub(super) fn lags(&self) -> Vec<Duration> {
        let now = self.server.env.clock.agreed();
        self.backlog().behind.values().map(|since| Duration::from_millis(now.since(*since))).collect()
    }

    /// Queues the namespaces that changed after a log index, or all that lag. Returns the index to resume from.
    async fn queue_changed(&self, group: &Arc<Group>, after: Option<u64>) -> Result<u64> {
        let feed = self.feeds.feed(group.id()).ok_or_else(|| self.server.stopped())?;
        let applied = group.applied();
        let changes = feed.after(after.unwrap_or(applied), applied);
        if !changes.namespaces.is_empty() {
            let lags = move |state: &State| {
                changes.namespaces.into_iter().map(|id| namespace::lag(state, id)).collect()
            };
            let lags: Vec<Option<Lag>> = self.server.read(group, lags).await?;
            self.backlog().due.extend(lags.into_iter().flatten().map(|lag| lag.namespace));
        }
        let mut page = (after.is_none() || changes.has_gap).then_some(None);
        while let Some(after) = page {
            let lags = self.server.read_newest(group, move |state| namespace::list_lag(state, after)).await?;
            page = lags.last().map(|lag| Some(lag.namespace));
            self.backlog().due.extend(lags.into_iter().map(|lag| lag.namespace));
        }
        // The feed reports a command before its rows can be read, so those are checked again.
        Ok(changes.index.min(applied))
    }

    async fn work(self: Arc<Self>, id: NamespaceId) {
        let has_more = match self.copy_next(id).await {
            Ok(has_more) => has_more,
            Err(e) => {
                debug!(namespace = %id, "copying to a second region will be retried: {e}");
                self.backlog().settling.remove(&id);
                env::time::sleep(COPY_RETRY_PAUSE).await;
                self.is_led(id)
            }
        };
        let mut backlog = self.backlog();
        backlog.running.remove(&id);
        backlog.due.extend(has_more.then_some(id));
    }

    /// Copies a page of the journal, or all content if there is no cursor. Returns false if nothing was left.
    async fn copy_next(&self, id: NamespaceId) -> Result<bool> {
        let started = env::time::now();
        let lag = self.lag(id).await?;
        self.backlog().note_lag(id, lag.as_ref(), self.server.env.clock.agreed());
        let is_settled = self.backlog().settle_time(id, lag.as_ref()).is_some_and(|time| time <= started);
        let Some(Lag { replication, head, .. }) = lag else { return Ok(false) };
        if replication.policy == ContentPolicy::OneRegion {
            return Ok(false);
        }
        let ahead = self.backlog().ahead.get(&id).cloned();
        let mut is_blocked = ahead.is_some();
        if is_settled && !is_blocked && replication.cursor == Some(head) {
            return self.change(id, ReplicationChange::Settle(head)).await.map(|()| true);
        }
        let mut cursor = ahead.or(replication.cursor.map(ContentCursor::Journal));
        while let Some(ContentPage { rows, scope, next }) = self.page(id, cursor).await? {
            let mut content = References::default();
            rows.into_iter().for_each(|(_, found)| content.merge(found));
            let copies = (!Mutant::CursorAhead.is_planted()).then_some(Copies::Two);
            // If every region answers, missing content is lost and waiting would not help.
            let were_all_up = self.are_all_up();
            is_blocked |= self.copier.ensure(content, [scope].into(), copies).await? > 0
                && !(were_all_up && self.are_all_up());
            match next {
                ContentCursor::Rows(..) => cursor = Some(next),
                ContentCursor::Journal(_) if is_blocked => {
                    self.backlog().ahead.insert(id, next);
                    return Ok(true);
                }
                ContentCursor::Journal(seq) => {
                    let change = match is_settled && seq >= head {
                        true => ReplicationChange::Settle(seq),
                        false => ReplicationChange::Advance(seq),
                    };
                    return self.change(id, change).await.map(|()| true);
                }
            }
        }
        Ok(false)
    }

    pub(super) async fn set_content_policy(
        &self,
        caller: &Caller,
        SetContentPolicy(id, policy): SetContentPolicy,
    ) -> Result<()> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        let command = NamespaceCommand::Replication(id, ReplicationChange::SetPolicy(policy));
        let what = ("region.policy", format!("id:{id} {}", policy.name()));
        let () = self.audit_log.commit(caller, what, id.slot(), command).await?;
        let mut backlog = self.backlog();
        backlog.settling.remove(&id);
        backlog.due.insert(id);
        Ok(())
    }

    pub(super) async fn list_lag(
        &self,
        caller: &Caller,
        ListLag { partition, after }: ListLag,
    ) -> Result<Vec<Lag>> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        if self.server.map().partition(partition)?.kind != PartitionKind::Tree {
            return Err(Error::invalid(format!("partition {partition} holds no namespaces")));
        }
        self.server
            .read_newest(&self.server.group(partition)?, move |state| namespace::list_lag(state, after))
            .await
    }

    pub(super) async fn list_stranded(
        &self,
        caller: &Caller,
        ListStranded(id, from): ListStranded,
    ) -> Result<StrandedPage> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        let Some(ContentPage { rows, scope, next }) = self.page(id, from).await? else {
            return Ok(StrandedPage { paths: Vec::new(), next: None });
        };
        let check = |(key, content)| async move {
            self.copier
                .ensure(content, [scope].into(), None)
                .await
                .map(|missing| (missing > 0).then_some(key))
        };
        let keys: Vec<Option<Vec<u8>>> =
            stream::iter(rows).map(check).buffered(COPIES_IN_FLIGHT).try_collect().await?;
        let name = move |state: &State| {
            keys.iter().flatten().filter_map(|key| namespace::path_of_row(state, key).transpose()).collect()
        };
        Ok(StrandedPage { paths: self.server.read(&self.group_of(id)?, name).await?, next: Some(next) })
    }

    async fn change(&self, id: NamespaceId, change: ReplicationChange) -> Result<()> {
        self.server.propose(self.server.partition_of(id), NamespaceCommand::Replication(id, change)).await
    }

    async fn lag(&self, id: NamespaceId) -> Result<Option<Lag>> {
        self.server.read_newest(&self.group_of(id)?, move |state| namespace::lag(state, id)).await
    }

    async fn page(&self, id: NamespaceId, from: Option<ContentCursor>) -> Result<Option<ContentPage>> {
        self.server
            .read_newest(&self.group_of(id)?, move |state| namespace::content_page(state, id, from))
            .await
    }

    fn group_of(&self, id: NamespaceId) -> Result<Arc<Group>> {
        self.server.group(self.server.partition_of(id))
    }

    fn is_led(&self, id: NamespaceId) -> bool {
        self.group_of(id).is_ok_and(|group| group.is_leader())
    }

    fn are_all_up(&self) -> bool {
        self.server.map().stores().all(|store| store.is_up())
    }

    fn backlog(&self) -> MutexGuard<'_, Backlog> {
        self.backlog.lock().expect("lock poisoned")
    }
}
