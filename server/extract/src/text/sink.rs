//! Collects text up to the limit, without control characters or empty lines.

use types::TextGap;

use crate::job::FileText;
use crate::limits::TEXT_SIZE_MAX;
use crate::ocr::Ocr;

/// Adds the text of a file with this name and content, which is inside the one being read.
pub(super) type ReadInner = fn(&str, &[u8], &mut Sink);

/// Becomes a space, unless the text ends with one.
pub(super) const WORD_END: &str = "\u{A0}";

#[derive(Default)]
pub(crate) struct Sink {
    text: String,
    /// Follows the current line.
    aside: String,
    pub(super) ocr: Option<Ocr>,
    pub(super) gap: Option<TextGap>,
    /// How many files the one being read is inside of.
    pub(super) depth: usize,
}

impl Sink {
    pub(crate) fn push(&mut self, text: &str) {
        let mut chars = text.chars();
        while let Some(c) = chars.next()
            && !self.is_full()
        {
            match c {
                // Terminal colours in a log.
                '\x1B' if chars.as_str().starts_with('[') => {
                    let rest = chars.as_str()[1..].trim_start_matches(|c| matches!(c, '0'..='9' | ';'));
                    chars = rest.strip_prefix(|c: char| c.is_ascii_alphabetic()).unwrap_or(rest).chars();
                }
                '\n' | '\r' | '\x0B' | '\x0C' | '\u{85}' | '\u{2028}' | '\u{2029}' => self.end_line(),
                '\t' => self.text.push(c),
                // A soft hyphen or byte order mark would split a word for the index.
                '\u{AD}' | '\u{FEFF}' => {}
                _ if c.is_control() || c == '\u{A0}' => self.end_word(),
                _ => self.text.push(c),
            }
        }
    }

    /// Adds text that would otherwise split a word or a sentence: furigana, a comment, or the words in a picture.
    pub(super) fn push_aside(&mut self, text: &str) {
        if self.aside.len() < TEXT_SIZE_MAX {
            self.aside.push_str(text);
        }
    }

    /// Returns OCR if it can read another page, and otherwise records why not: `gap` if it is off.
    pub(super) fn ocr_or_note(&mut self, gap: TextGap) -> Option<&mut Ocr> {
        match self.ocr.as_ref().map(Ocr::can_read_more) {
            Some(true) => return self.ocr.as_mut(),
            Some(false) => self.note(Some(TextGap::TooLong)),
            None => self.note(Some(gap)),
        }
        None
    }

    pub(super) fn end_word(&mut self) {
        if !self.is_full() && !self.text.is_empty() && !self.text.ends_with([' ', '\t', '\n']) {
            self.text.push(' ');
        }
    }

    pub(crate) fn end_line(&mut self) {
        self.text.truncate(self.text.trim_end_matches([' ', '\t']).len());
        if !self.is_full() && !self.text.is_empty() && !self.text.ends_with('\n') {
            self.text.push('\n');
        }
        if !self.aside.is_empty() {
            let aside = std::mem::take(&mut self.aside);
            self.push(&(aside + "\n"));
        }
    }

    /// Whether the longest character no longer fits.
    pub(super) fn is_full(&self) -> bool {
        self.text.len() + 4 > TEXT_SIZE_MAX
    }

    /// The number of bytes so far.
    pub(crate) fn size(&self) -> usize {
        self.text.trim_end().len()
    }

    /// Records that something is missing. The most serious gap is kept.
    pub(crate) fn note(&mut self, gap: Option<TextGap>) {
        self.gap = self.gap.max(gap);
    }

    pub(crate) fn finish(mut self) -> FileText {
        if !self.aside.is_empty() {
            self.end_line();
        }
        self.note(self.is_full().then_some(TextGap::TooLong));
        self.text.truncate(self.size());
        FileText { text: self.text, gap: self.gap }
    }
}
