//! Sign-in and session renewal. A device token is exchanged for a session token, and again whenever that
//! expires or the user's permissions change.
//!
//! Owns: when to renew, and retrying a request that was rejected for a stale session token.
//! Knows nothing of: session token contents, device token storage.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use bytes::Bytes;
use env::Env;
use env::time::{Duration, Instant, now};
use net::{Client, ClientConfig, ClientIdentity, Dial, NetworkPath, Reply, Request, Target, Transport};
use proto::Call;
use proto::accounts::{Proof, SignIn, SignedIn};
use proto::map::ClusterMap;
use tokio::sync::watch;
use types::limits::{EXCHANGE_TIMEOUT, LEADER_ATTEMPT_TIMEOUT};
use types::{Error, ErrorCode, ErrorKind, Millis, NodeId, RegionId, Result};

use crate::cluster::{Cluster, Endpoints};
use crate::limits::{
    KNOWN_NODE_COUNT_MAX, RENEWAL_LEAD_MS_MIN, RENEWAL_PERCENT, SESSION_TOKEN_ATTEMPT_COUNT, SILENCE_MIN,
    SLOT_POLL_PERIOD,
};
use crate::retry::RetryPolicy;
use crate::seeds::{call_on_any_path, first_live, merge, prefer_live, shuffled_metas};
use crate::session_token_file::SessionTokenFile;

/// Tries to sign in at each of `endpoints` in turn.
pub async fn sign_in(
    dial: &dyn Dial,
    endpoints: &[SocketAddr],
    transport: Transport,
    proof: &Proof,
) -> Result<SignedIn> {
    let question = SignIn { proof: proof.clone(), from: None };
    ask_in_turn(dial, endpoints, transport, &question, sign_in_timeout(proof)).await
}

/// Signs in, and waits up to `patience` for a cluster that is up but cannot serve yet, as during an election.
async fn sign_in_within(
    env: &Env,
    dial: &dyn Dial,
    Endpoints { addresses, transport }: &Endpoints,
    proof: &Proof,
    patience: Duration,
) -> Result<SignedIn> {
    let (deadline, retries) = (now() + patience, RetryPolicy::of_client());
    for attempt in 0.. {
        let error = match sign_in(dial, addresses, *transport, proof).await {
            Err(e) if e.is_transient() => e,
            outcome => return outcome,
        };
        match retries.pause(&error, attempt, deadline, &env.random) {
            Some(pause)
                if error.kind() == ErrorKind::Busy
                    || first_live(dial, *transport, addresses).await.is_ok() =>
            {
                env::time::sleep(pause).await
            }
            _ => return Err(error),
        }
    }
    unreachable!("the loop ends by returning")
}

/// Sign-in timeout per node.
pub(crate) fn sign_in_timeout(proof: &Proof) -> Duration {
    match proof {
        // Password hashing is slow, especially with concurrent sign-ins.
        Proof::Password { .. } | Proof::Token(_) | Proof::Link { .. } => LEADER_ATTEMPT_TIMEOUT * 6,
        Proof::Returned(_) | Proof::Vouched(_) => EXCHANGE_TIMEOUT,
    }
}

/// Tries the nodes in turn until one responds. If all fail, returns the error of one that is up, or else the last.
pub(crate) async fn ask_in_turn<Q: Call>(
    dial: &dyn Dial,
    endpoints: &[SocketAddr],
    transport: Transport,
    question: &Q,
    timeout: Duration,
) -> Result<Q::Answer> {
    let request = Request::of(question, Bytes::new());
    let deadline = now() + LEADER_ATTEMPT_TIMEOUT * 2;
    loop {
        let mut errors = Vec::new();
        let (mut left, started, mut is_sorted) = (endpoints.to_vec(), now(), false);
        while !left.is_empty() {
            // A silent node's neighbours may be silent too.
            if !is_sorted && left.len() > 1 && started.elapsed() >= SILENCE_MIN {
                prefer_live(dial, transport, &mut left).await;
                is_sorted = true;
            }
            let target = Target { transport, address: left.remove(0), node: None };
            match call_on_any_path(dial, &target, &request, timeout).await {
                Ok(reply) => return reply.answer::<Q>(),
                // We present no certificate, so a certificate rejection concerns that node, not us.
                Err(e) if e.is_transient() || net::is_certificate_rejection(&e) => {
                    errors.push((target.address, e))
                }
                Err(e) => return Err(e),
            }
        }
        // An account is briefly unavailable while its slot or its leader moves.
        let is_in_transit = errors.iter().any(|(_, e)| e.kind() == ErrorKind::StaleEpoch);
        if !is_in_transit || now() >= deadline {
            if errors.len() > 1
                && let Ok(live) = first_live(dial, transport, endpoints).await
            {
                errors.retain(|(address, _)| *address == live);
            }
            return Err(errors.pop().map_or_else(|| Error::invalid("no node address is known"), |(_, e)| e));
        }
        env::time::sleep(SLOT_POLL_PERIOD).await;
    }
}

/// When to renew a session token: late in what is left of its life, at a moment that differs between devices.
fn renewal_time(env: &Env, expires: Millis) -> u64 {
    let now = env.clock.wall();
    let percent = match expires.since(now) {
        left if left < RENEWAL_LEAD_MS_MIN => return expires.0,
        left => left / 100,
    };
    now.0
        + percent * RENEWAL_PERCENT.start
        + env.random.below(percent * (RENEWAL_PERCENT.end - RENEWAL_PERCENT.start))
}

/// Connections of a signed-in user.
pub struct SignedDial {
    env: Env,
    client: Client,
    /// An anonymous client for signing in, since a stale session token cannot open a connection.
    anonymous: Client,
    client_identity: ClientIdentity,
    endpoints: Endpoints,
    /// The map, once there is one: the endpoints may leave the cluster while the session lasts.
    map: OnceLock<(watch::Receiver<Arc<ClusterMap>>, RegionId)>,
    /// The credential for renewals: a device token or a link.
    proof: Proof,
    cache: Option<SessionTokenFile>,
    /// Expiry of the session token.
    expires: AtomicU64,
    /// When to renew it while it is still valid.
    due: AtomicU64,
    /// Serializes renewals and holds the time of the last one.
    renewed: tokio::sync::Mutex<Instant>,
}

impl SignedDial {
    /// Signs in with a device token or a [`Proof::Link`].
    pub async fn open(
        env: &Env,
        client: Client,
        client_identity: ClientIdentity,
        endpoints: Endpoints,
        proof: impl Into<Proof>,
    ) -> Result<(Arc<Self>, SignedIn)> {
        Self::open_keeping(env, client, client_identity, endpoints, proof.into(), None).await
    }

    /// Signs in, reusing a cached session token if possible. Renewed tokens are cached too.
    pub async fn open_keeping(
        env: &Env,
        client: Client,
        client_identity: ClientIdentity,
        endpoints: Endpoints,
        proof: Proof,
        cache: Option<SessionTokenFile>,
    ) -> Result<(Arc<Self>, SignedIn)> {
        Self::open_within(env, (client, client_identity), endpoints, proof, cache, Duration::ZERO).await
    }

    /// The same, with the `patience` of [`sign_in_within`].
    pub(crate) async fn open_within(
        env: &Env,
        (client, client_identity): (Client, ClientIdentity),
        endpoints: Endpoints,
        proof: Proof,
        cache: Option<SessionTokenFile>,
        patience: Duration,
    ) -> Result<(Arc<Self>, SignedIn)> {
        let config = ClientConfig { tcp_connections: 1, quic_connections: 1 };
        let anonymous = client.to_anonymous(env, config)?;
        let signed = match cache.as_ref().and_then(SessionTokenFile::load) {
            Some(signed) => signed,
            None => {
                let signed = sign_in_within(env, &anonymous, &endpoints, &proof, patience).await?;
                cache.iter().for_each(|cache| cache.save(&signed));
                signed
            }
        };
        client_identity.show_pass(signed.pass.clone());
        let expires = AtomicU64::new(signed.expires.0);
        let due = AtomicU64::new(renewal_time(env, signed.expires));
        let renewed = tokio::sync::Mutex::new(now());
        let env = env.clone();
        Ok((
            Arc::new(Self {
                env,
                client,
                anonymous,
                client_identity,
                endpoints,
                map: OnceLock::new(),
                proof,
                cache,
                expires,
                due,
                renewed,
            }),
            signed,
        ))
    }

    /// Renews at the cluster's current nodes from now on.
    pub fn follow(&self, cluster: &Cluster) {
        self.map.get_or_init(|| (cluster.watch_map(), cluster.region()));
    }

    /// Renews the session token, unless another task has done so since `requested_at`.
    async fn renew(&self, requested_at: Instant) -> Result<()> {
        let mut renewed = self.renewed.lock().await;
        if *renewed > requested_at {
            return Ok(());
        }
        let started = now();
        let Endpoints { addresses, transport } = &self.endpoints;
        let mut current = self.metas();
        current.truncate(KNOWN_NODE_COUNT_MAX);
        // The given addresses come last, or every device would renew at the first of them.
        let seeds = merge(&[&current[..], addresses].concat(), &current);
        self.adopt(sign_in(&self.anonymous, &seeds, *transport, &self.proof).await?);
        *renewed = started;
        Ok(())
    }

    /// Renews a session token that is still valid, over the connection that is open or about to be used. If that fails,
    /// there is time for another attempt.
    async fn renew_early(&self, target: &Target) {
        let (Ok(mut renewed), started) = (self.renewed.try_lock(), now()) else { return };
        self.due.store(renewal_time(&self.env, Millis(self.expires.load(Relaxed))), Relaxed);
        let question = Request::of(&SignIn { proof: self.proof.clone(), from: None }, Bytes::new());
        let reply = self.client.call(target, question, LEADER_ATTEMPT_TIMEOUT).await;
        if let Ok(signed) = reply.and_then(|reply| reply.answer::<SignIn>()) {
            self.adopt(signed);
            *renewed = started;
        }
    }

    fn adopt(&self, signed: SignedIn) {
        self.cache.iter().for_each(|cache| cache.save(&signed));
        self.client_identity.show_pass(signed.pass);
        self.expires.store(signed.expires.0, Relaxed);
        self.due.store(renewal_time(&self.env, signed.expires), Relaxed);
    }

    fn metas(&self) -> Vec<SocketAddr> {
        let shuffle = |(map, region): &(watch::Receiver<Arc<ClusterMap>>, _)| {
            shuffled_metas(&map.borrow(), *region, &self.env.random)
        };
        self.map.get().map(shuffle).unwrap_or_default()
    }

    /// Renews the session token whenever a node finds it stale.
    async fn with_fresh_token<T, F: Future<Output = Result<T>>>(&self, attempt: impl Fn() -> F) -> Result<T> {
        let mut requested_at = now();
        if self.env.clock.wall() > Millis(self.expires.load(Relaxed)) {
            self.renew(requested_at).await?;
        }
        for _ in 1..SESSION_TOKEN_ATTEMPT_COUNT {
            match attempt().await {
                // Safe to retry: the request was rejected for a stale session token.
                Err(e) if e.code() == Some(ErrorCode::SignInAgain) => {
                    self.renew(requested_at).await?;
                    requested_at = now();
                }
                answer => return answer,
            }
        }
        attempt().await
    }
}

#[async_trait]
impl Dial for SignedDial {
    async fn call(&self, target: &Target, request: Request, timeout: Duration) -> Result<Reply> {
        if (self.due.load(Relaxed)..self.expires.load(Relaxed)).contains(&self.env.clock.wall().0) {
            Box::pin(self.renew_early(target)).await;
        }
        self.with_fresh_token(|| self.client.call(target, request.clone(), timeout)).await
    }

    fn open_target(&self) -> Option<Target> {
        self.client.open_target()
    }

    fn waits_over_tcp(&self) -> bool {
        self.client.path() == Some(NetworkPath::Quic)
    }

    fn own_node(&self) -> Option<NodeId> {
        self.client.own_node()
    }

    fn stall_count(&self) -> usize {
        self.client.stall_count()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn devices_that_sign_in_together_renew_apart_and_in_time() {
        env::task::run_simulated(1, async {
            let env = Env::simulated(1);
            let minute =
                |_| (renewal_time(&env, env.clock.wall().plus(3_600_000)) - env.clock.wall().0) / 60_000;
            assert_eq!(BTreeSet::from_iter((0..1000).map(minute)), BTreeSet::from_iter(45..57));
            let soon = env.clock.wall().plus(RENEWAL_LEAD_MS_MIN - 1);
            assert_eq!(renewal_time(&env, soon), soon.0, "a short token is used to its end");
        });
    }
}
