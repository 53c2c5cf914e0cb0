//! Signing in, and staying so: a token gets a pass, and another when that has run out or something about its holder has
//! changed.
//!
//! Owns: when a pass is renewed, and that a request which was refused for an old one is sent again with a new one.
//! Knows nothing of: what a pass says, where a token is kept.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use async_trait::async_trait;
use bytes::Bytes;
use env::Env;
use env::time::{Duration, Instant, now};
use net::{Client, ClientConfig, ClientIdentity, Dial, Reply, Request, Target, Transport};
use proto::Call;
use proto::accounts::{Proof, SignIn, SignedIn};
use types::limits::{EXCHANGE_TIMEOUT, LEADER_ATTEMPT_TIMEOUT, SESSION_TOKEN_ATTEMPT_COUNT};
use types::{Error, ErrorCode, Millis, Result};

use crate::cluster::Endpoints;
use crate::session_token_file::SessionTokenFile;

/// Asks the nodes at `endpoints` in turn to let somebody in; the last refusal when none does.
pub async fn sign_in(
    dial: &dyn Dial,
    endpoints: &[SocketAddr],
    transport: Transport,
    proof: &Proof,
) -> Result<SignedIn> {
    let question = SignIn { proof: proof.clone(), from: None };
    ask_in_turn(dial, endpoints, transport, &question, patience(proof)).await
}

/// How long one node is given to let somebody in.
pub(crate) fn patience(proof: &Proof) -> Duration {
    match proof {
        // A password takes its time, more so when others sign in as well.
        Proof::Password { .. } | Proof::Token(_) | Proof::Link { .. } => LEADER_ATTEMPT_TIMEOUT * 6,
        Proof::Returned(_) | Proof::Vouched(_) => EXCHANGE_TIMEOUT,
    }
}

/// Asks the nodes in turn until one answers; the last refusal when none does.
pub(crate) async fn ask_in_turn<Q: Call>(
    dial: &dyn Dial,
    endpoints: &[SocketAddr],
    transport: Transport,
    question: &Q,
    timeout: Duration,
) -> Result<Q::Answer> {
    let request = Request::of(question, Bytes::new());
    let mut refused = Error::invalid("no node is known that could be asked");
    for address in endpoints {
        let target = Target { transport, address: *address, node: None };
        match dial.call(&target, request.clone(), timeout).await {
            Ok(reply) => return reply.answer::<Q>(),
            // A node that others turn away says nothing about who asks it: nobody shows a certificate here.
            Err(e) if e.is_transient() || net::is_turned_away(&e) => refused = e,
            Err(e) => return Err(e),
        }
    }
    Err(refused)
}

/// Connections of somebody who has signed in.
pub struct SignedDial {
    env: Env,
    client: Client,
    /// For signing in: a worthless pass opens no connection.
    door: Client,
    client_identity: ClientIdentity,
    endpoints: Endpoints,
    /// What gets the next pass: a token, or a link.
    proof: Proof,
    kept: Option<SessionTokenFile>,
    /// When the pass runs out.
    expires: AtomicU64,
    /// One renewal at a time; when the last one was.
    renewed: tokio::sync::Mutex<Instant>,
}

impl SignedDial {
    /// Signs in with a token, or as [`Proof::Link`] says.
    pub async fn open(
        env: &Env,
        client: Client,
        client_identity: ClientIdentity,
        endpoints: Endpoints,
        proof: impl Into<Proof>,
    ) -> Result<(Arc<Self>, SignedIn)> {
        Self::open_keeping(env, client, client_identity, endpoints, proof.into(), None).await
    }

    /// The same with the pass that was kept, if there is one that may be good. The next one is kept there, too.
    pub async fn open_keeping(
        env: &Env,
        client: Client,
        client_identity: ClientIdentity,
        endpoints: Endpoints,
        proof: Proof,
        kept: Option<SessionTokenFile>,
    ) -> Result<(Arc<Self>, SignedIn)> {
        let config = ClientConfig { tcp_connections: 1, quic_connections: 1 };
        let door = Client::anonymous(env, client_identity.trust(), config)?;
        let signed = match kept.as_ref().and_then(SessionTokenFile::load) {
            Some(signed) => signed,
            None => {
                let signed = sign_in(&door, &endpoints.addresses, endpoints.transport, &proof).await?;
                kept.iter().for_each(|kept| kept.save(&signed));
                signed
            }
        };
        client_identity.show_pass(signed.pass.clone());
        let expires = AtomicU64::new(signed.expires.0);
        let renewed = tokio::sync::Mutex::new(now());
        let env = env.clone();
        Ok((
            Arc::new(Self { env, client, door, client_identity, endpoints, proof, kept, expires, renewed }),
            signed,
        ))
    }

    /// Gets another pass, unless somebody has done so since `asked`.
    async fn renew(&self, asked: Instant) -> Result<()> {
        let mut renewed = self.renewed.lock().await;
        if *renewed > asked {
            return Ok(());
        }
        let begun = now();
        let Endpoints { addresses, transport } = &self.endpoints;
        let signed = sign_in(&self.door, addresses, *transport, &self.proof).await?;
        self.kept.iter().for_each(|kept| kept.save(&signed));
        self.client_identity.show_pass(signed.pass);
        self.expires.store(signed.expires.0, Relaxed);
        *renewed = begun;
        Ok(())
    }
}

#[async_trait]
impl Dial for SignedDial {
    async fn call(&self, target: &Target, request: Request, timeout: Duration) -> Result<Reply> {
        let mut asked = now();
        if self.env.clock.wall() > Millis(self.expires.load(Relaxed)) {
            self.renew(asked).await?;
        }
        for _ in 1..SESSION_TOKEN_ATTEMPT_COUNT {
            match self.client.call(target, request.clone(), timeout).await {
                // It was not carried out: the pass is from before a change.
                Err(e) if e.code() == Some(ErrorCode::SignInAgain) => {
                    self.renew(asked).await?;
                    asked = now();
                }
                answer => return answer,
            }
        }
        self.client.call(target, request, timeout).await
    }
}
