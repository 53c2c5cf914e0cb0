//! One QUIC connection: one stream per request.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::sync::Arc;

use env::time::Instant;
use futures::FutureExt;
use quinn::crypto::rustls::QuicClientConfig;
use quinn::{Connection, Endpoint, SendStream, TokioRuntime};
use types::{Error, Identity, Result};

use super::attempt::{Failure, deadline_ms};
use super::dialer::Dialer;
use super::liveness::{Liveness, Probe, Reading};
use super::roaming::{NetworkPath, Roaming};
use super::unreachable_watcher::UnreachableWatcher;
use super::usage::Usage;
use crate::frame::Frame;
use crate::limits::{BULK_SIZE_MIN, LOCAL_ROUND_TRIP_MAX};
use crate::pki::NODE_DNS_NAME;
use crate::quic::{ABANDONED, End, GONE, UNUSED, read_frame, transport_config, write_frame};
use crate::{Counters, Request, explain, hello, quic};

pub(super) fn config(tls: &rustls::ClientConfig) -> Result<quinn::ClientConfig> {
    let crypto =
        QuicClientConfig::try_from(tls.clone()).map_err(|e| Error::internal(format!("QUIC: {e}")))?;
    let mut config = quinn::ClientConfig::new(Arc::new(crypto));
    config.transport_config(transport_config(End::Steady, 0));
    Ok(config)
}

pub(super) struct QuicLink {
    connection: Connection,
    counters: Arc<Counters>,
    usage: Arc<Usage>,
    /// `None` unless the client is roaming.
    watched: Option<Arc<Watched>>,
    /// The server's certified identity.
    pub(super) server: Identity,
}

impl QuicLink {
    pub(super) async fn open(dialer: &Dialer, address: SocketAddr) -> Result<Self> {
        let (endpoint, unreachable_watcher) = endpoint(address)?;
        let connecting = endpoint
            .connect_with(dialer.quic.clone(), address, NODE_DNS_NAME)
            .map_err(|e| Error::invalid(format!("{e}; check the address")))?;
        let connect = async {
            tokio::select! {
                connected = connecting => connected.map_err(|e| explain::from_quic(&e)),
                () = unreachable_watcher.refused() => Err(explain::refused()),
            }
        };
        let connection = explain::within(dialer.connect_ms(), connect).await?;
        let usage = Arc::new(Usage::default());
        env::task::spawn(guard(connection.clone(), unreachable_watcher, usage.clone()));
        let (server, _) = quic::peer(&connection)?;
        let mut link = Self { connection, counters: dialer.counters.clone(), usage, watched: None, server };
        let ours = dialer.hello();
        let greet = async {
            let first = link
                .exchange(Frame::hello(&ours).with_session_token(dialer.own.pass()))
                .await
                .map_err(|failure| failure.error)?;
            hello::check_server(&ours, &first)
        };
        // A certificate rejection arrives only now, as a connection close.
        explain::within(dialer.handshake_ms(), greet).await.map_err(|e| link.end_reason().unwrap_or(e))?;
        link.watched = dialer.roaming.clone().map(|roaming| link.watch(roaming));
        Ok(link)
    }

    /// Starts a task that closes the connection when the server falls silent.
    fn watch(&self, roaming: Roaming) -> Arc<Watched> {
        let liveness = Liveness::new(roaming, NetworkPath::Quic, self.connection.rtt());
        let watched = Arc::new(Watched { connection: self.connection.clone(), liveness });
        let own = watched.clone();
        env::task::spawn(async move {
            tokio::select! {
                _ = own.connection.closed() => {}
                () = own.liveness.until_silent(&*own) => own.connection.close(GONE, b""),
            }
        });
        watched
    }

    pub(super) fn liveness(&self) -> Option<(&Liveness, &dyn Probe)> {
        self.watched.as_deref().map(|watched| (&watched.liveness, watched as &dyn Probe))
    }

    pub(super) async fn call(&self, request: Request, deadline: Instant) -> Result<Frame, Failure> {
        self.exchange(Frame::request(1, request, deadline_ms(deadline))).await
    }

    pub(super) fn is_alive(&self) -> bool {
        self.connection.close_reason().is_none()
    }

    /// Whether it has carried much, to a node on the local network.
    pub(super) fn is_local_bulk(&self) -> bool {
        let stats = self.connection.stats();
        stats.path.min_rtt <= LOCAL_ROUND_TRIP_MAX && stats.udp_rx.bytes + stats.udp_tx.bytes >= BULK_SIZE_MIN
    }

    fn end_reason(&self) -> Option<Error> {
        self.connection.close_reason().map(|e| explain::from_quic(&e))
    }

    async fn exchange(&self, frame: Frame) -> Result<Frame, Failure> {
        let _in_flight = self.usage.begin();
        let (send, mut receive) =
            self.connection.open_bi().await.map_err(|e| Failure::unsent(explain::from_quic(&e)))?;
        let mut send = Sending(Some(send));
        // A server stops the stream only if it has already responded.
        write_frame(send.stream(), frame, &self.counters).await.map_err(Failure::broken)?;
        let answer = read_frame(&mut receive, &self.counters).await.map_err(Failure::broken);
        send.0 = None;
        answer
    }
}

/// What a roaming client knows about its connection.
struct Watched {
    connection: Connection,
    liveness: Liveness,
}

impl Probe for Watched {
    fn read(&self) -> Reading {
        let stats = self.connection.stats();
        let (received, sent) = (stats.udp_rx.bytes, stats.udp_tx.bytes);
        // Each new acknowledgement moves the estimate of the round trip. Resent packets repeat old ones.
        let (round_trip, packet_count) = (stats.path.rtt, stats.udp_rx.datagrams);
        Reading {
            pulse: round_trip.as_nanos() as u64,
            packet_count,
            received,
            sent,
            round_trip,
            ..Reading::default()
        }
    }

    /// Dropping a stream sends its end.
    fn ping(&self) {
        drop(self.connection.open_uni().now_or_never());
    }
}

/// Each connection gets its own endpoint. Receiving can then use several cores, and the socket can be
/// connected, which is needed to detect an unreachable port.
fn endpoint(address: SocketAddr) -> Result<(Endpoint, UnreachableWatcher)> {
    let any: IpAddr =
        if address.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let make = || {
        let socket = UdpSocket::bind((any, 0))?;
        quic::enlarge_buffers(&socket)?;
        let (unreachable_watcher, socket) = UnreachableWatcher::new(socket, address)?;
        let runtime = Arc::new(TokioRuntime);
        Ok((
            Endpoint::new_with_abstract_socket(quic::endpoint_config(), None, socket, runtime)?,
            unreachable_watcher,
        ))
    };
    make().map_err(|e| explain::from_io(&e))
}

/// Closes the connection when the server's process is gone or the connection is idle.
async fn guard(connection: Connection, unreachable_watcher: UnreachableWatcher, usage: Arc<Usage>) {
    tokio::select! {
        _ = connection.closed() => {}
        () = unreachable_watcher.refused() => connection.close(GONE, b""),
        () = usage.retire(|| connection.close(UNUSED, b"")) => {}
    }
}

/// The send stream of a call. Cancelling resets it and drops unsent data; by default quinn would send the
/// rest, or finish a partial stream as if it were complete.
struct Sending(Option<SendStream>);

impl Sending {
    fn stream(&mut self) -> &mut SendStream {
        self.0.as_mut().expect("taken only after the last use")
    }
}

impl Drop for Sending {
    fn drop(&mut self) {
        if let Some(stream) = &mut self.0 {
            let _ = stream.reset(ABANDONED);
        }
    }
}
