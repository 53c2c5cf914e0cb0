//! Runs the oracle's clients while faults are injected externally, and stores all that its checkers need.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use client::CredentialFile;
use env::{Env, Random};
use net::{Client, ClientConfig, ClientIdentity};
use oracle::{Attempt, DialerFactory, History, Mix, Revokes, Session, Survey, Workload};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use types::{Millis, NamespaceName, Result};

/// Number of concurrent clients.
const CLIENT_COUNT: usize = 6;
/// Most clients' request deadline: longer than an election, but acceptable to a user.
const LONG_TIMEOUT: Duration = Duration::from_secs(20);
/// The other clients time out before a new leader is elected, so only they see unknown outcomes.
const SHORT_TIMEOUT: Duration = Duration::from_millis(1_500);
/// Slack allowed beyond an operation's request deadlines, for busy machines.
const GRACE: Duration = Duration::from_secs(10);
/// How often the directory is checked for the next instruction.
const POLL_PERIOD: Duration = Duration::from_millis(100);
/// Each client has connections of its own, like the command line.
const CONNECTIONS: ClientConfig = ClientConfig { quic_connections: 1, tcp_connections: 1 };

/// What to run, and where.
#[derive(Clone, Debug, clap::Args)]
pub struct RecordOptions {
    /// An administrator's credential file
    #[arg(long, env = "CLOUDSYNC_CREDENTIALS")]
    credentials: PathBuf,
    /// An empty namespace
    #[arg(long)]
    namespace: String,
    /// Decides the operations
    #[arg(long)]
    seed: u64,
    /// A file named `stop` in this directory stops the clients, and then one named `survey` has everything read back
    #[arg(long)]
    dir: PathBuf,
    /// The file for the history
    #[arg(long)]
    out: PathBuf,
    /// After this many MiB, only small files are written
    #[arg(long, default_value_t = 1024)]
    mib: u32,
    /// A client's longest pause between two operations
    #[arg(long, default_value_t = 120, value_parser = clap::value_parser!(u64).range(1..))]
    pause_ms: u64,
    /// Also grant and revoke access, which works once per cluster
    #[arg(long)]
    revocations: bool,
}

/// The checkers' inputs. Only the build that stored them is sure to read them.
#[derive(Debug, Serialize, Deserialize)]
pub struct Recording {
    /// The time from which the history counts.
    pub started: Millis,
    pub history: History,
    pub survey: Result<Survey>,
    pub attempts: Option<Vec<Attempt>>,
}

/// Reports `started` and `stopped`, a line each.
pub async fn run(env: &Env, options: &RecordOptions, report: fn(&str) -> Result<()>) -> Result<()> {
    let load = || CredentialFile::load(&*env.disk, &options.credentials);
    let open = async |timeout| {
        let cluster = load()?.connect(&Session::env(env), CONNECTIONS, timeout).await?.cluster;
        Session::new(cluster, &NamespaceName::parse(&options.namespace)?).await
    };
    let wait_for = async |name| {
        while !env.disk.exists(&options.dir.join(name)) {
            env::time::sleep(POLL_PERIOD).await;
        }
    };
    let mut sessions = Vec::new();
    for timeout in [LONG_TIMEOUT, LONG_TIMEOUT, SHORT_TIMEOUT].into_iter().cycle().take(CLIENT_COUNT + 1) {
        sessions.push(oracle::with_retries(async || open(timeout).await).await?);
    }
    let ((stop, stopped), random) = (watch::channel(false), Random::seeded(options.seed));
    let mut revokes = None;
    if options.revocations {
        let (owner, random) = (open(LONG_TIMEOUT).await?.cluster, Random::seeded(random.u64()));
        revokes = Some(Revokes::prepare(owner, dialers(env, &load()?)?, random, stopped.clone()).await?);
    }
    let written_bytes_max = u64::from(options.mib) << 20;
    let mix = Mix { written_bytes_max, pause_ms: options.pause_ms / 6..options.pause_ms, ..Mix::default() };
    let workload = Workload { mix, grace: GRACE, leader_reader_count: 1, ..Workload::default() };
    let started = env.clock.wall();
    report("started\n")?;
    let (history, attempts, _) = tokio::try_join!(
        oracle::run(sessions, &workload, &random, env::time::now(), stopped),
        async {
            let Some(revokes) = revokes else { return Ok(None) };
            revokes.run().await.map(Some)
        },
        async {
            wait_for("stop").await;
            Ok(stop.send(true))
        },
    )?;
    report("stopped\n")?;
    wait_for("survey").await;
    let survey = async { oracle::survey(&open(LONG_TIMEOUT).await?, written_bytes_max / 4).await }.await;
    let recording = Recording { started, history, survey, attempts };
    Ok(env.disk.write_atomic(&options.out, &proto::encode_plain(&recording))?)
}

fn dialers(env: &Env, file: &CredentialFile) -> Result<DialerFactory> {
    let (env, trust) = (env.clone(), file.credentials()?.trust().clone());
    Ok(Arc::new(move |token| {
        let identity = ClientIdentity::anonymous(&trust);
        token.into_iter().for_each(|token| identity.show_pass(token));
        Arc::new(
            Client::new(&env, &identity, CONNECTIONS).expect("the other clients use the same trust anchor"),
        )
    }))
}
