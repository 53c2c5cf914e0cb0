//! Counts the chunks that each sender has stored and not committed, and bounds them by the quota (decision 0090). Pure.
//!
//! A chunk counts once, however often it is sent, and only its own commit takes it off the count.

use std::collections::BTreeMap;

use proto::quotas::{QuotaHolder, UploadedChunk};
use types::{ChunkId, Error, ErrorCode, NamespaceId, Result, VersionId, reason};

use crate::limits::{
    UNCOMMITTED_ALLOWANCE, UNCOMMITTED_CHUNK_COUNT_MAX, UNCOMMITTED_CHUNK_SIZE_MIN, UNCOMMITTED_MS,
    UNCOMMITTED_QUOTA_COUNT, UNCOMMITTED_SWEEP_MS,
};

/// An upload in parts, and the number of one.
type PartKey = (NamespaceId, VersionId, u32);

/// What a committed change does with the chunks that it lists directly.
#[derive(Clone, Debug)]
pub enum Settlement {
    /// A version has them, so a quota or the bound on history counts them.
    Stored(Vec<ChunkId>),
    /// They are a part of an upload, which can still be dropped without a trace.
    Part(PartKey, Vec<ChunkId>),
    /// These parts have become an object.
    Joined(Vec<PartKey>),
}

/// One sender's chunks under one quota.
#[derive(Debug, Default)]
struct Tally {
    bytes: u64,
    /// The bytes of each, with those below a manifest node, and when it was last sent.
    chunks: BTreeMap<ChunkId, (u64, u64)>,
    parts: BTreeMap<PartKey, Vec<ChunkId>>,
}

/// The uncommitted chunks of the partitions that a node leads.
#[derive(Debug, Default)]
pub struct UncommittedChunks {
    tallies: BTreeMap<QuotaHolder, BTreeMap<String, Tally>>,
    swept_ms: u64,
}

fn cost_of(chunk: &UploadedChunk) -> u64 {
    u64::from(chunk.size).max(UNCOMMITTED_CHUNK_SIZE_MIN)
}

impl Tally {
    fn room(&self, quota: u64) -> u64 {
        let bound = quota.saturating_mul(UNCOMMITTED_QUOTA_COUNT).saturating_add(UNCOMMITTED_ALLOWANCE);
        if self.chunks.len() < UNCOMMITTED_CHUNK_COUNT_MAX { bound.saturating_sub(self.bytes) } else { 0 }
    }

    fn admits(&self, chunk: &UploadedChunk, quota: u64) -> bool {
        self.chunks.contains_key(&chunk.id) || cost_of(chunk) <= self.room(quota)
    }

    fn take(&mut self, ids: &[ChunkId]) -> u64 {
        let bytes: u64 = ids.iter().filter_map(|id| self.chunks.remove(id)).map(|(bytes, _)| bytes).sum();
        self.bytes -= bytes;
        bytes
    }

    /// A manifest node takes over its children, since a commit names only the root.
    fn add(&mut self, chunk: &UploadedChunk, now_ms: u64) {
        let before = self.take(&[chunk.id]);
        let bytes = before.max(cost_of(chunk) + self.take(&chunk.children));
        self.chunks.insert(chunk.id, (bytes, now_ms));
        self.bytes += bytes;
    }

    fn settle(&mut self, settlement: &Settlement) {
        match settlement {
            Settlement::Stored(ids) => {
                self.take(ids);
            }
            Settlement::Part(key, ids) if ids.iter().any(|id| self.chunks.contains_key(id)) => {
                self.parts.insert(*key, ids.clone());
            }
            Settlement::Part(key, _) => {
                self.parts.remove(key);
            }
            Settlement::Joined(keys) => {
                for key in keys {
                    let ids = self.parts.remove(key).unwrap_or_default();
                    self.take(&ids);
                }
            }
        }
    }

    fn expire(&mut self, now_ms: u64) {
        self.chunks.retain(|_, (_, sent_ms)| now_ms.saturating_sub(*sent_ms) < UNCOMMITTED_MS);
        self.bytes = self.chunks.values().map(|(bytes, _)| bytes).sum();
        self.parts.retain(|_, ids| ids.iter().any(|id| self.chunks.contains_key(id)));
    }
}

impl UncommittedChunks {
    /// Counts a chunk under all of these quotas, or refuses it as a quota does. Returns the bytes that may follow it.
    pub fn admit(
        &mut self,
        quotas: &[(QuotaHolder, u64)],
        sender: &str,
        chunk: &UploadedChunk,
        now_ms: u64,
    ) -> Result<Option<u64>> {
        self.sweep(now_ms);
        let tally_of = |holder: &QuotaHolder| self.tallies.get(holder).and_then(|all| all.get(sender));
        if quotas.iter().any(|(holder, quota)| tally_of(holder).is_some_and(|it| !it.admits(chunk, *quota))) {
            let message = "more uploads were begun and not finished in the last day than the quota allows: try again \
                           tomorrow, or ask an administrator to raise the quota";
            return Err(Error::conflict(message)
                .because(reason::too_much_unfinished())
                .with_code(ErrorCode::NoRoom));
        }
        let mut rooms = Vec::new();
        for (holder, quota) in quotas {
            let tally = self.tallies.entry(holder.clone()).or_default().entry(sender.to_owned()).or_default();
            tally.add(chunk, now_ms);
            rooms.push(tally.room(*quota));
        }
        Ok(rooms.into_iter().min())
    }

    /// Notes what was committed under a quota, whoever has sent it.
    pub fn settle(&mut self, holder: &QuotaHolder, settlements: &[Settlement]) {
        let Some(senders) = self.tallies.get_mut(holder) else { return };
        senders.retain(|_, tally| {
            settlements.iter().for_each(|settlement| tally.settle(settlement));
            !tally.chunks.is_empty()
        });
    }

    fn sweep(&mut self, now_ms: u64) {
        if now_ms.saturating_sub(self.swept_ms) < UNCOMMITTED_SWEEP_MS {
            return;
        }
        self.swept_ms = now_ms;
        self.tallies.retain(|_, senders| {
            senders.retain(|_, tally| {
                tally.expire(now_ms);
                !tally.chunks.is_empty()
            });
            !senders.is_empty()
        });
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use types::limits::MIB;

    use super::*;

    const FOLDER: NamespaceId = NamespaceId(1);
    const HOLDER: QuotaHolder = QuotaHolder::Folder(FOLDER);
    const QUOTA: u64 = 10 * MIB as u64;
    /// The bound, in chunks of a mebibyte.
    const COUNT: u8 = 84;

    fn ids(numbers: Range<u8>) -> Vec<ChunkId> {
        numbers.map(|number| ChunkId([number; 32])).collect()
    }

    /// Returns how many are admitted.
    fn send(all: &mut UncommittedChunks, sender: &str, numbers: Range<u8>, now_ms: u64) -> u8 {
        let chunk = |id| UploadedChunk { id, size: MIB as u32, children: Vec::new() };
        let is_admitted = |id: &ChunkId| all.admit(&[(HOLDER, QUOTA)], sender, &chunk(*id), now_ms).is_ok();
        ids(numbers).into_iter().filter(is_admitted).count() as u8
    }

    fn counted(all: &UncommittedChunks) -> u64 {
        all.tallies[&HOLDER].values().map(|tally| tally.bytes).sum::<u64>() / MIB as u64
    }

    #[test]
    fn dropped_uploads_stop_their_sender_for_a_day() {
        let mut all = UncommittedChunks::default();
        assert_eq!(send(&mut all, "links", 0..200, 0), COUNT);
        let chunk = UploadedChunk { id: ChunkId([255; 32]), size: 1, children: Vec::new() };
        let refusal = all.admit(&[(HOLDER, QUOTA)], "links", &chunk, 0).unwrap_err();
        assert_eq!(refusal.code(), Some(ErrorCode::NoRoom));
        assert_eq!(all.admit(&[], "links", &chunk, 0), Ok(None), "nothing counts without a quota");
        assert_eq!(send(&mut all, "user/ann", 200..210, 0), 10, "others go on");
        assert_eq!(send(&mut all, "links", 100..101, UNCOMMITTED_MS - UNCOMMITTED_SWEEP_MS), 0);
        assert_eq!(send(&mut all, "links", 100..200, UNCOMMITTED_MS), COUNT);
    }

    #[test]
    fn only_its_own_commit_takes_a_chunk_off_the_count() {
        let mut all = UncommittedChunks::default();
        for _ in 0..20 {
            assert_eq!(send(&mut all, "user/ann", 0..20, 0), 20, "a retry costs nothing");
        }
        for _ in 0..2 {
            all.settle(&HOLDER, &[Settlement::Stored(ids(0..5))]);
            assert_eq!(counted(&all), 15);
        }
        all.settle(&QuotaHolder::Folder(NamespaceId(2)), &[Settlement::Stored(ids(0..20))]);
        assert_eq!(counted(&all), 15);
    }

    #[test]
    fn a_manifest_node_stands_for_its_children() {
        let mut all = UncommittedChunks::default();
        let node = UploadedChunk { id: ChunkId([255; 32]), size: 100, children: ids(0..10) };
        for _ in 0..3 {
            send(&mut all, "user/ann", 0..12, 0);
            all.admit(&[(HOLDER, QUOTA)], "user/ann", &node, 0).unwrap();
            assert_eq!(counted(&all), 12);
        }
        all.settle(&HOLDER, &[Settlement::Stored(vec![node.id])]);
        assert_eq!(counted(&all), 2);
    }

    #[test]
    fn parts_count_until_they_are_in_an_object() {
        let mut all = UncommittedChunks::default();
        let key = |number| (FOLDER, VersionId(7), number);
        send(&mut all, "user/ann", 0..10, 0);
        let parts = [(1, 0..1), (1, 1..3), (2, 3..6), (2, 0..0), (3, 6..10)];
        all.settle(&HOLDER, &parts.map(|(number, chunks)| Settlement::Part(key(number), ids(chunks))));
        assert_eq!(counted(&all), 10);
        all.settle(&HOLDER, &[Settlement::Joined(vec![key(1), key(2)])]);
        assert_eq!(counted(&all), 8, "replaced and unused parts stay");
    }
}
