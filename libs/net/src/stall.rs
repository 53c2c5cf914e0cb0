//! A socket that fails once it has been waited for too long, whichever protocol runs on it.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use env::time::{Instant, now, sleep_until};
use futures::future::{BoxFuture, FutureExt};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

use crate::limits::GATEWAY_STALL_TIMEOUT;

/// Fails with `TimedOut` when no byte has moved in either direction for [`GATEWAY_STALL_TIMEOUT`].
pub struct StallGuard {
    socket: TcpStream,
    deadline: Instant,
    /// May end before `deadline`, since setting a timer for every packet is too slow.
    timer: BoxFuture<'static, ()>,
}

impl StallGuard {
    pub fn new(socket: TcpStream) -> Self {
        let deadline = now() + GATEWAY_STALL_TIMEOUT;
        Self { socket, deadline, timer: sleep_until(deadline).boxed() }
    }

    fn poll<T>(
        &mut self,
        context: &mut Context<'_>,
        transfer: impl FnOnce(Pin<&mut TcpStream>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if let Poll::Ready(result) = transfer(Pin::new(&mut self.socket), context) {
            self.deadline = now() + GATEWAY_STALL_TIMEOUT;
            return Poll::Ready(result);
        }
        while now() < self.deadline {
            ready!(self.timer.poll_unpin(context));
            self.timer = sleep_until(self.deadline).boxed();
        }
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }
}

impl AsyncRead for StallGuard {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.get_mut().poll(context, |socket, context| socket.poll_read(context, buffer))
    }
}

impl AsyncWrite for StallGuard {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.get_mut().poll(context, |socket, context| socket.poll_write(context, bytes))
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.get_mut().poll(context, |socket, context| socket.poll_write_vectored(context, slices))
    }

    fn is_write_vectored(&self) -> bool {
        self.socket.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(context)
    }
}
