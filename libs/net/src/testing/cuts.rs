//! Network partitions between machines.
//!
//! A machine is an IP address, so a cut affects all its ports.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

/// A network's severed links. A machine can always reach itself.
#[derive(Debug, Default)]
pub(super) struct Cuts {
    /// From, to.
    directions: BTreeSet<(IpAddr, IpAddr)>,
    /// Isolated machines, each with the peers that it has been reconnected to.
    isolated: BTreeMap<IpAddr, BTreeSet<IpAddr>>,
}

impl Cuts {
    pub(super) fn is_cut(&self, from: SocketAddr, to: SocketAddr) -> bool {
        let (from, to) = (from.ip(), to.ip());
        let blocks = |a, b| self.isolated.get(&a).is_some_and(|reconnected| !reconnected.contains(&b));
        from != to && (self.directions.contains(&(from, to)) || blocks(from, to) || blocks(to, from))
    }

    pub(super) fn cut_one_way(&mut self, from: SocketAddr, to: SocketAddr) {
        self.directions.insert((from.ip(), to.ip()));
    }

    pub(super) fn cut(&mut self, a: SocketAddr, b: SocketAddr) {
        self.cut_one_way(a, b);
        self.cut_one_way(b, a);
    }

    pub(super) fn partition(&mut self, sides: &[&[SocketAddr]]) {
        for (index, side) in sides.iter().enumerate() {
            for other in &sides[index + 1..] {
                side.iter().for_each(|a| other.iter().for_each(|b| self.cut(*a, *b)));
            }
        }
    }

    pub(super) fn isolate(&mut self, address: SocketAddr) {
        self.isolated.insert(address.ip(), BTreeSet::new());
    }

    pub(super) fn heal(&mut self, a: SocketAddr, b: SocketAddr) {
        for (from, to) in [(a.ip(), b.ip()), (b.ip(), a.ip())] {
            self.directions.remove(&(from, to));
            if let Some(reconnected) = self.isolated.get_mut(&from) {
                reconnected.insert(to);
            }
        }
    }

    pub(super) fn rejoin(&mut self, address: SocketAddr) {
        let machine = address.ip();
        self.isolated.remove(&machine);
        self.directions.retain(|(from, to)| *from != machine && *to != machine);
    }

    pub(super) fn heal_all(&mut self) {
        *self = Self::default();
    }
}
