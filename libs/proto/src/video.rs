//! Videos that are converted for a player (decision 0082).

use serde::{Deserialize, Serialize};
use types::{ChunkId, InodeId, NamespaceId, TenantId};

use crate::namespace::Entry;

/// Describes the newest version of a video, and converts a segment of it if necessary. The response's body is that segment.
/// `NotFound` says why the file cannot be converted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchVideo {
    /// The namespace that holds the file.
    pub namespace: NamespaceId,
    /// The caller needs read access.
    pub inode: InodeId,
    /// A size's `side`, and a segment's number from 0.
    pub segment: Option<(u32, u32)>,
}

/// Asks a bucket's owner for its answer to [`FetchVideo`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RenderVideo {
    /// The file's namespace.
    pub namespace: NamespaceId,
    /// The tenant whose key encrypts the cached segments.
    pub tenant: TenantId,
    /// The version to show.
    pub entry: Entry,
    /// As in [`FetchVideo`].
    pub segment: Option<(u32, u32)>,
}

/// Response to [`FetchVideo`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct VideoInfo {
    /// The content that it describes.
    pub content_root: ChunkId,
    /// Its owner's.
    pub tenant: TenantId,
    /// The original's, with its codecs.
    pub media_type: String,
    /// Of its longest track.
    pub duration_ms: u32,
    /// The length of each segment but the last.
    pub segment_ms: u32,
    /// In each size.
    pub segment_count: u32,
    /// Smallest first.
    pub sizes: Vec<VideoSize>,
}

/// A size in which a video is offered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct VideoSize {
    /// Its name: the shorter side that it has at most.
    pub side: u32,
    /// In pixels.
    pub width: u32,
    /// In pixels.
    pub height: u32,
    /// At most, with the sound.
    pub bit_rate: u32,
}

impl VideoSize {
    /// With these fields.
    pub fn new(side: u32, (width, height): (u32, u32), bit_rate: u32) -> Self {
        Self { side, width, height, bit_rate }
    }
}
