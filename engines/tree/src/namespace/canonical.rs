//! The canonical encoding of every table of a tree partition.

use types::FeatureLevel;

use super::{documents, locks, objects, people, protection, rewind, row, sharing};
use crate::failure::Halt;
use crate::moving::custody;

/// The canonical encoding of a row at this feature level.
pub fn canonical(key: &[u8], value: &[u8], level: FeatureLevel) -> Result<Vec<u8>, Halt> {
    let known = people::row::canonical_of(key, value, level);
    let known = known.or_else(|| objects::row::canonical_of(key, value, level));
    let known = known.or_else(|| sharing::row::canonical_of(key, value, level));
    let known = known.or_else(|| custody::canonical_of(key, value, level));
    let known = known.or_else(|| documents::row::canonical_of(key, value, level));
    let known = known.or_else(|| protection::canonical_of(key, value, level));
    let known = known.or_else(|| rewind::canonical_of(key, value, level));
    let known = known.or_else(|| locks::canonical_of(key, value, level));
    known.unwrap_or_else(|| row::canonical_of(key, value, level))
}
