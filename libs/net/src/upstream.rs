//! The server behind a reverse proxy: pooled HTTP/1.1 connections, streamed bodies and protocol upgrades.
//!
//! Knows nothing of: which headers a proxy adds or removes.

use std::fmt;

use env::Env;
use http::{Request, Response, StatusCode, Uri, Version};
use hyper::body::Incoming;
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioIo;
use types::{Error, Result};

use crate::http::HttpBody;
use crate::web::{Reach, WebClient};
use crate::web_connector::{Connector, host_and_port};

/// Forwards requests to one fixed server, whatever host they name.
pub struct Upstream {
    url: Uri,
    client: Client<Connector, HttpBody>,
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
        let client = WebClient::new(env, Reach::Loopback, authorities)?.connector.pool();
        Ok(Self { url, client })
    }

    /// Returns the response, whatever its status; `Unavailable` if there is none. After `101 Switching Protocols`,
    /// relays both directions until they end.
    pub async fn forward(&self, mut request: Request<HttpBody>) -> Result<Response<Incoming>> {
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
