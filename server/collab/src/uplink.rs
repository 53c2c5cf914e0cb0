//! A node's traffic with one partition, for all its rooms there: one stream of appends, one poll, one report of cursors.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, Weak};

use bytes::Bytes;
use client::{BatchLimits, Batcher, Cluster};
use env::time::{now, sleep, sleep_until};
use proto::documents::{Append, AppendUpdates, DocumentCursor, DocumentNews, FollowDocuments, SharePresence};
use tokio::sync::{Notify, mpsc};
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{ErrorKind, InodeId, PartitionId, Result};

use crate::limits::{
    APPEND_COUNT_MAX, APPEND_IN_FLIGHT_MAX, APPEND_SIZE_MAX, CURSOR_PAUSE, FOLLOW_PAUSE,
    FOLLOW_PAUSE_PER_DOCUMENT, FOLLOW_RESTART_TIME, FOLLOW_WAIT_TIME, NEAR_APPEND_IN_FLIGHT_MAX,
    NEWS_QUEUE_COUNT_MAX, REPEAT_PERIOD, RETRY_PAUSE,
};

/// Its tasks end soon after the last room has dropped it.
#[derive(Debug)]
pub struct Uplink {
    appends: Batcher<Append<Bytes>, u64>,
    state: Mutex<UplinkState>,
    /// Rung for a new room.
    joined: Notify,
}

#[derive(Debug, Default)]
struct UplinkState {
    followed: BTreeMap<InodeId, Followed>,
    presence: BTreeMap<InodeId, Bytes>,
}

#[derive(Debug)]
struct Followed {
    cursor: DocumentCursor,
    room: mpsc::Sender<DocumentNews>,
    /// When the cursor's stamp was last cleared.
    checked: env::time::Instant,
}

impl Uplink {
    pub fn start(cluster: Arc<Cluster>, partition: PartitionId) -> Arc<Self> {
        let limits = BatchLimits {
            count_max: APPEND_COUNT_MAX,
            size_max: APPEND_SIZE_MAX,
            in_flight_max: if cluster.map().has_regions() {
                APPEND_IN_FLIGHT_MAX
            } else {
                NEAR_APPEND_IN_FLIGHT_MAX
            },
        };
        let appender = cluster.clone();
        let appends = Batcher::start(limits, move |appends| {
            let cluster = appender.clone();
            async move {
                let heads = cluster.ask(partition, &AppendUpdates { partition, appends }).await?;
                notice_moves(&cluster, heads.iter().any(is_stale)).await;
                Ok(heads)
            }
        });
        let uplink = Arc::new(Self { appends, state: Mutex::default(), joined: Notify::new() });
        env::task::spawn(poll(Arc::downgrade(&uplink), cluster.clone(), partition));
        env::task::spawn(report(Arc::downgrade(&uplink), cluster, partition));
        uplink
    }

    /// Returns the head of the log once the update is durable.
    pub async fn append(&self, append: Append<Bytes>) -> Result<u64> {
        let size = append.update.as_ref().map_or(0, |update| update.content.len());
        self.appends.call(append, size).await
    }

    /// Delivers what follows a cursor, until the receiver is dropped.
    pub fn follow(&self, cursor: DocumentCursor) -> mpsc::Receiver<DocumentNews> {
        let (room, news) = mpsc::channel(NEWS_QUEUE_COUNT_MAX);
        self.lock().followed.insert(cursor.inode, Followed { cursor, room, checked: now() });
        self.joined.notify_one();
        news
    }

    /// Queues a room's report of its cursors, in place of the last.
    pub fn share(&self, file: InodeId, presence: Bytes) {
        self.lock().presence.insert(file, presence);
    }

    fn cursors(&self) -> Vec<DocumentCursor> {
        let (mut state, now) = (self.lock(), now());
        state.followed.retain(|_, followed| !followed.room.is_closed());
        // A change above a file does not stamp it.
        for followed in state.followed.values_mut().filter(|followed| now >= followed.checked + REPEAT_PERIOD)
        {
            (followed.cursor.stamp, followed.checked) = (0, now);
        }
        let ready = state.followed.values().filter(|followed| followed.room.capacity() > 0);
        ready.map(|followed| followed.cursor).collect()
    }

    /// Hands news to the rooms that asked for them with these cursors, which are in the order of their files.
    fn deliver(&self, cursors: &[DocumentCursor], all: Vec<DocumentNews>) {
        let mut state = self.lock();
        for news in all {
            let asked =
                cursors.binary_search_by_key(&news.inode, |cursor| cursor.inode).ok().map(|at| cursors[at]);
            let Some(followed) =
                state.followed.get_mut(&news.inode).filter(|followed| Some(followed.cursor) == asked)
            else {
                continue;
            };
            let mut next = DocumentCursor { stamp: news.stamp, ..followed.cursor };
            if let Some(head) = news.tail.as_ref().ok().and_then(|tail| tail.head) {
                (next.after, next.merge_count) = (head.head, head.merge_count);
            }
            if followed.room.try_send(news).is_ok() {
                followed.cursor = next;
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, UplinkState> {
        self.state.lock().expect("lock poisoned")
    }
}

fn is_stale<T>(answer: &Result<T>) -> bool {
    answer.as_ref().is_err_and(|e| e.kind() == ErrorKind::StaleEpoch)
}

/// A file's slot may have moved, and its next room must not ask this partition again.
async fn notice_moves(cluster: &Cluster, is_any_stale: bool) {
    if is_any_stale {
        Box::pin(cluster.refresh_map(cluster.map().epoch)).await;
    }
}

async fn poll(uplink: Weak<Uplink>, cluster: Arc<Cluster>, partition: PartitionId) {
    while let Some(uplink) = uplink.upgrade() {
        let (began, cursors) = (now(), uplink.cursors());
        let has_left_out = cursors.len() < uplink.lock().followed.len();
        let wait = if has_left_out { FOLLOW_PAUSE } else { FOLLOW_WAIT_TIME };
        let question = FollowDocuments { partition, cursors, wait_ms: wait.as_millis() as u32 };
        let ask = cluster.ask_until(partition, &question, wait + LEADER_ATTEMPT_TIMEOUT, cluster.deadline());
        // Without news the poll would go on without the new room.
        let restart =
            async { futures::join!(uplink.joined.notified(), sleep_until(began + FOLLOW_RESTART_TIME)) };
        tokio::select! {
            biased;
            news = Box::pin(ask) => match news {
                Ok(news) => {
                    notice_moves(&cluster, news.iter().any(|news| is_stale(&news.tail))).await;
                    uplink.deliver(&question.cursors, news);
                }
                Err(_) => sleep(RETRY_PAUSE).await,
            },
            _ = restart => {}
        }
        drop(uplink);
        let crowding = FOLLOW_PAUSE_PER_DOCUMENT * question.cursors.len() as u32;
        sleep_until(began + FOLLOW_PAUSE + crowding).await;
    }
}

async fn report(uplink: Weak<Uplink>, cluster: Arc<Cluster>, partition: PartitionId) {
    while let Some(queued) = uplink.upgrade().map(|uplink| std::mem::take(&mut uplink.lock().presence)) {
        let (mut presence, mut size) = (Vec::new(), 0);
        for (file, report) in queued {
            size += report.len();
            // Rooms repeat their reports, so a lost one does no harm.
            presence.extend((size <= APPEND_SIZE_MAX).then_some((file, report)));
        }
        if !presence.is_empty() {
            let _ = cluster.ask(partition, &SharePresence { partition, presence }).await;
        }
        sleep(CURSOR_PAUSE).await;
    }
}
