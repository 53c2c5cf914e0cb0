//! Selects the versions of a file that a policy expires.
//!
//! Time is divided into nested windows: autosave spans, hours, days and weeks. Each keeps its last version,
//! so a week's survivor is also the last of its day and hour. The result is therefore independent of when and
//! how often thinning runs: a finer window never drops a coarser window's survivor.

use proto::retention::Retention;
use types::limits::AUTOSAVE_SPAN;
use types::{Millis, VersionId};

use crate::limits::SESSION_PAUSE;

const SPAN: u64 = AUTOSAVE_SPAN.as_millis() as u64;
const HOUR: u64 = 3_600_000;
const DAY: u64 = 24 * HOUR;
const WEEK: u64 = 7 * DAY;

/// The version fields that a policy needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VersionSummary {
    /// Counted from 1, possibly with gaps.
    pub version: VersionId,
    /// The author's identity.
    pub author: String,
    /// Commit time, in policy time.
    pub time: Millis,
    /// Exempt from the policy.
    pub is_pinned: bool,
    /// Its commit time says nothing about when it was saved, so it stays for as long as the policy keeps any version.
    pub is_imported: bool,
}

/// Selects the expired versions from a file's versions, oldest first.
pub fn thin(versions: &[VersionSummary], policy: &Retention, now: Millis) -> Vec<VersionId> {
    let older_count = versions.len().saturating_sub(policy.newest_count.max(1) as usize);
    // Force times to be monotonic, in case a leader's clock was behind.
    let times = versions.iter().scan(0, |latest, saved| {
        *latest = saved.time.0.max(*latest);
        Some(*latest)
    });
    let times: Vec<u64> = times.collect();
    let is_expired = |at: &usize| {
        let (at, next) = (*at, *at + 1);
        match window_of(times[at], policy, now) {
            None => true,
            Some(_) if versions[at].is_imported => false,
            Some(window) if times[at] / window != times[next] / window => false,
            Some(SPAN) => versions[at].author == versions[next].author && !begins_session(&times, at),
            Some(_) => true,
        }
    };
    let older = (0..older_count).filter(|at| !versions[*at].is_pinned).filter(is_expired);
    older.map(|at| versions[at].version).collect()
}

/// Length of the window that keeps one version at this age; `None` if none is kept. A whole hour, day or week
/// moves to the next tier at once.
fn window_of(time: u64, policy: &Retention, now: Millis) -> Option<u64> {
    let steps = [
        (SPAN, HOUR, policy.every_ms),
        (HOUR, DAY, policy.hourly_ms),
        (DAY, WEEK, policy.daily_ms),
        (WEEK, WEEK, policy.weekly_ms),
    ];
    let is_young = |span: u64, age: u64| (time / span + 1).saturating_mul(span).saturating_add(age) > now.0;
    steps.into_iter().find(|(_, span, age)| is_young(*span, *age)).map(|(window, ..)| window)
}

/// True for the first version, and the first after a pause.
fn begins_session(times: &[u64], at: usize) -> bool {
    let window = |at: usize| times[at] / SPAN;
    at == 0 || window(at) - window(at - 1) >= SESSION_PAUSE.as_millis() as u64 / SPAN
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const MINUTE: u64 = 60_000;
    /// Midnight, and the beginning of a week.
    const START: u64 = 1000 * WEEK;

    fn saved(version: usize, author: &str, time: u64) -> VersionSummary {
        let (version, author) = (VersionId(version as u64 + 1), author.to_owned());
        VersionSummary { version, author, time: Millis(START + time), is_pinned: false, is_imported: false }
    }

    fn keep(versions: &[VersionSummary], policy: &Retention, now: u64) -> Vec<VersionSummary> {
        let gone = thin(versions, policy, Millis(START + now));
        versions.iter().filter(|saved| !gone.contains(&saved.version)).cloned().collect()
    }

    /// Checks which versions remain after `days`. Versions are `minute` or `minute+author`; `!` pins one.
    #[track_caller]
    fn check(versions: &str, days: u64, want: &str) {
        let policy = Retention { newest_count: 1, ..Retention::default() };
        let parse = |(at, text): (usize, &str)| {
            let (minute, author) = text.trim_end_matches('!').split_once('+').unwrap_or((text, "ann"));
            let minute: u64 = minute.trim_end_matches('!').parse().unwrap();
            VersionSummary { is_pinned: text.ends_with('!'), ..saved(at, author, minute * MINUTE) }
        };
        let all: Vec<VersionSummary> = versions.split(' ').enumerate().map(parse).collect();
        let left = keep(&all, &policy, days * DAY);
        let texts: Vec<&str> = versions.split(' ').collect();
        let left: Vec<&str> = left.iter().map(|saved| texts[saved.version.0 as usize - 1]).collect();
        assert_eq!(left.join(" "), want, "{versions} after {days} days");
    }

    #[test]
    fn an_imported_history_is_not_taken_for_autosaves() {
        let policy = Retention { newest_count: 1, weekly_ms: 50 * WEEK, ..Retention::default() };
        let all =
            Vec::from_iter((0..5).map(|at| VersionSummary { is_imported: true, ..saved(at, "ann", 0) }));
        assert_eq!([2 * DAY, 49 * WEEK, 99 * WEEK].map(|now| keep(&all, &policy, now).len()), [5, 5, 1]);
    }

    #[test]
    fn thinning_keeps_the_expected_versions() {
        // Autosaves: the last of three minutes, and the first of a session.
        check("0 1 2 3 4 5", 0, "0 2 5");
        check("0 1 2 39 40 41", 0, "0 2 39 41");
        check("0 1 2 21 22 23", 0, "0 2 23");
        check("0 1+bob 2", 0, "0 1+bob 2");
        check("0 1! 2", 0, "0 1! 2");
        // One per hour after a day, one per day after a week, one per week after 90 days, none after a year.
        check("0 10 50 70 100", 1, "0 10 50 70 100");
        check("0 10 50 70 100", 3, "50 100");
        check("0 10! 50 70 100", 3, "10! 50 100");
        check("0 100 1500 2900", 6, "0 100 1500 2900");
        check("0 100 1500 2900", 12, "100 1500 2900");
        check("0 1500 11000 22000", 120, "1500 11000 22000");
        check("0 1500 9000 22000", 120, "9000 22000");
        check("0 1500 11000 22000", 400, "22000");
        check("0", 4000, "0");
        // A clock that was wrong for a moment.
        check("0 9999999 10", 0, "0 9999999 10");
    }

    /// An hour of autosaves, whenever it begins.
    #[test]
    fn an_hour_of_autosaves_is_thirty_versions_at_most() {
        for offset in 0..200 {
            let versions: Vec<VersionSummary> =
                (0..120).map(|at| saved(at, "ann", offset * 1000 + at as u64 * 30_000)).collect();
            let left = keep(&versions, &Retention::default(), 2 * HOUR);
            assert!((20..=30).contains(&left.len()), "{} at {offset}", left.len());
            assert_eq!(left[left.len() - 10..], versions[110..], "the newest are all there");
        }
    }

    fn histories() -> impl Strategy<Value = Vec<VersionSummary>> {
        let pause = prop_oneof![0..100u64, 0..40 * MINUTE, 0..3 * HOUR, 0..10 * DAY, 0..100 * DAY];
        let save = (pause, 0..2u8, proptest::bool::weighted(0.05));
        proptest::collection::vec(save, 1..60).prop_map(|saves| {
            let mut time = 0;
            let saved = |(at, (pause, author, is_pinned)): (usize, (u64, u8, bool))| {
                time += pause;
                VersionSummary { is_pinned, ..saved(at, &author.to_string(), time) }
            };
            saves.into_iter().enumerate().map(saved).collect()
        })
    }

    proptest! {
        /// Thinning after every save and at random times gives the same result as thinning once.
        #[test]
        fn thinning_frequency_does_not_affect_the_result(
            versions in histories(),
            newest_count in 1..12u32,
            scan_times in proptest::collection::vec(0..500 * DAY, 0..20),
            end in 0..500 * DAY,
        ) {
            let policy = Retention { newest_count, ..Retention::default() };
            let last = versions.last().unwrap().time.0 - START;
            let end = last + end;
            let mut scan_times: Vec<u64> = scan_times.into_iter().filter(|time| *time < end).collect();
            scan_times.extend(versions.iter().map(|saved| saved.time.0 - START));
            scan_times.sort_unstable();
            let mut left: Vec<VersionSummary> = Vec::new();
            let mut seen = 0;
            for scan_time in scan_times.into_iter().chain([end, end]) {
                let here = versions[seen..].iter().take_while(|saved| saved.time.0 <= START + scan_time);
                let here: Vec<VersionSummary> = here.cloned().collect();
                seen += here.len();
                left.extend(here);
                left = keep(&left, &policy, scan_time);
            }
            prop_assert_eq!(&left, &keep(&versions, &policy, end));
            let newest = versions.len().saturating_sub(newest_count as usize);
            prop_assert!(versions[newest..].iter().all(|saved| left.contains(saved)));
            prop_assert!(versions.iter().filter(|saved| saved.is_pinned).all(|saved| left.contains(saved)));
        }
    }
}
