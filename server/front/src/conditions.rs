//! Conditional requests (RFC 9110, section 13).

use http::HeaderMap;
use proto::buckets::Span;
use types::Millis;

use crate::{date, range};

/// A request's preconditions and range.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Conditions {
    /// The range; `None` for the whole content. It applies only if [`Self::if_range_matches`].
    pub range: Option<Span>,
    /// An ETag or a date.
    if_range: Option<String>,
    matches: Option<Tags>,
    none_matches: Option<Tags>,
    modified_since: Option<Millis>,
    unmodified_since: Option<Millis>,
}

/// What identifies the current content.
#[derive(Clone, Copy, Debug)]
pub struct Validators<'a> {
    /// Without quotation marks.
    pub etag: &'a str,
    /// `None` if responses have no `Last-Modified`. Conditions on dates are then ignored.
    pub modified: Option<Millis>,
}

/// The kind of condition that failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unmet {
    /// The content is not what the client expects: `If-Match` or `If-Unmodified-Since`.
    Changed,
    /// The content is what the client has or wants to keep: `If-None-Match` or `If-Modified-Since`.
    Unchanged,
}

/// A list of ETags to match.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Tags {
    Any,
    List(Vec<String>),
}

impl Conditions {
    /// The names of the headers.
    pub const HEADERS: [&str; 6] =
        ["if-match", "if-none-match", "if-modified-since", "if-unmodified-since", "range", "if-range"];

    /// Parses the headers. Malformed dates and ranges are ignored.
    pub fn of(headers: &HeaderMap) -> Self {
        Self::with_prefix(headers, "")
    }

    /// Parses the headers whose names follow a prefix.
    pub fn with_prefix(headers: &HeaderMap, prefix: &str) -> Self {
        let [matches, none_matches, since, until, range, if_range] = Self::HEADERS.map(|name| {
            let lines = match prefix {
                "" => headers.get_all(name),
                _ => headers.get_all(format!("{prefix}{name}")),
            };
            let lines = Vec::from_iter(lines.iter().map(|line| String::from_utf8_lossy(line.as_bytes())));
            (!lines.is_empty()).then(|| lines.join(",").trim().to_owned())
        });
        Self {
            range: range.and_then(|text| range::parse(&text)),
            if_range,
            matches: matches.map(|text| Tags::parse(&text)),
            none_matches: none_matches.map(|text| Tags::parse(&text)),
            modified_since: since.and_then(|text| date::parse(&text)),
            unmodified_since: until.and_then(|text| date::parse(&text)),
        }
    }

    /// Whether the range refers to the current content.
    pub fn if_range_matches(&self, current: Validators<'_>) -> bool {
        let Some(text) = &self.if_range else { return true };
        match date::parse(text) {
            Some(time) => current.modified.map(seconds) == Some(seconds(time)),
            // Weak ETags are not valid for ranges.
            None => !text.starts_with("W/") && text != "*" && Tags::parse(text).contains(current.etag),
        }
    }

    /// Evaluates the conditions of a read, ETags before dates. Like AWS, it ignores an empty list and an
    /// `If-Modified-Since` in the future.
    pub fn check_read(&self, current: Validators<'_>, now: Millis) -> Result<(), Unmet> {
        let lists = |tags: &Option<Tags>| {
            tags.as_ref().filter(|tags| !tags.is_empty()).map(|tags| tags.contains(current.etag))
        };
        let dates = |time: Option<Millis>| current.modified.map(seconds).zip(time.map(seconds));
        let is_older = || dates(self.unmodified_since).is_none_or(|(modified, until)| modified <= until);
        if !lists(&self.matches).unwrap_or_else(is_older) {
            return Err(Unmet::Changed);
        }
        // The content was dated by another node, whose clock may be ahead.
        let is_known =
            |(modified, since): (u64, u64)| (modified..=modified.max(seconds(now))).contains(&since);
        match lists(&self.none_matches).unwrap_or_else(|| dates(self.modified_since).is_some_and(is_known)) {
            true => Err(Unmet::Unchanged),
            false => Ok(()),
        }
    }

    /// Whether `If-None-Match` lists this ETag.
    pub fn is_cached(&self, etag: &str) -> bool {
        self.none_matches.as_ref().is_some_and(|tags| tags.contains(etag))
    }

    /// Evaluates the ETags of a write; `current` is `None` if nothing exists. An empty `If-Match` fails, since the
    /// client did not mean to overwrite blindly.
    pub fn check_write(&self, current: Option<&str>) -> Result<(), Unmet> {
        if current.is_some_and(|etag| self.is_cached(etag)) {
            return Err(Unmet::Unchanged);
        }
        match self.matches.as_ref().is_none_or(|tags| current.is_some_and(|etag| tags.contains(etag))) {
            true => Ok(()),
            false => Err(Unmet::Changed),
        }
    }

    /// The ETag or `*` of `If-Match` and of `If-None-Match`, for a store that compares them itself. `None` if either
    /// lists several.
    pub fn single_etags(&self) -> Option<[Option<String>; 2]> {
        let single = |tags: &Option<Tags>| match tags {
            None => Some(None),
            Some(Tags::Any) => Some(Some("*".to_owned())),
            Some(Tags::List(tags)) => (tags.len() <= 1).then(|| Some(tags.concat())),
        };
        Some([single(&self.matches)?, single(&self.none_matches)?])
    }
}

fn seconds(time: Millis) -> u64 {
    time.0 / 1000
}

impl Tags {
    /// Parses `*` or a comma-separated list of ETags, quoted or not.
    fn parse(text: &str) -> Self {
        if text == "*" {
            return Self::Any;
        }
        let (mut tags, mut rest) = (Vec::new(), text);
        while !rest.is_empty() {
            let plain = rest.strip_prefix("W/").unwrap_or(rest);
            let (tag, after) = match plain.strip_prefix('"') {
                Some(quoted) => quoted.split_once('"').unwrap_or((quoted, "")),
                None => plain.split_at(plain.find(',').unwrap_or(plain.len())),
            };
            tags.extend(Some(tag.trim().to_owned()).filter(|tag| !tag.is_empty()));
            rest = after.split_once(',').map_or("", |(_, rest)| rest.trim_start());
        }
        Self::List(tags)
    }

    fn is_empty(&self) -> bool {
        matches!(self, Self::List(tags) if tags.is_empty())
    }

    fn contains(&self, etag: &str) -> bool {
        match self {
            Self::Any => true,
            Self::List(tags) => tags.iter().any(|one| one == etag),
        }
    }
}

#[cfg(test)]
mod tests {
    use http::HeaderName;

    use super::*;

    const UNDATED: Validators<'_> = Validators { etag: "t", modified: None };

    fn conditions(pairs: &[(&'static str, &str)]) -> Conditions {
        let mut headers = HeaderMap::new();
        for (name, value) in pairs {
            headers.append(HeaderName::from_static(name), value.parse().unwrap());
        }
        Conditions::of(&headers)
    }

    #[test]
    fn etags_are_found_in_lists_of_several_lines() {
        let listed = conditions(&[("if-none-match", "\"a\", W/\"b\""), ("if-none-match", "\"c\"")]);
        assert_eq!(["a", "b", "c", "d"].map(|etag| listed.is_cached(etag)), [true, true, true, false]);
    }

    #[test]
    fn a_write_is_never_blind_if_it_has_a_condition() {
        for (name, text, current, want) in [
            ("if-none-match", "*", None, Ok(())),
            ("if-none-match", "*", Some("t"), Err(Unmet::Unchanged)),
            ("if-match", "*", Some("t"), Ok(())),
            ("if-match", "*", None, Err(Unmet::Changed)),
            ("if-match", "\"t\"", Some("t"), Ok(())),
            ("if-match", "\"x\"", Some("t"), Err(Unmet::Changed)),
            ("if-match", "\"\"", Some("t"), Err(Unmet::Changed)),
            ("if-match", "", Some("t"), Err(Unmet::Changed)),
        ] {
            assert_eq!(conditions(&[(name, text)]).check_write(current), want, "{name}: {text}");
        }
    }

    #[test]
    fn dates_say_nothing_about_undated_content() {
        let date = "Mon, 01 Jan 2001 01:01:01 GMT";
        let dated =
            conditions(&[("if-modified-since", date), ("if-unmodified-since", date), ("if-range", date)]);
        assert_eq!(dated.check_read(UNDATED, Millis(u64::MAX)), Ok(()));
        assert!(!dated.if_range_matches(UNDATED));
        assert!(!conditions(&[("if-range", "\"old\"")]).if_range_matches(UNDATED));
    }

    proptest::proptest! {
        #[test]
        fn a_listed_etag_is_found(before in r#"("[a-z,]{0,3}", ?|W/"[a-z]",){0,3}"#, after in ".{0,20}") {
            assert!(Tags::parse(&format!("{before}\"t\"{after}")).contains("t"));
        }
    }
}
