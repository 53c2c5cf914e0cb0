//! A version in the cluster: its chunk list, and tickets for its chunks on demand.
//!
//! Owns: reading only the manifest nodes that an outline does not imply, and checking each against its parent.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use chunk::manifest::{ChunkRef, Content, Entry, Manifest, ManifestNode, TreeBuilder, parse_node};
use env::time::Instant;
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::namespace::Opened;
use proto::seal::Ticket;
use tokio::sync::Mutex;
use types::limits::{DOWNLOAD_CHUNK_COUNT_MAX, MANIFEST_INLINE_COUNT_MAX, TICKET_RENEW_AFTER};
use types::{ChunkId, Error, Result};

use super::chunk_map::ChunkMap;
use crate::blocks::{Blocks, Wanted};

#[derive(Debug)]
pub(super) struct RemoteContent {
    blocks: Arc<Blocks>,
    /// The id of its split rule.
    pub rule: u8,
    /// Empty for inline content.
    pub map: ChunkMap,
    /// The nodes of its manifest tree, if it has one.
    nodes: BTreeMap<ChunkId, Bytes>,
    /// For each chunk or node below the root, a node that lists it and the index of that entry.
    parents: BTreeMap<ChunkId, (ChunkId, u32)>,
    /// Each with the time of its receipt.
    tickets: Mutex<BTreeMap<ChunkId, (Ticket, Instant)>>,
}

/// The nodes of the manifest tree of these chunks, children first.
pub(super) fn build_tree(chunks: &[ChunkRef]) -> (Content, Vec<(ChunkId, Bytes)>) {
    let mut builder = TreeBuilder::new();
    chunks.iter().for_each(|chunk| builder.push(*chunk));
    (builder.finish(), std::iter::from_fn(|| builder.next_node()).collect())
}

impl RemoteContent {
    /// Lists the chunks of a version. `similar` is the chunk list of any content; nodes are content-addressed, so a
    /// wrong one is merely useless.
    pub(super) async fn open(blocks: Arc<Blocks>, opened: Opened, similar: &[ChunkRef]) -> Result<Self> {
        let Manifest { size, rule, content } = &opened.manifest;
        opened.manifest.check().map_err(|e| Error::corrupt(e.message().to_owned()))?;
        let listed = match content {
            Content::Chunks(chunks) => chunks.iter().map(|chunk| chunk.id).collect(),
            Content::Tree { root, .. } => vec![*root],
            Content::Inline(_) | Content::Sealed { .. } => Vec::new(),
        };
        let now = env::time::now();
        let tickets = listed.into_iter().zip(opened.tickets.iter().map(|ticket| (*ticket, now))).collect();
        let (map, nodes, parents) = Default::default();
        let mut remote = Self { blocks, rule: *rule, map, nodes, parents, tickets: Mutex::new(tickets) };
        remote.map = ChunkMap::new(match content {
            Content::Chunks(chunks) => chunks.clone(),
            Content::Tree { root, height, count } => {
                remote.walk(Entry { id: *root, size: *size, count: *count }, *height, similar).await?
            }
            Content::Inline(_) | Content::Sealed { .. } => Vec::new(),
        });
        Ok(remote)
    }

    pub(super) fn is_tree(&self) -> bool {
        !self.nodes.is_empty()
    }

    /// Descends level by level and returns the data chunks.
    async fn walk(&mut self, root: Entry, height: u8, similar: &[ChunkRef]) -> Result<Vec<ChunkRef>> {
        let has_tree = similar.len() > MANIFEST_INLINE_COUNT_MAX;
        let known = BTreeMap::from_iter(if has_tree { build_tree(similar).1 } else { Vec::new() });
        let mut entries = vec![root];
        for level in (0..height).rev() {
            let (this, known) = (&*self, &known);
            let read = |entry: Entry| async move {
                match known.get(&entry.id) {
                    Some(bytes) => Ok(bytes.clone()),
                    None => this.read_node(entry.id).await,
                }
            };
            let reads = stream::iter(entries.clone()).map(read).buffered(DOWNLOAD_CHUNK_COUNT_MAX);
            let nodes: Vec<Bytes> = reads.boxed().try_collect().await?;
            for (entry, bytes) in std::mem::take(&mut entries).into_iter().zip(nodes) {
                let node = parse_child(&bytes, entry, level)?;
                self.parents
                    .extend(node.entries.iter().zip(0..).map(|(child, at)| (child.id, (entry.id, at))));
                self.nodes.insert(entry.id, bytes);
                entries.extend(node.entries);
            }
        }
        Ok(entries.iter().map(|entry| ChunkRef { id: entry.id, size: entry.size as u32 }).collect())
    }

    async fn read_node(&self, id: ChunkId) -> Result<Bytes> {
        let (bytes, tickets) = self.blocks.get_chunk(id, Wanted::Node, self.ticket(id).await?).await?;
        let (children, now) = (parse_node(&bytes)?.entries, env::time::now());
        let issued = children.iter().zip(tickets).map(|(child, ticket)| (child.id, (ticket, now)));
        self.tickets.lock().await.extend(issued);
        Ok(bytes)
    }

    /// A fresh ticket for one of the version's chunks or nodes.
    #[env::task::boxed]
    pub(super) async fn ticket(&self, id: ChunkId) -> Result<Ticket> {
        let missing = || Error::internal(format!("the cluster issued no ticket for chunk {id}"));
        if !self.tickets.lock().await.contains_key(&id) {
            self.read_node(self.parents.get(&id).ok_or_else(missing)?.0).await?;
        }
        let (ticket, since) = self.tickets.lock().await.get(&id).copied().ok_or_else(missing)?;
        if env::time::now().saturating_duration_since(since) <= TICKET_RENEW_AFTER {
            return Ok(ticket);
        }
        let ticket = self.blocks.renew(id, ticket).await?;
        self.tickets.lock().await.insert(id, (ticket, env::time::now()));
        Ok(ticket)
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
