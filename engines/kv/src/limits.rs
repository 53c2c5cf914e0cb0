//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use types::limits::MIB;

/// Disk space each key-value store reserves so that it can open on a full disk.
pub const STORE_RESERVE_SIZE: u64 = 2 * MIB as u64;
/// Minimum free space for creating that reserve.
pub const STORE_RESERVE_FREE_MIN: u64 = 64 * MIB as u64;
