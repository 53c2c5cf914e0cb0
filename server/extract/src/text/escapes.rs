//! Undoes the escapes of text formats, so that `Z\u00fcrich` and `Gen&#232;ve` are words. Pure.

use std::borrow::Cow;

use quick_xml::escape::resolve_xml_entity;

/// The longest entity, `&#x10FFFF;`.
const ENTITY_SIZE: usize = 10;

/// The text of a file with this name as it was meant.
pub(crate) fn unescape<'a>(name: &str, text: &'a str) -> Cow<'a, str> {
    match &*name.rsplit('.').next().unwrap_or_default().to_ascii_lowercase() {
        "json" | "jsonl" | "ndjson" | "geojson" | "ipynb" | "properties" | "yaml" | "yml" | "toml" => {
            replace(text, '\\', backslash).into()
        }
        // Long lines are folded anywhere, even inside a word (RFC 5545, section 3.1).
        "ics" | "vcf" => {
            let unfolded =
                without_quoting(&text.replace("\r\n", "\n")).replace("\n ", "").replace("\n\t", "");
            replace(&unfolded, '\\', backslash).into()
        }
        extension if extension == "xml" || text.starts_with("<?xml") => replace(text, '&', entity).into(),
        _ => text.into(),
    }
}

/// Decodes the values that vCard 2.1 and vCalendar have in quoted-printable, each in its own character set.
fn without_quoting(text: &str) -> String {
    let (mut lines, mut plain) = (text.split_inclusive('\n'), String::with_capacity(text.len()));
    while let Some(line) = lines.next() {
        let (key, value) = line.split_once(':').unwrap_or_default();
        let options = key.to_ascii_uppercase();
        if !options.contains("QUOTED-PRINTABLE") {
            plain += line;
            continue;
        }
        let mut value = value.to_owned();
        while value.ends_with("=\n") {
            value.truncate(value.len() - 2);
            value += lines.next().unwrap_or_default();
        }
        let mut pieces = value.split('=');
        let mut bytes = Vec::from(pieces.next().unwrap_or_default());
        for piece in pieces {
            match piece.get(..2).and_then(|digits| u8::from_str_radix(digits, 16).ok()) {
                Some(byte) => bytes.extend([byte].into_iter().chain(piece.bytes().skip(2))),
                None => bytes.extend("=".bytes().chain(piece.bytes())),
            }
        }
        let label = options.split(';').find_map(|option| option.strip_prefix("CHARSET="));
        let guess =
            if str::from_utf8(&bytes).is_ok() { encoding_rs::UTF_8 } else { encoding_rs::WINDOWS_1252 };
        let encoding =
            label.and_then(|label| encoding_rs::Encoding::for_label(label.as_bytes())).unwrap_or(guess);
        let decoded = encoding.decode_without_bom_handling(&bytes).0;
        plain.extend([key, ":", if decoded.len() <= value.len() { &decoded } else { &value }]);
    }
    plain
}

/// `read` gets what follows a `start`, and returns the character and the rest if that is an escape.
fn replace(mut text: &str, start: char, read: fn(&str) -> Option<(char, &str)>) -> String {
    let mut plain = String::with_capacity(text.len());
    while let Some((before, after)) = text.split_once(start) {
        let (c, rest) = read(after).unwrap_or((start, after));
        plain.push_str(before);
        plain.push(c);
        text = rest;
    }
    plain + text
}

fn backslash(text: &str) -> Option<(char, &str)> {
    fn unit(text: &str) -> Option<(u16, &str)> {
        let (digits, rest) = text.strip_prefix('u')?.split_at_checked(4)?;
        Some((u16::from_str_radix(digits, 16).ok()?, rest))
    }
    let (first, rest) = (text.chars().next()?, text.get(1..)?);
    match first {
        'n' | 'r' => Some(('\n', rest)),
        't' => Some(('\t', rest)),
        '\\' | '"' | '/' | ',' | ';' => Some((first, rest)),
        _ => {
            let (high, rest) = unit(text)?;
            char::from_u32(high.into()).map(|c| (c, rest)).or_else(|| {
                let (low, rest) = unit(rest.strip_prefix('\\')?)?;
                Some((char::decode_utf16([high, low]).next()?.ok()?, rest))
            })
        }
    }
}

fn entity(text: &str) -> Option<(char, &str)> {
    let end = text.bytes().take(ENTITY_SIZE).position(|byte| byte == b';')?;
    let c = match text[..end].strip_prefix('#') {
        Some(number) => {
            let (digits, radix) = number.strip_prefix(['x', 'X']).map_or((number, 10), |hex| (hex, 16));
            char::from_u32(u32::from_str_radix(digits, radix).ok()?)?
        }
        None => resolve_xml_entity(&text[..end])?.chars().next()?,
    };
    Some((c, &text[end + 1..]))
}
