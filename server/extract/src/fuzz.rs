//! The entry point for `make fuzz`. It panics if the bytes break a promise.

use crate::limits::OCR_PAGE_COUNT_MAX;
use crate::picture::{date_in_name, tiff};
use crate::text::escapes::unescape;

/// Undoing escapes never lengthens a text, and a TIFF's pages are as large as their file.
pub fn file(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    for name in ["a.json", "a.ics", "a.xml"] {
        assert!(unescape(name, &text).len() <= text.len());
    }
    assert!(tiff::pages(bytes).take(OCR_PAGE_COUNT_MAX).all(|page| page.len() == bytes.len()));
    assert!(date_in_name(&text).is_none_or(|taken| taken.seconds > 0));
}
