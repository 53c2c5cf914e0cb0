//! Lists the chunks in an archive, one range of their tags at a time, and checks references against that list.

use std::collections::BTreeSet;

use bytes::Bytes;
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::upkeep::TagRange;
use tree::namespace::References;
use types::{ChunkId, Error, ErrorKind, Result, Scope, TenantId};

use super::objects::{Archive, ContentName, damaged, is_damage, missing};
use crate::limits::{ESTIMATE_NAME_COUNT_MIN, OBJECTS_IN_FLIGHT, PREFIX_NAME_COUNT_MAX};

/// The digits of a tag that name its folder.
const FOLDER_DIGIT_COUNT: u8 = 2;
/// The longest prefix whose ranges fit 32 bits.
const DIGIT_COUNT_MAX: u8 = 7;

/// The names of the archived chunks in a range, in order: 32 bytes of memory for each.
#[derive(Debug)]
pub struct Inventory {
    pub range: TagRange,
    pub names: Vec<ContentName>,
}

/// Divides the tags of about `count` chunks into ranges of about `count_max`, and into `range_count_min` if that is more.
pub fn tag_ranges(count: u64, count_max: u64, range_count_min: usize) -> Vec<TagRange> {
    let prefix_count = |digit_count: u8| 1u64 << (4 * digit_count);
    let is_fine =
        |digit_count: &u8| count / prefix_count(*digit_count) <= PREFIX_NAME_COUNT_MAX.min(count_max);
    let digit_count = (FOLDER_DIGIT_COUNT..DIGIT_COUNT_MAX).find(is_fine).unwrap_or(DIGIT_COUNT_MAX);
    let all = prefix_count(digit_count);
    let range_count = count.div_ceil(count_max.max(1)).max(range_count_min as u64).clamp(1, all);
    let first = |at: u64| (at * all / range_count) as u32;
    (0..range_count).map(|at| TagRange { digit_count, prefixes: first(at)..first(at + 1) }).collect()
}

impl Archive {
    /// See [`tag_ranges`]. Tags are hashes, so a few tell how many there are.
    pub(super) async fn tag_ranges(&self, count_max: u64, range_count_min: usize) -> Result<Vec<TagRange>> {
        let mut count = 0;
        for (digit_count, end, factor) in [(4, 1, 1 << 16), (2, 1, 1 << 8), (2, 1 << 8, 1)] {
            let found =
                Inventory::list(self, TagRange { digit_count, prefixes: 0..end }).await?.names.len() as u64;
            count = found * factor;
            if found >= ESTIMATE_NAME_COUNT_MIN || (found + ESTIMATE_NAME_COUNT_MIN) * factor <= count_max {
                break;
            }
        }
        Ok(tag_ranges(count, count_max, range_count_min))
    }

    /// The chunks whose tags begin with at least two digits.
    async fn names_with(&self, start: &str) -> Result<Vec<ContentName>> {
        let (folder, _) = start.split_at(FOLDER_DIGIT_COUNT.into());
        let names = self.store.list_some(&format!("content/{folder}/"), start).await?.objects.into_keys();
        Ok(names.filter_map(|name| ContentName::parse(&name)).collect())
    }

    /// Deletes a few chunks at once.
    pub(super) async fn delete_chunks(&self, chunks: &[(u128, Scope)]) -> Result<()> {
        let names = Vec::from_iter(chunks.iter().map(|&(tag, scope)| ContentName { tag, scope }.to_string()));
        futures::future::try_join_all(names.iter().map(|name| self.store.delete(name))).await.map(drop)
    }

    /// A chunk's objects, one for each scope that has it.
    pub(super) async fn copies_of(&self, id: &ChunkId) -> Result<Vec<ContentName>> {
        self.names_with(&format!("{:032x}-", self.key.tag(id))).await
    }

    /// Reads a chunk whose scope is not known.
    pub(super) async fn read_unscoped(&self, id: ChunkId) -> Result<Bytes> {
        match self.read_chunk(id.within(Scope::of(TenantId::FIRST))).await {
            Err(e) if e.kind() == ErrorKind::NotFound => {
                self.read_among(id, &self.copies_of(&id).await?).await
            }
            read => read,
        }
    }

    async fn read_among(&self, id: ChunkId, copies: &[ContentName]) -> Result<Bytes> {
        self.read_chunk(id.within(copies.first().ok_or_else(|| self.absence_of(&id))?.scope)).await
    }

    fn absence_of(&self, id: &ChunkId) -> Error {
        missing(&format!("{}-*", ContentName::stem(self.key.tag(id))))
    }
}

impl Inventory {
    pub async fn list(archive: &Archive, range: TagRange) -> Result<Self> {
        let (digit_count, prefixes) = (range.digit_count, range.prefixes.clone());
        if !(FOLDER_DIGIT_COUNT..=DIGIT_COUNT_MAX).contains(&digit_count)
            || prefixes.end > 1 << (4 * digit_count)
        {
            return Err(Error::invalid(format!("{range:?} is no range of tags")));
        }
        // Most folders of a small archive do not exist.
        let folders = match prefixes.len() > OBJECTS_IN_FLIGHT {
            true => Some(archive.store.list("content/").await?.folders),
            false => None,
        };
        let starts = prefixes.map(|prefix| format!("{prefix:0width$x}", width = digit_count.into()));
        let exists =
            |start: &String| folders.as_ref().is_none_or(|all| all.iter().any(|name| name[..] == start[..2]));
        let list = |start: String| async move { archive.names_with(&start).await };
        let starts = Vec::from_iter(starts.filter(exists));
        let mut names: Vec<ContentName> =
            stream::iter(starts).map(list).buffered(OBJECTS_IN_FLIGHT).try_concat().await?;
        names.sort_unstable();
        Ok(Self { range, names })
    }

    pub fn has(&self, name: &ContentName) -> bool {
        self.names.binary_search(name).is_ok()
    }

    /// The positions of a tag's objects.
    pub fn positions_of(&self, tag: u128) -> std::ops::Range<usize> {
        self.names.partition_point(|name| name.tag < tag)..self.names.partition_point(|name| name.tag <= tag)
    }

    async fn copies_of(&self, archive: &Archive, id: &ChunkId) -> Result<Vec<ContentName>> {
        let tag = archive.key.tag(id);
        if self.range.contains(tag) {
            Ok(self.names[self.positions_of(tag)].to_vec())
        } else {
            archive.copies_of(id).await
        }
    }

    /// Follows content down through its manifest nodes. Returns the number of chunks that it has looked for, and an error for
    /// each that is missing or among the `altered` ones, to which it adds. Only `is_full` looks outside the range.
    pub async fn check(
        &self,
        archive: &Archive,
        (mut todo, is_full): (References, bool),
        altered: &mut BTreeSet<ContentName>,
    ) -> Result<(u64, Vec<Error>)> {
        let (mut count, mut faults) = (0, Vec::new());
        loop {
            todo.chunks.retain(|id| is_full || self.range.contains(archive.key.tag(id)));
            count += todo.chunks.len() as u64;
            let look = |id| async move { Ok::<_, Error>((id, self.copies_of(archive, &id).await?)) };
            let mut found =
                stream::iter(std::mem::take(&mut todo.chunks)).map(look).buffered(OBJECTS_IN_FLIGHT);
            while let Some((id, copies)) = found.try_next().await? {
                faults.extend(copies.is_empty().then(|| archive.absence_of(&id)));
                let copies = copies.iter().filter(|name| altered.contains(name));
                faults.extend(copies.map(|name| damaged(&name.to_string())));
            }
            let Some(id) = todo.nodes.pop() else { return Ok((count, faults)) };
            let copies = self.copies_of(archive, &id).await?;
            match archive.read_among(id, &copies).await {
                Err(e) if is_damage(&e) => {
                    altered.extend(copies.first());
                    faults.push(e);
                }
                read => todo.add_node(&read?)?,
            }
        }
    }
}
