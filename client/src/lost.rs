//! Finds lost chunks and the file versions that reference them.
//!
//! Owns: scanning all namespaces, and determining the chunks each version needs.
//! Knows nothing of: the cause of a loss, output formatting.

use std::collections::BTreeSet;
use std::sync::Arc;

use chunk::manifest::{Content, parse_node};
use proto::disks::ListLost;
use proto::namespace::{Kind, Opened, Version};
use proto::seal::Ticket;
use types::{ChunkId, ChunkKey, ErrorKind, Name, Path, Result, VersionId};

use crate::blocks::{Blocks, Wanted};
use crate::cluster::Cluster;
use crate::namespace::Namespace;

/// A file version that cannot be read in full.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostVersion {
    /// The file's namespace.
    pub namespace: String,
    /// The file's path at the time of the scan.
    pub path: Path,
    /// The version number, starting at 1.
    pub version: VersionId,
    /// Whether this is the current version.
    pub is_newest: bool,
    /// File size in bytes.
    pub size: u64,
    /// Its lost chunks, including manifest nodes, whose children are unknown.
    pub chunks: BTreeSet<ChunkId>,
}

/// Lists all lost chunks. Administrators only.
pub async fn lost_chunks(cluster: &Cluster) -> Result<BTreeSet<ChunkKey>> {
    let partitions = cluster.map().live_index_partitions();
    let mut lost = BTreeSet::new();
    for partition in partitions {
        let mut after = None;
        loop {
            let page = cluster.ask(partition, &ListLost { partition, after }).await?;
            lost.extend(page.chunks);
            // Stop if the cursor does not advance.
            after = page.next.filter(|next| after < Some(*next));
            if after.is_none() {
                break;
            }
        }
    }
    Ok(lost)
}

/// Finds the versions in all namespaces that reference these chunks. Skips the trash and object buckets.
pub async fn lost_versions(cluster: &Arc<Cluster>, lost: &BTreeSet<ChunkKey>) -> Result<Vec<LostVersion>> {
    let (blocks, mut found) = (Blocks::new(cluster.clone()), Vec::new());
    for info in cluster.list_namespaces().await? {
        let namespace = Namespace::of(cluster.clone(), info.id);
        let scope = namespace.scope().await?;
        let lost: BTreeSet<ChunkId> =
            lost.iter().filter(|chunk| chunk.scope == scope).map(|c| c.id).collect();
        if lost.is_empty() {
            continue;
        }
        let walk = Walk { name: info.name, namespace, blocks: &blocks, lost };
        walk.run(&mut found).await?;
    }
    Ok(found)
}

struct Walk<'a> {
    name: String,
    namespace: Namespace,
    blocks: &'a Blocks,
    lost: BTreeSet<ChunkId>,
}

impl Walk<'_> {
    async fn run(&self, found: &mut Vec<LostVersion>) -> Result<()> {
        let mut dirs = vec![Path::root()];
        while let Some(dir) = dirs.pop() {
            let entries = match self.namespace.list_whole_dir(&dir).await {
                Err(e) if dir.is_root() && e.kind() == ErrorKind::Invalid => return Ok(()),
                entries => entries?,
            };
            for entry in entries {
                let path = dir.join(Name::parse(&entry.name)?)?;
                match entry.kind {
                    Kind::Dir => dirs.push(path),
                    Kind::File => self.file(&path, found).await?,
                    Kind::Symlink => {}
                }
            }
        }
        Ok(())
    }

    async fn file(&self, path: &Path, found: &mut Vec<LostVersion>) -> Result<()> {
        let (mut before, mut is_newest) = (None, true);
        loop {
            let page = self.namespace.list_versions(path, before).await?;
            for version in &page.versions {
                self.version(path, version, is_newest, found).await?;
                is_newest = false;
            }
            before = page.versions.last().map(|version| version.id).filter(|_| page.more);
            if before.is_none() {
                return Ok(());
            }
        }
    }

    async fn version(
        &self,
        path: &Path,
        version: &Version,
        is_newest: bool,
        found: &mut Vec<LostVersion>,
    ) -> Result<()> {
        let opened = self.namespace.inspect_version(path, version.id).await?;
        let chunks = self.needed(opened).await.map_err(|e| e.context(path))?;
        if !chunks.is_empty() {
            let (namespace, path) = (self.name.clone(), path.clone());
            let (version, size) = (version.id, version.size);
            found.push(LostVersion { namespace, path, version, is_newest, size, chunks });
        }
        Ok(())
    }

    /// The lost chunks that a version needs. Nothing below a lost node can be known.
    async fn needed(&self, opened: Opened) -> Result<BTreeSet<ChunkId>> {
        let is_lost = |id: &ChunkId| self.lost.contains(id);
        let mut needed = BTreeSet::new();
        let (mut nodes, height): (Vec<(ChunkId, Ticket)>, u8) = match opened.manifest.content {
            Content::Inline(_) | Content::Sealed { .. } => return Ok(needed),
            Content::Chunks(chunks) => {
                return Ok(chunks.into_iter().map(|chunk| chunk.id).filter(is_lost).collect());
            }
            Content::Tree { root, height, .. } => {
                (opened.tickets.into_iter().map(|ticket| (root, ticket)).collect(), height)
            }
        };
        for level in (0..height).rev() {
            let mut below = Vec::new();
            for (id, ticket) in nodes {
                if is_lost(&id) {
                    needed.insert(id);
                    continue;
                }
                let (bytes, tickets) = self.blocks.get_chunk(id, Wanted::Node, ticket).await?;
                let entries = parse_node(&bytes)?.entries.into_iter().map(|entry| entry.id);
                match level {
                    0 => needed.extend(entries.filter(is_lost)),
                    _ => below.extend(entries.zip(tickets)),
                }
            }
            nodes = below;
        }
        Ok(needed)
    }
}
