//! The two indexes of a bucket, and the state that queries, jobs and its follower share.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard};

use env::time::Instant;
use tantivy::TantivyDocument;
use tokio::sync::{Notify, OwnedSemaphorePermit};
use types::{InodeId, NamespaceId, Seq, TenantId, VersionId};

use crate::names::Position;
use crate::shard::Shard;
use crate::vocabulary::Compounds;

/// One tenant's namespaces in one of [`follow::bucket_of`]'s buckets. Each tenant has its own key, and so its own
/// index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BucketId {
    pub tenant: TenantId,
    pub number: u16,
}

impl BucketId {
    pub fn of(tenant: TenantId, namespace: NamespaceId) -> Self {
        Self { tenant, number: follow::bucket_of(namespace) }
    }
}

/// The name of its directory.
impl fmt::Display for BucketId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.tenant.0, self.number)
    }
}

/// The directories of a bucket's indexes.
pub const SHARD_NAMES: [&str; 2] = ["names", "contents"];

/// A bucket's open indexes.
#[derive(Clone)]
pub struct Shards {
    pub names: Arc<Shard>,
    pub contents: Arc<Shard>,
    /// The long words in `contents`, as far as queries have needed them.
    pub compounds: Arc<Compounds>,
}

/// A job's result that waits for the next commit.
pub struct Finished {
    pub namespace: NamespaceId,
    pub key: u64,
    /// The version that was read.
    pub source: (InodeId, VersionId),
    /// `None` if the file has gone; another with the same content may need the job.
    pub document: Option<TantivyDocument>,
    /// Bounds the memory of waiting results.
    pub _permit: Option<OwnedSemaphorePermit>,
}

/// A bucket that this node owns.
pub struct IndexBucket {
    pub id: BucketId,
    state: Mutex<BucketState>,
    /// Wakes the follower.
    pub wake: Notify,
}

#[derive(Default)]
pub struct BucketState {
    /// `None` until the indexes are open.
    pub shards: Option<Shards>,
    /// Each namespace's position, as last committed.
    pub positions: BTreeMap<NamespaceId, Position>,
    /// Namespaces with changes that are not committed yet: the newest head, and since when.
    pub behind: BTreeMap<NamespaceId, (Seq, Instant)>,
    /// Content that is queued, being read, or waiting for a commit.
    pub unread: BTreeMap<NamespaceId, BTreeSet<u64>>,
    pub finished: Vec<Finished>,
    /// Content that OCR has yet to read and commit.
    pub recognizing: BTreeSet<u64>,
    /// Number of further contents that need OCR.
    pub scans_left: u64,
    /// The content index has changed since it was last searched for scans.
    pub may_have_scans: bool,
    /// The two indexes may differ by more than `unread`, and must be compared.
    pub needs_comparing: bool,
    /// Failed content is to be tried again.
    pub needs_retry: bool,
    /// A query has failed, so the files must be checked.
    pub is_suspect: bool,
    /// Another node owns the bucket now.
    pub is_closed: bool,
    /// Why its work is stuck; empty if it is not.
    pub problem: String,
}

impl IndexBucket {
    pub fn new(id: BucketId) -> Self {
        Self { id, state: Mutex::default(), wake: Notify::new() }
    }

    pub fn state(&self) -> MutexGuard<'_, BucketState> {
        self.state.lock().expect("lock poisoned")
    }

    /// Changes the state and wakes the follower.
    pub fn update(&self, change: impl FnOnce(&mut BucketState)) {
        change(&mut self.state());
        self.wake.notify_one();
    }

    /// Notes a namespace's journal head.
    pub fn observe(&self, namespace: NamespaceId, head: Seq) {
        let position = self.state().positions.get(&namespace).copied();
        if position.is_none_or(|position| position != Position::Objects && position.cursor() != Some(head)) {
            self.update(|state| state.behind.entry(namespace).or_insert((head, env::time::now())).0 = head);
        }
    }
}

impl BucketState {
    /// Removes a content id from `unread` and `recognizing`.
    pub fn mark_read(&mut self, namespace: NamespaceId, key: u64) {
        self.recognizing.remove(&key);
        if let Some(keys) = self.unread.get_mut(&namespace) {
            keys.remove(&key);
            if keys.is_empty() {
                self.unread.remove(&namespace);
            }
        }
    }
}
