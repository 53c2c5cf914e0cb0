//! Request origin checks. Prevents cross-site request forgery with the session cookie.

use http::request::Parts;
use http::{HeaderMap, Method, header};
use net::HttpPeer;
use types::reason;

use crate::problem::{Problem, Reason, Result};

/// Gives an HTTP/2 request the `Host` header that its `:authority` stands for.
pub fn set_host(head: &mut Parts) {
    if let Some(host) = head.uri.authority().and_then(|host| host.as_str().try_into().ok()) {
        head.headers.insert(header::HOST, host);
    }
}

/// Rejects cross-site requests. Non-browser clients send no origin and pass.
pub fn check(head: &Parts, public_url: Option<&str>) -> Result<()> {
    let is_safe = [Method::GET, Method::HEAD, Method::OPTIONS].contains(&head.method);
    if (is_safe && !head.headers.contains_key(header::UPGRADE)) || is_own(&head.headers, public_url) {
        return Ok(());
    }
    let text = "cross-site requests are not allowed; behind a proxy, set `web.address` to the address in the browser";
    Err(Problem::new(Reason::Denied, text).because(reason::foreign_origin()))
}

fn is_own(headers: &HeaderMap, public_url: Option<&str>) -> bool {
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    if let Some(site) = text("sec-fetch-site") {
        return ["same-origin", "none"].contains(&site);
    }
    let Some(origin) = text("origin") else { return true };
    // A proxy may pass on another host, or leave the port out.
    let rest_of_url = public_url.and_then(|url| url.strip_prefix(origin));
    rest_of_url.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        || origin.split_once("://").is_some_and(|(_, host)| Some(host) == host_of(headers))
}

/// The host that the client asked for. Each further proxy appends its own.
fn host_of(headers: &HeaderMap) -> Option<&str> {
    let hosts = ["x-forwarded-host", "host"].into_iter().find_map(|name| headers.get(name)?.to_str().ok())?;
    hosts.split(',').next()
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
    let scheme = if is_secure(peer, headers) { "https" } else { "http" };
    format!("{scheme}://{}", host_of(headers).unwrap_or("localhost"))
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
        assert_eq!(
            super::check(&head, Some("http://nas.example.org:8080/cloud")).is_ok(),
            want,
            "{method} {headers:?}"
        );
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

    #[test]
    fn the_configured_address_is_our_own_whatever_a_proxy_passes_on() {
        let host = ("host", "10.0.0.1");
        check("POST", &[host, ("origin", "http://nas.example.org:8080")], true);
        for other in
            ["http://nas.example.org:80", "http://nas.example.org", "https://nas.example.org:8080", ""]
        {
            check("POST", &[host, ("origin", other)], false);
        }
    }
}
