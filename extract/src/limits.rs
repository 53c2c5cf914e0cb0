//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

const MIB: u64 = 1 << 20;

/// Most text that is kept of one file: about 1,500 pages.
pub const TEXT_SIZE_MAX: usize = 4 << 20;
/// Largest document or picture. The caller and the worker each hold all of it in memory.
pub const FILE_SIZE_MAX: u64 = 128 * MIB;
/// How much is read of a larger HTML, XML or RTF file, most of which is not text.
pub const MARKUP_SIZE_MAX: u64 = 16 * MIB;
/// How much is read of the start of a large video: the first keyframes at 400 Mbit/s, or an index and a keyframe.
pub const VIDEO_HEAD_SIZE: u64 = 24 * MIB;
/// The least that is read of the end of a large video, where cameras put the index.
pub const VIDEO_TAIL_SIZE_MIN: u64 = 8 * MIB;
/// The most that is read of its end: the index of about ten hours.
pub const VIDEO_TAIL_SIZE_MAX: u64 = 64 * MIB;
/// An index grows with the video. It is at most this fraction of it, except at very low bit rates.
pub const VIDEO_SIZE_PER_INDEX_BYTE: u64 = 100;

const _: () = assert!(VIDEO_HEAD_SIZE + VIDEO_TAIL_SIZE_MAX <= FILE_SIZE_MAX);
