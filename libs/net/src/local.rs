//! Calls from a process to its own server, without sockets, TLS or copies.
//!
//! Owns: finding that server, and giving such a call the admission, deadline and fate that it has on a connection.
//! Knows nothing of: what is called.

use std::fmt;
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex, Weak};

use env::Env;
use tokio::sync::{oneshot, watch};
use types::{Identity, NodeId, Result, Serial};

use crate::dispatcher::{ConnectionPeer, Dispatcher, ResponseSink};
use crate::frame::Frame;
use crate::{Caller, ClientIdentity, Credentials, Transport, explain};

/// Leads clients to the server of their own process, once one is attached. Clones share it.
#[derive(Clone, Default)]
pub struct LocalPort(Arc<Mutex<Weak<LocalServer>>>);

impl fmt::Debug for LocalPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LocalPort")
    }
}

/// A server's side. Dropping it cuts its callers off.
pub(crate) struct LocalServer {
    env: Env,
    own: ClientIdentity,
    identity: Option<Identity>,
    dispatcher: Arc<Dispatcher>,
    /// Each waiting caller holds a receiver.
    is_stopping: watch::Sender<bool>,
}

impl LocalServer {
    pub(crate) fn new(env: &Env, own: ClientIdentity, dispatcher: Arc<Dispatcher>) -> Arc<Self> {
        let identity = own.credentials().map(|own| own.identity().clone());
        Arc::new(Self { env: env.clone(), own, identity, dispatcher, is_stopping: watch::Sender::default() })
    }

    /// Takes no more calls, and completes when those in progress are answered.
    pub(crate) async fn drain(&self) {
        self.is_stopping.send_replace(true);
        self.is_stopping.closed().await;
    }

    fn accepts(&self, serials: &[Serial]) -> bool {
        !*self.is_stopping.borrow() && !serials.iter().any(|serial| self.own.is_revoked(*serial))
    }
}

impl LocalPort {
    pub(crate) fn attach(&self, server: &Arc<LocalServer>) {
        *self.0.lock().expect("lock poisoned") = Arc::downgrade(server);
    }

    fn server(&self, node: NodeId) -> Option<Arc<LocalServer>> {
        let server = self.0.lock().expect("lock poisoned").upgrade()?;
        server.identity.as_ref()?.is_of(node).then_some(server)
    }

    /// The node that this process is.
    pub(crate) fn node(&self) -> Option<NodeId> {
        self.0.lock().expect("lock poisoned").upgrade()?.identity.as_ref()?.node()
    }

    /// `None` if this process is not that node, or if a handshake would fail: the network then says why.
    pub(crate) fn open(&self, node: NodeId, own: &ClientIdentity) -> Option<Result<LocalLink>> {
        let (server, shown) = (self.server(node)?, own.credentials());
        let certificates = Vec::from_iter(server.own.credentials().into_iter().chain(shown.clone()));
        let (serials, now) =
            (Vec::from_iter(certificates.iter().map(Credentials::serial)), server.env.clock.wall());
        let is_current = certificates.iter().all(|each| now < each.expires());
        if !is_current || own.trust() != server.own.trust() || !server.accepts(&serials) {
            return None;
        }
        let identity = shown.map_or(Identity::Anonymous, |shown| shown.identity().clone());
        let address = (Ipv4Addr::LOCALHOST, 0).into();
        let caller = Caller {
            identity,
            pass: None,
            acts_for: None,
            address,
            transport: Transport::Tcp,
            is_in_process: true,
        };
        let peer = server.dispatcher.admit_caller(caller, own.pass().as_deref());
        Some(peer.map(|peer| LocalLink { server: Arc::downgrade(&server), peer, serials }))
    }
}

/// What stands for a connection.
pub(crate) struct LocalLink {
    server: Weak<LocalServer>,
    peer: ConnectionPeer,
    /// The certificates of both sides.
    serials: Vec<Serial>,
}

impl LocalLink {
    pub(crate) fn is_alive(&self) -> bool {
        self.open_server().is_some()
    }

    fn open_server(&self) -> Option<Arc<LocalServer>> {
        self.server.upgrade().filter(|server| server.accepts(&self.serials) && self.peer.is_session_valid())
    }

    /// Starts a request, which runs to its end whether or not its answer is awaited. `None` if the link is dead.
    pub(crate) fn start(&self, frame: Frame) -> Option<impl Future<Output = Result<Frame>>> {
        let (server, (sink, answer)) = (self.open_server()?, oneshot::channel());
        let mut running = server.is_stopping.subscribe();
        let (dispatcher, caller) = (server.dispatcher.clone(), self.peer.caller.clone());
        match dispatcher.admit(&caller, &self.peer.quota, &frame.prefix) {
            Ok(admitted) => drop(env::task::spawn(async move {
                dispatcher.answer(&caller, admitted, frame.into_request(), sink).await;
            })),
            Err(refusal) => drop(sink.send(refusal.frame)),
        }
        Some(async move {
            tokio::select! {
                biased;
                answer = answer => answer.map_err(|_| explain::closed()),
                () = self.peer.dismissed() => Err(explain::closed()),
                () = async { while running.changed().await.is_ok() {} } => Err(explain::closed()),
            }
        })
    }
}

impl ResponseSink for oneshot::Sender<Frame> {
    async fn deliver(self, answer: Frame) {
        let _ = self.send(answer);
    }
}

#[cfg(test)]
mod tests {
    use types::ErrorKind;

    use super::*;
    use crate::conformance::{ECHO, LONG, TestService, WAIT, WHO, authority, loopback, node, request};
    use crate::{Client, ClientConfig, Dial, Server, Target};

    /// Nothing listens at its address.
    fn node_1() -> Target {
        Target { transport: Transport::Tcp, address: (Ipv4Addr::LOCALHOST, 0).into(), node: Some(NodeId(1)) }
    }

    async fn start() -> (Server, ClientIdentity, Arc<TestService>, LocalPort) {
        let (own, service, port) =
            (ClientIdentity::from(&node(&authority(1), 1)), TestService::new(), LocalPort::default());
        let server = Server::start(&Env::real(), loopback(), &own, service.clone()).await.unwrap();
        server.attach(&port);
        (server, own, service, port)
    }

    fn client(own: &ClientIdentity, port: &LocalPort) -> Client {
        Client::new(&Env::real(), own, ClientConfig::default()).unwrap().with_local(port.clone())
    }

    #[tokio::test]
    async fn a_local_caller_is_who_it_would_be_on_the_network() {
        let (_server, own, _, port) = start().await;
        let who = async |own: &ClientIdentity| {
            client(own, &port).call(&node_1(), request(WHO, b"", ""), LONG).await
        };
        let guest = ClientIdentity::anonymous(own.trust());
        assert_eq!(who(&own).await.unwrap().header, "node/1 127.0.0.1 tcp");
        assert_eq!(who(&guest).await.unwrap().header, "anonymous 127.0.0.1 tcp");
        guest.show_pass("forged".into());
        assert_eq!(who(&guest).await.unwrap_err().kind(), ErrorKind::Denied);
        assert!(who(&ClientIdentity::from(&node(&authority(2), 1))).await.is_err());
    }

    #[tokio::test]
    async fn other_nodes_and_a_revoked_one_are_left_to_the_network() {
        let (_server, own, _, port) = start().await;
        let client = client(&own, &port);
        let echo = async |node| {
            client.call(&Target { node, ..node_1() }, request(ECHO, b"", ""), LONG).await.is_ok()
        };
        assert_eq!(
            [echo(Some(NodeId(1))).await, echo(Some(NodeId(2))).await, echo(None).await],
            [true, false, false]
        );
        assert_eq!(client.own_node(), Some(NodeId(1)));
        own.refuse([own.credentials().unwrap().serial()].into());
        assert!(!echo(Some(NodeId(1))).await);
    }

    #[tokio::test]
    async fn a_shutdown_answers_calls_in_progress_and_a_drop_cuts_them_off() {
        for is_orderly in [true, false] {
            let (server, own, service, port) = start().await;
            let (client, target) = (client(&own, &port), node_1());
            let stop = async {
                service.started.notified().await;
                if is_orderly {
                    futures::join!(server.shutdown(), async { service.gate.add_permits(1) });
                }
                drop(server);
            };
            let (answer, ()) = futures::join!(client.call(&target, request(WAIT, b"", ""), LONG), stop);
            assert_eq!(answer.is_ok(), is_orderly);
            assert!(client.call(&target, request(ECHO, b"", ""), LONG).await.is_err());
        }
    }
}
