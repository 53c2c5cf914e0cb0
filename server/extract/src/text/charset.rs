//! Detects a text's encoding, and distinguishes text from binary data.

use std::borrow::Cow;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, ISO_2022_JP, UTF_8, UTF_16BE, UTF_16LE};

use crate::formats::{contains, preamble};
use crate::job::ExtractError;
use crate::limits::ENCODING_SAMPLE_SIZE;

/// Decodes `bytes`, which may end inside a character. A `declared` encoding counts only if they are not Unicode.
pub(super) fn decode<'a>(
    bytes: &'a [u8],
    declared: Option<&'static Encoding>,
) -> Result<Cow<'a, str>, ExtractError> {
    match bytes {
        [0xFF, 0xFE, 0, 0, rest @ ..] => return Ok(utf32(rest, u32::from_le_bytes)),
        [0, 0, 0xFE, 0xFF, rest @ ..] => return Ok(utf32(rest, u32::from_be_bytes)),
        _ => {}
    }
    let head = preamble(bytes);
    let encoding = match Encoding::for_bom(bytes).map(|(encoding, _)| encoding).or_else(|| bare_utf16(head)) {
        Some(encoding) => encoding,
        None if is_binary(head) => return Err(ExtractError::refused("the file holds binary data, not text")),
        None if head.is_ascii() && contains(head, b"\x1B$B") => ISO_2022_JP,
        None => {
            // Some ASCII is kept before the first non-ASCII byte, because the detector scores pairs of letters.
            let rest = &bytes[Encoding::ascii_valid_up_to(bytes).saturating_sub(16)..];
            let sample = &rest[..rest.len().min(ENCODING_SAMPLE_SIZE)];
            if is_mostly_utf8(sample) { UTF_8 } else { declared.unwrap_or_else(|| guess(sample)) }
        }
    };
    Ok(encoding.decode(bytes).0)
}

/// Whether the first [`PREAMBLE_SIZE_MAX`](crate::PREAMBLE_SIZE_MAX) bytes of a file of unknown type are text.
pub fn is_text(head: &[u8]) -> bool {
    Encoding::for_bom(head).is_some() || !(head.contains(&0) || is_binary(head))
}

fn utf32(bytes: &[u8], unit: fn([u8; 4]) -> u32) -> Cow<'static, str> {
    bytes.as_chunks().0.iter().filter_map(|bytes| char::from_u32(unit(*bytes))).collect()
}

/// UTF-16 without a byte order mark has spaces or line ends in the right byte order, and few impossible characters.
fn bare_utf16(head: &[u8]) -> Option<&'static Encoding> {
    if !head.contains(&0) || (!is_binary(head) && is_mostly_utf8(head)) {
        return None;
    }
    let score = |encoding: &'static Encoding| {
        let text = encoding.decode_without_bom_handling(head).0;
        let is_odd = |c: &char| {
            (c.is_control() && !c.is_whitespace())
                || matches!(c, '\u{E000}'..='\u{F8FF}' | '\u{FFFD}'..='\u{FFFF}')
        };
        let is_plausible = text.chars().filter(is_odd).count() * 200 <= head.len();
        let ascii_count = text.chars().filter(|c| c.is_ascii_graphic() || c.is_ascii_whitespace()).count();
        (is_plausible && ascii_count > 0).then_some((ascii_count, encoding))
    };
    [UTF_16BE, UTF_16LE].into_iter().filter_map(score).max_by_key(|(count, _)| *count).map(|found| found.1)
}

/// A tenth of random bytes are control characters. Logs have escape sequences, and DOS files end in Ctrl-Z.
fn is_binary(head: &[u8]) -> bool {
    let is_odd = |byte: &&u8| matches!(byte, 0..=7 | 0x0E..=0x19 | 0x1C..=0x1F);
    head.iter().filter(is_odd).count() * 25 > head.len()
}

/// Tolerates a few damaged characters, and one that is cut off at the end.
fn is_mostly_utf8(sample: &[u8]) -> bool {
    let (mut valid_count, mut invalid_count) = (0, 0);
    for chunk in sample.utf8_chunks() {
        valid_count += chunk.valid().chars().filter(|c| !c.is_ascii()).count();
        invalid_count += usize::from(!chunk.invalid().is_empty());
    }
    invalid_count * 3 <= valid_count
}

fn guess(sample: &[u8]) -> &'static Encoding {
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(sample, false);
    detector.guess(None, Utf8Detection::Deny)
}
