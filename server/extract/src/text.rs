//! Chooses a text extractor for a file.

mod charset;
pub(crate) mod escapes;
mod html;
mod legacy;
mod mail;
mod markdown;
mod package;
mod pdf;
mod pictures;
mod rtf;
mod sheet;
mod sink;
mod xml;

use types::{FileFormat, FileType, TextGap};

use crate::formats::{self, COMPOUND_FILE};
use crate::job::{ExtractError, FileText, Input};
use crate::limits::{INLINE_TEXT_SIZE_MAX, NESTING_DEPTH_MAX};
use crate::ocr::Ocr;
pub use charset::is_text;
use sink::Sink;

const RTF: &[u8] = b"{\\rtf";

pub(crate) fn extract(input: &Input, ocr: Option<Ocr>) -> Result<FileText, ExtractError> {
    let (bytes, mut sink) = (input.head(), Sink::default());
    sink.ocr = ocr;
    if formats::is_picture(&input.name) && sink.ocr.is_some() && !formats::is_pdf(&input.name, &bytes) {
        pictures::read(input, &mut sink)?;
    } else {
        read(&input.name, &bytes, &mut sink)?;
    }
    if let Some(missing) = sink.ocr.take().and_then(|ocr| ocr.missing_language) {
        return Err(missing);
    }
    sink.note(((bytes.len() as u64) < input.size).then_some(TextGap::TooLong));
    Ok(sink.finish())
}

/// What [`extract`] returns for a small UTF-8 text, for which no parser runs.
pub(crate) fn without_decoder(input: &Input) -> Option<FileText> {
    let format = FileType::of(&input.name).map_or(FileFormat::Plain, |known| known.format);
    if !matches!(format, FileFormat::Plain | FileFormat::Table) || input.size > INLINE_TEXT_SIZE_MAX {
        return None;
    }
    let bytes = input.head();
    let is_document = formats::is_pdf(&input.name, &bytes) || bytes.starts_with(RTF);
    if is_document || bytes.iter().any(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace()) {
        return None;
    }
    let mut sink = Sink::default();
    sink.push(&escapes::unescape(&input.name, str::from_utf8(&bytes).ok()?));
    Some(sink.finish())
}

fn read(name: &str, bytes: &[u8], sink: &mut Sink) -> Result<(), ExtractError> {
    match FileFormat::of_file(name) {
        _ if formats::is_pdf(name, bytes) => pdf::read(bytes, sink)?,
        _ if bytes.starts_with(b"PK\x03\x04") => package::read(bytes, sink, read_inner)?,
        _ if bytes.starts_with(COMPOUND_FILE) => legacy::read(name, bytes, sink, read_inner)?,
        _ if bytes.starts_with(RTF) => rtf::read(bytes, sink)?,
        FileFormat::Pdf => return Err(ExtractError::refused("the file is not a PDF")),
        FileFormat::Markdown => markdown::read(&charset::decode(bytes, None)?, sink),
        FileFormat::Mail => mail::read(bytes, sink, read_inner)?,
        FileFormat::Html => html::read(bytes, sink)?,
        // Many programs export HTML tables or tab-separated text under the name of a spreadsheet.
        FileFormat::Office => match charset::decode(bytes, None) {
            Ok(text) if text.trim_start().starts_with('<') => html::read(bytes, sink)?,
            Ok(text) => sink.push(&text),
            Err(_) => return Err(ExtractError::unreadable("document", "its signature is missing")),
        },
        _ => sink.push(&escapes::unescape(name, &charset::decode(bytes, None)?)),
    }
    Ok(())
}

/// Reads a file inside another. If anything is missing from it, the outer file says so.
fn read_inner(name: &str, bytes: &[u8], sink: &mut Sink) {
    let outer_gap = sink.gap.take();
    sink.depth += 1;
    sink.end_line();
    let is_read = sink.depth <= NESTING_DEPTH_MAX && read(name, bytes, sink).is_ok();
    sink.end_line();
    sink.depth -= 1;
    sink.gap = outer_gap.max((!is_read || sink.gap.is_some()).then_some(TextGap::Embedded));
}
