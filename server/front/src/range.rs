//! The `Range` header. As RFC 9110 allows, a malformed or multiple range selects the whole content.

use std::ops::Range;

use proto::buckets::Span;

/// Parses a range; `None` if it is malformed or multiple.
pub fn parse(text: &str) -> Option<Span> {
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

/// The bytes that a parsed range selects from content of this size; `None` if there are none.
pub fn resolve(span: Span, size: u64) -> Option<Range<u64>> {
    let range = match span {
        Span::Range(start, end) => start..end.min(size),
        Span::Last(count) => size.saturating_sub(count)..size,
        Span::Nothing | Span::Part(_) => return None,
    };
    (!range.is_empty()).then_some(range)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partial_response_matches_the_requested_range() {
        let part = |text, size| parse(text).map(|span| resolve(span, size));
        assert_eq!(part("bytes=0-4", 10), Some(Some(0..5)));
        assert_eq!(part("bytes=7-", 10), Some(Some(7..10)));
        assert_eq!(part("bytes=-3", 10), Some(Some(7..10)));
        assert_eq!(part("bytes=-30", 10), Some(Some(0..10)));
        assert_eq!(part("bytes=5-99", 10), Some(Some(5..10)));
        assert_eq!(part("bytes=10-", 10), Some(None));
        assert_eq!(part("bytes=-0", 10), Some(None));
        assert_eq!(part("bytes=0-", 0), Some(None));
        assert_eq!(part("bytes=0-1,4-5", 10), None);
        assert_eq!(part("pages=1-2", 10), None);
    }

    proptest::proptest! {
        #[test]
        fn a_range_lies_within_the_content(text in "bytes=[0-9]{0,21}-[0-9, -]{0,21}|.{0,20}", size: u64) {
            if let Some(range) = parse(&text).and_then(|span| resolve(span, size)) {
                assert!(range.start < range.end && range.end <= size);
            }
        }
    }
}
