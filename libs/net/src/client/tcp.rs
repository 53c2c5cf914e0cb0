//! One TLS/TCP connection, with many requests in flight matched to responses by id.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard};

use env::time::{self, Duration, Instant};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::{mpsc, oneshot};
use types::{Error, Identity, Result};

use super::attempt::{Failure, deadline_ms};
use super::dialer::Dialer;
use super::liveness::{Liveness, Probe, Reading};
use super::roaming::NetworkPath;
use super::usage::Usage;
use crate::frame::{Frame, Kind};
use crate::limits::{PEER_SILENCE_MS_MAX, ROAMING_TCP_SILENCE_MIN};
use crate::tcp::{Arrivals, FrameReader, QUEUE_COUNT_MAX, write_frames, write_now};
use crate::{Request, explain, hello, tls};

/// TLS plaintext buffer size. Fits a whole batch, to minimize system calls.
const TLS_BUFFER_SIZE: usize = 256 * 1024;

pub(super) struct TcpLink {
    queue: mpsc::Sender<Frame>,
    pending: Arc<Pending>,
    next_id: AtomicU64,
    /// `None` unless the client is roaming.
    watched: Option<Arc<Watched>>,
    /// The server's certified identity.
    pub(super) server: Identity,
}

impl TcpLink {
    pub(super) async fn open(dialer: &Dialer, address: SocketAddr) -> Result<Self> {
        Self::over(dialer, dialer.connect(address).await?, NetworkPath::Tcp).await
    }

    /// Starts TLS on a stream that leads to a node, and greets it.
    pub(super) async fn over<S>(dialer: &Dialer, socket: S, path: NetworkPath) -> Result<Self>
    where
        S: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    {
        let mut stream = dialer.secure(&dialer.native, socket).await?;
        if stream.get_ref().1.alpn_protocol() != Some(tls::ALPN_NATIVE) {
            return Err(explain::other_protocol());
        }
        let (server, _) = tls::peer_of(stream.get_ref().1.peer_certificates())?;
        stream.get_mut().1.set_buffer_limit(Some(TLS_BUFFER_SIZE));
        let (read, mut write) = tokio::io::split(stream);
        let counters = dialer.counters.clone();
        let mut reader = FrameReader::new(read, Duration::from_millis(PEER_SILENCE_MS_MAX), counters.clone());
        match dialer.roaming {
            Some(_) => reader.allow_idling(),
            None => reader.keep_buffer(),
        }
        let (ours, greeted) = (dialer.hello(), time::now());
        let first = Frame::hello(&ours).with_session_token(dialer.own.pass());
        let sent = AtomicU64::new(first.size() as u64);
        let greet = async {
            // If the write fails, the read reports why: a certificate rejection arrives only now.
            let _ = write_now(&mut write, first, &counters).await;
            hello::check_server(&ours, &reader.frame().await?)
        };
        explain::within(dialer.handshake_ms(), greet).await?;

        let (queue, mut queued) = mpsc::channel(QUEUE_COUNT_MAX);
        let (pending, round_trip) = (Arc::<Pending>::default(), greeted.elapsed());
        let watched = dialer.roaming.clone().map(|roaming| {
            let (liveness, usage) = (Liveness::new(roaming, path, round_trip), Usage::default());
            let (arrivals, queue) = (reader.arrivals.clone(), queue.downgrade());
            Arc::new(Watched { liveness, usage, arrivals, queue, sent, round_trip })
        });
        let (waiting, watch) = (pending.clone(), watched.clone());
        env::task::spawn(async move {
            let end = tokio::select! {
                end = receive(&mut reader, &waiting) => end,
                end = write_frames(&mut write, &mut queued, &counters, ours.is_roaming) => end,
                Some(end) = async { Some(watch.as_ref()?.end().await) } => end,
            };
            waiting.end(end.err().unwrap_or_else(explain::closed), queued);
        });
        Ok(Self { queue, pending, next_id: AtomicU64::new(1), watched, server })
    }

    pub(super) async fn call(&self, request: Request, deadline: Instant) -> Result<Frame, Failure> {
        let _in_flight = self.watched.as_ref().map(|watched| watched.usage.begin());
        let id = self.next_id.fetch_add(1, Relaxed);
        let mut answer = self.pending.expect(id)?;
        let frame = Frame::request(id, request, deadline_ms(deadline));
        let size = frame.size() as u64;
        if self.queue.send(frame).await.is_err() {
            return Err(Failure::unsent(explain::closed()));
        }
        if let Some(watched) = &self.watched {
            watched.sent.fetch_add(size, Relaxed);
        }
        (&mut answer.response).await.unwrap_or_else(|_| Err(Failure::broken(explain::closed())))
    }

    pub(super) fn is_alive(&self) -> bool {
        self.pending.lock().close_reason.is_none()
    }

    pub(super) fn liveness(&self) -> Option<(&Liveness, &dyn Probe)> {
        self.watched.as_deref().map(|watched| (&watched.liveness, watched as &dyn Probe))
    }
}

/// What a roaming client knows about its connection.
struct Watched {
    liveness: Liveness,
    usage: Usage,
    arrivals: Arc<Arrivals>,
    queue: mpsc::WeakSender<Frame>,
    /// Bytes queued so far.
    sent: AtomicU64,
    round_trip: Duration,
}

impl Watched {
    /// Completes when the connection is dead or no longer needed.
    async fn end(&self) -> Result<()> {
        tokio::select! {
            () = self.liveness.until_silent(self) => Err(explain::silent()),
            () = self.usage.retire(|| {}) => Ok(()),
        }
    }
}

impl Probe for Watched {
    /// What the kernel has taken may wait there for long, so only the server's echo counts as sent.
    fn read(&self) -> Reading {
        let (received, sent) = (self.arrivals.size.load(Relaxed), self.arrivals.acknowledged.load(Relaxed));
        let backlog = self.sent.load(Relaxed).saturating_sub(sent);
        let (round_trip, silence_min) = (self.round_trip, ROAMING_TCP_SILENCE_MIN);
        Reading { pulse: received, packet_count: 0, received, sent, backlog, round_trip, silence_min }
    }

    fn ping(&self) {
        if self.queue.upgrade().is_some_and(|queue| queue.try_send(Frame::ping()).is_ok()) {
            self.sent.fetch_add(Frame::ping().size() as u64, Relaxed);
        }
    }
}

/// Dispatches responses until the connection ends.
async fn receive<R: AsyncRead + Unpin>(reader: &mut FrameReader<R>, pending: &Pending) -> Result<()> {
    while let Some(prefix) = reader.prefix().await? {
        let frame = reader.payload(prefix).await?;
        if frame.prefix.id == 0 {
            // The server's reason for closing the connection.
            return frame.into_result().map(|_| ());
        }
        if !matches!(prefix.kind, Kind::Reply | Kind::Error) {
            return Err(Error::invalid(format!("expected an answer but got {:?}", prefix.kind)));
        }
        // There is no waiter if the call has timed out.
        if let Some(waiter) = pending.lock().waiters.remove(&prefix.id) {
            let _ = waiter.send(Ok(frame));
        }
    }
    Ok(())
}

/// The calls awaiting a response on one connection.
#[derive(Default)]
struct Pending(Mutex<Waiting>);

#[derive(Default)]
struct Waiting {
    waiters: HashMap<u64, oneshot::Sender<Result<Frame, Failure>>>,
    close_reason: Option<Error>,
}

impl Pending {
    fn lock(&self) -> MutexGuard<'_, Waiting> {
        self.0.lock().expect("lock poisoned")
    }

    fn expect(&self, id: u64) -> Result<PendingCall<'_>, Failure> {
        let mut waiting = self.lock();
        if let Some(error) = &waiting.close_reason {
            return Err(Failure::unsent(error.clone()));
        }
        let (waiter, response) = oneshot::channel();
        waiting.waiters.insert(id, waiter);
        Ok(PendingCall { pending: self, id, response })
    }

    /// Closes the queue and fails all calls, marking those still queued as unsent.
    fn end(&self, error: Error, mut queued: mpsc::Receiver<Frame>) {
        let waiters = {
            let mut waiting = self.lock();
            waiting.close_reason = Some(error.clone());
            std::mem::take(&mut waiting.waiters)
        };
        queued.close();
        let unsent: Vec<u64> =
            std::iter::from_fn(|| queued.try_recv().ok()).map(|frame| frame.prefix.id).collect();
        for (id, waiter) in waiters {
            let failure = if unsent.contains(&id) { Failure::unsent } else { Failure::broken };
            let _ = waiter.send(Err(failure(error.clone())));
        }
    }
}

/// A registered waiter, removed on drop.
struct PendingCall<'a> {
    pending: &'a Pending,
    id: u64,
    response: oneshot::Receiver<Result<Frame, Failure>>,
}

impl Drop for PendingCall<'_> {
    fn drop(&mut self) {
        self.pending.lock().waiters.remove(&self.id);
    }
}
