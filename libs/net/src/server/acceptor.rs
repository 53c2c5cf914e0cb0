//! TLS listeners.
//!
//! Owns: accepting TLS on TCP until shutdown, closing rejected connections cleanly, and explaining bind
//! errors.
//! Knows nothing of: the protocol inside TLS.

use std::future::Future;
use std::net::SocketAddr;
use std::sync::Arc;

use env::task::JoinSet;
use env::time::{self, Duration};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use types::limits::HANDSHAKE_MS_MAX;
use types::{Error, Serial};

use super::stop::Stop;
use crate::client_identity::RevocationWatcher;
use crate::dispatcher::Dispatcher;
use crate::limits::{ACCEPT_PAUSE, SLOW_HANDSHAKE_MS_MAX};
use crate::socket::Socket;
use crate::tls;
use crate::{Caller, ClientIdentity, Transport, explain};

/// A TCP port with TLS.
pub(super) struct Acceptor {
    listener: TcpListener,
    tls: TlsAcceptor,
    transport: Transport,
    own: ClientIdentity,
    connection_count_max: usize,
    /// Decides when a handshake begins; `None` for at once.
    pacer: Option<Arc<Dispatcher>>,
    pub(super) stop: Stop,
}

impl Acceptor {
    pub(super) fn new(
        listener: TcpListener,
        tls: rustls::ServerConfig,
        transport: Transport,
        own: ClientIdentity,
        connection_count_max: usize,
        stop: Stop,
    ) -> Self {
        let tls = TlsAcceptor::from(Arc::new(tls));
        Self { listener, tls, transport, own, connection_count_max, pacer: None, stop }
    }

    pub(super) fn paced_by(self, dispatcher: Arc<Dispatcher>) -> Self {
        Self { pacer: Some(dispatcher), ..self }
    }

    /// Accepts connections until the server stops, each in its own task, and then waits for these tasks.
    pub(super) async fn accept<F>(
        mut self,
        serve: impl Fn(TlsStream<Socket>, Caller, RevocationWatcher) -> F + Clone + Send + 'static,
    ) where
        F: Future<Output = ()> + Send + 'static,
    {
        let mut connections = JoinSet::new();
        loop {
            let accepted = tokio::select! {
                () = self.stop.wait() => break,
                Some(_) = connections.join_next() => continue,
                accepted = self.listener.accept(), if connections.len() < self.connection_count_max => accepted,
            };
            match accepted {
                Ok((socket, address)) => {
                    let (tls, transport, serve) = (self.tls.clone(), self.transport, serve.clone());
                    let (own, pacer) = (self.own.clone(), self.pacer.clone());
                    // Boxed, so that an idle connection does not hold its memory.
                    let open = Box::pin(async move {
                        if let Some(pacer) = pacer
                            && !pacer.admit_handshake(address.ip()).await
                        {
                            return None;
                        }
                        let (stream, caller, serial) = secure(&tls, socket, address, transport).await?;
                        Some(Box::pin(serve(stream, caller, own.revocation_watcher(serial))))
                    });
                    connections.spawn(async move {
                        let served = open.await;
                        if let Some(served) = served {
                            served.await;
                        }
                    });
                }
                // Most likely out of file descriptors, so wait for other connections to close.
                Err(e) => {
                    tracing::warn!(%e, "cannot accept a connection");
                    time::sleep(ACCEPT_PAUSE).await;
                }
            }
        }
        drop(self.listener);
        while connections.join_next().await.is_some() {}
    }
}

/// Performs the server's TLS handshake and identifies the caller. TLS alerts report any rejection.
async fn secure(
    tls: &TlsAcceptor,
    socket: TcpStream,
    address: SocketAddr,
    transport: Transport,
) -> Option<(TlsStream<Socket>, Caller, Option<Serial>)> {
    let accept = tls.accept(Socket::new(socket)).into_fallible();
    let handshake = time::timeout(Duration::from_millis(SLOW_HANDSHAKE_MS_MAX), accept);
    let (error, socket) = match handshake.await {
        Ok(Ok(stream)) => {
            let (_, session) = stream.get_ref();
            let (identity, serial) = tls::peer_of(session.peer_certificates()).ok()?;
            return Some((
                stream,
                Caller { identity, pass: None, acts_for: None, address, transport, is_in_process: false },
                serial,
            ));
        }
        Ok(Err((error, socket))) => (explain::from_io(&error), socket),
        Err(time::Elapsed) => return None,
    };
    tracing::debug!(%address, %error, "refused a caller");
    linger(socket).await;
    None
}

/// Ends a refused connection so that the peer can read why: closing with unread bytes would reset the
/// connection and discard the reason.
pub(super) async fn linger(mut socket: impl tokio::io::AsyncRead + tokio::io::AsyncWrite + Unpin) {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    let drain = async {
        let _ = socket.shutdown().await;
        let mut sink = [0; 4096];
        let mut left = 256;
        while left > 0 && socket.read(&mut sink).await.is_ok_and(|count| count > 0) {
            left -= 1;
        }
    };
    let _ = time::timeout(Duration::from_millis(HANDSHAKE_MS_MAX), drain).await;
}

/// Why a port cannot be opened.
pub(crate) fn bind_error(address: SocketAddr, error: &std::io::Error) -> Error {
    Error::unavailable(format!(
        "cannot listen on {address}: {error}; choose another port or stop what uses it"
    ))
}
