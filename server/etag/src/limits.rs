//! Limits that only this crate uses, each with its reason (I-BOUND).

/// Number of bodies that are hashed at once: two AVX2 vectors, which hide each other's latency.
pub const LANE_COUNT: usize = 16;
/// Bytes of each body that are hashed at once. That occupies a thread for about half a millisecond.
pub const ROUND_SIZE: usize = 128 << 10;
/// Bytes of a body that may wait for others to be hashed with.
pub const BACKLOG_SIZE_MAX: usize = 8 * ROUND_SIZE;
