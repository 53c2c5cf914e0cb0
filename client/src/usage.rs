//! Computes deduplicated storage usage and attributes it to current versions, old versions and the trash.
//!
//! Owns: exact totals for the files examined. Never reveals whether other users have the same chunks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use chunk::manifest::{Content, parse_node};
use futures::future::BoxFuture;
use proto::seal::Ticket;
use proto::usage::{ListedManifest, Top};
use types::{ChunkId, Error, Path, Result, VersionId};

use crate::blocks::{Blocks, Wanted};
use crate::drive::Drive;
use crate::namespace::Namespace;

/// Bytes below a path, each chunk counted once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// Bytes referenced by current versions.
    pub newest: u64,
    /// Bytes referenced only by old versions.
    pub old: u64,
    /// Bytes referenced only by the trash.
    pub trash: u64,
    /// Bytes freed by purging all old versions and the trash, including chunks that the two share.
    pub purgeable: u64,
}

/// Bit set of the categories that reference a chunk.
type Holders = u8;
const NEWEST: Holders = 1;
const OLD: Holders = 2;
const TRASH: Holders = 4;

/// Totals the usage below a path, including its shared folders and its trash. `Denied` without read access.
pub async fn usage(blocks: &Blocks, namespace: &Namespace, path: &Path) -> Result<Usage> {
    let drive = Drive::of(Arc::new(namespace.for_namespace(namespace.id())));
    let (drive, volumes, path) = drive.drive_of(path).await?;
    let mut tally: Tally<'_, Holders> = Tally::new(blocks);
    let holder = |listed: &ListedManifest| if listed.is_newest { NEWEST } else { OLD };
    let (first, inner) = drive.resolve(&path).await?;
    tally.add_all(&first, Top::Path(inner), holder).await?;
    let (whole, mut removed) = (Top::Path(Path::root()), BTreeSet::new());
    for row in drive.trash(&path, None, usize::MAX).await?.rows.iter().filter(|row| !row.is_received) {
        for part in row.parts.iter().chain([row]) {
            tally.add_all(&drive.handle(part.volume), Top::Removed(part.removed.seq), |_| TRASH).await?;
            removed.insert((part.volume, part.removed.seq));
        }
    }
    for volume in volumes.iter().filter(|volume| volume.id != first.id()) {
        match volume.trashed {
            None if volume.path.is_within(&path) => {
                tally.add_all(&drive.handle(volume.id), whole.clone(), holder).await?
            }
            Some(with) if removed.contains(&with) => {
                tally.add_all(&drive.handle(volume.id), whole.clone(), |_| TRASH).await?
            }
            _ => {}
        }
    }
    let sum = |predicate: fn(Holders) -> bool| tally.sum(|holders| predicate(*holders));
    Ok(Usage {
        newest: sum(|holders| holders & NEWEST != 0),
        old: sum(|holders| holders == OLD),
        trash: sum(|holders| holders == TRASH),
        purgeable: sum(|holders| holders & NEWEST == 0),
    })
}

/// Bytes unique to each version of a file, which purging only that version would free.
pub async fn own_bytes(
    blocks: &Blocks,
    namespace: &Namespace,
    path: &Path,
) -> Result<BTreeMap<VersionId, u64>> {
    let mut tally: Tally<'_, SoleOwner> = Tally::new(blocks);
    tally.add_all(namespace, Top::Path(path.clone()), |listed| SoleOwner::Version(listed.version)).await?;
    let mut own = BTreeMap::new();
    for (size, holder) in tally.all() {
        if let SoleOwner::Version(version) = holder {
            *own.entry(*version).or_default() += size;
        }
    }
    Ok(own)
}

/// Tracks the references to a chunk.
trait Mark: Copy + Send {
    /// Merges in another reference.
    fn add(&mut self, other: Self);
}

impl Mark for Holders {
    fn add(&mut self, other: Self) {
        *self |= other;
    }
}

/// The only version that has a chunk, if there is only one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SoleOwner {
    Version(VersionId),
    Several,
}

impl Mark for SoleOwner {
    fn add(&mut self, other: Self) {
        if *self != other {
            *self = SoleOwner::Several;
        }
    }
}

/// The chunks seen so far, with their sizes and references.
struct Tally<'a, M> {
    blocks: &'a Blocks,
    indices: BTreeMap<ChunkId, usize>,
    chunks: Vec<(u64, M)>,
    /// Cached manifest nodes with their chunks. Versions of a file share most nodes.
    nodes: BTreeMap<ChunkId, Arc<[usize]>>,
}

impl<'a, M: Mark> Tally<'a, M> {
    fn new(blocks: &'a Blocks) -> Self {
        let (indices, chunks, nodes) = Default::default();
        Self { blocks, indices, chunks, nodes }
    }

    fn all(&self) -> impl Iterator<Item = &(u64, M)> {
        self.chunks.iter()
    }

    fn sum(&self, predicate: impl Fn(&M) -> bool) -> u64 {
        self.all().filter(|(_, holder)| predicate(holder)).map(|(size, _)| size).sum()
    }

    /// Adds all versions of all files at a location.
    async fn add_all(
        &mut self,
        namespace: &Namespace,
        top: Top,
        holder: impl Fn(&ListedManifest) -> M,
    ) -> Result<()> {
        let mut from = None;
        loop {
            let page = namespace.list_manifests(&top, from.as_ref()).await?;
            for listed in &page.versions {
                self.add(listed, holder(listed)).await?;
            }
            if page.next.is_some() && page.next == from {
                return Err(Error::corrupt("the server lists the same files again"));
            }
            from = page.next;
            if from.is_none() {
                return Ok(());
            }
        }
    }

    async fn add(&mut self, listed: &ListedManifest, holder: M) -> Result<()> {
        match &listed.manifest.content {
            // Inline content is never shared.
            Content::Inline(_) | Content::Sealed { .. } => self.chunks.push((listed.manifest.size, holder)),
            Content::Chunks(chunks) => {
                for chunk in chunks {
                    let at = self.record_chunk(chunk.id, chunk.size.into(), holder);
                    self.chunks[at].1.add(holder);
                }
            }
            Content::Tree { root, .. } => {
                let missing = || Error::corrupt("the server listed a manifest tree without a ticket");
                let ticket = listed.ticket.ok_or_else(missing)?;
                for at in self.chunks_under(*root, ticket, holder).await?.iter() {
                    self.chunks[*at].1.add(holder);
                }
            }
        }
        Ok(())
    }

    fn record_chunk(&mut self, id: ChunkId, size: u64, holder: M) -> usize {
        *self.indices.entry(id).or_insert_with(|| {
            self.chunks.push((size, holder));
            self.chunks.len() - 1
        })
    }

    /// The chunks below a node.
    fn chunks_under(
        &mut self,
        node: ChunkId,
        ticket: Ticket,
        holder: M,
    ) -> BoxFuture<'_, Result<Arc<[usize]>>> {
        Box::pin(async move {
            if let Some(known) = self.nodes.get(&node) {
                return Ok(known.clone());
            }
            let (bytes, tickets): (Bytes, Vec<Ticket>) =
                self.blocks.get_chunk(node, Wanted::Node, ticket).await?;
            let read = parse_node(&bytes)?;
            let mut found = Vec::new();
            for (at, entry) in read.entries.iter().enumerate() {
                if read.level == 0 {
                    found.push(self.record_chunk(entry.id, entry.size, holder));
                    continue;
                }
                let ticket = tickets.get(at).copied();
                let ticket = ticket
                    .ok_or_else(|| Error::corrupt("a manifest node came without tickets for its children"))?;
                found.extend(self.chunks_under(entry.id, ticket, holder).await?.iter());
            }
            let found: Arc<[usize]> = found.into();
            self.nodes.insert(node, found.clone());
            Ok(found)
        })
    }
}
