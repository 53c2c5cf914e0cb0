//! Which regions hold a piece of content, as recorded in a receipt.

use serde::{Deserialize, Serialize};
use types::RegionId;

use crate::limits::REGION_COUNT_MAX;

/// How many regions hold a chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Copies {
    /// The writer's region.
    One = 1,
    /// The writer's region and another.
    Two = 2,
}

/// The regions that a receipt vouches for: a bit for each, and one that says whether every chunk is in two of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Coverage(pub(crate) u16);

impl Coverage {
    const TWO: u16 = 1 << REGION_COUNT_MAX;

    /// One copy in a region.
    pub fn of(region: RegionId) -> Self {
        Self(1 << region.0)
    }

    /// Adds another copy of the same chunk.
    pub fn with_copy(self, region: RegionId) -> Self {
        let added = self.0 | Self::of(region).0;
        if added == self.0 { self } else { Self(added | Self::TWO) }
    }

    /// The coverage of content that needs both parts.
    pub fn and(self, other: Self) -> Self {
        Self((self.0 | other.0) & !Self::TWO | self.0 & other.0 & Self::TWO)
    }

    /// The fewest copies of any chunk.
    pub fn copies(self) -> Copies {
        if self.0 & Self::TWO == 0 { Copies::One } else { Copies::Two }
    }

    /// The regions that hold those copies.
    pub fn regions(self) -> impl Iterator<Item = RegionId> {
        (0..REGION_COUNT_MAX).map(RegionId).filter(move |region| self.0 & Self::of(*region).0 != 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn content_is_as_safe_as_its_weakest_chunk() {
        let [a, b, c] = [0, 1, REGION_COUNT_MAX - 1].map(RegionId);
        let (ab, ac) = (Coverage::of(a).with_copy(b), Coverage::of(a).with_copy(c));
        assert_eq!(Coverage::of(a).with_copy(a).copies(), Copies::One);
        assert_eq!(Coverage::of(a).and(Coverage::of(b)).copies(), Copies::One);
        assert_eq!(ab.and(Coverage::of(c)).copies(), Copies::One);
        assert_eq!(ab.and(ac).copies(), Copies::Two);
        assert_eq!(Vec::from_iter(ab.and(ac).regions()), [a, b, c]);
    }
}
