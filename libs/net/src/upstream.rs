//! The server behind a reverse proxy: pooled HTTP/1.1 connections, streamed bodies and protocol upgrades.
//!
//! Knows nothing of: which headers a proxy adds or removes.

use std::fmt;
use std::task::{Context, Poll};

use env::{Env, time};
use futures::future::{BoxFuture, FutureExt};
use http::{Request, Response, StatusCode, Uri, Version};
use hyper::body::Incoming;
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::{Connected, Connection};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsConnector;
use types::limits::WEB_TIMEOUT;
use types::{Error, Result};

use crate::limits::UPSTREAM_IDLE_TIMEOUT;
use crate::web::{Reach, WebClient, connect, host_and_port, look_up};

/// Forwards requests to one fixed server, whatever host they name.
pub struct Upstream {
    url: Uri,
    client: Client<Connector, Incoming>,
}

impl fmt::Debug for Upstream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Upstream({})", self.url)
    }
}

impl Upstream {
    /// `url` is HTTPS, or HTTP on loopback, without a path. Trusts the public web roots plus `authorities` (PEM).
    pub fn new(env: &Env, url: &str, authorities: Option<&str>) -> Result<Self> {
        let bad =
            || Error::invalid(format!("{url:?} is not https://HOST[:PORT]; http:// works only on loopback"));
        let url: Uri = url.parse().map_err(|_| bad())?;
        let (host, _, is_plain) = host_and_port(&url).map_err(|_| bad())?;
        let is_local = host == "localhost" || host.parse().is_ok_and(|ip: std::net::IpAddr| ip.is_loopback());
        if url.path() != "/" || url.query().is_some() || (is_plain && !is_local) {
            return Err(bad());
        }
        let client = Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(UPSTREAM_IDLE_TIMEOUT)
            .build(Connector(WebClient::new(env, Reach::Loopback, authorities)?.tls));
        Ok(Self { url, client })
    }

    /// Returns the response, whatever its status; `Unavailable` if there is none. After `101 Switching Protocols`,
    /// relays both directions until they end.
    pub async fn forward(&self, mut request: Request<Incoming>) -> Result<Response<Incoming>> {
        let mut target = self.url.clone().into_parts();
        target.path_and_query = request.uri().path_and_query().cloned();
        *request.uri_mut() =
            Uri::from_parts(target).map_err(|_| Error::invalid("the request has no path"))?;
        *request.version_mut() = Version::HTTP_11;
        let near = hyper::upgrade::on(&mut request);
        let mut response = self.client.request(request).await.map_err(|e| {
            Error::unavailable(format!("{}: {}", self.url, std::error::Error::source(&e).unwrap_or(&e)))
        })?;
        if response.status() == StatusCode::SWITCHING_PROTOCOLS {
            let far = hyper::upgrade::on(&mut response);
            env::task::spawn(async move {
                if let Ok((near, far)) = futures::try_join!(near, far) {
                    // An error closes both connections, which tells the peers.
                    let _ =
                        tokio::io::copy_bidirectional(&mut TokioIo::new(near), &mut TokioIo::new(far)).await;
                }
            });
        }
        Ok(response)
    }
}

trait Socket: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Socket for T {}

impl Connection for Box<dyn Socket> {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}

#[derive(Clone)]
struct Connector(TlsConnector);

impl Connector {
    async fn open(self, url: Uri) -> Result<Box<dyn Socket>> {
        let (host, _, is_plain) = host_and_port(&url)?;
        let stream = connect(look_up(&url).await?, is_plain).await?;
        stream.set_nodelay(true)?;
        if is_plain {
            return Ok(Box::new(stream));
        }
        let name = ServerName::try_from(host).map_err(|e| Error::invalid(e.to_string()))?;
        Ok(Box::new(self.0.connect(name, stream).await?))
    }
}

impl tower_service::Service<Uri> for Connector {
    type Response = TokioIo<Box<dyn Socket>>;
    type Error = Error;
    type Future = BoxFuture<'static, Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, url: Uri) -> Self::Future {
        let opening = time::timeout(WEB_TIMEOUT, self.clone().open(url));
        async { opening.await.map_err(|_| Error::unavailable("connecting timed out"))?.map(TokioIo::new) }
            .boxed()
    }
}
