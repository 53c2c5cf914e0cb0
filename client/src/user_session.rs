//! Sends requests on behalf of users signed in at a node's front end, over the node's connections and with
//! each user's session token.
//!
//! Owns: front-end sign-in, and replacing expired or stale session tokens.
//! Knows nothing of: the front end's protocol, user authentication.

use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use async_trait::async_trait;
use bytes::Bytes;
use env::time::Duration;
use net::{Dial, Reply, Request, Target};
use proto::Method;
use proto::accounts::{Proof, SignIn, SignedIn};
use proto::map::Role;
use proto::session_token::{AskFor, Represented};
use types::limits::{GATEWAY_DEADLINE, LEADER_WAIT_TIMEOUT};
use types::{ErrorCode, ErrorKind, Millis, NodeId, Result};

use crate::browser::BrowserSignIn;
use crate::cluster::Cluster;
use crate::limits::SESSION_TOKEN_ATTEMPT_COUNT;
use crate::sign_in::{ask_in_turn, sign_in_timeout};

impl Cluster {
    /// Signs in a front-end user connecting from `from`. Any meta node can serve this.
    pub async fn admit(&self, proof: Proof, from: Option<IpAddr>) -> Result<SignedIn> {
        let timeout = sign_in_timeout(&proof);
        let question = SignIn { proof, from };
        let deadline = env::time::now() + LEADER_WAIT_TIMEOUT;
        for attempt in 0.. {
            match ask_in_turn(&*self.dial, &self.metas(), self.transport(), &question, timeout).await {
                // The account's partition is changing its leader.
                Err(e) if e.kind() == ErrorKind::StaleEpoch => self.recover(e, attempt, deadline).await?,
                answer => return answer,
            }
        }
        unreachable!("the loop ends by returning")
    }

    /// The identity provider's authorization URL for a browser at this node's front end.
    pub async fn sign_in_address(&self, sign_in: &BrowserSignIn) -> Result<String> {
        sign_in.url(&*self.dial, &self.metas(), self.transport()).await
    }

    /// Addresses of live meta nodes, shuffled to spread the cost of password hashing. This region's come first.
    fn metas(&self) -> Vec<SocketAddr> {
        let map = self.map();
        let metas = map.nodes.iter().filter(|(_, node)| node.up && node.roles.contains(&Role::Meta));
        let mut metas = Vec::from_iter(metas);
        if !metas.is_empty() {
            let first = self.env.random.below(metas.len() as u64) as usize;
            metas.rotate_left(first);
        }
        metas.sort_by_key(|(id, _)| map.region_of(**id) != self.region());
        metas.into_iter().map(|(id, node)| self.current_address(*id, node.native)).collect()
    }
}

/// Sends requests as a signed-in user over the node's connections.
pub struct UserSession {
    node: Arc<Cluster>,
    proof: Proof,
    current: Mutex<CurrentSessionToken>,
    /// One renewal at a time.
    renewing: tokio::sync::Mutex<()>,
    has_ended: AtomicBool,
}

#[derive(Clone)]
struct CurrentSessionToken {
    pass: Bytes,
    expires: Millis,
}

impl UserSession {
    /// Creates a handle for a user who has just signed in. The proof is reused for renewals, so it must be
    /// long-lived. `node` is a cluster view with the node's own permissions.
    pub fn new(node: Arc<Cluster>, proof: Proof, signed: &SignedIn) -> Self {
        let current = Mutex::new(CurrentSessionToken { pass: signed.pass.clone(), expires: signed.expires });
        Self { node, proof, current, renewing: Default::default(), has_ended: Default::default() }
    }

    /// A cluster view with the user's permissions.
    pub fn view(self: &Arc<Self>) -> Cluster {
        self.node.for_caller(self.clone(), GATEWAY_DEADLINE)
    }

    /// The current session token.
    pub fn pass(&self) -> Bytes {
        self.current().pass.clone()
    }

    /// Whether the last renewal was refused.
    pub fn has_ended(&self) -> bool {
        self.has_ended.load(Ordering::Relaxed)
    }

    fn current(&self) -> MutexGuard<'_, CurrentSessionToken> {
        self.current.lock().expect("lock poisoned")
    }

    /// Replaces the session token `old`, unless another task already has.
    pub async fn renew(&self, old: &Bytes) -> Result<()> {
        let _one = self.renewing.lock().await;
        if self.current().pass != *old {
            return Ok(());
        }
        let signed = self.node.admit(self.proof.clone(), None).await.inspect_err(|e| {
            if e.kind() == ErrorKind::Denied {
                self.has_ended.store(true, Ordering::Relaxed);
            }
        })?;
        *self.current() = CurrentSessionToken { pass: signed.pass, expires: signed.expires };
        self.has_ended.store(false, Ordering::Relaxed);
        Ok(())
    }
}

impl std::fmt::Debug for UserSession {
    /// Omits secrets.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("UserSession").field("proof", &self.proof).finish_non_exhaustive()
    }
}

#[async_trait]
impl Dial for UserSession {
    async fn call(&self, target: &Target, request: Request, timeout: Duration) -> Result<Reply> {
        let mut current = self.current().clone();
        if self.node.env.clock.wall() > current.expires {
            self.renew(&current.pass).await?;
        }
        for attempt in 1.. {
            current = self.current().clone();
            let Request { method, header, body } = request.clone();
            let forwarded = AskFor { who: Represented::Session(current.pass.clone()), method, header };
            let forwarded =
                Request { method: Method::AskFor as u16, header: proto::encode(&forwarded), body };
            match self.node.dial.call(target, forwarded, timeout).await {
                // Safe to retry: the request was rejected for a stale session token.
                Err(e)
                    if attempt < SESSION_TOKEN_ATTEMPT_COUNT && e.code() == Some(ErrorCode::SignInAgain) =>
                {
                    self.renew(&current.pass).await?;
                }
                answer => return answer,
            }
        }
        unreachable!("the last attempt returns its answer")
    }

    fn own_node(&self) -> Option<NodeId> {
        self.node.dial.own_node()
    }
}
