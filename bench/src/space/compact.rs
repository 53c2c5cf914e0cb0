//! Compaction of one disk, compared with a plain loop that writes as many bytes.

use env::OpenMode;
use segments::Purpose;
use types::Result;
use types::limits::{KIB, MIB};

use crate::block::own_disk::{META, OwnDisk, key};
use crate::context::{Bench, log_progress};
use crate::data::noise;
use crate::figure::Figure;

/// Shard size of an average chunk.
const SHARD_SIZE: usize = 64 * KIB;
/// Bytes rewritten per step, as on an idle node.
const BUDGET: u64 = 64 * MIB as u64;
/// Number of shards written concurrently.
const WRITERS: usize = 64;

/// Measures once per run.
pub async fn measure(bench: &Bench) -> Result<Vec<Figure>> {
    let (mut ours, mut plain) = (Vec::new(), Vec::new());
    for run in 0..bench.plan.runs {
        log_progress(format_args!("space: compaction, run {}", run + 1));
        let (copied, seconds) = compact(bench).await?;
        ours.push(copied as f64 / 1e6 / seconds);
        plain.push(copied as f64 / 1e6 / write(bench, copied).await?);
    }
    let ratio = ours.iter().zip(&plain).map(|(ours, plain)| ours / plain).collect();
    Ok(vec![
        Figure::new("compaction of a disk that is half garbage, shards of 64 KiB", "MB/s", ours),
        Figure::new("plain loop writing the same amount", "MB/s", plain),
        Figure::new("ratio to the plain loop", "x", ratio),
    ])
}

/// Returns the bytes rewritten and the time taken.
async fn compact(bench: &Bench) -> Result<(u64, f64)> {
    let disk = OwnDisk::at(&bench.env, &bench.scratch.join("compact")).with_segment_size(64 * MIB as u64);
    let store = disk.open().await?;
    let noise = noise("compaction probe", 16 * MIB);
    let count = bench.plan.compact_size / SHARD_SIZE;
    for first in (0..count).step_by(WRITERS) {
        let put = |n: usize| {
            let at = n % (noise.len() / SHARD_SIZE) * SHARD_SIZE;
            store.put_shard(key(n as u64), META, noise.slice(at..at + SHARD_SIZE), None, Purpose::Store)
        };
        futures::future::try_join_all((first..count.min(first + WRITERS)).map(put)).await?;
    }
    for n in (0..count).step_by(2) {
        store.delete(key(n as u64)).await?;
    }
    store.settled().await;
    let (started, mut copied) = (env::time::now(), 0);
    loop {
        let done = store.compact_step(BUDGET, 20).await?;
        copied += done.copied;
        if done.is_done {
            break;
        }
    }
    let seconds = started.elapsed().as_secs_f64();
    drop(store);
    disk.remove()?;
    Ok((copied.max(1), seconds))
}

/// Seconds to write this many bytes, syncing every few megabytes.
async fn write(bench: &Bench, size: u64) -> Result<f64> {
    let (disk, path) = (bench.env.disk.clone(), bench.scratch.join("plain"));
    env::task::blocking(move || {
        let (file, block) = (disk.open(&path, OpenMode::Create)?, noise("plain", 4 * MIB));
        let (started, mut offset) = (env::time::now(), 0);
        while offset < size {
            file.write_at(&[&block[..]], offset)?;
            file.sync_data()?;
            offset += block.len() as u64;
        }
        let seconds = started.elapsed().as_secs_f64();
        disk.remove_file(&path)?;
        Ok(seconds)
    })
    .await
}
