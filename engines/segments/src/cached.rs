//! Reads that are served from memory, on the caller's thread (decision 0058).
//!
//! Owns: never waiting for the disk. Whatever is absent, damaged or in doubt is left to an ordinary read.
//! Knows nothing of: errors, quarantine.

use std::sync::{Arc, Weak};

use bytes::Bytes;
use env::File;
use proto::block::{ShardKey, ShardMeta};
use types::{ChunkKey, Generation};

use crate::health::Kind;
use crate::index::{Entry, Mode};
use crate::read::payload_of;
use crate::record::{self, HEADER_SIZE};
use crate::shared::Shared;

/// A shard whose index row is in memory. Its bytes may be too. It does not keep its segment open.
#[derive(Debug)]
pub struct CachedShard {
    /// The shard's key.
    pub key: ShardKey,
    entry: Entry,
    file: Weak<dyn File>,
}

impl CachedShard {
    pub(crate) fn find(
        shared: &Shared,
        chunk: ChunkKey,
        slot: Option<u8>,
        generation: Option<Generation>,
    ) -> Option<Self> {
        let (tables, Mode::Ready) = shared.index.view() else { return None };
        let tables = tables.in_memory().filter(|_| !shared.may_hang())?;
        let (key, entry) = tables.newest(chunk, slot, generation).ok()??;
        // Even a read that does not wait would start filling the page cache.
        shared.doorkeeper.admits(&entry).then_some(())?;
        Some(Self { key, entry, file: Arc::downgrade(&shared.files.opened(entry.segment)?) })
    }

    /// How its chunk was coded.
    pub fn meta(&self) -> ShardMeta {
        self.entry.meta
    }

    /// Appends the shard to `bytes` if it is in memory. Nothing is checked: the caller must authenticate it.
    #[must_use]
    pub fn append_unchecked(&self, bytes: &mut Vec<u8>) -> bool {
        let start = u64::from(self.entry.offset) + HEADER_SIZE as u64;
        self.read_cached(bytes, self.entry.payload_size as usize, start)
    }

    fn read_cached(&self, bytes: &mut Vec<u8>, count: usize, offset: u64) -> bool {
        self.file.upgrade().is_some_and(|file| file.read_cached(bytes, count, offset))
    }

    /// The shard, if it is in memory and matches its checksums.
    pub(crate) fn read(&self, shared: &Shared) -> Option<Bytes> {
        let (size, mut bytes) = (self.entry.payload_size as usize, Vec::new());
        let operation = shared.health.begin(Kind::Read);
        if !self.read_cached(&mut bytes, record::record_size(size) as usize, self.entry.offset.into()) {
            operation.cancel();
            return None;
        }
        payload_of(shared, &self.key, &self.entry, bytes.into()).ok()
    }
}
