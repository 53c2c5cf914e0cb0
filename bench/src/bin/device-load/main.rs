//! Thousands of devices in one process. Each has its own socket, connection and long poll, like a sync daemon with one
//! folder.
//!
//! Owns: what a device asks, and counting those that have a change.
//! Knows nothing of: the server's startup or resource usage (`bench/drivers/devices.py`).

use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use clap::Parser;
use client::{Blocks, Cluster, FileTransfers, Namespace, StoredCredentials};
use env::task::JoinSet;
use env::{Env, OpenMode};
use futures::{StreamExt, TryStreamExt, stream};
use net::ClientConfig;
use types::{Error, NamespaceId, Path, Result, Seq};

const TIMEOUT: Duration = Duration::from_secs(120);
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// As long as a sync daemon waits.
const WAIT: Duration = Duration::from_secs(50);
/// Number of devices that connect at once.
const START_COUNT: usize = 8;

/// Prints `ready` once all devices are connected, and then the path of each change that has reached them all.
#[derive(Debug, Parser)]
#[command(name = "device-load", max_term_width = 100)]
struct Options {
    /// Devices for each credential file
    #[arg(long, default_value_t = 1)]
    each: usize,
    /// Download and verify every file that changes, without keeping it
    #[arg(long)]
    download: bool,
    /// The namespace to follow, and whom as
    #[arg(required = true, value_name = "NAMESPACE=CREDENTIALS", value_parser = parse_member)]
    members: Vec<(NamespaceId, PathBuf)>,
}

fn parse_member(text: &str) -> Result<(NamespaceId, PathBuf)> {
    let parsed =
        text.split_once('=').and_then(|(id, path)| Some((NamespaceId(id.parse().ok()?), path.into())));
    parsed.ok_or_else(|| Error::invalid("expected a namespace's number, `=` and a file"))
}

/// How many devices have each path.
struct Arrivals {
    device_count: usize,
    counts: Mutex<BTreeMap<String, usize>>,
}

impl Arrivals {
    fn add(&self, path: &str) -> Result<()> {
        let mut counts = self.counts.lock().expect("lock poisoned");
        let count = counts.entry(path.to_owned()).or_default();
        *count += 1;
        if *count == self.device_count { say(path) } else { Ok(()) }
    }
}

struct Device {
    cluster: Arc<Cluster>,
    namespace: Arc<Namespace>,
    cursor: Seq,
}

impl Device {
    /// Keeps trying for a while, since thousands that start together can outrun the node.
    async fn start(env: &Env, member: &(NamespaceId, PathBuf)) -> Result<Self> {
        let began = env::time::now();
        loop {
            match Self::connect(env, member).await {
                Err(e) if e.is_transient() && began.elapsed() < TIMEOUT => {
                    eprintln!("a device is offline: {e}")
                }
                done => return done,
            }
            env::time::sleep(RETRY_PAUSE).await;
        }
    }

    async fn connect(env: &Env, (namespace, path): &(NamespaceId, PathBuf)) -> Result<Self> {
        let stored = StoredCredentials::load(&*env.disk, path)?;
        let cluster =
            stored.file.connect_from(env, ClientConfig::default(), TIMEOUT, Some(path)).await?.cluster;
        stored.known_nodes(env, path, None).follow(&cluster);
        let namespace = Arc::new(Namespace::of(cluster.clone(), *namespace));
        Ok(Self { cursor: namespace.fetch_namespace().await?.seq, cluster, namespace })
    }

    async fn follow(mut self, downloads: bool, arrivals: Arc<Arrivals>) -> Result<()> {
        loop {
            match self.take_changes(downloads, &arrivals).await {
                Err(e) if e.is_transient() => eprintln!("a device is offline: {e}"),
                done => done?,
            }
        }
    }

    async fn take_changes(&mut self, downloads: bool, arrivals: &Arrivals) -> Result<()> {
        for record in self.namespace.follow_journal(self.cursor, WAIT, Vec::new()).await?.page.records {
            if downloads {
                Box::pin(self.download(&Path::parse(&record.path)?)).await?;
            }
            arrivals.add(&record.path)?;
            self.cursor = record.seq;
        }
        Ok(())
    }

    /// Fetches and verifies a file as a sync daemon does, at the time that the node grants. The copy is not kept.
    async fn download(&self, path: &Path) -> Result<()> {
        let entry =
            self.namespace.stat(path).await?.ok_or_else(|| Error::invalid(format!("{path} is gone")))?;
        let Env { disk, random, .. } = &self.cluster.env;
        let name = PathBuf::from(format!("download-{}", random.u64()));
        let copy = disk.open(&name, OpenMode::Create)?;
        disk.remove_file(&name)?;
        let transfers = FileTransfers::new(self.cluster.clone(), Arc::new(Blocks::new(self.cluster.clone())));
        transfers.fetch(&self.namespace, entry.inode, entry.version, None, copy).await.map(drop)
    }
}

fn say(line: &str) -> Result<()> {
    Ok(writeln!(std::io::stdout(), "{line}")?)
}

async fn run(Options { each, download, members }: Options) -> Result<()> {
    let env = Env::real();
    env::process::raise_descriptor_limit()?;
    let arrivals = Arc::new(Arrivals { device_count: each * members.len(), counts: Mutex::default() });
    let all = members.iter().cycle().take(arrivals.device_count);
    let mut connected =
        stream::iter(all).map(|member| Device::start(&env, member)).buffer_unordered(START_COUNT);
    let mut devices = JoinSet::new();
    while let Some(device) = connected.try_next().await? {
        devices.spawn(device.follow(download, arrivals.clone()));
    }
    say("ready")?;
    match devices.join_next().await {
        Some(ended) => ended.map_err(|e| Error::internal(format!("a device has failed: {e}")))?,
        None => Ok(()),
    }
}

fn main() -> ExitCode {
    match env::task::run(Box::pin(run(Options::parse()))) {
        Ok(()) => ExitCode::SUCCESS,
        Err(e) => {
            eprintln!("device-load: {e}");
            ExitCode::FAILURE
        }
    }
}
