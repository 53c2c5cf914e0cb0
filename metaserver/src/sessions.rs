//! Tracks which nodes serve users and which revocations each has seen.
//!
//! Owns: delaying a permission change's response until no node acts on the old permissions (I-ACL).
//! Knows nothing of: the content of changes.
//!
//! Only the root leader keeps this table. It does not know its predecessor's leases, but they have all
//! expired once it has led for one lease period.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use env::mutant::Mutant;
use env::time::{self, Instant};
use proto::shares::Told;
use tokio::sync::watch;
use types::{NodeId, RevocationId};

use crate::limits::REVOCATION_LEASE_HELD;

/// The leader's lease table. Clones share state.
#[derive(Clone, Debug, Default)]
pub struct Sessions(Arc<Mutex<Leases>>, watch::Sender<()>);

#[derive(Debug, Default)]
struct Leases {
    /// The Raft term of this leadership, and a time by which it had begun.
    term: Option<(u64, Instant)>,
    nodes: BTreeMap<NodeId, Session>,
    /// Connections that nodes have closed because of revocations.
    closed: u64,
}

#[derive(Clone, Copy, Debug)]
struct Session {
    known: RevocationId,
    until: Instant,
}

impl Leases {
    /// Resets the table in a new term.
    fn lead(&mut self, term: u64, now: Instant) -> Instant {
        match self.term {
            Some((known, since)) if known == term => since,
            _ => {
                *self = Self { term: Some((term, now)), closed: self.closed, ..Self::default() };
                now
            }
        }
    }

    /// When to check again; `None` once no lease holder is behind `revocation`.
    fn next_check(&mut self, term: u64, revocation: RevocationId, now: Instant) -> Option<Instant> {
        let since = self.lead(term, now);
        self.nodes.retain(|_, session| now < session.until);
        let is_new = now < since + REVOCATION_LEASE_HELD && !Mutant::LeaseUnawaited.is_planted();
        let unknown = is_new.then_some(since + REVOCATION_LEASE_HELD);
        let behind =
            self.nodes.values().filter(|session| session.known < revocation).map(|session| session.until);
        unknown.into_iter().chain(behind).max()
    }
}

impl Sessions {
    /// Renews a node's lease and records the newest revocation that it knows.
    pub fn renew(&self, term: u64, node: NodeId, known: RevocationId, closed: u32) {
        let now = time::now();
        let mut table = self.lock();
        table.lead(term, now);
        table.nodes.insert(node, Session { known, until: now + REVOCATION_LEASE_HELD });
        table.closed += u64::from(closed);
        drop(table);
        self.1.send_replace(());
    }

    /// Waits until every lease holder has seen `revocation`.
    pub async fn wait_for(&self, term: u64, revocation: RevocationId) -> Told {
        let mut heard = self.1.subscribe();
        let closed = self.lock().closed;
        loop {
            let next_check = self.lock().next_check(term, revocation, time::now());
            let Some(until) = next_check else { break };
            let _ = time::timeout_at(until, heard.changed()).await;
        }
        let table = self.lock();
        Told { nodes: table.nodes.len() as u32, connections: (table.closed - closed) as u32 }
    }

    fn lock(&self) -> MutexGuard<'_, Leases> {
        self.0.lock().expect("lock poisoned")
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    const A: NodeId = NodeId(1);

    #[tokio::test(start_paused = true)]
    async fn a_change_waits_for_nodes_that_have_not_seen_it() {
        let sessions = Sessions::default();
        sessions.renew(7, A, RevocationId(1), 0);
        time::sleep(REVOCATION_LEASE_HELD).await;
        assert!(sessions.wait_for(7, RevocationId(2)).now_or_never().is_some(), "no node is serving users");
        sessions.renew(7, A, RevocationId(1), 0);
        assert!(sessions.wait_for(7, RevocationId(2)).now_or_never().is_none());
        let change = async { sessions.wait_for(7, RevocationId(2)).await };
        let (told, ()) = tokio::join!(change, async { sessions.renew(7, A, RevocationId(2), 3) });
        assert_eq!(told, Told { nodes: 1, connections: 3 });
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_node_is_awaited_for_at_most_one_lease() {
        let sessions = Sessions::default();
        sessions.renew(7, A, RevocationId(1), 0);
        time::sleep(REVOCATION_LEASE_HELD / 2).await;
        sessions.renew(7, A, RevocationId(1), 0);
        let started = time::now();
        sessions.wait_for(7, RevocationId(2)).await;
        assert!(started.elapsed() >= REVOCATION_LEASE_HELD && started.elapsed() < REVOCATION_LEASE_HELD * 2);
    }

    /// Leases granted by the previous leader may last a full lease period.
    #[tokio::test(start_paused = true)]
    async fn a_new_leader_waits_for_a_lease() {
        let sessions = Sessions::default();
        sessions.renew(7, A, RevocationId(1), 0);
        time::sleep(REVOCATION_LEASE_HELD * 2).await;
        let started = time::now();
        sessions.wait_for(8, RevocationId(2)).await;
        assert!(started.elapsed() >= REVOCATION_LEASE_HELD);
    }
}
