//! Times as people type them.

use std::time::Duration;

use clap::Args;
use time::{Date, Month, OffsetDateTime, Time};
use types::Millis;

/// A time in the past.
#[derive(Clone, Copy, Debug, Args)]
#[group(id = "moment", multiple = false)]
pub struct MomentArgs {
    /// How long ago, such as 90s, 30m, 2h, 1h30m, 3d or 1y
    #[arg(long, value_name = "AGE", value_parser = span)]
    pub ago: Option<Duration>,
    /// The time, such as 14:05, 'yesterday 9:30', '2026-03-01 14:05:30' or 2026-03-01T13:05:30Z; local without a zone
    #[arg(long, value_name = "TIME", value_parser = moment, visible_alias = "at")]
    pub to: Option<Moment>,
}

impl MomentArgs {
    /// The time, if one was given.
    pub fn time(&self, now: Millis) -> Option<Millis> {
        self.ago.map(Moment::Ago).or(self.to).map(|moment| moment.time(now, env::process::zone_offset))
    }
}

/// The value of `--to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    /// This long before now.
    Ago(Duration),
    /// A Unix time.
    Unix(Millis),
    /// A time of day, with its offset from UTC in seconds unless it is local.
    Clock(Day, Time, Option<i32>),
}

/// The day of a [`Moment`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Day {
    /// A day of the calendar, in the same zone as the time.
    On(Date),
    /// This many days before today.
    Before(u8),
    /// Today, or yesterday if the time is still to come.
    Latest,
}

impl Moment {
    fn time(self, now: Millis, local_offset: fn(i64) -> i32) -> Millis {
        let (day, time, zone) = match self {
            Self::Ago(ago) => return Millis(now.0.saturating_sub(ago.as_millis() as u64)),
            Self::Unix(time) => return time,
            Self::Clock(day, time, zone) => (day, time, zone),
        };
        let (offset, seconds) =
            (|at| i64::from(zone.unwrap_or_else(|| local_offset(at))), (now.0 / 1000) as i64);
        let today = OffsetDateTime::from_unix_timestamp(seconds + offset(seconds))
            .map_or(Date::MIN, OffsetDateTime::date);
        let on = |date: Date| {
            let naive = date.with_time(time).assume_utc().unix_timestamp();
            // Of an hour that repeats when the clocks go back, the first is the safe one to return to.
            let candidates = [naive - 86_400, naive + 86_400].map(|near| naive - offset(near));
            let exact = candidates.into_iter().filter(|at| at + offset(*at) == naive).min();
            let at = exact.unwrap_or(candidates[0].min(candidates[1]));
            Millis(u64::try_from(at).unwrap_or(0) * 1000 + u64::from(time.millisecond()))
        };
        let before = |days: u8| on(today.saturating_sub(time::Duration::days(days.into())));
        match day {
            Day::On(date) => on(date),
            Day::Before(days) => before(days),
            Day::Latest => before((before(0) > now).into()),
        }
    }
}

/// Parses a length of time: numbers with units, such as `2h`, `1h30m` or `3 days`.
pub fn span(text: &str) -> Result<Duration, String> {
    let bad = || "it must be a number and one of s m h d w y, such as 2h, at most 100y".to_owned();
    if text.ends_with('M') {
        return Err("write m for minutes; for months, count days, such as 30d".to_owned());
    }
    let text = text.to_lowercase().replace(' ', "");
    let (mut rest, mut seconds) = (text.as_str(), 0.0);
    loop {
        let (number, after) =
            rest.split_at(rest.find(|c: char| !c.is_ascii_digit() && c != '.').ok_or_else(bad)?);
        let (unit, after) = after.split_at(after.find(|c: char| c.is_ascii_digit()).unwrap_or(after.len()));
        let unit = match unit {
            "s" | "sec" | "secs" | "second" | "seconds" => 1,
            "m" | "min" | "mins" | "minute" | "minutes" => 60,
            "h" | "hr" | "hrs" | "hour" | "hours" => 3600,
            "d" | "day" | "days" => 86_400,
            "w" | "week" | "weeks" => 7 * 86_400,
            "y" | "year" | "years" => 365 * 86_400,
            _ => return Err(bad()),
        };
        (rest, seconds) = (after, seconds + number.parse::<f64>().map_err(|_| bad())? * f64::from(unit));
        if rest.is_empty() {
            return (seconds <= 100.0 * 365.0 * 86_400.0)
                .then(|| Duration::from_secs_f64(seconds))
                .ok_or_else(bad);
        }
    }
}

fn moment(text: &str) -> Result<Moment, String> {
    let advice = "write it as 14:05, '2026-03-01 14:05:30', or with a zone as 2026-03-01T14:05:30+01:00";
    read_moment(text.trim().to_lowercase().as_str()).ok_or_else(|| advice.to_owned())
}

fn read_moment(text: &str) -> Option<Moment> {
    if let Some(ago) = text.strip_suffix("ago") {
        return span(ago).ok().map(Moment::Ago);
    }
    if let Some(unix) = unix_time(text.strip_prefix('@').unwrap_or(text)) {
        return Some(Moment::Unix(unix));
    }
    let named = [("today", 0), ("yesterday", 1)]
        .into_iter()
        .find_map(|(word, days)| Some((Day::Before(days), text.strip_prefix(word)?)));
    let (first, rest) = text.split_at(text.find([' ', 't', '_', ',']).unwrap_or(text.len()));
    let (day, rest) = named.or_else(|| Some((Day::On(date(first)?), rest))).unwrap_or((Day::Latest, text));
    let rest = rest.trim_start_matches([' ', 't', '_', ',']).replace(' ', "");
    let (clock, rest) =
        rest.split_at(rest.find(|c: char| !c.is_ascii_digit() && !":.,".contains(c)).unwrap_or(rest.len()));
    let half = [("am", 0), ("pm", 12)]
        .into_iter()
        .find_map(|(word, hours)| Some((Some(hours), rest.strip_prefix(word)?)));
    let (half, zone) = half.unwrap_or((None, rest));
    let time =
        if clock.is_empty() && day != Day::Latest { Time::MIDNIGHT } else { time_of_day(clock, half)? };
    Some(Moment::Clock(day, time, if zone.is_empty() { None } else { Some(zone_offset(zone)?) }))
}

/// Seconds, perhaps with a fraction, or milliseconds.
fn unix_time(text: &str) -> Option<Millis> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    match (whole.len(), number::<u64>(whole)?) {
        (10, seconds) => Some(Millis(seconds * 1000 + u64::from(millis(fraction)?))),
        (13, ms) if fraction.is_empty() => Some(Millis(ms)),
        _ => None,
    }
}

/// With the year last, only dots tell the order of day and month.
fn date(text: &str) -> Option<Date> {
    let (year, month, day) = match Vec::from_iter(text.split(['-', '/', '.']))[..] {
        [year, month, day] if year.len() == 4 => (year, month, day),
        [day, month, year] if year.len() == 4 && !text.contains(['-', '/']) => (year, month, day),
        _ => return None,
    };
    Date::from_calendar_date(number(year)?, Month::try_from(number::<u8>(month)?).ok()?, number(day)?).ok()
}

fn time_of_day(text: &str, half: Option<u8>) -> Option<Time> {
    let (text, fraction) = text.split_once(['.', ',']).unwrap_or((text, ""));
    let (hour, minute, second) = match text.split(':').map(number).collect::<Option<Vec<u8>>>()?[..] {
        [hour] if half.is_some() && fraction.is_empty() => (hour, 0, 0),
        [hour, minute] if fraction.is_empty() => (hour, minute, 0),
        [hour, minute, second] => (hour, minute, second),
        _ => return None,
    };
    let hour = half.map_or(Some(hour), |half| (1..=12).contains(&hour).then_some(hour % 12 + half))?;
    Time::from_hms_milli(hour, minute, second, millis(fraction)?).ok()
}

/// Abbreviations other than UTC and GMT stand for several zones.
fn zone_offset(text: &str) -> Option<i32> {
    let text = ["z", "utc", "gmt"].into_iter().find_map(|name| text.strip_prefix(name)).unwrap_or(text);
    let Some((sign, rest)) = text.split_at_checked(1) else { return text.is_empty().then_some(0) };
    let (hours, minutes) =
        rest.split_once(':').or(rest.split_at_checked(2).filter(|_| rest.len() == 4)).unwrap_or((rest, "0"));
    let (hours, minutes) = (
        number::<u8>(hours).filter(|hours| *hours <= 14)?,
        number::<u8>(minutes).filter(|minutes| *minutes < 60)?,
    );
    let seconds = i32::from(hours) * 3600 + i32::from(minutes) * 60;
    [("+", seconds), ("-", -seconds)]
        .into_iter()
        .find(|(known, _)| *known == sign)
        .map(|(_, seconds)| seconds)
}

fn millis(fraction: &str) -> Option<u16> {
    fraction.bytes().all(|byte| byte.is_ascii_digit()).then(|| number(&format!("{fraction:0<3}")[..3]))?
}

fn number<T: std::str::FromStr>(text: &str) -> Option<T> {
    text.bytes().all(|byte| byte.is_ascii_digit()).then(|| text.parse().ok())?
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// 2026-10-25 10:00 UTC, hours after the clocks went back in Berlin.
    const NOW: Millis = Millis(1_792_922_400_000);

    fn berlin(seconds: i64) -> i32 {
        if seconds < 1_792_890_000 { 7200 } else { 3600 }
    }

    fn seconds_ago(text: &str) -> Option<f64> {
        Some((NOW.0 as f64 - moment(text).ok()?.time(NOW, berlin).0 as f64) / 1000.0)
    }

    #[test]
    fn times_are_read_as_people_type_them() {
        let hour_ago = [
            "10:00",
            "10:00:00",
            "10am",
            "10:00 AM",
            "today 10:00",
            "2026-10-25 10:00",
            "2026-10-25T10:00:00",
            "25.10.2026 10:00",
            "2026/10/25, 10:00",
            "2026-10-25T09:00:00Z",
            "2026-10-25 09:00:00 UTC",
            "2026-10-25T04:00-05:00",
            "2026-10-25 14:30:00 +0530",
            "2026-10-25 11:00 GMT+2",
            "2026-10-25T09:00:00.000000+00:00",
            "1792918800",
            "@1792918800",
            "1792918800000",
            "1h ago",
            "60 minutes ago",
            " 9:00z ",
        ];
        hour_ago.into_iter().for_each(|text| assert_eq!(seconds_ago(text), Some(3600.0), "{text}"));
        for (text, hours) in
            [("2026-10-25", 12), ("yesterday", 36), ("yesterday 3pm", 21), ("15:00", 21), ("12am", 12)]
        {
            assert_eq!(seconds_ago(text), Some(f64::from(hours) * 3600.0), "{text}");
        }
        assert_eq!(seconds_ago("10:59:59.75"), Some(0.25));
        assert_eq!(seconds_ago("2026-10-25 02:30"), Some(9.5 * 3600.0), "the first of the two");
    }

    #[test]
    fn what_is_ambiguous_is_refused() {
        for text in [
            "",
            "10",
            "03/04/2026",
            "2026-02-30",
            "25:00",
            "13pm",
            "10:00 IST",
            "10:00+25",
            "2h",
            "10.30",
            "20261025",
        ] {
            assert_eq!(seconds_ago(text), None, "{text}");
        }
    }

    #[test]
    fn spans_add_up() {
        for (text, seconds) in
            [("90s", 90), ("1h30m", 5400), ("1.5h", 5400), ("400d", 34_560_000), ("2 Hours", 7200), ("0s", 0)]
        {
            assert_eq!(span(text), Ok(Duration::from_secs(seconds)), "{text}");
        }
        ["", "5", "h", "-1d", "101y", "1ö", "1h30", "1M"]
            .into_iter()
            .for_each(|text| assert!(span(text).is_err(), "{text}"));
    }

    proptest! {
        #[test]
        fn a_formatted_time_is_read_back(seconds in 0..4_000_000_000i64, quarters in -48..=56i32) {
            let zone = time::UtcOffset::from_whole_seconds(quarters * 900).unwrap();
            let time = OffsetDateTime::from_unix_timestamp(seconds).unwrap().to_offset(zone);
            let text = time.format(&time::format_description::well_known::Rfc3339).unwrap();
            prop_assert_eq!(moment(&text).unwrap().time(NOW, berlin), Millis(seconds as u64 * 1000));
        }

        #[test]
        fn any_text_is_read_or_refused(text in "[0-9:. TZ+apmé/@-]{0,30}") {
            crate::fuzz::moment(&text);
            prop_assert!(seconds_ago(&text).is_none_or(f64::is_finite));
        }
    }
}
