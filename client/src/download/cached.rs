//! A node's own front ends read runs of chunks from its page cache (decision 0058).

use std::ops::Range;

use bytes::Bytes;
use env::budget::Loan;
use net::Request;
use proto::block::GetCached;
use types::limits::CHUNK_ATTEMPT_TIMEOUT;

use super::Download;
use super::layout::{PartRead, ReadStep};
use crate::limits::CACHED_RUN_SIZE_MAX;

/// Bytes that count against the memory budget until they are sent.
struct Loaned {
    bytes: Bytes,
    _loan: Loan,
}

impl AsRef<[u8]> for Loaned {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Download {
    /// The first bytes of a range, if this process has them in memory. An ordinary read reports any failure.
    pub(super) async fn read_cached(&self, range: Range<u64>) -> Option<Bytes> {
        let cluster = &self.blocks.cluster;
        let (node, run) = (cluster.dial.own_node()?, self.first_run(range));
        let (first, _loan) = (run.first()?, env::budget::borrow(run.iter().map(|part| part.size).sum())?);
        let chunks = GetCached(run.iter().map(|part| (part.chunk, part.ticket)).collect());
        let reply =
            cluster.call_node(node, Request::of(&chunks, Bytes::new()), CHUNK_ATTEMPT_TIMEOUT).await.ok()?;
        let sizes = reply.answer::<GetCached>().ok()?;
        let read = run.iter().zip(sizes).take_while(|(part, size)| part.size == *size as usize);
        let count: usize = read.map(|(part, _)| part.needed.len()).sum();
        let needed = first.needed.start..first.needed.start + count;
        (count > 0).then(|| Bytes::from_owner(Loaned { bytes: reply.body.slice(needed), _loan }))
    }

    /// The first steps of a range, while they read whole chunks.
    fn first_run(&self, range: Range<u64>) -> Vec<PartRead> {
        let mut size = 0;
        let whole = |step| match step {
            ReadStep::Fetch(part) if part.excerpt().is_none() && size < CACHED_RUN_SIZE_MAX => {
                size += part.size;
                Some(part)
            }
            _ => None,
        };
        self.layout.read(range).map_while(whole).collect()
    }
}
