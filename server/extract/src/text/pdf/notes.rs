//! A PDF's comments, bookmarks and attachments, which poppler's programs leave out.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};

use hayro_syntax::Pdf;
use hayro_syntax::object::{self, Array, Dict, Name};

use crate::limits::{PDF_BOOKMARK_COUNT_MAX, PDF_PAGE_COUNT_MAX};

/// Annotations whose `Contents` describe them or are drawn on the page (ISO 32000-1, 12.5.6.2).
const NO_COMMENTS: [&str; 4] = ["Link", "Widget", "Popup", "FreeText"];

#[derive(Default)]
pub(super) struct PdfNotes {
    /// Each with its page, counted from 0.
    pub comments: Vec<(usize, String)>,
    pub bookmarks: BTreeSet<String>,
    pub has_attachments: bool,
}

impl PdfNotes {
    /// Empty for a file that only poppler can repair.
    pub(super) fn read(bytes: &[u8]) -> Self {
        catch_unwind(AssertUnwindSafe(|| Pdf::new(bytes.to_vec()).ok().map(|pdf| Self::of(&pdf))))
            .ok()
            .flatten()
            .unwrap_or_default()
    }

    fn of(pdf: &Pdf) -> Self {
        let root = pdf.xref().get::<Dict<'_>>(pdf.xref().root_id());
        let entry = |key: &[u8]| root.as_ref()?.get::<Dict<'_>>(key);
        let names = entry(b"Names");
        let files = names.and_then(|names| names.get::<Dict<'_>>(&b"EmbeddedFiles"[..]));
        let has_entries = |key: &[u8]| files.as_ref()?.get::<Array<'_>>(key)?.raw_iter().next();
        let mut notes = Self {
            comments: Vec::new(),
            bookmarks: entry(b"Outlines").map(bookmarks).unwrap_or_default(),
            has_attachments: has_entries(b"Names").or(has_entries(b"Kids")).is_some(),
        };
        for (number, page) in pdf.pages().iter().take(PDF_PAGE_COUNT_MAX as usize).enumerate() {
            let Some(annotations) = page.raw().get::<Array<'_>>(&b"Annots"[..]) else { continue };
            for annotation in annotations.iter::<Dict<'_>>() {
                let Some(kind) = annotation.get::<Name<'_>>(&b"Subtype"[..]) else { continue };
                notes.has_attachments |= kind.as_str() == "FileAttachment";
                let contents = annotation.get::<object::String<'_>>(&b"Contents"[..]);
                let comment = contents.filter(|_| !NO_COMMENTS.contains(&kind.as_str()));
                notes.comments.extend(comment.map(|text| (number, decode(text.as_bytes()))));
            }
        }
        notes
    }
}

/// The titles in an outline (ISO 32000-1, 12.3.3). The limit also ends a cycle.
fn bookmarks(outline: Dict<'_>) -> BTreeSet<String> {
    let (mut items, mut titles) = (vec![outline], BTreeSet::new());
    for _ in 0..=PDF_BOOKMARK_COUNT_MAX {
        let Some(item) = items.pop() else { break };
        titles.extend(item.get::<object::String<'_>>(&b"Title"[..]).map(|title| decode(title.as_bytes())));
        items.extend([&b"Next"[..], b"First"].into_iter().filter_map(|key| item.get::<Dict<'_>>(key)));
    }
    titles
}

/// Without a byte order mark, its letters are those of Latin-1.
fn decode(text: &[u8]) -> String {
    encoding_rs::WINDOWS_1252.decode(text).0.into_owned()
}
