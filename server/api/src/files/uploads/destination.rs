//! Upload metadata: the destination and its preconditions. Pure.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::{HeaderMap, HeaderName, HeaderValue, header};
use proto::objects::Fields;

use crate::problem::{Problem, Result};

/// The header that carries a new upload's metadata.
pub const METADATA: HeaderName = HeaderName::from_static("upload-metadata");
/// The headers needed at completion.
const SAVED_HEADERS: [HeaderName; 3] = [METADATA, header::IF_MATCH, header::IF_NONE_MATCH];

/// An upload's destination and attributes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Destination {
    /// Namespace id; defaults to the caller's home.
    pub ns: Option<String>,
    /// Absolute path.
    pub path: String,
    /// Modification time, in milliseconds since 1970.
    pub modified: Option<i64>,
    pub media_type: String,
}

/// Stores the headers needed at completion. Clients that cannot set headers can forbid overwriting in the
/// metadata.
pub fn save_headers(headers: &HeaderMap) -> Result<Fields> {
    let text = |name: &HeaderName| headers.get(name).and_then(|value| value.to_str().ok());
    let values =
        SAVED_HEADERS.into_iter().filter_map(|name| Some((name.to_string(), text(&name)?.to_owned())));
    let mut fields: Fields = values.collect();
    if metadata(headers)?.get("replace").is_some_and(|replace| replace == "false") {
        fields.insert(header::IF_NONE_MATCH.to_string(), "*".to_owned());
    }
    Ok(fields)
}

/// Rebuilds the stored headers.
pub fn restore_headers(fields: &Fields) -> HeaderMap {
    let saved = SAVED_HEADERS.into_iter().filter_map(|name| {
        let value = HeaderValue::from_bytes(fields.get(name.as_str())?.as_bytes()).ok()?;
        Some((name, value))
    });
    saved.collect()
}

/// The destination: `path`, or else the file name in the caller's home.
pub fn target(headers: &HeaderMap) -> Result<Destination> {
    let mut values = metadata(headers)?;
    let name = values.remove("filename").map(|name| format!("/{name}"));
    let path = values.remove("path").or(name);
    let modified = values.remove("modified").map(|time| time.parse());
    Ok(Destination {
        ns: values.remove("ns"),
        path: path.ok_or_else(|| Problem::invalid("Upload-Metadata has neither 'path' nor 'filename'"))?,
        modified: modified
            .transpose()
            .map_err(|_| Problem::invalid("'modified' must be a number of milliseconds"))?,
        media_type: values.remove("filetype").unwrap_or_default(),
    })
}

fn metadata(headers: &HeaderMap) -> Result<BTreeMap<String, String>> {
    let text = headers.get(METADATA).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let pairs = text.split(',').map(str::trim).filter(|pair| !pair.is_empty());
    let read = |pair: &str| {
        let (name, value) = pair.split_once(' ').unwrap_or((pair, ""));
        let value = STANDARD.decode(value.trim()).ok().and_then(|value| String::from_utf8(value).ok());
        let value =
            value.ok_or_else(|| Problem::invalid(format!("{name} in Upload-Metadata is not valid text")))?;
        Ok((name.to_owned(), value))
    };
    pairs.map(read).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(pairs: &[(&str, &str)]) -> HeaderMap {
        let values: Vec<_> =
            pairs.iter().map(|(name, value)| format!("{name} {}", STANDARD.encode(value))).collect();
        HeaderMap::from_iter([(METADATA, HeaderValue::from_bytes(values.join(",").as_bytes()).unwrap())])
    }

    #[test]
    fn metadata_selects_the_destination() {
        let path = |pairs: &[(&str, &str)]| target(&headers(pairs)).map(|target| target.path).ok();
        assert_eq!(path(&[("filename", "ä b.txt")]).as_deref(), Some("/ä b.txt"));
        assert_eq!(path(&[("filename", "x"), ("path", "/in/a")]).as_deref(), Some("/in/a"));
        assert_eq!(path(&[("filetype", "text/plain")]), None);
        assert_eq!(path(&[("path", "/a"), ("modified", "yesterday")]), None);
        let all =
            [("path", "/a"), ("ns", "7"), ("modified", "12"), ("filetype", "text/plain"), ("other", "")];
        let want = Destination {
            ns: Some("7".into()),
            path: "/a".into(),
            modified: Some(12),
            media_type: "text/plain".into(),
        };
        assert_eq!(target(&headers(&all)), Ok(want));
        assert!(target(&HeaderMap::from_iter([(METADATA, HeaderValue::from_static("path %"))])).is_err());
    }

    #[test]
    fn headers_needed_later_are_kept() {
        let mut values = headers(&[("path", "/a")]);
        values.insert(header::IF_MATCH, HeaderValue::from_static("\"x\""));
        values.insert(header::COOKIE, HeaderValue::from_static("secret"));
        let saved = save_headers(&values).unwrap();
        assert_eq!(saved.keys().collect::<Vec<_>>(), ["if-match", "upload-metadata"]);
        values.remove(header::COOKIE);
        assert_eq!(restore_headers(&saved), values);
        let saved = save_headers(&headers(&[("path", "/a"), ("replace", "false")])).unwrap();
        assert_eq!(restore_headers(&saved)[header::IF_NONE_MATCH], "*");
    }
}
