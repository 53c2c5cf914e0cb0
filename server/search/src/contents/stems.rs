//! Reduces words to their stems, so that "invoices" finds "invoice". Pure.

use query::words;
use tantivy::tokenizer::{Language, Stemmer, TextAnalyzer, TokenStream, WhitespaceTokenizer};
use unicode_normalization::UnicodeNormalization;
use whatlang::Lang;

use crate::limits::LANGUAGE_SAMPLE_SIZE;

const LANGUAGES: [(Lang, Language); 18] = [
    (Lang::Eng, Language::English),
    (Lang::Ara, Language::Arabic),
    (Lang::Dan, Language::Danish),
    (Lang::Nld, Language::Dutch),
    (Lang::Fin, Language::Finnish),
    (Lang::Fra, Language::French),
    (Lang::Deu, Language::German),
    (Lang::Ell, Language::Greek),
    (Lang::Hun, Language::Hungarian),
    (Lang::Ita, Language::Italian),
    (Lang::Nob, Language::Norwegian),
    (Lang::Por, Language::Portuguese),
    (Lang::Ron, Language::Romanian),
    (Lang::Rus, Language::Russian),
    (Lang::Spa, Language::Spanish),
    (Lang::Swe, Language::Swedish),
    (Lang::Tam, Language::Tamil),
    (Lang::Tur, Language::Turkish),
];

/// A language with a stemmer, by its index in the table. Indexes store it: append only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StemLanguage(pub u8);

impl StemLanguage {
    pub fn all() -> impl Iterator<Item = Self> {
        (0..LANGUAGES.len() as u8).map(Self)
    }

    /// The language of a text; English unless it is fairly clearly another.
    pub fn detect(text: &str) -> Self {
        let detector = whatlang::Detector::with_allowlist(LANGUAGES.map(|(lang, _)| lang).to_vec());
        let found = detector
            .detect(words::prefix(text, LANGUAGE_SAMPLE_SIZE))
            .filter(|info| info.confidence() > 0.25);
        let place = found.and_then(|info| LANGUAGES.iter().position(|(lang, _)| *lang == info.lang()));
        Self(place.unwrap_or(0) as u8)
    }

    /// Visits the folded stem of each word of a text. Stemmers need the accents, so folding comes last.
    pub fn for_each_stem(self, text: &str, visit: impl FnMut(String)) {
        let mut lowered = String::with_capacity(text.len());
        for word in words::spans(text).map(|span| &text[span]).filter(|word| !words::is_syllable(word)) {
            match word.is_ascii() {
                true => lowered.extend(word.chars().map(|c| c.to_ascii_lowercase())),
                false => lowered.extend(word.nfc().flat_map(char::to_lowercase)),
            }
            lowered.push(' ');
        }
        self.stem_lowered(&lowered, visit);
    }

    /// The stems of words that are folded already.
    pub fn stems(self, words: &[String]) -> Vec<String> {
        let mut stems = Vec::new();
        self.stem_lowered(&words.join(" "), |stem| stems.push(stem));
        stems
    }

    fn stem_lowered(self, lowered: &str, mut visit: impl FnMut(String)) {
        let language =
            LANGUAGES.get(usize::from(self.0)).map_or(Language::English, |(_, language)| *language);
        let mut analyzer =
            TextAnalyzer::builder(WhitespaceTokenizer::default()).filter(Stemmer::new(language)).build();
        analyzer.token_stream(lowered).process(&mut |token| visit(words::fold(&token.text)));
    }

    /// The folded stem of one word.
    pub fn stem(self, word: &str) -> Option<String> {
        let mut found = None;
        self.for_each_stem(word, |stem| found = Some(stem));
        found.filter(|stem| !stem.is_empty())
    }

    /// The prefix for this language's stems in the index, so that they do not match another language's.
    pub fn tag(self) -> char {
        char::from(b'A' + self.0)
    }
}
