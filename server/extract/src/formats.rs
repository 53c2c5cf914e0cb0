//! Which files have text or a thumbnail, and which of their bytes are needed.
//!
//! A name only selects candidates. The decoder is chosen by the content.

use std::ops::Range;

use crate::job::{ExtractError, Task};
use crate::limits::{
    FILE_SIZE_MAX, MARKUP_SIZE_MAX, PREAMBLE_SIZE_MAX, TEXT_SIZE_MAX, VIDEO_HEAD_SIZE,
    VIDEO_SIZE_PER_INDEX_BYTE, VIDEO_TAIL_SIZE_MAX, VIDEO_TAIL_SIZE_MIN,
};

/// The file type that a name implies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Family {
    Plain,
    Markdown,
    Html,
    Rtf,
    Mail,
    Office,
    Pdf,
    Picture,
    Raw,
    Video,
}

const EXTENSIONS: &[(Family, &str)] = &[
    (Family::Picture, "jpg jpeg jpe jfif png apng webp gif tif tiff bmp avif heic heif hif svg svgz"),
    (Family::Raw, "arw cr2 cr3 dng nef nrw orf pef raf rw2 sr2 srw"),
    (Family::Video, "mp4 m4v mov 3gp mkv webm avi mpg mpeg mts m2ts wmv flv ogv"),
    (Family::Pdf, "pdf"),
    (Family::Office, "docx docm dotx xlsx xlsm xlsb xltx xls pptx pptm ppsx odt ott ods odp odg epub"),
    (Family::Html, "html htm xhtml"),
    (Family::Rtf, "rtf"),
    (Family::Mail, "eml"),
    (Family::Markdown, "md markdown mdx"),
    (Family::Plain, "txt text rst adoc org tex bib log csv tsv srt vtt ics vcf"),
    (Family::Plain, "json jsonl ndjson xml yaml yml toml ini cfg conf properties diff patch"),
    (Family::Plain, "c h cc cpp cxx hh hpp cs go rs java kt kts scala swift m mm dart zig asm s"),
    (Family::Plain, "py pyi rb php pl pm lua r jl ex exs erl hs ml clj lisp el vb f90 pas groovy"),
    (Family::Plain, "js mjs cjs jsx ts tsx vue svelte css scss less sql graphql proto tf nix"),
    (Family::Plain, "sh bash zsh fish ps1 bat cmd mk cmake gradle"),
];

/// Plain text files that by convention have no extension.
const BARE_NAMES: &str = "readme license licence copying notice authors contributors changelog changes news \
                          install todo makefile dockerfile containerfile gemfile rakefile justfile";

pub(crate) fn family(name: &str) -> Option<Family> {
    let lists = |words: &str, word: &str| words.split(' ').any(|known| known.eq_ignore_ascii_case(word));
    let name = name.rsplit('/').next().unwrap_or(name);
    match name.rsplit_once('.') {
        Some((_, extension)) => EXTENSIONS.iter().find(|row| lists(row.1, extension)).map(|row| row.0),
        None => lists(BARE_NAMES, name).then_some(Family::Plain),
    }
}

pub(crate) fn contains(bytes: &[u8], part: &[u8]) -> bool {
    position(bytes, part).is_some()
}

pub(crate) fn position(bytes: &[u8], part: &[u8]) -> Option<usize> {
    bytes.windows(part.len()).position(|window| window == part)
}

/// The start of a file, where a signature may be.
pub(crate) fn preamble(bytes: &[u8]) -> &[u8] {
    &bytes[..bytes.len().min(PREAMBLE_SIZE_MAX)]
}

/// Readers accept junk before a PDF's signature, but a text that mentions the signature is not a PDF.
pub(crate) fn is_pdf(name: &str, bytes: &[u8]) -> bool {
    bytes.starts_with(b"%PDF-") || (family(name) == Some(Family::Pdf) && contains(preamble(bytes), b"%PDF-"))
}

/// Whether text can be extracted from a file with this name.
pub fn has_text(name: &str) -> bool {
    !matches!(family(name), None | Some(Family::Picture | Family::Raw | Family::Video))
}

/// Whether a thumbnail can be made of a file with this name.
pub fn has_thumbnail(name: &str) -> bool {
    matches!(family(name), Some(Family::Picture | Family::Raw | Family::Video | Family::Pdf))
}

/// Whether the file needs an external program that may take seconds.
pub fn is_slow(name: &str) -> bool {
    matches!(family(name), Some(Family::Video | Family::Pdf))
}

/// The bytes that `task` needs, in ascending order. Refuses empty, oversized and unsupported files.
pub fn ranges(task: Task, name: &str, size: u64) -> Result<Vec<Range<u64>>, ExtractError> {
    let refuse = |reason: String| Err(ExtractError::Refused(reason));
    let head = |size_max: u64| Ok(std::iter::once(0..size.min(size_max)).collect());
    let tail_size = (size / VIDEO_SIZE_PER_INDEX_BYTE).clamp(VIDEO_TAIL_SIZE_MIN, VIDEO_TAIL_SIZE_MAX);
    match (task, family(name)) {
        (Task::Text, _) if !has_text(name) => refuse("files of this type have no text".into()),
        (Task::Thumbnail(_), _) if !has_thumbnail(name) => {
            refuse("files of this type have no thumbnail".into())
        }
        _ if size == 0 => refuse("the file is empty".into()),
        (_, Some(Family::Plain | Family::Markdown)) => head(TEXT_SIZE_MAX as u64),
        (_, Some(Family::Html | Family::Rtf)) => head(MARKUP_SIZE_MAX),
        (_, Some(Family::Video)) if size > VIDEO_HEAD_SIZE + tail_size => {
            Ok(vec![0..VIDEO_HEAD_SIZE, size - tail_size..size])
        }
        _ if size > FILE_SIZE_MAX => refuse(format!("the file is larger than {} MiB", FILE_SIZE_MAX >> 20)),
        _ => head(size),
    }
}
