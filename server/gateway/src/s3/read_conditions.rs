//! The range and preconditions of an S3 read or copy.

use front::{Conditions, Unmet, Validators};
use http::{HeaderMap, Method};
use proto::buckets::{ObjectEntry, ObjectOpened, Span};
use s3s::{S3Result, s3_error};
use types::Millis;

/// Prefix of the copy source headers.
const SOURCE: &str = "x-amz-copy-source-";

/// A request's range and conditions. For a copy, they apply to the source.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReadConditions {
    /// The range; `None` for the whole object.
    pub range: Option<Span>,
    conditions: Conditions,
}

impl ReadConditions {
    /// Extracts these headers from a read or copy, since the library would reject malformed ones.
    pub fn take(method: &Method, headers: &mut HeaderMap) -> Self {
        let is_read = [Method::GET, Method::HEAD].contains(method);
        let prefix = if is_read { "" } else { SOURCE };
        let conditions = Conditions::with_prefix(headers, prefix);
        // The range of a copy has stricter rules of its own.
        for name in Conditions::HEADERS.into_iter().filter(|name| is_read || !name.ends_with("range")) {
            headers.remove(format!("{prefix}{name}"));
        }
        Self { range: conditions.range.filter(|_| is_read), conditions }
    }

    /// Whether the If-Range validator matches this object.
    pub fn if_range_matches(&self, entry: &ObjectEntry) -> bool {
        self.conditions.if_range_matches(validators(entry))
    }

    /// Evaluates the conditions of a read.
    pub fn check(&self, opened: &ObjectOpened, now: Millis) -> S3Result<()> {
        self.conditions.check_read(validators(&opened.entry), now).map_err(|unmet| match unmet {
            Unmet::Changed => s3_error!(PreconditionFailed),
            // A 304 response still carries the validators.
            Unmet::Unchanged => {
                let mut error = s3_error!(NotModified);
                let tag = http::HeaderValue::from_bytes(format!("\"{}\"", opened.entry.etag).as_bytes());
                error.set_headers(tag.into_iter().map(|tag| (http::header::ETAG, tag)).collect());
                error
            }
        })
    }

    /// Evaluates the conditions on a copy source, where 304 does not apply.
    pub fn check_source(&self, opened: &ObjectOpened, now: Millis) -> S3Result<()> {
        self.check(opened, now).map_err(|_| s3_error!(PreconditionFailed))
    }
}

fn validators(entry: &ObjectEntry) -> Validators<'_> {
    Validators { etag: &entry.etag, modified: Some(entry.modified) }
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
            (HeaderName::try_from(*name).unwrap(), HeaderValue::from_bytes(value.as_bytes()).unwrap())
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
