//! Serves QUIC: one stream per request.

use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;

use env::task::JoinSet;
use env::time::{self, Duration};
use futures::FutureExt;
use futures::future::BoxFuture;
use quinn::crypto::rustls::QuicServerConfig;
use quinn::{Connection, Endpoint, RecvStream, SendStream, TokioRuntime};
use tokio::sync::mpsc;
use types::limits::HANDSHAKE_MS_MAX;
use types::{Error, Result};

use super::acceptor::bind_error;
use super::stop::Stop;
use super::streams::{Census, INITIAL_STREAM_COUNT, Streams};
use crate::admission::ConnectionQuota;
use crate::dispatcher::{ConnectionPeer, Dispatcher, ResponseSink};
use crate::frame::{Frame, Kind};
use crate::limits::{
    FINAL_FLUSH_TIMEOUT, LATCH_COUNT, ROAMING_SILENCE_MAX, SLOW_HANDSHAKE_MS_MAX, THROTTLE_PERIOD,
    TRANSFER_TIME_MAX,
};
use crate::quic::{
    ABANDONED, End, REJECTED, STOPPING, read_frame, read_payload, read_prefix, transport_config, write_frame,
};
use crate::{Caller, ClientIdentity, Counters, Transport, explain, quic};

/// Listens on a UDP port.
pub(super) fn bind(address: SocketAddr, tls: &rustls::ServerConfig) -> Result<Endpoint> {
    let crypto =
        QuicServerConfig::try_from(tls.clone()).map_err(|e| Error::internal(format!("QUIC: {e}")))?;
    let mut config = quinn::ServerConfig::with_crypto(Arc::new(crypto));
    config.transport_config(transport_config(End::Server, INITIAL_STREAM_COUNT));
    let make = || {
        let socket = UdpSocket::bind(address)?;
        quic::enlarge_buffers(&socket)?;
        Endpoint::new(quic::endpoint_config(), Some(config), socket, Arc::new(TokioRuntime))
    };
    make().map_err(|e| bind_error(address, &e))
}

#[env::task::boxed]
pub(super) async fn serve(
    endpoint: Endpoint,
    dispatcher: Arc<Dispatcher>,
    own: ClientIdentity,
    connection_count_max: usize,
    mut stop: Stop,
) {
    let (mut connections, census) = (JoinSet::new(), Arc::<Census>::default());
    loop {
        let incoming = tokio::select! {
            () = stop.wait() => break,
            Some(_) = connections.join_next() => continue,
            incoming = endpoint.accept() => incoming,
        };
        let Some(incoming) = incoming else { break };
        if connections.len() >= connection_count_max {
            incoming.refuse();
            continue;
        }
        let (dispatcher, own, stop) = (dispatcher.clone(), own.clone(), stop.clone());
        let streams = Streams::new(census.clone());
        connections.spawn(async move {
            if !dispatcher.admit_handshake(incoming.remote_address().ip()).await {
                return incoming.refuse();
            }
            let handshake = async { incoming.await.map_err(|e| explain::from_quic(&e)) };
            match explain::within(SLOW_HANDSHAKE_MS_MAX, handshake).await {
                Ok(accepted) => serve_until_revoked(accepted, streams, dispatcher, &own, stop).await,
                Err(error) => tracing::debug!(%error, "refused a caller"),
            }
        });
    }
    while connections.join_next().await.is_some() {}
    endpoint.close(STOPPING, b"the node is stopping");
    let _ = time::timeout(FINAL_FLUSH_TIMEOUT, endpoint.wait_idle()).await;
}

/// Serves a connection until it ends, or its caller's certificate is revoked.
async fn serve_until_revoked(
    accepted: Connection,
    streams: Streams,
    dispatcher: Arc<Dispatcher>,
    own: &ClientIdentity,
    stop: Stop,
) {
    let Ok((identity, serial)) = quic::peer(&accepted) else {
        return accepted.close(REJECTED, b"no identity");
    };
    let address = accepted.remote_address();
    let caller = Caller {
        identity,
        pass: None,
        acts_for: None,
        address,
        transport: Transport::Quic,
        is_in_process: false,
    };
    tokio::select! {
        () = connection(accepted.clone(), streams, caller, dispatcher, stop) => {}
        () = own.revocation_watcher(serial).wait() => accepted.close(REJECTED, b"the certificate was revoked"),
    }
}

async fn connection(
    connection: Connection,
    mut streams: Streams,
    caller: Caller,
    dispatcher: Arc<Dispatcher>,
    mut stop: Stop,
) {
    let address = caller.address;
    // The steps that an idle device has behind it are boxed, so that it does not hold their memory.
    let peer = match Box::pin(explain::within(SLOW_HANDSHAKE_MS_MAX, greet(caller, &connection, &dispatcher)))
        .await
    {
        Ok(peer) => peer,
        Err(error) => {
            tracing::debug!(%address, %error, "refused a caller");
            return connection.close(REJECTED, error.message().as_bytes());
        }
    };
    // Every request holds a sender, so the channel closes once all responses are delivered.
    let (busy, mut all_answered) = mpsc::channel::<()>(LATCH_COUNT);
    loop {
        let pause = streams.pause_left(time::now());
        let stream = tokio::select! {
            () = stop.wait() => break,
            () = peer.dismissed() => return connection.close(REJECTED, b"your permissions have changed"),
            // QUIC has acknowledged it, which is all that a ping asks for.
            Ok(_ping) = connection.accept_uni() => continue,
            stream = connection.accept_bi(), if pause.is_none() => Some(stream),
            // Its long waits may have taken all streams.
            () = time::sleep(pause.unwrap_or(THROTTLE_PERIOD)), if streams.is_throttled() => None,
        };
        let demand = peer.quota.demand_if_refused().filter(|_| !peer.caller.identity.is_node());
        if let Some(limit) = streams.observe(time::now(), busy.strong_count(), demand) {
            connection.set_max_concurrent_bi_streams(limit.into());
        }
        let Some(stream) = stream else { continue };
        let Ok((send, receive)) = stream else { break };
        // Its caller has given up during a pause.
        if streams.is_throttled() && send.stopped().now_or_never().is_some() {
            continue;
        }
        let (dispatcher, busy) = (dispatcher.clone(), busy.clone());
        let (caller, quota) = (peer.caller.clone(), peer.quota.clone());
        let roaming = peer.is_roaming.then(|| connection.clone());
        env::task::spawn(async move {
            request(send, receive, &caller, &quota, &dispatcher, roaming).await;
            drop(busy);
        });
    }
    drop(busy);
    if stop.is_set() {
        let _ = all_answered.recv().await;
        connection.close(STOPPING, b"the node is stopping");
    }
}

/// Reads the hello from the first stream. A refusal is delivered before the connection closes.
async fn greet(caller: Caller, connection: &Connection, dispatcher: &Dispatcher) -> Result<ConnectionPeer> {
    let (mut send, mut receive) = connection.accept_bi().await.map_err(|e| explain::from_quic(&e))?;
    let first = read_frame(&mut receive, &dispatcher.counters).await;
    let (answer, result) = match first.and_then(|frame| dispatcher.handle_hello(caller, &frame)) {
        Ok((answer, peer)) => (answer, Ok(peer)),
        Err(error) => (Frame::error(0, &error), Err(error)),
    };
    write_frame(&mut send, answer, &dispatcher.counters).await?;
    if result.is_err() {
        let _ = send.stopped().await;
    }
    result
}

/// Serves one stream. A partially sent request never reaches the service.
async fn request(
    mut send: SendStream,
    mut receive: RecvStream,
    caller: &Caller,
    quota: &ConnectionQuota,
    dispatcher: &Dispatcher,
    roaming: Option<Connection>,
) {
    let prefix = time::timeout(
        if roaming.is_some() { ROAMING_SILENCE_MAX } else { Duration::from_millis(HANDSHAKE_MS_MAX) },
        read_prefix(&mut receive, &dispatcher.counters),
    );
    let prefix = match prefix.await {
        Ok(Ok(Some(prefix))) if prefix.kind == Kind::Request => prefix,
        Ok(Ok(Some(prefix))) => {
            return refuse(
                send,
                receive,
                &Error::invalid(format!("expected a request, got {:?}", prefix.kind)),
                dispatcher,
            )
            .await;
        }
        Ok(Err(error)) => return refuse(send, receive, &error, dispatcher).await,
        Ok(Ok(None)) | Err(time::Elapsed) => {
            let _ = (send.reset(ABANDONED), receive.stop(ABANDONED));
            return;
        }
    };
    let admission = match dispatcher.admit(caller, quota, &prefix) {
        Ok(admission) => admission,
        Err(refusal) => {
            let _ = receive.stop(ABANDONED);
            return refusal.deliver(ReplyStream { stream: send, counters: &dispatcher.counters }).await;
        }
    };
    let payload = read_payload(&mut receive, prefix, &dispatcher.counters);
    let arrived = match &roaming {
        None => time::timeout_at(admission.deadline, payload).await,
        Some(connection) => tokio::select! {
            biased;
            arrived = time::timeout(TRANSFER_TIME_MAX, payload) => arrived,
            () = stalled(connection) => Err(time::Elapsed),
        },
    };
    match arrived {
        Ok(Ok(frame)) => {
            let admission = if roaming.is_some() { admission.starting_now() } else { admission };
            let sink = ReplyStream { stream: send, counters: &dispatcher.counters };
            dispatcher.answer(caller, admission, frame.into_request(), sink).await;
        }
        Ok(Err(error)) => refuse(send, receive, &error, dispatcher).await,
        Err(time::Elapsed) => {
            let late = Error::unavailable("the request did not arrive before its deadline; try a longer one");
            refuse(send, receive, &late, dispatcher).await;
        }
    }
}

/// Completes when a client in the middle of a request has gone, so that it no longer takes up its share of the server.
async fn stalled(connection: &Connection) {
    loop {
        let before = connection.stats().udp_rx.datagrams;
        time::sleep(ROAMING_SILENCE_MAX / 2).await;
        if connection.stats().udp_rx.datagrams == before {
            return;
        }
    }
}

/// Answers a stream that cannot be read to its end.
async fn refuse(send: SendStream, mut receive: RecvStream, error: &Error, dispatcher: &Dispatcher) {
    dispatcher.counters.tally(Transport::Quic).count_error();
    let _ = receive.stop(ABANDONED);
    ReplyStream { stream: send, counters: &dispatcher.counters }.deliver(Frame::error(0, error)).await;
}

struct ReplyStream<'a> {
    stream: SendStream,
    counters: &'a Counters,
}

impl ResponseSink for ReplyStream<'_> {
    /// Waits until the caller has the whole response, so that a stopping server does not close early. Times
    /// out quickly if the caller has vanished.
    async fn deliver(mut self, answer: Frame) {
        if write_frame(&mut self.stream, answer, self.counters).await.is_ok_and(|wanted| wanted) {
            let _ = time::timeout(FINAL_FLUSH_TIMEOUT, self.stream.stopped()).await;
        }
    }

    fn abandonment(&self) -> Option<BoxFuture<'static, ()>> {
        Some(self.stream.stopped().map(drop).boxed())
    }
}
