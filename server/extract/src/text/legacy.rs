//! Office formats from before 2007, which LibreOffice converts to their successors.

use types::TextGap;

use super::sink::{ReadInner, Sink};
use super::{package, sheet};
use crate::formats::{contains, has_stream, is_encrypted_package};
use crate::job::ExtractError;
use crate::office;

pub(super) fn read(name: &str, bytes: &[u8], sink: &mut Sink, inner: ReadInner) -> Result<(), ExtractError> {
    if is_encrypted_package(bytes) {
        return Err(ExtractError::encrypted());
    }
    let [is_word, is_slides, is_book] =
        ["WordDocument", "PowerPoint Document", "Book"].map(|stream| has_stream(bytes, stream));
    // A file has the streams of whatever is embedded in it, so its extension settles a doubt.
    let target = match name.rsplit('.').next().unwrap_or_default().to_ascii_lowercase().get(..1) {
        Some("x") if is_book || has_stream(bytes, "Workbook") => "xlsx",
        Some("d") if is_word => "docx",
        _ if is_slides => "pptx",
        _ if is_word => "docx",
        _ => return sheet::read_xls(bytes, sink),
    };
    // The conversion drops these: a workbook's embedded files, and the XML of SmartArt.
    let has_objects = target == "xlsx" && contains(bytes, b"M\0B\0D\0");
    sink.note((has_objects || contains(bytes, b"drs/diagrams/")).then_some(TextGap::Embedded));
    match office::convert(name, bytes, target) {
        Ok(converted) => package::read(&converted, sink, inner),
        Err(_) if target == "xlsx" => sheet::read_xls(bytes, sink),
        Err(error) => Err(error),
    }
}
