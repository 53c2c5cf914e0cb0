//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

/// Maximum number of entries per manifest node.
pub const MANIFEST_NODE_COUNT_MAX: usize = 1024;
