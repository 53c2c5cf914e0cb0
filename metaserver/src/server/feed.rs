//! Serves changes as they happen: a partition's feed to nodes, and a namespace's journal to long polls.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use access::{Action, Privilege, authorize};
use env::mutant::Mutant;
use net::{CROWD_COUNT_MIN, Caller, Pacer};
use proto::namespace::{Freshness, JournalPage, PullJournal, View};
use proto::waiting::{FeedCursor, PartitionNews, WatchPartition};
use raft::{Group, State};
use tree::Replica;
use tree::namespace::{self, NamespaceMachine};
use types::limits::JOURNAL_WAIT_MS_MAX;
use types::{ErrorKind, NamespaceId, PartitionId, Result, Seq};

use super::core::Metaserver;
use super::view::Subject;
use crate::board::Board;
use crate::feed::{Changes, Feed};
use crate::limits::FEED_LEADER_CHECK_PERIOD;
use crate::machine::NotifyingMachine;
use crate::polls::{Poll, Polls};

/// Tells waiting callers about changes in the local tree replicas.
#[derive(Debug)]
pub(super) struct Feeds {
    server: Arc<Metaserver>,
    feeds: Mutex<BTreeMap<PartitionId, Feed>>,
    /// Pending journal long polls.
    polls: Polls,
    /// Spreads the news for a crowd over time.
    pacer: Pacer,
    /// The documents that nodes follow.
    pub board: Arc<Board>,
}

impl Feeds {
    pub(super) fn new(server: Arc<Metaserver>) -> Self {
        let board = server.board.clone();
        Self { server, feeds: Mutex::default(), polls: Polls::default(), pacer: Pacer::default(), board }
    }

    /// Begins the feed of a replica. The returned machine reports to it and to the polls.
    pub(super) fn attach(
        &self,
        partition: PartitionId,
        replica: Arc<Replica<NamespaceMachine>>,
    ) -> NotifyingMachine {
        let feed = Feed::default();
        self.lock().insert(partition, feed.clone());
        NotifyingMachine::new(replica, self.polls.clone(), feed, self.board.clone())
    }

    pub(super) fn detach(&self, partition: PartitionId) {
        self.lock().remove(&partition);
    }

    /// The feed of a local tree replica.
    pub(super) fn feed(&self, partition: PartitionId) -> Option<Feed> {
        self.lock().get(&partition).cloned()
    }

    /// Returns the changes since the previous response, or none once the capped wait has elapsed, for as long as this
    /// node leads. `uploads` is [`Announcements::begun_after`].
    ///
    /// [`Announcements::begun_after`]: crate::announcements::Announcements::begun_after
    pub(super) async fn watch_partition(
        &self,
        caller: &Caller,
        request: WatchPartition,
        uploads: impl Fn(u64) -> (u64, Vec<NamespaceId>),
    ) -> Result<PartitionNews> {
        authorize(caller.who(), Action::ActAsNode)?;
        let WatchPartition { partition, after, wait_ms, .. } = request;
        let group = self.server.tree_group(partition)?;
        let feed = self.feed(partition).ok_or_else(|| self.server.stopped())?;
        let deadline = env::time::now() + Duration::from_millis(u64::from(wait_ms.min(JOURNAL_WAIT_MS_MAX)));
        let after =
            after.unwrap_or_else(|| FeedCursor { index: group.applied(), upload_count: uploads(0).0 });
        let mut newest = feed.watch();
        loop {
            // A replica that is cut off would see no changes, and its followers would take that for none.
            if !group.still_leader() && !Mutant::FeedWithoutLeader.is_planted() {
                group.linearize().await?;
            }
            newest.borrow_and_update();
            let Changes { index, namespaces, has_gap } = feed.after(after.index, group.applied());
            let (alarms, (upload_count, mut others)) =
                (feed.alarms_after(after.index), uploads(after.upload_count));
            others.retain(|id| self.server.partition_of(*id) == partition);
            let is_quiet = namespaces.is_empty() && others.is_empty() && alarms.is_empty() && !has_gap;
            if !is_quiet || env::time::now() >= deadline {
                let changed = BTreeSet::from_iter(namespaces.iter().copied());
                let heads = self.server.read(&group, move |state| heads(state, &namespaces)).await?;
                others.extend(&changed - &heads.iter().map(|(id, _)| *id).collect());
                let cursor = FeedCursor { index, upload_count };
                return Ok(PartitionNews { cursor, heads, others, alarms, has_gap });
            }
            if self.server.is_retired() {
                return Err(self.server.stopped());
            }
            let until = deadline.min(env::time::now() + FEED_LEADER_CHECK_PERIOD);
            let _ = net::without_permit(env::time::timeout_at(until, newest.changed())).await?;
        }
    }

    /// Returns a journal page, empty only once the capped wait has elapsed.
    pub(super) async fn pull_journal(&self, caller: &Caller, request: PullJournal) -> Result<JournalPage> {
        Ok(self.pull_until(caller, request, |_| Ok(()), |()| false).await?.0)
    }

    /// Like [`Feeds::pull_journal`], and answers another question from the same state. It also ends once there is other
    /// news, which must wake the namespace's polls.
    pub(super) async fn pull_until<T: Send + 'static>(
        &self,
        caller: &Caller,
        request: PullJournal,
        question: impl Fn(&State) -> Result<T> + Clone + Send + Sync + 'static,
        has_news: impl Fn(&T) -> bool,
    ) -> Result<(JournalPage, T)> {
        let PullJournal { namespace, after, limit, wait_ms } = request;
        let wait = Duration::from_millis(u64::from(wait_ms.min(JOURNAL_WAIT_MS_MAX)));
        // The shortest wait only asks for the present.
        let deadline = env::time::now() + if wait_ms > 1 { wait } else { Duration::ZERO };
        let view = View { namespace, freshness: Freshness::AtLeast(after) };
        let view = if wait.is_zero() { Subject::History(view) } else { Subject::Present(view) };
        let applied = self.server.group(self.server.partition_of(namespace))?.watch_applied();
        let (mut poll, mut had_turn) = (None, false);
        let is_stopped = || self.server.is_retired() || applied.has_changed().is_err();
        loop {
            let question = question.clone();
            let pull = move |state: &State, _| {
                Ok((namespace::pull_journal(state, namespace, after, limit)?, question(state)?))
            };
            // Boxed, so that a waiting poll does not hold its memory.
            let (mut journal, answer) =
                Box::pin(self.server.ask_namespace(caller, Privilege::See, view, pull)).await?;
            if Mutant::JournalGap.is_planted() && journal.records.len() > 2 {
                journal.records.remove(1);
            }
            let is_news = !journal.records.is_empty() || journal.floor > after || has_news(&answer);
            // A device that is pages behind would queue for each of them.
            let is_behind = journal.records.last().is_some_and(|last| last.seq < journal.head);
            if env::time::now() >= deadline
                || (is_news && (had_turn || is_behind || !self.is_crowded(namespace)))
            {
                return Ok((journal, answer));
            }
            drop((journal, answer));
            if is_stopped() {
                return Err(self.server.stopped());
            }
            match &mut poll {
                // The next iteration picks up commits made since the page was read.
                None => poll = Some(self.polls.begin(&caller.identity, namespace)?),
                Some(poll) => {
                    let wait = async {
                        if !is_news {
                            poll.changed().await;
                        }
                        self.wait_for_turn(namespace, poll, is_stopped).await;
                    };
                    had_turn = net::without_permit(env::time::timeout_at(deadline, wait)).await?.is_ok();
                }
            }
        }
    }

    fn is_crowded(&self, namespace: NamespaceId) -> bool {
        self.polls.count_on(namespace) >= CROWD_COUNT_MIN
    }

    /// Holds one of a crowd back until the node has time for what the news will make it ask.
    async fn wait_for_turn(&self, namespace: NamespaceId, poll: &mut Poll, is_stopped: impl Fn() -> bool) {
        if !self.is_crowded(namespace) {
            return;
        }
        let mut turn = Box::pin(self.pacer.turn(1));
        while !is_stopped() {
            tokio::select! {
                biased;
                () = &mut turn => return,
                () = poll.changed() => {}
            }
        }
    }

    /// Wakes all waiters when a partition stops, so that they see the error.
    pub(super) fn wake_on_stop(&self, group: &Group) {
        let (mut applied, polls) = (group.watch_applied(), self.polls.clone());
        env::task::spawn(async move {
            while applied.changed().await.is_ok() {}
            polls.wake_all();
        });
    }

    pub(super) fn wake(&self, namespace: NamespaceId) {
        self.polls.wake(&[namespace]);
        self.feed(self.server.partition_of(namespace)).iter().for_each(Feed::ring);
    }

    pub(super) fn wake_all(&self) {
        self.polls.wake_all();
        self.lock().values().for_each(Feed::ring);
        self.board.touch_all();
    }

    /// Number of pending journal long polls.
    pub(super) fn poll_count(&self) -> usize {
        self.polls.count()
    }

    /// Total number of long poll wake-ups.
    pub(super) fn poll_woken_count(&self) -> u64 {
        self.polls.woken()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<PartitionId, Feed>> {
        self.feeds.lock().expect("lock poisoned")
    }
}

/// Each namespace's journal head, omitting those deleted or not served. The feed has a gap when service resumes.
fn heads(state: &State, namespaces: &[NamespaceId]) -> Result<Vec<(NamespaceId, Seq)>> {
    let head = |id: &NamespaceId| match namespace::head(state, *id) {
        Ok(head) => Some(Ok((*id, head.seq))),
        Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::StaleEpoch) => None,
        Err(e) => Some(Err(e)),
    };
    namespaces.iter().filter_map(head).collect()
}
