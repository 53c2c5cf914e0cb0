//! A disk's operational state, used for placement decisions.

/// Ordered from best to worst; the worst applicable state wins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskCondition {
    /// Readable and writable.
    Healthy,
    /// Readable and writable, but much slower than its peers.
    Slow,
    /// Readable and writable, but should receive no data that could go elsewhere.
    BackfillFull,
    /// Rejects new shards; reads, deletes and repairs continue.
    Full,
    /// Permanently read-only, for this reason.
    ReadOnly(String),
    /// Unresponsive, as the message describes. May recover.
    Failed(String),
}
