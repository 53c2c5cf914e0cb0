//! An HTTP/1.1 and HTTP/2 server, plain or over TLS, for clients that do not use the native protocol.
//!
//! Owns: the port, TLS and who may do without it, the connection limit, and timing out slow clients.
//! Knows nothing of: request contents, caller identity.

mod peer;
pub(crate) mod plain;

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use env::task::JoinHandle;
use env::time;
use http::{Request, Response};
use http_body_util::BodyExt;
use http_body_util::combinators::UnsyncBoxBody;
use hyper::body::Incoming;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use proto::overload::Shortage;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, Semaphore, watch};
use types::Result;
use types::limits::{GATEWAY_HEAD_SIZE_MAX, GATEWAY_STOP_TIMEOUT};

use crate::fair_queue::Party;
use crate::http_certificate::{HttpCertificate, HttpsAcceptor};
use crate::limits::{
    ACCEPT_PAUSE, GATEWAY_CONNECTION_COUNT_MAX, GATEWAY_HEAD_TIMEOUT, GATEWAY_IDLE_TIMEOUT,
    GATEWAY_READ_SIZE_MAX, HTTP_DESCRIPTOR_DIVISOR, SILENT_CONNECTION_GRACE,
};
use crate::server::bind_error;
use crate::stall::StallGuard;
use crate::{Counters, Slowdowns, Subnet};
pub use peer::HttpPeer;

/// The first byte that a TLS client sends. No HTTP request begins with it.
const TLS_HANDSHAKE: u8 = 0x16;

/// A response body.
pub type HttpBody = UnsyncBoxBody<Bytes, Box<dyn std::error::Error + Send + Sync>>;

/// Response counts and latency of a service.
#[derive(Debug, Default)]
pub struct HttpCounters {
    /// Responses per status class, starting at 1xx.
    answers: [AtomicU64; 5],
    micros: AtomicU64,
    slowdowns: Arc<Slowdowns>,
}

impl HttpCounters {
    /// Counters whose refusals appear among those of a node's own server.
    pub fn beside(server: &Counters) -> Self {
        Self { slowdowns: server.slowdowns().clone(), ..Self::default() }
    }

    /// Records that `who` was refused for having too many requests in progress.
    pub fn count_refusal(&self, who: String) {
        self.slowdowns.count(Shortage::Requests, Party::Named(who));
    }

    /// Records a response that took `time`.
    pub fn count(&self, status: http::StatusCode, time: Duration) {
        let class = usize::from(status.as_u16() / 100).clamp(1, 5) - 1;
        self.answers[class].fetch_add(1, Ordering::Relaxed);
        self.micros.fetch_add(time.as_micros() as u64, Ordering::Relaxed);
    }

    /// Responses per status class, starting at 1xx.
    pub fn answers(&self) -> [u64; 5] {
        self.answers.each_ref().map(|count| count.load(Ordering::Relaxed))
    }

    /// Total response time in microseconds.
    pub fn micros(&self) -> u64 {
        self.micros.load(Ordering::Relaxed)
    }
}

/// Ends the connection of a request, with all that it has yet to send. Each request has one among its extensions.
#[derive(Clone, Debug, Default)]
pub struct Hangup(Arc<Notify>);

impl Hangup {
    /// Returns at once, and does nothing if the connection has ended.
    pub fn hang_up(&self) {
        self.0.notify_one();
    }
}

/// What the clients of a port may take.
#[derive(Clone, Copy, Debug)]
pub struct HttpLimits {
    /// Further connections wait in the listen backlog.
    pub connection_count_max: usize,
    /// Maximum size of a request's headers.
    pub head_size_max: usize,
    /// Whether a connection may stay once it has sent a request. Silent ones never may.
    pub keeps_connections: bool,
}

/// How many HTTP connections of some kind the process takes, if it takes `count` with the default memory budget and a high
/// limit on open files.
pub fn socket_count(count: usize) -> usize {
    let descriptors = env::process::raise_descriptor_limit().map_or(usize::MAX, |limit| limit as usize);
    env::budget::scaled_count(count).min(descriptors / HTTP_DESCRIPTOR_DIVISOR)
}

/// Handles HTTP requests.
#[async_trait]
pub trait HttpService: Send + Sync + 'static {
    /// Handles one request. `None` closes the connection without a response.
    async fn answer(&self, from: HttpPeer, request: Request<Incoming>) -> Option<Response<HttpBody>>;

    /// The named proxies, which may speak plain HTTP to it.
    fn proxies(&self) -> &[Subnet] {
        &[]
    }

    /// Whether requests or answers can carry a secret. If not, anybody may speak plain HTTP to it.
    fn has_secrets(&self) -> bool {
        true
    }

    /// The limits of its port.
    fn limits(&self) -> HttpLimits {
        let (connection_count_max, head_size_max) =
            (socket_count(GATEWAY_CONNECTION_COUNT_MAX), GATEWAY_HEAD_SIZE_MAX);
        HttpLimits { connection_count_max, head_size_max, keeps_connections: true }
    }
}

/// Serves requests until dropped or stopped.
pub struct HttpServer {
    port: Arc<Port>,
    serving: JoinHandle<()>,
}

/// What the connections of a server share.
struct Port {
    address: SocketAddr,
    service: Arc<dyn HttpService>,
    limits: HttpLimits,
    tls: Option<HttpsAcceptor>,
    slots: Arc<Semaphore>,
    is_full: watch::Sender<bool>,
    is_stopping: watch::Sender<bool>,
}

impl std::fmt::Debug for HttpServer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("HttpServer").field("address", &self.port.address).finish_non_exhaustive()
    }
}

impl HttpServer {
    /// Listens on `address`; port 0 lets the system choose. `Unavailable` when the port is taken.
    ///
    /// Plain HTTP is served only on loopback and to named proxies, and to nobody if the certificate was chosen for
    /// the port.
    pub async fn start(
        address: SocketAddr,
        certificate: Option<&HttpCertificate>,
        service: Arc<dyn HttpService>,
    ) -> Result<Self> {
        let tls = certificate.map(HttpCertificate::acceptor).transpose()?;
        let listener = TcpListener::bind(address).await.map_err(|e| bind_error(address, &e))?;
        let address = listener.local_addr().map_err(|e| bind_error(address, &e))?;
        let (limits, (is_full, is_stopping)) = (service.limits(), Default::default());
        let slots = Arc::new(Semaphore::new(limits.connection_count_max));
        let port = Arc::new(Port { address, service, limits, tls, slots, is_full, is_stopping });
        Ok(Self { serving: env::task::spawn(port.clone().accept(listener)), port })
    }

    /// The listen address.
    pub fn address(&self) -> SocketAddr {
        self.port.address
    }

    /// Stops accepting requests and briefly drains those in flight. Only the first call waits.
    pub async fn stop(&self) {
        self.serving.abort();
        if self.port.is_stopping.send_replace(true) {
            return;
        }
        let all = self.port.slots.acquire_many(self.port.limits.connection_count_max as u32);
        if time::timeout(GATEWAY_STOP_TIMEOUT, all).await.is_err() {
            tracing::warn!(address = %self.port.address, "HTTP requests did not finish in time and will be cut off");
        }
    }
}

impl Drop for HttpServer {
    fn drop(&mut self) {
        self.serving.abort();
        self.port.is_stopping.send_replace(true);
    }
}

impl Port {
    async fn accept(self: Arc<Self>, listener: TcpListener) {
        loop {
            let is_full = self.slots.available_permits() == 0;
            self.is_full.send_if_modified(|was| std::mem::replace(was, is_full) != is_full);
            let slot = self.slots.clone().acquire_owned().await.expect("never closed");
            let Ok((socket, address)) = listener.accept().await else {
                time::sleep(ACCEPT_PAUSE).await;
                continue;
            };
            let port = self.clone();
            env::task::spawn(async move {
                let may_stay = Arc::new(Notify::new());
                tokio::select! {
                    () = port.connection(socket, address, may_stay.clone()) => {}
                    () = port.evicted(&may_stay) => {}
                }
                drop(slot);
            });
        }
    }

    /// Completes when a connection must go, so that silent ones cannot keep out clients or a liveness probe.
    async fn evicted(&self, may_stay: &Notify) {
        let is_in_the_way = async {
            time::sleep(SILENT_CONNECTION_GRACE).await;
            let _ = self.is_full.subscribe().wait_for(|is_full| *is_full).await;
        };
        tokio::select! {
            () = may_stay.notified() => std::future::pending().await,
            _ = time::timeout(GATEWAY_HEAD_TIMEOUT, is_in_the_way) => {}
        }
    }

    async fn connection(&self, socket: TcpStream, address: SocketAddr, may_stay: Arc<Notify>) {
        // Fails only on a broken socket, which its next use reports.
        let _ = socket.set_nodelay(true);
        let mut first = [0];
        let is_secure =
            self.tls.is_some() && socket.peek(&mut first).await.is_ok() && first == [TLS_HANDSHAKE];
        let (socket, peer) = (StallGuard::new(socket), HttpPeer { address, is_secure, is_relayed: false });
        match self.tls.as_ref().filter(|_| is_secure) {
            None => self.serve(socket, peer, may_stay).await,
            Some(tls) => {
                if let Some(stream) = Box::pin(tls.accept(socket)).await {
                    self.serve(stream, peer, may_stay).await;
                }
            }
        }
    }

    async fn serve(
        &self,
        stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
        peer: HttpPeer,
        may_stay: Arc<Notify>,
    ) {
        let (service, HttpLimits { head_size_max, keeps_connections, .. }) =
            (self.service.clone(), self.limits);
        let may_be_plain = self.tls.as_ref().is_none_or(HttpsAcceptor::is_own)
            && plain::is_sheltered(self.address, peer.address, service.proxies());
        let usage = Arc::new(Usage::default());
        let weak_usage = Arc::downgrade(&usage);
        let hung_up = Arc::new(Notify::new());
        let hangup = Hangup(hung_up.clone());
        let answer = hyper::service::service_fn(move |mut request: Request<Incoming>| {
            request.extensions_mut().insert(hangup.clone());
            let refusal =
                if service.has_secrets() { plain::refusal(peer, may_be_plain, &request) } else { None };
            if keeps_connections && refusal.is_none() {
                may_stay.notify_one();
            }
            let (service, usage) = (service.clone(), weak_usage.upgrade());
            usage.iter().for_each(|usage| usage.was_used.store(true, Ordering::Relaxed));
            async move {
                let response = match refusal {
                    Some(refusal) => refusal.map(|text| text.map_err(Into::into).boxed_unsync()),
                    None if head_size(&request) > head_size_max => head_too_large(),
                    None => service.answer(peer, request).await.ok_or(NoResponse)?,
                };
                Ok::<_, NoResponse>(response.map(|body| holding(usage, body)))
            }
        });
        let mut http = auto::Builder::new(TokioExecutor::new());
        http.http1()
            .timer(TokioTimer::new())
            .header_read_timeout(GATEWAY_HEAD_TIMEOUT)
            .max_buf_size(if keeps_connections { GATEWAY_READ_SIZE_MAX } else { head_size_max })
            .keep_alive(keeps_connections)
            .half_close(true);
        http.http2().timer(TokioTimer::new()).max_header_list_size(head_size_max as u32);
        let connection = http.serve_connection_with_upgrades(TokioIo::new(stream), answer);
        let (mut connection, mut is_stopping) = (std::pin::pin!(connection), self.is_stopping.subscribe());
        tokio::select! {
            _ = connection.as_mut() => return,
            () = hung_up.notified() => return,
            _ = is_stopping.wait_for(|stop| *stop) => {}
            () = usage.idle(self.is_full.subscribe()) => {}
        }
        connection.as_mut().graceful_shutdown();
        tokio::select! {
            _ = connection => {}
            () = hung_up.notified() => {}
        }
    }
}

/// The size of a request's target and headers. The library limits it only by the size of its read buffer.
fn head_size(request: &Request<Incoming>) -> usize {
    let headers =
        request.headers().iter().map(|(name, value)| name.as_str().len() + value.len() + ": \r\n".len());
    request.uri().path_and_query().map_or(0, |target| target.as_str().len()) + headers.sum::<usize>()
}

fn head_too_large() -> Response<HttpBody> {
    let mut response = Response::new(HttpBody::default());
    *response.status_mut() = http::StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE;
    response
}

/// The requests of a connection. Each one in progress holds a reference.
#[derive(Default)]
struct Usage {
    was_used: AtomicBool,
}

impl Usage {
    /// Completes after a whole period without a request. The period is short while the port is full.
    async fn idle(self: &Arc<Self>, mut is_full: watch::Receiver<bool>) {
        loop {
            let is_in_the_way = async {
                let _ = is_full.wait_for(|is_full| *is_full).await;
                time::sleep(SILENT_CONNECTION_GRACE).await;
            };
            let _ = time::timeout(GATEWAY_IDLE_TIMEOUT, is_in_the_way).await;
            let is_in_use = Arc::strong_count(self) > 1;
            if !self.was_used.swap(is_in_use, Ordering::Relaxed) && !is_in_use {
                return;
            }
        }
    }
}

/// A request is in progress until the body of its response is dropped.
fn holding(usage: Option<Arc<Usage>>, body: HttpBody) -> HttpBody {
    let hold = move |error| {
        let _ = &usage;
        error
    };
    body.map_err(hold).boxed_unsync()
}

/// Ends a connection.
#[derive(Debug)]
struct NoResponse;

impl std::fmt::Display for NoResponse {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("there is no answer")
    }
}

impl std::error::Error for NoResponse {}

#[cfg(test)]
mod tests;
