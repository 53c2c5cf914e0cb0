//! A version in the cluster: its chunk list, and tickets for its chunks on demand.
//!
//! Owns: reading only the manifest nodes that an outline does not imply, and checking each against its parent.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use chunk::manifest::{ChunkRef, Content, Entry, Manifest, ManifestNode, parse_node};
use chunk::split::SplitRule;
use env::time::Instant;
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::block::ChunkKind;
use proto::namespace::Opened;
use proto::seal::Ticket;
use proto::transfer::{IssueTickets, TicketedChunk};
use types::limits::{DOWNLOAD_CHUNK_COUNT_MAX, NODE_HEARTBEAT_PERIOD, TICKET_RENEW_AFTER};
use types::{ChunkId, Error, ErrorKind, Result};

use super::calls::SignedBase;
use super::chunk_map::ChunkMap;
use super::tree_nodes::TreeNodes;
use crate::blocks::Blocks;
use crate::limits::{NODE_PATCH_SIZE_MIN, TICKET_ATTEMPT_COUNT, TICKET_PAGE_COUNT};

#[derive(Debug)]
pub(super) struct RemoteContent {
    blocks: Arc<Blocks>,
    /// The id of the version's split rule.
    pub rule: u8,
    /// Empty for inline content.
    pub map: ChunkMap,
    /// The nodes of its manifest tree, if it has one.
    nodes: BTreeMap<ChunkId, Bytes>,
    /// For each chunk or node below the root, the first node that lists it and the index of that entry.
    parents: BTreeMap<ChunkId, (ChunkId, u32)>,
    /// Tickets, each with its arrival time.
    tickets: Mutex<BTreeMap<ChunkId, (Ticket, Instant)>>,
    /// Held while a page of tickets is being fetched.
    issuing: tokio::sync::Mutex<()>,
}

impl RemoteContent {
    /// Lists the chunks of a version. `similar` is the chunk list of any content; nodes are content-addressed, so a
    /// wrong one is merely useless.
    pub(super) async fn open(blocks: Arc<Blocks>, opened: Opened, similar: &[ChunkRef]) -> Result<Self> {
        opened.manifest.check().map_err(|e| Error::corrupt(e.message().to_owned()))?;
        let Manifest { size, rule, content } = opened.manifest;
        let mut remote = Self { rule, ..Self::of_tickets(blocks, std::iter::empty()) };
        remote.map = ChunkMap::new(match content {
            Content::Chunks(chunks) => {
                remote.hold(chunks.iter().map(|chunk| chunk.id).zip(opened.tickets));
                chunks
            }
            Content::Tree { root, height, count } => {
                remote.hold(std::iter::once(root).zip(opened.tickets));
                remote.walk(Entry { id: root, size, count }, height, &TreeNodes::build(similar)?).await?
            }
            Content::Inline(_) | Content::Sealed { .. } => Vec::new(),
        });
        Ok(remote)
    }

    /// Loose chunks, without a list.
    pub(super) fn of_tickets(blocks: Arc<Blocks>, held: impl Iterator<Item = (ChunkId, Ticket)>) -> Self {
        let (map, nodes, parents, tickets, issuing) = Default::default();
        let remote = Self { blocks, rule: SplitRule::for_size(0).id, map, nodes, parents, tickets, issuing };
        remote.hold(held);
        remote
    }

    pub(super) fn is_tree(&self) -> bool {
        !self.nodes.is_empty()
    }

    /// The id and bytes of a node that lists this chunk.
    pub(super) fn parent(&self, id: ChunkId) -> Option<(ChunkId, &Bytes)> {
        let (parent, _) = self.parents.get(&id)?;
        Some((*parent, self.nodes.get(parent)?))
    }

    /// The bytes of one of its manifest nodes.
    pub(super) fn node(&self, id: ChunkId) -> Option<&Bytes> {
        self.nodes.get(&id)
    }

    /// Descends level by level and returns the data chunks.
    async fn walk(&mut self, root: Entry, height: u8, known: &TreeNodes) -> Result<Vec<ChunkRef>> {
        let mut entries = vec![root];
        for level in (0..height).rev() {
            let (this, mut end) = (&*self, 0);
            let read = |entry: Entry| {
                end += entry.size;
                async move {
                    match known.get(level, entry.id) {
                        Some(bytes) => Ok(bytes.clone()),
                        None => this.read_node(entry.id, known.covering(level, end - entry.size..end)).await,
                    }
                }
            };
            let reads = stream::iter(entries.clone()).map(read).buffered(DOWNLOAD_CHUNK_COUNT_MAX);
            let nodes: Vec<Bytes> = reads.boxed().try_collect().await?;
            for (entry, bytes) in std::mem::take(&mut entries).into_iter().zip(nodes) {
                let node = parse_child(&bytes, entry, level)?;
                for (child, index) in node.entries.iter().zip(0..) {
                    self.parents.entry(child.id).or_insert((entry.id, index));
                }
                self.nodes.insert(entry.id, bytes);
                entries.extend(node.entries);
            }
        }
        Ok(entries.iter().map(|entry| ChunkRef { id: entry.id, size: entry.size as u32 }).collect())
    }

    async fn read_node(&self, id: ChunkId, similar: Bytes) -> Result<Bytes> {
        let (blocks, kind) = (&self.blocks, ChunkKind::ManifestNode);
        if similar.len() >= NODE_PATCH_SIZE_MIN {
            let base = SignedBase::new(similar)?;
            if let Ok((bytes, _)) =
                self.with_ticket(id, |node| blocks.get_patched(node, kind, base.clone())).await
            {
                return Ok(bytes);
            }
        }
        self.with_ticket(id, |node| blocks.get_cached(node, kind)).await
    }

    /// Makes a request that needs a ticket, renewing the ticket if it is refused.
    pub(super) async fn with_ticket<T, F: Future<Output = Result<T>>>(
        &self,
        id: ChunkId,
        request: impl Fn(TicketedChunk) -> F,
    ) -> Result<T> {
        let mut chunk = self.ticketed(id).await?;
        for _ in 0..TICKET_ATTEMPT_COUNT {
            match request(chunk).await {
                // If access was revoked, the renewal reports that.
                Err(e) if e.kind() == ErrorKind::Denied => {
                    env::time::sleep(NODE_HEARTBEAT_PERIOD).await;
                    chunk = self.renew(chunk).await?;
                }
                outcome => return outcome,
            }
        }
        request(chunk).await
    }

    /// One of the version's chunks or nodes, with a fresh ticket.
    #[env::task::boxed]
    pub(super) async fn ticketed(&self, id: ChunkId) -> Result<TicketedChunk> {
        let missing = || Error::internal(format!("the cluster issued no ticket for chunk {id}"));
        if !self.held().contains_key(&id) {
            let (parent, index) = *self.parents.get(&id).ok_or_else(missing)?;
            self.with_ticket(parent, |node| self.issue(node, index, id)).await?;
        }
        let (ticket, since) = self.held().get(&id).copied().ok_or_else(missing)?;
        let is_old = env::time::now().saturating_duration_since(since) > TICKET_RENEW_AFTER;
        let chunk = TicketedChunk { id, ticket };
        if is_old { self.renew(chunk).await } else { Ok(chunk) }
    }

    /// Fetches the page of tickets that begins with `wanted`, the node's entry at index `first`.
    async fn issue(&self, node: TicketedChunk, first: u32, wanted: ChunkId) -> Result<()> {
        let _issuing = self.issuing.lock().await;
        if self.held().contains_key(&wanted) {
            return Ok(());
        }
        let question = IssueTickets { node, first, count: TICKET_PAGE_COUNT };
        let (tickets, _) = self.blocks.ask_holders(node.id, &question, Bytes::new()).await?;
        let entries = parse_node(&self.nodes[&node.id])?.entries;
        self.hold(entries.iter().skip(first as usize).map(|entry| entry.id).zip(tickets));
        Ok(())
    }

    async fn renew(&self, TicketedChunk { id, ticket }: TicketedChunk) -> Result<TicketedChunk> {
        let ticket = self.blocks.renew(id, ticket).await?;
        self.hold(std::iter::once((id, ticket)));
        Ok(TicketedChunk { id, ticket })
    }

    fn hold(&self, tickets: impl Iterator<Item = (ChunkId, Ticket)>) {
        let now = env::time::now();
        self.held().extend(tickets.map(|(id, ticket)| (id, (ticket, now))));
    }

    fn held(&self) -> MutexGuard<'_, BTreeMap<ChunkId, (Ticket, Instant)>> {
        self.tickets.lock().expect("lock poisoned")
    }
}

/// Parses a node; `Corrupt` unless it is what its parent's entry says.
fn parse_child(bytes: &[u8], entry: Entry, level: u8) -> Result<ManifestNode> {
    let node = parse_node(bytes)?;
    if (node.level, node.size(), node.count()) != (level, entry.size, entry.count) {
        return Err(Error::corrupt(format!("manifest node {} does not match its parent", entry.id)));
    }
    Ok(node)
}
