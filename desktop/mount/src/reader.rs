//! Reads versions through the cache, a whole chunk at a time.
//!
//! Owns: mapping offsets to chunks, read-ahead, and verifying every chunk whether it comes from the cluster or the
//! disk. A version's chunk list is cached in pages, so cached content needs no connection.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use chunk::chunk_id;
use chunk::manifest::ChunkRef;
use chunk::split::{SplitRule, Splitter};
use env::File;
use env::task::{blocking, spawn};
use futures::{StreamExt, TryFutureExt, TryStreamExt, stream};
use tokio::sync::Semaphore;
use types::limits::CHUNK_SIZE_MAX;
use types::{ChunkId, Error, Result};

use crate::cache::ChunkCache;
use crate::inode::StoredVersion;
use crate::limits::{DOWNLOAD_COUNT_MAX, PAGE_SIZE, READ_AHEAD_COUNT, RECENT_CHUNK_COUNT_MAX};
use crate::origin::{MountOrigin, Recent};

/// A chunk and its offset in the file.
type PlacedChunk = (u64, ChunkRef);

/// The cache files that one pass over the pinned folders has protected.
#[derive(Debug, Default)]
pub(crate) struct PinnedFiles {
    pub ids: BTreeSet<ChunkId>,
    /// One of them could not be written.
    is_disk_full: bool,
}

#[derive(Debug)]
pub(crate) struct ChunkReader {
    origin: Arc<MountOrigin>,
    pub cache: Arc<ChunkCache>,
    chunks: Recent<ChunkId, Bytes>,
    pages: Recent<ChunkId, Arc<Vec<PlacedChunk>>>,
    ahead: Arc<Semaphore>,
}

impl ChunkReader {
    pub fn new(origin: Arc<MountOrigin>, cache: ChunkCache) -> Self {
        let (chunks, pages) = (Recent::new(RECENT_CHUNK_COUNT_MAX), Recent::new(DOWNLOAD_COUNT_MAX));
        Self {
            origin,
            cache: Arc::new(cache),
            chunks,
            pages,
            ahead: Arc::new(Semaphore::new(READ_AHEAD_COUNT)),
        }
    }

    /// The bytes of `range` that are inside the file. With `reads_ahead`, also starts to fetch the next chunks.
    pub async fn read(
        self: &Arc<Self>,
        version: StoredVersion,
        range: Range<u64>,
        reads_ahead: bool,
    ) -> Result<Vec<u8>> {
        let (mut offset, end) = (range.start, range.end.min(version.size));
        let mut bytes = Vec::with_capacity(end.saturating_sub(offset) as usize);
        while offset < end {
            let page = self.page(version, offset / PAGE_SIZE).await?;
            let index = page.partition_point(|extent| span(extent).end <= offset);
            let extent = page.get(index).filter(|extent| extent.0 <= offset).ok_or_else(short_list)?;
            if reads_ahead {
                page[index + 1..]
                    .iter()
                    .take(READ_AHEAD_COUNT)
                    .for_each(|next| self.prefetch(version, *next));
            }
            let (chunk, until) = (self.chunk(version, *extent).await?, span(extent).end.min(end));
            bytes.extend_from_slice(&chunk[(offset - extent.0) as usize..(until - extent.0) as usize]);
            offset = until;
        }
        Ok(bytes)
    }

    /// Whether a version can be read without the cluster.
    pub async fn is_cached(&self, version: StoredVersion) -> Result<bool> {
        if self.is_one_cached_chunk(version) {
            return Ok(true);
        }
        for index in 0..version.size.div_ceil(PAGE_SIZE) {
            let page = self.cached_page(page_key(version.root, index)).await?;
            if !page.is_some_and(|page| page.iter().all(|(_, chunk)| self.cache.contains(chunk.id))) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Takes a version out of the cache.
    pub async fn evict(&self, version: StoredVersion) -> Result<()> {
        let mut ids = vec![version.root];
        for index in 0..version.size.div_ceil(PAGE_SIZE) {
            let key = page_key(version.root, index);
            let page = self.cached_page(key).await?.unwrap_or_default();
            ids.extend(page.iter().map(|(_, chunk)| chunk.id).chain([key]));
        }
        let cache = self.cache.clone();
        blocking(move || {
            ids.into_iter().for_each(|id| cache.remove(id));
            Ok(())
        })
        .await
    }

    /// Brings a whole version into the cache and pins it. Once the disk has refused a file, only pins what is there.
    pub async fn pin(&self, version: StoredVersion, pins: &mut PinnedFiles) -> Result<()> {
        let mut pin = |id| {
            self.cache.pin(id);
            pins.ids.insert(id);
        };
        for index in 0..version.size.div_ceil(PAGE_SIZE) {
            let key = page_key(version.root, index);
            pin(key);
            let page = self.page(version, index).await?;
            page.iter().for_each(|(_, chunk)| pin(chunk.id));
            // A chunk in memory may have been evicted from the disk before it was pinned.
            if !self.cache.contains(key) {
                self.put_page(key, &page).await?;
            }
            pins.is_disk_full |= needs_file(key, &page) && !self.cache.contains(key);
            let is_missing = |extent: &PlacedChunk| !self.cache.contains(extent.1.id);
            let missing: Vec<PlacedChunk> = page.iter().copied().filter(is_missing).collect();
            let mut fetches = stream::iter(missing)
                .map(|extent| self.fetch(version, extent).map_ok(move |_| extent))
                .buffer_unordered(READ_AHEAD_COUNT);
            while !pins.is_disk_full
                && let Some(extent) = fetches.try_next().await?
            {
                pins.is_disk_full = is_missing(&extent);
            }
        }
        if pins.is_disk_full {
            return Err(Error::unavailable(
                "the cache cannot be written: free some space on the disk of --state",
            ));
        }
        Ok(())
    }

    /// Copies an uploaded file into the cache, so that reading it back needs no download. Call [`Self::put_pages`]
    /// with the result if the file has not changed meanwhile.
    pub async fn put_file(
        &self,
        file: Arc<dyn File>,
        size: u64,
        rule: SplitRule,
    ) -> Result<Vec<PlacedChunk>> {
        let cache = self.cache.clone();
        blocking(move || {
            let (mut splitter, mut extents) = (Splitter::new(rule), Vec::<PlacedChunk>::new());
            for offset in (0..size).step_by(CHUNK_SIZE_MAX) {
                let mut piece = vec![0; (size - offset).min(CHUNK_SIZE_MAX as u64) as usize];
                file.read_exact_at(&mut piece, offset)?;
                splitter.push(&piece);
                if offset + piece.len() as u64 == size {
                    splitter.finish();
                }
                while let Some(bytes) = splitter.next_chunk() {
                    let chunk = ChunkRef { id: chunk_id(&bytes), size: bytes.len() as u32 };
                    cache.put(chunk.id, &bytes);
                    extents.push((extents.last().map_or(0, |last| span(last).end), chunk));
                }
            }
            Ok(extents)
        })
        .await
    }

    /// Caches the chunk list of the content `root`.
    pub async fn put_pages(&self, root: ChunkId, extents: &[PlacedChunk]) -> Result<()> {
        for index in 0..extents.last().map_or(0, |last| span(last).end).div_ceil(PAGE_SIZE) {
            let first = extents.partition_point(|extent| span(extent).end <= index * PAGE_SIZE);
            let end = extents.partition_point(|extent| extent.0 < (index + 1) * PAGE_SIZE);
            self.put_page(page_key(root, index), &extents[first..end]).await?;
        }
        Ok(())
    }

    fn prefetch(self: &Arc<Self>, version: StoredVersion, extent: PlacedChunk) {
        if self.chunks.contains(&extent.1.id) || self.cache.contains(extent.1.id) {
            return;
        }
        let Ok(permit) = self.ahead.clone().try_acquire_owned() else { return };
        let reader = self.clone();
        spawn(async move {
            let _ = reader.chunk(version, extent).await; // A read that needs it reports the error.
            drop(permit);
        });
    }

    async fn chunk(&self, version: StoredVersion, extent: PlacedChunk) -> Result<Bytes> {
        let (cache, id) = (self.cache.clone(), extent.1.id);
        let load = Box::pin(async move {
            match blocking(move || Ok(cache.get(id, |bytes| chunk_id(bytes) == id))).await? {
                Some(bytes) => Ok(bytes),
                None => self.fetch(version, extent).await,
            }
        });
        let bytes = self.chunks.get(id, load).await?;
        if bytes.len() != extent.1.size as usize {
            return Err(Error::corrupt(format!("chunk {id} does not have the size that its file lists")));
        }
        Ok(bytes)
    }

    async fn fetch(&self, version: StoredVersion, extent: PlacedChunk) -> Result<Bytes> {
        let bytes = self.origin.read(version, span(&extent)).await?;
        let (cache, id) = (self.cache.clone(), extent.1.id);
        blocking(move || {
            if chunk_id(&bytes) != id {
                return Err(Error::corrupt(format!("the cluster sent wrong bytes for chunk {id}")));
            }
            cache.put(id, &bytes);
            Ok(bytes)
        })
        .await
    }

    /// The chunks that overlap a page.
    async fn page(&self, version: StoredVersion, index: u64) -> Result<Arc<Vec<PlacedChunk>>> {
        if self.is_one_cached_chunk(version) {
            return Ok(Arc::new(vec![(0, ChunkRef { id: version.root, size: version.size as u32 })]));
        }
        let key = page_key(version.root, index);
        let load = Box::pin(async move {
            if let Some(page) = self.cached_page(key).await? {
                return Ok(Arc::new(page));
            }
            let page =
                self.list(version, index * PAGE_SIZE..version.size.min((index + 1) * PAGE_SIZE)).await?;
            self.put_page(key, &page).await?;
            Ok(Arc::new(page))
        });
        self.pages.get(key, load).await
    }

    /// A single-chunk file's content root is that chunk's id.
    fn is_one_cached_chunk(&self, version: StoredVersion) -> bool {
        version.size <= CHUNK_SIZE_MAX as u64 && self.cache.contains(version.root)
    }

    async fn cached_page(&self, key: ChunkId) -> Result<Option<Vec<PlacedChunk>>> {
        let cache = self.cache.clone();
        let cached = blocking(move || Ok(cache.get(key, |bytes| decode(bytes).is_some()))).await?;
        Ok(cached.and_then(|bytes| decode(&bytes)))
    }

    async fn list(&self, version: StoredVersion, range: Range<u64>) -> Result<Vec<PlacedChunk>> {
        let (mut page, mut offset) = (Vec::new(), range.start);
        while offset < range.end {
            let pieces = self.origin.list_pieces(version, offset).await?;
            if pieces.end() <= offset {
                return Err(short_list());
            }
            offset = pieces.start;
            for chunk in pieces.chunks {
                page.extend((offset < range.end).then_some((offset, chunk)));
                offset += u64::from(chunk.size);
            }
        }
        Ok(page)
    }

    async fn put_page(&self, key: ChunkId, page: &[PlacedChunk]) -> Result<()> {
        if !needs_file(key, page) {
            return Ok(());
        }
        let body = postcard::to_vec(page).expect("serializing to memory cannot fail");
        let cache = self.cache.clone();
        blocking(move || {
            cache.put(key, &[&chunk_id(&body).0[..], &body].concat());
            Ok(())
        })
        .await
    }
}

fn span((offset, chunk): &PlacedChunk) -> Range<u64> {
    *offset..offset + u64::from(chunk.size)
}

/// False for a single-chunk file's page, which can be derived from the content root.
fn needs_file(key: ChunkId, page: &[PlacedChunk]) -> bool {
    !matches!(page, [(0, only)] if page_key(only.id, 0) == key)
}

/// Inverted, so that no chunk can be made to have this id.
fn page_key(root: ChunkId, index: u64) -> ChunkId {
    ChunkId(chunk_id(&[&root.0[..], &index.to_le_bytes()].concat()).0.map(|byte| !byte))
}

fn decode(bytes: &[u8]) -> Option<Vec<PlacedChunk>> {
    let (checksum, body) = bytes.split_first_chunk()?;
    (chunk_id(body).0 == *checksum).then(|| postcard::from_bytes(body).ok())?
}

fn short_list() -> Error {
    Error::corrupt("the chunks of a file do not cover it")
}
