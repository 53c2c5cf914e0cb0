//! The words in pictures. Without OCR, a document with pictures says that they were left out.

use base64::Engine;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use bytes::Bytes;
use types::TextGap;

use super::sink::Sink;
use crate::job::{ExtractError, Input};
use crate::limits::OCR_SIDE;
use crate::ocr::has_room_for_words;
use crate::picture;

/// Reads all pages of a picture.
pub(super) fn read(input: &Input, sink: &mut Sink) -> Result<(), ExtractError> {
    for (number, page) in picture::pages(input, &input.head(), OCR_SIDE).enumerate() {
        let Some(ocr) = sink.ocr_or_note(TextGap::NoTextLayer) else { break };
        match page.and_then(|page| ocr.read_picture(page)) {
            Ok(text) => sink.push_aside(&text),
            Err(error) if number == 0 => return Err(error),
            Err(_) => sink.note(Some(TextGap::Damaged)),
        }
    }
    Ok(())
}

/// Reads a picture inside a document. Without OCR, its start is enough.
pub(super) fn read_inner(bytes: &[u8], sink: &mut Sink) {
    if imagesize::blob_size(bytes)
        .is_ok_and(|size| !has_room_for_words(size.width as u32, size.height as u32))
        || sink.ocr_or_note(TextGap::Embedded).is_none()
    {
        return;
    }
    // libjpeg reports errors by unwinding, which must not cost the rest of the document.
    let decode =
        std::panic::AssertUnwindSafe(|| read(&Input::whole("", Bytes::copy_from_slice(bytes)), sink));
    if !matches!(std::panic::catch_unwind(decode), Ok(Ok(()))) {
        sink.note(Some(TextGap::Embedded));
    }
}

/// Reads the picture that a URL contains. Those that it only points to are not part of the file.
pub(super) fn read_data_url(url: &[u8], sink: &mut Sink) {
    if let Some(data) =
        url.strip_prefix(b"data:image/").and_then(|rest| rest.splitn(2, |byte| *byte == b',').nth(1))
    {
        let digits =
            Vec::from_iter(data.iter().copied().filter(|byte| !byte.is_ascii_whitespace() && *byte != b'='));
        read_inner(BASE64_STANDARD_NO_PAD.decode(digits).as_deref().unwrap_or(data), sink);
    }
}
