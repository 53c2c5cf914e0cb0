//! File categories for search filters, determined by extension.

use serde::{Deserialize, Serialize};
use types::{Error, Result};

/// A kind of file, as a search filter offers it. The order is stored in indexes: append only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "`extensions` says what each one covers")]
pub enum FileCategory {
    Other,
    Folder,
    Document,
    Spreadsheet,
    Presentation,
    Pdf,
    Image,
    Video,
    Audio,
    Archive,
    Code,
}

impl FileCategory {
    /// All categories, in the order of a menu.
    pub const ALL: [Self; 11] = [
        Self::Folder,
        Self::Document,
        Self::Spreadsheet,
        Self::Presentation,
        Self::Pdf,
        Self::Image,
        Self::Video,
        Self::Audio,
        Self::Archive,
        Self::Code,
        Self::Other,
    ];

    /// The category of a file with this name, in any letter case.
    pub fn of_file(name: &str) -> Self {
        let Some((_, extension)) = name.rsplit_once('.') else { return Self::Other };
        let has =
            |category: &Self| category.extensions().split(' ').any(|e| e.eq_ignore_ascii_case(extension));
        Self::ALL.into_iter().filter(|_| !extension.is_empty()).find(has).unwrap_or(Self::Other)
    }

    /// Its name in commands and in the API.
    pub fn name(self) -> &'static str {
        match self {
            Self::Other => "other",
            Self::Folder => "folder",
            Self::Document => "document",
            Self::Spreadsheet => "spreadsheet",
            Self::Presentation => "presentation",
            Self::Pdf => "pdf",
            Self::Image => "image",
            Self::Video => "video",
            Self::Audio => "audio",
            Self::Archive => "archive",
            Self::Code => "code",
        }
    }

    /// Parses a name in any letter case; `Invalid` lists the valid names.
    pub fn parse(text: &str) -> Result<Self> {
        Self::ALL.into_iter().find(|category| category.name().eq_ignore_ascii_case(text)).ok_or_else(|| {
            Error::invalid(format!("the kind must be one of {}", Self::ALL.map(Self::name).join(", ")))
        })
    }

    fn extensions(self) -> &'static str {
        match self {
            Self::Other | Self::Folder => "",
            Self::Document => "doc docx odt rtf txt md markdown rst tex pages epub eml htm html",
            Self::Spreadsheet => "xls xlsx xlsm xlsb ods csv tsv numbers",
            Self::Presentation => "ppt pptx odp key",
            Self::Pdf => "pdf",
            Self::Image => {
                "jpg jpeg png gif webp tif tiff bmp svg svgz avif heic heif ico psd dng cr2 cr3 nef arw orf raf rw2 pef"
            }
            Self::Video => "mp4 m4v mov mkv webm avi mpg mpeg wmv flv 3gp mts m2ts ogv",
            Self::Audio => "mp3 m4a aac flac ogg opus wav aiff wma",
            Self::Archive => "zip tar gz tgz bz2 xz zst 7z rar iso dmg",
            Self::Code => {
                "rs c h cc cpp hpp cs go java kt swift py rb php pl lua js jsx ts tsx css scss sh sql json toml yaml \
                 yml xml ini"
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_extension_decides_in_any_case() {
        assert_eq!(FileCategory::of_file("IMG_1.JPG"), FileCategory::Image);
        assert_eq!(FileCategory::of_file("a.pdf.zip"), FileCategory::Archive);
        assert_eq!(FileCategory::of_file("ci.yml"), FileCategory::Code);
        assert_eq!(FileCategory::of_file("pdf"), FileCategory::Other);
        assert_eq!(FileCategory::of_file("dot."), FileCategory::Other);
        assert_eq!(FileCategory::parse("PDF"), Ok(FileCategory::Pdf));
    }
}
