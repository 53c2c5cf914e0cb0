//! Request origin checks. Prevents cross-site request forgery with the session cookie.

use http::request::Parts;
use http::{HeaderMap, Method, Uri, header};
use net::HttpPeer;

use crate::problem::{Problem, Reason, Result};

/// Rejects cross-site requests. Non-browser clients send no origin and pass.
pub fn check(head: &Parts) -> Result<()> {
    let is_safe = [Method::GET, Method::HEAD, Method::OPTIONS].contains(&head.method);
    if (is_safe && !head.headers.contains_key(header::UPGRADE)) || is_own(&head.headers, &head.uri) {
        return Ok(());
    }
    Err(Problem::new(Reason::Denied, "cross-site requests are not allowed"))
}

fn is_own(headers: &HeaderMap, uri: &Uri) -> bool {
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    if let Some(site) = text("sec-fetch-site") {
        return ["same-origin", "none"].contains(&site);
    }
    let Some(origin) = text("origin") else { return true };
    let host = text("x-forwarded-host").or(text("host")).or(uri.authority().map(|host| host.as_str()));
    origin.split_once("://").map(|(_, host)| host) == host
}

/// Whether the browser's connection uses TLS, here or at a proxy.
pub fn is_secure(peer: HttpPeer, headers: &HeaderMap) -> bool {
    peer.is_secure || headers.get("x-forwarded-proto").is_some_and(|proto| proto.as_bytes() == b"https")
}

/// The public URL without a trailing slash: as configured, or else from the request.
pub fn public_url_of(configured: Option<&str>, peer: HttpPeer, headers: &HeaderMap) -> String {
    if let Some(address) = configured {
        return address.trim_end_matches('/').to_owned();
    }
    let host = ["x-forwarded-host", "host"].into_iter().find_map(|name| headers.get(name)?.to_str().ok());
    let scheme = if is_secure(peer, headers) { "https" } else { "http" };
    format!("{scheme}://{}", host.unwrap_or("localhost"))
}

#[cfg(test)]
mod tests {
    use http::Request;

    #[track_caller]
    fn check(method: &str, headers: &[(&str, &str)], want: bool) {
        let mut request = Request::builder().method(method).uri("/api/v1/changes");
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let (head, ()) = request.body(()).unwrap().into_parts();
        assert_eq!(super::check(&head).is_ok(), want, "{method} {headers:?}");
    }

    #[test]
    fn cross_site_writes_are_rejected() {
        let host = ("host", "files.example.org");
        check("POST", &[host, ("origin", "https://files.example.org")], true);
        check("POST", &[host, ("origin", "https://evil.example.org")], false);
        check("POST", &[host, ("origin", "null")], false);
        check("POST", &[host], true);
        check("GET", &[host, ("origin", "https://evil.example.org")], true);
        check("GET", &[host, ("upgrade", "websocket"), ("origin", "https://evil.example.org")], false);
        check(
            "POST",
            &[host, ("sec-fetch-site", "same-site"), ("origin", "https://files.example.org")],
            false,
        );
        check("DELETE", &[host, ("sec-fetch-site", "same-origin")], true);
        let proxied = [("host", "10.0.0.1:7490"), ("x-forwarded-host", "files.example.org")];
        check("POST", &[proxied[0], proxied[1], ("origin", "https://files.example.org")], true);
    }
}
