//! Sequential shard reads on one disk, cached and uncached, compared with pread of as many bytes from the
//! same file.

use std::path::Path;
use std::sync::Arc;

use bytes::BytesMut;
use env::{File, OpenMode};
use segments::{DiskStore, Purpose};
use types::Result;
use types::limits::{KIB, MIB};

use super::own_disk::{META, OwnDisk, key};
use super::segment_files;
use super::table::{Row, Section};
use crate::context::{Bench, log_progress};
use crate::data::noise;
use crate::figure::median;
use crate::percentiles::Percentiles;

/// Records begin here.
const HEADER_SIZE: u64 = 4096;
/// Reads step by this prime, so that read-ahead cannot predict them.
const STRIDE: usize = 7919;

/// A read pattern.
#[derive(Clone, Copy)]
struct ReadKind {
    shard_size: usize,
    wanted: usize,
}

const KINDS: [ReadKind; 4] = [
    ReadKind { shard_size: 4 * KIB, wanted: 4 * KIB },
    ReadKind { shard_size: 64 * KIB, wanted: 64 * KIB },
    ReadKind { shard_size: MIB, wanted: MIB },
    ReadKind { shard_size: MIB, wanted: 4 * KIB },
];

/// The cache state before a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CacheState {
    /// In the page cache.
    Warm,
    /// On the disk only.
    Cold,
}

/// Read results.
pub struct Read {
    /// A row for each read pattern and cache state.
    pub section: Section,
    /// Throughput of uncached 1 MiB preads, in MB/s.
    pub limit: f64,
}

/// Measures all kinds.
pub async fn measure(bench: &Bench) -> Result<Read> {
    let (mut rows, mut limit) = (Vec::new(), 0.0);
    for kind in KINDS {
        log_progress(format_args!("blocks: read {}", kind.describe()));
        let disk = OwnDisk::at(&bench.env, &bench.scratch.join("reads"));
        let store = disk.open().await?;
        let count = (bench.plan.block.read_size / kind.shard_size).clamp(2, bench.plan.block.read_count_max);
        fill(&store, kind.shard_size, count).await?;
        for cache_state in [CacheState::Cold, CacheState::Warm] {
            let (ours, plain) = compare(bench, &disk, &store, kind, count, cache_state).await?;
            if kind.wanted == MIB && cache_state == CacheState::Cold {
                limit = MIB as f64 / median(&plain);
            }
            let what = format!(
                "{}, {}",
                kind.describe(),
                if cache_state == CacheState::Warm { "warm" } else { "cold" }
            );
            rows.push(Row::new(what, "µs", ours).baseline(plain));
        }
        drop(store);
        disk.remove()?;
    }
    let title = "Read from one disk, one at a time, p50".to_owned();
    Ok(Read { section: Section { title, baseline: "pread".to_owned(), rows }, limit })
}

impl ReadKind {
    fn describe(self) -> String {
        let size = |bytes: usize| match bytes {
            MIB.. => format!("{} MiB", bytes / MIB),
            _ => format!("{} KiB", bytes / KIB),
        };
        match self.wanted == self.shard_size {
            true => format!("a shard of {}", size(self.wanted)),
            false => format!("{} of a shard of {}", size(self.wanted), size(self.shard_size)),
        }
    }
}

async fn fill(store: &DiskStore, size: usize, count: usize) -> Result<()> {
    let noise = noise("read probe", size);
    let put = |n| store.put_shard(key(n as u64), META, noise.clone(), None, Purpose::Store);
    for n in 0..count {
        put(n).await?;
    }
    Ok(())
}

/// Median microseconds of our reads and of pread, per run. They alternate, so noise affects both.
async fn compare(
    bench: &Bench,
    disk: &OwnDisk,
    store: &Arc<DiskStore>,
    kind: ReadKind,
    count: usize,
    cache_state: CacheState,
) -> Result<(Vec<f64>, Vec<f64>)> {
    let (mut ours, mut plain) = (Vec::new(), Vec::new());
    let segment = disk.segment()?;
    let file = bench.env.disk.open(&segment, OpenMode::Read)?;
    let record = (file.len()? - HEADER_SIZE) / count as u64;
    for _ in 0..bench.plan.runs {
        prepare(bench, disk.root(), &segment, cache_state).await?;
        let mut took = [Vec::new(), Vec::new()];
        for (turn, n) in order(count).enumerate() {
            let micros = match turn % 2 {
                0 => read(store, kind, n).await?,
                _ => {
                    let file = file.clone();
                    env::task::blocking(move || read_baseline(&*file, kind, HEADER_SIZE + n as u64 * record))
                        .await?
                }
            };
            took[turn % 2].push(micros);
        }
        let [ours_took, plain_took] = took;
        ours.push(Percentiles::of(ours_took).p50);
        plain.push(Percentiles::of(plain_took).p50);
    }
    Ok((ours, plain))
}

async fn prepare(bench: &Bench, root: &Path, segment: &Path, cache_state: CacheState) -> Result<()> {
    let (disk, root, segment) = (bench.env.disk.clone(), root.to_owned(), segment.to_owned());
    let work = move || match cache_state {
        CacheState::Cold => segment_files::uncache(&*disk, &root),
        CacheState::Warm => Ok(disk.read(&segment).map(drop)?),
    };
    env::task::blocking(work).await
}

async fn read(store: &DiskStore, kind: ReadKind, n: usize) -> Result<f64> {
    let range = (kind.wanted < kind.shard_size).then(|| middle(kind)..middle(kind) + kind.wanted as u32);
    let key = key(n as u64);
    let start = env::time::now();
    let found = store.get_shard(key.chunk, Some(key.slot), Some(key.generation), range).await?;
    let micros = start.elapsed().as_secs_f64() * 1e6;
    check(&found.bytes, kind);
    Ok(micros)
}

/// Reads from the record at `offset`.
fn read_baseline(file: &dyn File, kind: ReadKind, offset: u64) -> Result<f64> {
    let offset = offset + if kind.wanted < kind.shard_size { middle(kind).into() } else { 0 };
    let mut bytes = BytesMut::new();
    let start = env::time::now();
    file.read_append_exact(&mut bytes, kind.wanted, offset)?;
    let micros = start.elapsed().as_secs_f64() * 1e6;
    check(&bytes, kind);
    Ok(micros)
}

fn check(bytes: &[u8], kind: ReadKind) {
    assert_eq!(bytes.len(), kind.wanted, "the read must return the requested length");
}

/// The offset at which a partial read of a shard begins.
fn middle(kind: ReadKind) -> u32 {
    (kind.shard_size / 2) as u32
}

/// A permutation of the numbers below `count`.
fn order(count: usize) -> impl Iterator<Item = usize> {
    assert!(!count.is_multiple_of(STRIDE), "the order would repeat numbers");
    (0..count).map(move |n| n * STRIDE % count)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn everything_is_read_once() {
        for count in [1, 4, 256, 2000] {
            let mut all: Vec<usize> = order(count).collect();
            all.sort_unstable();
            assert!(all.into_iter().eq(0..count));
        }
    }

    #[test]
    fn kinds_have_names() {
        let names: Vec<String> = KINDS.map(ReadKind::describe).to_vec();
        assert_eq!(
            names,
            ["a shard of 4 KiB", "a shard of 64 KiB", "a shard of 1 MiB", "4 KiB of a shard of 1 MiB"]
        );
    }
}
