//! The workloads and their timing.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use clap::ValueEnum;
use env::Random;
use env::task::JoinSet;
use env::time::{now, sleep_until};
use serde_json::json;
use types::limits::{KIB, MIB};
use types::{Error, Result};

use crate::caller::{Caller, Target};
use crate::percentiles::Percentiles;

/// One kind of work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
#[allow(missing_docs, reason = "the names are self-explanatory")]
pub enum Case {
    Put4k,
    Get4k,
    Put64k,
    Get64k,
    Put1m,
    /// 64 MiB in parts of 8, all parts at once
    Parts64m,
    Get64m,
    /// 1,000 keys from anywhere in the bucket
    List,
    /// 1,000 objects in one request
    Delete,
    /// Out of every 20 requests, 14 read, 4 store, 1 removes and 1 lists
    Mixed,
}

/// Load parameters.
pub struct Load {
    pub clients: usize,
    pub time: Duration,
    /// Total requests per second; `None` for unlimited.
    pub rate: Option<u32>,
    pub objects: usize,
    /// The objects to read exist already.
    pub is_prepared: bool,
}

const PART: usize = 8 * MIB;
const LARGE: usize = 64 * MIB;
/// Number of large objects, which are generated before timing starts.
const LARGE_COUNT: usize = 8;

/// Runs a case and returns its result as JSON. Failed requests count only as errors.
pub async fn measure(target: &Target, load: &Load, case: Case) -> Result<String> {
    let clients = if matches!(case, Case::Parts64m | Case::Get64m) { 4 } else { load.clients };
    let fixtures = Arc::new(Fixtures::prepare(target, load, case).await?);
    let mut workers = Vec::new();
    for number in 0..clients {
        let client = Caller::connect(target).await?;
        let random = Random::seeded(target.env.random.u64());
        workers.push(Requester {
            number,
            client,
            target: target.clone(),
            random,
            fixtures: fixtures.clone(),
            latest: None,
        });
    }
    let (started, time) = (now(), load.time);
    let used_before = cpu_seconds();
    let interval = load.rate.map(|rate| Duration::from_secs(1) * clients as u32 / rate);
    let mut all = JoinSet::new();
    for (index, mut worker) in workers.into_iter().enumerate() {
        all.spawn(async move {
            let (mut took, mut bytes, mut errors) = (Vec::new(), 0, Vec::new());
            // Stagger the clients' start times.
            let mut due = started + interval.unwrap_or_default() * index as u32 / clients as u32;
            while started.elapsed() < time {
                if interval.is_some() {
                    sleep_until(due).await;
                }
                let sent_at = if interval.is_some() { due } else { now() };
                match worker.run_operation(case).await {
                    Ok(None) => break,
                    Ok(Some(size)) => {
                        took.push(sent_at.elapsed().as_secs_f64() * 1e3);
                        bytes += size;
                    }
                    Err(e) => errors.push(e),
                }
                due += interval.unwrap_or_default();
            }
            (took, bytes, errors)
        });
    }
    let (mut took, mut bytes, mut errors) = (Vec::new(), 0, Vec::new());
    while let Some(done) = all.join_next().await {
        let (times, size, failed) = done.map_err(|e| Error::internal(e.to_string()))?;
        took.extend(times);
        bytes += size;
        errors.extend(failed);
    }
    if took.is_empty() {
        return Err(errors.pop().unwrap_or_else(|| Error::unavailable("no responses were received")));
    }
    let (seconds, count) = (started.elapsed().as_secs_f64(), took.len());
    let Percentiles { p50, p99 } = Percentiles::of(took);
    let name = case.to_possible_value().map_or_else(String::new, |value| value.get_name().to_owned());
    let line = json!({
        "case": name, "per_second": count as f64 / seconds, "mb_per_second": bytes as f64 / 1e6 / seconds, "p50_ms": p50,
        "p99_ms": p99, "requests": count, "bytes": bytes, "seconds": seconds, "errors": errors.len(),
        "cpu_seconds": cpu_seconds() - used_before,
        "error": errors.first().map(ToString::to_string),
    });
    Ok(line.to_string())
}

/// The CPU time of the load generator itself.
fn cpu_seconds() -> f64 {
    let (user, system) = env::process::cpu_seconds();
    user + system
}

/// Data prepared before timing starts.
struct Fixtures {
    /// Number of readable keys. Each is a prefix followed by its index.
    count: usize,
    /// The contents of the large objects, all distinct.
    large: Vec<Bytes>,
    next: AtomicU64,
}

impl Fixtures {
    async fn prepare(target: &Target, load: &Load, case: Case) -> Result<Self> {
        let large = matches!(case, Case::Parts64m | Case::Get64m);
        let large = (0..if large { LARGE_COUNT } else { 0 }).map(|_| noise(target, LARGE)).collect();
        let count = if case == Case::Get64m { LARGE_COUNT } else { load.objects };
        let fixtures = Self { count, large, next: AtomicU64::new(0) };
        let (prefix, size) = match case {
            _ if load.is_prepared => return Ok(fixtures),
            Case::Get4k | Case::Mixed => ("4k", 4 * KIB),
            Case::Get64k => ("64k", 64 * KIB),
            Case::List => ("list", 1),
            Case::Delete => ("gone", 1),
            Case::Get64m => ("64m", LARGE),
            _ => return Ok(fixtures),
        };
        let mut all = JoinSet::new();
        for first in 0..load.clients {
            let (target, clients) = (target.clone(), load.clients);
            let large = fixtures.large.clone();
            all.spawn(async move {
                let mut client = Caller::connect(&target).await?;
                for number in (first..count).step_by(clients) {
                    let bytes = large.get(number).cloned().unwrap_or_else(|| noise(&target, size));
                    client.send("PUT", (&format!("{prefix}/{number:07}"), ""), bytes).await?;
                }
                Ok::<_, Error>(())
            });
        }
        while let Some(done) = all.join_next().await {
            done.map_err(|e| Error::internal(e.to_string()))??;
        }
        Ok(fixtures)
    }
}

/// Unique random bytes.
fn noise(target: &Target, size: usize) -> Bytes {
    let mut bytes = vec![0; size];
    let seed: [u8; 32] = target.env.random.bytes();
    blake3::Hasher::new_keyed(&seed).finalize_xof().fill(&mut bytes);
    bytes.into()
}

struct Requester {
    number: usize,
    client: Caller,
    target: Target,
    random: Random,
    fixtures: Arc<Fixtures>,
    /// The last object that it stored, unless that has been removed.
    latest: Option<String>,
}

impl Requester {
    /// Runs one operation. Returns the object bytes transferred, or `None` if no work remains.
    async fn run_operation(&mut self, case: Case) -> Result<Option<u64>> {
        let done = match case {
            Case::Put4k => self.put(4 * KIB).await,
            Case::Put64k => self.put(64 * KIB).await,
            Case::Put1m => self.put(MIB).await,
            Case::Get4k => self.get("4k").await,
            Case::Get64k => self.get("64k").await,
            Case::Get64m => self.get("64m").await,
            Case::Parts64m => self.upload().await,
            Case::List => self.list("list").await,
            Case::Delete => return self.delete().await,
            Case::Mixed => match self.random.below(20) {
                0..=13 => self.get("4k").await,
                14..=17 => self.put(4 * KIB).await,
                18 => self.list("4k").await,
                _ => match self.latest.take() {
                    Some(key) => self.client.send("DELETE", (&key, ""), Bytes::new()).await.map(|_| 0),
                    None => self.put(4 * KIB).await,
                },
            },
        };
        done.map(Some)
    }

    fn new_key(&self) -> String {
        format!("new/{}-{}", self.number, self.fixtures.next.fetch_add(1, Ordering::Relaxed))
    }

    async fn put(&mut self, size: usize) -> Result<u64> {
        let (key, bytes) = (format!("{}-{:x}", self.new_key(), self.random.u64()), noise(&self.target, size));
        self.client.send("PUT", (&key, ""), bytes).await?;
        self.latest = Some(key);
        Ok(size as u64)
    }

    async fn get(&mut self, prefix: &str) -> Result<u64> {
        let key = format!("{prefix}/{:07}", self.random.below(self.fixtures.count as u64));
        let answer = self.client.send("GET", (&key, ""), Bytes::new()).await?;
        Ok(answer.body().len() as u64)
    }

    async fn list(&mut self, prefix: &str) -> Result<u64> {
        let from = self.random.below(self.fixtures.count.saturating_sub(1000).max(1) as u64);
        let query = format!("list-type=2&max-keys=1000&prefix={prefix}%2F&start-after={prefix}%2F{from:07}");
        self.client.send("GET", ("", &query), Bytes::new()).await.map(|_| 0)
    }

    /// Removes the next thousand objects.
    async fn delete(&mut self) -> Result<Option<u64>> {
        let first = self.fixtures.next.fetch_add(1000, Ordering::Relaxed);
        let end = (first + 1000).min(self.fixtures.count as u64);
        if first >= end {
            return Ok(None);
        }
        let objects: String =
            (first..end).map(|number| format!("<Object><Key>gone/{number:07}</Key></Object>")).collect();
        let document = format!("<Delete><Quiet>true</Quiet>{objects}</Delete>");
        self.client.send("POST", ("", "delete="), document.into()).await.map(|_| Some(0))
    }

    async fn upload(&mut self) -> Result<u64> {
        let key = format!("{}-{:x}", self.new_key(), self.random.u64());
        let bytes = self.fixtures.large[self.random.below(LARGE_COUNT as u64) as usize].clone();
        let started = self.client.send("POST", (&key, "uploads="), Bytes::new()).await?;
        let started = String::from_utf8_lossy(started.body()).into_owned();
        let id = started.split_once("<UploadId>").and_then(|(_, rest)| rest.split_once("</UploadId>"));
        let id = id.ok_or_else(|| Error::unavailable("the response has no upload id"))?.0.to_owned();
        let mut all = JoinSet::new();
        for number in 1..=LARGE / PART {
            // Make each upload unique, so that deduplication gives no advantage.
            let mut part = bytes[(number - 1) * PART..number * PART].to_vec();
            let change: [u8; 32] = self.random.bytes();
            part.chunks_mut(4 * KIB).for_each(|page| page[..32].copy_from_slice(&change));
            let (target, key, id) = (self.target.clone(), key.clone(), id.clone());
            all.spawn(async move {
                let query = format!("partNumber={number}&uploadId={id}");
                let mut client = Caller::connect(&target).await?;
                let answer = client.send("PUT", (&key, &query), part.into()).await?;
                let tag = answer.headers().get("etag").and_then(|tag| tag.to_str().ok()).unwrap_or_default();
                Ok::<_, Error>((number, tag.to_owned()))
            });
        }
        let mut parts = Vec::new();
        while let Some(done) = all.join_next().await {
            parts.push(done.map_err(|e| Error::internal(e.to_string()))??);
        }
        parts.sort();
        let parts = parts
            .iter()
            .map(|(number, tag)| format!("<Part><PartNumber>{number}</PartNumber><ETag>{tag}</ETag></Part>"));
        let document =
            format!("<CompleteMultipartUpload>{}</CompleteMultipartUpload>", parts.collect::<String>());
        self.client.send("POST", (&key, &format!("uploadId={id}")), document.into()).await?;
        Ok(LARGE as u64)
    }
}
