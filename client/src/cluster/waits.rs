//! Waits for all of a device's folders in one request, at one nearby node (decision 0073).
//!
//! Owns: gathering the folders, the choice of node and transport, and the node's marks.
//! Knows nothing of: what a folder's news mean, or how to ask a voter instead.

use std::sync::{Arc, MutexGuard};

use bytes::Bytes;
use env::time::{self, Duration, Instant, now};
use futures::future::join_all;
use net::{Request, Target, Transport};
use proto::Call;
use proto::notices::WatchFolder;
use proto::waiting::{FoldersWatched, WaitOutcome, WatchFolders};
use tokio::sync::oneshot;
use types::limits::{
    FOLDER_CHECK_MS_MAX, JOURNAL_WAIT_MS_MAX, LEADER_ATTEMPT_TIMEOUT, WATCHED_FOLDER_COUNT_MAX,
};
use types::{Error, ErrorKind, NodeId, Result};

use super::wait_state::{Waited, Waiter, Waits};
use super::{Cluster, fetch_map};
use crate::limits::{WAIT_DETOUR_TIME, WAIT_GATHER_TIME, WAIT_SLACK, WAIT_TCP_FAILURE_COUNT_MAX};

impl Cluster {
    /// Whether a node is waiting for this device, and so tells it of new addresses and of a restore.
    pub fn is_kept_informed(&self) -> bool {
        self.waits().informed_until.is_some_and(|until| now() < until)
    }

    /// Waits for a folder's news, for up to `wait`.
    pub(crate) async fn wait_at_node(
        self: &Arc<Self>,
        folder: WatchFolder,
        wait: Duration,
    ) -> Result<Waited> {
        if self.waits().declined_until.is_some_and(|until| now() < until) {
            return Ok(Waited::Declined);
        }
        let (reply, waited) = oneshot::channel();
        let deadline = now() + wait.min(Duration::from_millis(JOURNAL_WAIT_MS_MAX.into()));
        self.gather(Waiter { folder, deadline, reply });
        waited.await.unwrap_or(Ok(Waited::Declined))
    }

    fn gather(self: &Arc<Self>, waiter: Waiter) {
        let mut waits = self.waits();
        if waits.gathered.is_empty() {
            env::task::spawn(self.clone().send_gathered());
        }
        waits.gathered.push(waiter);
    }

    async fn send_gathered(self: Arc<Self>) {
        time::sleep(WAIT_GATHER_TIME).await;
        let (mut left, mut requests) = (std::mem::take(&mut self.waits().gathered), Vec::new());
        left.retain(|waiter| !waiter.reply.is_closed());
        while !left.is_empty() {
            requests
                .push(self.wait_for_all(left.split_off(left.len().saturating_sub(WATCHED_FOLDER_COUNT_MAX))));
        }
        join_all(requests).await;
    }

    async fn wait_for_all(self: &Arc<Self>, mut waiters: Vec<Waiter>) {
        let deadlines = waiters.iter().map(|waiter| waiter.deadline);
        let (Some(first), Some(last)) = (deadlines.clone().min(), deadlines.max()) else { return };
        let (round_end, folders) = {
            let mut waits = self.waits();
            waits.round_end.take_if(|end| *end < now() + WAIT_SLACK);
            let mark = |waiter: &Waiter| waits.marks.get(&waiter.key()).copied().unwrap_or(0);
            let folders = Vec::from_iter(waiters.iter().map(|waiter| (waiter.folder.clone(), mark(waiter))));
            (*waits.round_end.get_or_insert(last), folders)
        };
        let answer = tokio::select! {
            biased;
            answer = self.ask_nearby(folders, first.min(round_end)) => answer,
            _ = join_all(waiters.iter_mut().map(|waiter| waiter.reply.closed())) => return,
        };
        let states = match answer {
            Ok(states) => states,
            Err(e) if e.is_transient() => {
                return waiters.into_iter().for_each(|waiter| drop(waiter.reply.send(Err(e.clone()))));
            }
            // A caller with a certificate. A voter explains any other refusal.
            Err(_) => {
                self.waits().declined_until = Some(now() + WAIT_DETOUR_TIME);
                return;
            }
        };
        for (waiter, state) in waiters.into_iter().zip(states) {
            if let WaitOutcome::Unchanged(mark) = state {
                self.waits().marks.insert(waiter.key(), mark);
            }
            let is_over = now() + WAIT_SLACK >= waiter.deadline.min(round_end);
            let waited = match state {
                WaitOutcome::Changed(news) => {
                    WatchFolder::decode_answer(&news).map(Box::new).map(Waited::News)
                }
                WaitOutcome::AskVoter => Ok(Waited::Declined),
                // Only a voter's answer has the folder's locks and uploads.
                WaitOutcome::Unchanged(_) if is_over && !waiter.folder.can_expire() => Ok(Waited::Unchanged),
                WaitOutcome::Unchanged(_) | WaitOutcome::Unchecked => {
                    self.gather(waiter);
                    continue;
                }
            };
            let _ = waiter.reply.send(waited); // Its caller may have gone.
        }
    }

    /// Turns to a second node if the first fails, so that its devices do not all go to the voters.
    async fn ask_nearby(&self, folders: Vec<(WatchFolder, u64)>, until: Instant) -> Result<Vec<WaitOutcome>> {
        let node = self.waiting_node(None).ok_or_else(|| Error::unavailable("the map has no live node"))?;
        let error = match self.ask_node(node, folders.clone(), until).await {
            Err(e) if e.is_transient() => e,
            answer => return answer,
        };
        let pause = self.retries.pause(&error, usize::MAX, self.deadline(), &self.env.random);
        let (Some(other), Some(pause)) = (self.waiting_node(Some(node)), pause) else { return Err(error) };
        time::sleep(pause).await;
        self.ask_node(other, folders, until).await.inspect_err(|_| self.waits().node = None)
    }

    async fn ask_node(
        &self,
        node: NodeId,
        folders: Vec<(WatchFolder, u64)>,
        until: Instant,
    ) -> Result<Vec<WaitOutcome>> {
        let (map, wait) = (self.map(), until.saturating_duration_since(now()));
        let timeout = wait + Duration::from_millis(FOLDER_CHECK_MS_MAX) + LEADER_ATTEMPT_TIMEOUT;
        let mut target = self.target(&map, node).ok_or_else(|| Error::stale_epoch("the node has left"))?;
        {
            let mut waits = self.waits();
            waits.informed_until = waits.informed_until.max(Some(now() + timeout));
            waits.tcp_failures.take_if(|(_, last)| last.elapsed() > WAIT_DETOUR_TIME);
            let is_blocked = waits.tcp_failures.is_some_and(|(count, _)| count >= WAIT_TCP_FAILURE_COUNT_MAX);
            if !is_blocked && self.dial.waits_over_tcp() {
                target.transport = Transport::Tcp;
            }
        }
        let question = WatchFolders { folders, wait_ms: wait.as_millis() as u32, epoch: map.epoch };
        let reply = self.dial.call(&target, Request::of(&question, Bytes::new()), timeout).await;
        self.note_wait(target, reply.as_ref().err());
        let FoldersWatched { folders, addresses, .. } = reply?.answer::<WatchFolders>()?;
        if addresses > self.map().epoch {
            let target = Target { transport: self.transport(), ..target };
            let newer = fetch_map(&*self.dial, &target, self.map().epoch, LEADER_ATTEMPT_TIMEOUT).await?;
            newer.into_iter().for_each(|map| self.offer_map(map));
        }
        Ok(folders)
    }

    fn note_wait(&self, target: Target, error: Option<&Error>) {
        let mut waits = self.waits();
        waits.informed_until.take_if(|_| error.is_some());
        let has_failed = error.is_some_and(|e| e.kind() == ErrorKind::Unavailable);
        waits.tcp_failures = match (target.transport == Transport::Tcp, has_failed) {
            (true, true) => Some((waits.tcp_failures.map_or(1, |(count, _)| count + 1), now())),
            (false, _) if error.is_none() => waits.tcp_failures,
            // TCP works, or was not to blame.
            _ => None,
        };
    }

    /// The node at which this device waits. Another is drawn, from this region if possible, once it is down or has `failed`.
    fn waiting_node(&self, failed: Option<NodeId>) -> Option<NodeId> {
        let (map, mut waits) = (self.map(), self.waits());
        let is_fit = |id: &NodeId| Some(*id) != failed && map.nodes.get(id).is_some_and(|node| node.up);
        if !waits.node.as_ref().is_some_and(is_fit) {
            let rank = |id: &NodeId| (map.region_of(*id) != self.region, self.env.random.u64());
            waits.node = map.nodes.keys().copied().filter(is_fit).min_by_key(rank);
        }
        waits.node
    }

    fn waits(&self) -> MutexGuard<'_, Waits> {
        self.waits.lock().expect("lock poisoned")
    }
}
