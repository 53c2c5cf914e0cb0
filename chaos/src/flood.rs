//! Offers a running node several times the work that it can do, while one more person works quietly.
//!
//! Owns: the load, and the raw figures of each phase.
//! Knows nothing of: what is good enough (`chaos/overload.py`).

use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use client::{Cluster, CredentialFile, Namespace};
use env::Env;
use env::task::{JoinSet, spawn};
use env::time::{Instant, now, sleep, sleep_until};
use net::{ClientConfig, Request};
use proto::namespace::{DirRef, Freshness, ListDir, Mode, Op, OrderBy, View};
use serde_json::{Value, json};
use types::limits::{LEADER_ATTEMPT_TIMEOUT, LEADER_WAIT_TIMEOUT};
use types::{Error, NamespaceId, Path, Result};

/// The pauses of a client that ignores the delay that a node asks for.
const IMPATIENT_BACKOFF_MS: [u64; 5] = [10, 30, 60, 100, 150];
/// Requests at once that keep a node busy without overloading it.
const MEASURING_COUNT: usize = 8;
const MEASURING_TIME: Duration = Duration::from_secs(8);
const QUIET_PERIOD: Duration = Duration::from_millis(200);
/// After a load ends, latency is sampled from the first of these times until the second.
const RECOVERY_TIMES: [Duration; 2] = [Duration::from_secs(10), Duration::from_secs(13)];

/// Options of the flood.
#[derive(Clone, Debug, clap::Args)]
pub struct Flood {
    /// Credential file of the quiet person, who creates folders
    #[arg(long)]
    quiet: PathBuf,
    /// Entries of the folder that each of the others lists
    #[arg(long)]
    entries: u32,
    /// Multiples of the node's capacity to offer, one after another
    #[arg(long, value_delimiter = ',', required = true)]
    factors: Vec<f64>,
    /// Seconds that each lasts
    #[arg(long)]
    seconds: u64,
    /// Credential files of the others; every second one ignores the delay that a node asks for
    #[arg(required = true)]
    loud: Vec<PathBuf>,
}

struct Person {
    cluster: Arc<Cluster>,
    home: Namespace,
}

impl Person {
    async fn sign_in(env: &Env, path: &std::path::Path) -> Result<Self> {
        let file = CredentialFile::load(&*env.disk, path)?;
        let connection = file.connect(env, ClientConfig::default(), Duration::from_secs(30)).await?;
        let signed = connection.signed.ok_or_else(|| Error::invalid("the credentials must be a person's"))?;
        Ok(Self { home: Namespace::of(connection.cluster.clone(), signed.home), cluster: connection.cluster })
    }

    async fn create(&self, names: impl Iterator<Item = String>) -> Result<()> {
        let mkdir = |name| {
            Ok(Op::Mkdir {
                path: Path::parse(&format!("/{name}"))?,
                parents: false,
                attributes: Default::default(),
            })
        };
        self.home
            .apply_all(Mode::PerItem, names.map(mkdir).collect::<Result<_>>()?)
            .await?
            .into_iter()
            .try_for_each(|done| done.map(drop))
    }

    /// The answer is not decoded, which would take as long as the node's work.
    async fn list(&self, entries: u32, is_impatient: bool) -> Result<()> {
        let (id, deadline) = (self.home.id(), now() + LEADER_WAIT_TIMEOUT);
        let request = Request::of(&listing(id, entries), Default::default());
        if !is_impatient {
            return self
                .cluster
                .send_until(id.slot(), request, LEADER_ATTEMPT_TIMEOUT, deadline)
                .await
                .map(drop);
        }
        for round in 0.. {
            let (map, left) = (self.cluster.map(), deadline.saturating_duration_since(now()));
            let voter = map.voters(map.namespace_partition(id))[0];
            let pause =
                Duration::from_millis(IMPATIENT_BACKOFF_MS[round.min(IMPATIENT_BACKOFF_MS.len() - 1)]);
            match self.cluster.call_node(voter, request.clone(), LEADER_ATTEMPT_TIMEOUT.min(left)).await {
                Err(e) if e.is_transient() && now() + pause < deadline => sleep(pause).await,
                answer => return answer.map(drop),
            }
            let _ = env::time::timeout_at(deadline, self.cluster.refresh_map(map.epoch)).await;
        }
        unreachable!("the loop ends by returning")
    }
}

fn listing(namespace: NamespaceId, limit: u32) -> ListDir {
    let view = View { namespace, freshness: Freshness::Linearizable };
    ListDir {
        view,
        dir: DirRef::Path(Path::root()),
        order: OrderBy::Name,
        descending: false,
        after: None,
        limit,
    }
}

/// When each of the quiet person's requests began, its folder, and how long it took or why it failed.
type Samples = Arc<Mutex<Vec<(Instant, String, Result<Duration>)>>>;

async fn work_quietly(person: Arc<Person>, samples: Samples) {
    for number in 0..u64::MAX {
        let (began, name) = (now(), number.to_string());
        let outcome = async {
            person.create(std::iter::once(name.clone())).await?;
            person.home.stat(&Path::parse(&format!("/{name}"))?).await
        };
        let outcome = outcome.await.map(|_| began.elapsed());
        samples.lock().expect("lock poisoned").push((began, name, outcome));
        sleep_until(began + QUIET_PERIOD).await;
    }
}

fn summarise(samples: &Samples, from: Instant, until: Instant) -> Value {
    let samples = samples.lock().expect("lock poisoned");
    let outcomes =
        samples.iter().filter(|(began, ..)| (from..until).contains(began)).map(|(.., outcome)| outcome);
    json!({
        "seconds": Vec::from_iter(outcomes.clone().flatten().map(Duration::as_secs_f64)),
        "errors": Vec::from_iter(outcomes.filter_map(|outcome| outcome.as_ref().err()).map(Error::to_string)),
    })
}

/// Listings a second.
async fn capacity(loud: &[Arc<Person>], entries: u32) -> Result<f64> {
    let (end, mut workers, mut total) = (now() + MEASURING_TIME, JoinSet::new(), 0);
    for person in loud.iter().cycle().take(MEASURING_COUNT) {
        let person = person.clone();
        workers.spawn(async move {
            let mut count = 0;
            while person.list(entries, false).await.map(|()| now() < end)? {
                count += 1;
            }
            Ok::<u32, Error>(count)
        });
    }
    while let Some(count) = workers.join_next().await {
        total += count.map_err(|e| Error::internal(e.to_string()))??;
    }
    Ok(f64::from(total) / MEASURING_TIME.as_secs_f64())
}

/// Begins listings at a fixed rate, however the earlier ones fare. Returns how many a second were answered by the end.
async fn offer(loud: &[Arc<Person>], entries: u32, rate: f64, time: Duration) -> f64 {
    let (began, answered) = (now(), Arc::new(AtomicU64::new(0)));
    for (number, person) in loud.iter().cycle().take((rate * time.as_secs_f64()) as usize).enumerate() {
        sleep_until(began + Duration::from_secs_f64(number as f64 / rate)).await;
        let (person, answered, is_impatient) =
            (person.clone(), answered.clone(), (number % loud.len()).is_multiple_of(2));
        spawn(
            async move { answered.fetch_add(person.list(entries, is_impatient).await.is_ok().into(), Relaxed) },
        );
    }
    answered.load(Relaxed) as f64 / began.elapsed().as_secs_f64()
}

/// Reports a line of JSON as each phase begins, and one with all figures at the end.
pub async fn run(env: &Env, flood: &Flood, report: fn(&str) -> Result<()>) -> Result<()> {
    let (quiet, mut loud) = (Arc::new(Person::sign_in(env, &flood.quiet).await?), Vec::new());
    for path in &flood.loud {
        let person = Person::sign_in(env, path).await?;
        for first in (0..flood.entries).step_by(100) {
            person
                .create((first..flood.entries.min(first + 100)).map(|number| format!("folder {number}")))
                .await?;
        }
        loud.push(Arc::new(person));
    }
    report("{\"measuring\":true}\n")?;
    sleep(QUIET_PERIOD * 5).await;
    let (capacity, samples) = (capacity(&loud, flood.entries).await?, Samples::default());
    let (began, worker) = (now(), spawn(work_quietly(quiet.clone(), samples.clone())));
    sleep(RECOVERY_TIMES[1] - RECOVERY_TIMES[0]).await;
    let (mut times, before) = (Vec::new(), (began, now()));
    for factor in &flood.factors {
        report(&format!("{}\n", json!({ "offering": factor })))?;
        let began = now();
        let useful = offer(&loud, flood.entries, factor * capacity, Duration::from_secs(flood.seconds)).await;
        times.push((factor, useful, began, now()));
        sleep(RECOVERY_TIMES[1]).await;
    }
    worker.abort();
    let phases = times.into_iter().map(|(factor, useful, began, ended)| {
        let after = summarise(&samples, ended + RECOVERY_TIMES[0], ended + RECOVERY_TIMES[1]);
        json!({ "factor": factor, "useful": useful, "during": summarise(&samples, began, ended + RECOVERY_TIMES[0]), "after": after })
    });
    let (phases, before) = (Vec::from_iter(phases), summarise(&samples, before.0, before.1));
    let samples = std::mem::take(&mut *samples.lock().expect("lock poisoned"));
    let acknowledged =
        Vec::from_iter(samples.into_iter().filter(|(.., outcome)| outcome.is_ok()).map(|(_, name, _)| name));
    report(&format!(
        "{}\n",
        json!({ "capacity": capacity, "before": before, "phases": phases, "acknowledged": acknowledged })
    ))
}
