//! Presigned URLs, which carry S3 headers as query parameters.
//!
//! Owns: which parameters are request headers, and which override response headers.

use http::{HeaderMap, HeaderName, HeaderValue, Uri, header};
use s3s::{S3Result, s3_error};

use super::body::is_checksum_of_nothing;

/// Parameters that belong to the signature.
const SIGNATURE: [&str; 12] = [
    "awsaccesskeyid",
    "expires",
    "signature",
    "x-amz-algorithm",
    "x-amz-content-sha256",
    "x-amz-credential",
    "x-amz-date",
    "x-amz-expires",
    "x-amz-security-token",
    "x-amz-signature",
    "x-amz-signedheaders",
    "x-amz-user-agent",
];

/// Standard headers that clients put in presigned URLs.
const PLAIN: [HeaderName; 10] = [
    header::CACHE_CONTROL,
    header::CONTENT_DISPOSITION,
    header::CONTENT_ENCODING,
    header::CONTENT_LANGUAGE,
    header::CONTENT_TYPE,
    HeaderName::from_static("content-md5"),
    header::IF_MATCH,
    header::IF_MODIFIED_SINCE,
    header::IF_NONE_MATCH,
    header::IF_UNMODIFIED_SINCE,
];

/// Parameters that override response headers.
const RESPONSE_OVERRIDES: [(&str, HeaderName); 6] = [
    ("response-cache-control", header::CACHE_CONTROL),
    ("response-content-disposition", header::CONTENT_DISPOSITION),
    ("response-content-encoding", header::CONTENT_ENCODING),
    ("response-content-language", header::CONTENT_LANGUAGE),
    ("response-content-type", header::CONTENT_TYPE),
    ("response-expires", header::EXPIRES),
];

/// Numeric parameters that clients may send empty.
const NUMBERS: [&str; 5] = ["max-buckets", "max-keys", "max-parts", "max-uploads", "part-number-marker"];

/// The signature version of a presigned URL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkVersion {
    /// Header parameters are signed as headers.
    Two,
    /// The query is signed as it is.
    Four,
}

/// The signature version; `None` if the URL is not presigned.
pub fn version(uri: &Uri) -> Option<LinkVersion> {
    let has = |wanted: &str| pairs(uri).any(|(name, _)| name == wanted);
    match (has("Signature"), has("X-Amz-Signature")) {
        (true, _) => Some(LinkVersion::Two),
        (false, true) => Some(LinkVersion::Four),
        (false, false) => None,
    }
}

/// The value of a query parameter.
pub fn text(uri: &Uri, wanted: &str) -> Option<String> {
    pairs(uri).find(|(name, _)| name == wanted).map(|(_, value)| value.into_owned())
}

fn pairs(uri: &Uri) -> form_urlencoded::Parse<'_> {
    form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes())
}

/// The headers in a presigned URL, skipping invalid values.
pub fn headers(uri: &Uri) -> HeaderMap {
    let found = pairs(uri).filter_map(|(name, value)| {
        let name = name.to_lowercase();
        let is_header = name.starts_with("x-amz-") || PLAIN.iter().any(|plain| plain.as_str() == name);
        let name = HeaderName::try_from(name)
            .ok()
            .filter(|name| is_header && !SIGNATURE.contains(&name.as_str()))?;
        Some((name, HeaderValue::from_bytes(value.as_bytes()).ok()?))
    });
    found.collect()
}

/// Removes the unsigned headers that a version 4 URL has in its query too. The library would refuse them, and
/// [`copy_headers`] puts them back.
pub fn remove_repeated_headers(uri: &Uri, from: &mut HeaderMap) {
    let signed = text(uri, "X-Amz-SignedHeaders").unwrap_or_default();
    for name in headers(uri).keys().filter(|name| !signed.split(';').any(|one| one == name.as_str())) {
        from.remove(name);
    }
}

/// Copies a presigned URL's headers into the request. Ignores the checksum of an empty body, which SDKs add
/// unasked before the body is known.
pub fn copy_headers(uri: &Uri, to: &mut HeaderMap) {
    for (name, value) in headers(uri).iter() {
        match is_checksum_of_nothing(name.as_str(), value.as_bytes()) {
            true => drop(to.remove(name)),
            false => drop(to.insert(name, value.clone())),
        }
    }
}

/// The response header overrides. Signed requests only: otherwise uploaded text could be served as a scripted
/// page on this host.
pub fn response_overrides(uri: &Uri, is_signed: bool) -> S3Result<HeaderMap> {
    let mut overrides = HeaderMap::new();
    for (name, value) in pairs(uri) {
        let Some((_, header)) = RESPONSE_OVERRIDES.iter().find(|(known, _)| *known == name) else { continue };
        if !is_signed {
            return Err(s3_error!(
                InvalidRequest,
                "Request specific response headers cannot be used for anonymous GET requests."
            ));
        }
        let value = HeaderValue::from_bytes(value.as_bytes());
        overrides.insert(
            header,
            value.map_err(|e| s3_error!(e, InvalidArgument, "{name} is not a valid header value"))?,
        );
    }
    Ok(overrides)
}

/// The URI without consumed parameters and empty numeric ones.
pub fn rest(uri: Uri) -> S3Result<Uri> {
    let Some(query) = uri.query() else { return Ok(uri) };
    let is_left = |part: &&str| {
        form_urlencoded::parse(part.as_bytes()).next().is_none_or(|(name, value)| {
            let is_read = SIGNATURE.contains(&&name.to_lowercase()[..])
                || RESPONSE_OVERRIDES.iter().any(|(known, _)| *known == name);
            let is_blank = value.is_empty() && NUMBERS.contains(&&name[..]);
            !is_read && !is_blank
        })
    };
    let left: Vec<&str> = query.split('&').filter(is_left).collect();
    let query = if left.is_empty() { String::new() } else { format!("?{}", left.join("&")) };
    let path = format!("{}{query}", uri.path());
    let mut parts = uri.into_parts();
    parts.path_and_query = Some(path.parse().map_err(|e| s3_error!(e, InvalidURI))?);
    Uri::from_parts(parts).map_err(|e| s3_error!(e, InvalidURI))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn uri(query: &str) -> Uri {
        format!("/b/k?{query}").parse().unwrap()
    }

    #[test]
    fn presigned_parameters_become_headers() {
        for (query, want) in [
            ("x-amz-meta-a=1%202&x-amz-acl=public-read", "x-amz-meta-a: 1 2, x-amz-acl: public-read"),
            ("X-Amz-Meta-A=%C3%BC&X-Amz-Copy-Source=b%2Fk", "x-amz-meta-a: ü, x-amz-copy-source: b/k"),
            ("If-None-Match=*&content-type=a%2Fb", "if-none-match: *, content-type: a/b"),
            ("X-Amz-Date=1&X-Amz-Content-Sha256=2&Expires=3&AWSAccessKeyId=4&uploadId=5&prefix=6", ""),
            ("x-amz-meta-a=%0A&x-amz-meta-b%20=1", ""),
        ] {
            let mut headers = HeaderMap::new();
            copy_headers(&uri(query), &mut headers);
            let text = |(name, value): (&HeaderName, &HeaderValue)| {
                format!("{name}: {}", String::from_utf8_lossy(value.as_bytes()))
            };
            assert_eq!(headers.iter().map(text).collect::<Vec<_>>().join(", "), want, "{query}");
        }
    }

    /// Clients put the checksum of an empty body in presigned upload URLs.
    #[test]
    fn a_presigned_checksum_of_nothing_is_ignored() {
        let mut headers = HeaderMap::from_iter([(header::IF_MATCH, HeaderValue::from_static("\"1\""))]);
        headers.insert("x-amz-checksum-crc32", HeaderValue::from_static("AAAAAA=="));
        copy_headers(
            &uri("x-amz-checksum-crc32=AAAAAA%3D%3D&x-amz-sdk-checksum-algorithm=CRC32&if-match=%222%22"),
            &mut headers,
        );
        assert_eq!(headers.get("x-amz-checksum-crc32"), None);
        assert_eq!(headers["x-amz-sdk-checksum-algorithm"], "CRC32");
        assert_eq!(headers["if-match"], "\"2\"", "the caller must not override a signed condition");
    }

    #[test]
    fn any_other_presigned_checksum_is_applied() {
        for (algorithm, of_nothing) in [
            ("crc32", "AAAAAA=="),
            ("crc32c", "AAAAAA=="),
            ("crc64nvme", "AAAAAAAAAAA="),
            ("sha1", "2jmj7l5rSw0yVb/vlWAYkK/YBwk="),
            ("sha256", "47DEQpj8HBSa%2B/TImW%2B5JCeuQeRkm5NMpJWZG3hSuFU="),
        ] {
            let name = format!("x-amz-checksum-{algorithm}");
            for (value, is_applied) in
                [(of_nothing.to_owned(), false), (format!("B{}", &of_nothing[1..]), true)]
            {
                let mut headers = HeaderMap::new();
                copy_headers(&uri(&format!("{name}={value}")), &mut headers);
                assert_eq!(headers.contains_key(name.as_str()), is_applied, "{name}={value}");
            }
        }
    }

    #[test]
    fn the_signer_of_a_link_sets_its_response_headers() {
        let requested =
            uri("response-content-type=text%2Fhtml&response-expires=0&response-content-disposition=%C3%BC");
        let overrides = response_overrides(&requested, true).unwrap();
        assert_eq!(overrides["content-type"], "text/html");
        assert_eq!(overrides["expires"], "0");
        assert_eq!(overrides["content-disposition"].as_bytes(), "ü".as_bytes());
        assert_eq!(response_overrides(&requested, false).unwrap_err().code().as_str(), "InvalidRequest");
        assert!(response_overrides(&uri("x-id=GetObject"), false).unwrap().is_empty());
        assert!(response_overrides(&uri("response-content-type=%0A"), true).is_err());
    }

    #[test]
    fn consumed_query_parameters_are_not_read_again() {
        for (query, want) in [
            ("X-Amz-Signature=1&X-Amz-Date=2&versionId=3&response-expires=0", "/b/k?versionId=3"),
            ("AWSAccessKeyId=1&Signature=2&Expires=3", "/b/k"),
            ("uploadId=1&part-number-marker=&max-parts=2", "/b/k?uploadId=1&max-parts=2"),
            ("prefix=&key-marker=a%2Bb&x", "/b/k?prefix=&key-marker=a%2Bb&x"),
        ] {
            assert_eq!(rest(uri(query)).unwrap(), want, "{query}");
        }
        assert_eq!(rest("http://h:1/b/k?Expires=1&acl".parse().unwrap()).unwrap(), "http://h:1/b/k?acl");
    }

    #[test]
    fn the_signature_version_is_read_from_the_url() {
        for (query, want) in [
            ("Signature=1", Some(LinkVersion::Two)),
            ("X-Amz-Signature=1", Some(LinkVersion::Four)),
            ("signature=1", None),
        ] {
            assert_eq!(version(&uri(query)), want, "{query}");
        }
    }
}
