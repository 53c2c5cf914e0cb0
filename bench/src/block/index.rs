//! Benchmarks a disk's index: rebuild speed, and memory use with many shards.

use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use env::Env;
use futures::stream::{self, StreamExt, TryStreamExt};
use segments::{DiskStore, Purpose};
use types::limits::{DISK_QUEUE_COUNT_MAX, MIB};
use types::{Error, Result};

use super::filter;
use super::own_disk::{META, OwnDisk, key};
use super::table::{Row, Section};
use crate::context::{Bench, log_progress};
use crate::usage;

const MEMORY_SHARDS: f64 = 10e6;
/// Shard size. It does not affect the index, and going far below the header size gains nothing.
const PAYLOAD_SIZE: usize = 64;
/// Gives many segments of about 300,000 records each. All but the last have footers, as on a disk that has
/// been in use.
const SEGMENT_SIZE: u64 = 64 * MIB as u64;
/// Number of shards looked up before memory is measured.
const LOOKUP_COUNT: u64 = 20_000;
/// The command line options that make this program open a disk; see [`occupy`].
const OCCUPY: &str = "--occupy";
const RECORDS: &str = "--block-records";

/// Rebuilds the index of one disk in every run.
pub async fn measure(bench: &Bench) -> Result<Section> {
    let count = bench.plan.block.record_count;
    let disk = open(&bench.env, &bench.scratch.join("index"));
    let filled = fill(&disk, count as u64).await?;
    let mut rates = Vec::new();
    for _ in 0..bench.plan.runs {
        log_progress("blocks: rebuild of the index");
        disk.remove_index()?;
        let start = env::time::now();
        let store = disk.open().await?;
        store.settled().await;
        let seconds = start.elapsed().as_secs_f64();
        check(&store, count as u64)?;
        rates.push(count as f64 / 1e6 / seconds);
    }
    let memory = measure_memory(bench, &disk, count as u64).await?;
    disk.remove()?;
    let scaled = memory.iter().map(|mb| mb * MEMORY_SHARDS / count as f64).collect();
    let rows = vec![
        Row::new(format!("put {count} shards of {PAYLOAD_SIZE} bytes"), "M/s", vec![filled]),
        Row::new(format!("rebuild of an index of {count} records"), "M/s", rates),
        Row::new(format!("memory of an open disk with {count} shards"), "MB", memory),
        Row::new("the same, for 10000000 shards", "MB", scaled),
        filter::measure(bench).await?,
    ];
    Ok(Section { title: "Index of one disk, and filter".to_owned(), baseline: "limit".to_owned(), rows })
}

fn open(env: &Env, root: &Path) -> OwnDisk {
    OwnDisk::at(env, root).with_segment_size(SEGMENT_SIZE)
}

/// Writes the given number of shards and waits until the segments are sealed. Returns millions per second.
async fn fill(disk: &OwnDisk, count: u64) -> Result<f64> {
    log_progress(format_args!("blocks: an index of {count} records"));
    let store = disk.open().await?;
    let payload = Bytes::from_static(&[7; PAYLOAD_SIZE]);
    let start = env::time::now();
    stream::iter(0..count)
        .map(|n| store.put_shard(key(n), META, payload.clone(), None, Purpose::Store))
        .buffer_unordered(DISK_QUEUE_COUNT_MAX / 2)
        .try_for_each(|()| async { Ok(()) })
        .await?;
    let rate = count as f64 / 1e6 / start.elapsed().as_secs_f64();
    store.settled().await;
    check(&store, count)?;
    Ok(rate)
}

fn check(store: &Arc<DiskStore>, count: u64) -> Result<()> {
    let stats = store.stats()?;
    if stats.is_rebuilding || stats.records != count {
        return Err(Error::internal(format!("the index has {} of {count} records", stats.records)));
    }
    Ok(())
}

/// Memory of an open disk in MB, measured in a child process, since this one would reuse freed memory.
async fn measure_memory(bench: &Bench, disk: &OwnDisk, count: u64) -> Result<Vec<f64>> {
    let mut all = Vec::new();
    for run in 0..bench.plan.runs {
        let (program, log) = (env::process::current_exe()?, bench.scratch.join(format!("occupy-{run}")));
        let args =
            [OCCUPY, &disk.root().display().to_string(), RECORDS, &count.to_string()].map(str::to_owned);
        let output = env::process::run_detached(&program, &args, &log).await?;
        let bytes: u64 = output
            .parse()
            .map_err(|_| Error::internal(format!("the process that opened a disk printed: {output}")))?;
        all.push(bytes as f64 / 1e6);
    }
    Ok(all)
}

/// Opens the disk in `root`, looks up some of its `count` shards, and returns how many bytes this process has
/// grown.
pub async fn occupy(env: &Env, root: &Path, count: u64) -> Result<u64> {
    let memory = || usage::memory(&*env.disk, &[std::process::id()]);
    let before = memory();
    let store = open(env, root).open().await?;
    store.settled().await;
    for n in (0..count).step_by((count / LOOKUP_COUNT).max(1) as usize) {
        if !store.has(key(n)).await? {
            return Err(Error::corrupt(format!("shard {n} is missing")));
        }
    }
    Ok(memory().saturating_sub(before))
}
