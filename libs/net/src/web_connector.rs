//! A node's connections to web servers: direct or through the proxy in `HTTPS_PROXY`, single or pooled.
//!
//! Owns: the addresses that are never contacted.
//! Knows nothing of: requests.

use std::net::{IpAddr, SocketAddr};
use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt, TryFutureExt, select_ok};
use http::Uri;
use http::uri::Scheme;
use hyper::body::Body;
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::{Connected, Connection};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use types::{Error, Result};

use crate::limits::UPSTREAM_IDLE_TIMEOUT;
use crate::proxy::Proxy;

pub(crate) trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Duplex for S {}

/// A connection to a web server, with or without TLS and a proxy.
pub(crate) type WebStream = Box<dyn Duplex>;

impl Connection for WebStream {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}

/// Opens connections.
#[derive(Clone)]
pub(crate) struct Connector {
    pub tls: TlsConnector,
    /// A pool goes on connecting after its caller has left, but no longer than this.
    pub timeout: Duration,
}

impl Connector {
    /// A client that uses its connections again.
    pub fn pool<B>(&self) -> Client<Self, B>
    where
        B: Body + Send,
        B::Data: Send,
    {
        Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(UPSTREAM_IDLE_TIMEOUT)
            .build(self.clone())
    }

    /// Connects to a URL's server. If the caller has `checked` its addresses, nobody looks its name up again.
    pub async fn open(self, url: Uri, checked: Option<Vec<SocketAddr>>) -> Result<WebStream> {
        let (host, port, is_plain) = host_and_port(&url)?;
        let proxy = if is_plain { None } else { Proxy::of(&host, port, |name| std::env::var(name).ok())? };
        let targets = proxy_targets(&host, port, checked.as_deref());
        let stream: WebStream = match proxy {
            Some(proxy) if !targets.is_empty() => {
                let tunnels = Vec::from_iter(targets.iter().map(|target| through(&proxy, target).boxed()));
                let (stream, _) = select_ok(tunnels).await?;
                stream
            }
            _ => {
                let mut addresses =
                    if let Some(addresses) = checked { addresses } else { look_up(&url).await? };
                // The resolved address is checked rather than the name, to prevent DNS rebinding.
                addresses.retain(|address| may_reach(address.ip(), is_plain));
                Box::new(connect_any(addresses).await?)
            }
        };
        if is_plain {
            return Ok(stream);
        }
        let name = ServerName::try_from(host).map_err(|e| Error::invalid(e.to_string()))?;
        let stream = self.tls.connect(name, stream).await.map_err(|e| {
            Error::unavailable(format!(
                "its certificate could not be verified ({e}); a private CA must be configured"
            ))
        })?;
        Ok(Box::new(stream))
    }
}

impl tower_service::Service<Uri> for Connector {
    type Response = TokioIo<WebStream>;
    type Error = Error;
    type Future = BoxFuture<'static, Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, url: Uri) -> Self::Future {
        let timeout = self.timeout;
        let opening = env::time::timeout(timeout, self.clone().open(url, None));
        async move { opening.await.map_err(|_| no_answer(timeout))?.map(TokioIo::new) }.boxed()
    }
}

pub(crate) fn no_answer(timeout: Duration) -> Error {
    Error::unavailable(format!("no answer within {} s", timeout.as_secs()))
}

/// What a proxy may be asked to connect to. Its loopback is not ours, and it might resolve a checked name differently.
fn proxy_targets(host: &str, port: u16, checked: Option<&[SocketAddr]>) -> Vec<String> {
    let mut addresses = match (checked, host.parse::<IpAddr>()) {
        (Some(checked), _) => checked.to_vec(),
        (None, Ok(address)) => vec![SocketAddr::new(address, port)],
        (None, Err(_)) => return vec![format!("{host}:{port}")],
    };
    addresses.retain(|address| may_reach(address.ip(), false) && !address.ip().to_canonical().is_loopback());
    addresses.iter().map(SocketAddr::to_string).collect()
}

/// A stream to `target`, a host with a port.
pub(crate) async fn through(proxy: &Proxy, target: &str) -> Result<WebStream> {
    let socket = dial(&proxy.host, proxy.port).await.map_err(|e| e.context("the proxy in HTTPS_PROXY"))?;
    Ok(Box::new(proxy.connect(socket, target).await?))
}

/// Connects to any address of a host.
pub(crate) async fn dial(host: &str, port: u16) -> Result<TcpStream> {
    connect_any(addresses_of(host, port).await?).await
}

/// The same for plain HTTP, which never leaves this machine.
pub(crate) async fn dial_plain(host: &str, port: u16) -> Result<TcpStream> {
    let mut addresses = addresses_of(host, port).await?;
    addresses.retain(|address| may_reach(address.ip(), true));
    if addresses.is_empty() {
        return Err(Error::invalid(
            "plain HTTP is used only on loopback, since others on the network could read along or take the server's \
             place: sign in at its https:// address",
        ));
    }
    connect_any(addresses).await
}

async fn addresses_of(host: &str, port: u16) -> Result<Vec<SocketAddr>> {
    let unknown =
        |_| Error::unavailable(format!("the name {host} cannot be found: check it, and the network"));
    Ok(tokio::net::lookup_host((host, port)).await.map_err(unknown)?.collect())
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

/// Races all addresses. Tried in turn, one that drops packets (broken IPv6, say) would use up the timeout.
async fn connect_any(addresses: Vec<SocketAddr>) -> Result<TcpStream> {
    if addresses.is_empty() {
        return Err(Error::denied("nodes are not allowed to connect to this address"));
    }
    let connect = |address: SocketAddr| {
        let refused = move |e| Error::unavailable(format!("{address} does not answer: {e}"));
        TcpStream::connect(address).map_err(refused).boxed()
    };
    let (socket, _) = select_ok(addresses.into_iter().map(connect)).await?;
    socket.set_nodelay(true)?;
    Ok(socket)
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

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;
    use types::ErrorKind;

    use super::*;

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
    fn a_proxy_is_no_way_around_the_checks() {
        assert_eq!(proxy_targets("s3.example.org", 443, None), ["s3.example.org:443"]);
        assert_eq!(proxy_targets("2001:db8::1", 443, None), ["[2001:db8::1]:443"]);
        assert!(proxy_targets("169.254.0.1", 443, None).is_empty());
        let checked = ["192.0.2.1:443", "127.0.0.1:443", "169.254.0.1:443"]
            .map(|text| text.parse::<SocketAddr>().unwrap());
        assert_eq!(proxy_targets("hook.example.org", 443, Some(&checked[..])), ["192.0.2.1:443"]);
    }
}
