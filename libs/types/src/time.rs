//! Wall-clock time. Durations between events on one machine use `env::time` instead.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Milliseconds since 1970-01-01 UTC.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Millis(pub u64);

impl Millis {
    /// This time plus `ms` milliseconds.
    #[must_use]
    pub fn plus(self, ms: u64) -> Self {
        Self(self.0.saturating_add(ms))
    }

    /// Milliseconds from `earlier` until this time; 0 if it is not later.
    pub fn since(self, earlier: Millis) -> u64 {
        self.0.saturating_sub(earlier.0)
    }
}

impl fmt::Display for Millis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Nanoseconds since 1970-01-01 UTC, signed, as file systems store them. Covers 1677 to 2262.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Nanos(pub i64);

impl Nanos {
    /// Whole milliseconds, rounded down; 0 for times before 1970.
    pub fn millis(self) -> Millis {
        Millis(u64::try_from(self.0 / NANOS_PER_MILLI).unwrap_or(0))
    }
}

impl From<Millis> for Nanos {
    /// Saturates at the latest representable time.
    fn from(time: Millis) -> Self {
        Self(i64::try_from(time.0).unwrap_or(i64::MAX).saturating_mul(NANOS_PER_MILLI))
    }
}

const NANOS_PER_MILLI: i64 = 1_000_000;

/// Converts days since 1970 to a Gregorian date. Years start in March, so the leap day comes last.
pub fn civil_date(days: i64) -> (i64, u16, u16) {
    let days = days + 719_468;
    let (era, day_of_era) = (days.div_euclid(146_097), days.rem_euclid(146_097));
    let year = (day_of_era - day_of_era / 1460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year + year / 4 - year / 100);
    let month = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * month + 2) / 5 + 1;
    let month = if month < 10 { month + 3 } else { month - 9 };
    (year + era * 400 + i64::from(month <= 2), month as u16, day as u16)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_conversions_saturate() {
        for (millis, nanos) in [(0, 0), (1_700_000_000_123, 1_700_000_000_123_000_000), (u64::MAX, i64::MAX)]
        {
            assert_eq!(Nanos::from(Millis(millis)), Nanos(nanos));
        }
        assert_eq!([Nanos(-1), Nanos(1_999_999)].map(Nanos::millis), [Millis(0), Millis(1)]);
    }
}
