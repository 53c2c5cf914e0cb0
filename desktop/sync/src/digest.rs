//! Computes a local file's content root without contacting the cluster. Blocking.

use std::io;

use bytes::{Bytes, BytesMut};
use chunk::manifest::{ChunkRef, Content, Manifest, TreeBuilder, content_root};
use chunk::split::{SplitRule, Splitter};
use env::File;
use types::ChunkId;
use types::limits::{MANIFEST_INLINE_COUNT_MAX, MIB};

/// The root that the first `size` bytes would get as a new file. A version that was chunked differently has another
/// root, so different roots do not prove different content.
pub fn digest(file: &dyn File, size: u64) -> io::Result<ChunkId> {
    let rule = SplitRule::for_size(size);
    let (mut splitter, mut chunks, mut offset) = (Splitter::new(rule), Vec::new(), 0);
    while offset < size {
        let count = (size - offset).min(MIB as u64) as usize;
        splitter.push_with(count, |buffer| file.read_append_exact(buffer, count, offset))?;
        offset += count as u64;
        if offset == size {
            splitter.finish();
        }
        while let Some(bytes) = splitter.next_chunk() {
            chunks.push(ChunkRef { id: chunk::chunk_id(&bytes), size: bytes.len() as u32 });
        }
    }
    let content = if chunks.len() <= MANIFEST_INLINE_COUNT_MAX {
        Content::Chunks(chunks)
    } else {
        let mut tree = TreeBuilder::new();
        chunks.into_iter().for_each(|chunk| tree.push(chunk));
        tree.finish()
    };
    Ok(content_root(&Manifest { size, rule: rule.id, content }))
}

/// The first `size` bytes of a file.
pub fn read_whole(file: &dyn File, size: u64) -> io::Result<Bytes> {
    let mut bytes = BytesMut::new();
    file.read_append_exact(&mut bytes, size as usize, 0)?;
    Ok(bytes.freeze())
}
