//! Repeatedly grants and revokes access while faults are injected externally. No request begun after an
//! acknowledged revocation may succeed (I-ACL).

use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use client::{Cluster, Connection, CredentialFile, Namespace};
use env::Env;
use env::task::JoinSet;
use env::time::{Instant, now, sleep};
use net::{ClientConfig, Reply, Request};
use oracle::{AccessKind, Attempt, Color, Right, revoked};
use proto::block::{ChunkKind, GetChunk};
use proto::map::Role;
use proto::namespace::{Freshness, Opened, Stat, View};
use proto::shares::{AccessRole, ChangeAccess};
use types::{ChunkId, Error, NamespaceId, NodeId, Path, Principal, Result};

/// How long one probe waits for a node that may be paused.
const PROBE_TIMEOUT: Duration = Duration::from_millis(1500);
/// How long a chunk is probed: longer than its ticket may be honoured.
const CHUNK_PERIOD: Duration = Duration::from_secs(6);

/// Options of the revocation test.
#[derive(Clone, Debug, clap::Args)]
pub struct Revokes {
    /// Credential file of a user whose home has a file /secret larger than 4 KiB
    #[arg(long)]
    owner: PathBuf,
    /// Credential file of the user who gains and loses access
    #[arg(long)]
    reader: PathBuf,
    /// Number of rounds
    #[arg(long, default_value_t = 200)]
    rounds: u32,
}

/// The attempts made after revocations.
#[derive(Debug, Default)]
struct Attempts(Mutex<Vec<Attempt>>);

impl Attempts {
    fn record(&self, access_kind: AccessKind, node: NodeId, after: Duration, answer: &Result<Reply>) {
        let attempt = Attempt::of(access_kind, Some(node), Right::Grant, after, answer);
        self.0.lock().expect("lock poisoned").extend(attempt);
    }
}

/// Returns whether all revocations held, and a report.
pub async fn run(env: &Env, revokes: &Revokes) -> Result<(bool, String)> {
    let connect = async |path: &PathBuf| {
        let file = CredentialFile::load(&*env.disk, path)?;
        file.connect(env, ClientConfig::default(), Duration::from_secs(60)).await
    };
    let (owner, reader) = (connect(&revokes.owner).await?, connect(&revokes.reader).await?);
    let signed = |connection: &Connection| {
        connection
            .signed
            .clone()
            .ok_or_else(|| Error::invalid("these are not the credentials of a signed-in user"))
    };
    let (home, who) = (signed(&owner)?.home, Principal::User(signed(&reader)?.login));
    let (attempts, mut chunks, mut times) = (Arc::new(Attempts::default()), JoinSet::new(), Vec::new());
    for _ in 0..revokes.rounds {
        change(&owner.cluster, home, &who, Some(AccessRole::Viewer)).await?;
        let opened = open(&reader.cluster, home).await?;
        let started = now();
        change(&owner.cluster, home, &who, None).await?;
        times.push(started.elapsed());
        let answered = now();
        probe(&reader.cluster, home, answered, &attempts).await;
        chunks.spawn(probe_chunk(reader.cluster.clone(), opened, answered, attempts.clone()));
    }
    while chunks.join_next().await.is_some() {}
    times.sort();
    let at = |part: usize| times[(times.len() - 1) * part / 100].as_millis();
    let verdicts = revoked(&attempts.0.lock().expect("lock poisoned"));
    let mut text =
        format!("{} revokes, answered in {} ms (median), {} ms (p99)\n", times.len(), at(50), at(99));
    for verdict in &verdicts {
        text.push_str(&format!(
            "{}: {:?}, tried {} times\n",
            verdict.claim,
            verdict.color(),
            verdict.exercised
        ));
        verdict.violations.iter().for_each(|violation| text.push_str(&format!("  ! {violation}\n")));
    }
    Ok((verdicts.iter().all(|verdict| verdict.color() != Color::Red), text))
}

/// Retries until the change succeeds, since faults make requests fail.
async fn change(
    cluster: &Cluster,
    namespace: NamespaceId,
    who: &Principal,
    role: Option<AccessRole>,
) -> Result<()> {
    loop {
        let changes = vec![(who.clone(), role)];
        let change =
            ChangeAccess { namespace, changes, valid_ms: None, partly: false, message: String::new() };
        match cluster.change_access(change).await {
            Ok(changed) => return changed.results.into_iter().collect::<Result<Vec<()>>>().map(drop),
            Err(e) if e.is_transient() => sleep(Duration::from_millis(50)).await,
            Err(e) => return Err(e),
        }
    }
}

async fn open(cluster: &Arc<Cluster>, home: NamespaceId) -> Result<Opened> {
    let (namespace, path) = (Namespace::of(cluster.clone(), home), Path::parse("/secret")?);
    loop {
        match namespace.open_version(&path, None).await {
            Err(e) if e.is_transient() => sleep(Duration::from_millis(50)).await,
            answer => return answer,
        }
    }
}

/// Sends a stale read to every node.
async fn probe(cluster: &Arc<Cluster>, home: NamespaceId, revoked: Instant, attempts: &Arc<Attempts>) {
    let question = Stat { view: View { namespace: home, freshness: Freshness::Stale }, path: Path::root() };
    let request = Request::of(&question, Default::default());
    let mut probes = JoinSet::new();
    for node in nodes(cluster, Role::Meta) {
        let (cluster, request, attempts) = (cluster.clone(), request.clone(), attempts.clone());
        probes.spawn(async move {
            let after = revoked.elapsed();
            let answer = cluster.call_node(node, request, PROBE_TIMEOUT).await;
            attempts.record(AccessKind::Metadata, node, after, &answer);
        });
    }
    while probes.join_next().await.is_some() {}
}

/// Presents an old ticket to every node until well after it must be rejected.
async fn probe_chunk(cluster: Arc<Cluster>, opened: Opened, revoked: Instant, attempts: Arc<Attempts>) {
    let Some((id, ticket)) = first_chunk(&opened).zip(opened.tickets.first().copied()) else { return };
    let request =
        Request::of(&GetChunk { id, ticket, kind: ChunkKind::Data, range: None }, Default::default());
    while revoked.elapsed() < CHUNK_PERIOD {
        for node in nodes(&cluster, Role::Block) {
            let after = revoked.elapsed();
            let answer = cluster.call_node(node, request.clone(), PROBE_TIMEOUT).await;
            attempts.record(AccessKind::Chunk, node, after, &answer);
        }
        sleep(Duration::from_secs(1)).await;
    }
}

fn first_chunk(opened: &Opened) -> Option<ChunkId> {
    match &opened.manifest.content {
        chunk::manifest::Content::Chunks(chunks) => chunks.first().map(|chunk| chunk.id),
        _ => None,
    }
}

fn nodes(cluster: &Cluster, role: Role) -> Vec<NodeId> {
    let map = cluster.map();
    map.nodes.iter().filter(|(_, node)| node.roles.contains(&role)).map(|(id, _)| *id).collect()
}
