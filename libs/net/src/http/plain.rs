//! Who may speak plain HTTP to a port, and what all others are told. Pure.
//!
//! A request is judged by its connection and its head, before any service sees its credentials or its body.

use std::net::{IpAddr, SocketAddr};

use bytes::Bytes;
use http::uri::Authority;
use http::{HeaderMap, Method, Request, Response, StatusCode, header};
use http_body_util::Full;

use super::peer::{HttpPeer, forwarded_for, parse_forwarded};
use crate::Subnet;

/// The status of a refusal, which no service uses, so that our clients can explain it.
pub(crate) const PLAIN_REFUSED: StatusCode = StatusCode::MISDIRECTED_REQUEST;

/// Whether plain HTTP from `peer` to a port on `port` stays on this machine, or comes from a named proxy.
pub(super) fn is_sheltered(port: SocketAddr, peer: SocketAddr, proxies: &[Subnet]) -> bool {
    is_loopback(port.ip()) || is_loopback(peer.ip()) || proxies.iter().any(|it| it.contains(peer.ip()))
}

/// The answer to a request that others could read on its way; `None` if it may be served.
pub(super) fn refusal<B>(
    peer: HttpPeer,
    may_be_plain: bool,
    request: &Request<B>,
) -> Option<Response<Full<Bytes>>> {
    let (text, location) = if is_plain_before_proxy(request.headers()) {
        // No redirect: it would never end if a further proxy has ended TLS.
        let text = "Plain HTTP is refused: use https://. A proxy on the way says that this request came without it \
                    (X-Forwarded-Proto).\n";
        (text.to_owned(), None)
    } else if peer.is_secure || may_be_plain {
        return None;
    } else {
        let text = format!(
            "Plain HTTP is refused: use https://. If {} is a proxy that ends TLS, let it use https:// too, or name it \
             in `web.proxies` and `s3.proxies` of a node without a certificate file or ACME.\n",
            peer.address.ip().to_canonical()
        );
        (text, secure_page(request).filter(|_| !peer.behind(&[], request.headers()).is_relayed))
    };
    let mut response = Response::new(Full::from(text));
    *response.status_mut() = if location.is_some() { StatusCode::TEMPORARY_REDIRECT } else { PLAIN_REFUSED };
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, header::HeaderValue::from_static("text/plain; charset=utf-8"));
    headers.insert(header::CONNECTION, header::HeaderValue::from_static("close"));
    if let Some(location) = location {
        headers.insert(header::LOCATION, location);
    }
    Some(response)
}

fn is_loopback(address: IpAddr) -> bool {
    address.to_canonical().is_loopback()
}

/// Whether a proxy admits that a client on another machine has used no TLS. Anybody is believed, since it only closes.
fn is_plain_before_proxy(headers: &HeaderMap) -> bool {
    let schemes = headers.get("x-forwarded-proto").and_then(|value| value.to_str().ok()).unwrap_or_default();
    let first = schemes.split(',').next().unwrap_or_default().trim();
    if !["http", "ws"].iter().any(|plain| first.eq_ignore_ascii_case(plain)) {
        return false;
    }
    let clients = forwarded_for(headers);
    clients.is_empty() || !clients.iter().all(|text| parse_forwarded(text).is_some_and(is_loopback))
}

/// The same page on the same port, if a browser asks for one. A program is not redirected, because it would go on
/// sending its credentials in the clear first.
fn secure_page<B>(request: &Request<B>) -> Option<header::HeaderValue> {
    let text = |name: header::HeaderName| request.headers().get(name)?.to_str().ok();
    let is_page = [Method::GET, Method::HEAD].contains(request.method())
        && text(header::ACCEPT)?.contains("text/html")
        && !request.headers().contains_key(header::AUTHORIZATION);
    let place: Authority = text(header::HOST).filter(|_| is_page)?.parse().ok()?;
    let target = request.uri().path_and_query()?.as_str();
    format!("https://{}:{}{target}", place.host(), place.port_u16().unwrap_or(80)).try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: [(&str, &str); 2] = [("accept", "text/html,*/*"), ("host", "nas:7490")];

    #[test]
    fn plain_http_is_for_this_machine_and_named_proxies() {
        let proxies: [Subnet; 1] = ["10.0.0.2".parse().unwrap()];
        for (port, peer, want) in [
            ("0.0.0.0:1", "127.0.0.1:2", true),
            ("[::]:1", "[::ffff:127.0.0.1]:2", true),
            ("[::]:1", "[::ffff:10.0.0.2]:2", true),
            ("127.0.0.1:1", "10.0.0.3:2", true),
            ("0.0.0.0:1", "10.0.0.3:2", false),
            ("10.0.0.5:1", "10.0.0.5:2", false),
        ] {
            assert_eq!(
                is_sheltered(port.parse().unwrap(), peer.parse().unwrap(), &proxies),
                want,
                "{port} {peer}"
            );
        }
    }

    /// "served", "refused" or the address of a redirect.
    fn verdict(is_secure: bool, may_be_plain: bool, method: &str, headers: &[(&str, &str)]) -> String {
        let mut request = Request::builder().method(method).uri("/a?b");
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let peer = HttpPeer { address: "10.0.0.3:2".parse().unwrap(), is_secure, is_relayed: false };
        match refusal(peer, may_be_plain, &request.body(()).unwrap()) {
            None => "served".to_owned(),
            Some(response) if response.status() == PLAIN_REFUSED => "refused".to_owned(),
            Some(response) => response.headers()["location"].to_str().unwrap().to_owned(),
        }
    }

    #[test]
    fn only_a_browser_that_asks_for_a_page_is_redirected() {
        let [accept, host] = PAGE;
        assert_eq!(verdict(true, false, "POST", &PAGE), "served");
        assert_eq!(verdict(false, true, "POST", &PAGE), "served");
        assert_eq!(verdict(false, false, "GET", &PAGE), "https://nas:7490/a?b");
        assert_eq!(
            verdict(false, false, "HEAD", &[accept, ("host", "[fd00::1]")]),
            "https://[fd00::1]:80/a?b"
        );
        assert_eq!(verdict(false, false, "POST", &PAGE), "refused");
        assert_eq!(verdict(false, false, "GET", &[host]), "refused");
        for more in [("authorization", "Basic YTpi"), ("x-forwarded-proto", "https")] {
            assert_eq!(verdict(false, false, "GET", &[accept, host, more]), "refused");
        }
    }

    #[test]
    fn a_proxy_does_not_make_plain_http_secure() {
        for (scheme, client, want) in [
            ("https", "192.0.2.1", "served"),
            ("https, http", "192.0.2.1, 10.0.0.1", "served"),
            ("http", "127.0.0.1", "served"),
            ("http", "192.0.2.1", "refused"),
            ("ws", "127.0.0.1, 192.0.2.1", "refused"),
            ("HTTP", "unknown", "refused"),
        ] {
            let headers = [("x-forwarded-proto", scheme), ("x-forwarded-for", client)];
            for is_secure in [false, true] {
                assert_eq!(verdict(is_secure, true, "GET", &headers), want, "{scheme} {client}");
            }
        }
    }
}
