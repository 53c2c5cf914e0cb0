//! Keeps the certificate that the cluster gets by ACME (decision 0085).
//!
//! Every node with the same names follows one state in the root partition. Whichever finds it due first orders for all.

mod order;
mod record;
mod transport;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use client::Cluster;
use env::task::JoinHandle;
use env::time::{self, Instant};
use net::{AcmeChallenges, HttpCertificate, Reach, Web, WebClient};
use proto::acme::{AcmeState, AcmeSubject, FetchAcme};
use proto::seal::ClusterSecret;
use tokio::sync::Mutex;
use tracing::{info, warn};
use types::{ErrorKind, Result};

use self::record::{Record, Secrets};
use crate::certificate::Certificates;
use crate::config::NodeConfig;
use crate::home::Home;
use crate::limits::{ACME_CHALLENGE_PAUSE, ACME_CHECK_PERIOD_MAX, ACME_CHECK_PERIOD_MIN, ACME_START_TIMEOUT};
use crate::outbound::outbound;

/// The node's copy of the last state with a certificate, for a start while the root partition is away.
const FILE: &str = "acme";

/// One node's part in getting the certificate.
pub struct Acme {
    cluster: Arc<Cluster>,
    web: Arc<dyn Web>,
    home: Home,
    secret: ClusterSecret,
    subject: AcmeSubject,
    email: String,
    shown: HttpCertificate,
    challenges: Arc<Challenges>,
    /// The chain that is shown, and the problem that was logged last.
    chain: String,
    problem: String,
}

impl Acme {
    /// Finds the present certificate, if there is one. `None` unless the node has names.
    pub async fn open(
        config: &NodeConfig,
        (cluster, home): (&Arc<Cluster>, &Home),
        secret: &ClusterSecret,
    ) -> Result<Option<Self>> {
        let (Some(subject), env) = (config.acme.subject(), &cluster.env) else { return Ok(None) };
        let web = WebClient::new(env, Reach::Https, config.authorities(env)?.pem())?;
        let challenges = Arc::new(Challenges { cluster: cluster.clone(), last: Mutex::default() });
        let mut acme = Self {
            cluster: cluster.clone(),
            web: outbound(cluster, Arc::new(web)),
            home: home.clone(),
            secret: secret.clone(),
            subject,
            email: config.acme.email.clone(),
            shown: HttpCertificate::awaited(env, challenges.clone()),
            challenges,
            chain: String::new(),
            problem: String::new(),
        };
        // One for earlier names serves those that remain, until the new one is there.
        let known = match acme.home.load(FILE) {
            Ok(kept) => Some(kept),
            Err(_) => time::timeout(ACME_START_TIMEOUT, acme.fetch()).await.ok().and_then(Result::ok),
        };
        if let Some(Err(e)) = known.map(|state| acme.show(&state)) {
            warn!("the certificate cannot be used: {e}");
        }
        Ok(Some(acme))
    }

    /// The certificate for the ports without one in files, and the challenges for all.
    pub fn for_ports(&self) -> (HttpCertificate, Arc<dyn AcmeChallenges>) {
        (self.shown.clone(), self.challenges.clone())
    }

    /// Spawns the task that follows the cluster's certificate, and orders one when it is due.
    pub fn keep(mut self, certificates: Certificates) -> JoinHandle<()> {
        env::task::spawn(async move {
            if self.cluster.map().nodes.len() > 1 {
                time::sleep(ACME_START_TIMEOUT).await;
            }
            loop {
                let (pause, problem) = match self.step().await {
                    Ok(state) => {
                        certificates.note_failed_orders(state.failure_count);
                        (pause_for(&state, self.cluster.env.clock.agreed()), state.problem)
                    }
                    Err(e) if e.kind() == ErrorKind::Conflict => {
                        (ACME_CHECK_PERIOD_MIN, self.problem.clone())
                    }
                    Err(e) => (ACME_CHECK_PERIOD_MIN, e.message().to_owned()),
                };
                if problem != self.problem && !problem.is_empty() {
                    warn!("no new certificate for {}: {problem}", self.subject.names.join(", "));
                }
                self.problem = problem;
                time::sleep(pause).await;
            }
        })
    }

    async fn step(&mut self) -> Result<AcmeState> {
        let mut state = self.fetch().await?;
        if state.wait_until <= self.cluster.env.clock.agreed() {
            let record = Record::take(&self.cluster, &self.secret, state).await?;
            state = order::renew(record, self.web.clone(), &self.email).await?;
        }
        self.show(&state)?;
        Ok(state)
    }

    async fn fetch(&self) -> Result<AcmeState> {
        let all = self.cluster.ask_root(&FetchAcme).await?;
        let first = || AcmeState { subject: self.subject.clone(), ..AcmeState::default() };
        Ok(all.into_iter().find(|state| state.subject == self.subject).unwrap_or_else(first))
    }

    fn show(&mut self, state: &AcmeState) -> Result<()> {
        if state.chain.is_empty() || state.chain == self.chain {
            return Ok(());
        }
        self.shown.replace(&state.chain, &Secrets::open(&self.secret, state)?.key)?;
        self.chain.clone_from(&state.chain);
        info!("now serving a certificate for {}", state.subject.names.join(", "));
        self.home.save(FILE, state)
    }
}

/// A fresh certificate needs no attention before it is due. While an order may be under way, the node looks often.
fn pause_for(state: &AcmeState, now: types::Millis) -> Duration {
    let left = Duration::from_millis(state.wait_until.since(now));
    match state.is_being_ordered {
        true => ACME_CHECK_PERIOD_MIN,
        false => left.clamp(ACME_CHECK_PERIOD_MIN, ACME_CHECK_PERIOD_MAX),
    }
}

/// Looks a challenge up when the authority asks for it, so that any node can answer it at once.
#[derive(Debug)]
struct Challenges {
    cluster: Arc<Cluster>,
    /// When the last lookup began, and what it found. Anybody can ask, so callers share lookups.
    last: Mutex<Option<(Instant, Vec<AcmeState>)>>,
}

#[async_trait]
impl AcmeChallenges for Challenges {
    async fn digest_for(&self, name: &str) -> Option<[u8; 32]> {
        let (asked, mut last) = (time::now(), self.last.lock().await);
        if last.as_ref().is_none_or(|(begun, _)| *begun < asked) {
            time::sleep(ACME_CHALLENGE_PAUSE).await;
            let begun = time::now();
            *last = Some((begun, self.cluster.ask_root(&FetchAcme).await.unwrap_or_default()));
        }
        // During a change of names, the others' subject may have the same name. The newest state comes first.
        let mut all = last.iter().flat_map(|(_, states)| states).flat_map(|state| &state.challenges);
        all.find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, digest)| *digest)
    }
}
