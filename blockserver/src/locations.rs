//! Where the chunks that were read lately are, which saves a lookup in each disk's index. An outdated entry only makes its
//! read fail.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};

use proto::block::ShardMeta;
use segments::CachedShard;
use types::ChunkKey;

use crate::limits::LOCATED_CHUNK_COUNT_MAX;

/// The shards that make up a chunk's payload, in order.
pub(crate) struct Located {
    pub(crate) chunk: ChunkKey,
    pub(crate) meta: ShardMeta,
    pub(crate) shards: Vec<CachedShard>,
}

impl Located {
    /// Bytes that reading it takes. The last shard is padded.
    pub(crate) fn size(&self) -> usize {
        self.meta.stored_size as usize + self.shards.len()
    }
}

/// Empties itself when it is full: hot chunks return with their next read.
#[derive(Default)]
pub(crate) struct Locations(Mutex<HashMap<ChunkKey, Arc<Located>>>);

impl Locations {
    pub(crate) fn get(&self, chunk: ChunkKey) -> Option<Arc<Located>> {
        self.lock().get(&chunk).cloned()
    }

    pub(crate) fn keep(&self, located: Arc<Located>) {
        let mut known = self.lock();
        if known.len() >= LOCATED_CHUNK_COUNT_MAX {
            known.clear();
        }
        known.insert(located.chunk, located);
    }

    pub(crate) fn forget(&self, chunk: ChunkKey) {
        self.lock().remove(&chunk);
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<ChunkKey, Arc<Located>>> {
        self.0.lock().expect("lock poisoned")
    }
}
