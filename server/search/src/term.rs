//! A query's term, analysed once for all indexes, and the steps in which its spelling is relaxed. Pure.

use query::{QueryTerm, TermPlace, words};

use crate::contents::stems::StemLanguage;

/// How far a match may be from what was typed. Each level adds to the ones before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Leniency {
    /// The word itself, in any form and with any separators.
    Word,
    /// A longer word in a name that starts with it or contains it.
    NamePart,
    /// The same in a text.
    TextPart,
    OneTypo,
    TwoTypos,
}

pub struct SearchTerm {
    pub typed: QueryTerm,
    /// Folded words that must be adjacent in a text.
    pub words: Vec<String>,
    /// The same, run together.
    pub joined: String,
    /// For a single word outside quotes, its stem in each language.
    pub stems: Vec<(StemLanguage, String)>,
    /// An excluded word excludes nothing that merely resembles it.
    pub is_excluded: bool,
}

impl SearchTerm {
    pub fn new(typed: QueryTerm, is_excluded: bool) -> Self {
        let words = words::of_text(&typed.text);
        let has_forms = !typed.is_exact && matches!(&words[..], [word] if !word.contains(['+', '#']));
        let languages = StemLanguage::all().filter(|_| has_forms);
        let stems = languages.filter_map(|language| Some((language, language.stem(&typed.text)?))).collect();
        Self { joined: words::fold(&words.concat()), words, stems, typed, is_excluded }
    }

    pub fn allows(&self, leniency: Leniency) -> bool {
        let is_lenient = !self.typed.is_exact && !self.is_excluded;
        match leniency {
            Leniency::Word => true,
            Leniency::NamePart | Leniency::TextPart => is_lenient,
            Leniency::OneTypo | Leniency::TwoTypos => {
                is_lenient
                    && self.typed.place != TermPlace::Folder
                    && self.words.iter().any(|word| leniency.fits(word))
            }
        }
    }

    /// In characters.
    pub fn length(&self) -> usize {
        self.joined.chars().count()
    }
}

impl Leniency {
    pub const ALL: [Self; 5] = [Self::Word, Self::NamePart, Self::TextPart, Self::OneTypo, Self::TwoTypos];

    /// Whether a word may have this many typos. One changed digit makes a different number.
    pub fn fits(self, word: &str) -> bool {
        word.chars().count() >= 4 * self.typo_count() && !words::has_digit(word)
    }

    pub fn typo_count(self) -> usize {
        (self as usize).saturating_sub(Self::TextPart as usize)
    }
}
