//! Splits names, texts and queries into words that compare equal regardless of case and accents. Pure.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;

use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

use crate::limits::{CODE_PART_COUNT_MAX, WORD_SIZE_MAX};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Class {
    Separator,
    Lower,
    Upper,
    Digit,
    /// An emoji, or a character from a script that has no spaces or attaches particles. Each counts as a word, and a run is
    /// searched as a phrase.
    Syllable,
    Mark,
}

fn class(c: char) -> Class {
    match c {
        'a'..='z' => Class::Lower,
        'A'..='Z' => Class::Upper,
        '0'..='9' => Class::Digit,
        _ if c.is_ascii() => Class::Separator,
        // Half-width voicing marks, and the vowels and finals of decomposed Hangul.
        '\u{ff9e}' | '\u{ff9f}' | '\u{1160}'..='\u{11ff}' => Class::Mark,
        _ if is_combining_mark(c) => Class::Mark,
        '\u{1f3fb}'..='\u{1f3ff}' => Class::Mark,
        '\u{231a}'..='\u{23fa}'
        | '\u{2600}'..='\u{27bf}'
        | '\u{2b50}'
        | '\u{2b55}'
        | '\u{1f000}'..='\u{1faff}'
            if !c.is_alphanumeric() =>
        {
            Class::Syllable
        }
        _ if !c.is_alphanumeric() => Class::Separator,
        _ if digit(c).is_some() => Class::Digit,
        // Thai and Lao, Burmese, Hangul, Khmer, kana and Han.
        '\u{e00}'..='\u{eff}'
        | '\u{1000}'..='\u{109f}'
        | '\u{1100}'..='\u{115f}'
        | '\u{1780}'..='\u{17ff}'
        | '\u{2e80}'..='\u{9fff}'
        | '\u{ac00}'..='\u{d7af}'
        | '\u{f900}'..='\u{faff}'
        | '\u{ff66}'..='\u{ff9d}'
        | '\u{20000}'..='\u{3ffff}' => Class::Syllable,
        _ if c.is_numeric() => Class::Digit,
        _ if c.is_uppercase() => Class::Upper,
        _ => Class::Lower,
    }
}

/// The zeros of the scripts that have digits of their own. The other nine follow each.
const ZEROS: [u32; 38] = [
    0x660, 0x6f0, 0x7c0, 0x966, 0x9e6, 0xa66, 0xae6, 0xb66, 0xbe6, 0xc66, 0xce6, 0xd66, 0xde6, 0xe50, 0xed0,
    0xf20, 0x1040, 0x1090, 0x17e0, 0x1810, 0x1946, 0x19d0, 0x1a80, 0x1a90, 0x1b50, 0x1bb0, 0x1c40, 0x1c50,
    0xa620, 0xa8d0, 0xa900, 0xa9d0, 0xa9f0, 0xaa50, 0xabf0, 0x104a0, 0x11066, 0x1e950,
];

/// The ASCII form of another script's digit.
fn digit(c: char) -> Option<char> {
    let zero = ZEROS[ZEROS.partition_point(|zero| *zero <= u32::from(c)).checked_sub(1)?];
    char::from_digit(u32::from(c) - zero, 10)
}

/// The byte range of each word in a text.
pub fn spans(text: &str) -> impl Iterator<Item = Range<usize>> {
    split(text, |_, _, _| false)
}

/// The folded words of a text.
pub fn of_text(text: &str) -> Vec<String> {
    spans(text).map(|span| fold(&text[span])).filter(|word| !word.is_empty()).collect()
}

/// The folded words of a name. They also end where case changes or digits begin: `IMG2024`, `camelCase`, `PDFReader`.
pub fn of_name(name: &str) -> Vec<String> {
    let is_boundary = |before, at, after| match (before, at) {
        (Class::Lower, Class::Upper) => true,
        (Class::Upper, Class::Upper) => after == Class::Lower,
        _ => (before == Class::Digit) != (at == Class::Digit),
    };
    split(name, is_boundary).map(|span| fold(&name[span])).filter(|word| !word.is_empty()).collect()
}

/// Whether a word is one character of a script without spaces.
pub fn is_syllable(word: &str) -> bool {
    word.chars().next().is_some_and(|c| class(c) == Class::Syllable)
}

/// Whether a word has a digit, and so is a number or a code.
pub fn has_digit(word: &str) -> bool {
    word.contains(char::is_numeric)
}

/// Whether a group of four letters continues an IBAN, as in `GB29 NWBK`.
pub(crate) fn is_bank_code(before: &str, word: &str) -> bool {
    let is_start = matches!(before.as_bytes(), [a, b, b'0'..=b'9', b'0'..=b'9'] if a.is_ascii_alphabetic() && b.is_ascii_alphabetic());
    is_start && word.len() == 4
}

/// A number without its leading zeros, or any other word as it is.
pub fn without_zeros(word: &str) -> &str {
    let rest = word.trim_start_matches('0');
    if word.bytes().all(|byte| byte.is_ascii_digit()) {
        &word[word.len() - rest.len().max(1).min(word.len())..]
    } else {
        word
    }
}

/// One form for the ways to pad a code or a date: `inv.4711` for `INV0004711`, and `7.3.2024` for `07.03.2024`.
pub fn unpadded(text: &str) -> String {
    fold(&Vec::from_iter(of_name(&text.to_lowercase()).iter().map(|part| without_zeros(part))).join("."))
}

/// Whether a text has this word only with other accents, as `Ol` has `Öl`.
pub fn differs_in_accents(text: &str, word: &str) -> bool {
    let (folded, spelling) =
        (fold(word), |word: &str| String::from_iter(word.nfkc().flat_map(char::to_lowercase)));
    let mut alike = spans(text).map(|span| &text[span]).filter(|own| fold(own) == folded).peekable();
    alike.peek().is_some() && alike.all(|own| spelling(own) != spelling(word))
}

/// The folded words that others write without separators: `e-mail`, `1,234.56` and `DE89 3704 0044`. For a code or a date also
/// [`unpadded`], and the parts of a code such as `PO4711`.
pub fn joined(text: &str) -> BTreeSet<String> {
    let (spans, mut found) = (Vec::from_iter(spans(text)), BTreeSet::new());
    let is_tight = |a: &Range<usize>, b: &Range<usize>| {
        let mut gap = text[a.end..b.start].chars();
        gap.next().is_some_and(|c| "-‐‑./,'’_&\u{200c}".contains(c)) && gap.next().is_none()
    };
    let has_code = |pair: &&[Range<usize>]| is_bank_code(&text[pair[0].clone()], &text[pair[1].clone()]);
    let codes = BTreeSet::from_iter(spans.windows(2).filter(has_code).map(|pair| pair[1].start));
    let is_group = |span: &Range<usize>| has_digit(&text[span.clone()]) || codes.contains(&span.start);
    let is_grouped = |a: &Range<usize>, b: &Range<usize>| {
        let gap = &text[a.end..b.start];
        gap.len() <= 3
            && (gap == "," || gap.chars().all(|c| " \u{a0}\u{202f}()-./".contains(c)))
            && is_group(a)
            && is_group(b)
    };
    for run in spans.chunk_by(is_tight).chain(spans.chunk_by(is_grouped)).filter(|run| run.len() > 1) {
        found.insert(fold(
            &run.iter().take(WORD_SIZE_MAX).map(|span| &text[span.clone()]).collect::<String>(),
        ));
    }
    for run in spans.chunk_by(is_tight).filter(|run| run.iter().any(|span| has_digit(&text[span.clone()]))) {
        let whole = prefix(&text[run[0].start..run[run.len() - 1].end], WORD_SIZE_MAX);
        let mut is_padded = false;
        for word in run.iter().map(|span| fold(&text[span.clone()])) {
            let parts = of_name(&word);
            is_padded |= parts.iter().any(|part| without_zeros(part) != part);
            let parts =
                parts.iter().filter(|_| parts.len() <= CODE_PART_COUNT_MAX).map(|part| without_zeros(part));
            found.extend(parts.filter(|part| part.len() > 1 && *part != word).map(str::to_owned));
        }
        found.extend(is_padded.then(|| unpadded(whole)));
    }
    found
}

/// The size of the symbols after a word that belong to it, as in `C++` and `F#`.
fn symbols(word: &str, rest: &str) -> usize {
    match (word.as_bytes(), rest.as_bytes()) {
        ([b'a'..=b'z' | b'A'..=b'Z'], [b'+', b'+', ..]) => 2,
        ([b'a'..=b'z' | b'A'..=b'Z'], [b'#', after @ ..])
            if !after.first().is_some_and(u8::is_ascii_alphanumeric) =>
        {
            1
        }
        _ => 0,
    }
}

fn split(text: &str, is_boundary: fn(Class, Class, Class) -> bool) -> impl Iterator<Item = Range<usize>> {
    let mut chars = text.char_indices().map(|(at, c)| (at, class(c))).peekable();
    std::iter::from_fn(move || {
        let (start, mut before) =
            chars.find(|(_, class)| !matches!(class, Class::Separator | Class::Mark))?;
        while let Some(&(at, now)) = chars.peek() {
            if now != Class::Mark {
                let after = || text[at..].chars().nth(1).map_or(Class::Separator, class);
                let is_apart = matches!(now, Class::Separator | Class::Syllable) || before == Class::Syllable;
                if is_apart || is_boundary(before, now, if now == Class::Upper { after() } else { now }) {
                    return Some(start..at + symbols(&text[start..at], &text[at..]));
                }
                before = now;
            }
            chars.next();
        }
        Some(start..text.len())
    })
}

/// A word in lower case, without accents and in one normal form.
pub fn fold(word: &str) -> String {
    let mut folded = match word.is_ascii() {
        true => word.to_ascii_lowercase(),
        false => {
            // Accents, Hebrew and Arabic vowel points, and Arabic's hamza and stretching. Other marks, as in kana, change the letter.
            let is_accent = |c: &char| matches!(c, '\u{300}'..='\u{36f}' | '\u{591}'..='\u{5c7}' | '\u{640}' | '\u{64b}'..='\u{655}' | '\u{670}');
            let letters =
                word.nfkd().flat_map(char::to_lowercase).filter(|c| !is_accent(c) && !c.is_whitespace());
            let mut folded = String::new();
            for c in letters.nfc() {
                match c {
                    'ß' => folded.push_str("ss"),
                    'æ' => folded.push_str("ae"),
                    'œ' => folded.push_str("oe"),
                    'ø' => folded.push('o'),
                    'ł' => folded.push('l'),
                    'đ' => folded.push('d'),
                    'ı' => folded.push('i'),
                    'ς' => folded.push('σ'),
                    // Arabic and Persian keyboards differ in these letters.
                    'ك' | 'ڪ' => folded.push('ک'),
                    'ي' | 'ى' | 'ې' => folded.push('ی'),
                    'ة' | 'ە' | 'ہ' | 'ھ' => folded.push('ه'),
                    'ٱ' => folded.push('ا'),
                    // An emoji's presentation and skin tone.
                    '\u{fe0e}' | '\u{fe0f}' | '\u{1f3fb}'..='\u{1f3ff}' => {}
                    _ => folded.push(digit(c).unwrap_or(c)),
                }
            }
            // PDFs often give the two letters of this ligature in the wrong order.
            folded.replace("لا", "ال")
        }
    };
    folded.truncate(prefix(&folded, WORD_SIZE_MAX).len());
    folded
}

/// [`fold`] that copies no word which is folded already, as most of a text's are.
pub fn folded(word: &str) -> Cow<'_, str> {
    let is_folded =
        word.len() <= WORD_SIZE_MAX && word.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9'));
    if is_folded { word.into() } else { fold(word).into() }
}

/// The start of a text, at most `size` bytes long.
pub fn prefix(text: &str, size: usize) -> &str {
    (0..=size.min(text.len())).rev().find_map(|end| text.get(..end)).unwrap_or_default()
}

/// Each run of three characters, in order.
pub fn trigrams(word: &str) -> impl Iterator<Item = &str> {
    let starts = word.char_indices().map(|(at, _)| at);
    starts.clone().zip(starts.chain([word.len()]).skip(3)).map(|(start, end)| &word[start..end])
}

/// The prefixes of one, two and three characters.
pub fn heads(word: &str) -> impl Iterator<Item = &str> {
    word.char_indices().take(3).map(|(at, c)| &word[..at + c.len_utf8()])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_split_at_case_digits_and_punctuation() {
        for (name, words) in [
            ("IMG_2024-07.JPG", "img 2024 07 jpg"),
            ("camelCasePDFReader2", "camel case pdf reader 2"),
            ("Größe Cafe\u{301} ŁÓDŹ", "grosse cafe lodz"),
            ("東京report", "東 京 report"),
            ("…", ""),
        ] {
            assert_eq!(of_name(name).join(" "), words);
        }
    }

    #[test]
    fn normal_forms_and_widths_compare_equal() {
        assert_eq!(of_text("カ\u{3099}ス ＡＢ１ ﬁn"), of_text("ｶﾞｽ ab1 fin"));
        assert_eq!(of_text("\u{1112}\u{1161}\u{11ab}\u{1100}\u{1173}\u{11af}"), ["한", "글"]);
        assert_ne!(of_text("ガ"), of_text("カ"));
        assert_eq!(of_text("camelCase2 हिन्दी"), ["camelcase2", "हिन्दी"]);
        assert_eq!(fold(&"é".repeat(100)).len(), WORD_SIZE_MAX);
    }

    #[test]
    fn arabic_and_persian_variants_compare_equal() {
        assert_eq!(
            of_text("كتاب مصطفي السالم أحمد ٢٠٢٤ مدرسة"),
            of_text("کتـــاب مصطفى السلام احمد ۲۰۲۴ مدرسه")
        );
        assert_eq!(fold("٢٠٢٩"), "2029");
    }

    #[test]
    fn symbols_and_separators() {
        assert_eq!(of_text("C++11, C# and a#b count++"), ["c++", "11", "c#", "and", "a", "b", "count"]);
        let text = "e-mail: DE89 3704 00, 1,234.56 or\n7\n8 +49 (30) 12";
        assert_eq!(
            Vec::from_iter(joined(text)),
            ["0", "123456", "493012", "89", "de", "de89370400", "email"]
        );
    }

    #[test]
    fn codes_and_dates_have_one_form_however_they_are_padded() {
        let forms = |text| Vec::from_iter(joined(text)).join(" ");
        assert_eq!(
            ["INV0004711", "07.03.2024", "a1b2c3d4"].map(forms),
            ["4711 inv inv.4711", "07032024 7.3.2024", ""]
        );
        assert_eq!(["inv4711", "7/3/2024", "00"].map(unpadded), ["inv.4711", "7.3.2024", "0"]);
        assert!(joined("IBAN GB29 NWBK 6016").contains("gb29nwbk6016"));
    }

    #[test]
    fn digits_of_every_script_and_emoji_are_words() {
        assert_eq!(of_text("ปี๒๕๖๗ २०२४ ၁၂ ௯"), ["ปี", "2567", "2024", "12", "9"]);
        assert_eq!(of_name("party🎉👍🏽❤️.jpg"), ["party", "🎉", "👍", "❤", "jpg"]);
    }

    #[test]
    fn accents_differ_only_if_no_word_has_the_typed_ones() {
        let differs = |text| differs_in_accents(text, "Öl");
        assert_eq!(["Ol.txt", "o\u{308}l.txt", "ol ÖL", "other"].map(differs), [true, false, false, false]);
    }

    #[test]
    fn trigrams_and_heads_count_characters() {
        assert_eq!(trigrams("яблок").collect::<Vec<_>>(), ["ябл", "бло", "лок"]);
        assert_eq!(trigrams("ab").count(), 0);
        assert_eq!(heads("яб").collect::<Vec<_>>(), ["я", "яб"]);
    }
}
