//! Fills a cluster with small files, and times commits and listings among them.
//!
//! Owns: the names of the files, and the requests.
//! Knows nothing of: the server's startup or resource usage (`bench/drivers/many_files.py`).

use std::io::Write as _;
use std::path::PathBuf;
use std::time::Duration;

use bytes::Bytes;
use chunk::manifest::Manifest;
use clap::{Parser, Subcommand};
use client::{Namespace, StoredCredentials};
use env::{Env, time};
use futures::{StreamExt, TryStreamExt, stream};
use net::ClientConfig;
use proto::namespace::{Attributes, Expect, Mode, NewContent, Op};
use types::{Error, NamespaceName, Path, Result};

const TIMEOUT: Duration = Duration::from_secs(600);
const NAMESPACE_COUNT: u64 = 16;
const FOLDER_FILE_COUNT: u64 = 100;
/// As many as one request can take.
const BATCH_FOLDER_COUNT: u64 = 5;
const BATCH_FILE_COUNT: u64 = BATCH_FOLDER_COUNT * FOLDER_FILE_COUNT;
const BATCHES_IN_FLIGHT: usize = 8;
const SAMPLE_COUNT: usize = 2000;

#[derive(Debug, Parser)]
#[command(name = "file-load", max_term_width = 100)]
struct Options {
    /// An administrator's credential file
    credentials: PathBuf,
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Take the number of files from one multiple of 500 to another
    Fill { from: u64, to: u64 },
    /// Print the seconds of a commit and of a listing in random folders, a pair on each line
    Time { file_count: u64 },
}

struct Folders {
    env: Env,
    namespaces: Vec<Namespace>,
}

impl Folders {
    fn namespace(&self, folder: u64) -> &Namespace {
        &self.namespaces[(folder / BATCH_FOLDER_COUNT % NAMESPACE_COUNT) as usize]
    }

    fn new_file(&self, folder: u64) -> Result<Op> {
        let path = Path::parse(&format!("/{folder}/{:016x}.dat", self.env.random.u64()))?;
        let manifest = Manifest::inline(Bytes::copy_from_slice(&self.env.random.bytes::<16>()));
        let content = NewContent::File { manifest, receipts: Vec::new() };
        Ok(Op::CommitVersion { path, expect: Expect::Absent, content, attributes: Attributes::default() })
    }

    async fn fill(&self, batch: u64) -> Result<()> {
        let (first, mut ops) = (batch * BATCH_FOLDER_COUNT, Vec::new());
        for folder in first..first + BATCH_FOLDER_COUNT {
            ops.push(Op::Mkdir { path: path_of(folder)?, parents: false, attributes: Attributes::default() });
            for _ in 0..FOLDER_FILE_COUNT {
                ops.push(self.new_file(folder)?);
            }
        }
        self.apply(first, ops).await
    }

    async fn apply(&self, folder: u64, ops: Vec<Op>) -> Result<()> {
        self.namespace(folder)
            .apply_all(Mode::Atomic, ops)
            .await?
            .into_iter()
            .try_for_each(|done| done.map(drop))
    }

    async fn time(&self, file_count: u64) -> Result<()> {
        let [written, listed] = [(); 2].map(|()| self.env.random.below(file_count / FOLDER_FILE_COUNT));
        let started = time::now();
        self.apply(written, vec![self.new_file(written)?]).await?;
        let (commit, started) = (started.elapsed(), time::now());
        let found = self.namespace(listed).list_whole_dir(&path_of(listed)?).await?.len() as u64;
        if found < FOLDER_FILE_COUNT {
            return Err(Error::corrupt(format!("folder {listed} has only {found} files")));
        }
        Ok(writeln!(std::io::stdout(), "{} {}", commit.as_secs_f64(), started.elapsed().as_secs_f64())?)
    }
}

fn path_of(folder: u64) -> Result<Path> {
    Path::parse(&format!("/{folder}"))
}

async fn run(Options { credentials, action }: Options) -> Result<()> {
    let (env, mut namespaces) = (Env::real(), Vec::new());
    let file = StoredCredentials::load(&*env.disk, &credentials)?.file;
    let cluster = file.connect_from(&env, ClientConfig::default(), TIMEOUT, None).await?.cluster;
    for number in 0..NAMESPACE_COUNT {
        let name = NamespaceName::parse(&format!("files{number}"))?;
        if matches!(action, Action::Fill { from: 0, .. }) {
            cluster.create_namespace(&name, None).await?;
        }
        namespaces.push(Namespace::open(cluster.clone(), &name).await?);
    }
    let folders = Folders { env, namespaces };
    match action {
        Action::Fill { from, to } => {
            let batches = stream::iter(from / BATCH_FILE_COUNT..to / BATCH_FILE_COUNT);
            batches.map(|batch| folders.fill(batch)).buffer_unordered(BATCHES_IN_FLIGHT).try_collect().await
        }
        Action::Time { file_count } => {
            stream::iter(0..SAMPLE_COUNT).then(|_| folders.time(file_count)).try_collect().await
        }
    }
}

fn main() -> Result<()> {
    env::task::run(Box::pin(run(Options::parse())))
}
