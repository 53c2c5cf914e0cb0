//! Which nodes serve people, and what each of them knows of changes of rights.
//!
//! Owns: how long somebody who changes a right has to wait until no node goes by the old one (I-ACL).
//! Knows nothing of: what has changed.
//!
//! Only the leader of the root partition has such a table. What its predecessor has allowed it does not know; but that has
//! run out when it has led for as long as a lease.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use env::mutant::Mutant;
use env::time::{self, Instant};
use proto::shares::Told;
use tokio::sync::watch;
use types::limits::REVOCATION_LEASE_HELD;
use types::{NodeId, RevocationId};

/// The table of a leader. Clones are the same.
#[derive(Clone, Debug, Default)]
pub struct Sessions(Arc<Mutex<Leases>>, watch::Sender<()>);

#[derive(Debug, Default)]
struct Leases {
    /// Raft's term in which this node leads, and since when at the latest.
    term: Option<(u64, Instant)>,
    nodes: BTreeMap<NodeId, Session>,
    /// Connections that nodes have closed because of what they were told.
    closed: u64,
}

#[derive(Clone, Copy, Debug)]
struct Session {
    known: RevocationId,
    until: Instant,
}

impl Leases {
    /// Begins anew when this node leads again.
    fn lead(&mut self, term: u64, now: Instant) -> Instant {
        match self.term {
            Some((known, since)) if known == term => since,
            _ => {
                *self = Self { term: Some((term, now)), closed: self.closed, ..Self::default() };
                now
            }
        }
    }

    /// When to look again; `None` when nobody goes by what was before `revocation`.
    fn waits(&mut self, term: u64, revocation: RevocationId, now: Instant) -> Option<Instant> {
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
    /// A node serves people from now on for as long as a lease, and knows all notices up to one.
    pub fn hear(&self, term: u64, node: NodeId, known: RevocationId, closed: u32) {
        let now = time::now();
        let mut table = self.lock();
        table.lead(term, now);
        table.nodes.insert(node, Session { known, until: now + REVOCATION_LEASE_HELD });
        table.closed += u64::from(closed);
        drop(table);
        self.1.send_replace(());
    }

    /// Returns when no node goes any more by what was before `revocation`.
    pub async fn wait_for(&self, term: u64, revocation: RevocationId) -> Told {
        let mut heard = self.1.subscribe();
        let closed = self.lock().closed;
        loop {
            let waits = self.lock().waits(term, revocation, time::now());
            let Some(until) = waits else { break };
            let _ = time::timeout_at(until, heard.changed()).await;
        }
        let table = self.lock();
        Told { nodes: table.nodes.len() as u32, connections: (table.closed - closed) as u32 }
    }

    fn lock(&self) -> MutexGuard<'_, Leases> {
        self.0.lock().expect("no panic while it is held")
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    const A: NodeId = NodeId(1);

    #[tokio::test(start_paused = true)]
    async fn a_change_waits_for_those_who_do_not_know_it() {
        let sessions = Sessions::default();
        sessions.hear(7, A, RevocationId(1), 0);
        time::sleep(REVOCATION_LEASE_HELD).await;
        assert!(sessions.wait_for(7, RevocationId(2)).now_or_never().is_some(), "nobody serves anybody");
        sessions.hear(7, A, RevocationId(1), 0);
        assert!(sessions.wait_for(7, RevocationId(2)).now_or_never().is_none());
        let change = async { sessions.wait_for(7, RevocationId(2)).await };
        let (told, ()) = tokio::join!(change, async { sessions.hear(7, A, RevocationId(2), 3) });
        assert_eq!(told, Told { nodes: 1, connections: 3 });
    }

    #[tokio::test(start_paused = true)]
    async fn who_is_silent_is_not_waited_for_longer_than_a_lease() {
        let sessions = Sessions::default();
        sessions.hear(7, A, RevocationId(1), 0);
        time::sleep(REVOCATION_LEASE_HELD / 2).await;
        sessions.hear(7, A, RevocationId(1), 0);
        let begun = time::now();
        sessions.wait_for(7, RevocationId(2)).await;
        assert!(begun.elapsed() >= REVOCATION_LEASE_HELD && begun.elapsed() < REVOCATION_LEASE_HELD * 2);
    }

    /// Whoever was allowed to serve by the leader before may do so for as long as a lease.
    #[tokio::test(start_paused = true)]
    async fn a_new_leader_waits_for_a_lease() {
        let sessions = Sessions::default();
        sessions.hear(7, A, RevocationId(1), 0);
        time::sleep(REVOCATION_LEASE_HELD * 2).await;
        let begun = time::now();
        sessions.wait_for(8, RevocationId(2)).await;
        assert!(begun.elapsed() >= REVOCATION_LEASE_HELD);
    }
}
