//! Extracts the text of an RTF document, decoding it with each font's code page.

use std::collections::BTreeMap;

use encoding_rs::{Encoding, WINDOWS_1252};
use types::TextGap;

use super::pictures;
use super::sink::Sink;
use crate::job::ExtractError;
use crate::limits::RTF_DEPTH_MAX;

/// Groups without visible text. The others start with `\*`.
const HIDDEN: &str = "fonttbl colortbl stylesheet info objdata fldinst listtable revtbl deleted sp";
/// Optional groups that do have visible text: footnotes, comments and text boxes.
const SHOWN: [&[u8]; 3] = [b"\\footnote", b"\\annotation", b"\\shpinst"];

/// The state that nested groups inherit.
#[derive(Clone, Copy)]
struct Group {
    is_hidden: bool,
    /// The group is a footnote, a comment or a text box, which ends with it.
    is_note: bool,
    /// The group's own text is a picture in hexadecimal.
    is_picture: bool,
    /// It repeats a picture for older programs.
    is_fallback: bool,
    /// A comment goes aside, since it may stand inside a word.
    push: fn(&mut Sink, &str),
    font: i32,
    /// How many substitute characters follow each `\u`.
    substitute_count: i32,
}

struct Parser<'a> {
    sink: &'a mut Sink,
    group: Group,
    encoding: &'static Encoding,
    fonts: BTreeMap<i32, &'static Encoding>,
    /// Text is decoded in runs, because a character may take several escapes.
    bytes: Vec<u8>,
    units: Vec<u16>,
    substitutes_left: i32,
    /// The current picture, half a byte each.
    nibbles: Vec<u8>,
}

pub(super) fn read(mut rest: &[u8], sink: &mut Sink) -> Result<(), ExtractError> {
    let group = Group {
        is_hidden: false,
        is_note: false,
        is_picture: false,
        is_fallback: false,
        push: Sink::push,
        font: 0,
        substitute_count: 1,
    };
    let (fonts, bytes, units, nibbles) = Default::default();
    let mut parser =
        Parser { sink, group, encoding: WINDOWS_1252, fonts, bytes, units, substitutes_left: 0, nibbles };
    let mut outer = Vec::new();
    while let Some(&byte) = rest.split_off_first() {
        match byte {
            b'{' if outer.len() == RTF_DEPTH_MAX => {
                return Err(ExtractError::unreadable("RTF", "its groups are nested too deeply"));
            }
            b'{' => {
                outer.push(parser.group);
                (parser.group.is_note, parser.group.is_picture) = (false, false);
                parser.flush_bytes();
                let optional = rest.trim_ascii_start().strip_prefix(b"\\*").map(<[u8]>::trim_ascii_start);
                let is_shown = |next: &[u8]| SHOWN.iter().any(|word| next.starts_with(word));
                parser.group.is_hidden |= optional.is_some_and(|next| !is_shown(next));
            }
            b'}' => {
                parser.flush_bytes();
                if parser.group.is_note {
                    parser.push("\n");
                }
                if parser.group.is_picture {
                    parser.end_picture();
                }
                parser.substitutes_left = 0;
                parser.group = outer.pop().unwrap_or(group);
            }
            b'\\' => parser.escape(&mut rest),
            b'\r' | b'\n' => {}
            _ if parser.group.is_picture => {
                parser.nibbles.extend(char::from(byte).to_digit(16).map(|it| it as u8))
            }
            _ => parser.push_byte(byte),
        }
    }
    parser.push("");
    Ok(())
}

impl Parser<'_> {
    fn escape(&mut self, rest: &mut &[u8]) {
        let word = take_while(rest, u8::is_ascii_alphabetic);
        if !word.is_empty() {
            let number = take_while(rest, |byte| byte.is_ascii_digit() || *byte == b'-').parse().unwrap_or(1);
            *rest = rest.strip_prefix(b" ").unwrap_or(rest);
            if word == "bin" {
                *rest = rest.get(number.max(0) as usize..).unwrap_or_default();
            }
            return self.control(word, number);
        }
        match rest.split_off_first() {
            Some(b'\'') => {
                let digits = rest.split_off(..2).and_then(|digits| str::from_utf8(digits).ok());
                self.push_byte(digits.and_then(|digits| u8::from_str_radix(digits, 16).ok()).unwrap_or(b' '));
            }
            Some(b'~') => self.push_byte(b' '),
            Some(b'_') => self.push_byte(b'-'),
            Some(b'\r' | b'\n') => self.push("\n"),
            Some(&byte @ (b'\\' | b'{' | b'}')) => self.push_byte(byte),
            _ => {}
        }
    }

    fn control(&mut self, word: &str, number: i32) {
        self.flush_bytes();
        match word {
            "u" if !self.group.is_hidden => {
                self.units.push(number as u16);
                self.substitutes_left = self.group.substitute_count;
            }
            "uc" => self.group.substitute_count = number,
            "f" => self.group.font = number,
            "ansicpg" => self.encoding = code_page(number).unwrap_or(self.encoding),
            "fcharset" => {
                self.fonts.extend(font_encoding(number).map(|encoding| (self.group.font, encoding)))
            }
            "par" | "line" | "row" | "sect" | "page" => self.push("\n"),
            "pict" => (self.group.is_picture, self.group.is_hidden) = (!self.group.is_fallback, true),
            "nonshppict" | "shprslt" => (self.group.is_fallback, self.group.is_hidden) = (true, true),
            "object" => self.sink.note(Some(TextGap::Embedded)),
            "annotation" => {
                self.flush_units();
                (self.group.is_note, self.group.push) = (true, Sink::push_aside);
            }
            "footnote" | "shptxt" => {
                self.group.is_note = true;
                self.push("\n");
            }
            "tab" | "cell" | "nestcell" | "emspace" | "enspace" | "bullet" => self.push("\t"),
            "emdash" | "endash" => self.push("–"),
            "lquote" | "rquote" => self.push("'"),
            "ldblquote" | "rdblquote" => self.push("\""),
            // Header and footer text lies in the middle of the body.
            _ if word.starts_with("header") || word.starts_with("footer") => self.push("\n"),
            _ => self.group.is_hidden |= number != 0 && HIDDEN.split(' ').any(|hidden| hidden == word),
        }
    }

    fn end_picture(&mut self) {
        let bytes = Vec::from_iter(self.nibbles.as_chunks().0.iter().map(|[high, low]| high << 4 | low));
        pictures::read_inner(&bytes, self.sink);
        self.nibbles.clear();
    }

    fn push_byte(&mut self, byte: u8) {
        if self.substitutes_left > 0 {
            self.substitutes_left -= 1;
        } else if !self.group.is_hidden {
            self.flush_units();
            self.bytes.push(byte);
        }
    }

    fn push(&mut self, text: &str) {
        self.flush_bytes();
        self.flush_units();
        if !self.group.is_hidden {
            (self.group.push)(self.sink, text);
        }
    }

    fn flush_bytes(&mut self) {
        if !self.bytes.is_empty() {
            let encoding = self.fonts.get(&self.group.font).unwrap_or(&self.encoding);
            (self.group.push)(self.sink, &encoding.decode_without_bom_handling(&self.bytes).0);
            self.bytes.clear();
        }
    }

    fn flush_units(&mut self) {
        if !self.units.is_empty() {
            (self.group.push)(self.sink, &String::from_utf16_lossy(&self.units));
            self.units.clear();
        }
    }
}

/// Splits off the ASCII characters at the start that satisfy `is_part`.
fn take_while<'a>(rest: &mut &'a [u8], is_part: impl Fn(&u8) -> bool) -> &'a str {
    let (taken, after) = rest.split_at(rest.iter().take_while(|byte| is_part(byte)).count());
    *rest = after;
    str::from_utf8(taken).unwrap_or_default()
}

fn font_encoding(charset: i32) -> Option<&'static Encoding> {
    code_page(match charset {
        0 => 1252,
        77 => 10000,
        128 => 932,
        129 => 949,
        134 => 936,
        136 => 950,
        161 => 1253,
        162 => 1254,
        163 => 1258,
        177 => 1255,
        178 => 1256,
        186 => 1257,
        204 => 1251,
        222 => 874,
        238 => 1250,
        _ => return None,
    })
}

fn code_page(number: i32) -> Option<&'static Encoding> {
    match number {
        932 => Some(encoding_rs::SHIFT_JIS),
        936 => Some(encoding_rs::GBK),
        950 => Some(encoding_rs::BIG5),
        10000 => Some(encoding_rs::MACINTOSH),
        65001 => Some(encoding_rs::UTF_8),
        _ => Encoding::for_label(format!("windows-{number}").as_bytes()),
    }
}
