//! Text formatting shared by several crates.

use std::ffi::OsStr;
use std::fmt::Write;

use unicode_normalization::char::is_combining_mark;

/// `1 file`, `2 files`.
pub fn counted(count: u64, what: &str) -> String {
    if count == 1 { format!("1 {what}") } else { format!("{count} {what}s") }
}

/// Two lower-case hexadecimal digits for each byte.
pub fn hex(bytes: impl AsRef<[u8]>) -> String {
    bytes.as_ref().iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Escapes a name or path for display. Terminal control characters and invalid bytes become `\n`, `\u{202e}`
/// or `\xfe`. Backslashes are escaped too, so distinct names stay distinct.
pub fn printable(text: impl AsRef<OsStr>) -> String {
    let mut shown = String::new();
    for part in text.as_ref().as_encoded_bytes().utf8_chunks() {
        for c in part.valid().chars() {
            match c {
                '\'' | '"' => shown.push(c),
                '\\' if cfg!(windows) => shown.push(c),
                // Accents, the vowels of many scripts, and the selectors of emoji.
                _ if is_combining_mark(c) => shown.push(c),
                _ => shown.extend(c.escape_debug()),
            }
        }
        for byte in part.invalid() {
            let _ = write!(shown, "\\x{byte:02x}"); // Writing to a string does not fail.
        }
    }
    shown
}

/// Escapes only terminal control characters. For assembled lines whose names are already escaped.
pub fn escape_control_chars(line: &str) -> String {
    let is_harmless = |c: char| c == '\\' || !printable(c.to_string()).starts_with('\\');
    line.chars().map(|c| if is_harmless(c) { c.to_string() } else { printable(c.to_string()) }).collect()
}

/// Reads a size such as `10GB`, `1.5 GB` or `1,5 GB` as bytes.
pub fn parse_size(text: &str) -> crate::Result<u64> {
    let bad = || crate::Error::invalid("a size is a number and one of B kB MB GB TB, such as 10GB");
    let (number, unit) =
        text.split_at(text.find(|c: char| !c.is_ascii_digit() && !".,".contains(c)).unwrap_or(text.len()));
    let digits: usize = match unit.trim().to_ascii_lowercase().as_str() {
        "" | "b" => 0,
        "k" | "kb" => 3,
        "m" | "mb" => 6,
        "g" | "gb" => 9,
        "t" | "tb" => 12,
        _ => return Err(bad()),
    };
    // Three digits after the mark could as well be thousands.
    match number.split_once(['.', ',']).unwrap_or((number, "")) {
        (whole, part) if !whole.is_empty() && part.len() <= digits.min(2) => {
            format!("{whole}{part:0<digits$}").parse().map_err(|_| bad())
        }
        _ => Err(bad()),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::ffi::OsStrExt;

    use super::*;

    #[test]
    fn names_are_escaped_for_display() {
        for (name, want) in [
            (&b"a b's \"c\".txt"[..], "a b's \"c\".txt"),
            ("ä a\u{308} 文 🎉".as_bytes(), "ä a\u{308} 文 🎉"),
            ("हिंदी ที่ ❤\u{fe0f}".as_bytes(), "हिंदी ที่ ❤\u{fe0f}"),
            (b"a\x1b[31m\nremoved /x\t\x7f", r"a\u{1b}[31m\nremoved /x\t\u{7f}"),
            ("\u{202e}gpj.exe\u{9b}\u{2066}".as_bytes(), r"\u{202e}gpj.exe\u{9b}\u{2066}"),
            (b"\xfe", r"\xfe"),
            (b"a\xffb", r"a\xffb"),
            (br"\xfe", r"\\xfe"),
        ] {
            assert_eq!(printable(OsStr::from_bytes(name)), want);
            assert_eq!(escape_control_chars(want), want);
        }
        assert_eq!(escape_control_chars("a\u{1b}\nremoved C:\\x"), r"a\u{1b}\nremoved C:\x");
    }

    #[test]
    fn one_is_singular() {
        assert_eq!([0, 1, 2].map(|n| counted(n, "file")), ["0 files", "1 file", "2 files"]);
    }
}
