//! Tracks namespace journal heads with one long poll per partition, however many clients watch.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use client::{Cluster, Namespace};
use futures::future::join_all;
use tokio::sync::watch;
use types::{NamespaceId, PartitionId, Seq};

use crate::limits::{LIVE_PAUSE, LIVE_POLL_TIME, LIVE_RETRY_PAUSE};

type Watched = BTreeMap<NamespaceId, watch::Sender<Option<Seq>>>;

/// The namespaces that this node's clients are watching.
#[derive(Clone, Debug)]
pub struct Follower {
    node: Arc<Cluster>,
    /// The watched namespaces, by partition.
    watched: Arc<Mutex<BTreeMap<PartitionId, Watched>>>,
}

impl Follower {
    /// `node` is a cluster view with the node's permissions; watchers are authorized separately.
    pub fn new(node: Arc<Cluster>) -> Self {
        Self { node, watched: Arc::default() }
    }

    /// Subscribes to a namespace's journal head, which is `None` until known.
    pub fn follow(&self, id: NamespaceId) -> watch::Receiver<Option<Seq>> {
        let mut all = self.watched();
        // Right after a move, it is still listed under its former partition.
        if let Some(sender) = all.values().find_map(|watched| watched.get(&id)) {
            return sender.subscribe();
        }
        let (sender, receiver) = watch::channel(None);
        self.register(&mut all, id, sender);
        receiver
    }

    fn register(
        &self,
        all: &mut BTreeMap<PartitionId, Watched>,
        id: NamespaceId,
        sender: watch::Sender<Option<Seq>>,
    ) {
        let partition = self.node.map().namespace_partition(id);
        if !all.contains_key(&partition) {
            env::task::spawn(self.clone().run(partition));
        }
        all.entry(partition).or_default().insert(id, sender);
        let this = self.clone();
        env::task::spawn(async move { this.fetch_head(partition, id).await });
    }

    /// Reassigns the namespaces whose slots have moved to another partition.
    fn reassign_moved(&self, partition: PartitionId) {
        let (mut all, map) = (self.watched(), self.node.map());
        let Some(watched) = all.get_mut(&partition) else { return };
        let is_here = |(id, _): &(NamespaceId, _)| map.namespace_partition(*id) == partition;
        let (here, moved): (Watched, Watched) = std::mem::take(watched).into_iter().partition(is_here);
        *watched = here;
        for (id, sender) in moved {
            self.register(&mut all, id, sender);
        }
    }

    async fn run(self, partition: PartitionId) {
        let (mut after, mut history) = (0, self.node.map().epoch.history());
        while self.is_watched(partition) {
            let current = self.node.map().epoch.history();
            if std::mem::replace(&mut history, current) != current {
                // All positions went back with the restore.
                let watched = Vec::from_iter(self.watched().get(&partition).into_iter().flatten().map(
                    |(id, sender)| {
                        sender.send_replace(None);
                        *id
                    },
                ));
                join_all(watched.into_iter().map(|id| self.fetch_head(partition, id))).await;
                after = 0;
            }
            let poll = || {
                self.reassign_moved(partition);
                self.node.follow_partition(partition, after, LIVE_POLL_TIME)
            };
            let polled = net::rerouted(self.node.watch_map(), poll).await;
            match polled {
                Ok(news) => {
                    news.heads.into_iter().for_each(|(id, seq)| self.publish(partition, id, seq));
                    if news.has_gap {
                        let ids: Vec<_> =
                            self.watched().get(&partition).into_iter().flatten().map(|(id, _)| *id).collect();
                        join_all(ids.into_iter().map(|id| self.fetch_head(partition, id))).await;
                    }
                    after = news.index;
                    env::time::sleep(LIVE_PAUSE).await;
                }
                Err(_) => env::time::sleep(LIVE_RETRY_PAUSE).await,
            }
        }
    }

    /// Fetches a namespace's head. If it is gone, watchers find out on their next read.
    async fn fetch_head(&self, partition: PartitionId, id: NamespaceId) {
        while let Err(e) = Namespace::of(self.node.clone(), id)
            .fetch_namespace()
            .await
            .map(|stats| self.publish(partition, id, stats.seq))
        {
            if !e.is_transient() || !self.watched().get(&partition).is_some_and(|all| all.contains_key(&id)) {
                return;
            }
            env::time::sleep(LIVE_RETRY_PAUSE).await;
        }
    }

    fn publish(&self, partition: PartitionId, id: NamespaceId, seq: Seq) {
        if let Some(sender) = self.watched().get(&partition).and_then(|watched| watched.get(&id)) {
            sender.send_if_modified(|known| {
                let has_advanced = *known < Some(seq);
                *known = (*known).max(Some(seq));
                has_advanced
            });
        }
    }

    /// Whether the partition still has watchers; if not, unregisters it.
    fn is_watched(&self, partition: PartitionId) -> bool {
        let mut all = self.watched();
        let Some(watched) = all.get_mut(&partition) else { return false };
        watched.retain(|_, sender| sender.receiver_count() > 0);
        let is_watched = !watched.is_empty();
        if !is_watched {
            all.remove(&partition);
        }
        is_watched
    }

    fn watched(&self) -> MutexGuard<'_, BTreeMap<PartitionId, Watched>> {
        self.watched.lock().expect("lock poisoned")
    }
}
