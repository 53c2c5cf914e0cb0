//! Splits a text of any size into lines, in UTF-8 or, after a byte order mark, in UTF-16. Pure.

use types::limits::MIB;
use types::{Error, Result};

use crate::limits::LINE_SIZE_MAX;

/// Takes a text in pieces of any size.
#[derive(Debug, Default)]
pub struct LineSplitter {
    /// Known once three bytes have come.
    encoding: Option<Encoding>,
    /// From the start of the current line, or of what is left of one that is too long.
    pending: Vec<u8>,
    is_too_long: bool,
}

#[derive(Clone, Copy, Debug)]
enum Encoding {
    Utf8,
    Utf16(fn([u8; 2]) -> u16),
}

impl LineSplitter {
    /// The lines that this piece completes, without their ends. An empty piece ends the text.
    pub fn push(&mut self, piece: &[u8]) -> Vec<Result<String>> {
        let mut seen = self.pending.len();
        self.pending.extend_from_slice(piece);
        if self.encoding.is_none() && (self.pending.len() >= 3 || piece.is_empty()) {
            let (encoding, mark_size) = match self.pending[..] {
                [0xef, 0xbb, 0xbf, ..] => (Encoding::Utf8, 3),
                [0xff, 0xfe, ..] => (Encoding::Utf16(u16::from_le_bytes), 2),
                [0xfe, 0xff, ..] => (Encoding::Utf16(u16::from_be_bytes), 2),
                _ => (Encoding::Utf8, 0),
            };
            self.pending.drain(..mark_size);
            (self.encoding, seen) = (Some(encoding), 0);
        }
        let Some(encoding) = self.encoding else { return Vec::new() };
        let (width, mut start, mut lines) = (encoding.width(), 0, Vec::new());
        let mut at = seen - seen % width;
        while let Some(end) = encoding.line_end(&self.pending[at..]).map(|size| at + size) {
            lines.push(self.line(encoding, start..end));
            (start, at) = (end + width, end + width);
        }
        if piece.is_empty() && (start < self.pending.len() || self.is_too_long) {
            lines.push(self.line(encoding, start..self.pending.len()));
            start = self.pending.len();
        }
        if self.pending.len() - start > LINE_SIZE_MAX {
            (self.is_too_long, start) = (true, self.pending.len() - self.pending.len() % width);
        }
        self.pending.drain(..start);
        lines
    }

    fn line(&mut self, encoding: Encoding, range: std::ops::Range<usize>) -> Result<String> {
        if std::mem::take(&mut self.is_too_long) || range.len() > LINE_SIZE_MAX {
            return Err(Error::invalid(format!("it is longer than {} MiB", LINE_SIZE_MAX / MIB)));
        }
        let bytes = &self.pending[range];
        let text = match encoding {
            Encoding::Utf8 => String::from_utf8(bytes.to_vec()).ok(),
            Encoding::Utf16(unit) => {
                String::from_utf16(&Vec::from_iter(bytes.as_chunks().0.iter().copied().map(unit))).ok()
            }
        };
        let text = text.filter(|text| !text.contains('\0'));
        text.ok_or_else(|| Error::invalid("it is in an unknown encoding: save the export as UTF-8"))
    }
}

impl Encoding {
    fn width(self) -> usize {
        if matches!(self, Self::Utf8) { 1 } else { 2 }
    }

    /// The bytes before the next line feed.
    fn line_end(self, bytes: &[u8]) -> Option<usize> {
        match self {
            Self::Utf8 => bytes.iter().position(|byte| *byte == b'\n'),
            Self::Utf16(unit) => {
                bytes.as_chunks().0.iter().position(|pair| unit(*pair) == 10).map(|at| 2 * at)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn split(bytes: &[u8], piece_size: usize) -> Vec<Option<String>> {
        let mut splitter = LineSplitter::default();
        bytes
            .chunks(piece_size)
            .chain([&[][..]])
            .flat_map(|piece| splitter.push(piece))
            .map(Result::ok)
            .collect()
    }

    proptest! {
        #[test]
        fn every_encoding_gives_the_same_lines(text in "[a\u{a0a}ä😀\n]{0,20}", piece_size in 1..8usize) {
            let want = Vec::from_iter(text.lines().map(|line| Some(line.to_owned())));
            let marked = format!("\u{feff}{text}");
            let wide = |unit: fn(u16) -> [u8; 2]| Vec::from_iter(marked.encode_utf16().flat_map(unit));
            for bytes in [text.clone().into(), marked.clone().into(), wide(u16::to_le_bytes), wide(u16::to_be_bytes)] {
                prop_assert_eq!(&split(&bytes, piece_size), &want);
            }
        }

        #[test]
        fn the_pieces_make_no_difference(bytes: Vec<u8>, piece_size in 1..8usize) {
            prop_assert_eq!(split(&bytes, piece_size), split(&bytes, 1000));
        }
    }

    #[test]
    fn a_line_that_is_too_long_is_not_kept_and_spares_the_next() {
        let (mut splitter, piece) = (LineSplitter::default(), vec![b'x'; MIB]);
        for _ in 0..LINE_SIZE_MAX / MIB + 2 {
            assert!(splitter.push(&piece).is_empty() && splitter.pending.len() <= LINE_SIZE_MAX);
        }
        let lines = Vec::from_iter(splitter.push(b"\nb\n\xe4\n").into_iter().map(Result::ok));
        assert_eq!(lines, [None, Some("b".to_owned()), None]);
    }
}
