//! State machine that resolves a manifest into a file layout: facts in, steps out.
//!
//! Owns: walking and validating the manifest tree. Every node must match its parent's entry, and the chunk
//! sizes must add up to the manifest's.
//! Knows nothing of: servers, files, concurrency. Pure and deterministic.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::ops::Range;

use bytes::Bytes;
use chunk::manifest::{ChunkRef, Content, Entry, Manifest, ManifestNode, TREE_HEIGHT_MAX, parse_node};
use proto::seal::Ticket;
use types::{ChunkId, Error, Result};

use super::layout::FileLayout;

/// The result of a step.
#[derive(Debug)]
pub(super) enum DownloadFact {
    /// The version was opened: its manifest, and a ticket for each chunk that the manifest names itself.
    Opened { manifest: Manifest, tickets: Vec<Ticket> },
    /// A node was read: bytes that hash to `id`, and a ticket for each of its entries.
    NodeRead { id: ChunkId, bytes: Bytes, tickets: Vec<Ticket> },
}

/// What to do next.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum DownloadStep {
    /// Read these nodes and report each, in this order.
    ReadNodes(Vec<(ChunkId, Ticket)>),
    /// Wait for the outstanding node reads.
    Wait,
    /// The bytes can be read.
    Ready(FileLayout),
}

/// Progress of resolving a manifest.
enum DownloadState {
    /// Not yet opened; holds the requested byte range.
    Closed(Range<u64>),
    ReadingTree(TreeWalk),
    /// Finished or failed: no further facts are expected.
    Finished,
}

/// Plans the download of one version, up to the point where its byte layout is known.
pub(super) struct DownloadPlan(DownloadState);

impl DownloadPlan {
    /// Creates a plan that waits for [`DownloadFact::Opened`] and reads only the nodes covering a byte range.
    pub(super) fn new(range: Range<u64>) -> Self {
        Self(DownloadState::Closed(range))
    }

    /// Consumes an event and returns the next step. An error ends the download: `Corrupt` if the manifest or
    /// a node is inconsistent with itself or its parent, `Invalid` if a newer version wrote it, `Internal` if
    /// tickets are missing. Panics on an event that matches no step.
    pub(super) fn step(&mut self, fact: DownloadFact) -> Result<DownloadStep> {
        match (std::mem::replace(&mut self.0, DownloadState::Finished), fact) {
            (DownloadState::Closed(range), DownloadFact::Opened { manifest, tickets }) => {
                self.open(manifest, &tickets, range)
            }
            (DownloadState::ReadingTree(mut tree), DownloadFact::NodeRead { id, bytes, tickets }) => {
                tree.read(id, &bytes, tickets)?;
                Ok(self.after_node(tree))
            }
            (_, DownloadFact::Opened { .. }) => panic!("a version is opened once"),
            (_, DownloadFact::NodeRead { id, .. }) => panic!("unexpected node {id}"),
        }
    }

    fn open(&mut self, manifest: Manifest, tickets: &[Ticket], range: Range<u64>) -> Result<DownloadStep> {
        let Manifest { size, content, .. } = manifest;
        let mut layout = FileLayout::default();
        match content {
            Content::Tree { root, height, count } => {
                let &[ticket] = tickets else {
                    return Err(wrong_tickets(tickets.len(), "the root of a tree"));
                };
                let wanted = WantedNode { entry: Entry { id: root, size, count }, ticket, offset: 0 };
                let tree = TreeWalk::new(height, wanted, range)?;
                return Ok(self.read_level(tree));
            }
            Content::Inline(bytes) => layout.push_inline(bytes),
            Content::Sealed { .. } => {
                return Err(Error::corrupt(
                    "this version's content is still sealed, and only servers have the key",
                ));
            }
            Content::Chunks(chunks) => {
                if tickets.len() != chunks.len() {
                    return Err(wrong_tickets(tickets.len(), format!("{} chunks", chunks.len())));
                }
                chunks
                    .iter()
                    .zip(tickets)
                    .try_for_each(|(chunk, ticket)| layout.push_chunk(*chunk, *ticket))?;
            }
        }
        if layout.size() != size {
            let found = layout.size();
            return Err(Error::corrupt(format!("the manifest of a file of {size} bytes lists {found}")));
        }
        Ok(DownloadStep::Ready(layout))
    }

    fn read_level(&mut self, tree: TreeWalk) -> DownloadStep {
        let nodes = tree.wanted.iter().map(|wanted| (wanted.entry.id, wanted.ticket)).collect();
        self.0 = DownloadState::ReadingTree(tree);
        DownloadStep::ReadNodes(nodes)
    }

    fn after_node(&mut self, mut tree: TreeWalk) -> DownloadStep {
        if !tree.wanted.is_empty() {
            self.0 = DownloadState::ReadingTree(tree);
            return DownloadStep::Wait;
        }
        if tree.level == 0 || tree.below.is_empty() {
            tree.layout.skip_to(tree.size);
            return DownloadStep::Ready(tree.layout);
        }
        tree.descend();
        self.read_level(tree)
    }
}

/// A node to read, with its ticket and the values that its parent (for the root, the manifest) claims for it.
struct WantedNode {
    entry: Entry,
    ticket: Ticket,
    /// File offset of its first byte.
    offset: u64,
}

/// A level-by-level walk from the root of a tree. Each node supplies its children's tickets.
struct TreeWalk {
    /// Level of the nodes being read; 0 for leaves, which list chunks.
    level: u8,
    /// Outstanding nodes of this level, in file order.
    wanted: VecDeque<WantedNode>,
    /// The nodes found so far on the next level down.
    below: VecDeque<WantedNode>,
    /// The chunks found so far.
    layout: FileLayout,
    /// File size in bytes.
    size: u64,
    /// The requested byte range.
    range: Range<u64>,
}

impl TreeWalk {
    fn new(height: u8, root: WantedNode, range: Range<u64>) -> Result<Self> {
        if !(1..=TREE_HEIGHT_MAX).contains(&height) {
            return Err(Error::corrupt(format!("the manifest tree has an invalid height of {height}")));
        }
        let (size, wanted) = (root.entry.size, VecDeque::from([root]));
        let (below, layout) = (VecDeque::new(), FileLayout::default());
        Ok(Self { level: height - 1, wanted, below, layout, size, range })
    }

    /// Takes the next node of this level.
    fn read(&mut self, id: ChunkId, bytes: &[u8], tickets: Vec<Ticket>) -> Result<()> {
        let wanted = self.wanted.pop_front().filter(|wanted| wanted.entry.id == id);
        let wanted = wanted.unwrap_or_else(|| panic!("unexpected node {id} at this point"));
        let node = parse_node(bytes).map_err(|e| e.context(format!("node {id}")))?;
        self.check(&node, &wanted.entry)?;
        if tickets.len() != node.entries.len() {
            return Err(wrong_tickets(tickets.len(), format!("node {id} of {} entries", node.entries.len())));
        }
        let mut offset = wanted.offset;
        for (entry, ticket) in node.entries.into_iter().zip(tickets) {
            let start = offset;
            offset += entry.size;
            if offset <= self.range.start || start >= self.range.end {
                continue;
            }
            if self.level > 0 {
                self.below.push_back(WantedNode { entry, ticket, offset: start });
                continue;
            }
            self.layout.skip_to(start);
            let size = u32::try_from(entry.size).expect("parse_node() bounds the size of a chunk");
            self.layout.push_chunk(ChunkRef { id: entry.id, size }, ticket)?;
        }
        Ok(())
    }

    /// The sums in a parsed node cannot overflow.
    fn check(&self, node: &ManifestNode, claimed: &Entry) -> Result<()> {
        let (size, count) = (node.size(), node.count());
        if (node.level, size, count) == (self.level, claimed.size, claimed.count) {
            return Ok(());
        }
        Err(Error::corrupt(format!(
            "node {} of level {} holds {size} bytes in {count} chunks; its parent expects level {}, {} and \
             {}",
            claimed.id, node.level, self.level, claimed.size, claimed.count
        )))
    }

    fn descend(&mut self) {
        assert!(self.level > 0 && !self.below.is_empty(), "a node above the last level has nodes below it");
        self.level -= 1;
        self.wanted = std::mem::take(&mut self.below);
    }
}

fn wrong_tickets(count: usize, what: impl std::fmt::Display) -> Error {
    Error::internal(format!("{count} tickets for {what}"))
}
