//! Object metadata: headers that are returned as uploaded, and the gateway's own fields.
//!
//! The cluster stores each as a field named after its header.

use client::Cipher;
use http::{HeaderMap, HeaderName, HeaderValue};
use proto::buckets::ObjectEntry;
use proto::objects::{Details, Fields, Lock};
use s3s::dto::{ChecksumType, Metadata};
use s3s::{S3Request, S3Result, s3_error};
use types::Millis;

use super::app_state::AppState;
use super::{acl, encryption, retention};

/// Prefix of user-defined metadata.
const USER_METADATA_PREFIX: &str = "x-amz-meta-";
/// How part checksums were combined.
pub const CHECKSUM_TYPE: &str = "x-amz-checksum-type";
/// The object's website redirect target.
pub const REDIRECT: &str = "x-amz-website-redirect-location";
/// Maximum size of user-defined metadata, as in S3.
const USER_METADATA_SIZE_MAX: usize = 2048;
/// The Expires header, which may hold arbitrary text.
const EXPIRES: &str = "expires";
/// Upload headers that are stored and returned with the object.
const STORED_HEADERS: [&str; 7] = [
    "cache-control",
    "content-disposition",
    "content-encoding",
    "content-language",
    "content-type",
    EXPIRES,
    REDIRECT,
];

/// Upload headers that the library would reject or reformat.
#[derive(Clone, Debug, Default)]
pub struct VerbatimHeaders(pub Fields);

/// Invalid UTF-8 is decoded as Latin-1, as browsers send it.
pub fn text_of(value: &HeaderValue) -> String {
    match std::str::from_utf8(value.as_bytes()) {
        Ok(text) => text.to_owned(),
        Err(_) => value.as_bytes().iter().copied().map(char::from).collect(),
    }
}

/// Whether an object keeps this header, and returns it.
pub fn is_stored(name: &str) -> bool {
    name.starts_with(USER_METADATA_PREFIX) || STORED_HEADERS.contains(&name)
}

/// Extracts the headers that are kept verbatim.
pub fn take_verbatim(headers: &mut HeaderMap) -> VerbatimHeaders {
    let mut verbatim = Fields::new();
    for name in STORED_HEADERS {
        let Some(value) = headers.get(name).filter(|value| name == EXPIRES || value.to_str().is_err()) else {
            continue;
        };
        let text = text_of(value);
        headers.remove(name);
        verbatim.extend((!text.is_empty()).then(|| (name.to_owned(), text)));
    }
    VerbatimHeaders(verbatim)
}

/// Collects the metadata headers of any kind of upload request.
macro_rules! details_of {
    ($request:expr) => {{
        let (input, verbatim) =
            (&$request.input, $request.extensions.get::<$crate::s3::metadata::VerbatimHeaders>());
        if input.storage_class.as_ref().is_some_and(|class| class.as_str() != "STANDARD") {
            return Err(s3_error!(InvalidStorageClass, "the only storage class is STANDARD"));
        }
        let headers = [
            ("cache-control", &input.cache_control),
            ("content-disposition", &input.content_disposition),
            ("content-encoding", &input.content_encoding),
            ("content-language", &input.content_language),
            ("content-type", &input.content_type),
            ($crate::s3::metadata::REDIRECT, &input.website_redirect_location),
        ];
        let headers = headers.map(|(name, value)| (name, value.as_deref()));
        let mut fields = $crate::s3::metadata::fields(&headers, input.metadata.as_ref())?;
        fields.extend(verbatim.cloned().unwrap_or_default().0);
        if let Some(tags) = &input.tagging {
            $crate::s3::tags::parse(tags)?;
            fields.insert($crate::s3::tags::TAGGING.to_owned(), tags.clone());
        }
        let lock = $crate::s3::retention::from_headers(
            input.object_lock_mode.as_ref().map(|mode| mode.as_str()),
            input.object_lock_retain_until_date.as_ref(),
            input.object_lock_legal_hold_status.as_ref().map(|status| status.as_str()),
        )?;
        $crate::s3::metadata::details(fields, lock)
    }};
}
pub(crate) use details_of;

/// Converts headers and user metadata to fields.
pub fn fields(headers: &[(&str, Option<&str>)], metadata: Option<&Metadata>) -> S3Result<Fields> {
    let mut fields = Fields::new();
    for (name, value) in headers {
        // Transfer encodings are not part of the object's metadata.
        let value = value.map(|value| match *name {
            "content-encoding" => {
                let kept = value.split(',').map(str::trim).filter(|part| *part != "aws-chunked");
                kept.collect::<Vec<_>>().join(", ")
            }
            _ => value.to_owned(),
        });
        if let Some(value) = value.filter(|value| !value.is_empty()) {
            fields.insert((*name).to_owned(), value);
        }
    }
    let user_fields = metadata.into_iter().flatten();
    let size: usize = user_fields.clone().map(|(name, value)| name.len() + value.len()).sum();
    if size > USER_METADATA_SIZE_MAX {
        return Err(s3_error!(MetadataTooLarge));
    }
    fields.extend(
        user_fields
            .map(|(name, value)| (format!("{USER_METADATA_PREFIX}{}", name.to_lowercase()), value.clone())),
    );
    Ok(fields)
}

/// Adds a new object's owner, ACL and default lock. Returns its additional encryption key, if any.
pub async fn prepare<T>(
    app: &AppState,
    request: &S3Request<T>,
    (bucket, key): (&str, &str),
    about: &mut Details,
) -> S3Result<Option<Cipher>> {
    let rules = app.rules_of(bucket).await?;
    app.admit_implied(request, &rules, (bucket, key)).await?;
    about.fields.extend(acl::for_new_object(app, request, &rules).await?);
    if about.lock.until == Millis(0) {
        let held = retention::bucket_default(&rules, app.sessions.config().env.clock.wall())?;
        about.lock = Lock { is_held: about.lock.is_held, ..held };
    }
    let (fields, cipher) = encryption::for_new_object(app, &request.headers, &rules)?;
    about.fields.extend(fields);
    Ok(cipher)
}

/// Metadata without an ETag, which is computed from the body.
pub fn details(fields: Fields, lock: Lock) -> Details {
    Details { etag: String::new(), fields, lock }
}

/// A stored header. The library rejects non-ASCII values, so [`verbatim_headers`] returns those.
pub fn header(fields: &Fields, name: &str) -> Option<String> {
    fields.get(name).filter(|value| value.is_ascii()).cloned()
}

/// The media type of an object that has none. A file that no S3 client wrote goes by its name, as in the other protocols.
pub fn default_type(entry: &ObjectEntry, part_count: u32) -> &'static str {
    let is_foreign = part_count == 0 && entry.etag.ends_with("-1");
    mime_guess::from_path(entry.key.as_str())
        .first_raw()
        .filter(|_| is_foreign)
        .unwrap_or("binary/octet-stream")
}

/// The checksum type; full-object unless recorded otherwise.
pub fn checksum_type(fields: &Fields) -> Option<ChecksumType> {
    let is_whole = fields.keys().any(|name| name.starts_with("x-amz-checksum-") && name != CHECKSUM_TYPE);
    let whole = || is_whole.then(|| ChecksumType::from_static(ChecksumType::FULL_OBJECT));
    header(fields, CHECKSUM_TYPE).map(ChecksumType::from).or_else(whole)
}

/// The user-defined metadata.
pub fn metadata(fields: &Fields) -> Option<Metadata> {
    let user_fields = fields.iter().filter(|(_, value)| value.is_ascii());
    let user_fields = user_fields.filter_map(|(name, value)| {
        Some((name.strip_prefix(USER_METADATA_PREFIX)?.to_owned(), value.clone()))
    });
    Some(user_fields.collect())
}

/// Headers returned verbatim, bypassing the library: non-ASCII values and possibly invalid dates.
pub fn verbatim_headers(fields: &Fields) -> impl Iterator<Item = (HeaderName, HeaderValue)> {
    let verbatim =
        fields.iter().filter(|(name, value)| is_stored(name) && (*name == EXPIRES || !value.is_ascii()));
    verbatim.filter_map(|(name, value)| {
        Some((HeaderName::try_from(name).ok()?, HeaderValue::from_bytes(value.as_bytes()).ok()?))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers_round_trip() {
        for (name, sent, want) in [
            (
                "content-disposition",
                "attachment; filename=\"Übersicht.pdf\"".as_bytes(),
                Some("attachment; filename=\"Übersicht.pdf\""),
            ),
            (
                "content-disposition",
                b"attachment; filename=\"\xdcbersicht.pdf\"",
                Some("attachment; filename=\"Übersicht.pdf\""),
            ),
            ("cache-control", "ä".as_bytes(), Some("ä")),
            ("expires", b"Fri, 1 Sep 2028 01:01:01 GMT", Some("Fri, 1 Sep 2028 01:01:01 GMT")),
            ("expires", b"5d", Some("5d")),
            ("expires", b"-1", Some("-1")),
            // The library reads these.
            ("content-type", b"a/b", None),
            ("x-amz-meta-a", "ä".as_bytes(), None),
        ] {
            let value = HeaderValue::from_bytes(sent).unwrap();
            let mut headers = HeaderMap::from_iter([(HeaderName::from_static(name), value)]);
            let VerbatimHeaders(verbatim) = take_verbatim(&mut headers);
            assert_eq!(
                (verbatim.get(name).map(|text| &text[..]), headers.is_empty()),
                (want, want.is_some()),
                "{name}"
            );
            let back: Vec<_> =
                verbatim_headers(&verbatim).map(|(_, value)| value.as_bytes().to_vec()).collect();
            assert_eq!(back, want.iter().map(|text| text.as_bytes().to_vec()).collect::<Vec<_>>());
        }
    }

    #[test]
    fn checksums_default_to_full_object() {
        let field = |name: &str, value: &str| (name.to_owned(), value.to_owned());
        let (sum, kind) = (field("x-amz-checksum-sha1", "x"), field(CHECKSUM_TYPE, "COMPOSITE"));
        let type_of = |fields: &[(String, String)]| checksum_type(&fields.iter().cloned().collect());
        assert_eq!(type_of(std::slice::from_ref(&sum)).unwrap().as_str(), "FULL_OBJECT");
        assert_eq!(type_of(&[sum, kind]).unwrap().as_str(), "COMPOSITE");
        assert!(type_of(&[field("content-type", "a/b")]).is_none());
    }
}
