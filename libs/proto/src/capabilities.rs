//! What the two sides of a connection understand. Each says so in its hello (`docs/internals/formats/frame.md`).

use serde::{Deserialize, Serialize};

/// A set of abilities that not every release has. One is needed where a peer would silently ignore or misread
/// something. A new method needs none, and what is stored needs a feature level instead.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Capabilities(u64);

// The bits are part of the wire format: never change or reuse one.
impl Capabilities {
    /// Those of a peer that names none.
    pub const NONE: Self = Self(0);
    /// Error frames carry the finer cause.
    pub const ERROR_CAUSES: Self = Self(1 << 0);
    /// Those of this build.
    pub const OURS: Self = Self::ERROR_CAUSES;

    /// Whether all of `wanted` are in the set.
    pub fn has(self, wanted: Self) -> bool {
        self.0 & wanted.0 == wanted.0
    }

    /// Those that both sets have.
    #[must_use]
    pub fn shared_with(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }
}
