//! Which peers are worth asking. Pure.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use env::time::Instant;

use crate::limits::{LAN_BEACON_PERIOD, LAN_BYPASS_TIME, LAN_PEER_COUNT_MAX};

#[derive(Debug)]
pub(super) struct PeerRoster(BTreeMap<SocketAddr, KnownPeer>);

#[derive(Clone, Copy, Debug, Default)]
struct KnownPeer {
    /// When its last beacon arrived; `None` for a configured peer, which never expires.
    last_beacon: Option<Instant>,
    failed: Option<Instant>,
}

impl KnownPeer {
    /// Two beacons in a row may be lost.
    fn is_present(&self, now: Instant) -> bool {
        self.last_beacon.is_none_or(|at| now < at + 3 * LAN_BEACON_PERIOD)
    }

    fn is_healthy(&self, now: Instant) -> bool {
        self.failed.is_none_or(|at| now >= at + LAN_BYPASS_TIME)
    }
}

impl PeerRoster {
    pub(super) fn new(given: &[SocketAddr]) -> Self {
        Self(given.iter().map(|peer| (*peer, KnownPeer::default())).collect())
    }

    pub(super) fn usable(&self, now: Instant) -> Vec<SocketAddr> {
        self.0
            .iter()
            .filter(|(_, peer)| peer.is_present(now) && peer.is_healthy(now))
            .map(|(at, _)| *at)
            .collect()
    }

    /// Records a beacon, and returns whether it added a peer. When the roster is full, only a failed peer is
    /// evicted.
    pub(super) fn record_beacon(&mut self, address: SocketAddr, now: Instant) -> bool {
        self.0.retain(|_, peer| peer.is_present(now));
        if let Some(peer) = self.0.get_mut(&address) {
            peer.last_beacon = Some(now);
            return false;
        }
        if self.0.len() == LAN_PEER_COUNT_MAX {
            let failed = self.0.iter().find(|(_, peer)| !peer.is_healthy(now)).map(|(at, _)| *at);
            let Some(failed) = failed else { return false };
            self.0.remove(&failed);
        }
        self.0.insert(address, KnownPeer { last_beacon: Some(now), failed: None });
        true
    }

    /// Skips a peer for a while. Returns false if it was already being skipped.
    pub(super) fn fail(&mut self, address: SocketAddr, now: Instant) -> bool {
        let Some(peer) = self.0.get_mut(&address).filter(|peer| peer.is_healthy(now)) else { return false };
        peer.failed = Some(now);
        true
    }
}
