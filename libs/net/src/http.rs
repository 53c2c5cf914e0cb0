//! An HTTP/1.1 and HTTP/2 server, plain or over TLS, for clients that do not use the native protocol.
//!
//! Owns: the port, TLS with a reloadable certificate, the connection limit, and timing out slow clients.
//! Knows nothing of: request contents, caller identity.

use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, RwLock};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use env::task::JoinHandle;
use env::{Env, time};
use http::{HeaderMap, Request, Response};
use http_body_util::combinators::UnsyncBoxBody;
use hyper::body::Incoming;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, watch};
use tokio_rustls::TlsAcceptor;
use types::limits::{GATEWAY_HEAD_SIZE_MAX, GATEWAY_STOP_TIMEOUT};
use types::{Error, Result};

use crate::limits::{ACCEPT_PAUSE, GATEWAY_CONNECTION_COUNT_MAX, GATEWAY_HEAD_TIMEOUT};
use crate::server::bind_error;
use crate::tls;

/// A response body.
pub type HttpBody = UnsyncBoxBody<Bytes, Box<dyn std::error::Error + Send + Sync>>;

/// Response counts and latency of a service.
#[derive(Debug, Default)]
pub struct HttpCounters {
    /// Responses per status class, starting at 1xx.
    answers: [AtomicU64; 5],
    micros: AtomicU64,
}

impl HttpCounters {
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

/// An unauthenticated HTTP peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HttpPeer {
    /// Where the connection comes from.
    pub address: SocketAddr,
    /// Whether the connection is encrypted.
    pub is_secure: bool,
}

impl HttpPeer {
    /// The client behind trusted proxies: the last forwarded address that is not itself a trusted proxy.
    /// Headers from other peers are ignored.
    #[must_use]
    pub fn behind(self, proxies: &[IpAddr], headers: &HeaderMap) -> Self {
        let is_ours = |ip: IpAddr| proxies.contains(&ip.to_canonical());
        if !is_ours(self.address.ip()) {
            return self;
        }
        let lines = headers.get_all("x-forwarded-for").into_iter().filter_map(|line| line.to_str().ok());
        let forwarded: Vec<&str> = lines.flat_map(|line| line.split(',')).map(str::trim).collect();
        let read = |text: &&str| {
            text.parse().ok().or_else(|| text.parse::<SocketAddr>().ok().map(|address| address.ip()))
        };
        let known = forwarded.iter().rev().map_while(read);
        let mut last = self.address.ip();
        for ip in known {
            last = ip;
            if !is_ours(ip) {
                break;
            }
        }
        Self { address: SocketAddr::new(last, self.address.port()), ..self }
    }
}

/// Handles HTTP requests.
#[async_trait]
pub trait HttpService: Send + Sync + 'static {
    /// Handles one request. `None` closes the connection without a response.
    async fn answer(&self, from: HttpPeer, request: Request<Incoming>) -> Option<Response<HttpBody>>;
}

/// A reloadable server certificate.
#[derive(Clone, Debug)]
pub struct HttpCertificate {
    env: Env,
    held: Arc<CurrentKey>,
}

struct CurrentKey(RwLock<Arc<CertifiedKey>>);

impl std::fmt::Debug for CurrentKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("CurrentKey")
    }
}

impl ResolvesServerCert for CurrentKey {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.0.read().expect("lock poisoned").clone())
    }
}

impl HttpCertificate {
    /// Parses a certificate chain and its key (PEM); `Invalid` if they are malformed or do not match.
    pub fn new(env: &Env, chain: &str, key: &str) -> Result<Self> {
        Ok(Self { env: env.clone(), held: Arc::new(CurrentKey(RwLock::new(certified(chain, key)?))) })
    }

    /// Replaces the certificate for new connections.
    pub fn replace(&self, chain: &str, key: &str) -> Result<()> {
        let key = certified(chain, key)?;
        *self.held.0.write().expect("lock poisoned") = key;
        Ok(())
    }

    /// When the certificate in use expires; `None` if its dates cannot be read.
    pub fn expires(&self) -> Option<types::Millis> {
        crate::pki::expiry_of(self.held.0.read().expect("lock poisoned").cert.first()?).ok()
    }

    fn acceptor(&self) -> Result<TlsAcceptor> {
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let clock = Arc::new(tls::Time(self.env.clock.clone()));
        let mut config = ServerConfig::builder_with_details(provider, clock)
            .with_safe_default_protocol_versions()
            .map_err(tls::internal)?
            .with_no_client_auth()
            .with_cert_resolver(self.held.clone());
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        Ok(TlsAcceptor::from(Arc::new(config)))
    }
}

fn certified(chain: &str, key: &str) -> Result<Arc<CertifiedKey>> {
    let bad = |what: &str, why: String| Error::invalid(format!("the {what} cannot be read: {why}"));
    let chain: Vec<CertificateDer<'static>> = CertificateDer::pem_slice_iter(chain.as_bytes())
        .collect::<std::result::Result<_, _>>()
        .map_err(|e| bad("certificate", e.to_string()))?;
    if chain.is_empty() {
        return Err(bad("certificate", "there is none in it (PEM)".to_owned()));
    }
    let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(|e| bad("key", e.to_string()))?;
    let provider = rustls::crypto::ring::default_provider();
    let certified = CertifiedKey::from_der(chain, key, &provider);
    Ok(Arc::new(certified.map_err(|e| bad("certificate and its key", e.to_string()))?))
}

/// Serves requests until dropped or stopped.
#[derive(Debug)]
pub struct HttpServer {
    address: SocketAddr,
    stop: watch::Sender<bool>,
    slots: Arc<Semaphore>,
    serving: JoinHandle<()>,
}

impl HttpServer {
    /// Listens on `address`; port 0 lets the system choose. `Unavailable` when the port is taken.
    pub async fn start(
        address: SocketAddr,
        certificate: Option<&HttpCertificate>,
        service: Arc<dyn HttpService>,
    ) -> Result<Self> {
        let tls = certificate.map(HttpCertificate::acceptor).transpose()?;
        let listener = TcpListener::bind(address).await.map_err(|e| bind_error(address, &e))?;
        let address = listener.local_addr().map_err(|e| bind_error(address, &e))?;
        let (stop, stopping) = watch::channel(false);
        let slots = Arc::new(Semaphore::new(GATEWAY_CONNECTION_COUNT_MAX));
        let serving = env::task::spawn(accept(listener, tls, service, slots.clone(), stopping));
        Ok(Self { address, stop, slots, serving })
    }

    /// The listen address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Stops accepting requests and briefly drains those in flight.
    pub async fn stop(&self) {
        self.serving.abort();
        self.stop.send_replace(true);
        let all = self.slots.acquire_many(GATEWAY_CONNECTION_COUNT_MAX as u32);
        let _ = time::timeout(GATEWAY_STOP_TIMEOUT, all).await;
    }
}

impl Drop for HttpServer {
    fn drop(&mut self) {
        self.serving.abort();
        self.stop.send_replace(true);
    }
}

async fn accept(
    listener: TcpListener,
    tls: Option<TlsAcceptor>,
    service: Arc<dyn HttpService>,
    slots: Arc<Semaphore>,
    stopping: watch::Receiver<bool>,
) {
    loop {
        // At the limit, new connections wait in the listen backlog.
        let slot = slots.clone().acquire_owned().await.expect("never closed");
        match listener.accept().await {
            Ok((socket, address)) => {
                let (tls, service, stopping) = (tls.clone(), service.clone(), stopping.clone());
                env::task::spawn(async move {
                    let peer = HttpPeer { address, is_secure: tls.is_some() };
                    connection(socket, peer, tls, service, stopping).await;
                    drop(slot);
                });
            }
            Err(_) => time::sleep(ACCEPT_PAUSE).await,
        }
    }
}

async fn connection(
    socket: TcpStream,
    peer: HttpPeer,
    tls: Option<TlsAcceptor>,
    service: Arc<dyn HttpService>,
    stopping: watch::Receiver<bool>,
) {
    // Fails only on a broken socket, which its next use reports.
    let _ = socket.set_nodelay(true);
    match tls {
        None => serve(socket, peer, service, stopping).await,
        Some(tls) => {
            if let Ok(Ok(stream)) = time::timeout(GATEWAY_HEAD_TIMEOUT, tls.accept(socket)).await {
                serve(stream, peer, service, stopping).await;
            }
        }
    }
}

async fn serve(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    peer: HttpPeer,
    service: Arc<dyn HttpService>,
    mut stopping: watch::Receiver<bool>,
) {
    let answer = hyper::service::service_fn(move |request: Request<Incoming>| {
        let service = service.clone();
        async move { service.answer(peer, request).await.ok_or(NoResponse) }
    });
    let mut http = auto::Builder::new(TokioExecutor::new());
    http.http1()
        .timer(TokioTimer::new())
        .header_read_timeout(GATEWAY_HEAD_TIMEOUT)
        .max_buf_size(GATEWAY_HEAD_SIZE_MAX)
        .half_close(true);
    http.http2().timer(TokioTimer::new()).max_header_list_size(GATEWAY_HEAD_SIZE_MAX as u32);
    let connection = http.serve_connection_with_upgrades(TokioIo::new(stream), answer);
    let mut connection = std::pin::pin!(connection);
    tokio::select! {
        _ = connection.as_mut() => return,
        _ = stopping.wait_for(|stop| *stop) => {}
    }
    connection.as_mut().graceful_shutdown();
    let _ = connection.await;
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
mod tests {
    use http_body_util::{BodyExt, Full};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    struct Echo;

    #[async_trait]
    impl HttpService for Echo {
        async fn answer(&self, from: HttpPeer, request: Request<Incoming>) -> Option<Response<HttpBody>> {
            if request.uri().path() == "/none" {
                return None;
            }
            let body = request.into_body().collect().await.ok()?.to_bytes();
            let text = [&body[..], if from.is_secure { b" secure" } else { b" plain" }].concat();
            Some(Response::new(Full::new(Bytes::from(text)).map_err(Into::into).boxed_unsync()))
        }
    }

    async fn exchange(server: &HttpServer, request: &[u8]) -> String {
        let mut socket = TcpStream::connect(server.address()).await.unwrap();
        socket.write_all(request).await.unwrap();
        let mut answer = Vec::new();
        let _ = socket.read_to_end(&mut answer).await;
        String::from_utf8(answer).unwrap()
    }

    async fn server() -> HttpServer {
        HttpServer::start("127.0.0.1:0".parse().unwrap(), None, Arc::new(Echo)).await.unwrap()
    }

    #[tokio::test]
    async fn requests_are_answered() {
        let server = server().await;
        let post = b"POST / HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length: 2\r\n\r\nhi";
        assert!(exchange(&server, post).await.ends_with("\r\n\r\nhi plain"));
        assert_eq!(exchange(&server, b"GET /none HTTP/1.1\r\nhost: x\r\n\r\n").await, "");
    }

    /// The clock is paused and advances when all tasks are idle.
    #[tokio::test(start_paused = true)]
    async fn idle_connections_are_closed() {
        let server = server().await;
        assert!(!exchange(&server, b"GET / HTTP/1.1\r\nhost:").await.contains("200"));
    }

    #[tokio::test]
    async fn a_stopping_server_accepts_no_new_requests() {
        let server = server().await;
        server.stop().await;
        assert!(TcpStream::connect(server.address()).await.is_err());
    }

    #[track_caller]
    fn check_behind(from: &str, forwarded: &[&str], want: &str) {
        let (proxies, address) =
            (["10.0.0.2", "10.0.0.3"].map(|ip| ip.parse().unwrap()), from.parse().unwrap());
        let line = |text: &&str| (http::HeaderName::from_static("x-forwarded-for"), text.parse().unwrap());
        let mut headers = HeaderMap::new();
        headers.extend(forwarded.iter().map(line));
        let peer = HttpPeer { address: SocketAddr::new(address, 7), is_secure: false };
        assert_eq!(peer.behind(&proxies, &headers).address.ip().to_string(), want, "{from} {forwarded:?}");
    }

    #[test]
    fn trusted_proxies_identify_their_clients() {
        check_behind("192.0.2.1", &["198.51.100.1"], "192.0.2.1");
        check_behind("10.0.0.2", &["198.51.100.1"], "198.51.100.1");
        check_behind("10.0.0.2", &["1.1.1.1, 198.51.100.1", "10.0.0.3"], "198.51.100.1");
        check_behind("::ffff:10.0.0.2", &["[2001:db8::1]:4711"], "2001:db8::1");
        check_behind("10.0.0.2", &["198.51.100.1, unknown"], "10.0.0.2");
        check_behind("10.0.0.2", &[], "10.0.0.2");
    }

    #[test]
    fn a_certificate_has_its_key() {
        let env = Env::simulated(1);
        let make = || rcgen::generate_simple_self_signed(["s3.example.org".to_owned()]).unwrap();
        let (one, other) = (make(), make());
        let held = HttpCertificate::new(&env, &one.cert.pem(), &one.signing_key.serialize_pem()).unwrap();
        held.replace(&other.cert.pem(), &other.signing_key.serialize_pem()).unwrap();
        for (chain, key) in
            [("", ""), (&one.cert.pem()[..], ""), (&one.cert.pem(), &other.signing_key.serialize_pem())]
        {
            assert!(held.replace(chain, key).is_err());
        }
    }
}
