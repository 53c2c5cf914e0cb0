//! The keys of an overlay. Most are short, so they live in the nodes of its tree and compare as two integers.

use std::cmp::Ordering;
use std::ops::Deref;

/// Maximum length of a key that needs no allocation.
const INLINE_SIZE: usize = 32;

/// A byte string, ordered like one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SmallKey {
    /// The bytes, padded with zeros, and their length.
    Inline([u8; INLINE_SIZE], u8),
    Heap(Box<[u8]>),
}

impl SmallKey {
    pub fn new(key: &[u8]) -> Self {
        let mut bytes = [0; INLINE_SIZE];
        let Some(start) = bytes.get_mut(..key.len()) else { return Self::Heap(key.into()) };
        start.copy_from_slice(key);
        Self::Inline(bytes, key.len() as u8)
    }
}

impl Deref for SmallKey {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        match self {
            Self::Inline(bytes, size) => &bytes[..usize::from(*size)],
            Self::Heap(bytes) => bytes,
        }
    }
}

impl Ord for SmallKey {
    #[inline(always)]
    fn cmp(&self, other: &Self) -> Ordering {
        let (Self::Inline(a, a_size), Self::Inline(b, b_size)) = (self, other) else {
            return self[..].cmp(&other[..]);
        };
        let half = |bytes: &[u8; INLINE_SIZE], index: usize| u128::from_be_bytes(bytes.as_chunks().0[index]);
        half(a, 0).cmp(&half(b, 0)).then_with(|| (half(a, 1), a_size).cmp(&(half(b, 1), b_size)))
    }
}

impl PartialOrd for SmallKey {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// Endings of zeros and ones after a common prefix, where padding could be mistaken for content.
        #[test]
        fn keys_are_ordered_like_their_bytes(
            prefix in prop::collection::vec(any::<u8>(), 0..36),
            ends in prop::array::uniform2(prop::collection::vec(0..2_u8, 0..5)),
        ) {
            let [a, b] = ends.map(|end| [prefix.clone(), end].concat());
            prop_assert_eq!(SmallKey::new(&a).cmp(&SmallKey::new(&b)), a.cmp(&b));
            prop_assert_eq!(&SmallKey::new(&a)[..], &a[..]);
        }
    }
}
