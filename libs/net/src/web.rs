//! HTTPS client for external servers.
//!
//! Owns: allowed addresses, trusted CAs and response limits. Redirects are not followed, so only the server that the
//! caller names is trusted.
//! Knows nothing of: request contents.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use env::Env;
use env::time;
use http::{HeaderValue, Request, Response, Uri, header};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioIo;
use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, version};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::Semaphore;
use types::limits::{WEB_REQUEST_COUNT_MAX, WEB_TIMEOUT};
use types::{Error, Result};

use crate::limits::{WEB_ANSWER_SIZE_MAX, WEB_LOOKUP_TIMEOUT, WEB_RETRY_MS};
use crate::self_signed::SelfSignedVerifier;
use crate::subnet::{Subnet, is_public};
use crate::tls;
use crate::web_connector::{Connector, host_and_port, look_up, no_answer};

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
    /// Its timeout is also that of a request, from DNS lookup to the last byte.
    pub(crate) connector: Connector,
    pool: Client<Connector, Full<Bytes>>,
    reach: Reach,
    /// Private networks that [`PublicOnly`] requests may reach.
    allowed: Vec<Subnet>,
    slots: Semaphore,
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
        let tls = Arc::new(client_config(env, authorities, Vec::new())?).into();
        let connector = Connector { tls, timeout: WEB_TIMEOUT };
        Ok(Self {
            pool: connector.pool(),
            connector,
            reach,
            allowed: Vec::new(),
            slots: Semaphore::new(WEB_REQUEST_COUNT_MAX),
            answer_size_max: WEB_ANSWER_SIZE_MAX,
        })
    }

    /// Adjusts the timeout and response limit for background file transfers.
    #[must_use]
    pub fn for_files(self, timeout: Duration, answer_size_max: usize) -> Self {
        let connector = Connector { tls: self.connector.tls.clone(), timeout };
        Self { pool: connector.pool(), connector, answer_size_max, ..self }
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
        let url = request.uri().clone();
        let (_, _, is_plain) = host_and_port(&url)?;
        if is_plain && self.reach == Reach::Https {
            return Err(Error::denied("it does not use https, so the server cannot be authenticated"));
        }
        let (request, mut checked) = (request.map(Bytes::from), None);
        if request.extensions().get::<PublicOnly>().is_some() {
            checked = Some(self.keep_public(look_up(&url).await?)?);
        } else if request.method().is_idempotent() {
            // A server may close an idle connection at any moment, so the pool is for requests that can be sent again.
            match self.pool.request(with_host(request.clone())?).await {
                Ok(answer) => return read_body(answer, self.answer_size_max).await,
                Err(e) => {
                    if let Some(unconnected) =
                        std::error::Error::source(&e).and_then(|why| why.downcast_ref::<Error>())
                    {
                        return Err(unconnected.clone());
                    }
                }
            }
        }
        let stream = self.connector.clone().open(url, checked).await?;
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
        let timeout = self.connector.timeout;
        let answer =
            time::timeout(timeout, self.ask(request)).await.unwrap_or_else(|_| Err(no_answer(timeout)));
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

/// For every server outside the cluster. It trusts the public web roots, `authorities` (PEM) and the `installed` ones.
pub(crate) fn client_config(
    env: &Env,
    authorities: Option<&str>,
    installed: Vec<CertificateDer<'static>>,
) -> Result<ClientConfig> {
    let verifier = Arc::new(SelfSignedVerifier::new(authorities, installed)?);
    let provider = Arc::new(crate::tls::cryptography());
    Ok(ClientConfig::builder_with_details(provider, Arc::new(tls::Time(env.clock.clone())))
        .with_protocol_versions(&[&version::TLS13, &version::TLS12])
        .map_err(tls::internal)?
        .dangerous()
        .with_custom_certificate_verifier(verifier)
        .with_no_client_auth())
}

/// Sends one request over a connection.
pub(crate) async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    request: Request<Bytes>,
    answer_size_max: usize,
) -> Result<Response<Vec<u8>>> {
    let broken = |e: hyper::Error| Error::unavailable(format!("the connection was interrupted: {e}"));
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(broken)?;
    // The task ends when the sender is dropped.
    env::task::spawn(async move { drop(connection.await) });
    let mut request = with_host(request)?;
    *request.uri_mut() = origin_form(request.uri())?;
    let answer = sender.send_request(request).await.map_err(broken)?;
    read_body(answer, answer_size_max).await
}

async fn read_body(answer: Response<Incoming>, answer_size_max: usize) -> Result<Response<Vec<u8>>> {
    let (head, body) = answer.into_parts();
    let body = Limited::new(body, answer_size_max).collect().await;
    let body = body.map_err(|e| Error::unavailable(format!("its response cannot be read: {e}")))?;
    Ok(Response::from_parts(head, body.to_bytes().to_vec()))
}

/// Adds the headers that every request has.
fn with_host(mut request: Request<Bytes>) -> Result<Request<Full<Bytes>>> {
    let authority = request.uri().authority().map_or("", |authority| authority.as_str());
    let host = HeaderValue::from_bytes(authority.as_bytes()).map_err(bad_request)?;
    request.headers_mut().insert(header::HOST, host);
    request.headers_mut().insert(header::USER_AGENT, HeaderValue::from_static("cloudsync"));
    Ok(request.map(Full::new))
}

fn origin_form(url: &Uri) -> Result<Uri> {
    url.path_and_query().map_or("/", |path| path.as_str()).parse::<Uri>().map_err(bad_request)
}

fn bad_request(why: impl fmt::Display) -> Error {
    Error::invalid(format!("cannot build the request: {why}"))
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

    /// The server answers once on each connection, and hangs up on the next request.
    #[tokio::test]
    async fn a_pooled_connection_neither_fails_a_request_nor_serves_a_guarded_one() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        env::task::spawn(async move {
            while let Ok((mut socket, _)) = listener.accept().await {
                env::task::spawn(async move {
                    let mut received = vec![0; 4096];
                    let _ = socket.read(&mut received).await;
                    let _ = socket.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").await;
                    let _ = socket.read(&mut received).await;
                });
            }
        });
        let client = WebClient::new(&Env::simulated(1), Reach::Loopback, None).unwrap();
        for _ in 0..3 {
            assert_eq!(
                client.fetch(Request::get(&url).body(Vec::new()).unwrap()).await.unwrap().status(),
                204
            );
        }
        let guarded = Request::get(&url).extension(PublicOnly).body(Vec::new()).unwrap();
        assert_eq!(client.fetch(guarded).await.unwrap_err().kind(), ErrorKind::Denied);
    }

    #[test]
    fn an_invalid_certificate_authority_is_refused() {
        let with = |text| WebClient::new(&Env::simulated(1), Reach::Https, Some(text)).map(drop);
        assert!(with("hello").unwrap_err().message().contains("no certificate"));
        assert!(with("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n").is_err());
    }
}
