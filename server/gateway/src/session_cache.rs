//! Sessions per access key. Each key has its own cluster connections, which carry its permissions.
//!
//! Owns: signing in once per key, and limiting open connections.
//! Knows nothing of: signatures.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use client::{Blocks, Bucket, Cluster, Endpoints, SignedDial};
use env::time::{Instant, now};
use front::{Cache, Sessions};
use net::{Client, ClientConfig, ClientIdentity, Transport};
use proto::accounts::AccessKey;
use proto::audit::Actor;
use proto::cluster::FetchMap;
use proto::map::{ROOT, Role};
use proto::namespace::Done;
use proto::objects::ObjectOp;
use types::limits::GATEWAY_CACHE_AGE_MAX;
use types::limits::GATEWAY_DEADLINE;
use types::{Error, ErrorCode, ErrorKind, Login, NamespaceName, Result};

use crate::config::Config;
use crate::limits::BUCKET_COUNT_MAX;
use crate::limits::{GATEWAY_BUCKET_COUNT_MAX, GATEWAY_REJECTION_CACHE_TIME, GATEWAY_SESSION_COUNT_MAX};

/// Runs an idempotent operation on a bucket: `with_bucket!(session, &name, bucket => future)`. If the cached
/// bucket is gone, looks it up once more, since the name may have been reused.
macro_rules! with_bucket {
    ($session:expr, $name:expr, $bucket:ident => $act:expr) => {{
        let mut is_fresh = false;
        loop {
            match $session.bucket($name, is_fresh).await {
                Err(error) => break Err(error),
                Ok($bucket) => match $act.await {
                    Err(error) if !is_fresh && $crate::session_cache::is_gone(&error) => is_fresh = true,
                    done => break done,
                },
            }
        }
    }};
}
pub(crate) use with_bucket;

/// All recently active sessions.
#[derive(Debug)]
pub struct SessionCache {
    config: Config,
    gateway: Arc<Session>,
    sessions: Sessions<AccessKey, Session>,
    /// When the cluster last rejected a key.
    rejections: Cache<AccessKey, Instant>,
}

/// The cluster view of one access key, of a caller whom a bucket has admitted, or of the gateway itself.
#[derive(Debug)]
pub struct Session {
    /// The key's owner; `None` if the session has the gateway's rights.
    pub login: Option<Login>,
    /// The key has all its owner's permissions.
    pub is_unrestricted: bool,
    /// The session's cluster view.
    pub cluster: Arc<Cluster>,
    /// When the cluster last confirmed the key.
    confirmed: Mutex<Instant>,
    /// How many more buckets it may create before its owner's are counted again.
    bucket_allowance: AtomicUsize,
    blocks: Arc<Blocks>,
    /// Cached buckets by name. A deleted one is detected on use.
    buckets: Cache<NamespaceName, Arc<Bucket>>,
    /// The gateway's session, if it lends its rights and its buckets to this one.
    lender: Option<Arc<Session>>,
}

impl SessionCache {
    pub fn new(config: Config) -> Self {
        let gateway = Arc::new(Session::new(None, true, config.cluster.clone()));
        let sessions = Sessions::new(GATEWAY_SESSION_COUNT_MAX);
        Self { config, gateway, sessions, rejections: Cache::new(GATEWAY_SESSION_COUNT_MAX) }
    }

    /// The gateway's own session, as a node: for what it must know to decide, and for access logs. No caller's
    /// request runs in it.
    pub fn gateway(&self) -> &Arc<Session> {
        &self.gateway
    }

    /// A session for one request of a caller who is admitted by a bucket's policy or an ACL rather than by sharing.
    pub fn admitted(&self, actor: Actor) -> Arc<Session> {
        let cluster = Arc::new(self.gateway.cluster.for_admitted(actor));
        Arc::new(Session { lender: Some(self.gateway.clone()), ..Session::new(None, true, cluster) })
    }

    pub fn config(&self) -> &Config {
        &self.config
    }

    /// The key's session, signing in if needed. `Denied` if the key is unknown or revoked.
    pub async fn session(&self, key: &AccessKey) -> Result<Arc<Session>> {
        if self.rejections.get(key).is_some_and(|at| at.elapsed() < GATEWAY_REJECTION_CACHE_TIME) {
            return Err(Error::denied(
                "the key has expired or its owner is disabled: create a new one with 'cloudsync key create'",
            ));
        }
        let session = self.sessions.find(*key, async { Box::pin(self.sign_in(key)).await }).await;
        if session.as_ref().is_err_and(|e| e.kind() == ErrorKind::Denied) {
            self.sessions.remove(key);
            self.rejections.insert(*key, now());
        }
        session
    }

    async fn sign_in(&self, key: &AccessKey) -> Result<Session> {
        let Config { env, secret, trust, map, local, .. } = &self.config;
        let nodes = map.borrow().nodes.clone();
        let metas = nodes.values().filter(|node| node.roles.contains(&Role::Meta));
        // If none seems up, try them anyway: a busy node's heartbeats may be late.
        let is_any_up = metas.clone().any(|node| node.up);
        let addresses = metas.filter(|node| node.up || !is_any_up).map(|node| node.native).collect();
        let endpoints = Endpoints { addresses, transport: Transport::Tcp };
        let client_identity = ClientIdentity::anonymous(trust);
        let client = Client::new(env, &client_identity, ClientConfig::default())?.with_local(local.clone());
        let token = secret.key_token(key);
        let (dial, signed) = SignedDial::open(env, client, client_identity, endpoints.clone(), token).await?;
        let cluster = Cluster::new(env.clone(), dial.clone(), endpoints, map.clone(), GATEWAY_DEADLINE);
        dial.follow(&cluster);
        let cluster = Arc::new(cluster.with_region(self.config.cluster.region()));
        let is_unrestricted = secret.open_session_token(&signed.pass)?.is_whole();
        Ok(Session::new(Some(signed.login), is_unrestricted, cluster))
    }
}

impl Session {
    fn new(login: Option<Login>, is_unrestricted: bool, cluster: Arc<Cluster>) -> Self {
        let blocks = Arc::new(Blocks::new(cluster.clone()));
        let (confirmed, buckets) = (Mutex::new(now()), Cache::new(GATEWAY_BUCKET_COUNT_MAX));
        Self {
            login,
            is_unrestricted,
            cluster,
            confirmed,
            bucket_allowance: AtomicUsize::new(0),
            blocks,
            buckets,
            lender: None,
        }
    }

    /// Whether it has the gateway's rights, so that only the gateway limits what its caller does.
    pub fn is_admitted(&self) -> bool {
        self.lender.is_some()
    }

    /// Revalidates the key for requests that do not otherwise use it. Returns `Denied` within a second of its
    /// revocation.
    pub async fn confirm(&self) -> Result<()> {
        let confirmed = || self.confirmed.lock().expect("lock poisoned");
        if confirmed().elapsed() >= GATEWAY_CACHE_AGE_MAX {
            let (requested_at, have) = (now(), self.cluster.map().epoch);
            self.cluster.ask(ROOT, &FetchMap { have }).await?;
            *confirmed() = requested_at;
        }
        Ok(())
    }

    /// False if the owner has too many buckets for another. The more there are, the less often they are counted.
    pub async fn count_new_bucket(&self) -> Result<bool> {
        if self
            .bucket_allowance
            .try_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1))
            .is_ok()
        {
            return Ok(true);
        }
        let count = self.cluster.list_namespaces().await?.len();
        self.bucket_allowance.store(count.min(BUCKET_COUNT_MAX.saturating_sub(count)) / 8, Ordering::Relaxed);
        Ok(count < BUCKET_COUNT_MAX)
    }

    /// Applies one change to a bucket.
    pub async fn apply(&self, name: &NamespaceName, op: &ObjectOp) -> Result<Done> {
        with_bucket!(self, name, bucket => bucket.apply(op.clone()))
    }

    /// Looks up a bucket by name; `fresh` bypasses the cache.
    pub async fn bucket(&self, name: &NamespaceName, fresh: bool) -> Result<Arc<Bucket>> {
        let bucket = self.lender.as_deref().unwrap_or(self).own_bucket(name, fresh).await?;
        Ok(if self.is_admitted() { Arc::new(bucket.through(self.cluster.clone())) } else { bucket })
    }

    async fn own_bucket(&self, name: &NamespaceName, fresh: bool) -> Result<Arc<Bucket>> {
        let known = self.buckets.get(name).filter(|_| !fresh);
        if let Some(bucket) = known {
            return Ok(bucket);
        }
        let found = self.cluster.fetch_bucket(name).await?;
        let bucket = Bucket::of(self.cluster.clone(), self.blocks.clone(), found.id);
        let bucket = Arc::new(if self.login.is_none() { bucket.for_others() } else { bucket });
        self.buckets.insert(name.clone(), bucket.clone());
        Ok(bucket)
    }
}

/// Whether the error means that the bucket itself is missing.
pub fn is_gone(error: &Error) -> bool {
    let is_object_error =
        matches!(error.code(), Some(ErrorCode::NoObject | ErrorCode::NoVersion | ErrorCode::NoUpload));
    error.kind() == ErrorKind::NotFound && !is_object_error
}
