//! A subject's state in the root partition, while this node has the turn to change it.

use client::Cluster;
use proto::acme::{AcmeState, ChangeAcme};
use proto::seal::ClusterSecret;
use serde::{Deserialize, Serialize};
use types::{Millis, Result};

use crate::limits::{ACME_CHECK_PERIOD_MIN, ACME_TURN_MS};

const PURPOSE: &str = "the secrets of an ACME certificate";

/// What [`AcmeState::sealed`] holds.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Secrets {
    /// The library's credentials as JSON; empty before there is an account.
    pub account: String,
    /// The certificate's private key (PEM).
    pub key: String,
}

impl Secrets {
    pub fn open(secret: &ClusterSecret, state: &AcmeState) -> Result<Self> {
        match state.sealed.is_empty() {
            true => Ok(Self::default()),
            false => proto::decode(&secret.decrypt(PURPOSE, &state.sealed)?),
        }
    }
}

/// Every method fails with `Conflict` once another node has taken the turn.
pub struct Record<'a> {
    pub cluster: &'a Cluster,
    secret: &'a ClusterSecret,
    pub state: AcmeState,
    pub secrets: Secrets,
}

impl<'a> Record<'a> {
    pub async fn take(cluster: &'a Cluster, secret: &'a ClusterSecret, state: AcmeState) -> Result<Self> {
        let (secrets, writer) =
            (Secrets::open(secret, &state)?, u64::from_le_bytes(cluster.env.random.bytes()));
        let state = AcmeState { writer, is_being_ordered: true, challenges: Vec::new(), ..state };
        let mut record = Self { cluster, secret, state, secrets };
        record.save().await?;
        Ok(record)
    }

    pub fn now(&self) -> Millis {
        self.cluster.env.clock.agreed()
    }

    /// Stores what has changed, and extends the turn.
    pub async fn save(&mut self) -> Result<()> {
        self.write(self.now().plus(ACME_TURN_MS)).await
    }

    /// Ends the turn, and says when the next one is due.
    pub async fn release(mut self, until: Millis) -> Result<AcmeState> {
        (self.state.is_being_ordered, self.state.challenges) = (false, Vec::new());
        self.write(until).await?;
        Ok(self.state)
    }

    /// Outlasts an election, since an order counts against the authority's limits.
    async fn write(&mut self, wait_until: Millis) -> Result<()> {
        let sealed = self.secret.encrypt(PURPOSE, &proto::encode(&self.secrets));
        let next = AcmeState { version: self.state.version + 1, wait_until, sealed, ..self.state.clone() };
        let (change, deadline) = (ChangeAcme(Box::new(next)), self.now().plus(ACME_TURN_MS));
        loop {
            match self.cluster.ask_root(&change).await {
                Err(e) if e.is_transient() && self.now() < deadline => {
                    env::time::sleep(ACME_CHECK_PERIOD_MIN).await;
                }
                done => return done.map(|()| self.state = *change.0),
            }
        }
    }
}
