//! Thousands of devices in one process. Each has its own sockets and connections, and waits for its folders as a sync
//! daemon does.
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
use client::{Blocks, Cluster, Endpoints, FileTransfers, Namespace, StoredCredentials};
use env::task::JoinSet;
use env::{Env, OpenMode};
use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt, stream};
use net::{Client, ClientConfig, ClientIdentity, Roaming, Transport, Trust};
use proto::notices::NoticeCursor;
use tokio::sync::watch;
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
    /// Let the devices of a file share its sign-in and its map, so that each opens only the connection that it waits on
    #[arg(long)]
    light: bool,
    /// The namespaces to follow, and whom as
    #[arg(required = true, value_name = "NAMESPACE,…=CREDENTIALS", value_parser = parse_member)]
    members: Vec<Member>,
}

type Member = (Vec<NamespaceId>, PathBuf);

fn parse_member(text: &str) -> Result<Member> {
    let ids = |ids: &str| ids.split(',').map(|id| id.parse().ok().map(NamespaceId)).collect::<Option<_>>();
    let parsed = text.split_once('=').and_then(|(list, path)| Some((ids(list)?, path.into())));
    parsed.ok_or_else(|| Error::invalid("expected the numbers of namespaces, `=` and a file"))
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
    cursors: Vec<(NamespaceId, Seq)>,
    /// What it presents to nodes.
    identity: ClientIdentity,
}

/// A device's view of one of its folders.
struct Folder {
    cluster: Arc<Cluster>,
    namespace: Arc<Namespace>,
    cursor: Seq,
}

/// Keeps trying for a while, since thousands that start together can outrun the node.
async fn persist<T, F: Future<Output = Result<T>>>(attempt: impl Fn() -> F) -> Result<T> {
    let began = env::time::now();
    loop {
        match attempt().await {
            Err(e) if e.is_transient() && began.elapsed() < TIMEOUT => eprintln!("a device is offline: {e}"),
            done => return done,
        }
        env::time::sleep(RETRY_PAUSE).await;
    }
}

impl Device {
    async fn connect(env: &Env, (namespaces, path): &Member) -> Result<Self> {
        let stored = StoredCredentials::load(&*env.disk, path)?;
        let connection = stored.file.connect_from(env, ClientConfig::default(), TIMEOUT, Some(path)).await?;
        let (cluster, identity) =
            (connection.cluster, ClientIdentity::anonymous(&Trust::from_pem(&stored.file.identity)?));
        connection.signed.into_iter().for_each(|signed| identity.show_pass(signed.pass));
        stored.known_nodes(env, path, None).follow(&cluster);
        let cursor = async |id: &NamespaceId| {
            Ok::<_, Error>((*id, Namespace::of(cluster.clone(), *id).fetch_namespace().await?.seq))
        };
        Ok(Self { cursors: try_join_all(namespaces.iter().map(cursor)).await?, cluster, identity })
    }

    /// Another device with this one's sign-in and map.
    async fn twin(&self, transport: Transport) -> Result<Self> {
        let (env, identity, cursors) =
            (self.cluster.env.clone(), self.identity.clone(), self.cursors.clone());
        let client = Client::new(&env, &identity, ClientConfig::default())?.roaming(Roaming::default());
        let (endpoints, map) =
            (Endpoints { addresses: Vec::new(), transport }, watch::Sender::new(self.cluster.map()));
        let cluster = Arc::new(Cluster::new(env, Arc::new(client), endpoints, map, TIMEOUT));
        cluster.fetch_history(cursors[0].0.slot()).await?;
        Ok(Self { cluster, cursors, identity })
    }

    async fn follow(self, options: Arc<Options>, arrivals: Arc<Arrivals>) -> Result<()> {
        let follow = |(id, cursor): &(NamespaceId, Seq)| {
            let namespace = Arc::new(Namespace::of(self.cluster.clone(), *id));
            Folder { cluster: self.cluster.clone(), namespace, cursor: *cursor }.follow(&options, &arrivals)
        };
        try_join_all(self.cursors.iter().map(follow)).await.map(drop)
    }
}

impl Folder {
    async fn follow(mut self, options: &Options, arrivals: &Arrivals) -> Result<()> {
        loop {
            match self.take_changes(options, arrivals).await {
                Err(e) if e.is_transient() => eprintln!("a device is offline: {e}"),
                done => done?,
            }
        }
    }

    async fn take_changes(&mut self, options: &Options, arrivals: &Arrivals) -> Result<()> {
        let (news, _) = self
            .namespace
            .watch_folder((self.cursor, WAIT, Vec::new()), None, NoticeCursor::default())
            .await?;
        for record in news.page.records {
            if options.download {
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

async fn run(options: Options) -> Result<()> {
    let (env, options) = (&Env::real(), Arc::new(options));
    env::process::raise_descriptor_limit()?;
    let arrivals =
        Arc::new(Arrivals { device_count: options.each * options.members.len(), counts: Mutex::default() });
    let (transport, mut devices) = (Transport::Tcp, JoinSet::new());
    for member in &options.members {
        let first = if options.light { Some(persist(|| Device::connect(env, member)).await?) } else { None };
        let start = || async {
            match &first {
                Some(first) => first.twin(transport).await,
                None => Device::connect(env, member).await,
            }
        };
        let mut connected =
            stream::iter(0..options.each).map(|_| persist(start)).buffer_unordered(START_COUNT);
        while let Some(device) = connected.try_next().await? {
            devices.spawn(device.follow(options.clone(), arrivals.clone()));
        }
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
