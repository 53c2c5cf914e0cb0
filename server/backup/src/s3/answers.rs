//! What the refusals and listings of the different stores mean. Pure.

use std::io;

use bytes::Bytes;
use http::Response;
use types::{Error, ErrorKind, Result, printable};

use super::xml::Elements;
use crate::store::Folder;
use crate::store::limits::REFUSAL_LENGTH_MAX;

/// Query parameters.
pub type Parameters = Vec<(&'static str, String)>;

/// Codes of status 400 that concern the key or the region, and so say nothing about what a store can do.
const ACCESS_CODES: [&str; 4] =
    ["ExpiredToken", "InvalidToken", "TokenRefreshRequired", "AuthorizationQueryParametersError"];

/// An answer other than success.
#[derive(Debug)]
pub struct StoreRefusal {
    pub error: Error,
    /// The store lacks the feature that the request uses.
    pub is_unsupported: bool,
}

impl StoreRefusal {
    /// Reads the answer of the store at `host`.
    pub fn new(host: &str, response: &Response<Bytes>) -> Self {
        let fields = Elements::of(response.body(), &["Error"]).unwrap_or_default();
        let (status, code) = (response.status().as_u16(), fields.text("Code").unwrap_or_default());
        // The other fields may repeat the request, with its session token.
        let text = match code.is_empty() {
            true => String::from_utf8_lossy(response.body()).into_owned(),
            false => format!("{code} {}", fields.text("Message").unwrap_or_default()),
        };
        let text = printable(String::from_iter(text.chars().take(REFUSAL_LENGTH_MAX)));
        let mut said = format!("{host} answers {}: {text}", response.status());
        let names_quota = ["quota", "storage cap"].iter().any(|word| text.to_lowercase().contains(word));
        if status == 507 || (names_quota && matches!(status, 400 | 403 | 409 | 413)) {
            let advice = format!(
                "the bucket is full: raise its quota, or let its noncurrent versions expire ({said})"
            );
            return Self {
                error: Error::from(io::Error::new(io::ErrorKind::StorageFull, advice))
                    .with_cause(types::ErrorCause::StoreIsFull),
                is_unsupported: false,
            };
        }
        let header = response.headers().get("x-amz-bucket-region").and_then(|value| value.to_str().ok());
        if (response.status().is_redirection() || code.starts_with("Authorization"))
            && let Some(region) = header.map(str::to_owned).or_else(|| fields.text("Region"))
        {
            said = format!("set AWS_REGION to the bucket's region, {} ({said})", printable(region));
        }
        let kind = match status {
            404 if !text.split(|c: char| !c.is_alphabetic()).any(|word| word == "NoSuchBucket") => {
                ErrorKind::NotFound
            }
            401 | 403 => ErrorKind::Denied,
            412 => ErrorKind::Exists,
            400 if matches!(code.as_str(), "RequestTimeout" | "IncompleteBody" | "BadDigest") => {
                ErrorKind::Unavailable
            }
            408 | 409 | 429 | 500 | 502.. => ErrorKind::Unavailable,
            _ => ErrorKind::Invalid,
        };
        let is_unsupported = kind == ErrorKind::Invalid
            && matches!(status, 400 | 405 | 501)
            && !ACCESS_CODES.contains(&code.as_str());
        Self { error: Error::new(kind, said), is_unsupported }
    }
}

/// Adds a page of the listing of `prefix`. Returns the parameters of the next page, which are empty after the last.
pub fn add_objects(found: &mut Folder, prefix: &str, document: &[u8]) -> Result<Parameters> {
    let page =
        Elements::of(document, &["ListBucketResult", "ListObjectsV2Output"]).ok_or_else(bad_listing)?;
    let mut last = None::<String>;
    let mut name = |key: Option<String>| -> Result<String> {
        let name = key.as_deref().and_then(|key| key.strip_prefix(prefix)).ok_or_else(bad_listing)?;
        let name = name.trim_end_matches('/').to_owned();
        last = last.take().max(key);
        Ok(name)
    };
    for folder in page.all("CommonPrefixes") {
        found.folders.push(name(folder.text("Prefix"))?);
    }
    for object in page.all("Contents") {
        found.objects.insert(name(object.text("Key"))?, object.number("Size"));
    }
    Ok(match page.text("NextContinuationToken") {
        Some(token) => vec![("continuation-token", token)],
        // The store knows only the first version of this request.
        None if page.is_true("IsTruncated") => {
            vec![("marker", page.text("NextMarker").or(last).ok_or_else(bad_listing)?)]
        }
        None => Vec::new(),
    })
}

/// A version of an object, other than a delete marker.
#[derive(Debug)]
pub struct ListedVersion {
    /// The query parameter that selects it.
    pub selector: (&'static str, String),
    /// Sorts by time.
    pub modified: Option<String>,
    pub size: u64,
    pub is_current: bool,
}

/// Like [`add_objects`], for the versions of one key. Google's are called generations.
pub fn add_versions(found: &mut Vec<ListedVersion>, key: &str, document: &[u8]) -> Result<Parameters> {
    let page = Elements::of(document, &["ListVersionsResult", "ListBucketResult"]).ok_or_else(bad_listing)?;
    for version in page.all("Version") {
        // Longer keys come last.
        if version.text("Key").as_deref() != Some(key) {
            return Ok(Vec::new());
        }
        let mut selectors = parameters(&version, &[("generation", "Generation"), ("versionId", "VersionId")]);
        found.push(ListedVersion {
            selector: selectors.pop().unwrap_or_else(|| ("versionId", "null".to_owned())),
            modified: version.text("LastModified"),
            size: version.number("Size").unwrap_or(0),
            is_current: version.is_true("IsLatest"),
        });
    }
    let markers = [
        ("key-marker", "NextKeyMarker"),
        ("version-id-marker", "NextVersionIdMarker"),
        ("marker", "NextMarker"),
        ("generation-marker", "NextGenerationMarker"),
    ];
    Ok(if page.is_true("IsTruncated") { parameters(&page, &markers) } else { Vec::new() })
}

/// Takes the value of each parameter from an element, if there is one.
fn parameters(elements: &Elements, sources: &[(&'static str, &str)]) -> Parameters {
    sources.iter().filter_map(|&(parameter, element)| Some((parameter, elements.text(element)?))).collect()
}

pub fn bad_listing() -> Error {
    Error::unavailable("cannot read the bucket listing: check that AWS_ENDPOINT_URL names an S3 service")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_are_told_apart() {
        for (status, code, text, kind, is_unsupported) in [
            (501u16, "NotImplemented", "", ErrorKind::Invalid, true),
            (400, "ExcessHeaderValues", "", ErrorKind::Invalid, true),
            (400, "ExpiredToken", "", ErrorKind::Invalid, false),
            (400, "RequestTimeout", "", ErrorKind::Unavailable, false),
            (404, "NoSuchKey", "", ErrorKind::NotFound, false),
            (404, "NoSuchBucket", "", ErrorKind::Invalid, false),
            (403, "AccessDenied", "not entitled", ErrorKind::Denied, false),
            (403, "AccessDenied", "Cannot upload files, storage cap exceeded.", ErrorKind::Busy, false),
            (400, "XMinioAdminBucketQuotaExceeded", "", ErrorKind::Busy, false),
            (507, "XMinioStorageFull", "", ErrorKind::Busy, false),
            (429, "SlowDown", "over the quota of requests", ErrorKind::Unavailable, false),
        ] {
            let body = format!("<Error><Code>{code}</Code><Message>{text}</Message></Error>");
            let found = StoreRefusal::new(
                "host",
                &Response::builder().status(status).body(Bytes::from(body)).unwrap(),
            );
            assert_eq!((found.error.kind(), found.is_unsupported), (kind, is_unsupported), "{code}");
        }
        let moved =
            Response::builder().status(301).header("x-amz-bucket-region", "eu-west-1").body(Bytes::new());
        assert!(StoreRefusal::new("host", &moved.unwrap()).error.message().contains("region, eu-west-1"));
    }

    #[test]
    fn listings_are_read_in_any_namespace_and_version() {
        let entries = "<Prefix/><Contents><Key>a&amp;b/x</Key><Size>3</Size></Contents>\
                       <CommonPrefixes><Prefix>a&amp;b/log/</Prefix></CommonPrefixes>";
        for (end, next) in [
            ("<IsTruncated>false</IsTruncated><NextContinuationToken></NextContinuationToken>", vec![]),
            (
                "<NextContinuationToken>t</NextContinuationToken>",
                vec![("continuation-token", "t".to_owned())],
            ),
            ("<IsTruncated>true</IsTruncated>", vec![("marker", "a&b/x".to_owned())]),
        ] {
            let page = format!(
                "<?xml version='1.0'?>\n<ListBucketResult xmlns='urn:any'>{entries}{end}</ListBucketResult>"
            );
            let mut found = Folder::default();
            assert_eq!(add_objects(&mut found, "a&b/", page.as_bytes()), Ok(next));
            assert_eq!(found.folders, ["log"]);
            assert_eq!(Vec::from_iter(found.objects), [("x".to_owned(), Some(3))]);
        }
    }

    #[test]
    fn no_other_page_passes_for_an_empty_listing() {
        for page in ["", "<html>sign in</html>", "<ListBucketResult><Contents>"] {
            assert_eq!(add_objects(&mut Folder::default(), "", page.as_bytes()), Err(bad_listing()));
        }
    }
}
