//! Goal: a node's certificate is renewed while it runs, and used without a restart; one that has expired is
//! repaired with one command. Method: a real node in this process, on real files and sockets, and a wall
//! clock that the test sets.
#![allow(clippy::unwrap_used)] // This whole file is test code, so its helpers may panic too.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use client::{ADMIN_FILE, Cluster, CredentialFile};
use env::Env;
use env::testing::TempDir;
use net::ClientConfig;
use node::config::NodeConfig;
use node::{Embedded, Node, RealPlatform, prepare_embedded};
use proto::certificates::{ListCertificates, RevokeCertificates, Which};
use types::{Error, ErrorKind, Identity, NodeId, Result, Serial};

use crate::process::{Process, address};

const TIMEOUT: Duration = Duration::from_secs(20);
const DAY_MS: i64 = 24 * 3600 * 1000;

/// A single-node cluster, which can be started and stopped, on a clock of its own.
struct Bench {
    env: Env,
    dir: TempDir,
    listen: SocketAddr,
    process: Option<Process>,
}

impl Bench {
    fn new() -> Self {
        let env = Env { clock: Env::simulated(0).clock, ..Env::real() };
        let listen = address(&env.random);
        Self { env, dir: env::testing::temp_dir(), listen, process: None }
    }

    fn data(&self) -> PathBuf {
        self.dir.join("data")
    }

    /// Starts like `cloudsync up`, or like `cloudsync node` if not `prepared`.
    async fn start(&mut self, prepared: bool) -> Result<()> {
        let node = start_node(self.env.clone(), self.data(), self.listen, prepared);
        self.process = Some(Process::start(node).await?);
        Ok(())
    }

    fn stop(&mut self) {
        self.process = None;
    }

    /// Opens new connections, to see the node's current certificate.
    async fn connect(&self) -> Result<Arc<Cluster>> {
        let file = CredentialFile::load(&*self.env.disk, &self.data().join(ADMIN_FILE)).unwrap();
        Ok(file.connect(&self.env, ClientConfig::default(), TIMEOUT).await?.cluster)
    }

    /// Waits until the node has a valid certificate with this serial.
    async fn until_renewed(&self, serial: u64) {
        let cluster = self.connect().await.unwrap();
        eventually("a renewed certificate", async || {
            let list = cluster.ask_root(&ListCertificates {}).await.unwrap().certificates;
            let mine = list.iter().filter(|c| c.identity == Identity::Node(NodeId(1)));
            (mine.map(|c| c.serial).max() == Some(Serial(serial))).then_some(())
        })
        .await;
    }
}

/// Polls until there is a result; fails after [`TIMEOUT`].
async fn eventually<T>(what: &str, poll: impl AsyncFn() -> Option<T>) -> T {
    let found = async {
        loop {
            if let Some(found) = poll().await {
                return found;
            }
            tokio::task::yield_now().await;
        }
    };
    env::time::timeout(TIMEOUT, found).await.unwrap_or_else(|_| panic!("timed out waiting for {what}"))
}

async fn start_node(env: Env, data: PathBuf, listen: SocketAddr, prepared: bool) -> Result<Node> {
    let platform = RealPlatform::new(env.clone());
    let config = if prepared {
        NodeConfig {
            native: listen,
            control: SocketAddr::new(listen.ip(), listen.port() + 1),
            disks: disks(&data),
            data,
            ..NodeConfig::default()
        }
    } else {
        let Embedded { config, .. } = prepare_embedded(&env, &platform, &data, None, listen, None)?;
        config
    };
    Node::start(env, Arc::new(platform), NodeConfig { admin: None, ..config }).await
}

fn disks(data: &std::path::Path) -> Vec<PathBuf> {
    (1..=6).map(|n| data.join(format!("disk{n}"))).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_certificate_is_renewed_in_time_and_repaired_when_it_is_too_late() {
    let mut bench = Bench::new();
    bench.start(false).await.unwrap();
    let before = bench.connect().await.unwrap();
    bench.stop();
    // Two thirds of its lifetime, plus the maximum jitter.
    bench.env.clock.jump(65 * DAY_MS);
    bench.start(true).await.unwrap();
    bench.until_renewed(3).await;
    // The first certificate has expired. The node presents the new one as both server and client.
    bench.env.clock.jump(30 * DAY_MS);
    let after = bench.connect().await.unwrap();
    for cluster in [&before, &after] {
        assert!(cluster.fetch_status().await.unwrap().nodes[&NodeId(1)].silent_ms.unwrap() < 5000);
    }
    bench.stop();
    bench.start(true).await.unwrap();
    assert!(bench.connect().await.is_ok(), "the new certificate was persisted");
    bench.stop();

    bench.env.clock.jump(300 * DAY_MS);
    let error = bench.start(true).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Denied);
    for words in ["certificate of node 1 expired", "token create --renew 1", "cloudsync renew --config"] {
        assert!(error.message().contains(words), "{error}");
    }
    // A single-node cluster must renew its own certificate.
    bench.start(false).await.unwrap();
    bench.until_renewed(4).await;
    assert!(bench.connect().await.is_ok(), "the administrator's certificate had expired too");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_remembers_revoked_certificates() {
    let mut bench = Bench::new();
    bench.start(false).await.unwrap();
    let cluster = bench.connect().await.unwrap();
    let which = Which::Of(Identity::Admin("admin".into()));
    // It may cut off its own answer.
    let revoked = cluster.ask_root(&RevokeCertificates { which, own: None, force: true }).await;
    assert!(revoked.as_ref().err().is_none_or(|e| e.kind() == ErrorKind::Denied), "{revoked:?}");
    // The revocation arrives with the first heartbeat after the command. A connection that is open at that
    // moment closes without a reason.
    let denied = |e: &Error| e.kind() == ErrorKind::Denied;
    let first = eventually("a refusal", async || bench.connect().await.err().filter(denied)).await;
    bench.stop();
    bench.start(true).await.unwrap();
    // After a restart, it applies before the first heartbeat.
    let refused = async || match bench.connect().await {
        Ok(_) => panic!("a revoked certificate was accepted"),
        Err(e) => Some(e).filter(denied),
    };
    let second = eventually("a refusal", refused).await;
    for error in [first, second] {
        assert!(error.message().contains("was revoked"), "{error}");
    }
}
