//! Writes documents to their files, and merges saves from outside. It keeps no state, so any node can take over.

use std::sync::Arc;

use bytes::Bytes;
use chunk::manifest::content_root;
use client::Cluster;
use futures::stream::{self, StreamExt};
use net::Request;
use proto::documents::{Checkpoint, DocumentHead, DocumentOpened, ListDue, SaveDocument, SaveStep};
use proto::namespace::{Attributes, Version};
use tracing::{debug, warn};
use types::limits::{AUTOSAVE_SPAN, LEADER_ATTEMPT_TIMEOUT};
use types::{ChunkId, ErrorCode, ErrorKind, InodeId, Millis, NamespaceId, NodeId, Result};

use crate::checkpoint::{Loser, SavePlan, plan};
use crate::limits::{
    CONTRIBUTORS_SIZE_MAX, DUE_WAIT_TIME, NEAR_SAVE_IN_FLIGHT_MAX, RETRY_PAUSE, SAVE_IN_FLIGHT_MAX,
};
use crate::store::DocumentStore;

/// Holds a content's id and its contributors, one per line. Some clients copy attributes to the next version.
const CONTRIBUTORS_ATTRIBUTE: &str = "cloudsync.contributors";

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
        loop {
            let reply =
                self.0.cluster.call_node(node, request.clone(), DUE_WAIT_TIME + LEADER_ATTEMPT_TIMEOUT).await;
            match reply.and_then(|reply| reply.answer::<ListDue>()) {
                Ok(due) => {
                    let save = |(file, head)| Box::pin(self.save_or_stall(file, head));
                    let has_regions = self.0.cluster.map().has_regions();
                    let count = if has_regions { SAVE_IN_FLIGHT_MAX } else { NEAR_SAVE_IN_FLIGHT_MAX };
                    stream::iter(due).for_each_concurrent(count, save).await;
                }
                Err(_) => env::time::sleep(LEADER_ATTEMPT_TIMEOUT).await,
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

    /// Saves one document now. `Conflict` if it or its file has changed meanwhile.
    pub async fn save(&self, file: InodeId, hint: NamespaceId) -> Result<()> {
        let opened = Arc::new(self.0.open(file, hint).await?);
        let Some((head, _)) = opened.stored.as_ref().filter(|(head, _)| !head.is_in_file()) else {
            return Ok(());
        };
        let (snapshot, bytes) = futures::try_join!(self.0.read_snapshot(&opened), self.0.read_file(&opened))?;
        let (input, client) = (opened.clone(), self.0.cluster.env.random.u64() as u32);
        let plan =
            env::task::blocking(move || plan(&input, &snapshot.unwrap_or_default(), bytes, client)).await?;
        if plan.snapshot.is_none() && !head.is_closed {
            return self.step(file, head, SaveStep::Close).await;
        }
        let checkpoint = Box::pin(self.store(&opened, head, plan)).await?;
        let write = |checkpoint| self.step(file, head, SaveStep::Checkpoint(Box::new(checkpoint)));
        let latest = opened.updates.iter().flat_map(|update| &update.authors).next_back();
        let as_latest = latest
            .filter(|author| **author != checkpoint.author)
            .map(|author| Checkpoint { author: author.clone(), ..checkpoint.clone() });
        match (write(checkpoint).await, as_latest) {
            // Only its holder has typed since the lock was taken.
            (Err(e), Some(checkpoint)) if e.code() == Some(ErrorCode::FileIsLocked) => {
                write(checkpoint).await
            }
            (saved, _) => saved,
        }
    }

    /// Stores a plan's content.
    async fn store(
        &self,
        opened: &DocumentOpened,
        head: &DocumentHead,
        plan: SavePlan,
    ) -> Result<Checkpoint> {
        let (namespace, mut ops) = (opened.namespace, Vec::new());
        let people = next_contributors(opened, self.0.cluster.env.clock.wall());
        let author = people.first().copied().unwrap_or(&opened.version.author);
        match plan.conflict {
            Some(Loser::File(bytes)) => {
                ops = self.0.conflict_ops(opened, &opened.version.author, bytes).await?
            }
            Some(Loser::Document(bytes)) => ops = self.0.conflict_ops(opened, author, bytes).await?,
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
        let (version, covered, author) = (opened.version.id, head.head, author.to_owned());
        Ok(Checkpoint { namespace, version, covered, author, ops, snapshot, is_merge: plan.is_merge })
    }

    async fn step(&self, inode: InodeId, head: &DocumentHead, step: SaveStep) -> Result<()> {
        let save = SaveDocument { inode, generation: head.generation, epoch: head.epoch, step };
        self.0.cluster.ask(inode.slot(), &save).await
    }
}

/// The identities of those who typed a version; empty unless it was written from a live document.
pub fn contributors(version: &Version) -> Vec<&str> {
    let mark =
        version.attributes.xattrs.get(CONTRIBUTORS_ATTRIBUTE).and_then(|mark| str::from_utf8(mark).ok());
    let mut lines = mark.unwrap_or_default().lines();
    if lines.next() == Some(&version.content_root.to_string()) { lines.collect() } else { Vec::new() }
}

/// Retention keeps the last version of a span, if its author is the same. So that one names all who typed in the span,
/// and the first of them stays the author.
fn next_contributors(opened: &DocumentOpened, now: Millis) -> Vec<&str> {
    let span = |time: Millis| time.0 / AUTOSAVE_SPAN.as_millis() as u64;
    let mut people = contributors(&opened.version);
    if span(opened.version.committed) != span(now) {
        people.clear();
    }
    for author in opened.updates.iter().flat_map(|update| &update.authors) {
        if !people.contains(&author.as_str()) {
            people.push(author);
        }
    }
    people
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
