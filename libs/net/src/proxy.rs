//! HTTP proxies, as the usual environment variables name them.
//!
//! Owns: which proxy applies to a host, and the `CONNECT` exchange.
//! Knows nothing of: what is sent through it.

use std::net::IpAddr;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::{Request, StatusCode, Uri, header};
use http_body_util::Empty;
use hyper::client::conn::http1;
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use types::{Error, Result};

use crate::Subnet;

/// A proxy for HTTPS. It has no `Debug`, since it holds a password.
#[derive(PartialEq, Eq)]
pub(crate) struct Proxy {
    pub host: String,
    pub port: u16,
    /// `user:password`, decoded.
    credentials: Option<Vec<u8>>,
}

impl Proxy {
    /// The proxy for a host by `HTTPS_PROXY` and `NO_PROXY`, in either letter case. Loopback never has one.
    pub(crate) fn of(
        host: &str,
        port: u16,
        variable: impl Fn(&str) -> Option<String>,
    ) -> Result<Option<Self>> {
        Self::setting(host, port, variable).map(|text| Self::parse(&text)).transpose()
    }

    /// The same, as the variable has it.
    pub(crate) fn setting(
        host: &str,
        port: u16,
        variable: impl Fn(&str) -> Option<String>,
    ) -> Option<String> {
        let get = |name: &str| {
            [name.to_ascii_lowercase(), name.to_owned()]
                .iter()
                .find_map(|name| variable(name).filter(|value| !value.trim().is_empty()))
        };
        let exceptions = format!("localhost,127.0.0.0/8,::1,{}", get("NO_PROXY").unwrap_or_default());
        let is_excepted = exceptions.split([',', ' ']).any(|pattern| matches(pattern, host, port));
        // That one often names a SOCKS proxy.
        let general = || get("ALL_PROXY").filter(|text| text.trim().starts_with("http://"));
        get("HTTPS_PROXY").or_else(general).filter(|_| !is_excepted).map(|text| text.trim().to_owned())
    }

    /// Errors do not repeat the text, which may hold a password.
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let bad =
            || Error::invalid("HTTPS_PROXY must be an HTTP proxy, written as http://NAME:PASSWORD@HOST:PORT");
        let (scheme, rest) = text.split_once("://").unwrap_or(("http", text));
        let (credentials, place) =
            rest.rsplit_once('@').map_or((None, rest), |(who, place)| (Some(who), place));
        let place: Uri = format!("http://{place}").parse().map_err(|_| bad())?;
        let host = place.host().filter(|_| scheme.eq_ignore_ascii_case("http")).ok_or_else(bad)?;
        let credentials = credentials.map(|text| percent_encoding::percent_decode_str(text).collect());
        Ok(Self {
            host: host.trim_matches(['[', ']']).to_owned(),
            port: place.port_u16().unwrap_or(80),
            credentials,
        })
    }

    /// Asks the proxy at the other end of `socket` for a stream to `target`, a host with a port.
    pub(crate) async fn connect(&self, socket: TcpStream, target: &str) -> Result<TokioIo<Upgraded>> {
        let name = format!("the proxy {}:{}", self.host, self.port);
        let broken =
            |e: hyper::Error| Error::unavailable(format!("{name} did not answer as a proxy does: {e}"));
        let mut request = Request::connect(target).header(header::HOST, target);
        if let Some(credentials) = &self.credentials {
            request = request
                .header(header::PROXY_AUTHORIZATION, format!("Basic {}", STANDARD.encode(credentials)));
        }
        let request = request.body(Empty::<Bytes>::new()).map_err(|e| Error::invalid(e.to_string()))?;
        let (mut sender, connection) = http1::handshake(TokioIo::new(socket)).await.map_err(broken)?;
        // The task ends with the upgrade, or when the sender is dropped.
        env::task::spawn(async move { drop(connection.with_upgrades().await) });
        let response = sender.send_request(request).await.map_err(broken)?;
        let why = match response.status() {
            status if status.is_success() => {
                return hyper::upgrade::on(response).await.map(TokioIo::new).map_err(broken);
            }
            StatusCode::PROXY_AUTHENTICATION_REQUIRED | StatusCode::UNAUTHORIZED => match self.credentials {
                Some(_) => {
                    "refuses the name and password in HTTPS_PROXY; only basic authentication is supported"
                        .to_owned()
                }
                None => "needs a password: set HTTPS_PROXY to http://NAME:PASSWORD@HOST:PORT".to_owned(),
            },
            status => format!("does not connect to {target} ({status}): ask whoever runs it"),
        };
        Err(Error::unavailable(format!("{name} {why}")))
    }
}

/// Whether an entry of `NO_PROXY` covers a host: `*`, a network, or a domain with an optional port.
fn matches(pattern: &str, host: &str, port: u16) -> bool {
    if let (Ok(network), Ok(address)) = (pattern.parse::<Subnet>(), host.parse::<IpAddr>()) {
        return network.contains(address);
    }
    let domain = pattern.strip_suffix(&format!(":{port}")).unwrap_or(pattern).trim_start_matches(['*', '.']);
    let is_within =
        format!(".{host}").to_ascii_lowercase().ends_with(&format!(".{domain}").to_ascii_lowercase());
    pattern == "*" || (!domain.is_empty() && is_within)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn proxy(host: &str, variables: &[(&str, &str)]) -> String {
        let variable =
            |name: &str| variables.iter().find(|(key, _)| *key == name).map(|(_, value)| value.to_string());
        match Proxy::of(host, 443, variable) {
            Ok(Some(Proxy { host, port, credentials })) => {
                format!("{host} {port} {}", String::from_utf8_lossy(&credentials.unwrap_or_default()))
            }
            Ok(None) => "direct".to_owned(),
            Err(e) => e.message().to_owned(),
        }
    }

    #[test]
    fn a_proxy_is_read_as_people_write_it() {
        for (text, want) in [
            ("http://proxy:3128", "proxy 3128 "),
            (" proxy:3128/ ", "proxy 3128 "),
            ("HTTP://proxy", "proxy 80 "),
            ("http://[::2]:8080", "::2 8080 "),
            ("http://ann:p%40ss@proxy:1", "proxy 1 ann:p@ss"),
            ("http://CORP\\ann:p@s/s#@proxy:1", "proxy 1 CORP\\ann:p@s/s#"),
            ("", "direct"),
        ] {
            for name in ["HTTPS_PROXY", "https_proxy"] {
                assert_eq!(proxy("files.example.org", &[(name, text)]), want);
            }
        }
        let refusal = proxy("files.example.org", &[("HTTPS_PROXY", "socks5://ann:secret@proxy:1")]);
        assert!(refusal.contains("must be an HTTP proxy") && !refusal.contains("secret"), "{refusal}");
    }

    #[test]
    fn exceptions_go_direct() {
        for (host, exceptions, is_direct) in [
            ("files.example.org", "a, Example.org", true),
            ("files.example.org", ".example.org", true),
            ("files.example.org", "*.example.org:443", true),
            ("files.example.org", "*", true),
            ("files.example.org", "ample.org,example.org:8443,,", false),
            ("10.1.2.3", "10.0.0.0/8", true),
            ("11.1.2.3", "10.0.0.0/8", false),
            ("localhost", "", true),
            ("::1", "", true),
        ] {
            let found = proxy(host, &[("HTTPS_PROXY", "proxy"), ("no_proxy", exceptions)]);
            assert_eq!(found == "direct", is_direct, "{host} with {exceptions}");
        }
    }

    proptest! {
        #[test]
        fn any_text_gives_a_proxy_or_advice(text in "[a-z0-9:/@%\\[\\]. é]{1,30}") {
            crate::fuzz::proxy(&text);
        }
    }
}
