//! What is written to the log of an index partition. Its variants are append-only.

use serde::{Deserialize, Serialize};
use types::{ChunkKey, Epoch, GcEpoch, Generation, Possession};

use crate::gc::Verdict;
use crate::growth::SplitCommand;
use crate::index::{Amendment, Exception, SentChunk, SentMark, StoredChunk};

/// Commands of an index partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum IndexCommand {
    /// Registers durable chunks.
    Register {
        /// Epoch of the map against which the exceptions were determined.
        epoch: Epoch,
        /// The chunks, each with its exceptions.
        chunks: Vec<(StoredChunk, Vec<Exception>)>,
    },
    /// Chunks that are about to be referenced.
    Pin(Vec<(ChunkKey, Possession)>),
    /// Rejects further registrations based on older maps.
    Fence(Epoch),
    /// Applies corrections that nodes report about chunks.
    Amend(Vec<Amendment>),
    /// Starts this GC epoch, in which chunks are touched from now on. Level 5.
    Advance(GcEpoch),
    /// Applies a GC cycle's verdicts on chunks. Level 5.
    Judge {
        /// The cycle id.
        cycle: GcEpoch,
        /// At most `BATCH_OP_COUNT_MAX`.
        verdicts: Vec<Verdict>,
    },
    /// A step of a split. Level 15.
    Split(SplitCommand),
    /// Gives a chunk the shards of another profile. Level 15.
    Recode {
        /// Epoch of the map against which the exceptions were determined.
        epoch: Epoch,
        /// The generation to replace.
        from: Generation,
        /// The new shards, and their exceptions.
        to: (StoredChunk, Vec<Exception>),
    },
    /// Like `Register`, and records who has sent the chunks. Level 17.
    RegisterSent {
        /// Epoch of the map against which the exceptions were determined.
        epoch: Epoch,
        /// The chunks, each with its exceptions.
        chunks: Vec<(StoredChunk, Vec<Exception>)>,
        /// One for each chunk.
        marks: Vec<Option<SentMark>>,
    },
    /// Like `Pin`, and records who has sent the chunks. Level 17.
    PinSent(Vec<SentChunk>),
    /// Deletes those of these marks that have expired. Level 17.
    ForgetSent(Vec<SentMark>),
}
