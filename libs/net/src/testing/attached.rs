//! The server side: one incarnation of a service at an address.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use env::task::{JoinSet, Owner};
use env::time::Instant;
use tokio::sync::oneshot;
use types::{Identity, Result};

use super::event::{LinkEventKind, Packet};
use super::fabric::{Fabric, Side};
use crate::Caller;
use crate::dispatcher::{ConnectionPeer, Dispatcher, Refusal, ResponseSink};
use crate::frame::Frame;

/// The service at each address.
#[derive(Default)]
pub(super) struct Attachments(Mutex<BTreeMap<SocketAddr, Arc<Attached>>>);

/// An attached service. As on a real connection, a request is bound to this incarnation when sent: it never
/// reaches the next one, and it arrives even if the caller has stopped waiting.
pub(super) struct Attached {
    fabric: Arc<Fabric>,
    dispatcher: Arc<Dispatcher>,
    owner: Owner,
    connections: Arc<Connections>,
    /// The running calls. Aborted and set to `None` when the process dies.
    calls: Mutex<Option<JoinSet<()>>>,
}

/// A response in flight.
pub(super) struct Answer {
    pub frame: Frame,
    pub packet: Packet,
    pub arrival: Instant,
}

/// Receives an [`Answer`], or `None` if the connection was lost. Closed when the service was killed.
pub(super) type ResponseReceiver = oneshot::Receiver<Option<Answer>>;

impl Attachments {
    pub(super) fn find(&self, address: SocketAddr) -> Option<Arc<Attached>> {
        self.0.lock().expect("lock poisoned").get(&address).cloned()
    }

    /// Replaces the service at `address` with `next`.
    pub(super) fn replace(&self, address: SocketAddr, next: Option<Attached>) {
        let before = {
            let mut all = self.0.lock().expect("lock poisoned");
            match next {
                Some(next) => all.insert(address, Arc::new(next)),
                None => all.remove(&address),
            }
        };
        if let Some(before) = before {
            drop(before.lock_calls().take());
        }
    }
}

impl Attached {
    pub(super) fn new(fabric: Arc<Fabric>, dispatcher: Arc<Dispatcher>, owner: Owner) -> Self {
        let connections = Arc::default();
        Self { fabric, dispatcher, owner, connections, calls: Mutex::new(Some(JoinSet::new())) }
    }

    /// Sends a request here; `None` when it is lost at once.
    pub(super) fn send_request(
        &self,
        packet: Packet,
        identity: CallerIdentity,
        frame: Frame,
    ) -> Option<ResponseReceiver> {
        let arrival = self.fabric.send(&packet)?;
        let copy = self.fabric.send_copy(&packet).map(|arrival| (arrival, identity.clone(), frame.clone()));
        let (sender, receiver) = oneshot::channel();
        let return_path = |sink| ReturnPath { fabric: self.fabric.clone(), packet, sink };
        self.receive(arrival, return_path(Some(sender)), identity, frame);
        if let Some((arrival, identity, frame)) = copy {
            self.receive(arrival, return_path(None), identity, frame);
        }
        Some(receiver)
    }

    fn receive(&self, arrival: Instant, return_path: ReturnPath, identity: CallerIdentity, frame: Frame) {
        let open = self.fabric.open_call(return_path.packet.to, Side::Answering);
        let (dispatcher, connections) = (self.dispatcher.clone(), self.connections.clone());
        let mut calls = self.lock_calls();
        let Some(calls) = calls.as_mut() else { return };
        while calls.try_join_next().is_some() {}
        calls.spawn_as(&self.owner, async move {
            let _open = open;
            if !return_path.fabric.arrive(&return_path.packet, arrival).await {
                return_path.lose();
                return;
            }
            return_path.fabric.note(LinkEventKind::Delivered, &return_path.packet);
            let admitted = connections
                .find(&dispatcher, identity)
                .map_err(|refused| Refusal { frame: Frame::error(frame.prefix.id, &refused), hold: None })
                .and_then(|peer| {
                    let admitted = dispatcher.admit(&peer.caller, &peer.quota, &frame.prefix)?;
                    Ok((peer.caller.clone(), admitted))
                });
            match admitted {
                Err(refusal) => refusal.deliver(return_path).await,
                Ok((caller, admission)) => {
                    dispatcher.answer(&caller, admission, frame.into_request(), return_path).await;
                }
            }
        });
    }

    fn lock_calls(&self) -> MutexGuard<'_, Option<JoinSet<()>>> {
        self.calls.lock().expect("lock poisoned")
    }
}

/// The caller's identity as the server sees it.
#[derive(Clone)]
pub(super) struct CallerIdentity {
    pub caller: Caller,
    pub pass: Option<Bytes>,
}

/// One connection per caller, session token and address. One with a stale token is closed when the next is
/// opened; until then it can carry requests, like a real one.
#[derive(Default)]
struct Connections(Mutex<BTreeMap<ConnectionKey, Arc<ConnectionPeer>>>);

/// Address, identity and session token.
type ConnectionKey = (SocketAddr, Identity, Option<Bytes>);

impl Connections {
    fn find(
        &self,
        dispatcher: &Dispatcher,
        CallerIdentity { caller, pass }: CallerIdentity,
    ) -> Result<Arc<ConnectionPeer>> {
        let mut all = self.0.lock().expect("lock poisoned");
        let key = (caller.address, caller.identity.clone(), pass.clone());
        if let Some(known) = all.get(&key) {
            return Ok(known.clone());
        }
        all.retain(|_, peer| peer.is_session_valid());
        let peer = Arc::new(dispatcher.admit_caller(caller, pass.as_deref())?);
        all.insert(key, peer.clone());
        Ok(peer)
    }
}

/// The return path to a caller.
struct ReturnPath {
    fabric: Arc<Fabric>,
    packet: Packet,
    /// `None` for a duplicated request.
    sink: Option<oneshot::Sender<Option<Answer>>>,
}

impl ReturnPath {
    fn lose(self) {
        if let Some(sink) = self.sink {
            let _ = sink.send(None);
        }
    }
}

impl ResponseSink for ReturnPath {
    async fn deliver(self, frame: Frame) {
        let packet = self.packet.answer(&frame);
        self.fabric.note(LinkEventKind::Answered, &packet);
        if let Some(sink) = self.sink {
            let arrival = self.fabric.send(&packet);
            let _ = sink.send(arrival.map(|arrival| Answer { frame, packet, arrival }));
        }
    }
}
