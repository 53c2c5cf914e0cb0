//! Writes documents to their files, and merges saves from outside. It keeps no state, so any node can take over.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chunk::manifest::content_root;
use client::Cluster;
use futures::FutureExt;
use futures::stream::FuturesUnordered;
use futures::stream::StreamExt;
use net::Request;
use proto::documents::Typist;
use proto::documents::{Checkpoint, DocumentHead, DocumentOpened, ListDue, SaveDocument, SaveStep};
use proto::namespace::{Attributes, Version};
use proto::saves::{CONTRIBUTORS_ATTRIBUTE, contributors_of};
use tracing::{debug, warn};
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{ChunkId, ErrorCode, ErrorKind, InodeId, NamespaceId, NodeId, Result};

use crate::checkpoint::{Loser, SavePlan, plan};
use crate::limits::{
    CONTRIBUTORS_SIZE_MAX, DUE_WAIT_TIME, NEAR_SAVE_IN_FLIGHT_MAX, RETRY_PAUSE, SAVE_IN_FLIGHT_MAX,
};
use crate::limits::{DUE_PAUSE, TURN_COUNT_MAX};
use crate::store::DocumentStore;

/// Saves documents.
#[derive(Debug)]
pub struct Saver(DocumentStore);

impl Saver {
    /// `cluster` is a view with a node's permissions.
    pub fn new(cluster: Arc<Cluster>) -> Self {
        Self(DocumentStore::new(cluster))
    }

    /// Saves the documents of the partitions that a node leads, for as long as it runs.
    pub async fn run(self, node: NodeId) {
        let request = Request::of(&ListDue { wait_ms: DUE_WAIT_TIME.as_millis() as u32 }, Bytes::new());
        let list = async |pause| {
            env::time::sleep(pause).await;
            self.0
                .cluster
                .call_node(node, request.clone(), DUE_WAIT_TIME + LEADER_ATTEMPT_TIMEOUT)
                .await?
                .answer::<ListDue>()
        };
        let (mut listing, mut queue) = (Box::pin(list(Duration::ZERO)), VecDeque::new());
        let (mut saves, mut taken) = (FuturesUnordered::new(), BTreeSet::new());
        loop {
            tokio::select! {
                biased;
                Some(file) = saves.next() => drop(taken.remove(&file)),
                due = &mut listing, if queue.is_empty() => {
                    // Those that are being saved are still due.
                    listing = Box::pin(list(if due.is_ok() { DUE_PAUSE } else { LEADER_ATTEMPT_TIMEOUT }));
                    queue.extend(due.into_iter().flatten().filter(|(file, _)| taken.insert(*file)));
                }
            }
            let count =
                if self.0.cluster.map().has_regions() { SAVE_IN_FLIGHT_MAX } else { NEAR_SAVE_IN_FLIGHT_MAX };
            while saves.len() < count
                && let Some((file, head)) = queue.pop_front()
            {
                saves.push(Box::pin(self.save_or_stall(file, head)).map(move |()| file));
            }
        }
    }

    async fn save_or_stall(&self, file: InodeId, head: DocumentHead) {
        let Err(error) = self.save(file, head.namespace).await else { return };
        let is_full = error.code() == Some(ErrorCode::NoRoom);
        match error.kind() {
            ErrorKind::Corrupt | ErrorKind::Internal => {
                warn!(%file, "a live document cannot be saved: {error}")
            }
            _ => debug!(%file, "a live document is not saved yet: {error}"),
        }
        let is_blocked = is_full || error.code() == Some(ErrorCode::FileIsLocked);
        let has_lost_race =
            !is_blocked && [ErrorKind::Conflict, ErrorKind::StaleEpoch].contains(&error.kind());
        if has_lost_race || self.step(file, &head, SaveStep::Stall { is_full }).await.is_err() {
            env::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// Saves one document now, with a version for each typist's turn. `Conflict` if it or its file has changed meanwhile.
    pub async fn save(&self, file: InodeId, hint: NamespaceId) -> Result<()> {
        for turns_left in (1..=TURN_COUNT_MAX).rev() {
            let mut opened = self.0.open(file, hint).await?;
            let Some(head) = opened.stored.as_ref().map(|(head, _)| *head).filter(|head| !head.is_in_file())
            else {
                break;
            };
            let turns = Vec::from_iter(
                opened.updates.chunk_by(|one, next| one.authors == next.authors).map(<[_]>::len),
            );
            let is_last = !(2..=turns_left).contains(&turns.len()) || head.is_overtaken || head.is_closed;
            if !is_last {
                opened.updates.truncate(turns[0]);
            }
            let opened = Arc::new(opened);
            match self.checkpoint(&opened, &head, false).await {
                // A lock has overtaken the typing, which must not replace its holder's work later.
                Err(e) if e.code() == Some(ErrorCode::FileIsLocked) => {
                    self.checkpoint(&opened, &head, true).await?
                }
                saved => saved?,
            }
            if is_last {
                break;
            }
        }
        Ok(())
    }

    async fn checkpoint(
        &self,
        opened: &Arc<DocumentOpened>,
        head: &DocumentHead,
        yields: bool,
    ) -> Result<()> {
        let (snapshot, bytes) = futures::try_join!(self.0.read_snapshot(opened), self.0.read_file(opened))?;
        let (input, client) = (opened.clone(), self.0.cluster.env.random.u64() as u32);
        let plan =
            env::task::blocking(move || plan(&input, &snapshot.unwrap_or_default(), bytes, client, yields))
                .await?;
        let step = match plan.snapshot.is_none() && !head.is_closed {
            true => SaveStep::Close,
            false => SaveStep::Checkpoint(Box::new(Box::pin(self.store(opened, head, plan)).await?)),
        };
        self.step(opened.version.inode, head, step).await
    }

    /// Stores a plan's content.
    async fn store(
        &self,
        opened: &DocumentOpened,
        head: &DocumentHead,
        plan: SavePlan,
    ) -> Result<Checkpoint> {
        let (namespace, mut ops) = (opened.namespace, Vec::new());
        let (author, people) = authorship(opened);
        match plan.conflict {
            Some(Loser::File(bytes)) => {
                ops = self.0.conflict_ops(opened, (opened.version.author.as_str(), &[]), bytes).await?
            }
            Some(Loser::Document(bytes)) => {
                ops = self.0.conflict_ops(opened, (author.identity, &people[..]), bytes).await?
            }
            None => {}
        }
        if let Some(bytes) = plan.version {
            let content = self.0.put(namespace, bytes).await?;
            let attributes = credit(self.0.next_attributes(opened), content_root(&content.0), &people);
            ops.push(DocumentStore::commit_op(opened, content, attributes));
        }
        let snapshot = match plan.snapshot {
            Some(bytes) => Some(self.0.put(namespace, bytes).await?),
            None => None,
        };
        let (version, covered, author) =
            (opened.version.id, head.floor + opened.updates.len() as u64, author.to_string());
        Ok(Checkpoint { namespace, version, covered, author, ops, snapshot, is_merge: plan.is_merge })
    }

    async fn step(&self, inode: InodeId, head: &DocumentHead, step: SaveStep) -> Result<()> {
        let save = SaveDocument { inode, generation: head.generation, epoch: head.epoch, step };
        self.0.cluster.ask(inode.slot(), &save).await
    }
}

/// The identities of those who typed a version; empty unless it was written from a live document.
pub fn contributors(version: &Version) -> Vec<&str> {
    contributors_of(&version.attributes, version.content_root)
}

/// The last typist, since only a lock's holder types after it is taken, and all of them. A version that several devices
/// typed is none of theirs.
fn authorship(opened: &DocumentOpened) -> (Typist<'_>, Vec<&str>) {
    let typists = || opened.updates.iter().flat_map(|update| &update.authors).map(|text| Typist::parse(text));
    let last = typists().next_back().unwrap_or(Typist { identity: &opened.version.author, device: None });
    let (device, mut seen) =
        (last.device.filter(|_| typists().all(|typist| typist == last)), BTreeSet::new());
    (
        Typist { device, ..last },
        typists().map(|typist| typist.identity).filter(|who| seen.insert(*who)).collect(),
    )
}

/// Names as many contributors as fit.
fn credit(attributes: Attributes, content: ChunkId, people: &[&str]) -> Attributes {
    let mut mark = content.to_string();
    for person in people {
        if mark.len() + person.len() < CONTRIBUTORS_SIZE_MAX {
            mark.extend(["\n", person]);
        }
    }
    let mut credited = attributes.clone();
    credited.xattrs.insert(CONTRIBUTORS_ATTRIBUTE.to_owned(), mark.into());
    if credited.check().is_ok() { credited } else { attributes }
}
