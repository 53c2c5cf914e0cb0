//! Keeps a large download from filling the page cache, so that its writes reuse the same pages (decision 0010).

use std::ops::Range;

use env::File;

use crate::limits::{DROP_BEHIND_LAG_SIZE, DROP_BEHIND_STEP_SIZE};

/// Evicts what lies far enough before the bytes just written to have reached the disk.
pub(super) fn drop_behind(file: &dyn File, written: Range<u64>) {
    if let Some(range) = behind(written) {
        file.uncache(range);
    }
}

/// The ranges overlap, because a page that is late or still dirty stays cached.
fn behind(written: Range<u64>) -> Option<Range<u64>> {
    let step = written.end / DROP_BEHIND_STEP_SIZE * DROP_BEHIND_STEP_SIZE;
    let end = step.checked_sub(DROP_BEHIND_LAG_SIZE).filter(|end| *end > 0 && step > written.start)?;
    Some(end.saturating_sub(4 * DROP_BEHIND_LAG_SIZE)..end)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_but_the_end_is_evicted_with_one_call_a_step() {
        let (piece, size) = (1_000_003, 1 << 30);
        let ranges = Vec::from_iter((0..size / piece).filter_map(|at| behind(at * piece..(at + 1) * piece)));
        assert_eq!(ranges[0], 0..DROP_BEHIND_STEP_SIZE);
        for pair in ranges.windows(2) {
            assert!(pair[1].start < pair[0].end && pair[1].end == pair[0].end + DROP_BEHIND_STEP_SIZE);
        }
        assert_eq!(ranges.last().unwrap().end, size - DROP_BEHIND_STEP_SIZE - DROP_BEHIND_LAG_SIZE);
    }
}
