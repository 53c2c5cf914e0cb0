//! S3 lifecycle rules, which expire objects automatically.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use types::{Millis, Result};

/// The bucket setting that holds the encoded rules.
pub const EXPIRY: &str = "expiry";

/// The object field that holds its tags, as a query string.
pub const TAGGING: &str = "x-amz-tagging";

/// A lifecycle rule. Anything it does not cover is kept.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpiryRule {
    /// The rule's user-visible id.
    pub name: String,
    /// Selects the objects it applies to.
    pub filter: ObjectFilter,
    /// Expiry of current versions.
    pub newest: Option<Expiry>,
    /// Remove delete markers that have no versions left.
    pub lone_markers: bool,
    /// Expiry of noncurrent versions.
    pub older: Option<OlderExpiry>,
    /// Days after which an incomplete upload is aborted.
    pub upload_days: Option<u32>,
}

/// Selects objects for a rule. All conditions must hold.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObjectFilter {
    /// The key prefix to match.
    pub prefix: String,
    /// Required tags.
    pub tags: BTreeMap<String, String>,
    /// Exclusive lower size bound.
    pub larger_than: Option<u64>,
    /// Exclusive upper size bound.
    pub smaller_than: Option<u64>,
}

/// When an object expires.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Expiry {
    /// This many days after it was stored.
    Days(u32),
    /// At this time. Objects stored later expire immediately.
    At(Millis),
}

/// Expiry of noncurrent versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OlderExpiry {
    /// Days after becoming noncurrent.
    pub days: u32,
    /// Number of newest noncurrent versions to keep.
    pub kept: u32,
}

/// Decodes the rules from a bucket setting.
pub fn decode_rules(setting: &[u8]) -> Result<Vec<ExpiryRule>> {
    crate::decode(setting)
}

/// Adds days to a time and rounds up to the end of the day. `day_ms` is the length of a day.
pub fn days_later(time: Millis, days: u32, day_ms: u64) -> Millis {
    Millis(time.plus(u64::from(days) * day_ms).0.div_ceil(day_ms) * day_ms)
}

impl ObjectFilter {
    /// Whether an object matches by key and size.
    pub fn fits(&self, key: &str, size: u64) -> bool {
        key.starts_with(&self.prefix)
            && self.larger_than.is_none_or(|bytes| size > bytes)
            && self.smaller_than.is_none_or(|bytes| size < bytes)
    }
}

impl ExpiryRule {
    /// Expiry time of an object stored at `modified`.
    pub fn end(&self, modified: Millis, day_ms: u64) -> Option<Millis> {
        Some(match self.newest? {
            Expiry::Days(days) => days_later(modified, days, day_ms),
            Expiry::At(time) => time,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_end_at_midnight() {
        let day = 86_400_000;
        assert_eq!(days_later(Millis(1), 1, day), Millis(2 * day));
        assert_eq!(days_later(Millis(day), 1, day), Millis(2 * day));
    }
}
