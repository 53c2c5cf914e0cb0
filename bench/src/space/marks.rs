//! A synthetic marking benchmark. Rows are generated on demand, so there can be more than fit on a disk; the
//! scanning, decoding and marking code is real.

use std::ops::ControlFlow;

use bytes::Bytes;
use chunk::filter::{BloomFilter, MembershipFilter};
use chunk::manifest::{ChunkRef, Content, Manifest};
use kv::{Durability, Kv, MemKv, Order, Overlay, Read, Visit};
use proto::command::{NamespaceCommand, Stamped};
use proto::namespace::{Attributes, Expect, Mode, NewContent, Op, WriteNamespace};
use proto::seal::ClusterSecret;
use tree::Replica;
use tree::namespace::{NamespaceMachine, list_references};
use types::limits::{GC_FALSE_MARK_RATE, GC_ROW_COUNT};
use types::{
    ChunkId, Error, GcEpoch, Generation, Millis, NamespaceId, NamespaceName, PartitionId, Path, RequestId,
    Result, Scope, TenantId,
};

use crate::context::{Bench, log_progress};
use crate::figure::Figure;
use crate::usage;

/// The chunk id in the template row, from which all other rows are derived.
const TEMPLATE_CHUNK: ChunkId = ChunkId([0xab; 32]);
/// The version table's tag within a slot, and the length of its keys (docs/internals/formats/metadata-rows.md).
const TABLE: u8 = b'v';
const KEY_SIZE: usize = 17;
/// Slots per partition in a cluster with a few partitions.
const SLOTS: u64 = 1024;

/// Generated version rows, each with a distinct chunk.
struct GeneratedRows {
    count: u64,
    /// The template row, and the offset of its chunk id.
    template: Bytes,
    at: usize,
}

/// Marks as many rows as the plan says.
pub async fn measure(bench: &Bench) -> Result<Vec<Figure>> {
    let count = bench.plan.mark_count;
    log_progress(format_args!("space: marking {count} rows"));
    let (template, at) = template()?;
    let disk = bench.env.disk.clone();
    env::task::blocking(move || {
        let memory = || usage::memory(&*disk, &[std::process::id()]);
        let rows = GeneratedRows { count, template, at };
        let before = memory();
        let started = env::time::now();
        let mut marks = BloomFilter::with_rate(count + count / 8, GC_FALSE_MARK_RATE, &[7; 32])?;
        let (mut found, mut from) = (0, Some(Vec::new()));
        while let Some(next) = from {
            let page = list_references(&rows, &next, GC_ROW_COUNT)?;
            page.chunks.iter().for_each(|chunk| marks.insert(chunk));
            found += page.chunks.len() as u64;
            from = page.next;
        }
        let rate = count as f64 / started.elapsed().as_secs_f64();
        let used_mb = memory().saturating_sub(before) as f64 / 1e6;
        if found != count {
            return Err(Error::internal(format!("{found} references in {count} rows")));
        }
        let millions = count as f64 / 1e6;
        Ok(vec![
            Figure::new(format!("marking {millions} million rows"), "rows/s", vec![rate]),
            Figure::new("memory used", "MB", vec![used_mb]),
        ])
    })
    .await
}

/// A row as a partition writes it, and the offset of its chunk id.
fn template() -> Result<(Bytes, usize)> {
    let (kv, replica) = (MemKv::new(0), Replica::new(PartitionId(1), NamespaceMachine::default()));
    let mut index = 0;
    let mut apply = |command: NamespaceCommand| -> Result<Bytes> {
        index += 1;
        let mut overlay = Overlay::new(&kv);
        let logged = Stamped { time: Millis(1), command }.encode();
        let answer = replica.apply(&mut overlay, index, &logged).map_err(tree::Halt::into_error)?;
        kv.write(overlay.into_batch(), Durability::Buffered)?;
        Ok(answer)
    };
    let create = NamespaceCommand::Create {
        name: NamespaceName::parse("bench")?,
        owner: "user/ann".into(),
        tenant: TenantId::FIRST,
    };
    let namespace: NamespaceId = tree::decode_answer(&apply(create)?)?;
    let receipt = ClusterSecret::first([0; 32]).receipt(
        &TEMPLATE_CHUNK.within(Scope::FIRST),
        Generation(0),
        GcEpoch(0),
        10_000,
    );
    let content = Content::Chunks(vec![ChunkRef { id: TEMPLATE_CHUNK, size: 10_000 }]);
    let manifest = Manifest { size: 10_000, content, ..Manifest::inline(Bytes::new()) };
    let content = NewContent::File { manifest, receipts: vec![receipt] };
    let (path, expect, attributes) = (Path::parse("/file")?, Expect::Absent, Attributes::default());
    let ops = vec![Op::CommitVersion { path, expect, content, attributes }];
    let write = WriteNamespace { namespace, request: RequestId([1; 16]), mode: Mode::Atomic, ops };
    apply(NamespaceCommand::Write { author: "user/ann".into(), write })?;
    let mut template = None;
    kv.scan(b"", b"", Order::Forward, &mut |key, value| {
        let at = value.windows(32).position(|window| window == TEMPLATE_CHUNK.0);
        if key.len() == KEY_SIZE
            && key[2] == TABLE
            && let Some(at) = at
        {
            template = Some((Bytes::copy_from_slice(value), at));
        }
        ControlFlow::Continue(())
    })?;
    template.ok_or_else(|| Error::internal("no version row contains the chunk id"))
}

impl GeneratedRows {
    fn per_slot(&self) -> u64 {
        self.count.div_ceil(SLOTS)
    }

    /// The first row whose key is not smaller.
    fn first(&self, key: &[u8]) -> u64 {
        let mut low = 0;
        let mut high = self.count;
        while low < high {
            let middle = low + (high - low) / 2;
            if self.key(middle)[..] < *key { low = middle + 1 } else { high = middle }
        }
        low
    }

    fn key(&self, row: u64) -> [u8; KEY_SIZE] {
        let mut key = [0; KEY_SIZE];
        key[..2].copy_from_slice(&((row / self.per_slot()) as u16).to_be_bytes());
        key[2] = TABLE;
        key[3..9].copy_from_slice(&(row % self.per_slot() + 1).to_be_bytes()[2..]);
        key[9..].copy_from_slice(&(!1u64).to_be_bytes());
        key
    }
}

impl Read for GeneratedRows {
    fn get(&self, _: &[u8]) -> Result<Option<Bytes>> {
        Err(Error::internal("marking only scans, so point reads are unsupported"))
    }

    fn scan(&self, start: &[u8], end: &[u8], _: Order, visit: &mut Visit<'_>) -> Result<()> {
        let mut value = self.template.to_vec();
        for row in self.first(start)..self.count {
            let key = self.key(row);
            if !end.is_empty() && key[..] >= *end {
                break;
            }
            // Scatter the ids like hashes, in a few instructions.
            let id = (row + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
            for (part, shift) in value[self.at..self.at + 32].as_chunks_mut::<8>().0.iter_mut().zip(0..) {
                *part = id.rotate_left(shift * 16).to_le_bytes();
            }
            if visit(&key, &value).is_break() {
                break;
            }
        }
        Ok(())
    }
}
