//! A disk that is ten times slower than the others.

use std::path::Path;

use env::{Disk, OpenMode};
use types::Result;
use types::limits::KIB;

use crate::context::Bench;
use crate::data::noise;
use crate::percentiles::Percentiles;

/// The slowdown factor.
const FACTOR: f64 = 10.0;
/// Shard size of a typical chunk.
const BLOCK_SIZE: usize = 256 * KIB;
/// Number of operations sampled.
const COUNT: usize = 50;

/// A disk's added latency, in whole milliseconds because fault rules have no smaller unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Slowdown {
    sync: u64,
    read: u64,
}

impl Slowdown {
    /// The slowdown for a disk with these latencies in milliseconds.
    fn of(sync: f64, read: f64) -> Self {
        let delay = |ms: f64| (ms * (FACTOR - 1.0)).ceil().max(1.0) as u64;
        Self { sync: delay(sync), read: delay(read) }
    }

    /// A human-readable description.
    pub fn describe(self) -> String {
        format!("{} ms per sync, {} ms per read", self.sync, self.read)
    }

    /// The fault rules that apply this slowdown to the disk in a directory.
    pub fn rules(self, disk: &Path) -> String {
        let disk = disk.display();
        format!("{disk} sync delay {}\n{disk} read delay {}\n", self.sync, self.read)
    }
}

/// Measures this disk's sync and read latency for one shard.
pub async fn probe(bench: &Bench) -> Result<Slowdown> {
    let (disk, path) = (bench.env.disk.clone(), bench.scratch.join("slow probe"));
    env::task::blocking(move || {
        let (sync, read) = measure_latencies(&*disk, &path)?;
        disk.remove_file(&path)?;
        Ok(Slowdown::of(sync, read))
    })
    .await
}

/// Median latencies in milliseconds.
fn measure_latencies(disk: &dyn Disk, path: &Path) -> Result<(f64, f64)> {
    let file = disk.open(path, OpenMode::CreateNew)?;
    let (mut block, size) = (noise("slow probe", BLOCK_SIZE).to_vec(), BLOCK_SIZE as u64);
    let (mut syncs, mut reads) = (Vec::new(), Vec::new());
    for n in 0..COUNT as u64 {
        let start = env::time::now();
        file.write_at(&[&block], n * size)?;
        file.sync_data()?;
        syncs.push(start.elapsed().as_secs_f64() * 1000.0);
    }
    file.uncache(0..COUNT as u64 * size);
    for n in (0..COUNT as u64).rev() {
        let start = env::time::now();
        file.read_exact_at(&mut block, n * size)?;
        reads.push(start.elapsed().as_secs_f64() * 1000.0);
    }
    Ok((Percentiles::of(syncs).p50, Percentiles::of(reads).p50))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ten_times_as_long_is_nine_times_longer() {
        assert_eq!(Slowdown::of(2.0, 0.3), Slowdown { sync: 18, read: 3 });
        assert_eq!(Slowdown::of(0.01, 0.0), Slowdown { sync: 1, read: 1 });
    }

    #[test]
    fn rules_apply_to_one_disk() {
        let slow = Slowdown { sync: 18, read: 3 };
        assert_eq!(slow.rules(Path::new("/a/disk1")), "/a/disk1 sync delay 18\n/a/disk1 read delay 3\n");
        assert_eq!(slow.describe(), "18 ms per sync, 3 ms per read");
    }
}
