//! Serves chunks to native clients, which present a ticket that answers a recent challenge.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};

use async_trait::async_trait;
use bytes::Bytes;
use env::time::{Duration, Instant};
use futures::FutureExt;
use net::{Caller, Reply, Request, Routes, Service};
use proto::edge::{Challenge, EdgeKey, EdgeLease, FetchChallenge, GetEdgeChunk};
use types::{Error, Result};

use crate::limits::{ACCESS_VALIDITY, CHALLENGE_PERIOD};
use crate::uplink::Uplink;

pub struct NativeService {
    uplink: Arc<Uplink>,
    routes: Routes<Self>,
    challenges: Mutex<Challenges>,
}

impl NativeService {
    pub fn new(uplink: Arc<Uplink>) -> Self {
        let routes = Routes::new()
            .on(|s: &Self, _, request| s.fetch_challenge(request).boxed())
            .on_with_body(|s: &Self, _, request, _| s.get_chunk(request).boxed());
        Self { uplink, routes, challenges: Mutex::default() }
    }

    async fn fetch_challenge(&self, _: FetchChallenge) -> Result<Challenge> {
        let (lease, nonce) = (self.uplink.lease()?, self.uplink.cluster.env.random.u64());
        Ok(self.challenges().issue(&lease, nonce, self.uplink.now()))
    }

    async fn get_chunk(&self, GetEdgeChunk(ticket): GetEdgeChunk) -> Result<((), Bytes)> {
        let key = self.challenges().key_for(ticket.nonce, self.uplink.now());
        let key = key.ok_or_else(|| Error::denied("the ticket has expired: answer a new challenge"))?;
        Ok(((), self.uplink.read(&key, ticket, 0..u32::MAX).await?))
    }

    fn challenges(&self) -> MutexGuard<'_, Challenges> {
        self.challenges.lock().expect("lock poisoned")
    }
}

#[async_trait]
impl Service for NativeService {
    async fn call(&self, caller: &Caller, request: Request, _: Instant) -> Result<Reply> {
        self.routes.dispatch(self, caller, request).await
    }
}

/// Recent challenges with the time of issue, newest first. Pure.
#[derive(Default)]
struct Challenges(VecDeque<(Duration, Challenge, EdgeKey)>);

impl Challenges {
    fn issue(&mut self, lease: &EdgeLease, nonce: u64, now: Duration) -> Challenge {
        self.0.retain(|(issued, ..)| now < *issued + ACCESS_VALIDITY);
        if self.0.front().is_none_or(|(issued, ..)| now >= *issued + CHALLENGE_PERIOD) {
            self.0.push_front((
                now,
                Challenge { key: lease.id.clone(), nonce: Some(nonce) },
                lease.key.clone(),
            ));
        }
        self.0[0].1.clone()
    }

    fn key_for(&self, nonce: Option<u64>, now: Duration) -> Option<EdgeKey> {
        let (issued, _, key) = self.0.iter().find(|(_, challenge, _)| challenge.nonce == nonce)?;
        (now < *issued + ACCESS_VALIDITY).then(|| key.clone())
    }
}

#[cfg(test)]
mod tests {
    use proto::edge::EdgeKeyId;
    use proto::seal::ClusterSecret;
    use types::Millis;

    use super::*;

    /// I-ACL: a ticket is younger than its challenge, so none outlives a revocation by a second.
    #[test]
    fn a_challenge_lasts_one_second() {
        let id = EdgeKeyId { edge: "paris".into(), salt: [0; 16] };
        let lease = ClusterSecret::first([7; 32]).edge_lease(id, Millis(0));
        let (mut challenges, ms) = (Challenges::default(), Duration::from_millis);
        assert_eq!([0, 49, 50].map(|at| challenges.issue(&lease, at, ms(at)).nonce), [0, 0, 50].map(Some));
        let is_valid = |nonce, at| challenges.key_for(nonce, ms(at)).is_some();
        assert!(is_valid(Some(0), 999) && is_valid(Some(50), 1000));
        assert!(!is_valid(Some(0), 1000) && !is_valid(Some(49), 60) && !is_valid(None, 60));
        (60..5000).for_each(|at| drop(challenges.issue(&lease, at, ms(at))));
        assert_eq!(challenges.0.len(), 20);
    }
}
