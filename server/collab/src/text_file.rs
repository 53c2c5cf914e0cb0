//! A file's bytes as the text of a document, and back, in the file's encoding and with its line endings. Pure.

use encoding_rs::WINDOWS_1252;
use merge::{Grain, hunks};

/// The bytes that decide whether a file without a byte-order mark is UTF-16 or binary. The web app looks at the same.
const SAMPLE_SIZE: usize = 4096;
const MARK: &str = "\u{feff}";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Encoding {
    #[default]
    Utf8,
    Utf16Le,
    Utf16Be,
    Windows1252,
}

/// A decoded file. The default is an empty one in UTF-8.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TextFile {
    /// Its lines end in `\n`.
    pub text: String,
    encoding: Encoding,
    has_mark: bool,
    /// The real ending of each line.
    endings: Vec<&'static str>,
}

impl TextFile {
    /// `None` for a binary file.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (encoding, raw) = match detect(bytes)? {
            Encoding::Utf16Le => (Encoding::Utf16Le, from_utf16(bytes, u16::from_le_bytes)?),
            Encoding::Utf16Be => (Encoding::Utf16Be, from_utf16(bytes, u16::from_be_bytes)?),
            _ => match str::from_utf8(bytes) {
                Ok(raw) => (Encoding::Utf8, raw.to_owned()),
                Err(_) => {
                    (Encoding::Windows1252, WINDOWS_1252.decode_without_bom_handling(bytes).0.into_owned())
                }
            },
        };
        let (has_mark, mut rest) = (raw.starts_with(MARK), raw.strip_prefix(MARK).unwrap_or(&raw));
        let (mut text, mut endings) = (String::with_capacity(rest.len()), Vec::new());
        while let Some(at) = rest.find(['\r', '\n']) {
            let ending = ["\r\n", "\r", "\n"].into_iter().find(|ending| rest[at..].starts_with(ending))?;
            text.extend([&rest[..at], "\n"]);
            endings.push(ending);
            rest = &rest[at + ending.len()..];
        }
        Some(Self { text: text + rest, encoding, has_mark, endings })
    }

    /// The bytes of this file with another text. If its encoding cannot hold that text, they are UTF-8 with a mark.
    pub fn encode(&self, text: &str) -> Vec<u8> {
        let body = self.with_endings(&text.replace("\r\n", "\n"));
        let marked = || format!("{MARK}{body}");
        let bytes = encode(&if self.has_mark { marked() } else { body.clone() }, self.encoding);
        let is_readable = |bytes: &Vec<u8>| match (self.encoding, detect(bytes)) {
            (Encoding::Utf8, _) => true,
            (Encoding::Windows1252, _) => bytes.is_ascii() || str::from_utf8(bytes).is_err(),
            (encoding, detected) => detected == Some(encoding),
        };
        let fallback = if self.encoding == Encoding::Windows1252 { Encoding::Utf8 } else { self.encoding };
        bytes.filter(is_readable).or_else(|| encode(&marked(), fallback)).expect("Unicode holds any text")
    }

    /// Lines that were there keep their endings, and new ones get the most common.
    fn with_endings(&self, text: &str) -> String {
        let count = |wanted: &&str| self.endings.iter().filter(|ending| *ending == wanted).count();
        let usual = ["\r", "\r\n", "\n"].into_iter().max_by_key(count).unwrap_or("\n");
        if count(&usual) == self.endings.len() {
            return text.replace('\n', usual);
        }
        let (mut body, mut endings, mut done) = (String::new(), self.endings.iter().copied(), 0);
        let keep = |body: &mut String, part: &str, endings: &mut dyn Iterator<Item = &str>| {
            for line in part.split_inclusive('\n') {
                match line.strip_suffix('\n') {
                    Some(line) => body.extend([line, endings.next().unwrap_or(usual)]),
                    None => body.push_str(line),
                }
            }
        };
        for hunk in hunks(self.text.as_bytes(), text.as_bytes(), Grain::Words) {
            keep(&mut body, &self.text[done..hunk.before.start], &mut endings);
            let replaced =
                Vec::from_iter(endings.by_ref().take(self.text[hunk.before.clone()].matches('\n').count()));
            keep(&mut body, &text[hunk.after], &mut replaced.into_iter());
            done = hunk.before.end;
        }
        keep(&mut body, &self.text[done..], &mut endings);
        body
    }
}

/// Tells UTF-16 from the encodings without zero bytes, for which it returns UTF-8.
fn detect(bytes: &[u8]) -> Option<Encoding> {
    let sample = &bytes[..bytes.len().min(SAMPLE_SIZE)];
    let zeros = |first| sample.iter().skip(first).step_by(2).filter(|byte| **byte == 0).count();
    match (sample, zeros(0), zeros(1)) {
        ([0xff, 0xfe, ..], ..) => Some(Encoding::Utf16Le),
        ([0xfe, 0xff, ..], ..) => Some(Encoding::Utf16Be),
        ([0xef, 0xbb, 0xbf, ..], ..) | (_, 0, 0) => Some(Encoding::Utf8),
        (_, 0, odd) if odd > sample.len() / 4 => Some(Encoding::Utf16Le),
        (_, even, 0) if even > sample.len() / 4 => Some(Encoding::Utf16Be),
        _ => None,
    }
}

fn from_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Option<String> {
    let (pairs, []) = bytes.as_chunks() else { return None };
    char::decode_utf16(pairs.iter().copied().map(unit)).collect::<Result<_, _>>().ok()
}

fn encode(raw: &str, encoding: Encoding) -> Option<Vec<u8>> {
    match encoding {
        Encoding::Utf8 => Some(raw.as_bytes().to_vec()),
        Encoding::Utf16Le => Some(raw.encode_utf16().flat_map(u16::to_le_bytes).collect()),
        Encoding::Utf16Be => Some(raw.encode_utf16().flat_map(u16::to_be_bytes).collect()),
        Encoding::Windows1252 => {
            let (bytes, _, is_lossy) = WINDOWS_1252.encode(raw);
            (!is_lossy).then(|| bytes.into_owned())
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn an_edit_changes_no_other_byte() {
        type Case = (&'static [u8], &'static str, &'static [u8]);
        let cases: [Case; 9] = [
            (b"a\r\nb", "a\nb\nc", b"a\r\nb\r\nc"),
            (b"a\rb\r", "a\nB\n", b"a\rB\r"),
            (b"a\r\nb\nc\r\nd\n\n", "a!\nb\nnew\nc\nd\n\n", b"a!\r\nb\nnew\nc\r\nd\n\n"),
            (b"\xef\xbb\xbfa", "äa", b"\xef\xbb\xbf\xc3\xa4a"),
            (b"\xff\xfea\0\r\0\n\0", "😀\n", b"\xff\xfe\x3d\xd8\x00\xde\r\0\n\0"),
            (b"\0a\0b", "abc", b"\0a\0b\0c"),
            (b"\xe4 \x80", "ä €ö", b"\xe4 \x80\xf6"),
            // Neither could be read again as it was.
            (b"\xe4", "ä→", b"\xef\xbb\xbf\xc3\xa4\xe2\x86\x92"),
            (b"a\0b\0", "東京", b"\xff\xfe\x71\x67\xac\x4e"),
        ];
        for (before, text, after) in cases {
            let encoded = TextFile::decode(before).unwrap().encode(text);
            assert_eq!(encoded.escape_ascii().to_string(), after.escape_ascii().to_string());
            assert_eq!(TextFile::decode(after).unwrap().text, text);
        }
    }

    #[test]
    fn binary_files_are_not_text() {
        for bytes in [&b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR"[..], b"\xff\xfea", b"\xff\xfe\x00\xd8"] {
            assert_eq!(TextFile::decode(bytes), None);
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn any_text_file_is_written_as_it_was(
            bytes in prop::collection::vec(prop::sample::select(&b"a \r\n\0\xef\xbb\xbf\xff\xfe\x81"[..]), 0..12),
        ) {
            crate::fuzz::file(&bytes);
        }
    }
}
