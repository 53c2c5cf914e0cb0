//! External URLs for responses. Clients store these.

use front::percent::encode_path;
use http::{HeaderMap, header};
use net::HttpPeer;

use super::guard::bucket_of_host;

/// The URL of a bucket or object on the requested host.
pub fn of(
    headers: &HeaderMap,
    (from, domain): (Option<&HttpPeer>, Option<&str>),
    (bucket, key): (&str, &str),
) -> String {
    let text = |name| headers.get(name).and_then(|value: &http::HeaderValue| value.to_str().ok());
    let Some(host) = text(header::HOST) else { return format!("/{bucket}/{}", encode_path(key)) };
    // A load balancer may terminate TLS.
    let forwarded = text(header::HeaderName::from_static("x-forwarded-proto"));
    let is_secure = from.is_some_and(|from| from.is_secure) || forwarded == Some("https");
    let protocol = if is_secure { "https" } else { "http" };
    let is_bucket = domain.is_some_and(|domain| bucket_of_host(host, domain).is_some());
    let path = if is_bucket { String::new() } else { format!("{bucket}/") };
    format!("{protocol}://{host}/{path}{}", encode_path(key))
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    #[test]
    fn object_urls_use_the_requested_host() {
        let from =
            |is_secure| HttpPeer { address: "127.0.0.1:1".parse().unwrap(), is_secure, is_relayed: false };
        for (host, is_secure, want) in [
            ("127.0.0.1:7480", false, "http://127.0.0.1:7480/b/m%20%C3%BC/%2B"),
            ("s3.example.org", true, "https://s3.example.org/b/m%20%C3%BC/%2B"),
            ("b.s3.example.org", false, "http://b.s3.example.org/m%20%C3%BC/%2B"),
        ] {
            let mut headers = HeaderMap::from_iter([(header::HOST, HeaderValue::from_static(host))]);
            let peer = from(is_secure);
            let origin = (Some(&peer), Some("s3.example.org"));
            assert_eq!(of(&headers, origin, ("b", "m ü/+")), want);
            headers.insert("x-forwarded-proto", HeaderValue::from_static("https"));
            assert!(of(&headers, origin, ("b", "k")).starts_with("https://"));
        }
        assert_eq!(of(&HeaderMap::new(), (None, None), ("b", "a b")), "/b/a%20b");
    }
}
