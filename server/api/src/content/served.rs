//! Range parsing, safe media types and download file names. Pure.

use std::fmt::Write as _;
use std::ops::Range;

use http::{HeaderMap, header};

/// The requested range of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Part {
    /// The whole file.
    Whole,
    /// A byte range.
    Range(Range<u64>),
    /// An unsatisfiable range.
    Unsatisfiable,
}

/// Parses `Range` and `If-Range`. Malformed or multiple ranges select the whole file.
pub fn requested_range(headers: &HeaderMap, tag: &str, size: u64) -> Part {
    let text = |name| headers.get(name).and_then(|value: &http::HeaderValue| value.to_str().ok());
    let is_same = text(header::IF_RANGE).is_none_or(|wanted| wanted == tag);
    let Some(range) = text(header::RANGE).filter(|_| is_same) else { return Part::Whole };
    let Ok(ranges) = http_range_header::parse_range_header(range) else { return Part::Whole };
    match ranges.validate(size) {
        Ok(ranges) => match &ranges[..] {
            [one] => Part::Range(*one.start()..one.end() + 1),
            _ => Part::Whole,
        },
        Err(http_range_header::RangeUnsatisfiableError::Unsatisfiable) => Part::Unsatisfiable,
        Err(_) => Part::Whole,
    }
}

/// Whether a header lists this ETag or `*`.
pub fn is_listed(headers: &HeaderMap, name: header::HeaderName, tag: &str) -> bool {
    let lines = headers.get_all(name).into_iter().filter_map(|line| line.to_str().ok());
    let mut tags = lines.flat_map(|line| line.split(',')).map(|tag| tag.trim().trim_start_matches("W/"));
    tags.any(|listed| listed == tag || listed == "*")
}

/// The media type for inline display; `None` forces a download, since markup could act as the viewer.
pub fn inline_media_type(media_type: &str) -> Option<&str> {
    let kind = media_type.split(';').next().unwrap_or_default().trim();
    match kind.split_once('/')? {
        ("image", "svg+xml") => None,
        ("image" | "video" | "audio", _) | ("application", "pdf") => Some(kind),
        ("text", _) | ("application", "json") => Some("text/plain; charset=utf-8"),
        _ => None,
    }
}

/// Builds the Content-Disposition value (RFC 6266).
pub fn disposition(name: &str, is_inline: bool) -> String {
    let plain: String = name
        .chars()
        .map(|c| if c.is_ascii_graphic() && !"\"\\%".contains(c) || c == ' ' { c } else { '_' })
        .collect();
    let mut encoded = String::new();
    for byte in name.bytes() {
        match byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            true => encoded.push(char::from(byte)),
            // Writing to a string cannot fail.
            false => drop(write!(encoded, "%{byte:02X}")),
        }
    }
    let mode = if is_inline { "inline" } else { "attachment" };
    format!("{mode}; filename=\"{plain}\"; filename*=UTF-8''{encoded}")
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    fn headers(pairs: &[(header::HeaderName, &str)]) -> HeaderMap {
        pairs.iter().map(|(name, value)| (name.clone(), HeaderValue::from_str(value).unwrap())).collect()
    }

    #[test]
    fn a_partial_response_matches_the_requested_range() {
        let part = |range, size| requested_range(&headers(&[(header::RANGE, range)]), "\"t\"", size);
        assert_eq!(part("bytes=0-4", 10), Part::Range(0..5));
        assert_eq!(part("bytes=7-", 10), Part::Range(7..10));
        assert_eq!(part("bytes=-3", 10), Part::Range(7..10));
        assert_eq!(part("bytes=5-99", 10), Part::Range(5..10));
        assert_eq!(part("bytes=10-", 10), Part::Unsatisfiable);
        assert_eq!(part("bytes=0-", 0), Part::Unsatisfiable);
        assert_eq!(part("bytes=0-1,4-5", 10), Part::Whole);
        assert_eq!(part("pages=1-2", 10), Part::Whole);
        let changed = headers(&[(header::RANGE, "bytes=5-"), (header::IF_RANGE, "\"old\"")]);
        assert_eq!(requested_range(&changed, "\"t\"", 10), Part::Whole);
    }

    #[test]
    fn etags_are_found_in_lists() {
        let listed = headers(&[(header::IF_NONE_MATCH, "\"a\", W/\"b\"")]);
        assert!(is_listed(&listed, header::IF_NONE_MATCH, "\"b\""));
        assert!(!is_listed(&listed, header::IF_NONE_MATCH, "\"c\""));
        assert!(is_listed(&headers(&[(header::IF_MATCH, "*")]), header::IF_MATCH, "\"c\""));
    }

    #[test]
    fn markup_is_never_shown() {
        for media_type in ["text/html", "text/html; charset=utf-8", "text/javascript", "application/json"] {
            assert_eq!(inline_media_type(media_type), Some("text/plain; charset=utf-8"), "{media_type}");
        }
        for media_type in ["image/svg+xml", "application/xhtml+xml", "application/zip", "", "x"] {
            assert_eq!(inline_media_type(media_type), None, "{media_type}");
        }
        assert_eq!(inline_media_type("image/jpeg"), Some("image/jpeg"));
    }

    #[test]
    fn names_survive_being_saved() {
        assert_eq!(disposition("a b.txt", true), "inline; filename=\"a b.txt\"; filename*=UTF-8''a%20b.txt");
        assert_eq!(
            disposition("ä\"\n", false),
            "attachment; filename=\"___\"; filename*=UTF-8''%C3%A4%22%0A"
        );
    }
}
