//! Range and conditional headers, per RFC 9110: malformed ones are ignored and the whole object is returned.

use http::{HeaderMap, Method};
use proto::buckets::{ObjectEntry, ObjectOpened, Span};
use s3s::{S3Result, s3_error};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc2822;
use types::Millis;

/// Prefix of the copy source headers.
const SOURCE: &str = "x-amz-copy-source-";

/// A request's range and conditions. For a copy, they apply to the source.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReadConditions {
    /// The range; `None` for the whole object.
    pub range: Option<Span>,
    /// The If-Range validator: an ETag or a date.
    if_range: Option<String>,
    matches: Option<Tags>,
    none_matches: Option<Tags>,
    modified_since: Option<Millis>,
    unmodified_since: Option<Millis>,
}

/// A list of ETags to match.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Tags {
    Any,
    List(Vec<String>),
}

impl ReadConditions {
    /// Extracts these headers from a read or copy, since the library would reject malformed ones.
    pub fn take(method: &Method, headers: &mut HeaderMap) -> Self {
        let start = match [Method::GET, Method::HEAD].contains(method) {
            true => "",
            false => SOURCE,
        };
        let mut text = |name: &str| {
            let value = headers.remove(&format!("{start}{name}")[..])?;
            Some(String::from_utf8_lossy(value.as_bytes()).trim().to_owned())
        };
        let (matches, none_matches) = (text("if-match"), text("if-none-match"));
        let (since, until) = (text("if-modified-since"), text("if-unmodified-since"));
        let reads = start.is_empty();
        Self {
            range: reads.then(|| text("range")).flatten().and_then(|text| range(&text)),
            if_range: reads.then(|| text("if-range")).flatten(),
            matches: matches.and_then(|text| tags(&text)),
            none_matches: none_matches.and_then(|text| tags(&text)),
            modified_since: since.and_then(|text| http_date(&text)),
            unmodified_since: until.and_then(|text| http_date(&text)),
        }
    }

    /// Whether the If-Range validator matches this object.
    pub fn if_range_matches(&self, entry: &ObjectEntry) -> bool {
        let Some(text) = &self.if_range else { return true };
        match http_date(text) {
            Some(time) => time.0 / 1000 == entry.modified.0 / 1000,
            // Weak ETags are not valid for ranges.
            None => !text.starts_with("W/") && tags(text).is_some_and(|tags| tags.contains_tag(&entry.etag)),
        }
    }

    /// Evaluates the conditions, ETags before dates, per RFC 9110. Like AWS, it ignores an If-Modified-Since
    /// in the future.
    pub fn check(&self, opened: &ObjectOpened, now: Millis) -> S3Result<()> {
        let (tag, seconds) = (&opened.entry.etag, opened.entry.modified.0 / 1000);
        let precondition_fails = match (&self.matches, self.unmodified_since) {
            (Some(tags), _) => !tags.contains_tag(tag),
            (None, Some(time)) => seconds > time.0 / 1000,
            (None, None) => false,
        };
        if precondition_fails {
            return Err(s3_error!(PreconditionFailed));
        }
        let is_not_modified = match (&self.none_matches, self.modified_since) {
            (Some(tags), _) => tags.contains_tag(tag),
            // The object was dated by another node, whose clock may be ahead.
            (None, Some(time)) => (seconds..=seconds.max(now.0 / 1000)).contains(&(time.0 / 1000)),
            (None, None) => false,
        };
        if !is_not_modified {
            return Ok(());
        }
        // A 304 response still carries the validators.
        let mut error = s3_error!(NotModified);
        let tag = http::HeaderValue::from_str(&format!("\"{tag}\""));
        error.set_headers(tag.into_iter().map(|tag| (http::header::ETAG, tag)).collect());
        Err(error)
    }

    /// Evaluates the conditions on a copy source, where 304 does not apply.
    pub fn check_source(&self, opened: &ObjectOpened, now: Millis) -> S3Result<()> {
        self.check(opened, now).map_err(|_| s3_error!(PreconditionFailed))
    }
}

impl Tags {
    fn contains_tag(&self, tag: &str) -> bool {
        match self {
            Self::Any => true,
            Self::List(tags) => tags.iter().any(|one| one == tag),
        }
    }
}

/// Parses `*` or a comma-separated list of ETags, quoted or not.
fn tags(text: &str) -> Option<Tags> {
    if text == "*" {
        return Some(Tags::Any);
    }
    let (mut tags, mut rest) = (Vec::new(), text.trim());
    while !rest.is_empty() {
        let plain = rest.strip_prefix("W/").unwrap_or(rest);
        let (tag, after) = match plain.strip_prefix('"') {
            Some(quoted) => quoted.split_once('"').unwrap_or((quoted, "")),
            None => plain.split_at(plain.find(',').unwrap_or(plain.len())),
        };
        tags.extend(Some(tag.trim().to_owned()).filter(|tag| !tag.is_empty()));
        rest = after.split_once(',').map_or("", |(_, rest)| rest.trim_start());
    }
    (!tags.is_empty()).then_some(Tags::List(tags))
}

/// Parses a range; `None` if it is malformed or multiple.
fn range(text: &str) -> Option<Span> {
    let (unit, ranges) = text.split_once('=')?;
    let mut ranges = ranges.split(',').map(str::trim).filter(|range| !range.is_empty());
    let (range, others) = (ranges.next()?, ranges.next());
    let (first, last) = range.split_once('-').filter(|_| unit.trim().eq_ignore_ascii_case("bytes"))?;
    // An overflowing number lies past the end of any object.
    let number = |text: &str| {
        let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
        is_number.then(|| text.parse().unwrap_or(u64::MAX))
    };
    let span = match (first.trim(), last.trim()) {
        ("", last) => Span::Last(number(last)?),
        (first, "") => Span::Range(number(first)?, u64::MAX),
        (first, last) => {
            let (first, last) = (number(first)?, number(last)?);
            (first <= last).then(|| Span::Range(first, last.saturating_add(1)))?
        }
    };
    others.is_none().then_some(span)
}

/// Parses an HTTP date, also with a single-digit day.
fn http_date(text: &str) -> Option<Millis> {
    let time = OffsetDateTime::parse(text, &Rfc2822).ok()?;
    Some(Millis(u64::try_from(time.unix_timestamp()).ok()?.saturating_mul(1000)))
}

#[cfg(test)]
mod tests {
    use http::{HeaderName, HeaderValue};
    use proto::objects::{Fields, Lock};
    use types::{ObjectKey, Seq, VersionId};

    use super::*;

    /// Monday, 1 January 2001, 01:01:01.
    const MODIFIED: Millis = Millis(978_310_861_500);
    /// A minute later.
    const NOW: Millis = Millis(MODIFIED.0 + 60_000);

    fn wanted(headers: &[(&str, &str)]) -> ReadConditions {
        let header = |(name, value): &(&str, &str)| {
            (HeaderName::try_from(*name).unwrap(), HeaderValue::from_str(value).unwrap())
        };
        let mut headers: HeaderMap = headers.iter().map(header).collect();
        let wanted = ReadConditions::take(&Method::GET, &mut headers);
        assert!(headers.is_empty(), "the library sees none of them: {headers:?}");
        wanted
    }

    /// An object with the tag `t`.
    fn opened() -> ObjectOpened {
        let entry = ObjectEntry {
            key: ObjectKey::parse("k").unwrap(),
            version: VersionId(1),
            is_null: false,
            is_newest: true,
            is_marker: false,
            size: 10,
            modified: MODIFIED,
            etag: "t".to_owned(),
        };
        let (author, fields, lock, pieces) = (String::new(), Fields::new(), Lock::default(), Vec::new());
        ObjectOpened {
            seq: Seq(1),
            shown: None,
            entry,
            author,
            fields,
            lock,
            part_count: 0,
            range: (0, 10),
            pieces,
        }
    }

    #[test]
    fn a_malformed_range_selects_the_whole_object() {
        for (text, want) in [
            ("bytes=0-9", Some(Span::Range(0, 10))),
            ("bytes=5-", Some(Span::Range(5, u64::MAX))),
            ("bytes=-5", Some(Span::Last(5))),
            ("Bytes = 0 - 9", Some(Span::Range(0, 10))),
            ("bytes=0-9,", Some(Span::Range(0, 10))),
            ("bytes=0-99999999999999999999", Some(Span::Range(0, u64::MAX))),
            ("bytes=99999999999999999999-", Some(Span::Range(u64::MAX, u64::MAX))),
            ("bytes=0-9,20-29", None),
            ("bytes=0--1", None),
            ("bytes=5-2", None),
            ("bytes=abc", None),
            ("bytes=-", None),
            ("bytes=", None),
            ("bytes=+1-2", None),
            ("items=0-1", None),
            ("0-1", None),
            ("", None),
        ] {
            assert_eq!(wanted(&[("range", text)]).range, want, "{text}");
        }
    }

    #[test]
    fn if_range_must_match_the_object() {
        for (text, want) in [
            ("\"t\"", true),
            ("t", true),
            ("\"other\"", false),
            ("W/\"t\"", false),
            ("Mon, 01 Jan 2001 01:01:01 GMT", true),
            ("Mon, 01 Jan 2001 01:01:02 GMT", false),
            ("", false),
        ] {
            assert_eq!(wanted(&[("if-range", text)]).if_range_matches(&opened().entry), want, "{text}");
        }
        assert!(wanted(&[]).if_range_matches(&opened().entry));
    }

    #[test]
    fn conditions_are_evaluated_unless_malformed() {
        for (name, text, want) in [
            ("if-none-match", "\"t\"", "NotModified"),
            ("if-none-match", "\"x\", W/\"t\"", "NotModified"),
            ("if-none-match", "x,t", "NotModified"),
            ("if-none-match", "*", "NotModified"),
            ("if-none-match", "\"x\", \"y,t\"", ""),
            ("if-none-match", "", ""),
            ("if-match", "\"x\", \"t\"", ""),
            ("if-match", "t", ""),
            ("if-match", "*", ""),
            ("if-match", "\"x\"", "PreconditionFailed"),
            ("if-modified-since", "Mon, 1 Jan 2001 01:01:01 GMT", "NotModified"),
            ("if-modified-since", "Mon, 01 Jan 2001 01:01:00 GMT", ""),
            ("if-modified-since", "Mon, 01 Jan 2001 01:02:01 GMT", "NotModified"),
            ("if-modified-since", "Mon, 01 Jan 2001 01:02:02 GMT", ""),
            ("if-modified-since", "yesterday", ""),
            ("if-modified-since", "0", ""),
            ("if-unmodified-since", "Mon, 01 Jan 2001 01:01:00 GMT", "PreconditionFailed"),
            ("if-unmodified-since", "Mon, 1 Jan 2001 01:01:01 +0000", ""),
            ("if-unmodified-since", "-1", ""),
        ] {
            let found = wanted(&[(name, text)]).check(&opened(), NOW);
            assert_eq!(
                found.err().map_or(String::new(), |e| e.code().as_str().to_owned()),
                want,
                "{name}: {text}"
            );
        }
    }

    /// A copy has separate conditions for its source and destination.
    #[test]
    fn copy_conditions_apply_to_the_source() {
        let headers =
            [("x-amz-copy-source-if-match", "\"x\""), ("if-none-match", "*"), ("range", "bytes=0-1")];
        let mut headers: HeaderMap = headers
            .map(|(name, value)| (HeaderName::from_static(name), HeaderValue::from_static(value)))
            .into_iter()
            .collect();
        let wanted = ReadConditions::take(&Method::PUT, &mut headers);
        assert_eq!(wanted.check_source(&opened(), NOW).unwrap_err().code().as_str(), "PreconditionFailed");
        assert_eq!((wanted.range, headers.len()), (None, 2));
    }
}
