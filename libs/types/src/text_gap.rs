//! Why a search may miss words that a person sees in a file.

use std::fmt;

use serde::{Deserialize, Serialize};

/// What is missing from a file's text, least serious first. Indexes store the numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum TextGap {
    /// Pictures, attachments or embedded files.
    Embedded = 1,
    /// Whatever follows a limit.
    TooLong = 2,
    /// Parts that cannot be decoded.
    Damaged = 3,
    /// Some pages, which are pictures.
    ScannedPages = 4,
    /// Everything, because the file has only pictures.
    NoTextLayer = 5,
    /// Everything, because the file is encrypted, damaged or needs a missing program.
    Unreadable = 6,
}

impl TextGap {
    /// The gap with this number; `None` for 0.
    pub fn from_number(number: u64) -> Option<Self> {
        use TextGap::*;
        [Embedded, TooLong, Damaged, ScannedPages, NoTextLayer, Unreadable]
            .into_iter()
            .find(|gap| *gap as u64 == number)
    }

    /// Its name in JSON.
    pub fn name(self) -> &'static str {
        match self {
            Self::Embedded => "embedded",
            Self::TooLong => "too_long",
            Self::Damaged => "damaged",
            Self::ScannedPages => "scanned_pages",
            Self::NoTextLayer => "no_text_layer",
            Self::Unreadable => "unreadable",
        }
    }
}

impl fmt::Display for TextGap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Embedded => "read in part: some pictures, attachments or embedded files were left out",
            Self::TooLong => "read in part: the file is too long",
            Self::Damaged => "read in part: the file is damaged",
            Self::ScannedPages => "read in part: some pages have no text layer",
            Self::NoTextLayer => "not read: the file has no text layer",
            Self::Unreadable => "not read: the file is encrypted, damaged or in an unsupported format",
        })
    }
}
