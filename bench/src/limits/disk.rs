//! Measures the disk with appends and fdatasync, the way segments and logs are written.

use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use env::{Disk, OpenMode};
use types::limits::{KIB, MIB};
use types::{Error, Result};

use crate::context::Bench;
use crate::data::noise;
use crate::figure::Figure;

/// Bytes written for each byte stored with 4+2.
pub const AMPLIFICATION: f64 = 1.5;
/// Number of concurrent files: one per shard of a 4+2 stripe.
const FILE_COUNT: usize = 6;
/// The directory that holds the files until all measurements are done.
const DIR: &str = "probe";
/// Length of the repeating input, chosen to exceed the CPU cache.
const NOISE_SIZE: usize = 64 * MIB;
/// Small syncs are latency-bound, so 1/N of the bytes is enough to measure them.
const SMALL_SHARE: u64 = 256;

/// The disk's raw limits.
pub struct DiskLimits {
    /// Write throughput to six files, in MB/s.
    pub six: Figure,
    /// Six files written with page cache eviction, like our segments (decision 0010), MB/s.
    pub uncached: Figure,
    /// Write throughput to one file, in MB/s.
    pub single: Figure,
    /// Small synchronous appends, per second.
    pub syncs: Figure,
    /// CPU seconds per GB written with eviction.
    pub cpu: Figure,
}

/// A write pattern.
#[derive(Clone, Copy)]
struct Pattern {
    name: &'static str,
    files: usize,
    block: usize,
    size: u64,
    /// Whether to evict pages once they are durable.
    uncache: bool,
}

/// The measured rates of a pattern.
struct WriteRates {
    bytes_per_second: f64,
    cpu_per_gb: f64,
}

/// Measures all patterns.
pub async fn measure(bench: &Bench) -> Result<DiskLimits> {
    // Write as much as a put does, and keep it all until the end as a put does: in a virtual machine, memory
    // costs more on first use than when it is reused from a deleted file.
    let size = (bench.plan.file_size as f64 * AMPLIFICATION) as u64;
    let plain = Pattern { name: "six", files: FILE_COUNT, block: MIB, size, uncache: false };
    let six = run(bench, plain).await?;
    let single = run(bench, Pattern { name: "single", files: 1, ..plain }).await?;
    let small = Pattern { name: "small", files: 1, block: 4 * KIB, size: size / SMALL_SHARE, ..plain };
    let small = run(bench, small).await?;
    let uncached = run(bench, Pattern { name: "uncached", uncache: true, ..plain }).await?;
    bench.env.disk.remove_dir_all(&bench.scratch.join(DIR))?;
    let rates =
        |written: &[WriteRates], unit: f64| written.iter().map(|w| w.bytes_per_second / unit).collect();
    Ok(DiskLimits {
        six: Figure::new("disk: append 1 MiB + fdatasync, 6 files at once", "MB/s", rates(&six, 1e6)),
        uncached: Figure::new("disk: the same, dropping cached pages", "MB/s", rates(&uncached, 1e6)),
        single: Figure::new("disk: append 1 MiB + fdatasync, 1 file", "MB/s", rates(&single, 1e6)),
        syncs: Figure::new("disk: append 4 KiB + fdatasync, 1 file", "per s", rates(&small, 4096.0)),
        cpu: Figure::new("disk write", "s/GB", uncached.iter().map(|w| w.cpu_per_gb).collect()),
    })
}

/// CPU seconds per GB of writing with eviction, in each run.
pub async fn measure_cpu(bench: &Bench) -> Result<Vec<f64>> {
    let size = bench.plan.probe_size;
    let written =
        run(bench, Pattern { name: "cpu", files: FILE_COUNT, block: MIB, size, uncache: true }).await?;
    bench.env.disk.remove_dir_all(&bench.scratch.join(DIR))?;
    Ok(written.iter().map(|written| written.cpu_per_gb).collect())
}

async fn run(bench: &Bench, pattern: Pattern) -> Result<Vec<WriteRates>> {
    let (disk, runs) = (bench.env.disk.clone(), bench.plan.runs);
    let dir = bench.scratch.join(DIR).join(pattern.name);
    let work = move || {
        let noise = noise("disk probe", NOISE_SIZE);
        (0..runs).map(|run| write(&disk, &dir.join(run.to_string()), &noise, pattern)).collect()
    };
    env::task::blocking(work).await
}

fn write(disk: &Arc<dyn Disk>, dir: &Path, noise: &Bytes, pattern: Pattern) -> Result<WriteRates> {
    disk.create_dir_all(dir)?;
    let size = pattern.size / pattern.files as u64;
    let (user, system) = env::process::cpu_seconds();
    let start = env::time::now();
    let writers: Vec<_> = (0..pattern.files)
        .map(|index| {
            let (disk, noise, path) = (disk.clone(), noise.clone(), dir.join(index.to_string()));
            env::task::thread("disk probe", move || append(&*disk, &path, &noise, pattern, size))
        })
        .collect();
    let mut bytes = 0;
    for writer in writers {
        bytes += writer.join().map_err(|_| Error::internal("a writer of the disk probe panicked"))??;
    }
    let seconds = start.elapsed().as_secs_f64();
    let (user_after, system_after) = env::process::cpu_seconds();
    Ok(WriteRates {
        bytes_per_second: bytes as f64 / seconds,
        cpu_per_gb: (user_after - user + system_after - system) / (bytes as f64 / 1e9),
    })
}

/// Appends `size` bytes, rounded up to whole blocks, each durable before the next.
fn append(disk: &dyn Disk, path: &Path, noise: &[u8], pattern: Pattern, size: u64) -> Result<u64> {
    let file = disk.open(path, OpenMode::CreateNew)?;
    let mut offset = 0;
    for block in noise.chunks_exact(pattern.block).cycle() {
        if offset >= size {
            break;
        }
        file.write_at(&[block], offset)?;
        file.sync_data()?;
        let start = offset;
        offset += block.len() as u64;
        if pattern.uncache {
            file.uncache(start..offset);
        }
    }
    Ok(offset)
}

#[cfg(test)]
mod tests {
    use env::disk::SimDisk;

    use super::*;

    #[test]
    fn everything_is_written_in_whole_blocks() {
        let disk: Arc<dyn Disk> = Arc::new(SimDisk::new(0));
        let pattern = Pattern { name: "test", files: 6, block: 10, size: 100, uncache: true };
        let small = Pattern { block: 2, ..pattern };
        assert_eq!(append(&*disk, Path::new("/a"), b"abcdef", small, 9).unwrap(), 10);
        assert_eq!(disk.read(Path::new("/a")).unwrap(), b"abcdefabcd");
        let written = write(&disk, Path::new("/probe"), &Bytes::from(vec![7; 30]), pattern).unwrap();
        assert!(written.bytes_per_second > 0.0);
    }
}
