//! Which files have text or a thumbnail, and which of their bytes are needed.
//!
//! A name only selects candidates. The decoder is chosen by the content.

use std::ops::Range;

use types::{FileFormat, FileType};

use crate::job::{ExtractError, Task};
use crate::limits::{
    FILE_SIZE_MAX, MARKUP_SIZE_MAX, PREAMBLE_SIZE_MAX, TEXT_SIZE_MAX, VIDEO_HEAD_SIZE,
    VIDEO_SIZE_PER_INDEX_BYTE, VIDEO_TAIL_SIZE_MAX, VIDEO_TAIL_SIZE_MIN,
};

/// The container format for legacy Office files and encrypted modern ones.
pub(crate) const COMPOUND_FILE: &[u8] = b"\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1";

pub(crate) fn contains(bytes: &[u8], part: &[u8]) -> bool {
    position(bytes, part).is_some()
}

pub(crate) fn position(bytes: &[u8], part: &[u8]) -> Option<usize> {
    memchr::memmem::find(bytes, part)
}

/// The start of a file, where a signature may be.
pub(crate) fn preamble(bytes: &[u8]) -> &[u8] {
    &bytes[..bytes.len().min(PREAMBLE_SIZE_MAX)]
}

/// Readers accept junk before a PDF's signature, but a text that mentions the signature is not a PDF.
pub(crate) fn is_pdf(name: &str, bytes: &[u8]) -> bool {
    bytes.starts_with(b"%PDF-")
        || (FileFormat::of_file(name) == FileFormat::Pdf && contains(preamble(bytes), b"%PDF-"))
}

/// Whether a compound file has a stream with this name.
pub(crate) fn has_stream(bytes: &[u8], name: &str) -> bool {
    contains(bytes, &Vec::from_iter(name.bytes().chain([0]).flat_map(|byte| [byte, 0])))
}

/// Whether this is a `docx`, `xlsx` or `pptx` with a password.
pub(crate) fn is_encrypted_package(bytes: &[u8]) -> bool {
    bytes.starts_with(COMPOUND_FILE) && has_stream(bytes, "EncryptedPackage")
}

/// Whether a file with this name may have text.
pub fn has_text(name: &str) -> bool {
    FileFormat::of_file(name).has_text() || needs_probe(name)
}

/// Whether the name says nothing, so that only [`is_text`](crate::is_text) tells whether to read the file.
pub fn needs_probe(name: &str) -> bool {
    FileType::of(name).is_none()
}

/// Whether OCR may find text in a file with this name. Nobody photographs a receipt in RAW.
pub fn can_have_print(name: &str) -> bool {
    is_picture(name) || has_text(name)
}

pub(crate) fn is_picture(name: &str) -> bool {
    matches!(FileFormat::of_file(name), FileFormat::Picture | FileFormat::Rendered)
}

/// Whether a file with this name can be converted to a PDF.
pub fn has_preview(name: &str) -> bool {
    FileFormat::of_file(name).has_preview()
}

/// Whether a thumbnail can be made of a file with this name.
pub fn has_thumbnail(name: &str) -> bool {
    FileFormat::of_file(name).has_thumbnail()
}

/// Whether a file with this name can be converted for a player.
pub fn is_video(name: &str) -> bool {
    FileFormat::of_file(name) == FileFormat::Video
}

/// Whether the file needs an external program that may take seconds.
pub fn is_slow(name: &str) -> bool {
    matches!(FileFormat::of_file(name), FileFormat::Video | FileFormat::Pdf)
}

/// The bytes that `task` needs, in ascending order. Refuses empty, oversized and unsupported files.
pub fn ranges(task: Task, name: &str, size: u64) -> Result<Vec<Range<u64>>, ExtractError> {
    let refuse = |reason: String| Err(ExtractError::Refused(reason));
    let head = |size_max: u64| Ok(std::iter::once(0..size.min(size_max)).collect());
    let tail_size = (size / VIDEO_SIZE_PER_INDEX_BYTE).clamp(VIDEO_TAIL_SIZE_MIN, VIDEO_TAIL_SIZE_MAX);
    match (task, FileFormat::of_file(name)) {
        (Task::Text, _) if !has_text(name) => refuse("text in files of this type is not supported".into()),
        (Task::Recognize, _) if !can_have_print(name) => {
            refuse("OCR reads only documents and pictures".into())
        }
        (Task::Preview, _) if !has_preview(name) => refuse("files of this type have no preview".into()),
        (Task::Thumbnail(_), _) if !has_thumbnail(name) => {
            refuse("files of this type have no thumbnail".into())
        }
        (Task::Video | Task::Segment(_), _) if !is_video(name) => {
            refuse("files of this type are not converted".into())
        }
        _ if size == 0 => refuse("the file is empty".into()),
        (_, FileFormat::Plain | FileFormat::Table | FileFormat::Markdown) => head(TEXT_SIZE_MAX as u64),
        _ if needs_probe(name) => head(TEXT_SIZE_MAX as u64),
        (Task::Text | Task::Recognize, FileFormat::Html | FileFormat::Rtf) => head(MARKUP_SIZE_MAX),
        (_, FileFormat::Video) if size > VIDEO_HEAD_SIZE + tail_size => {
            Ok(vec![0..VIDEO_HEAD_SIZE, size - tail_size..size])
        }
        _ if size > FILE_SIZE_MAX => refuse(format!("the file is larger than {} MiB", FILE_SIZE_MAX >> 20)),
        _ => head(size),
    }
}
