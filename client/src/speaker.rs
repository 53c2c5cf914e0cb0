//! Asking for people who have signed in at a door of a node: over the connections of the node, each request with their pass.
//!
//! Owns: that a pass which has run out or is worthless is replaced, and how a door lets somebody in.
//! Knows nothing of: what the door is, how people prove who they are.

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
use proto::session_token::AskFor;
use types::limits::{GATEWAY_DEADLINE, SESSION_TOKEN_ATTEMPT_COUNT};
use types::{ErrorCode, ErrorKind, Millis, Result};

use crate::browser::BrowserSignIn;
use crate::cluster::Cluster;
use crate::sign_in::{ask_in_turn, patience};

impl Cluster {
    /// Lets somebody in who has come to a door of this node, from `from`. Any meta node answers.
    pub async fn admit(&self, proof: Proof, from: Option<IpAddr>) -> Result<SignedIn> {
        let timeout = patience(&proof);
        let question = SignIn { proof, from };
        ask_in_turn(&*self.dial, &self.metas(), self.transport(), &question, timeout).await
    }

    /// Where a browser goes first that has come to a door of this node to sign in at the provider.
    pub async fn sign_in_address(&self, sign_in: &BrowserSignIn) -> Result<String> {
        sign_in.url(&*self.dial, &self.metas(), self.transport()).await
    }

    /// Where meta nodes listen that are up, in an order of chance: passwords take their time.
    fn metas(&self) -> Vec<SocketAddr> {
        let map = self.map();
        let metas = map.nodes.iter().filter(|(_, node)| node.up && node.roles.contains(&Role::Meta));
        let mut metas: Vec<SocketAddr> = metas.map(|(id, node)| self.where_now(*id, node.native)).collect();
        if !metas.is_empty() {
            let first = self.env.random.below(metas.len() as u64) as usize;
            metas.rotate_left(first);
        }
        metas
    }
}

/// Asks as somebody who has signed in, over the connections of the node that speaks for them.
pub struct Speaker {
    node: Arc<Cluster>,
    proof: Proof,
    shown: Mutex<CurrentSessionToken>,
    /// One renewal at a time.
    renewing: tokio::sync::Mutex<()>,
    has_ended: AtomicBool,
}

#[derive(Clone)]
struct CurrentSessionToken {
    pass: Bytes,
    expires: Millis,
}

impl Speaker {
    /// For who has just been let in: what they show gets the next passes, so it must be good for ever. `node` is a view of the cluster with
    /// the rights of the node.
    pub fn new(node: Arc<Cluster>, proof: Proof, signed: &SignedIn) -> Self {
        let shown = Mutex::new(CurrentSessionToken { pass: signed.pass.clone(), expires: signed.expires });
        Self { node, proof, shown, renewing: Default::default(), has_ended: Default::default() }
    }

    /// The cluster as they see it.
    pub fn view(self: &Arc<Self>) -> Cluster {
        self.node.seen_through(self.clone(), GATEWAY_DEADLINE)
    }

    /// What is shown for them at the moment.
    pub fn pass(&self) -> Bytes {
        self.shown().pass.clone()
    }

    /// True when they were signed out: they have to prove again who they are.
    pub fn has_ended(&self) -> bool {
        self.has_ended.load(Ordering::Relaxed)
    }

    fn shown(&self) -> MutexGuard<'_, CurrentSessionToken> {
        self.shown.lock().expect("no panic while it is held")
    }

    /// Gets another pass in place of `old`, unless somebody has done so.
    pub async fn renew(&self, old: &Bytes) -> Result<()> {
        let _one = self.renewing.lock().await;
        if self.shown().pass != *old {
            return Ok(());
        }
        let signed = self.node.admit(self.proof.clone(), None).await.inspect_err(|e| {
            if e.kind() == ErrorKind::Denied {
                self.has_ended.store(true, Ordering::Relaxed);
            }
        })?;
        *self.shown() = CurrentSessionToken { pass: signed.pass, expires: signed.expires };
        Ok(())
    }
}

impl std::fmt::Debug for Speaker {
    /// Without what is secret.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Speaker").field("proof", &self.proof).finish_non_exhaustive()
    }
}

#[async_trait]
impl Dial for Speaker {
    async fn call(&self, target: &Target, request: Request, timeout: Duration) -> Result<Reply> {
        let mut shown = self.shown().clone();
        if self.node.env.clock.wall() > shown.expires {
            self.renew(&shown.pass).await?;
        }
        for attempt in 1.. {
            shown = self.shown().clone();
            let Request { method, header, body } = request.clone();
            let asked = AskFor { pass: shown.pass.clone(), method, header };
            let asked = Request { method: Method::AskFor as u16, header: proto::encode(&asked), body };
            match self.node.dial.call(target, asked, timeout).await {
                // It was not carried out: the pass is from before a change.
                Err(e)
                    if attempt < SESSION_TOKEN_ATTEMPT_COUNT && e.code() == Some(ErrorCode::SignInAgain) =>
                {
                    self.renew(&shown.pass).await?;
                }
                answer => return answer,
            }
        }
        unreachable!("the last attempt returns its answer")
    }
}
