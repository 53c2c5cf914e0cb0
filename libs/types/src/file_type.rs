//! What a file's name implies: the one table of extensions, for search, previews and the web app.

use serde::{Deserialize, Serialize};

use crate::{Error, Result};

/// The category and format that a file's name implies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileType {
    /// What search filters and icons call it.
    pub category: FileCategory,
    /// How it is read and shown.
    pub format: FileFormat,
}

/// A group of formats that are read and shown in the same way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the table says what each one covers")]
pub enum FileFormat {
    Plain,
    Markdown,
    Table,
    Html,
    Rtf,
    Mail,
    Office,
    Pdf,
    /// A picture that browsers show.
    Picture,
    /// A picture that the server must render for browsers.
    Rendered,
    Raw,
    Video,
    Audio,
    /// Nothing here can read it.
    Opaque,
    Book,
}

const EXTENSIONS: &[(FileCategory, FileFormat, &str)] = {
    use FileCategory as C;
    use FileFormat as F;
    &[
        (C::Image, F::Picture, "jpg jpeg jpe jfif png apng webp gif bmp avif svg svgz"),
        (C::Image, F::Rendered, "heic heif hif tif tiff"),
        (C::Image, F::Raw, "arw cr2 cr3 dng nef nrw orf pef raf rw2 sr2 srw"),
        (C::Image, F::Opaque, "ico psd"),
        (C::Video, F::Video, "mp4 m4v mov 3gp mkv webm avi mpg mpeg mts m2ts wmv flv ogv"),
        (C::Audio, F::Audio, "mp3 m4a aac flac ogg opus wav aiff wma"),
        (C::Pdf, F::Pdf, "pdf"),
        (C::Document, F::Office, "docx docm dotx doc dot odt ott odg"),
        (C::Document, F::Book, "epub"),
        (C::Document, F::Opaque, "pages msg"),
        (C::Document, F::Html, "html htm xhtml"),
        (C::Document, F::Rtf, "rtf"),
        (C::Document, F::Mail, "eml mht mhtml"),
        (C::Document, F::Markdown, "md markdown mdx"),
        (C::Document, F::Plain, "txt text rst adoc org tex bib"),
        (C::Spreadsheet, F::Office, "xlsx xlsm xlsb xltx xls ods"),
        (C::Spreadsheet, F::Table, "csv tsv"),
        (C::Spreadsheet, F::Opaque, "numbers"),
        (C::Presentation, F::Office, "pptx pptm ppsx potx ppt pps odp"),
        (C::Presentation, F::Opaque, "key"),
        (C::Archive, F::Opaque, "zip tar gz tgz bz2 xz zst 7z rar iso dmg"),
        (C::Code, F::Plain, "json jsonl ndjson xml yaml yml toml ini cfg conf properties diff patch"),
        (C::Code, F::Plain, "c h cc cpp cxx hh hpp cs go rs java kt kts scala swift m mm dart zig asm s"),
        (C::Code, F::Plain, "py pyi rb php pl pm lua r jl ex exs erl hs ml clj lisp el vb f90 pas groovy"),
        (C::Code, F::Plain, "js mjs cjs jsx ts cts tsx vue svelte css scss less sql graphql proto tf nix"),
        (C::Code, F::Plain, "sh bash zsh fish ps1 bat cmd mk cmake gradle"),
        (C::Other, F::Plain, "log srt vtt ics vcf"),
        (C::Other, F::Opaque, "bin exe dll so dylib o class jar pyc img vmdk qcow2 pack sqlite"),
    ]
};

/// Plain text files that by convention have no extension.
const BARE_NAMES: &str = "readme license licence copying notice authors contributors changelog changes news \
                          install todo makefile dockerfile containerfile gemfile rakefile justfile";

impl FileType {
    /// The type of a file with this name or path, in any letter case; `None` if it is unknown.
    pub fn of(name: &str) -> Option<Self> {
        let lists = |words: &str, word: &str| words.split(' ').any(|known| known.eq_ignore_ascii_case(word));
        let name = name.rsplit('/').next().unwrap_or(name);
        let (category, format, _) = match name.rsplit_once('.') {
            Some((_, extension)) => *EXTENSIONS.iter().find(|row| lists(row.2, extension))?,
            None => lists(BARE_NAMES, name).then_some((FileCategory::Other, FileFormat::Plain, ""))?,
        };
        Some(Self { category, format })
    }
}

impl FileFormat {
    /// The format of a file with this name.
    pub fn of_file(name: &str) -> Self {
        FileType::of(name).map_or(Self::Opaque, |found| found.format)
    }

    /// Whether text can be extracted from it.
    pub fn has_text(self) -> bool {
        !(self.is_picture() || matches!(self, Self::Video | Self::Audio | Self::Opaque))
    }

    /// Whether it is a still picture.
    pub fn is_picture(self) -> bool {
        matches!(self, Self::Picture | Self::Rendered | Self::Raw)
    }

    /// Whether it can be converted to a PDF for the viewer.
    pub fn has_preview(self) -> bool {
        matches!(self, Self::Office | Self::Rtf)
    }

    /// Whether a thumbnail can be made of it.
    pub fn has_thumbnail(self) -> bool {
        self.is_picture() || self.has_preview() || matches!(self, Self::Video | Self::Pdf)
    }
}

/// A kind of file, as a search filter offers it. The order is stored in indexes: append only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the table says what each one covers")]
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
        FileType::of(name).map_or(Self::Other, |found| found.category)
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
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_extension_has_one_type() {
        let all: Vec<&str> = EXTENSIONS.iter().flat_map(|row| row.2.split(' ')).collect();
        assert_eq!(BTreeSet::from_iter(&all).len(), all.len());
    }

    #[test]
    fn every_picture_with_a_thumbnail_is_an_image() {
        for name in ["a.jfif", "a.HIF", "a.nrw", "a.srw"] {
            assert!(FileFormat::of_file(name).has_thumbnail(), "{name}");
            assert_eq!(FileCategory::of_file(name), FileCategory::Image, "{name}");
        }
    }

    /// `UPDATE_EXPECT=1` rewrites the web app's copy.
    #[test]
    fn the_web_app_has_the_same_table() {
        let row = |(category, format, extensions): &(FileCategory, FileFormat, &str)| {
            let (category, has_thumbnail) = (category.name(), format.has_thumbnail());
            let format = format!("{format:?}").to_lowercase();
            format!("  ['{category}', '{format}', {has_thumbnail}, '{extensions}'],\n")
        };
        let rows: String = EXTENSIONS.iter().map(row).collect();
        let text = format!(
            "// Generated by a test in libs/types/src/file_type.rs.\n\n\
             /** Category, format, whether it has a thumbnail, and extensions. */\n\
             // prettier-ignore\n\
             export const FILE_TYPES = [\n{rows}] as const;\n"
        );
        expect_test::expect_file!["../../../apps/web/src/api/file-type-table.ts"].assert_eq(&text);
    }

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
