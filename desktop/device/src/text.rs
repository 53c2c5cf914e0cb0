//! Sizes and times as people read them.

use env::process::zone_offset;
use time::macros::format_description;
use time::{OffsetDateTime, UtcOffset};
use types::{Millis, Nanos};

/// Formats a size: `999 B`, `1.5 kB`, `20 MB`.
pub fn size(bytes: u64) -> String {
    const UNITS: [&str; 7] = ["B", "kB", "MB", "GB", "TB", "PB", "EB"];
    let mut unit = 0;
    let mut value = bytes as f64;
    // A value that rounds to 1000 moves to the next unit.
    while value >= 999.5 && unit + 1 < UNITS.len() {
        value /= 1000.0;
        unit += 1;
    }
    if unit == 0 || value >= 9.95 {
        format!("{value:.0} {}", UNITS[unit])
    } else {
        format!("{value:.1} {}", UNITS[unit])
    }
}

/// Formats a length of time: `90 s`, `3 min`, `5 h`.
pub fn span(seconds: u64) -> String {
    match seconds {
        0..120 => format!("{seconds} s"),
        120..7200 => format!("{} min", seconds / 60),
        _ => format!("{} h", seconds / 3600),
    }
}

/// Formats a timestamp in local time: `2026-11-22 19:39:12`.
pub fn time(at: Millis) -> String {
    let seconds = i64::try_from(at.0 / 1000).unwrap_or(i64::MAX);
    in_zone(seconds, zone_offset(seconds)).unwrap_or_else(|| at.to_string())
}

/// Formats a file timestamp, which may predate 1970.
pub fn file_time(at: Nanos) -> String {
    let seconds = at.0.div_euclid(NANOS_PER_SECOND);
    in_zone(seconds, zone_offset(seconds)).unwrap_or_else(|| at.0.to_string())
}

/// Formats a length of time in the largest unit that divides it.
pub fn length(ms: u64) -> String {
    let units = [(86_400_000, "day"), (3_600_000, "hour"), (60_000, "minute")];
    let (size, unit) =
        units.into_iter().find(|(size, _)| ms.is_multiple_of(*size)).unwrap_or((1000, "second"));
    types::counted(ms / size, unit)
}

/// Formats only the date, for approximate times.
pub fn day(at: Millis) -> String {
    let text = in_zone(i64::try_from(at.0 / 1000).unwrap_or(i64::MAX), 0);
    text.and_then(|text| Some(text.split_once(' ')?.0.to_owned())).unwrap_or_else(|| at.to_string())
}

const NANOS_PER_SECOND: i64 = 1_000_000_000;

/// Formats Unix seconds at a UTC offset; `None` if the year does not have four digits.
fn in_zone(seconds: i64, offset: i32) -> Option<String> {
    const FORMAT: &[time::format_description::BorrowedFormatItem<'_>] =
        format_description!("[year]-[month]-[day] [hour]:[minute]:[second]");
    let zone = UtcOffset::from_whole_seconds(offset).ok()?;
    let time = OffsetDateTime::from_unix_timestamp(seconds).ok()?.checked_to_offset(zone)?;
    time.format(FORMAT).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes() {
        for (bytes, want) in [
            (0, "0 B"),
            (999, "999 B"),
            (1000, "1.0 kB"),
            (1_549, "1.5 kB"),
            (9_940, "9.9 kB"),
            (9_960, "10 kB"),
            (999_499, "999 kB"),
            (999_500, "1.0 MB"),
            (1 << 30, "1.1 GB"),
            (u64::MAX, "18 EB"),
        ] {
            assert_eq!(size(bytes), want, "{bytes}");
        }
    }

    #[test]
    fn times_use_the_local_zone() {
        // Noon UTC in summer: in Tokyo, and in New York.
        let noon = 1_719_835_200;
        for (offset, want) in [(0, "12:00:00"), (9 * 3600, "21:00:00"), (-4 * 3600, "08:00:00")] {
            assert_eq!(in_zone(noon, offset), Some(format!("2024-07-01 {want}")));
        }
        assert_eq!(file_time(Nanos(-1_787_961_600_000_000_000)), "1913-05-06 00:00:00");
        assert_eq!(file_time(Nanos(-1)), "1969-12-31 23:59:59");
        assert_eq!(day(Millis(1_767_225_600_999)), "2026-01-01");
        assert_eq!(time(Millis(0)), "1970-01-01 00:00:00");
        assert_eq!(time(Millis(1_767_225_600_999)), "2026-01-01 00:00:00");
        assert_eq!(time(Millis(u64::MAX)), u64::MAX.to_string());
    }
}
