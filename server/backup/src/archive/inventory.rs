//! Lists the chunks in an archive, and checks references against that list.

use std::ops::Range;

use bytes::Bytes;
use chunk::manifest::parse_node;
use futures::stream::{self, StreamExt, TryStreamExt};
use tree::namespace::References;
use types::{ChunkId, Result, Scope};

use super::objects::{Archive, ContentName, missing};
use crate::limits::OBJECTS_IN_FLIGHT;

/// The names of all archived chunks, in order: 32 bytes of memory for each.
#[derive(Debug)]
pub struct Inventory(pub Vec<ContentName>);

impl Inventory {
    pub async fn list(archive: &Archive) -> Result<Self> {
        let list = |folder: String| async move {
            let names = archive.store.list(&format!("content/{folder}/")).await?.objects.into_keys();
            // An object in the wrong folder cannot be read by its name.
            let is_placed = |name: &ContentName| format!("{:02x}", name.tag >> 120) == folder;
            Ok::<_, types::Error>(Vec::from_iter(
                names.filter_map(|name| ContentName::parse(&name)).filter(is_placed),
            ))
        };
        let folders = archive.store.list("content/").await?.folders;
        let mut names: Vec<ContentName> =
            stream::iter(folders).map(list).buffered(OBJECTS_IN_FLIGHT).try_concat().await?;
        names.sort_unstable();
        Ok(Self(names))
    }

    pub fn has(&self, name: &ContentName) -> bool {
        self.0.binary_search(name).is_ok()
    }

    /// The positions of a chunk's objects, one for each scope that has it.
    pub fn copies_of(&self, archive: &Archive, id: &ChunkId) -> Range<usize> {
        let tag = archive.key.tag(id);
        self.0.partition_point(|name| name.tag < tag)..self.0.partition_point(|name| name.tag <= tag)
    }

    /// A scope in which a chunk is archived. `NotFound` names its object.
    fn scope_of(&self, archive: &Archive, id: &ChunkId) -> Result<Scope> {
        let found = self.0[self.copies_of(archive, id)].first().map(|name| name.scope);
        found.ok_or_else(|| missing(&format!("{}-*", ContentName::stem(archive.key.tag(id)))))
    }

    /// Reads a chunk whose scope is not known.
    pub async fn read(&self, archive: &Archive, id: ChunkId) -> Result<Bytes> {
        archive.read_chunk(id.within(self.scope_of(archive, &id)?)).await
    }

    /// Checks that content is archived, down through its manifest nodes. Returns the number of chunks.
    pub async fn check(&self, archive: &Archive, content: References) -> Result<u64> {
        let References { mut chunks, mut nodes, .. } = content;
        let mut count = 0;
        loop {
            count += chunks.len() as u64;
            chunks.drain(..).try_for_each(|id| self.scope_of(archive, &id).map(drop))?;
            let Some(id) = nodes.pop() else { return Ok(count) };
            let node = parse_node(&self.read(archive, id).await?)?;
            let children = if node.level == 0 { &mut chunks } else { &mut nodes };
            children.extend(node.entries.iter().map(|entry| entry.id));
        }
    }
}
