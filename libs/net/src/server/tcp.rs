//! Serves frames on TLS/TCP: many requests per connection, with responses in any order.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use tokio::io::{AsyncRead, AsyncWrite, WriteHalf};
use tokio::sync::mpsc;
use tokio_rustls::server::TlsStream;
use types::{Error, Result};

use super::acceptor::{Acceptor, linger};
use super::stop::Stop;
use crate::client_identity::RevocationWatcher;
use crate::dispatcher::{ConnectionPeer, Dispatcher, ResponseSink};
use crate::frame::{Frame, Kind};
use crate::limits::{
    DEVICE_QUEUE_COUNT_MAX, ECHO_DELAY, IDLE_PING_PERIOD, SERVER_SILENCE_MAX, SLOW_HANDSHAKE_MS_MAX,
};
use crate::socket::Socket;
use crate::tcp::{Arrivals, FrameReader, QUEUE_COUNT_MAX, write_frames, write_now};
use crate::{Caller, explain, tls};

/// TLS plaintext buffer size. Fits a whole batch, to minimize system calls.
const TLS_BUFFER_SIZE: usize = 256 * 1024;

#[env::task::boxed]
pub(super) async fn serve(acceptor: Acceptor, dispatcher: Arc<Dispatcher>) {
    let stop = acceptor.stop.clone();
    acceptor
        .accept(move |stream, caller, revocation_watcher: RevocationWatcher| {
            // Boxed, since the block below would have room for it twice.
            let connection = Box::pin(connection(stream, caller, dispatcher.clone(), stop.clone()));
            async move {
                // Close silently; the caller learns of the revocation when it reconnects.
                tokio::select! {
                    () = connection => {}
                    () = revocation_watcher.wait() => {}
                }
            }
        })
        .await;
}

async fn connection(
    mut stream: TlsStream<Socket>,
    caller: Caller,
    dispatcher: Arc<Dispatcher>,
    mut stop: Stop,
) {
    let address = caller.address;
    stream.get_mut().1.set_buffer_limit(Some(TLS_BUFFER_SIZE));
    let agreed = stream.get_ref().1.alpn_protocol() == Some(tls::ALPN_NATIVE);
    let (read, mut write) = tokio::io::split(stream);
    let mut reader = FrameReader::new(read, SERVER_SILENCE_MAX, dispatcher.counters.clone());
    let greeted = if agreed {
        Box::pin(explain::within(SLOW_HANDSHAKE_MS_MAX, greet(caller, &dispatcher, &mut reader, &mut write)))
            .await
    } else {
        Err(explain::other_protocol())
    };
    let peer = match greeted {
        Ok(peer) => peer,
        Err(error) => {
            tracing::debug!(%address, %error, "refused a caller");
            if write_now(&mut write, Frame::error(0, &error), &dispatcher.counters).await.is_ok() {
                Box::pin(linger(reader.into_inner().unsplit(write))).await;
            }
            return;
        }
    };
    let (queue, mut queued) = match peer.is_roaming {
        true => mpsc::channel(DEVICE_QUEUE_COUNT_MAX),
        false => mpsc::channel(QUEUE_COUNT_MAX),
    };
    match peer.is_roaming {
        true => reader.allow_idling(),
        false => reader.keep_buffer(),
    }
    let echoes = echo(reader.arrivals.clone(), queue.downgrade());
    let receive = async {
        tokio::select! {
            () = stop.wait() => {}
            () = echoes, if peer.is_roaming => {}
            result = receive(&mut reader, &peer, &dispatcher, queue.clone()) => if let Err(error) = result {
                tracing::debug!(%address, %error, "closing the connection");
                // Id 0 addresses the connection as a whole.
                Queue(queue).deliver(Frame::error(0, &error)).await;
            }
        }
        // The queue's last sender is dropped with the last response, and the writer then ends the stream.
    };
    let counters = dispatcher.counters.clone();
    let send = async {
        let _ = write_frames(&mut write, &mut queued, &counters, peer.is_roaming).await;
        // Later responses cannot be delivered.
        queued.close();
    };
    // If the reader ends, let the writer finish. If the writer fails, stop reading.
    let mut receive = std::pin::pin!(receive);
    let mut send = std::pin::pin!(send);
    tokio::select! {
        () = &mut receive => send.await,
        () = &mut send => {}
        // In-flight responses can no longer be delivered.
        () = peer.dismissed() => {}
    }
}

/// Acknowledges whatever a roaming client sends. It cannot ping while it uploads, and must still hear from us.
async fn echo(arrivals: Arc<Arrivals>, queue: mpsc::WeakSender<Frame>) {
    let (mut acknowledged, mut due) = (0, env::time::now());
    loop {
        arrivals.read.notified().await;
        // After a pause it is sent at once, which spares an idle connection a wake-up.
        if env::time::now() < due {
            env::time::sleep(ECHO_DELAY).await;
        }
        due = env::time::now() + IDLE_PING_PERIOD / 2;
        let size = arrivals.size.load(Relaxed);
        let Some(queue) = queue.upgrade() else { return };
        if std::mem::replace(&mut acknowledged, size) != size {
            // Behind a full queue, the client hears enough.
            let _ = queue.try_send(Frame::echo(size));
        }
    }
}

async fn greet<R, W>(
    caller: Caller,
    dispatcher: &Dispatcher,
    reader: &mut FrameReader<R>,
    write: &mut WriteHalf<W>,
) -> Result<ConnectionPeer>
where
    R: AsyncRead + Unpin,
    W: AsyncWrite,
{
    let (answer, peer) = dispatcher.handle_hello(caller, &reader.frame().await?)?;
    write_now(write, answer, &dispatcher.counters).await?;
    Ok(peer)
}

/// Reads requests and starts them, until the caller ends the stream.
async fn receive<R: AsyncRead + Unpin>(
    reader: &mut FrameReader<R>,
    peer: &ConnectionPeer,
    dispatcher: &Arc<Dispatcher>,
    queue: mpsc::Sender<Frame>,
) -> Result<()> {
    let ConnectionPeer { caller, quota, .. } = peer;
    // Each unanswered request holds one more sender.
    let idle_count = queue.strong_count();
    while let Some(prefix) = reader.prefix().await? {
        if prefix.kind != Kind::Request {
            return Err(Error::invalid(format!("expected a request but got {:?}", prefix.kind)));
        }
        // A client that does not read its answers gets no more of them.
        if !caller.identity.is_node() && queue.reserve().await.is_err() {
            break;
        }
        let open = (!caller.identity.is_node()).then(|| queue.strong_count().saturating_sub(idle_count));
        match dispatcher.admit_beside(caller, quota, &prefix, open) {
            Ok(admission) => {
                let request = reader.payload(prefix).await?.into_request();
                let admission = if peer.is_roaming { admission.starting_now() } else { admission };
                let (dispatcher, caller, queue) = (dispatcher.clone(), caller.clone(), queue.clone());
                env::task::spawn(async move {
                    dispatcher.answer(&caller, admission, request, Queue(queue)).await
                });
            }
            Err(refusal) => {
                // Respond before skipping the body, so that the sender of a large request learns early.
                match refusal.hold {
                    Some(_) => drop(env::task::spawn(refusal.deliver(Queue(queue.clone())))),
                    None => refusal.deliver(Queue(queue.clone())).await,
                }
                reader.skip(&prefix).await?;
            }
        }
    }
    Ok(())
}

struct Queue(mpsc::Sender<Frame>);

impl ResponseSink for Queue {
    async fn deliver(self, answer: Frame) {
        let _ = self.0.send(answer).await;
    }
}

#[cfg(test)]
mod tests;
