//! The simulated network's core: links, partitions, randomness and event accounting.
//!
//! Knows nothing of: servers and callers.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use env::Random;
use env::time::{self, Instant};

use super::cuts::Cuts;
use super::event::{LinkCounts, LinkEvent, LinkEventKind, Packet};
use super::link::{Direction, LinkFaults};
use crate::Request;

/// Calls in progress at one address.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OpenCalls {
    /// Calls from there that have not returned.
    pub calling: usize,
    /// Requests in transit to it or being served, including duplicates and abandoned ones.
    pub answering: usize,
}

type Hook = Box<dyn Fn(&LinkEvent) + Send + Sync>;

pub(super) struct Fabric {
    start: Instant,
    hook: OnceLock<Hook>,
    state: Mutex<FabricState>,
}

pub(super) struct FabricState {
    random: Random,
    pub cuts: Cuts,
    pub default: LinkFaults,
    /// Keyed by sender and receiver, like all link state.
    links: BTreeMap<(IpAddr, IpAddr), LinkFaults>,
    directions: BTreeMap<(IpAddr, IpAddr), Direction>,
    pub counts: LinkCounts,
    /// Has no entry for an address without calls.
    pub open: BTreeMap<SocketAddr, OpenCalls>,
    call_count: u64,
}

/// Which side of a call.
#[derive(Clone, Copy)]
pub(super) enum Side {
    Calling,
    Answering,
}

/// A call in progress on one side; ends when it is dropped.
pub(super) struct OpenCall {
    fabric: Arc<Fabric>,
    address: SocketAddr,
    side: Side,
}

impl Fabric {
    pub(super) fn new(random: Random) -> Arc<Self> {
        let state = FabricState {
            random,
            cuts: Cuts::default(),
            default: LinkFaults::default(),
            links: BTreeMap::new(),
            directions: BTreeMap::new(),
            counts: LinkCounts::default(),
            open: BTreeMap::new(),
            call_count: 0,
        };
        Arc::new(Self { start: time::world_now(), hook: OnceLock::new(), state: Mutex::new(state) })
    }

    pub(super) fn set_hook(&self, hook: Hook) {
        assert!(self.hook.set(hook).is_ok(), "a network has one hook");
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, FabricState> {
        self.state.lock().expect("lock poisoned")
    }

    /// An independent random generator.
    pub(super) fn split_random(&self) -> Random {
        Random::seeded(self.lock().random.u64())
    }

    /// The message descriptor for `request`.
    pub(super) fn packet(&self, from: SocketAddr, to: SocketAddr, request: &Request) -> Packet {
        let mut state = self.lock();
        state.call_count += 1;
        Packet::request(state.call_count, from, to, request)
    }

    /// Counts and reports an event for `packet`.
    pub(super) fn note(&self, kind: LinkEventKind, packet: &Packet) {
        *self.lock().counts.of(kind) += 1;
        if let Some(hook) = self.hook.get() {
            hook(&LinkEvent { at: self.start.elapsed(), kind, packet: *packet });
        }
    }

    /// The arrival time of `packet` if it is sent now and the link is not cut meanwhile; `None` if it is
    /// lost.
    pub(super) fn send(&self, packet: &Packet) -> Option<Instant> {
        let arrival = self.lock().send(packet);
        if arrival.is_none() {
            self.note(packet.loss(), packet);
        }
        arrival
    }

    /// When a second copy of the request `packet` arrives, if there is one.
    pub(super) fn send_copy(&self, packet: &Packet) -> Option<Instant> {
        let is_duplicated = {
            let state = self.lock();
            state.link(packet).is_duplicated(&state.random)
        };
        if !is_duplicated {
            return None;
        }
        self.note(LinkEventKind::Duplicated, packet);
        self.send(packet)
    }

    /// Waits until `packet` arrives at `arrival`; false when a cut came first.
    pub(super) async fn arrive(&self, packet: &Packet, arrival: Instant) -> bool {
        if arrival > time::world_now() {
            time::sleep_until_world(arrival).await;
        }
        let is_cut = self.lock().meets_cut(packet);
        if is_cut {
            self.note(packet.loss(), packet);
        }
        !is_cut
    }

    pub(super) fn open_call(self: &Arc<Self>, address: SocketAddr, side: Side) -> OpenCall {
        let mut state = self.lock();
        *side.of(state.open.entry(address).or_default()) += 1;
        OpenCall { fabric: self.clone(), address, side }
    }
}

impl FabricState {
    pub(super) fn set_link(&mut self, from: SocketAddr, to: SocketAddr, faults: LinkFaults) {
        self.links.insert((from.ip(), to.ip()), faults);
    }

    fn send(&mut self, packet: &Packet) -> Option<Instant> {
        let now = time::world_now();
        if self.meets_cut(packet) {
            return None;
        }
        let link = self.link(packet);
        let Self { random, directions, counts, .. } = self;
        let direction = directions.entry((packet.from.ip(), packet.to.ip())).or_default();
        link.pass(direction, random, counts, now, packet.size())
    }

    fn meets_cut(&mut self, packet: &Packet) -> bool {
        let is_cut = self.cuts.is_cut(packet.from, packet.to);
        self.counts.cut += u64::from(is_cut);
        is_cut
    }

    /// Messages within a machine bypass network faults.
    fn link(&self, packet: &Packet) -> LinkFaults {
        let (from, to) = (packet.from.ip(), packet.to.ip());
        if from == to {
            return LinkFaults::default();
        }
        self.links.get(&(from, to)).copied().unwrap_or(self.default)
    }
}

impl Side {
    fn of(self, calls: &mut OpenCalls) -> &mut usize {
        match self {
            Side::Calling => &mut calls.calling,
            Side::Answering => &mut calls.answering,
        }
    }
}

impl Drop for OpenCall {
    fn drop(&mut self) {
        let mut state = self.fabric.lock();
        let calls = state.open.get_mut(&self.address).expect("it was counted when it began");
        *self.side.of(calls) -= 1;
        if *calls == OpenCalls::default() {
            state.open.remove(&self.address);
        }
    }
}
