//! Orders a node's photos and videos by date, from the columns of its indexes. Blocks.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use extract::Taken;
use proto::pictures::{IndexedFile, PictureRange, PictureTimeline, YearMonth};
use proto::search::{FileCategory, IndexProgress, SearchFilter};
use time::OffsetDateTime;
use types::{InodeId, NamespaceId, Result};

use crate::contents::{CONTENTS, DateColumn};
use crate::names::NAMES;
use crate::view::BucketView;

const CATEGORIES: [FileCategory; 2] = [FileCategory::Image, FileCategory::Video];
const DAY: i64 = 24 * 3600;

/// A range of the pictures in these views.
pub fn timeline(
    views: &[BucketView],
    range: PictureRange,
    progress: IndexProgress,
) -> Result<PictureTimeline<IndexedFile>> {
    let mut pictures = Vec::new();
    for view in views {
        add_pictures(&mut pictures, view, i64::from(range.utc_offset) * 60)?;
    }
    let mut days = BTreeMap::<i64, u32>::new();
    pictures.iter().for_each(|(time, _)| *days.entry(time.div_euclid(DAY)).or_default() += 1);
    let months = sum_months(days.into_iter().map(|(day, count)| (month_of(day), count)));
    Ok(PictureTimeline { months, pictures: cut(pictures, range), progress })
}

/// Adds up the counts of each month, newest first.
pub fn sum_months(counts: impl Iterator<Item = (YearMonth, u32)>) -> Vec<(YearMonth, u32)> {
    let mut months = BTreeMap::<_, u32>::new();
    counts.for_each(|(month, count)| *months.entry(month).or_default() += count);
    months.into_iter().rev().collect()
}

/// Sorts pictures, newest first, and keeps a range of them.
pub fn cut(mut pictures: Vec<(i64, IndexedFile)>, range: PictureRange) -> Vec<(i64, IndexedFile)> {
    let start = range.offset as usize;
    if start >= pictures.len() {
        return Vec::new();
    }
    pictures.select_nth_unstable_by_key(start, |picture| Reverse(*picture));
    let mut kept = pictures.split_off(start);
    if kept.len() > range.limit as usize {
        kept.select_nth_unstable_by_key(range.limit as usize, |picture| Reverse(*picture));
        kept.truncate(range.limit as usize);
    }
    kept.sort_unstable_by_key(|picture| Reverse(*picture));
    kept
}

fn month_of(day: i64) -> YearMonth {
    let date = OffsetDateTime::from_unix_timestamp(day * DAY).unwrap_or(OffsetDateTime::UNIX_EPOCH);
    YearMonth { year: date.year(), month: date.month().into() }
}

fn add_pictures(pictures: &mut Vec<(i64, IndexedFile)>, view: &BucketView, utc_offset: i64) -> Result<()> {
    let mut dates = Vec::new();
    view.for_each_content([CONTENTS.content, CONTENTS.taken], |[content, date]| {
        dates.extend(DateColumn(date).taken().map(|taken| (content, taken)));
    })?;
    dates.sort_unstable_by_key(|(content, _)| *content);
    let filter = SearchFilter { categories: CATEGORIES.into(), ..SearchFilter::default() };
    let columns = [NAMES.namespace, NAMES.inode, NAMES.content, NAMES.modified];
    view.for_each_file(&filter, columns, |[namespace, inode, content, modified]| {
        let found = dates.binary_search_by_key(&content, |(content, _)| *content).ok();
        let taken = found.map_or(Taken { seconds: (modified / 1000) as i64, is_utc: true }, |at| dates[at].1);
        let time = taken.seconds + if taken.is_utc { utc_offset } else { 0 };
        // A file without content is empty, or of a format that has no thumbnail.
        pictures.extend((content != 0).then_some((time, (NamespaceId(namespace), InodeId(inode)))));
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_survives_its_column() {
        for (seconds, is_utc) in [(0, false), (0, true), (-5_000_000_000, false), (7_000_000_000, true)] {
            let taken = Some(Taken { seconds, is_utc });
            assert_eq!(DateColumn::new(taken).taken(), taken);
        }
        assert_eq!(DateColumn::new(Some(Taken { seconds: i64::MIN, is_utc: true })), DateColumn::new(None));
        assert_eq!([DateColumn(0), DateColumn::new(None)].map(DateColumn::taken), [None, None]);
    }

    #[test]
    fn ranges_tile_the_timeline_even_if_dates_are_equal() {
        let all = Vec::from_iter((0..50).map(|n| (n as i64 * 7 % 5, (NamespaceId(n % 2), InodeId(n)))));
        let range = |offset, limit| cut(all.clone(), PictureRange { utc_offset: 0, offset, limit });
        let whole = range(0, 100);
        assert!(whole.len() == 50 && whole.is_sorted_by_key(|(time, _)| Reverse(*time)));
        assert_eq!(Vec::from_iter((0..9).flat_map(|page| range(page * 7, 7))), whole);
    }

    #[test]
    fn days_before_1970_have_their_month() {
        assert_eq!(
            [-1, 0].map(month_of),
            [(1969, 12), (1970, 1)].map(|(year, month)| YearMonth { year, month })
        );
    }
}
