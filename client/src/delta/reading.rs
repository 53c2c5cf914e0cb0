//! Reads and verifies chunks of local files, which other programs may change at any time.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use chunk::manifest::ChunkRef;
use env::File;
use futures::stream::{self, StreamExt};
use types::{Error, Result};

use super::context::TransferContext;
use crate::download::is_zeros;
use crate::limits::VERIFY_CHUNK_COUNT_MAX;
use crate::upload::unreadable;

/// The error for a file that no longer has the bytes that are being stored.
pub(super) fn changed() -> Error {
    Error::conflict("the file changed while it was read: store it again")
}

/// Reads `size` bytes; `None` if the file ends first. Blocking.
pub(super) fn read_exact(file: &dyn File, offset: u64, size: usize) -> io::Result<Option<Bytes>> {
    match file.read_bytes(size, offset) {
        Err(e) if e.kind() == io::ErrorKind::UnexpectedEof => Ok(None),
        read => read.map(Some),
    }
}

/// The chunk's bytes, if the file has them at `offset`. Blocking.
pub(super) fn read_chunk(file: &dyn File, chunk: ChunkRef, offset: u64) -> io::Result<Option<Bytes>> {
    Ok(read_exact(file, offset, chunk.size as usize)?.filter(|bytes| chunk::chunk_id(bytes) == chunk.id))
}

/// Whether the file has no data in these bytes: they are a hole, or lie past its end. Blocking.
pub(super) fn is_blank(file: &dyn File, offset: u64, size: u32) -> io::Result<bool> {
    Ok(file.next_data(offset)?.is_none_or(|data| data.start >= offset + u64::from(size)))
}

fn has_chunk(file: &dyn File, chunk: ChunkRef, offset: u64) -> io::Result<bool> {
    if is_zeros(&chunk.id, chunk.size as usize) && is_blank(file, offset, chunk.size)? {
        return Ok(file.len()? >= offset + u64::from(chunk.size));
    }
    Ok(read_chunk(file, chunk, offset)?.is_some())
}

/// How many of the chunks the file has at their offsets, up to the first that it lacks. Hashes on several cores.
pub(super) async fn count_present(
    context: &TransferContext,
    file: &Arc<dyn File>,
    chunks: impl Iterator<Item = (ChunkRef, u64)> + Send,
) -> Result<usize> {
    let check = |(chunk, offset): (ChunkRef, u64)| async move {
        let (_permit, file) = (context.local_window.take(chunk.size).await, file.clone());
        env::task::blocking(move || has_chunk(&*file, chunk, offset).map_err(unreadable)).await
    };
    let mut checks = stream::iter(chunks).map(check).buffered(VERIFY_CHUNK_COUNT_MAX).boxed();
    let mut count = 0;
    while checks.next().await.transpose()? == Some(true) {
        count += 1;
    }
    Ok(count)
}
