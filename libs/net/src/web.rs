//! HTTPS client for external servers, with one connection per request.
//!
//! Owns: allowed addresses, trusted CAs and response limits. Redirects are not followed, so only the server that the
//! caller names is trusted.
//! Knows nothing of: request contents.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use env::Env;
use env::time;
use futures::future::{FutureExt, TryFutureExt, select_ok};
use http::uri::Scheme;
use http::{HeaderValue, Request, Response, Uri, header};
use http_body_util::{BodyExt, Full, Limited};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore, version};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio_rustls::TlsConnector;
use types::limits::{WEB_REQUEST_COUNT_MAX, WEB_TIMEOUT};
use types::{Error, Result};

use crate::limits::{WEB_ANSWER_SIZE_MAX, WEB_LOOKUP_TIMEOUT, WEB_RETRY_MS};
use crate::subnet::{Subnet, is_public};
use crate::tls;

/// An HTTP client: [`WebClient`] in production, a fake in tests.
#[async_trait]
pub trait Web: fmt::Debug + Send + Sync + 'static {
    /// Sends a request and returns the response, whatever its status. `Unavailable` if there is none.
    async fn fetch(&self, request: Request<Vec<u8>>) -> Result<Response<Vec<u8>>>;

    /// `Denied` if a [`PublicOnly`] request to this URL would be refused now. A name that does not resolve passes.
    async fn check_public(&self, _url: &Uri) -> Result<()> {
        Ok(())
    }
}

/// Extension of a request whose URL a user has chosen. It reaches only the internet and the allowed networks.
#[derive(Clone, Copy, Debug)]
pub struct PublicOnly;

/// The servers that may be contacted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// HTTPS only.
    Https,
    /// Also plain HTTP on loopback.
    Loopback,
}

/// The real HTTP client.
pub struct WebClient {
    pub(crate) tls: TlsConnector,
    reach: Reach,
    /// Private networks that [`PublicOnly`] requests may reach.
    allowed: Vec<Subnet>,
    slots: Semaphore,
    /// Per request, from DNS lookup to the last byte.
    timeout: Duration,
    answer_size_max: usize,
}

impl fmt::Debug for WebClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "WebClient({:?})", self.reach)
    }
}

impl WebClient {
    /// Trusts the public web roots plus `authorities` (PEM), such as a company's own.
    pub fn new(env: &Env, reach: Reach, authorities: Option<&str>) -> Result<Self> {
        let (tls, slots) = (
            Arc::new(client_config(env, public_roots(authorities)?)?).into(),
            Semaphore::new(WEB_REQUEST_COUNT_MAX),
        );
        Ok(Self {
            tls,
            reach,
            allowed: Vec::new(),
            slots,
            timeout: WEB_TIMEOUT,
            answer_size_max: WEB_ANSWER_SIZE_MAX,
        })
    }

    /// Adjusts the timeout and response limit for background file transfers.
    #[must_use]
    pub fn for_files(self, timeout: Duration, answer_size_max: usize) -> Self {
        Self { timeout, answer_size_max, ..self }
    }

    /// Opens private networks to [`PublicOnly`] requests.
    #[must_use]
    pub fn allowing(self, allowed: Vec<Subnet>) -> Self {
        Self { allowed, ..self }
    }

    /// The error names no address, since users see it.
    fn keep_public(&self, mut addresses: Vec<SocketAddr>) -> Result<Vec<SocketAddr>> {
        let is_allowed = |ip| is_public(ip) || self.allowed.iter().any(|network| network.contains(ip));
        addresses.retain(|address| is_allowed(address.ip()));
        if addresses.is_empty() {
            return Err(Error::denied(
                "this address is in a private network: ask an administrator to add it to `web.hook_networks`",
            ));
        }
        Ok(addresses)
    }

    async fn ask(&self, request: Request<Vec<u8>>) -> Result<Response<Vec<u8>>> {
        let (host, _, is_plain) = host_and_port(request.uri())?;
        if is_plain && self.reach == Reach::Https {
            return Err(Error::denied("it does not use https, so the server cannot be authenticated"));
        }
        let mut addresses = look_up(request.uri()).await?;
        if request.extensions().get::<PublicOnly>().is_some() {
            addresses = self.keep_public(addresses)?;
        }
        let stream = connect(addresses, is_plain).await?;
        if is_plain {
            return exchange(stream, request, self.answer_size_max).await;
        }
        let name = ServerName::try_from(host).map_err(|e| Error::invalid(e.to_string()))?;
        let stream = self.tls.connect(name, stream).await.map_err(|e| {
            Error::unavailable(format!(
                "its certificate could not be verified ({e}); a private CA must be configured"
            ))
        })?;
        exchange(stream, request, self.answer_size_max).await
    }
}

#[async_trait]
impl Web for WebClient {
    async fn fetch(&self, request: Request<Vec<u8>>) -> Result<Response<Vec<u8>>> {
        let Ok(_slot) = self.slots.try_acquire() else {
            return Err(Error::busy(
                "too many outbound HTTP requests are in progress: try again",
                WEB_RETRY_MS,
            ));
        };
        let uri = request.uri().clone();
        let late = |_| Err(Error::unavailable(format!("no answer within {} s", self.timeout.as_secs())));
        let answer = time::timeout(self.timeout, self.ask(request)).await.unwrap_or_else(late);
        // Omit the query string, which may hold secrets.
        answer.map_err(|e| e.context(format!("{}{}", uri.authority().map_or("", |a| a.as_str()), uri.path())))
    }

    async fn check_public(&self, url: &Uri) -> Result<()> {
        match time::timeout(WEB_LOOKUP_TIMEOUT, look_up(url)).await {
            Ok(Ok(addresses)) => self.keep_public(addresses).map(drop),
            _ => Ok(()),
        }
    }
}

/// The public web roots plus `authorities` (PEM).
pub(crate) fn public_roots(authorities: Option<&str>) -> Result<RootCertStore> {
    let mut roots = RootCertStore { roots: webpki_roots::TLS_SERVER_ROOTS.to_vec() };
    if let Some(text) = authorities {
        let count = roots.len();
        for certificate in CertificateDer::pem_slice_iter(text.as_bytes()) {
            let added = certificate.map_err(|e| e.to_string());
            let added = added.and_then(|one| roots.add(one).map_err(|e| e.to_string()));
            added.map_err(|e| Error::invalid(format!("a certificate cannot be read: {e}")))?;
        }
        if roots.len() == count {
            return Err(Error::invalid("there is no certificate in it (PEM)"));
        }
    }
    Ok(roots)
}

pub(crate) fn client_config(env: &Env, roots: RootCertStore) -> Result<ClientConfig> {
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    Ok(ClientConfig::builder_with_details(provider, Arc::new(tls::Time(env.clock.clone())))
        .with_protocol_versions(&[&version::TLS13, &version::TLS12])
        .map_err(tls::internal)?
        .with_root_certificates(roots)
        .with_no_client_auth())
}

/// Sends one request over a connection.
pub(crate) async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    request: Request<Vec<u8>>,
    answer_size_max: usize,
) -> Result<Response<Vec<u8>>> {
    let broken = |e: hyper::Error| Error::unavailable(format!("the connection was interrupted: {e}"));
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(broken)?;
    // The task ends when the sender is dropped.
    env::task::spawn(async move { drop(connection.await) });
    let answer = sender.send_request(with_host(request)?).await.map_err(broken)?;
    let (head, body) = answer.into_parts();
    let body = Limited::new(body, answer_size_max).collect().await;
    let body = body.map_err(|e| Error::unavailable(format!("its response cannot be read: {e}")))?;
    Ok(Response::from_parts(head, body.to_bytes().to_vec()))
}

/// Host, port, and whether to use plain HTTP.
pub(crate) fn host_and_port(uri: &Uri) -> Result<(String, u16, bool)> {
    let is_plain = match uri.scheme() {
        Some(scheme) if *scheme == Scheme::HTTPS => false,
        Some(scheme) if *scheme == Scheme::HTTP => true,
        _ => return Err(Error::invalid("invalid URL: it must begin with https://")),
    };
    let host = uri.host().ok_or_else(|| Error::invalid("there is no host in this address"))?;
    let port = uri.port_u16().unwrap_or(if is_plain { 80 } else { 443 });
    Ok((host.trim_matches(['[', ']']).to_owned(), port, is_plain))
}

/// The addresses of a URL's host.
pub async fn look_up(url: &Uri) -> Result<Vec<SocketAddr>> {
    let (host, port, _) = host_and_port(url)?;
    let unknown = |e| Error::unavailable(format!("its name cannot be looked up: {e}"));
    Ok(tokio::net::lookup_host((host, port)).await.map_err(unknown)?.collect())
}

/// Checks the resolved address rather than the name, to prevent DNS rebinding.
pub(crate) async fn connect(mut addresses: Vec<SocketAddr>, is_plain: bool) -> Result<TcpStream> {
    addresses.retain(|address| may_reach(address.ip(), is_plain));
    connect_any(addresses).await
}

/// Races all addresses. Tried in turn, one that drops packets (broken IPv6, say) would use up the timeout.
pub(crate) async fn connect_any(addresses: Vec<SocketAddr>) -> Result<TcpStream> {
    if addresses.is_empty() {
        return Err(Error::denied("nodes are not allowed to connect to this address"));
    }
    let connect = |address: SocketAddr| {
        let refused = move |e| Error::unavailable(format!("{address} does not answer: {e}"));
        TcpStream::connect(address).map_err(refused).boxed()
    };
    select_ok(addresses.into_iter().map(connect)).await.map(|(stream, _)| stream)
}

/// Allows plain HTTP only on loopback, and never cloud metadata (169.254.169.254) or broadcast addresses.
fn may_reach(address: IpAddr, is_plain: bool) -> bool {
    let address = address.to_canonical();
    let is_link_local = match address {
        IpAddr::V4(address) => address.is_link_local() || address.is_broadcast(),
        IpAddr::V6(address) => address.is_unicast_link_local(),
    };
    match is_plain {
        true => address.is_loopback(),
        false => !is_link_local && !address.is_unspecified() && !address.is_multicast(),
    }
}

/// Converts to origin form with a Host header.
fn with_host(request: Request<Vec<u8>>) -> Result<Request<Full<Bytes>>> {
    let bad = |e: http::Error| Error::invalid(format!("cannot build the request: {e}"));
    let (mut head, body) = request.into_parts();
    let authority = head.uri.authority().map_or("", |authority| authority.as_str());
    let host = HeaderValue::from_str(authority).map_err(|e| bad(e.into()))?;
    head.headers.insert(header::HOST, host);
    head.headers.insert(header::USER_AGENT, HeaderValue::from_static("cloudsync"));
    let path = head.uri.path_and_query().map_or("/", |path| path.as_str());
    head.uri = path.parse().map_err(|e: http::uri::InvalidUri| bad(e.into()))?;
    Ok(Request::from_parts(head, Full::new(body.into())))
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;
    use types::ErrorKind;

    use super::*;

    /// Sends a request to a server that responds with these bytes and then goes silent.
    async fn ask(reach: Reach, answer: Vec<u8>) -> Result<Response<Vec<u8>>> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        env::task::spawn(async move {
            let (mut socket, _) = listener.accept().await.unwrap();
            let mut received = vec![0; 4096];
            let size = socket.read(&mut received).await.unwrap();
            let received = String::from_utf8_lossy(&received[..size]).into_owned();
            assert!(received.starts_with("GET /a?b=c HTTP/1.1\r\n"), "{received}");
            assert!(received.contains(&format!("host: {address}\r\n")), "{received}");
            let _ = socket.write_all(&answer).await;
            let _ = socket.read(&mut [0]).await;
        });
        let client = WebClient::new(&Env::simulated(1), reach, None).unwrap();
        client.fetch(Request::get(format!("http://{address}/a?b=c")).body(Vec::new()).unwrap()).await
    }

    #[tokio::test]
    async fn a_request_is_answered() {
        let answer = b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nhi".to_vec();
        assert_eq!(ask(Reach::Loopback, answer.clone()).await.unwrap().body(), b"hi");
        let error = ask(Reach::Https, answer).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Denied, "{error}");
    }

    #[tokio::test]
    async fn no_redirect_is_followed() {
        let answer =
            b"HTTP/1.1 302 Found\r\nlocation: http://127.0.0.1:1/\r\ncontent-length: 0\r\n\r\n".to_vec();
        assert_eq!(ask(Reach::Loopback, answer).await.unwrap().status(), 302);
    }

    #[tokio::test]
    async fn responses_are_size_limited() {
        let head = format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n", WEB_ANSWER_SIZE_MAX + 1);
        let answer = [head.as_bytes(), &vec![b'x'; WEB_ANSWER_SIZE_MAX + 1]].concat();
        assert_eq!(ask(Reach::Loopback, answer).await.unwrap_err().kind(), ErrorKind::Unavailable);
    }

    /// The clock is paused and advances when all tasks are idle.
    #[tokio::test(start_paused = true)]
    async fn an_unresponsive_server_times_out() {
        let error = ask(Reach::Loopback, Vec::new()).await.unwrap_err();
        assert!(error.message().contains("no answer within"), "{error}");
    }

    #[tokio::test]
    async fn one_address_that_answers_is_enough() {
        let open = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let closed = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap();
        let address = open.local_addr().unwrap();
        assert_eq!(connect_any(vec![closed, address]).await.unwrap().peer_addr().unwrap(), address);
        assert_eq!(connect_any(vec![closed]).await.unwrap_err().kind(), ErrorKind::Unavailable);
        assert_eq!(connect_any(Vec::new()).await.unwrap_err().kind(), ErrorKind::Denied);
    }

    #[test]
    fn some_addresses_are_never_contacted() {
        for (address, plain, secure) in [
            ("127.0.0.1", true, true),
            ("::1", true, true),
            ("::ffff:127.0.0.1", true, true),
            ("10.0.0.5", false, true),
            ("192.0.2.1", false, true),
            ("169.254.169.254", false, false),
            ("::ffff:169.254.169.254", false, false),
            ("fe80::1", false, false),
            ("0.0.0.0", false, false),
            ("224.0.0.1", false, false),
        ] {
            let address: IpAddr = address.parse().unwrap();
            assert_eq!((may_reach(address, true), may_reach(address, false)), (plain, secure), "{address}");
        }
    }

    #[test]
    fn an_invalid_certificate_authority_is_refused() {
        let with = |text| WebClient::new(&Env::simulated(1), Reach::Https, Some(text)).map(drop);
        assert!(with("hello").unwrap_err().message().contains("no certificate"));
        assert!(with("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n").is_err());
    }
}
