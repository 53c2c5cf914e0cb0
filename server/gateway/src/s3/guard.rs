//! Checks that the S3 library omits.
//!
//! Owns: requiring all S3 headers to be signed, and all signatures and presigned URLs to expire.

use http::request::Parts;
use http::{HeaderMap, Uri};
use s3s::host::{S3Host, VirtualHost};
use s3s::{S3Result, s3_error};
use types::Millis;

use super::links;
use crate::limits::PRESIGNED_TIME_MAX;

const PRESIGNED: &str = "X-Amz-Signature";
/// May be unsigned, since it is verified against the body anyway.
const UNSIGNED: [&str; 1] = ["x-amz-content-sha256"];

/// Rejects a request whose signature does not cover all its S3 headers.
pub fn check_head(head: &Parts, now: Millis) -> S3Result<()> {
    let query = head.uri.query().unwrap_or_default();
    let query: Vec<(String, String)> = form_urlencoded::parse(query.as_bytes()).into_owned().collect();
    let find = |wanted: &str| query.iter().find(|(name, _)| name == wanted).map(|(_, value)| &value[..]);
    // A version 2 presigned URL has an explicit expiry and signs all S3 headers.
    if let Some(expires) = find("Expires").filter(|_| find("Signature").is_some()) {
        let expires = expires.parse::<u64>().unwrap_or(u64::MAX).saturating_mul(1000);
        if expires > now.0 + PRESIGNED_TIME_MAX.as_millis() as u64 {
            return Err(s3_error!(
                AuthorizationQueryParametersError,
                "Expires must be less than a week (in seconds) from now"
            ));
        }
        return Ok(());
    }
    let authorization = head.headers.get(http::header::AUTHORIZATION).and_then(|value| value.to_str().ok());
    // Version 2 header signatures neither expire nor cover the body.
    if authorization.is_some_and(|text| text.starts_with("AWS ")) {
        return Err(s3_error!(
            InvalidRequest,
            "The authorization mechanism you have provided is not supported. Please use AWS4-HMAC-SHA256."
        ));
    }
    let signed = if find(PRESIGNED).is_some() {
        let expires = find("X-Amz-Expires").and_then(|seconds| seconds.parse::<u64>().ok());
        if expires.is_none_or(|seconds| seconds > PRESIGNED_TIME_MAX.as_secs()) {
            return Err(s3_error!(
                AuthorizationQueryParametersError,
                "X-Amz-Expires must be less than a week (in seconds); that is, the given X-Amz-Expires must be less than 604800 \
                 seconds"
            ));
        }
        find("X-Amz-SignedHeaders").unwrap_or_default()
    } else if let Some((credential, signed)) =
        authorization.and_then(|text| text.split_once("SignedHeaders="))
    {
        check_region(credential)?;
        signed.split(',').next().unwrap_or_default()
    } else {
        return Ok(());
    };
    let signed: Vec<&str> = signed.trim().split(';').collect();
    // Headers that repeat a presigned URL's query are allowed.
    let from_query = if find(PRESIGNED).is_some() { links::headers(&head.uri) } else { HeaderMap::new() };
    for (name, value) in &head.headers {
        let text = name.as_str();
        if text.starts_with("x-amz-")
            && !signed.contains(&text)
            && !UNSIGNED.contains(&text)
            && from_query.get(name) != Some(value)
        {
            return Err(s3_error!(AccessDenied, "the header {text} is not signed"));
        }
    }
    Ok(())
}

/// Clients that do not know the region sign with `US` and rely on this error, which the library would not
/// give. `credential` is `… Credential=key/date/region/s3/aws4_request, `.
fn check_region(credential: &str) -> S3Result<()> {
    let region = credential.split('/').nth(2).unwrap_or_default();
    if region.bytes().any(|byte| byte.is_ascii_uppercase()) {
        return Err(s3_error!(AuthorizationHeaderMalformed, "the region {region} is wrong"));
    }
    Ok(())
}

/// The subresources that a write may address. The library ignores unknown ones, so it would turn a rename
/// into an empty upload.
const KNOWN_SUBRESOURCES: [&str; 29] = [
    "accelerate",
    "acl",
    "analytics",
    "cors",
    "delete",
    "encryption",
    "intelligent-tiering",
    "inventory",
    "legal-hold",
    "lifecycle",
    "logging",
    "metrics",
    "notification",
    "object-lock",
    "ownershipControls",
    "partNumber",
    "policy",
    "publicAccessBlock",
    "renameObject",
    "replication",
    "requestPayment",
    "restore",
    "retention",
    "tagging",
    "uploadId",
    "uploads",
    "versionId",
    "versioning",
    "website",
];

/// Rejects a write to an unknown subresource.
pub fn check_subject(head: &Parts) -> S3Result<()> {
    let is_change = [http::Method::PUT, http::Method::POST, http::Method::DELETE].contains(&head.method);
    let query = head.uri.query().filter(|_| is_change).unwrap_or_default();
    let mut names = form_urlencoded::parse(query.as_bytes()).filter(|(_, value)| value.is_empty());
    match names.find(|(name, _)| {
        !KNOWN_SUBRESOURCES.contains(&&name[..]) && !name.to_lowercase().starts_with("x-amz-")
    }) {
        Some((name, _)) => Err(s3_error!(NotImplemented, "{name} is not implemented yet")),
        None => Ok(()),
    }
}

/// Virtual-hosted addressing below this domain; other hosts are path-style. The library's own parser
/// mishandles ports and IP addresses.
pub struct Domain(pub String);

impl S3Host for Domain {
    fn parse_host_header<'a>(&'a self, host: &'a str) -> S3Result<VirtualHost<'a>> {
        let found = VirtualHost::new(&self.0[..]);
        Ok(match bucket_of_host(host, &self.0) {
            Some(bucket) => found.with_bucket(bucket),
            None => found,
        })
    }
}

/// The bucket in a host name, with or without a port.
pub fn bucket_of_host<'h>(host: &'h str, domain: &str) -> Option<&'h str> {
    let host = host.rsplit_once(':').map_or(host, |(host, _)| host);
    // Host names are case-insensitive.
    let (bucket, end) = host.split_at_checked(host.len().checked_sub(domain.len())?)?;
    bucket.strip_suffix('.').filter(|_| end.eq_ignore_ascii_case(domain))
}

/// A request's bucket, from its host or path, and the rest of the path.
pub fn bucket_and_path<'u>(
    uri: &'u Uri,
    headers: &HeaderMap,
    domain: Option<&str>,
) -> Option<(String, &'u str)> {
    let host = headers.get(http::header::HOST).and_then(|host| host.to_str().ok());
    let host = host.or(uri.host()).unwrap_or_default();
    let path = uri.path().strip_prefix('/').unwrap_or_default();
    if let Some(bucket) = domain.and_then(|domain| bucket_of_host(host, domain)) {
        return Some((bucket.to_owned(), path));
    }
    let (bucket, key) = path.split_once('/').unwrap_or((path, ""));
    (!bucket.is_empty()).then(|| (bucket.to_owned(), key))
}

#[cfg(test)]
mod tests {
    use http::Request;

    use super::*;

    fn head(uri: &str, headers: &[(&str, &str)]) -> Parts {
        let mut request = Request::builder().uri(uri);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        request.body(()).unwrap().into_parts().0
    }

    #[test]
    fn writes_to_unknown_subresources_are_refused() {
        for (uri, is_known) in [
            ("/b/k?renameObject", true),
            ("/b/k?x-id=PutObject", true),
            ("/b/k?annotation", false),
            ("/b?metadataTable=", false),
        ] {
            let mut head = head(uri, &[]);
            assert!(check_subject(&head).is_ok(), "{uri}");
            head.method = http::Method::PUT;
            assert_eq!(check_subject(&head).is_ok(), is_known, "{uri}");
        }
    }

    #[test]
    fn a_bucket_is_in_the_host_or_in_the_path() {
        for (host, path, want) in [
            ("s3.example.org", "/b/k", Some(("b", "k"))),
            ("b.s3.example.org:7480", "/b/k", Some(("b", "b/k"))),
            ("b.S3.Example.org", "/k", Some(("b", "k"))),
            ("s3.example.org.evil", "/b/k", Some(("b", "k"))),
            ("127.0.0.1:7480", "/b?x", Some(("b", ""))),
            ("127.0.0.1", "/", None),
        ] {
            let head = head(path, &[("host", host)]);
            let found = bucket_and_path(&head.uri, &head.headers, Some("s3.example.org"));
            assert_eq!(found.as_ref().map(|(bucket, key)| (&bucket[..], *key)), want, "{host}{path}");
            // The library must resolve the same bucket.
            let domain = Domain("s3.example.org".to_owned());
            let is_host = domain.parse_host_header(host).unwrap().bucket().is_some();
            assert_eq!(is_host, host.starts_with("b."), "{host}");
        }
    }

    const NOW: u64 = 1_800_000_000;

    fn check(head: &Parts) -> S3Result<()> {
        check_head(head, Millis(NOW * 1000))
    }

    /// RustFS GHSA-g8w9: a presigned URL authorized more than its signer intended.
    #[test]
    fn s3_headers_must_be_signed() {
        let link = "/b/k?X-Amz-Signature=1&X-Amz-Expires=60&X-Amz-SignedHeaders=host";
        assert!(check(&head(link, &[("content-type", "a/b")])).is_ok());
        assert!(check(&head(link, &[("x-amz-acl", "public-read")])).is_err());
        assert!(check(&head(&format!("{link}%3Bx-amz-acl"), &[("x-amz-acl", "private")])).is_ok());
        let with_acl = format!("{link}&x-amz-acl=private");
        assert!(check(&head(&with_acl, &[("x-amz-acl", "private")])).is_ok());
        assert!(check(&head(&with_acl, &[("x-amz-acl", "public-read")])).is_err());
        let signed =
            |names: &str| format!("AWS4-HMAC-SHA256 Credential=a, SignedHeaders={names}, Signature=1");
        let authorization =
            "AWS4-HMAC-SHA256 Credential=a/20260101/US/s3/aws4_request, SignedHeaders=host, Signature=1";
        let refused = check(&head("/b/k", &[("authorization", authorization)])).unwrap_err();
        assert_eq!(refused.code().as_str(), "AuthorizationHeaderMalformed");
        for (names, is_good) in [("host;x-amz-date", true), ("host", false)] {
            let headers = [("authorization", &signed(names)[..]), ("x-amz-date", "1")];
            assert_eq!(check(&head("/b/k", &headers)).is_ok(), is_good, "{names}");
        }
    }

    /// Such a request could be replayed forever with a different body.
    #[test]
    fn version_2_header_signatures_are_rejected() {
        let refused =
            check(&head("/b/k", &[("authorization", "AWS CS1:c2ln"), ("date", "now")])).unwrap_err();
        assert_eq!(refused.code().as_str(), "InvalidRequest");
    }

    #[test]
    fn presigned_urls_expire_within_a_week() {
        let old = |seconds: u64| format!("Signature=1&Expires={}", NOW + seconds);
        for (query, is_good) in [
            ("X-Amz-Signature=1&X-Amz-Expires=604800", true),
            ("X-Amz-Signature=1&X-Amz-Expires=604801", false),
            ("X-Amz-Signature=1", false),
            (&old(604_800), true),
            (&old(604_801), false),
        ] {
            assert_eq!(check(&head(&format!("/?{query}"), &[])).is_ok(), is_good, "{query}");
        }
    }
}
