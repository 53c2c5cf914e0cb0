//! Three-way merge of text files. Pure.

use crate::limits::MERGE_LINE_COUNT_MAX;

/// Formats in which a clean merge of lines can still be a broken file.
const UNMERGEABLE_EXTENSIONS: [&str; 10] =
    ["json", "ipynb", "lock", "xml", "svg", "rtf", "pdf", "ps", "eps", "asc"];

/// Whether files of this name may be merged line by line.
pub fn is_mergeable(name: &str) -> bool {
    let extension = name.rsplit_once('.').map_or("", |(_, extension)| extension);
    !UNMERGEABLE_EXTENSIONS.iter().any(|known| known.eq_ignore_ascii_case(extension))
}

/// Combines two edits of `base`. `None` if they overlap or a side is too long or not text. Works on bytes, so any encoding
/// with single-byte line ends is merged and preserved; UTF-16 is not.
pub fn merge(base: &[u8], mine: &[u8], theirs: &[u8]) -> Option<Vec<u8>> {
    let is_text = |bytes: &[u8]| bytes.iter().all(|byte| *byte >= 0x20 || b"\t\n\r\x0c\x1b".contains(byte));
    let is_short = |bytes: &[u8]| bytes.iter().filter(|byte| **byte == b'\n').count() <= MERGE_LINE_COUNT_MAX;
    if ![base, mine, theirs].into_iter().all(|bytes| is_text(bytes) && is_short(bytes)) {
        return None;
    }
    diffy::merge_bytes(base, mine, theirs).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_disjoint_edits_of_text_merge() {
        type Case = ([&'static [u8]; 3], Option<&'static [u8]>);
        let cases: [Case; 7] = [
            ([b"a\nb\nc\n", b"A\nb\nc\n", b"a\nb\nC\n"], Some(b"A\nb\nC\n")),
            ([b"a\r\nb\r\nc", b"A\r\nb\r\nc", b"a\r\nb\r\nC"], Some(b"A\r\nb\r\nC")),
            ([b"\xe4\nb\nc\n", b"\xc4\nb\nc\n", b"\xe4\nb\nC\n"], Some(b"\xc4\nb\nC\n")),
            (
                [b"\xef\xbb\xbfa\nb\nc\n", b"\xef\xbb\xbfA\nb\nc\n", b"\xef\xbb\xbfa\nb\n"],
                Some(b"\xef\xbb\xbfA\nb\n"),
            ),
            ([b"a\nb\n", b"A\nb\n", b"X\nb\n"], None),
            ([b"a\n", b"a\nmine\n", b"a\ntheirs\n"], None),
            ([b"a\0\nb\0\nc\0", b"A\0\nb\0\nc\0", b"a\0\nb\0\nC\0"], None),
        ];
        for ([base, mine, theirs], want) in cases {
            assert_eq!(merge(base, mine, theirs).as_deref(), want, "{}", mine.escape_ascii());
        }
    }

    #[test]
    fn structured_formats_are_not_merged() {
        assert!(is_mergeable("notes.md") && is_mergeable("Makefile") && is_mergeable("json"));
        assert!(!is_mergeable("package-lock.JSON") && !is_mergeable("Cargo.lock"));
    }
}
