//! An extractor's inputs and results.

use std::borrow::Cow;
use std::fmt;

use async_trait::async_trait;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::TextGap;

use crate::video::{VideoPlan, VideoSegment};

/// What to derive from a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Task {
    /// The words that search indexes.
    Text,
    /// A picture whose longest side has this many pixels: 256, 1024 or 2048. Raster images are never enlarged.
    Thumbnail(u32),
    /// The text, with what OCR reads in pictures and on scanned pages.
    Recognize,
    /// An Office document as a PDF.
    Preview,
    /// How a video is converted.
    Video,
    /// A few seconds of that. Its input is what [`VideoPlan::segment`] names.
    Segment(VideoSegment),
}

/// A file, or the parts of it that [`ranges`](crate::ranges) names.
#[derive(Clone, Debug)]
pub struct Input {
    /// The file's name. Only its extension matters.
    pub name: String,
    /// The size of the whole file.
    pub size: u64,
    /// Bytes and their offsets, in ascending order. Adjacent extents count as one.
    pub extents: Vec<(u64, Bytes)>,
    /// The languages that [`Task::Recognize`] expects, such as `eng+deu`.
    pub languages: String,
}

impl Input {
    /// All of a file.
    pub fn whole(name: &str, bytes: Bytes) -> Self {
        Self {
            name: name.into(),
            size: bytes.len() as u64,
            extents: vec![(0, bytes)],
            languages: String::new(),
        }
    }

    /// The bytes before the first hole.
    pub fn head(&self) -> Cow<'_, [u8]> {
        let mut end = 0;
        let adjacent = self.extents.iter().map_while(|(offset, bytes)| {
            (*offset == end).then(|| {
                end += bytes.len() as u64;
                &bytes[..]
            })
        });
        joined(&adjacent.collect::<Vec<_>>())
    }

    /// The bytes after the last hole; empty if there is none.
    pub(crate) fn tail(&self) -> Cow<'_, [u8]> {
        let is_hole = |pair: &[(u64, Bytes)]| pair[0].0 + (pair[0].1.len() as u64) < pair[1].0;
        let start = self.extents.windows(2).rposition(is_hole).map_or(self.extents.len(), |at| at + 1);
        joined(&Vec::from_iter(self.extents[start..].iter().map(|(_, bytes)| &bytes[..])))
    }
}

fn joined<'a>(parts: &[&'a [u8]]) -> Cow<'a, [u8]> {
    match parts {
        [only] => Cow::Borrowed(only),
        several => Cow::Owned(several.concat()),
    }
}

/// The result of a [`Task`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Extracted {
    /// The result of [`Task::Text`] and [`Task::Recognize`].
    Text(FileText),
    /// No larger than the task asked for.
    Thumbnail(Thumbnail),
    /// The bytes of a PDF with the first 500 pages.
    Preview(#[serde(with = "serde_bytes")] Vec<u8>),
    /// `None` if the video has no index, so that its whole file is needed.
    Video(Option<VideoPlan>),
    /// An MPEG transport stream.
    Segment(#[serde(with = "serde_bytes")] Vec<u8>),
}

/// The words of a file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileText {
    /// At most 4 MiB, without control characters other than line feeds and tabs.
    pub text: String,
    /// What a person would see besides.
    pub gap: Option<TextGap>,
}

/// An upright sRGB picture without metadata.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Thumbnail {
    /// `image/jpeg`, or `image/png` if the picture has transparent pixels.
    pub media_type: String,
    /// The encoded picture.
    #[serde(with = "serde_bytes")]
    pub bytes: Vec<u8>,
    /// Width of the upright original.
    pub width: u32,
    /// Height of the upright original.
    pub height: u32,
    /// A ThumbHash of about 25 bytes.
    #[serde(with = "serde_bytes")]
    pub placeholder: Vec<u8>,
    /// When the original was taken, if it says so.
    pub taken: Option<Taken>,
}

/// The time that a camera has recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Taken {
    /// Seconds since 1970.
    pub seconds: i64,
    /// If false, they are on the camera's local clock.
    pub is_utc: bool,
}

/// Why a file has no text or thumbnail.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExtractError {
    /// The file is damaged, encrypted or too large. Another attempt gives the same answer.
    Refused(String),
    /// An external program is not installed or its version does not suit, or the kernel lacks Landlock.
    MissingTool(String),
    /// The worker was killed, or ran out of memory or time. Another attempt may succeed.
    Crashed(String),
}

impl ExtractError {
    pub(crate) fn refused(reason: impl Into<String>) -> Self {
        Self::Refused(reason.into())
    }

    pub(crate) fn encrypted() -> Self {
        Self::refused("the file is encrypted")
    }

    /// A decoder's error for a file in `format`.
    pub(crate) fn unreadable(format: &str, cause: impl fmt::Display) -> Self {
        Self::Refused(format!("damaged or unsupported {format}: {cause}"))
    }
}

impl fmt::Display for ExtractError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Refused(reason) | Self::MissingTool(reason) | Self::Crashed(reason)) = self;
        f.write_str(reason)
    }
}

impl std::error::Error for ExtractError {}

/// Runs tasks: in a [`Sandbox`](crate::Sandbox), or in the simulator's own process.
#[async_trait]
pub trait Extractor: Send + Sync {
    /// Dropping the future cancels the task.
    async fn extract(&self, task: Task, input: Input) -> Result<Extracted, ExtractError>;

    /// Whether [`Task::Recognize`] is worth trying.
    fn can_recognize(&self) -> bool;
}
