//! A node's one follower of the tree partitions, for devices, browsers and search (decision 0073).
//!
//! Owns: one long poll for each partition that somebody needs, and the line in which crowds take turns.
//! Knows nothing of: who may see what. What it reports is only a reason to ask a voter.

use std::sync::{Arc, Mutex, MutexGuard};

use client::{Cluster, Namespace};
use env::mutant::Mutant;
use env::time::{self, Duration, now};
use futures::stream::{FuturesUnordered, StreamExt};
use net::{CROWD_COUNT_MIN, Pacer};
use proto::map::{ClusterMap, PartitionKind};
use proto::waiting::{FeedCursor, PartitionNews, WatchPartition};
use tokio::sync::{Notify, watch};
use tracing::debug;
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{NamespaceId, PartitionId, Result, Seq, Slot};

use crate::limits::{FEED_BURST_TIME, FEED_OUTAGE_TIME, FEED_PAUSE, FEED_RETRY_PAUSE, FEED_WAIT};
use crate::watchers::{Position, Source, Watchers};

/// Clones share state. It reports nothing unless [`Follower::run`] runs.
#[derive(Clone, Debug)]
pub struct Follower(pub(crate) Arc<Shared>);

#[derive(Debug)]
pub(crate) struct Shared {
    pub node: Arc<Cluster>,
    watchers: Mutex<Watchers>,
    /// Signalled when a partition may be needed that is not followed.
    pub wanted: Notify,
    /// Signalled when the backlog has grown.
    pub has_backlog: Notify,
    pub pacer: Pacer,
}

/// Keeps a namespace followed.
#[derive(Debug)]
pub struct Subscription {
    follower: Follower,
    id: NamespaceId,
    pub(crate) position: watch::Receiver<Position>,
}

impl Follower {
    /// `node` is a cluster view with the node's own permissions.
    pub fn new(node: Arc<Cluster>) -> Self {
        let (watchers, wanted, has_backlog, pacer) = Default::default();
        Self(Arc::new(Shared { node, watchers, wanted, has_backlog, pacer }))
    }

    /// Watches a namespace from now on.
    pub fn subscribe(&self, id: NamespaceId) -> Subscription {
        let (partition, mut watchers) = (self.0.node.map().namespace_partition(id), self.watchers());
        if !watchers.sources.contains_key(&partition) {
            self.0.wanted.notify_one();
        }
        Subscription { follower: self.clone(), id, position: watchers.subscribe(id) }
    }

    /// Follows the partitions that are needed. Never returns.
    #[env::task::boxed]
    pub async fn run(self) {
        let (mut maps, mut feeds) = (self.0.node.watch_map(), FuturesUnordered::new());
        let mut map = maps.borrow_and_update().clone();
        loop {
            feeds.extend(self.begin_wanted(&map).into_iter().map(|partition| self.follow(partition)));
            tokio::select! {
                biased;
                Ok(()) = maps.changed() => {}
                Some(()) = feeds.next() => {}
                () = self.0.wanted.notified() => {}
            }
            let before = std::mem::replace(&mut map, maps.borrow_and_update().clone());
            if before.epoch.history() != map.epoch.history() {
                // All positions went back with the restore.
                feeds.clear();
                self.watchers().sources.clear();
                self.watchers().touch_slots(slots().map(|slot| (slot, slot)).collect());
            } else if before.tree != map.tree && !Mutant::WatchLeftBehind.is_planted() {
                let moved = slots().filter(|slot| before.tree_partition(*slot) != map.tree_partition(*slot));
                self.watchers().touch_slots(moved.map(|slot| (slot, slot)).collect());
            }
        }
    }

    /// The partitions that are needed and were not followed.
    fn begin_wanted(&self, map: &ClusterMap) -> Vec<PartitionId> {
        let mut watchers = self.watchers();
        let is_new =
            |id: &PartitionId| !watchers.sources.contains_key(id) && watchers.wants(&map.tree, *id, now());
        let new = Vec::from_iter(map.of_kind(PartitionKind::Tree).filter(is_new));
        watchers.sources.extend(new.iter().map(|id| (*id, Source::Starting)));
        new
    }

    /// Ends once nobody needs the partition.
    async fn follow(&self, partition: PartitionId) {
        let (mut after, mut due, mut wait) = (None, now(), Duration::ZERO);
        loop {
            let (source, mut news) = self.poll(partition, after, wait).await.unwrap_or_else(|e| {
                debug!("cannot follow partition {partition}: {e}");
                (Source::Broken, PartitionNews::default())
            });
            (due, wait) = match source {
                Source::Broken => (now() + FEED_RETRY_PAUSE + FEED_BURST_TIME, Duration::ZERO),
                _ => {
                    news.has_gap |= after.replace(news.cursor).is_none();
                    (due.max(now()) + FEED_PAUSE, FEED_WAIT)
                }
            };
            {
                let (map, mut watchers) = (self.0.node.map(), self.watchers());
                if !watchers.wants(&map.tree, partition, now()) {
                    watchers.sources.remove(&partition);
                    return;
                }
                watchers.learn(&map.tree, partition, source, news);
            }
            self.0.has_backlog.notify_one();
            let pause = due.saturating_duration_since(now() + FEED_BURST_TIME);
            if !pause.is_zero() {
                time::sleep(pause).await;
            }
        }
    }

    /// Fails soon after the partition has lost its leader, however long the wait.
    async fn poll(
        &self,
        partition: PartitionId,
        after: Option<FeedCursor>,
        wait: Duration,
    ) -> Result<(Source, PartitionNews)> {
        let node = &self.0.node;
        let question = |wait_ms| WatchPartition { partition, after, wait_ms };
        let answer = match node
            .ask_once(partition, &question(wait.as_millis() as u32), wait + LEADER_ATTEMPT_TIMEOUT)
            .await
        {
            Err(e) if e.is_transient() => {
                node.ask_until(partition, &question(0), LEADER_ATTEMPT_TIMEOUT, now() + FEED_OUTAGE_TIME)
                    .await
            }
            answer => answer,
        };
        answer.map(|news| (Source::At(news.cursor.index), news))
    }

    pub(crate) fn watchers(&self) -> MutexGuard<'_, Watchers> {
        self.0.watchers.lock().expect("lock poisoned")
    }
}

impl Subscription {
    /// Completes when the namespace may have changed since its head was last read or marked. One of a crowd first
    /// waits until the node has time for what the news will make it ask.
    pub async fn changed(&mut self) {
        let _ = self.position.changed().await; // The sender outlives its subscriptions.
        self.position.mark_changed();
        if self.position.borrow().is_crowded {
            self.follower.0.pacer.turn(1).await;
        }
    }

    /// Forgets the changes so far.
    pub fn mark_unchanged(&mut self) {
        self.position.mark_unchanged();
    }

    /// The namespace's journal head. It is fetched if the feed has not reported it.
    pub async fn head(&mut self) -> Result<Seq> {
        let Position { stamp, head, .. } = *self.position.borrow_and_update();
        if let Some(head) = head {
            return Ok(head);
        }
        let head = Namespace::of(self.follower.0.node.clone(), self.id).fetch_namespace().await?.seq;
        self.follower.watchers().set_head(self.id, stamp, head);
        Ok(head)
    }

    /// The namespace's partition, and the state of its feed. That is at least as new as the position before this call.
    pub(crate) fn source(&self) -> (PartitionId, Source) {
        let partition = self.follower.0.node.map().namespace_partition(self.id);
        (partition, self.follower.watchers().sources.get(&partition).copied().unwrap_or(Source::Starting))
    }

    pub(crate) fn is_crowded(&self) -> bool {
        self.follower.watchers().watcher_count(self.id) >= CROWD_COUNT_MIN
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        self.follower.watchers().unsubscribe(self.id, now());
    }
}

pub(crate) fn slots() -> impl Iterator<Item = Slot> {
    (0..Slot::COUNT).filter_map(Slot::new)
}
