//! Serves gRPC: administration, and nodes that join.

use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};

use env::time::Duration;
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::sync::{mpsc, oneshot};
use tokio_rustls::server::TlsStream;
use tonic::server::{Grpc, NamedService, UnaryService};
use tonic::transport::server::Connected;
use tonic::{Request, Response, Status};
use tower_service::Service as HttpService;
use types::Error;

use super::acceptor::Acceptor;
use crate::Caller;
use crate::admission::ConnectionQuota;
use crate::client_identity::RevocationWatcher;
use crate::dispatcher::{Dispatcher, ResponseSink};
use crate::frame::{Frame, Kind};
use crate::grpc::{FirstFailure, FrameCodec, MESSAGE_SIZE_MAX, SERVICE, WINDOW, Watched};
use crate::limits::{CONNECTION_STREAM_COUNT_MAX, HEARTBEAT_MS, PEER_SILENCE_MS_MAX};
use crate::socket::Socket;

/// Maximum number of connections waiting to be handed to the HTTP/2 server.
const HANDOVER_COUNT_MAX: usize = 64;

#[env::task::boxed]
pub(super) async fn serve(acceptor: Acceptor, dispatcher: Arc<Dispatcher>) {
    let (handover, secured) = mpsc::channel(HANDOVER_COUNT_MAX);
    let mut stop = acceptor.stop.clone();
    let (counters, greeter) = (dispatcher.counters.clone(), dispatcher.clone());
    let accept = acceptor.accept(move |io, caller, revocation_watcher: RevocationWatcher| {
        let (handover, counters, quota) = (handover.clone(), counters.clone(), greeter.connect(&caller));
        async move {
            let Ok(quota) = quota else { return };
            let (ended, end) = oneshot::channel();
            let owner = Owner { peer: Peer { caller: Arc::new(caller), quota }, _ended: ended };
            let cut = revocation_watcher.wait().boxed();
            let connection = Watched { io, counters, failure: FirstFailure::default(), cut, owner };
            if handover.send(connection).await.is_ok() {
                // The connection counts against the limit until HTTP/2 drops it.
                let _: Result<(), _> = end.await;
            }
        }
    });
    let incoming = futures::stream::unfold(secured, |mut secured: mpsc::Receiver<Connection>| async move {
        let next = secured.recv().await?;
        Some((Ok::<_, Infallible>(next), secured))
    });
    let http = tonic::transport::Server::builder()
        .initial_stream_window_size(WINDOW)
        .initial_connection_window_size(WINDOW)
        .max_concurrent_streams(CONNECTION_STREAM_COUNT_MAX)
        .http2_keepalive_interval(Some(Duration::from_millis(HEARTBEAT_MS * 10)))
        .http2_keepalive_timeout(Some(Duration::from_millis(PEER_SILENCE_MS_MAX)))
        .add_service(Control { dispatcher })
        .serve_with_incoming_shutdown(incoming, async move { stop.wait().await });
    let (served, ()) = futures::join!(http, accept);
    if let Err(error) = served {
        tracing::warn!(%error, "the control port stopped serving");
    }
}

/// A caller's connection, as HTTP/2 sees it.
type Connection = Watched<TlsStream<Socket>, Owner>;

struct Owner {
    peer: Peer,
    /// Dropped with the connection.
    _ended: oneshot::Sender<()>,
}

#[derive(Clone)]
struct Peer {
    caller: Arc<Caller>,
    quota: ConnectionQuota,
}

impl Connected for Connection {
    type ConnectInfo = Peer;
    fn connect_info(&self) -> Peer {
        self.owner.peer.clone()
    }
}

#[derive(Clone)]
struct Control {
    dispatcher: Arc<Dispatcher>,
}

impl NamedService for Control {
    const NAME: &'static str = SERVICE;
}

impl HttpService<http::Request<tonic::body::Body>> for Control {
    type Response = http::Response<tonic::body::Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Self::Response, Infallible>>;

    fn poll_ready(&mut self, _cx: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<tonic::body::Body>) -> Self::Future {
        let mut grpc = Grpc::new(FrameCodec)
            .max_decoding_message_size(MESSAGE_SIZE_MAX)
            .max_encoding_message_size(MESSAGE_SIZE_MAX);
        let call = Call(self.dispatcher.clone());
        async move {
            if request.uri().path() != crate::grpc::METHOD {
                return Ok(Status::unimplemented("the only method is Call").into_http());
            }
            Ok(grpc.unary(call, request).await)
        }
        .boxed()
    }
}

struct Call(Arc<Dispatcher>);

impl UnaryService<Frame> for Call {
    type Response = Frame;
    type Future = BoxFuture<'static, Result<Response<Frame>, Status>>;

    fn call(&mut self, request: Request<Frame>) -> Self::Future {
        let dispatcher = self.0.clone();
        async move {
            let peer = request.extensions().get::<Peer>().cloned();
            let peer = peer.ok_or_else(|| Status::internal("connection without a caller"))?;
            Ok(Response::new(answer(request.into_inner(), dispatcher, peer).await))
        }
        .boxed()
    }
}

async fn answer(frame: Frame, dispatcher: Arc<Dispatcher>, peer: Peer) -> Frame {
    match frame.prefix.kind {
        Kind::Hello => match dispatcher.greet(&peer.caller.identity, &frame) {
            Ok((answer, _)) => answer,
            Err(e) => Frame::error(0, &e),
        },
        Kind::Request => {
            let id = frame.prefix.id;
            let caller = peer.caller;
            let admission = match dispatcher.admit(&caller, &peer.quota, &frame.prefix) {
                Ok(admission) => admission,
                Err(refusal) => return refusal.frame,
            };
            let (sink, answered) = oneshot::channel();
            // Run in a separate task, because HTTP/2 drops this future when the caller goes away.
            env::task::spawn(async move {
                dispatcher.answer(&caller, admission, frame.into_request(), OneshotSink(sink)).await;
            });
            let gone =
                || Frame::error(id, &Error::internal("the answer was lost; the server's log says more"));
            answered.await.unwrap_or_else(|_| gone())
        }
        other => Frame::error(0, &Error::invalid(format!("expected a request but got {other:?}"))),
    }
}

/// Passes the response to the waiting future.
struct OneshotSink(oneshot::Sender<Frame>);

impl ResponseSink for OneshotSink {
    async fn deliver(self, answer: Frame) {
        let _ = self.0.send(answer);
    }
}
