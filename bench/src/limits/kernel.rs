//! Per-byte CPU costs, measured in one thread's CPU time.

use bytes::Bytes;
use chunk::compress::{Stored, compress};
use chunk::erasure::{Stripe, self_test};
use chunk::sealed::SealKey;
use chunk::split::{SplitRule, Splitter};
use types::limits::{GIB, MIB};
use types::{ChunkId, KeyId, Profile, Result, TenantId};

use crate::context::Bench;
use crate::data::noise;
use crate::figure::Figure;

const FIXED_ID: ChunkId = ChunkId([0; 32]);

/// A step that costs CPU time per byte.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kernel {
    /// Finding chunk boundaries.
    Split,
    /// Hashing a chunk with BLAKE3.
    Hash,
    /// Detecting that a chunk is incompressible.
    Compress,
    /// Encrypting a chunk with AES-256-GCM, including key derivation.
    Seal,
    /// Decrypting a chunk.
    Open,
    /// Reed-Solomon.
    Encode,
    /// Checksumming shards.
    Crc,
    /// Writing to the file system.
    Disk,
    /// QUIC, both ends.
    Quic,
    /// TLS on TCP, both ends.
    Tcp,
}

/// Single-core throughput.
pub struct CpuLimits {
    /// Throughput of chunking, hashing and encoding in sequence, in MB/s.
    pub chain: Figure,
    /// CPU seconds per GB for each step.
    pub steps: Vec<(Kernel, Figure)>,
}

/// Measures all steps on incompressible data, chunked like a 1 GiB file.
pub async fn measure(bench: &Bench) -> Result<CpuLimits> {
    let (runs, size) = (bench.plan.runs, bench.plan.kernel_size);
    env::task::blocking(move || measure_on_this_thread(runs, size)).await
}

fn measure_on_this_thread(runs: usize, size: usize) -> Result<CpuLimits> {
    let bytes = noise("kernel probe", size);
    let mut chunks = Vec::new();
    split(&bytes, |chunk| chunks.push(chunk));
    let key = SealKey { tenant: TenantId::FIRST, id: KeyId(1), secret: [7; 32] };
    let sealed: Vec<Bytes> = chunks.iter().map(|chunk| seal(&key, chunk)).collect();
    let stripe = Stripe::new(Profile { k: 4, m: 2 }, self_test()?)?;
    let encode = |chunk: &Bytes| consume(stripe.encode(chunk));
    let seconds_per_gb = |work: &dyn Fn()| -> Vec<f64> {
        let measured = (0..runs).map(|_| {
            let start = env::process::cpu_seconds_of_thread();
            work();
            (env::process::cpu_seconds_of_thread() - start) / (size as f64 / 1e9)
        });
        measured.collect()
    };
    let each = |work: &dyn Fn(&Bytes)| seconds_per_gb(&|| chunks.iter().for_each(work));
    let chain = seconds_per_gb(&|| {
        split(&bytes, |chunk| {
            consume(chunk::chunk_id(&chunk));
            encode(&chunk);
        });
    });
    let rates = chain.iter().map(|seconds| 1000.0 / seconds).collect();
    let step = |kernel, what, samples| (kernel, Figure::new(what, "s/GB", samples));
    Ok(CpuLimits {
        chain: Figure::new("split + hash + encode, one core", "MB/s", rates),
        steps: vec![
            step(Kernel::Split, "split", seconds_per_gb(&|| split(&bytes, consume))),
            step(Kernel::Hash, "hash (BLAKE3)", each(&|chunk| consume(chunk::chunk_id(chunk)))),
            step(Kernel::Compress, "compress (incompressible)", each(&|chunk| consume(compress(chunk)))),
            step(Kernel::Seal, "seal (AES-256-GCM)", each(&|chunk| consume(seal(&key, chunk)))),
            step(
                Kernel::Open,
                "open (AES-256-GCM)",
                seconds_per_gb(&|| {
                    sealed.iter().for_each(|bytes| consume(chunk::sealed::open(&key, &FIXED_ID, bytes)))
                }),
            ),
            step(Kernel::Encode, "encode 4+2", each(&encode)),
            step(Kernel::Crc, "CRC32", each(&|chunk| consume(crc32fast::hash(chunk)))),
        ],
    })
}

/// Uses a fixed chunk id, since hashing is measured separately.
fn seal(key: &SealKey, chunk: &Bytes) -> Bytes {
    let stored = Stored::as_is(chunk.clone());
    chunk::sealed::seal(key, &FIXED_ID, &stored)
}

/// Prevents the compiler from optimizing away an unused result.
fn consume<T>(result: T) {
    std::hint::black_box(&result);
}

/// Chunks a large file as an upload does, reading 1 MiB at a time and reusing the memory of finished chunks.
fn split(bytes: &Bytes, mut each: impl FnMut(Bytes)) {
    let mut splitter = Splitter::new(SplitRule::for_size(GIB));
    for piece in bytes.chunks(MIB) {
        splitter.push(piece);
        std::iter::from_fn(|| splitter.next_chunk()).for_each(&mut each);
    }
    splitter.finish();
    std::iter::from_fn(|| splitter.next_chunk()).for_each(&mut each);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_step_is_measured_in_every_run() {
        let arithmetic = measure_on_this_thread(2, 3 * MIB).unwrap();
        let figures = arithmetic.steps.iter().map(|(_, figure)| figure).chain([&arithmetic.chain]);
        assert!(figures.clone().all(|figure| figure.samples.len() == 2 && figure.median() > 0.0));
        assert_eq!(figures.count(), 8);
    }

    #[test]
    fn splitting_loses_nothing() {
        let bytes = noise("x", 3 * MIB + 1);
        let mut chunks = Vec::new();
        split(&bytes, |chunk| chunks.push(chunk));
        assert_eq!(chunks.concat(), bytes);
    }
}
