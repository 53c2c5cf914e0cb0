//! Free space levels of the log's file system. A reserve is kept for commands that free space.

use crate::limits::{LOG_RESERVE_SHARE, LOG_RESERVE_SIZE_MAX};

/// The writes that the free space allows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Headroom {
    /// Only votes and other small, essential records.
    Votes,
    /// Also data and membership changes that free space. The reserve is in use.
    Freeing,
    /// All commands: the reserve is untouched.
    #[default]
    Everything,
}

impl Headroom {
    /// The level for the given free and total bytes.
    pub fn of(free: u64, total: u64) -> Self {
        let reserve = reserve(total);
        match free {
            free if free < reserve / 4 => Self::Votes,
            free if free < reserve => Self::Freeing,
            _ => Self::Everything,
        }
    }

    /// The bytes that can still be stored, once they are less than a tenth of the disk.
    pub fn scarce_room(free: u64, total: u64) -> Option<u64> {
        Some(free.saturating_sub(reserve(total))).filter(|room| *room < total / LOG_RESERVE_SHARE)
    }

    /// The size of ballast to hold; `None` to leave it as it is. Dropping it turns a disk that other writers have
    /// filled into one that allows freeing, but no more.
    pub fn ballast(free: u64, total: u64) -> Option<u64> {
        match Self::of(free, total) {
            Self::Votes => Some(0),
            _ => (free >= 2 * reserve(total)).then_some(reserve(total) / 2),
        }
    }
}

fn reserve(total: u64) -> u64 {
    (total / LOG_RESERVE_SHARE).min(LOG_RESERVE_SIZE_MAX)
}

#[cfg(test)]
mod tests {
    use types::limits::GIB;

    use super::*;

    #[test]
    fn room_is_scarce_in_the_last_tenth_above_the_reserve() {
        for (free, total, want) in [
            (200, 1000, None),
            (199, 1000, Some(99)),
            (50, 1000, Some(0)),
            (101 * GIB, 1000 * GIB, None),
            (GIB + LOG_RESERVE_SIZE_MAX, 1000 * GIB, Some(GIB)),
            (0, 0, None),
        ] {
            assert_eq!(Headroom::scarce_room(free, total), want, "{free} of {total}");
        }
    }

    #[test]
    fn dropping_the_ballast_allows_freeing_and_no_more() {
        for total in [GIB / 10, GIB, 1000 * GIB] {
            let ballast = Headroom::ballast(total, total).unwrap();
            for free in [0, reserve(total) / 4 - 1] {
                assert_eq!(Headroom::ballast(free, total), Some(0));
                assert_eq!(Headroom::of(free + ballast, total), Headroom::Freeing);
                assert_eq!(Headroom::ballast(free + ballast, total), None);
            }
        }
    }

    #[test]
    fn the_reserve_is_a_share_with_a_bound() {
        const MIB: u64 = 1 << 20;
        for (free, total, want) in [
            (100 * GIB, 1000 * GIB, Headroom::Everything),
            (256 * MIB, 1000 * GIB, Headroom::Everything),
            (256 * MIB - 1, 1000 * GIB, Headroom::Freeing),
            (64 * MIB, 1000 * GIB, Headroom::Freeing),
            (64 * MIB - 1, 1000 * GIB, Headroom::Votes),
            (10 * MIB, 100 * MIB, Headroom::Everything),
            (4 * MIB, 100 * MIB, Headroom::Freeing),
            (MIB, 100 * MIB, Headroom::Votes),
            (0, 0, Headroom::Everything),
        ] {
            assert_eq!(Headroom::of(free, total), want, "{free} of {total}");
        }
    }
}
