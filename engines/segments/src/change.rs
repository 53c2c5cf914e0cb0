//! Write operations on a disk, and their costs.
//!
//! Owns: how many bytes a change may append, and how much memory it holds while queued.
//! Knows nothing of: batches, waiters.

use bytes::Bytes;
use proto::block::{ShardKey, ShardMeta};
use types::limits::KIB;

use super::index::{Entry, Gap, ShardState};
use super::record::{self, Header, Replaced};
use super::space::Purpose;

/// One operation in a batch.
#[derive(Debug)]
pub(crate) enum Change {
    Put {
        key: ShardKey,
        meta: ShardMeta,
        payload: Bytes,
        /// The expected payload CRC, for data received from elsewhere.
        crc: Option<u32>,
        purpose: Purpose,
    },
    Delete {
        key: ShardKey,
    },
    /// A reader found the record corrupt. Marks the shard lost, so that it can be written again. The record stays.
    Quarantine {
        key: ShardKey,
        entry: Entry,
    },
    /// A quarantined record has been read well.
    Recover {
        key: ShardKey,
        entry: Entry,
    },
    /// These records have been read in a gap.
    Fill {
        gap: Gap,
        headers: Vec<Header>,
        /// It holds nothing else.
        is_whole: bool,
    },
    /// A reader elsewhere has proven that the shard is wrong, although it matches its checksums.
    Distrust {
        key: ShardKey,
    },
    /// Rewrites a shard's record, with its payload if any, so that the old one is dead. A no-op if the shard
    /// has changed.
    Move {
        key: ShardKey,
        known: ShardState,
        payload: Bytes,
    },
    /// Writes a tombstone for the records superseded by one that is about to be removed.
    Outdate {
        key: ShardKey,
        replaced: Replaced,
    },
    /// Rolls to a new segment if this one is active.
    Roll {
        segment: u32,
    },
    /// Marks a segment as dead from `start` on.
    Retire {
        segment: u32,
        start: u64,
    },
}

impl Change {
    /// Whether the change comes from a writer rather than from compaction.
    pub(crate) fn is_foreground(&self) -> bool {
        !matches!(
            self,
            Change::Move { .. } | Change::Outdate { .. } | Change::Roll { .. } | Change::Retire { .. }
        )
    }

    /// Maximum number of bytes it may append.
    pub(crate) fn size_max(&self) -> u64 {
        match self {
            Change::Put { payload, .. } | Change::Move { payload, .. } => record::record_size(payload.len()),
            Change::Delete { .. }
            | Change::Quarantine { .. }
            | Change::Distrust { .. }
            | Change::Outdate { .. } => record::record_size(0),
            Change::Recover { .. } | Change::Fill { .. } | Change::Roll { .. } | Change::Retire { .. } => 0,
        }
    }

    /// Number of bytes it holds in memory while it waits.
    pub(crate) fn weight(&self) -> usize {
        match self {
            Change::Put { payload, .. } | Change::Move { payload, .. } => payload.len().max(KIB),
            _ => KIB,
        }
    }
}
