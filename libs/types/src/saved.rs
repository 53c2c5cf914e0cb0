//! Decodes text files written by editors, spreadsheets and shells.
//!
//! Pure: bytes in, text out. All user-written files are read through this module. It honours a byte order
//! mark and never guesses an encoding.

use crate::{Error, Result};

const ADVICE: &str = "save it as UTF-8";

/// Decodes a text file. A byte order mark selects UTF-8 or UTF-16 and is stripped; the default is UTF-8.
/// Classic Mac line endings become `\n`. Returns `Invalid` with the line number for malformed input.
pub fn decode_text_file(bytes: &[u8]) -> Result<String> {
    let text = match bytes {
        [0xef, 0xbb, 0xbf, text @ ..] => from_utf8(text)?,
        [0xff, 0xfe, text @ ..] => from_utf16(text, u16::from_le_bytes)?,
        [0xfe, 0xff, text @ ..] => from_utf16(text, u16::from_be_bytes)?,
        text => from_utf8(text)?,
    };
    if let Some(at) = text.find('\0') {
        let line = line_at(&text.as_bytes()[..at]);
        return Err(Error::invalid(format!(
            "line {line} has a NUL byte, as UTF-16 without a byte order mark has: {ADVICE}"
        )));
    }
    Ok(if text.contains('\n') { text } else { text.replace('\r', "\n") })
}

fn from_utf8(bytes: &[u8]) -> Result<String> {
    let text = std::str::from_utf8(bytes).map_err(|e| {
        let line = line_at(&bytes[..e.valid_up_to()]);
        Error::invalid(format!("line {line} is not UTF-8, but perhaps Windows-1252 or Latin-1: {ADVICE}"))
    })?;
    Ok(text.to_owned())
}

fn from_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let units = pairs.iter().map(|pair| unit(*pair));
    let text = char::decode_utf16(units).collect::<Result<String, _>>();
    match text {
        Ok(text) if rest.is_empty() => Ok(text),
        _ => Err(Error::invalid(format!("it starts like UTF-16 but is not valid UTF-16: {ADVICE}"))),
    }
}

/// The 1-based line number of the position after these bytes.
fn line_at(before: &[u8]) -> usize {
    1 + before.iter().filter(|byte| **byte == b'\n').count()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn text_is_the_same_however_it_was_saved() {
        let text = "größe\n\u{1f389}\n";
        for bytes in [
            text.as_bytes().to_vec(),
            [b"\xef\xbb\xbf", text.as_bytes()].concat(),
            utf16(&format!("\u{feff}{text}"), u16::to_le_bytes),
            utf16(&format!("\u{feff}{text}"), u16::to_be_bytes),
            text.replace('\n', "\r").into_bytes(),
        ] {
            assert_eq!(decode_text_file(&bytes).as_deref(), Ok(text), "{bytes:?}");
        }
        assert_eq!(decode_text_file(b"a\r\nb\r\n").as_deref(), Ok("a\r\nb\r\n"), "lines() handles CRLF");
        assert_eq!(decode_text_file(b"").as_deref(), Ok(""));
    }

    #[test]
    fn nothing_is_guessed() {
        for (bytes, want) in [
            (&b"a\ngr\xf6\xdfe"[..], "line 2 is not UTF-8"),
            (b"a\0\n\0", "line 1 has a NUL byte"),
            (b"\xff\xfea\0\n", "starts like UTF-16"),
            (b"\xff\xfe\0\xd8", "starts like UTF-16"),
            (b"\xff\xfe\0\0a\0\0\0", "has a NUL byte"),
        ] {
            let error = decode_text_file(bytes).unwrap_err();
            assert!(error.message().contains(want) && error.message().ends_with(ADVICE), "{error}");
        }
    }
}
