//! Tracks a file's chunks during an upload.

use chunk::manifest::ChunkRef;
use proto::seal::Receipt;
use types::ChunkId;
use types::limits::CHUNK_SIZE_MAX;

/// The chunks so far, in file order. The first `receipts.len()` of them are stored.
#[derive(Default)]
pub(super) struct ChunkList {
    chunks: Vec<ChunkRef>,
    receipts: Vec<Receipt>,
    ended: bool,
}

impl ChunkList {
    /// Appends a chunk. Returns false if it equals the previous one, whose receipt it then shares.
    pub(super) fn cut(&mut self, chunk: ChunkRef) -> bool {
        assert!(!self.ended, "chunk {} was cut after the end of the file", chunk.id);
        assert!(
            (1..=CHUNK_SIZE_MAX).contains(&(chunk.size as usize)),
            "chunk {} was cut to {} bytes",
            chunk.id,
            chunk.size
        );
        let is_new = self.chunks.last() != Some(&chunk);
        self.chunks.push(chunk);
        if !is_new {
            self.repeat();
        }
        is_new
    }

    /// Copies the last receipt to the identical chunks that follow.
    fn repeat(&mut self) {
        let Some(receipt) = self.receipts.last().copied() else { return };
        let stored = self.chunks[self.receipts.len() - 1];
        while self.chunks.get(self.receipts.len()) == Some(&stored) {
            self.receipts.push(receipt);
        }
    }

    /// Marks the end of the file.
    pub(super) fn end(&mut self) {
        assert!(!self.ended, "a file ends once");
        self.ended = true;
    }

    /// Records the receipt of the first chunk that lacks one.
    pub(super) fn stored(&mut self, id: ChunkId, receipt: Receipt) {
        let next = self.chunks.get(self.receipts.len());
        assert!(next.is_some_and(|chunk| chunk.id == id), "unexpected receipt for chunk {id}");
        self.receipts.push(receipt);
        self.repeat();
    }

    /// The whole file has been read and stored.
    pub(super) fn is_complete(&self) -> bool {
        self.ended && self.receipts.len() == self.chunks.len()
    }

    /// Total size of all chunks in bytes.
    pub(super) fn size(&self) -> u64 {
        self.chunks.iter().map(|chunk| u64::from(chunk.size)).sum()
    }

    /// Returns the chunks and their receipts as parallel lists.
    pub(super) fn into_parts(self) -> (Vec<ChunkRef>, Vec<Receipt>) {
        assert!(self.is_complete(), "a chunk without a receipt is not part of any version");
        (self.chunks, self.receipts)
    }
}
