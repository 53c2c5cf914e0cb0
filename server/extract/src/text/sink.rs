//! Collects text up to the limit, without control characters or empty lines.

use crate::limits::TEXT_SIZE_MAX;

#[derive(Default)]
pub(super) struct Sink {
    text: String,
}

impl Sink {
    pub(super) fn push(&mut self, text: &str) {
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

    pub(super) fn end_word(&mut self) {
        if !self.is_full() && !self.text.is_empty() && !self.text.ends_with([' ', '\t', '\n']) {
            self.text.push(' ');
        }
    }

    pub(super) fn end_line(&mut self) {
        self.text.truncate(self.text.trim_end_matches([' ', '\t']).len());
        if !self.is_full() && !self.text.is_empty() && !self.text.ends_with('\n') {
            self.text.push('\n');
        }
    }

    /// Whether the longest character no longer fits.
    pub(super) fn is_full(&self) -> bool {
        self.text.len() + 4 > TEXT_SIZE_MAX
    }

    pub(super) fn is_empty(&self) -> bool {
        self.text.trim_start().is_empty()
    }

    pub(super) fn finish(mut self) -> String {
        self.text.truncate(self.text.trim_end().len());
        self.text
    }
}
