//! HTTP dates (RFC 9110, section 5.6.7).

use std::time::Duration;

use time::OffsetDateTime;
use time::format_description::well_known::{Rfc2822, Rfc3339};
use types::Millis;

/// The end of the year 9999, the last that the format can express.
const SECONDS_MAX: u64 = 253_402_300_799;

/// Formats a time, rounded down to the second.
pub fn format(time: Millis) -> String {
    let time = OffsetDateTime::UNIX_EPOCH + Duration::from_secs(SECONDS_MAX.min(time.0 / 1000));
    httpdate::fmt_http_date(time.into())
}

/// Formats a time's day in UTC, such as `2030-12-31`.
pub fn format_day(time: Millis) -> String {
    (OffsetDateTime::UNIX_EPOCH + Duration::from_secs(SECONDS_MAX.min(time.0 / 1000))).date().to_string()
}

/// Parses a time such as `2030-12-31T12:00:00+01:00`, to the second.
pub fn parse_rfc3339(text: &str) -> Option<Millis> {
    Some(Millis(u64::try_from(OffsetDateTime::parse(text, &Rfc3339).ok()?.unix_timestamp()).ok()? * 1000))
}

/// Parses the three forms of the RFC, and the mail dates that some S3 clients send instead.
pub fn parse(text: &str) -> Option<Millis> {
    let strict = httpdate::parse_http_date(text).map(OffsetDateTime::from);
    let time = strict.or_else(|_| OffsetDateTime::parse(text, &Rfc2822)).ok()?;
    Some(Millis(u64::try_from(time.unix_timestamp()).ok()? * 1000))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_forms_are_read_and_one_is_written() {
        let time = Millis(784_111_777_000);
        assert_eq!(format(Millis(time.0 + 999)), "Sun, 06 Nov 1994 08:49:37 GMT");
        assert_eq!(format(Millis(u64::MAX)), "Fri, 31 Dec 9999 23:59:59 GMT");
        for text in [
            "Sun, 06 Nov 1994 08:49:37 GMT",
            "Sunday, 06-Nov-94 08:49:37 GMT",
            "Sun Nov  6 08:49:37 1994",
            "Sun, 6 Nov 1994 09:49:37 +0100",
        ] {
            assert_eq!(parse(text), Some(time), "{text}");
        }
        assert_eq!(["", "0", "yesterday", "Wed, 31 Dec 1969 23:59:59 GMT"].map(parse), [None; 4]);
    }
}
