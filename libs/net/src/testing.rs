//! An in-memory network with seeded faults, for simulations and tests.
//!
//! Owns: message delivery between addresses, and the service at each address.
//! Knows nothing of: what a request means, nodes, disks.
//!
//! Behaves as [`crate::Client`] and [`crate::Server`] do (deadlines, load shedding, panics, errors) and
//! passes the same conformance suite, without sockets or certificates. Works on a paused clock. On one thread
//! the same seed and the same calls give the same outcomes.

mod attached;
mod cuts;
mod event;
mod fabric;
mod link;
mod port;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use env::Random;
use env::task::Owner;
use env::time::Duration;
use types::{ClusterId, Identity};

use crate::dispatcher::Dispatcher;
use crate::{Dial, Load, Service};
use attached::{Attached, Attachments};
use fabric::Fabric;
use port::Port;

pub use event::{LinkCounts, LinkEvent, LinkEventKind, Packet};
pub use fabric::OpenCalls;
pub use link::{Jitter, LinkFaults};

/// The simulated network. Clones share state.
///
/// A lost message appears as silence: the call fails when a real connection would notice, or at its own
/// timeout. Requests and responses are separate messages, so a lost response means that the work was done.
/// Links and partitions apply to all ports of an IP address.
#[derive(Clone)]
pub struct Switchboard {
    fabric: Arc<Fabric>,
    attachments: Arc<Attachments>,
}

impl Default for Switchboard {
    fn default() -> Self {
        Self::new()
    }
}

impl Switchboard {
    /// An empty, fault-free network for deterministic tests.
    pub fn new() -> Self {
        Self::seeded(Random::seeded(0))
    }

    /// An empty network that draws faults from `random`. Its clock starts now.
    pub fn seeded(random: Random) -> Self {
        Self { fabric: Fabric::new(random), attachments: Arc::default() }
    }

    /// Serves `service` at `address`, replacing any previous one. Its tasks belong to the current owner, or
    /// to a new one if there is none.
    pub fn attach(&self, address: SocketAddr, service: Arc<dyn Service>) {
        self.attach_with_load(address, service, Load::default());
    }

    /// As [`Switchboard::attach`], refusing more than `load`. Returns the server's counters.
    pub fn attach_with_load(
        &self,
        address: SocketAddr,
        service: Arc<dyn Service>,
        load: Load,
    ) -> Arc<crate::Counters> {
        let dispatcher = Dispatcher::new(ClusterId::default(), service, load);
        let counters = dispatcher.counters.clone();
        let alone = || Owner::new(address.to_string(), self.fabric.split_random());
        let owner = Owner::current().unwrap_or_else(alone);
        self.attachments.replace(address, Some(Attached::new(self.fabric.clone(), dispatcher, owner)));
        counters
    }

    /// Kills the process at `address`: running calls abort, their callers see a closed connection, and new
    /// calls are refused. To simulate power loss, [`Switchboard::isolate`] it first, so that callers see only
    /// silence.
    pub fn detach(&self, address: SocketAddr) {
        self.attachments.replace(address, None);
    }

    /// A client for `identity` at `address`.
    pub fn dialer(&self, address: SocketAddr, identity: Identity) -> Arc<dyn Dial> {
        let (fabric, attachments) = (self.fabric.clone(), self.attachments.clone());
        Arc::new(Port { fabric, attachments, address, identity, pass: None })
    }

    /// A client at `address` that presents a session token instead of a certificate.
    pub fn dialer_with_pass(&self, address: SocketAddr, pass: Bytes) -> Arc<dyn Dial> {
        let (fabric, attachments) = (self.fabric.clone(), self.attachments.clone());
        Arc::new(Port { fabric, attachments, address, identity: Identity::Anonymous, pass: Some(pass) })
    }

    /// Sets the faults of all links not overridden by [`Switchboard::set_link`]. Messages within a machine
    /// always arrive immediately.
    pub fn set_default(&self, faults: LinkFaults) {
        self.fabric.lock().default = faults;
    }

    /// Makes all links not overridden by [`Switchboard::set_link`] fault-free, with this latency.
    pub fn set_latency(&self, latency: Duration) {
        self.set_default(LinkFaults { delay: latency, ..LinkFaults::default() });
    }

    /// Sets the faults for messages from `from` to `to`.
    pub fn set_link(&self, from: SocketAddr, to: SocketAddr, faults: LinkFaults) {
        self.fabric.lock().set_link(from, to, faults);
    }

    /// Silently drops all messages between `a` and `b`.
    pub fn cut(&self, a: SocketAddr, b: SocketAddr) {
        self.fabric.lock().cuts.cut(a, b);
    }

    /// Drops all messages from `from` to `to`, including those in flight.
    pub fn cut_one_way(&self, from: SocketAddr, to: SocketAddr) {
        self.fabric.lock().cuts.cut_one_way(from, to);
    }

    /// Partitions the sides from each other. Unlisted addresses stay connected to all.
    pub fn partition(&self, sides: &[&[SocketAddr]]) {
        self.fabric.lock().cuts.partition(sides);
    }

    /// Cuts `address` off from all others, including those added later.
    pub fn isolate(&self, address: SocketAddr) {
        self.fabric.lock().cuts.isolate(address);
    }

    /// Reconnects `a` and `b`, even if one is isolated. Lost messages stay lost.
    pub fn heal(&self, a: SocketAddr, b: SocketAddr) {
        self.fabric.lock().cuts.heal(a, b);
    }

    /// Undoes every cut around `address`. Other isolated addresses stay isolated.
    pub fn rejoin(&self, address: SocketAddr) {
        self.fabric.lock().cuts.rejoin(address);
    }

    /// Undoes all cuts. Links keep their other faults.
    pub fn heal_all(&self) {
        self.fabric.lock().cuts.heal_all();
    }

    /// Calls `hook` with everything that happens from now on. Panics when there is a hook already.
    ///
    /// The hook may change links and owners. It runs inside a task; if it kills that task's owner, the task
    /// continues until its next await.
    pub fn on_event(&self, hook: impl Fn(&LinkEvent) + Send + Sync + 'static) {
        self.fabric.set_hook(Box::new(hook));
    }

    /// Event counts so far.
    pub fn counts(&self) -> LinkCounts {
        self.fabric.lock().counts
    }

    /// In-flight calls by address, omitting idle addresses. Empty if no call has leaked.
    pub fn open_calls(&self) -> BTreeMap<SocketAddr, OpenCalls> {
        self.fabric.lock().open.clone()
    }
}
