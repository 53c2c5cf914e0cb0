//! The entry point for `make fuzz`. It panics if the bytes break a promise.

use crate::job::Input;
use crate::limits::OCR_PAGE_COUNT_MAX;
use crate::picture::{date_in_name, tiff};
use crate::text::escapes::unescape;
use crate::video::{Tracks, cues};

/// Undoing escapes never lengthens a text, and a TIFF's pages are as large as their file. A video's plan stays inside its file.
pub fn file(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    for name in ["a.json", "a.ics", "a.vcf", "a.xml"] {
        assert!(unescape(name, &text).len() <= text.len());
    }
    assert!(tiff::pages(bytes).take(OCR_PAGE_COUNT_MAX).all(|page| page.len() == bytes.len()));
    assert!(date_in_name(&text).is_none_or(|taken| taken.seconds > 0));
    let size = bytes.len() as u64;
    let cues = cues(&Input::whole("a.mkv", bytes.to_vec().into())).unwrap_or_default();
    assert!(cues.iter().all(|(_, offset)| *offset <= size));
    if let Ok(tracks) = Tracks::parse(&text, &text) {
        let packets =
            if cues.is_empty() { tracks.packets(&text).unwrap_or_default() } else { tracks.clusters(&cues) };
        let first = tracks.plan(packets, size, true).ok().and_then(|plan| plan.segment(360, 0));
        assert!(first.is_none_or(|(_, ranges)| ranges.iter().all(|range| range.end <= size)));
    }
}
