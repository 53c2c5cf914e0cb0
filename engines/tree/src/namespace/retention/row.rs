//! Retention rows. Format: `docs/internals/formats/metadata-rows.md`.

use proto::retention::Retention;
use serde::{Deserialize, Serialize};
use types::Millis;

use crate::row::rows;

/// A namespace's retention settings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetentionRow {
    /// The namespace's own policy; `None` for the cluster default.
    pub own: Option<Retention>,
    /// A hold blocks all purging.
    pub is_held: bool,
}

/// A pin, which exempts a version from retention.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PinRow {
    /// A user-chosen label; may be empty.
    pub name: String,
    /// The identity that pinned it, in text form.
    pub author: String,
    /// Event time, by the leader's clock.
    pub time: Millis,
}

rows! {
    "policies" = RetentionRow;
    "pinned versions" = PinRow;
}
