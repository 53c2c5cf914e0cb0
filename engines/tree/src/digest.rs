//! Digests of partition state. Equal states have equal digests on every build, regardless of row compression
//! and row version (I-DET).

use std::fmt;
use std::ops::ControlFlow;

use kv::{Order, Read};
use types::Result;

use crate::failure::Halt;

/// The sum of the hashes of all rows, modulo 2^256: the same set gives the same value in any order.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Digest {
    low: u128,
    high: u128,
}

impl Digest {
    /// Adds a row, given its key (which includes the table) and its canonical value.
    pub fn add(&mut self, key: &[u8], canonical: &[u8]) {
        *self = self.plus(Self::from_bytes(&hash(key, canonical)));
    }

    /// Combines the digests of two disjoint row sets.
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        let (low, carry) = self.low.overflowing_add(other.low);
        Self { low, high: self.high.wrapping_add(other.high).wrapping_add(u128::from(carry)) }
    }

    /// Removes the digest of a subset of the rows.
    #[must_use]
    pub fn minus(self, other: Self) -> Self {
        let (low, borrow) = self.low.overflowing_sub(other.low);
        Self { low, high: self.high.wrapping_sub(other.high).wrapping_sub(u128::from(borrow)) }
    }

    /// Inverse of [`Digest::to_bytes`].
    pub fn from_bytes(bytes: &[u8; 32]) -> Self {
        let half = |at: usize| u128::from_le_bytes(bytes[at..at + 16].try_into().expect("half of 32 bytes"));
        Self { low: half(0), high: half(16) }
    }

    /// Little-endian.
    pub fn to_bytes(self) -> [u8; 32] {
        let mut bytes = [0; 32];
        bytes[..16].copy_from_slice(&self.low.to_le_bytes());
        bytes[16..].copy_from_slice(&self.high.to_le_bytes());
        bytes
    }
}

impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_bytes().iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

/// The hash of one row.
pub fn hash(key: &[u8], canonical: &[u8]) -> [u8; 32] {
    let mut hasher = blake3::Hasher::new();
    hasher.update(&(key.len() as u64).to_le_bytes()).update(key).update(canonical);
    *hasher.finalize().as_bytes()
}

/// The digest of all rows, each made canonical by `canonical`.
pub fn of_state(
    state: &dyn Read,
    canonical: impl Fn(&[u8], &[u8]) -> Result<Vec<u8>, Halt>,
) -> Result<Digest, Halt> {
    let mut digest = Digest::default();
    let mut outcome = Ok(());
    let visit = &mut |key: &[u8], value: &[u8]| match canonical(key, value) {
        Ok(canonical) => {
            digest.add(key, &canonical);
            ControlFlow::Continue(())
        }
        Err(halt) => {
            outcome = Err(halt.context(key.escape_ascii()));
            ControlFlow::Break(())
        }
    };
    state.scan(b"", b"", Order::Forward, visit).map_err(Halt::new)?;
    outcome.map(|()| digest)
}
