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
        let reserve = (total / LOG_RESERVE_SHARE).min(LOG_RESERVE_SIZE_MAX);
        match free {
            free if free < reserve / 4 => Self::Votes,
            free if free < reserve => Self::Freeing,
            _ => Self::Everything,
        }
    }
}

#[cfg(test)]
mod tests {
    use types::limits::GIB;

    use super::*;

    #[test]
    fn the_reserve_is_a_share_with_a_bound() {
        const MIB: u64 = 1 << 20;
        for (free, total, want) in [
            (100 * GIB, 1000 * GIB, Headroom::Everything),
            (256 * MIB, 1000 * GIB, Headroom::Everything),
            (256 * MIB - 1, 1000 * GIB, Headroom::Freeing),
            (64 * MIB, 1000 * GIB, Headroom::Freeing),
            (64 * MIB - 1, 1000 * GIB, Headroom::Votes),
            (5 * MIB, 100 * MIB, Headroom::Everything),
            (4 * MIB, 100 * MIB, Headroom::Freeing),
            (MIB, 100 * MIB, Headroom::Votes),
            (0, 0, Headroom::Everything),
        ] {
            assert_eq!(Headroom::of(free, total), want, "{free} of {total}");
        }
    }
}
