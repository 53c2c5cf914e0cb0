//! Chooses a text extractor for a file.

mod charset;
mod html;
mod mail;
mod markdown;
mod package;
mod rtf;
mod sheet;
mod sink;
mod xml;

use env::converter::INPUT_PATH;
use types::FileFormat;

use crate::formats;
use crate::job::{ExtractError, Input};
use crate::limits::{INLINE_TEXT_SIZE_MAX, PDF_PAGE_COUNT_MAX, TEXT_SIZE_MAX};
use crate::tools::{self, PDFTOTEXT};
use sink::Sink;

/// The container format for legacy Office files and encrypted modern ones.
const COMPOUND_FILE: &[u8] = b"\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1";
const RTF: &[u8] = b"{\\rtf";

pub(crate) fn extract(input: &Input) -> Result<String, ExtractError> {
    let bytes = input.head();
    let mut sink = Sink::default();
    match FileFormat::of_file(&input.name) {
        _ if formats::is_pdf(&input.name, &bytes) => pdf(input, &mut sink)?,
        _ if bytes.starts_with(b"PK\x03\x04") => package::read(&bytes, &mut sink)?,
        _ if bytes.starts_with(COMPOUND_FILE) => sheet::read_xls(&bytes, &mut sink)?,
        _ if bytes.starts_with(RTF) => rtf::read(&bytes, &mut sink)?,
        FileFormat::Pdf => return Err(ExtractError::refused("the file is not a PDF")),
        FileFormat::Markdown => markdown::read(&charset::decode(&bytes, None)?, &mut sink),
        FileFormat::Mail => mail::read(&bytes, &mut sink)?,
        FileFormat::Html => html::read(&bytes, &mut sink)?,
        // Many programs export HTML tables or tab-separated text under the name of a spreadsheet.
        FileFormat::Office => match charset::decode(&bytes, None) {
            Ok(text) if text.trim_start().starts_with('<') => html::read(&bytes, &mut sink)?,
            Ok(text) => sink.push(&text),
            Err(_) => return Err(ExtractError::unreadable("document", "its signature is missing")),
        },
        _ => sink.push(&charset::decode(&bytes, None)?),
    }
    Ok(sink.finish())
}

/// What [`extract`] returns for a small UTF-8 text, for which no parser runs.
pub(crate) fn without_decoder(input: &Input) -> Option<String> {
    if !matches!(FileFormat::of_file(&input.name), FileFormat::Plain | FileFormat::Table)
        || input.size > INLINE_TEXT_SIZE_MAX
    {
        return None;
    }
    let bytes = input.head();
    let is_document = formats::is_pdf(&input.name, &bytes) || bytes.starts_with(RTF);
    if is_document || bytes.iter().any(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace()) {
        return None;
    }
    let mut sink = Sink::default();
    sink.push(str::from_utf8(&bytes).ok()?);
    Some(sink.finish())
}

fn pdf(input: &Input, sink: &mut Sink) -> Result<(), ExtractError> {
    let last_page = PDF_PAGE_COUNT_MAX.to_string();
    let args = ["-l", &last_page, "-enc", "UTF-8", INPUT_PATH, "-"];
    let converted = PDFTOTEXT.run(&args, input, TEXT_SIZE_MAX as u64)?;
    if !converted.status.success() && converted.output.is_empty() {
        return Err(tools::refusal("PDF", &converted));
    }
    sink.push(&String::from_utf8_lossy(&converted.output));
    Ok(())
}
