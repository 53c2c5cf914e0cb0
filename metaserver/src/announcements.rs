//! The uploads that were announced to this replica, in memory only (decision 0060).
//!
//! Owns: the limits on how much is remembered, and for how long.
//! Knows nothing of: permissions, receipts, waiting callers.

use std::collections::{BTreeMap, VecDeque};

use chunk::manifest::ChunkRef;
use env::time::Instant;
use proto::streaming::{ANNOUNCED_CHUNK_COUNT_MAX, RunningUpload};
use types::limits::{ANNOUNCEMENT_LIFETIME, MANIFEST_INLINE_COUNT_MAX};
use types::{Error, Identity, NamespaceId, Result};

use crate::limits::{ANNOUNCED_UPLOAD_COUNT_MAX, NAMESPACE_UPLOAD_COUNT_MAX};

/// A chunk and its offset in the file.
pub type Placed = (u64, ChunkRef);

/// An upload's namespace and id.
type UploadKey = (NamespaceId, u64);

/// All announced uploads, and how many have ever begun.
#[derive(Debug, Default)]
pub struct Announcements(BTreeMap<UploadKey, Entry>, u64);

#[derive(Debug)]
struct Entry {
    upload: RunningUpload,
    uploader: Identity,
    /// How many had begun before it.
    number: u64,
    /// The latest chunks, each with its number. A lost announcement leaves a gap.
    chunks: VecDeque<(u64, Placed)>,
    expires: Instant,
}

impl Announcements {
    /// Adds an upload unless it is known. It displaces the one that has been silent for longest if there are too many.
    pub fn begin(
        &mut self,
        namespace: NamespaceId,
        upload: RunningUpload,
        uploader: &Identity,
        now: Instant,
    ) {
        let key = (namespace, upload.id);
        self.0.retain(|_, entry| entry.expires > now);
        if self.0.contains_key(&key) {
            return;
        }
        let is_crowded = self.running(namespace, now).count() >= NAMESPACE_UPLOAD_COUNT_MAX;
        if is_crowded || self.0.len() >= ANNOUNCED_UPLOAD_COUNT_MAX {
            let rivals = self.0.iter().filter(|((id, _), _)| !is_crowded || *id == namespace);
            let stalest = rivals.min_by_key(|(_, entry)| entry.expires).map(|(key, _)| *key);
            stalest.and_then(|key| self.0.remove(&key));
        }
        let (uploader, expires) = (uploader.clone(), now + ANNOUNCEMENT_LIFETIME);
        self.0.insert(key, Entry { upload, uploader, number: self.1, chunks: VecDeque::new(), expires });
        self.1 += 1;
    }

    /// The number of uploads that have ever begun, and the namespaces of those after the first `count`.
    pub fn begun_after(&self, count: u64) -> (u64, Vec<NamespaceId>) {
        (self.1, self.0.iter().filter(|(_, entry)| entry.number >= count).map(|((id, _), _)| *id).collect())
    }

    /// Adds chunks, numbered from `first` on.
    pub fn extend(
        &mut self,
        key: UploadKey,
        uploader: &Identity,
        (first, chunks): (u64, Vec<Placed>),
        now: Instant,
    ) -> Result<()> {
        let entry = self.0.get_mut(&key).filter(|entry| entry.uploader == *uploader).ok_or_else(ended)?;
        let is_inside =
            |(offset, chunk): &Placed| offset.saturating_add(chunk.size.into()) <= entry.upload.size;
        if !chunks.iter().all(is_inside) {
            return Err(Error::invalid("an announced chunk lies beyond the end of its file"));
        }
        let last = entry.chunks.back().map(|(number, _)| *number);
        entry.chunks.extend((first..u64::MAX).zip(chunks).filter(|(number, _)| Some(*number) > last));
        entry.chunks.drain(..entry.chunks.len().saturating_sub(ANNOUNCED_CHUNK_COUNT_MAX));
        entry.expires = now + ANNOUNCEMENT_LIFETIME;
        Ok(())
    }

    /// Forgets an upload.
    pub fn end(&mut self, key: UploadKey) {
        self.0.remove(&key);
    }

    /// The uploads to a namespace.
    pub fn running(&self, namespace: NamespaceId, now: Instant) -> impl Iterator<Item = &RunningUpload> {
        let entries = self.0.range((namespace, 0)..=(namespace, u64::MAX));
        entries.filter(move |(_, entry)| entry.expires > now).map(|(_, entry)| &entry.upload)
    }

    /// A page of chunks from number `first` on, and the number to continue with.
    pub fn page(&self, key: UploadKey, first: u64, now: Instant) -> Result<(Vec<Placed>, u64)> {
        let chunks = &self.0.get(&key).filter(|entry| entry.expires > now).ok_or_else(ended)?.chunks;
        let start = chunks.partition_point(|(number, _)| *number < first);
        let page = chunks.range(start..).take(MANIFEST_INLINE_COUNT_MAX);
        let next = page.clone().next_back().map_or(first, |(number, _)| number + 1);
        Ok((page.map(|(_, placed)| *placed).collect(), next))
    }
}

fn ended() -> Error {
    Error::not_found("the upload has ended")
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use env::time::{Duration, now};
    use types::{ChunkId, ErrorKind, Path};

    use super::*;

    const NS: NamespaceId = NamespaceId(1);

    fn ann() -> Identity {
        Identity::User("ann".into())
    }

    fn upload(id: u64) -> RunningUpload {
        RunningUpload { id, path: Path::root(), size: 5000 }
    }

    fn bytes(offsets: Range<u64>) -> (u64, Vec<Placed>) {
        (offsets.start, offsets.map(|offset| (offset, ChunkRef { id: ChunkId([0; 32]), size: 1 })).collect())
    }

    #[test]
    fn a_reader_gets_the_latest_chunks_once_despite_repeats_and_gaps() {
        let (mut all, now) = (Announcements::default(), now());
        all.begin(NS, upload(7), &ann(), now);
        for offsets in [0..1000, 0..1000, 1010..1100] {
            all.extend((NS, 7), &ann(), bytes(offsets), now).unwrap();
        }
        let (mut read, mut first) = (Vec::new(), 0);
        while let (page, next) = all.page((NS, 7), first, now).unwrap()
            && !page.is_empty()
        {
            read.extend(page.into_iter().map(|(offset, _)| offset));
            first = next;
        }
        assert_eq!(read, Vec::from_iter((66..1000).chain(1010..1100)));
        let beyond = all.extend((NS, 7), &ann(), bytes(5000..5001), now);
        let foreign = all.extend((NS, 7), &Identity::User("eve".into()), bytes(2000..2001), now);
        assert_eq!(
            [beyond, foreign].map(|it| it.unwrap_err().kind()),
            [ErrorKind::Invalid, ErrorKind::NotFound]
        );
        assert!(all.page((NS, 7), 0, now + ANNOUNCEMENT_LIFETIME).is_err(), "a silent upload has ended");
    }

    #[test]
    fn new_uploads_displace_silent_ones() {
        let (mut all, start) = (Announcements::default(), now());
        for id in 0..20 {
            let now = start + Duration::from_millis(id);
            all.begin(NS, upload(id), &ann(), now);
            all.extend((NS, 0), &ann(), bytes(0..0), now + Duration::from_millis(1)).unwrap();
        }
        let running = Vec::from_iter(all.running(NS, start).map(|upload| upload.id));
        assert_eq!(running, [0, 13, 14, 15, 16, 17, 18, 19]);
        (2..2000).for_each(|id| all.begin(NamespaceId(id), upload(1), &ann(), start));
        assert_eq!(all.0.len(), ANNOUNCED_UPLOAD_COUNT_MAX);
    }
}
