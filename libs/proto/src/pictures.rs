//! Requests for the photo timeline, and for stored copies of photos that are about to be backed up.
//!
//! Both are answered from the search index, like [`crate::search`]. They cover the folders that have the same
//! owner as the namespace where they start.

use serde::{Deserialize, Serialize};
use types::{ChunkId, InodeId, NamespaceId};

use crate::indexing::SearchScope;
pub use crate::limits::{PICTURE_COUNT_MAX, PICTURE_OFFSET_MAX};
use crate::search::{IndexProgress, SearchHit};

/// A part of the timeline, which starts with the newest picture.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PictureRange {
    /// The viewer's minutes east of UTC, for dates that are not on a camera's local clock.
    pub utc_offset: i16,
    /// How many pictures to skip, at most [`PICTURE_OFFSET_MAX`].
    pub offset: u32,
    /// How many to return; for users at most [`PICTURE_COUNT_MAX`].
    pub limit: u32,
}

/// Lists photos and videos by the date on which they were taken, or else modified.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListPictures {
    /// Where the listing starts. `Denied` unless the caller may see it.
    pub namespace: NamespaceId,
    /// Restricts it to this directory; `None` for the whole namespace.
    pub folder: Option<InodeId>,
    /// The part to return.
    pub range: PictureRange,
}

/// A calendar month.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct YearMonth {
    /// In the Gregorian calendar.
    pub year: i32,
    /// 1 to 12.
    pub month: u8,
}

/// A range of pictures and the shape of the whole timeline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PictureTimeline<Picture> {
    /// The number of pictures in each month, newest first.
    pub months: Vec<(YearMonth, u32)>,
    /// The requested range, each with its local time in seconds since 1970.
    pub pictures: Vec<(i64, Picture)>,
    /// It is partial while any change is not indexed, however recent.
    pub progress: IndexProgress,
}

/// Response to [`ListPictures`]. `None` stands for a picture that has gone since it was indexed.
pub type PicturePage = PictureTimeline<Option<SearchHit>>;

/// Looks for a readable file with each content. The response is in request order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindCopies {
    /// Where the search starts.
    pub namespace: NamespaceId,
    /// At most [`PICTURE_COUNT_MAX`] names and contents. A copy must have the same extension.
    pub files: Vec<(String, ChunkId)>,
}

/// A file as the index knows it.
pub type IndexedFile = (NamespaceId, InodeId);

/// Asks one node for its part of [`ListPictures`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueryPictures {
    /// Readable namespaces.
    pub scopes: Vec<SearchScope>,
    /// The part of this node's pictures to return.
    pub range: PictureRange,
}

/// Asks one node for its part of [`FindCopies`]. The response has the position of each request that it found.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueryCopies {
    /// Readable namespaces.
    pub scopes: Vec<SearchScope>,
    /// As in the user's request.
    pub files: Vec<(String, ChunkId)>,
}
