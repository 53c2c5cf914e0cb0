//! One QUIC connection: one stream per request.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex};

use env::time::{self, Instant};
use quinn::crypto::rustls::QuicClientConfig;
use quinn::{Connection, Endpoint, SendStream, Side, TokioRuntime};
use types::limits::{CONNECT_MS_MAX, HANDSHAKE_MS_MAX};
use types::{Error, Identity, Result};

use super::attempt::{Failure, deadline_ms};
use super::dialer::Dialer;
use super::unreachable_watcher::UnreachableWatcher;
use crate::frame::{Frame, Hello};
use crate::limits::QUIC_UNUSED_TIMEOUT;
use crate::pki::NODE_DNS_NAME;
use crate::quic::{ABANDONED, GONE, UNUSED, read_frame, transport_config, write_frame};
use crate::{Counters, Request, explain, hello, quic};

pub(super) fn config(tls: &rustls::ClientConfig) -> Result<quinn::ClientConfig> {
    let crypto =
        QuicClientConfig::try_from(tls.clone()).map_err(|e| Error::internal(format!("QUIC: {e}")))?;
    let mut config = quinn::ClientConfig::new(Arc::new(crypto));
    config.transport_config(transport_config(Side::Client, 0));
    Ok(config)
}

pub(super) struct QuicLink {
    connection: Connection,
    counters: Arc<Counters>,
    usage: Arc<Usage>,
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
        let connection = explain::within(CONNECT_MS_MAX, connect).await?;
        let usage = Arc::new(Usage::default());
        env::task::spawn(guard(connection.clone(), unreachable_watcher, usage.clone()));
        let (server, _) = quic::peer(&connection)?;
        let link = Self { connection, counters: dialer.counters.clone(), usage, server };
        let ours = hello::ours(dialer.own.trust().cluster());
        let greet = async {
            let first = link
                .exchange(Frame::hello(&ours).with_session_token(dialer.own.pass()))
                .await
                .map_err(|failure| failure.error)?;
            hello::check(&ours, &Hello::decode(&first)?)
        };
        // A certificate rejection arrives only now, as a connection close.
        explain::within(HANDSHAKE_MS_MAX, greet).await.map_err(|e| link.end_reason().unwrap_or(e))?;
        Ok(link)
    }

    pub(super) async fn call(&self, request: Request, deadline: Instant) -> Result<Frame, Failure> {
        self.exchange(Frame::request(1, request, deadline_ms(deadline))).await
    }

    pub(super) fn is_alive(&self) -> bool {
        self.connection.close_reason().is_none()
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
    let retire = async {
        while !usage.close_if_unused(|| connection.close(UNUSED, b"")) {
            time::sleep(QUIC_UNUSED_TIMEOUT).await;
        }
    };
    tokio::select! {
        _ = connection.closed() => {}
        () = unreachable_watcher.refused() => connection.close(GONE, b""),
        () = retire => {}
    }
}

/// Whether a connection is needed.
#[derive(Default)]
struct Usage(Mutex<UsageState>);

#[derive(Default)]
struct UsageState {
    /// Every request in flight holds a clone.
    in_flight: Arc<()>,
    /// No request was in flight at the last check, and none has begun since.
    is_unused: bool,
}

impl Usage {
    /// Counts a request until the result is dropped.
    fn begin(&self) -> Arc<()> {
        let mut state = self.0.lock().expect("lock poisoned");
        state.is_unused = false;
        state.in_flight.clone()
    }

    /// Calls `close` and returns true if there was no request since the previous check. The lock makes a concurrent
    /// request either prevent that or fail as unsent, in which case the pool sends it over a new connection.
    fn close_if_unused(&self, close: impl FnOnce()) -> bool {
        let mut state = self.0.lock().expect("lock poisoned");
        if state.is_unused {
            close();
            return true;
        }
        state.is_unused = Arc::strong_count(&state.in_flight) == 1;
        false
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_closes_only_after_a_whole_period_without_requests() {
        let usage = Usage::default();
        let closes = || usage.close_if_unused(|| {});
        let long_poll = usage.begin();
        assert_eq!([closes(), closes(), closes()], [false; 3]);
        drop(long_poll);
        assert!(!closes());
        drop(usage.begin());
        assert_eq!([closes(), closes()], [false, true]);
    }
}
