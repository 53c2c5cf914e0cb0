//! Detects immediately that the peer of a QUIC connection has stopped listening.
//!
//! Packets sent to a killed process cause "port unreachable", which a connected UDP socket reports once.
//! quinn discards that error and would wait for its idle timeout. This wrapper therefore checks the socket
//! after each send (one cheap system call per up to ten packets) and also when the error arrives later, as it
//! does from a remote machine.

use std::fmt;
use std::io::{self, IoSliceMut};
use std::net::{SocketAddr, UdpSocket};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use quinn::udp::{RecvMeta, Transmit};
use quinn::{AsyncUdpSocket, Runtime, TokioRuntime, UdpPoller};
use tokio::sync::Notify;

/// Signals when a socket's peer is gone.
#[derive(Clone)]
pub(super) struct UnreachableWatcher(Arc<WatcherState>);

struct WatcherState {
    /// A second handle to the socket; errors can be read from either.
    socket: tokio::net::UdpSocket,
    refused: Notify,
}

impl UnreachableWatcher {
    /// Connects `socket` to `address` and returns the wrapped socket for quinn.
    pub(super) fn new(socket: UdpSocket, address: SocketAddr) -> io::Result<(Self, Arc<dyn AsyncUdpSocket>)> {
        // On other systems, a connected socket refuses the explicit addresses that quinn sends to.
        if cfg!(target_os = "linux") {
            socket.connect(address)?;
        }
        socket.set_nonblocking(true)?;
        let handle = tokio::net::UdpSocket::from_std(socket.try_clone()?)?;
        let watcher = Self(Arc::new(WatcherState { socket: handle, refused: Notify::new() }));
        let inner = TokioRuntime.wrap_udp_socket(socket)?;
        Ok((watcher.clone(), Arc::new(WatchedSocket { inner, watcher })))
    }

    /// Waits until the peer's port is unreachable. Never returns on systems that do not report it.
    pub(super) async fn refused(&self) {
        tokio::select! {
            () = self.0.refused.notified() => {}
            () = self.reported_later() => {}
        }
    }

    #[cfg(target_os = "linux")]
    async fn reported_later(&self) {
        let check_socket = || if self.is_refused() { Ok(()) } else { Err(io::ErrorKind::WouldBlock.into()) };
        if self.0.socket.async_io(tokio::io::Interest::ERROR, check_socket).await.is_err() {
            std::future::pending().await
        }
    }

    #[cfg(not(target_os = "linux"))]
    async fn reported_later(&self) {
        std::future::pending().await
    }

    /// Takes the socket's pending error. quinn discovers other errors, such as packet size, by itself.
    fn is_refused(&self) -> bool {
        matches!(self.0.socket.take_error(), Ok(Some(e)) if e.kind() == io::ErrorKind::ConnectionRefused)
    }
}

/// Wraps quinn's socket to check for errors after sending.
struct WatchedSocket {
    inner: Arc<dyn AsyncUdpSocket>,
    watcher: UnreachableWatcher,
}

impl AsyncUdpSocket for WatchedSocket {
    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        let sent = self.inner.try_send(transmit);
        if self.watcher.is_refused() {
            self.watcher.0.refused.notify_one();
        }
        sent
    }

    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        self.inner.clone().create_io_poller()
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        meta: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        self.inner.poll_recv(cx, buffers, meta)
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.inner.local_addr()
    }

    fn max_transmit_segments(&self) -> usize {
        self.inner.max_transmit_segments()
    }

    fn max_receive_segments(&self) -> usize {
        self.inner.max_receive_segments()
    }

    fn may_fragment(&self) -> bool {
        self.inner.may_fragment()
    }
}

impl fmt::Debug for WatchedSocket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.inner.fmt(f)
    }
}
